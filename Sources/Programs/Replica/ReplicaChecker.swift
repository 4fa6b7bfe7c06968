import CRDT
import Node
import Primitives
import Scenarios
import Telemetry

/// Checks replicas of shared objects against the guarantees of conflict-free replicated data types. The invariants are
/// in `ReplicaInvariant`. It also records since when each replica has known each change, which is how convergence is
/// measured.
public struct ReplicaChecker: Checker {
  public typealias Watched = Replica

  let nodes: Int
  /// One for each change, in the order in which the changes were made.
  package private(set) var spreads: [Spread] = []
  private var history = SharedHistory()
  private var views: ContiguousArray<View>
  /// For each set of known changes, the first state that was seen with it. Never iterated: the order would not be
  /// deterministic.
  private var states: [Digest: Seen] = [:]
  /// The unanswered requests, by number. Never iterated: the order would not be deterministic.
  private var asked: [UInt64: Asked] = [:]
  /// For each replica, the indices of its changes in `spreads`.
  private var places: [ReplicaID: ContiguousArray<Int>] = [:]
  /// For each node: whether it is down and the content of its disk was lost.
  private var forgetful: ContiguousArray<Bool>
  public private(set) var violations: [Violation] = []

  /// What the checker knows about one node.
  private struct View {
    var known = VersionVector()
    /// For each write in flight, the changes that the node knew when it requested the write.
    var writing: [(token: WriteToken, known: VersionVector)] = []
    /// The changes that are certain to be on the node's disk.
    var durable = VersionVector()

    /// Whether these changes are certain to be on the disk once the write has completed; nil stands for now.
    func holds(_ changes: VersionVector, after token: WriteToken?) -> Bool {
      let then = token.flatMap { token in writing.last { $0.token <= token } }?.known ?? durable
      return then.covers(changes)
    }
  }

  /// A request that is not answered yet.
  private enum Asked {
    case change(Dot)
    /// The state when the read arrived, and the changes that the node knew then.
    case read(SharedHistory.State, known: VersionVector)
  }

  private struct Seen {
    let state: Digest
    let process: Int
  }

  /// - Parameter nodes: the number of nodes, which are the processes `0..<nodes`.
  public init(nodes: Int) {
    self.nodes = nodes
    views = ContiguousArray(repeating: View(), count: nodes)
    forgetful = ContiguousArray(repeating: false, count: nodes)
  }

  /// The number of changes that were acknowledged and that no replica has any more.
  package var lostChanges: Int { spreads.count { $0.isLost(forgetful) } }

  @inlinable
  public var isViolated: Bool { !violations.isEmpty }

  public mutating func observe(
    _ input: Input<Replica>, effects: borrowing Effects<Replica>, program: borrowing Replica, process: Int,
    at now: Instant
  ) {
    guard process < nodes else { return }
    switch input {
    case .started: begin(program, process, now)
    case .request(let request, let operation): note(operation, request, program, process, now)
    case .writeCompleted(let token): settle(token, process)
    default: break
    }
    if program.objects.known != views[process].known { learn(program, process, now) }
    // The state is compared again at each timer, because a defect may alter it although the known changes stay the
    // same.
    if case .timerFired = input { compare(program, process, now) }
    if !effects.items.isEmpty { survey(effects, process, now) }
  }

  public mutating func observeCrash(process: Int, at now: Instant) {
    guard process < nodes else { return }
    views[process].writing.removeAll()
  }

  public mutating func observeForgetting(process: Int) {
    guard process < nodes else { return }
    views[process].durable = VersionVector()
    forgetful[process] = true
  }

  private mutating func record(_ invariant: StaticText, _ process: Int, _ now: Instant, _ detail: String) {
    guard violations.count < Violation.most else { return }
    violations.append(Violation(invariant: invariant, at: now, process: process, detail: detail))
  }

  // MARK: Restarts and disks

  private mutating func begin(_ program: borrowing Replica, _ process: Int, _ now: Instant) {
    let known = program.objects.known
    if !known.covers(views[process].durable) {
      record(
        ReplicaInvariant.nothingForgotten, process, now,
        "n\(process + 1) forgot changes in a restart, although they were durable on its disk.")
    }
    // Changes that were not on the disk are lost, and were never sent to other nodes.
    forget(known, process)
    views[process].known = known
    views[process].durable = known
    forgetful[process] = false
    compare(program, process, now)
  }

  private mutating func settle(_ token: WriteToken, _ process: Int) {
    while let first = views[process].writing.first, first.token <= token {
      views[process].durable = first.known
      views[process].writing.removeFirst()
    }
  }

  // MARK: Messages and answers

  /// Checks that the node sends and answers nothing that a crash can undo.
  private mutating func survey(_ effects: borrowing Effects<Replica>, _ process: Int, _ now: Instant) {
    let known = views[process].known
    var hasty: String?
    var wrong: RequestID?
    effects.items.lendEach { effect in
      switch effect {
      case .sync(let token, _): views[process].writing.append((token, known))
      case .reply(let request, let outcome):
        switch (asked.removeValue(forKey: request.rawValue), outcome) {
        case (.change(let dot)?, _):
          if !views[process].durable.contains(dot) { hasty = "answered request \(request.rawValue) based on" }
          if let place = places[dot.replica]?[Int(dot.number) - 1] { spreads[place].isAcknowledged = true }
        case (.read(let state, let known)?, .read(let reading)):
          if !views[process].durable.covers(known) { hasty = "answered request \(request.rawValue) based on" }
          if !state.reads(as: reading) { wrong = request }
        case (.read?, .done), (nil, _): break
        }
      case .send(.parcel(let parcel), let peer, let token, _):
        if !views[process].holds(parcel.content.state.known, after: token) { hasty = "sent \(peer.host.name)" }
      default: break
      }
    }
    if let hasty {
      record(
        ReplicaInvariant.durableBeforeTold, process, now,
        "n\(process + 1) \(hasty) changes that were not yet durable on its disk.")
    }
    if let wrong {
      record(
        ReplicaInvariant.stateFollowsChanges, process, now,
        "n\(process + 1) answered request \(wrong.rawValue) with values that its objects did not have.")
    }
  }

  // MARK: Changes

  private mutating func note(
    _ operation: ReplicaOperation, _ request: RequestID, _ program: borrowing Replica, _ process: Int,
    _ now: Instant
  ) {
    if operation == .read {
      asked[request.rawValue] = .read(SharedHistory.State(program.objects), known: program.objects.known)
      return
    }
    let past = views[process].known
    let number = program.objects.known[program.replica]
    guard number > past[program.replica] else { return }
    guard number == history.made[program.replica] + 1 else {
      record(
        ReplicaInvariant.changesAreNumbered, process, now,
        """
        n\(process + 1) gave a change the number \(number) after number \(history.made[program.replica]) in the same \
        incarnation; the numbers should be consecutive.
        """)
      return
    }
    let dot = Dot(program.replica, number)
    asked[request.rawValue] = .change(dot)
    let timestamp = timestamp(of: operation, in: program.objects)
    if let timestamp { check(timestamp, after: past, process, now) }
    history.append(SharedHistory.Change(dot: dot, operation: operation, past: past, timestamp: timestamp))
    places[dot.replica, default: []].append(spreads.count)
    spreads.append(Spread(number: request.rawValue, begunAt: now, nodes: nodes))
  }

  private func timestamp(of operation: ReplicaOperation, in objects: SharedObjects) -> HybridTimestamp? {
    switch operation {
    case .write: objects.register.written?.at
    case .put(let key, _), .delete(let key): objects.map.timestamp(of: key)
    case .increment, .adjust, .add, .remove, .read: nil
    }
  }

  private mutating func check(
    _ timestamp: HybridTimestamp, after past: VersionVector, _ process: Int, _ now: Instant
  ) {
    guard let latest = history.latest(in: past), latest >= timestamp else { return }
    record(
      ReplicaInvariant.laterWriteWins, process, now,
      """
      n\(process + 1) gave a write the timestamp \(timestamp.wall).\(timestamp.logical), although it knew a write \
      with \(latest.wall).\(latest.logical); the new timestamp should be later.
      """)
  }

  private mutating func learn(_ program: borrowing Replica, _ process: Int, _ now: Instant) {
    let (known, before) = (program.objects.known, views[process].known)
    views[process].known = known
    if !known.covers(before) {
      record(
        ReplicaInvariant.knowledgeGrows, process, now,
        "n\(process + 1) forgot changes without a restart.")
    }
    for (replica, count) in known.entries where count > before[replica] {
      guard count <= history.made[replica] else {
        record(
          ReplicaInvariant.nothingInvented, process, now,
          """
          n\(process + 1) knows \(count) changes of \(replica.node.name), which has made only \
          \(history.made[replica]).
          """)
        continue
      }
      for place in places[replica, default: []][Int(before[replica])..<Int(count)] {
        if spreads[place].knownAt[process] == nil { spreads[place].knownAt[process] = now }
      }
    }
    compare(program, process, now)
  }

  /// Records that the node has restarted with fewer changes than it knew before.
  private mutating func forget(_ known: VersionVector, _ process: Int) {
    for (replica, count) in views[process].known.entries where count > known[replica] {
      for place in places[replica]?[Int(known[replica])...] ?? [] { spreads[place].knownAt[process] = nil }
    }
  }

  // MARK: States

  /// Compares the state with the one that the specifications define for the known changes.
  private mutating func compareWithChanges(_ program: borrowing Replica, _ process: Int, _ now: Instant) {
    let expected = history.state(knowing: program.objects.known)
    let found = SharedHistory.State(program.objects)
    let different = found.differences(from: expected)
    guard !different.isEmpty else { return }
    record(
      ReplicaInvariant.stateFollowsChanges, process, now,
      """
      n\(process + 1) has values that do not match the changes that it knows: \
      \(different.joined(separator: ", and "))\(origin(of: expected, found, program.objects.known)).
      """)
  }

  /// Says which node put the expected value in the map, and when; empty if the difference is not about a value of the
  /// map.
  private func origin(
    of expected: SharedHistory.State, _ found: SharedHistory.State, _ known: VersionVector
  ) -> String {
    guard let key = found.differingKey(from: expected), let value = expected.map[key],
      let dot = history.change(putting: value, under: key, in: known)?.dot,
      let place = places[dot.replica]?[Int(dot.number) - 1]
    else { return "" }
    let moment = HumanFormat.moment(spreads[place].begunAt.nanoseconds)
    return
      " (\(dot.replica.node.name) put \(value) there at \(moment), and it was not removed)"
  }

  /// Compares the state with that of the first replica that knew the same changes. If there was none, compares it with
  /// the one that the specifications define.
  private mutating func compare(_ program: borrowing Replica, _ process: Int, _ now: Instant) {
    var knowledge = Digest()
    program.objects.known.fold(into: &knowledge)
    var state = Digest()
    program.objects.fold(into: &state)
    guard let seen = states[knowledge] else {
      states[knowledge] = Seen(state: state, process: process)
      return compareWithChanges(program, process, now)
    }
    guard seen.state != state else { return }
    record(
      ReplicaInvariant.strongConvergence, process, now,
      """
      n\(process + 1) is in another state than n\(seen.process + 1) was, although it knows the same changes.
      """)
  }
}
