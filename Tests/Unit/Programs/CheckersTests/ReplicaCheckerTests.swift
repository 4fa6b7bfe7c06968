import FaultlineNode
import FaultlinePrimitives
import FaultlineReplicaProgram
import FaultlineReplication
import FaultlineTestTraits
import Testing

@Suite("The replica checker")
struct ReplicaCheckerTests {
  struct Fixture {
    var checker = ReplicaChecker(nodes: 2)
    var nodes: [Replica]
    var now = Instant.zero
    var draws = DrawCounters()
    var operations: UInt64 = 0
    static let settings = ReplicaSettings(nodes: 2, interval: .milliseconds(100), fanout: 1, deltas: 8)

    init() {
      nodes = (0..<2).map { Replica(id: NodeID($0), settings: Self.settings) }
      for node in 0..<2 { step(node, .started(Recovered(files: [], restarts: 0))) }
    }

    var violatedNames: [String] { checker.violations.map { "\($0.invariant)" } }

    /// - Parameter substitute: a replica that runs this step instead of the node and is passed to the checker.
    @discardableResult
    mutating func step(_ node: Int, _ input: Input<Replica>, substitute: Replica? = nil) -> [Effect<Replica>] {
      now = now + .milliseconds(1)
      // The first node's wall clock is an hour ahead.
      let wall = now + .seconds(node == 0 ? 3_600 : 0)
      var context = StepContext(
        monotonic: now, wall: wall, telemetry: false, choices: Choices(seed: 1), process: Entities(UInt64(node)),
        draws: draws)
      var effects = Effects<Replica>()
      var acting = substitute ?? nodes[node]
      acting.step(input, context: &context, effects: &effects)
      if substitute == nil { nodes[node] = acting }
      draws = context.draws
      checker.observe(input, effects: effects, program: acting, process: node, at: now)
      return Array(effects.items)
    }

    @discardableResult
    mutating func ask(_ node: Int, _ operation: ReplicaOperation, substitute: Replica? = nil) -> [Effect<Replica>] {
      operations += 1
      return step(node, .request(RequestID(operations), operation), substitute: substitute)
    }

    /// Delivers a full state to the node.
    mutating func deliver(_ node: Int, _ state: Versioned<SharedObjects>) {
      step(node, .message(Self.message(state, from: 1 - node), from: Endpoint(NodeID(UInt32(1 - node)))))
    }

    func snapshot(_ node: Int) -> Versioned<SharedObjects> { nodes[node].replicator.snapshot }

    static func message(_ state: Versioned<SharedObjects>, from node: Int) -> ReplicaMessage {
      ReplicaMessage(
        SyncMessage(
          from: ReplicaID(NodeID(UInt32(node))), to: NodeID(UInt32(1 - node)), known: state.known,
          .parcel(.init(incarnation: 0, number: 1, receiver: nil, state: state))))
    }

    mutating func restart(_ node: Int, finding written: [Effect<Replica>]) {
      checker.observeCrash(process: node, at: now)
      nodes[node] = Replica(id: NodeID(UInt32(node)), settings: Self.settings)
      let records = written.compactMap { if case .append(let record, _) = $0 { record } else { nil } }
      step(node, .started(Recovered(files: [ContiguousArray(records)], restarts: 1)))
    }
  }

  /// Returns an empty state whose version vector claims the changes in `known`.
  static func emptyState(_ known: VersionVector) -> Versioned<SharedObjects> {
    var emptyState = Versioned<SharedObjects>()
    emptyState.known = known
    return emptyState
  }

  @Test("A change that no client made violates nothing-invented", arguments: [false, true])
  func invented(_ made: Bool) {
    var fixture = Fixture()
    var elsewhere = Replicator<SharedObjects>(ReplicaID(NodeID(1)), members: [NodeID(1)])
    if made { fixture.ask(1, .increment(3)) }
    elsewhere.change(at: .zero) { $0.perform(.increment(3), at: $1) }
    fixture.deliver(0, elsewhere.snapshot)
    #expect(fixture.violatedNames.first == (made ? nil : "nothing-invented"))
  }

  @Test("Losing a change that was on disk violates nothing-forgotten", arguments: [false, true], [false, true])
  func forgotten(_ durable: Bool, _ found: Bool) {
    var fixture = Fixture()
    let written = fixture.ask(0, .add(4))
    if durable { fixture.step(0, .writeCompleted(WriteToken(1))) }
    fixture.restart(0, finding: found ? written : [])
    #expect(fixture.violatedNames == (durable && !found ? ["nothing-forgotten"] : []))
  }

  /// Runs the node's step, and responds without waiting for the write.
  private func respondEarly(
    _ fixture: inout Fixture, _ node: Int, _ operation: ReplicaOperation, answers: ReplicaOutcome
  ) {
    fixture.ask(node, operation)
    fixture.checker.observe(
      .connectionClosed(Endpoint(NodeID(1))), effects: Self.effects(.reply(RequestID(fixture.operations), answers)),
      program: fixture.nodes[node], process: node, at: fixture.now)
  }

  private static func effects(_ effect: Effect<Replica>) -> Effects<Replica> {
    var effects = Effects<Replica>()
    effects.append(effect)
    return effects
  }

  @Test("Responding before the write completes violates durable-before-told", arguments: [false, true])
  func earlyResponse(_ waits: Bool) {
    var fixture = Fixture()
    if waits {
      fixture.ask(0, .add(1))
      fixture.step(0, .writeCompleted(WriteToken(1)))
    } else {
      respondEarly(&fixture, 0, .add(1), answers: .done)
    }
    #expect(fixture.violatedNames == (waits ? [] : ["durable-before-told"]))
  }

  @Test(
    "Sending a change without waiting for its write violates durable-before-told", arguments: [nil, WriteToken(1)])
  func earlyMessage(_ token: WriteToken?) {
    var fixture = Fixture()
    fixture.ask(0, .add(1))
    let message = Fixture.message(fixture.snapshot(0), from: 0)
    fixture.checker.observe(
      .connectionClosed(Endpoint(NodeID(1))),
      effects: Self.effects(.send(message, to: Endpoint(NodeID(1)), after: token, under: nil)),
      program: fixture.nodes[0], process: 0, at: fixture.now)
    #expect(fixture.violatedNames == (token == nil ? ["durable-before-told"] : []))
  }

  @Test("A read that returns a wrong value violates state-follows-changes", arguments: [UInt64(0), 2])
  func wrongRead(_ counter: UInt64) {
    var fixture = Fixture()
    fixture.ask(0, .increment(2))
    fixture.step(0, .writeCompleted(WriteToken(1)))
    let other = ReplicaReading(counter: counter, balance: 0, elements: 0, register: nil, keys: 0)
    let honest = fixture.nodes[0]
    fixture.operations += 1
    fixture.checker.observe(
      .request(RequestID(2), .read), effects: Self.effects(.reply(RequestID(2), .read(other))), program: honest,
      process: 0, at: fixture.now)
    #expect(fixture.violatedNames == (counter == 2 ? [] : ["state-follows-changes"]))
  }

  @Test("Using a change number twice violates changes-are-numbered", arguments: [false, true])
  func reused(_ reuses: Bool) {
    var fixture = Fixture()
    let before = fixture.nodes[0]
    fixture.ask(0, .increment(1))
    if reuses {
      // A restart with the same incarnation as before.
      fixture.checker.observeCrash(process: 0, at: fixture.now)
      fixture.nodes[0] = before
      fixture.step(0, .started(Recovered(files: [ContiguousArray<ReplicaRecord>](), restarts: 0)))
    }
    fixture.ask(0, .add(5))
    #expect(fixture.violatedNames.first == (reuses ? "changes-are-numbered" : nil))
  }

  @Test("A wrong state after a restart violates strong-convergence immediately")
  func wrongStart() {
    var fixture = Fixture()
    fixture.ask(0, .put(1, 2))
    fixture.step(0, .writeCompleted(WriteToken(1)))
    let emptyState = ReplicaRecord(Self.emptyState(fixture.nodes[0].known))
    fixture.restart(0, finding: [.append(emptyState, to: FileID(0))])
    #expect(fixture.violatedNames == ["strong-convergence"])
  }

  @Test("Losing a change without a restart violates knowledge-grows", arguments: [false, true])
  func shrinks(_ shrinks: Bool) {
    var fixture = Fixture()
    let early = fixture.nodes[0]
    fixture.ask(0, .write(1))
    fixture.step(0, .connectionClosed(Endpoint(NodeID(1))), substitute: shrinks ? early : nil)
    #expect(fixture.violatedNames == (shrinks ? ["knowledge-grows"] : []))
  }

  @Test(
    "Replicas that know the same changes but have different states violate strong-convergence",
    arguments: [false, true])
  func diverged(_ diverges: Bool) {
    var fixture = Fixture()
    fixture.ask(0, .put(1, 2))
    let objects = fixture.snapshot(0)
    fixture.deliver(1, diverges ? Self.emptyState(objects.known) : objects)
    #expect(fixture.violatedNames == (diverges ? ["strong-convergence"] : []))
  }

  static let operations: [(operation: ReplicaOperation, object: String)] = [
    (.increment(2), "the counter"), (.adjust(-2), "the balance"), (.add(1), "the set"), (.write(9), "the register"),
    (.put(1, 2), "the map"), (.include(1, in: .growOnly), "the grow_only_set"),
    (.include(1, in: .twoPhase), "the two_phase_set"),
    (.exclude(1, from: .removeWins), "the remove_wins_set"), (.include(1, in: .nested(2)), "the set under key 2"),
    (.assign(3), "the multi_value"), (.insert(1, at: 0), "the text"),
  ]

  @Test("A state that does not match the known changes violates state-follows-changes", arguments: operations)
  func wrongState(_ operation: ReplicaOperation, _ object: String) {
    var fixture = Fixture()
    fixture.ask(0, operation)
    fixture.ask(1, .add(7))
    fixture.deliver(1, fixture.snapshot(0))
    #expect(fixture.violatedNames == [])
    fixture = Fixture()
    fixture.ask(0, operation)
    fixture.ask(1, .add(7))
    fixture.deliver(1, Self.emptyState(fixture.nodes[0].known))
    #expect(fixture.violatedNames == ["state-follows-changes"])
    #expect(fixture.checker.violations.first?.detail.contains(object) == true)
  }

  @Test(
    "Forgetting a tombstone that a member has not stored violates collection-is-stable", arguments: [false, true])
  func earlyCollection(_ isStored: Bool) {
    var fixture = Fixture()
    fixture.ask(0, .exclude(1, from: .removeWins))
    fixture.step(0, .timerFired(TimerID(0)))
    if isStored {
      fixture.deliver(1, fixture.snapshot(0))
      fixture.step(1, .writeCompleted(WriteToken(1)))
    }
    fixture.deliver(0, fixture.snapshot(0))
    fixture.step(0, .timerFired(TimerID(0)))
    #expect(
      fixture.nodes[0].objects.tombstones == 0
        && fixture.violatedNames == (isStored ? [] : ["collection-is-stable"]))
  }

  @Test(
    "An addition that takes effect because a tombstone is gone violates collection-keeps-values",
    arguments: [false, true])
  func revived(_ isCollected: Bool) {
    var fixture = Fixture()
    fixture.ask(0, .exclude(1, from: .removeWins))
    fixture.step(0, .timerFired(TimerID(0)))
    let unaware = fixture.nodes[1]
    fixture.deliver(1, fixture.snapshot(0))
    fixture.step(1, .writeCompleted(WriteToken(1)))
    fixture.deliver(0, fixture.snapshot(1))
    if isCollected { fixture.step(0, .timerFired(TimerID(0))) }
    // The second node forgets what it acknowledged, although its disk is intact.
    fixture.nodes[1] = unaware
    fixture.step(1, .connectionClosed(Endpoint(NodeID(0))))
    fixture.ask(1, .include(1, in: .removeWins))
    fixture.deliver(0, fixture.snapshot(1))
    #expect(fixture.violatedNames == ["knowledge-grows"] + (isCollected ? ["collection-keeps-values"] : []))
  }

  @Test(
    "Characters that are out of insertion order violate text-keeps-order",
    arguments: [0, 1] as [UInt64])
  func misplaced(_ index: UInt64) {
    var fixture = Fixture()
    fixture.ask(0, .insert(1, at: 0))
    var other = fixture
    fixture.ask(0, .insert(2, at: 1))
    other.ask(0, .insert(2, at: index))
    fixture.ask(1, .add(7))
    fixture.deliver(1, other.snapshot(0))
    #expect(fixture.violatedNames == (index == 1 ? [] : ["text-keeps-order"]))
  }

  @Test("A removal affects only additions that its replica had observed")
  func removals() {
    var fixture = Fixture()
    fixture.ask(0, .add(1))
    fixture.deliver(1, fixture.snapshot(0))
    fixture.ask(0, .add(1))
    fixture.ask(1, .remove(1))
    fixture.deliver(0, fixture.snapshot(1))
    #expect(fixture.nodes[0].objects.set.contains(1))
    fixture.ask(0, .remove(1))
    #expect(!fixture.nodes[0].objects.set.contains(1) && fixture.violatedNames == [])
  }

  @Test(
    "A write that is ordered before one its replica had observed violates later-write-wins",
    arguments: [false, true])
  func earlyWrite(_ ignores: Bool) {
    var fixture = Fixture()
    let deaf = fixture.nodes[1]
    fixture.ask(0, .write(1))
    fixture.deliver(1, fixture.snapshot(0))
    fixture.ask(1, .write(2), substitute: ignores ? deaf : nil)
    #expect(fixture.violatedNames.first == (ignores ? "later-write-wins" : nil))
  }

  @Test("The checker records when each replica learned each change, and forgets it after a loss")
  func spread() {
    var fixture = Fixture()
    fixture.ask(0, .read)
    fixture.ask(0, .add(1))
    let begun = fixture.now
    fixture.deliver(1, fixture.snapshot(0))
    #expect(fixture.checker.spreads.map(\.number) == [2], "a read changes nothing")
    #expect(fixture.checker.spreads[0].knownAt == [begun, fixture.now])
    fixture.restart(0, finding: [])
    #expect(fixture.checker.spreads[0].knownAt[0] == nil && fixture.checker.spreads[0].time(to: [0, 1]) == nil)
    #expect(fixture.violatedNames == [])
  }

  @Test(
    "An acknowledged change that no replica has anymore counts as lost", arguments: [false, true],
    [false, true])
  func lost(_ isTold: Bool, _ isAcknowledged: Bool) {
    var fixture = Fixture()
    fixture.ask(0, .add(1))
    if isAcknowledged { fixture.step(0, .writeCompleted(WriteToken(1))) }
    if isTold { fixture.deliver(1, fixture.snapshot(0)) }
    #expect(fixture.checker.lostChanges == 0)
    let expected = isAcknowledged && !isTold ? 1 : 0
    fixture.checker.observeCrash(process: 0, at: fixture.now)
    #expect(fixture.checker.lostChanges == 0, "the change is still on disk")
    fixture.checker.observeDataLoss(process: 0)
    #expect(fixture.checker.lostChanges == expected)
    fixture.restart(0, finding: [])
    #expect(fixture.checker.lostChanges == expected && fixture.violatedNames == [])
  }

  @Test("Replicas on correct hosts cause no violation", arguments: sampled(0..<20))
  func noFalsePositives(_ seed: UInt64) {
    let settings = ReplicaSettings(nodes: 4, interval: .milliseconds(20), fanout: 1, deltas: 4)
    var cluster = Cluster(
      4, checker: ReplicaChecker(nodes: 4), seed: seed, workload: ReplicaSource(objects: SharedObject.allCases),
      clients: 0..<4
    ) { Replica(id: NodeID(UInt32($0)), settings: settings) }
    cluster.run(steps: 3_000)
    #expect(cluster.checker.violations.first == nil)
    #expect(cluster.checker.spreads.contains { $0.time(to: Array(0..<4)) != nil })
  }

  @Test("The checker detects a disk that loses changes", .slow)
  func lossyDisks() {
    let settings = ReplicaSettings(nodes: 4, interval: .milliseconds(20), fanout: 1, deltas: 4)
    var cluster = Cluster(
      4, checker: ReplicaChecker(nodes: 4), seed: 1, workload: ReplicaSource(), clients: 0..<4
    ) { Replica(id: NodeID(UInt32($0)), settings: settings) }
    cluster.damage = { disk, _ in disk.durable[0] = [] }
    cluster.run(steps: 20_000)
    #expect(cluster.checker.violations.first.map { "\($0.invariant)" } == "nothing-forgotten")
  }
}
