import FaultlineNode
import FaultlinePrimitives
import FaultlineReplication
import FaultlineScenarios
import FaultlineTelemetry

/// Checks replicas against the CRDT guarantees listed in `ReplicaInvariant`. Also records when each replica learned
/// of each change, to measure convergence.
public struct ReplicaChecker: Checker {
  public typealias Watched = Replica

  let nodes: Int
  /// For each change that a client requested, a record of how it propagated to the replicas. The records are in the
  /// order in which the changes were made.
  package private(set) var spreads: [Spread] = []
  var history = SharedHistory()
  var collections = GarbageCollectionStats()
  var views: ContiguousArray<View>
  /// The first replica state observed for each version vector, keyed by the vector's digest. Must not be iterated,
  /// because the order is nondeterministic.
  private var states: [Digest: Seen] = [:]
  /// The pending requests, keyed by request ID. Never iterated: the order would not be deterministic.
  private var pendingRequests: [UInt64: PendingRequest] = [:]
  /// The index of each change in `spreads`. Never iterated: the order would not be deterministic.
  private var spreadIndices: [Dot: Int] = [:]
  /// For each node, whether it lost its disk contents and has not restarted since.
  private var isWiped: ContiguousArray<Bool>
  public private(set) var violations: [Violation] = []

  /// The checker's record of one node.
  struct View {
    var known = VersionVector()
    /// The node's objects as of the last change to `known`.
    var objects = SharedObjects()
    var values: SharedValues { SharedValues(objects) }
    /// The in-flight writes, each with the node's version vector at the time it was issued.
    var writing: [(token: WriteToken, known: VersionVector)] = []
    /// The changes that are certain to be on the node's disk.
    var durable = VersionVector() { didSet { everDurable.merge(durable) } }
    /// All changes that were ever durable on the node, which it may therefore have acknowledged to peers.
    private(set) var everDurable = VersionVector()
    var hasLostDisk = false

    /// Whether `changes` are guaranteed to be durable once the write `token` completes, or already durable if
    /// `token` is nil.
    func holds(_ changes: VersionVector, after token: WriteToken?) -> Bool {
      let then = token.flatMap { token in writing.last { $0.token <= token } }?.known ?? durable
      return then.covers(changes)
    }
  }

  /// A request that awaits its response.
  private enum PendingRequest {
    case change(Dot)
    /// A pending read, with the node's values and version vector at the time the read arrived.
    case read(SharedValues, known: VersionVector)
  }

  private struct Seen {
    let state: Digest
    let process: Int
  }

  /// Creates a checker for replicas that run as the processes `0..<nodes`.
  public init(nodes: Int) {
    self.nodes = nodes
    views = ContiguousArray(repeating: View(), count: nodes)
    isWiped = ContiguousArray(repeating: false, count: nodes)
  }

  /// The number of acknowledged changes that no longer exist on any replica.
  package var lostChanges: Int { spreads.count { $0.isLost(isWiped) } }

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
    case .timerFired: noteCollection(program, process, now)
    case .message where program.settings.replication.collectAfter != nil:
      if hasResurrected(program, process, now) { return }
    case .writeCompleted(let token): recordDurable(token, process)
    default: break
    }
    if program.known != views[process].known { learn(program, process, now) }
    // The state is compared again at each timer, because a defect may alter it although the known changes stay the
    // same.
    if case .timerFired = input, program.objects != views[process].objects { compare(program, process, now) }
    if !effects.items.isEmpty { checkEffects(effects, process, now) }
  }

  public mutating func observeCrash(process: Int, at now: Instant) {
    guard process < nodes else { return }
    views[process].writing.removeAll()
  }

  public mutating func observeDataLoss(process: Int) {
    guard process < nodes else { return }
    views[process].durable = VersionVector()
    views[process].hasLostDisk = true
    isWiped[process] = true
  }

  mutating func record(_ invariant: StaticText, _ process: Int, _ now: Instant, _ detail: String) {
    guard violations.count < Violation.maxRecorded else { return }
    violations.append(Violation(invariant: invariant, at: now, process: process, detail: detail))
  }

  // MARK: Restarts and disks

  private mutating func begin(_ program: borrowing Replica, _ process: Int, _ now: Instant) {
    let known = program.known
    if !known.covers(views[process].durable) {
      record(
        ReplicaInvariant.nothingForgotten, process, now,
        "n\(process + 1) lost changes in a restart, although they were durable on its disk.")
    }
    // Changes that were not on the disk are lost, and were never sent to other nodes.
    forget(known, process)
    views[process].known = known
    views[process].objects = program.objects
    views[process].durable = known
    isWiped[process] = false
    compare(program, process, now)
  }

  private mutating func recordDurable(_ token: WriteToken, _ process: Int) {
    while let first = views[process].writing.first, first.token <= token {
      views[process].durable = first.known
      views[process].writing.removeFirst()
    }
  }

  // MARK: Messages and responses

  /// Checks that the node's messages and responses expose only durable state, and that reads return the correct
  /// values.
  private mutating func checkEffects(_ effects: borrowing Effects<Replica>, _ process: Int, _ now: Instant) {
    let known = views[process].known
    var prematureAction: String?
    var wrong: RequestID?
    effects.items.forEachBorrowed { effect in
      switch effect {
      case .sync(let token, _): views[process].writing.append((token, known))
      case .reply(let request, let outcome):
        switch (pendingRequests.removeValue(forKey: request.rawValue), outcome) {
        case (.change(let dot)?, _):
          if !views[process].durable.contains(dot) {
            prematureAction = "answered request \(request.rawValue) based on"
          }
          if let index = spreadIndices[dot] { spreads[index].isAcknowledged = true }
        case (.read(let state, let known)?, .read(let reading)):
          if !views[process].durable.covers(known) {
            prematureAction = "answered request \(request.rawValue) based on"
          }
          if !state.reads(as: reading) { wrong = request }
        case (.read?, .done), (nil, _): break
        }
      case .send(let message, let peer, let token, _):
        if !views[process].holds(message.content.known, after: token) { prematureAction = "sent \(peer.host.name)" }
      default: break
      }
    }
    if let prematureAction {
      record(
        ReplicaInvariant.durableBeforeTold, process, now,
        "n\(process + 1) \(prematureAction) changes that were not yet durable on its disk.")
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
      pendingRequests[request.rawValue] = .read(views[process].values, known: program.known)
      return
    }
    guard let dot = newChange(of: program, process, now) else { return }
    let past = views[process].known
    pendingRequests[request.rawValue] = .change(dot)
    let timestamp = timestamp(of: operation, in: program.objects)
    if let timestamp { check(timestamp, after: past, process, now) }
    let before = Array(views[process].objects.text.description.unicodeScalars)
    let after = Array(program.objects.text.description.unicodeScalars)
    if after != operation.applied(to: before) {
      record(
        ReplicaInvariant.textKeepsOrder, process, now,
        "n\(process + 1) did not edit the text at the index specified by request \(request.rawValue).")
    }
    history.append(operation, as: dot, after: past, on: before, timestamp, at: now)
    spreadIndices[dot] = spreads.count
    spreads.append(Spread(number: request.rawValue, begunAt: now, nodes: nodes))
  }

  /// Returns the dot of the change that the node made in this step, or nil if it made none.
  mutating func newChange(of program: borrowing Replica, _ process: Int, _ now: Instant) -> Dot? {
    let number = program.known[program.replica]
    guard number > views[process].known[program.replica] else { return nil }
    guard number == history.made[program.replica] + 1 else {
      record(
        ReplicaInvariant.changesAreNumbered, process, now,
        """
        n\(process + 1) gave a change sequence number \(number) after \(history.made[program.replica]) in the \
        same incarnation; expected consecutive numbers.
        """)
      return nil
    }
    return Dot(program.replica, number)
  }

  private func timestamp(of operation: ReplicaOperation, in objects: SharedObjects) -> HybridTimestamp? {
    switch operation {
    case .write: objects.register.written?.at
    case .put(let key, _), .delete(let key): objects.map.timestamp(of: key)
    default: nil
    }
  }

  private mutating func check(
    _ timestamp: HybridTimestamp, after past: VersionVector, _ process: Int, _ now: Instant
  ) {
    guard let latest = history.latest(in: past), latest >= timestamp else { return }
    record(
      ReplicaInvariant.laterWriteWins, process, now,
      """
      n\(process + 1) assigned timestamp \(timestamp.wall).\(timestamp.logical) to a write after observing a write \
      with timestamp \(latest.wall).\(latest.logical); expected a later timestamp.
      """)
  }

  private mutating func learn(_ program: borrowing Replica, _ process: Int, _ now: Instant) {
    let known = program.known
    let before = views[process].known
    views[process].known = known
    if !known.covers(before) {
      record(
        ReplicaInvariant.knowledgeGrows, process, now,
        "n\(process + 1) lost changes without a restart.")
    }
    for (replica, count) in known.entries where count > before[replica] {
      guard count <= history.made[replica] else {
        record(
          ReplicaInvariant.nothingInvented, process, now,
          """
          n\(process + 1) reports \(count) changes from \(replica.node.name), which has made only \
          \(history.made[replica]).
          """)
        continue
      }
      for number in before[replica] + 1...count {
        guard let index = spreadIndices[Dot(replica, number)], spreads[index].knownAt[process] == nil else {
          continue
        }
        spreads[index].knownAt[process] = now
      }
    }
    views[process].objects = program.objects
    compare(program, process, now)
  }

  /// Records which changes the node lost in a restart.
  private mutating func forget(_ known: VersionVector, _ process: Int) {
    for (replica, count) in views[process].known.entries where count > known[replica] {
      for number in known[replica] + 1...count {
        if let index = spreadIndices[Dot(replica, number)] { spreads[index].knownAt[process] = nil }
      }
    }
  }

  // MARK: States

  /// Checks that the replica's state matches the state that the reference model computes from the same changes.
  private mutating func compareWithChanges(_ program: borrowing Replica, _ process: Int, _ now: Instant) {
    let (expected, uncollected) = history.values(knowing: program.known)
    let found = views[process].values
    if let difference = found.difference(from: expected) {
      let origin = difference.slot.flatMap { history.origin(of: $0, in: program.known) } ?? ""
      record(
        ReplicaInvariant.stateFollowsChanges, process, now,
        "n\(process + 1) has values that do not match the changes that it knows: \(difference.description)\(origin)."
      )
    } else if let character = history.misplacedCharacter(in: found.text) {
      record(
        ReplicaInvariant.textKeepsOrder, process, now,
        "The text on n\(process + 1) contains the character '\(character)' twice or out of order.")
    } else if let uncollected {
      compare(found, withoutCollection: uncollected, knowing: program.known, process, now)
    }
  }

  /// Checks that the replica's state equals the state first observed with the same version vector. For a new
  /// version vector, checks the state against the reference model instead.
  private mutating func compare(_ program: borrowing Replica, _ process: Int, _ now: Instant) {
    var knowledge = Digest()
    program.known.fold(into: &knowledge)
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
      n\(process + 1) diverged from n\(seen.process + 1), although both received the same changes.
      """)
  }
}

// MARK: - Garbage collection

/// The checker's statistics on tombstone garbage collection.
struct GarbageCollectionStats: Sendable {
  /// The history indices of the removals whose tombstones were collected.
  var collected: Set<Int> = []
  var evictions = 0
  /// The set elements and map keys whose values changed as a result of garbage collection.
  var changed: Set<Slot> = []
}

/// Checks garbage collection against the global history, which no replica can see.
extension ReplicaChecker {
  /// Records a garbage collection, if the step performed one, and checks that the collected tombstones are causally
  /// stable.
  mutating func noteCollection(_ program: borrowing Replica, _ process: Int, _ now: Instant) {
    guard let dot = newChange(of: program, process, now) else { return }
    let past = views[process].known
    let forgotten = Set(views[process].values.tombstones).subtracting(SharedValues(program.objects).tombstones)
    var change = SharedHistory.Change(dot: dot, past: past, at: now)
    change.replaced = history.left(in: past).remembered.filter {
      forgotten.contains(history.changes[$0].entry!.slot)
    }
    let dots = change.replaced.map { history.changes[$0].dot }
    change.evicted = (0..<nodes).filter { $0 != process && !hasConfirmed($0, dots, to: past) }.map {
      NodeID(UInt32($0))
    }
    history.append(change)
    collections.collected.formUnion(change.replaced.filter { history.changes[$0].entry?.value == nil })
    collections.evictions += change.evicted.count
    guard program.settings.replication.collectAfter == nil, let member = change.evicted.first,
      let youngest = change.replaced.max()
    else { return }
    // A node's clock may run up to twice as fast as the simulation's.
    let hasWaited = program.settings.replication.evictAfter.map { now - history.changes[youngest].at >= $0 / 2 }
    guard hasWaited != true || change.evicted.count * 2 >= nodes else { return }
    record(
      ReplicaInvariant.collectionIsStable, process, now,
      """
      n\(process + 1) collected the tombstone of \(history.changes[youngest].entry!.slot.description), although \
      \(member.name) had not stored it or had earlier changes that n\(process + 1) lacked. Evicting that member was \
      not allowed.
      """)
  }

  /// Checks whether the node resurrected a map key that clients removed. If so, records a violation and returns
  /// true.
  mutating func hasResurrected(_ program: borrowing Replica, _ process: Int, _ now: Instant) -> Bool {
    guard newChange(of: program, process, now) != nil else { return false }
    let expected = history.values(knowing: program.known).values
    let slots = program.objects.map.keys.map { Slot(object: .map, key: $0) }
    guard let slot = slots.first(where: { expected.slots[$0] == nil }) else { return false }
    record(
      ReplicaInvariant.nothingResurrects, process, now,
      """
      n\(process + 1) resurrected \(slot.description)\(history.origin(of: slot, in: program.known) ?? ""). The other \
      replicas had collected the tombstone before n\(process + 1) received it.
      """)
    return true
  }

  /// Returns true if two conditions hold. First, `node` has persisted all of `dots`. Second, `known` contains every
  /// change that the node made before it observed `dots`. The second condition is waived if the node lost its disk,
  /// because those changes may be gone.
  private func hasConfirmed(_ node: Int, _ dots: [Dot], to known: VersionVector) -> Bool {
    let stored = views[node].everDurable
    guard dots.allSatisfy(stored.contains) else { return false }
    return views[node].hasLostDisk
      || !history.changes.contains { change in
        change.dot.replica.node.index == node && !known.contains(change.dot) && stored.contains(change.dot)
          && !dots.allSatisfy(change.past.contains)
      }
  }

  mutating func compare(
    _ found: SharedValues, withoutCollection expected: SharedValues, knowing known: VersionVector, _ process: Int,
    _ now: Instant
  ) {
    for slot in found.slots(differingFrom: expected) {
      guard hasLateChange(slot, in: known) else {
        return record(
          ReplicaInvariant.collectionKeepsValues, process, now,
          "Because a tombstone was collected, \(found.description(slot, insteadOf: expected)) on n\(process + 1).")
      }
      collections.changed.insert(slot)
    }
  }

  /// Returns whether a member changed `slot` without having observed its garbage-collected entries. This can happen
  /// if the member was evicted from the garbage collection or lost its disk.
  private func hasLateChange(_ slot: Slot, in known: VersionVector) -> Bool {
    let changes = history.indices(in: known).map { history.changes[$0] }
    func entries(of change: SharedHistory.Change) -> [Dot] {
      change.replaced.filter { history.changes[$0].entry?.slot == slot }.map { history.changes[$0].dot }
    }
    return changes.contains { collection in
      let forgotten = collection.operation == nil ? entries(of: collection) : []
      return !forgotten.isEmpty
        && changes.contains { late in
          let author = late.dot.replica.node
          return late.operation != nil && (late.entry?.slot == slot || !entries(of: late).isEmpty)
            && !collection.past.contains(late.dot) && !forgotten.allSatisfy(late.past.contains)
            && (collection.evicted.contains(author) || views[author.index].hasLostDisk)
        }
    }
  }
}
