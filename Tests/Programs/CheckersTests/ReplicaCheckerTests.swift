import FaultlineNode
import FaultlinePrimitives
import FaultlineReplicaProgram
import FaultlineReplication
import Testing

@Suite("The replica checker")
struct ReplicaCheckerTests {
  struct Scene {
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

    var fired: [String] { checker.violations.map { "\($0.invariant)" } }

    /// - Parameter liar: runs this step in place of the node, and is shown to the checker.
    @discardableResult
    mutating func step(_ node: Int, _ input: Input<Replica>, liar: Replica? = nil) -> [Effect<Replica>] {
      now = now + .milliseconds(1)
      // The first node's wall clock is an hour ahead.
      let wall = now + .seconds(node == 0 ? 3_600 : 0)
      var context = StepContext(
        monotonic: now, wall: wall, telemetry: false, choices: Choices(seed: 1), process: Entities(UInt64(node)),
        draws: draws)
      var effects = Effects<Replica>()
      var acting = liar ?? nodes[node]
      acting.step(input, context: &context, effects: &effects)
      if liar == nil { nodes[node] = acting }
      draws = context.draws
      checker.observe(input, effects: effects, program: acting, process: node, at: now)
      return Array(effects.items)
    }

    @discardableResult
    mutating func ask(_ node: Int, _ operation: ReplicaOperation, liar: Replica? = nil) -> [Effect<Replica>] {
      operations += 1
      return step(node, .request(RequestID(operations), operation), liar: liar)
    }

    /// The node receives this full state.
    mutating func hear(_ node: Int, _ state: Versioned<SharedObjects>) {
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

  /// Objects that claim to know changes but contain none of them.
  static func hollow(_ known: VersionVector) -> Versioned<SharedObjects> {
    var hollow = Versioned<SharedObjects>()
    hollow.known = known
    return hollow
  }

  @Test("A change that no client made violates nothing-invented", arguments: [false, true])
  func invented(_ made: Bool) {
    var scene = Scene()
    var elsewhere = Replicator<SharedObjects>(ReplicaID(NodeID(1)), members: [NodeID(1)])
    if made { scene.ask(1, .increment(3)) }
    elsewhere.change(at: .zero) { $0.perform(.increment(3), at: $1) }
    scene.hear(0, elsewhere.snapshot)
    #expect(scene.fired.first == (made ? nil : "nothing-invented"))
  }

  @Test("Losing a change that was on disk violates nothing-forgotten", arguments: [false, true], [false, true])
  func forgotten(_ durable: Bool, _ found: Bool) {
    var scene = Scene()
    let written = scene.ask(0, .add(4))
    if durable { scene.step(0, .writeCompleted(WriteToken(1))) }
    scene.restart(0, finding: found ? written : [])
    #expect(scene.fired == (durable && !found ? ["nothing-forgotten"] : []))
  }

  /// Runs the node's step, and answers without waiting for the write.
  private func hasty(_ scene: inout Scene, _ node: Int, _ operation: ReplicaOperation, answers: ReplicaOutcome) {
    scene.ask(node, operation)
    scene.checker.observe(
      .connectionClosed(Endpoint(NodeID(1))), effects: Self.effects(.reply(RequestID(scene.operations), answers)),
      program: scene.nodes[node], process: node, at: scene.now)
  }

  private static func effects(_ effect: Effect<Replica>) -> Effects<Replica> {
    var effects = Effects<Replica>()
    effects.append(effect)
    return effects
  }

  @Test("Answering before the write completes violates durable-before-told", arguments: [false, true])
  func hastyAnswer(_ waits: Bool) {
    var scene = Scene()
    if waits {
      scene.ask(0, .add(1))
      scene.step(0, .writeCompleted(WriteToken(1)))
    } else {
      hasty(&scene, 0, .add(1), answers: .done)
    }
    #expect(scene.fired == (waits ? [] : ["durable-before-told"]))
  }

  @Test(
    "Sending a change without waiting for its write violates durable-before-told", arguments: [nil, WriteToken(1)])
  func hastyMessage(_ token: WriteToken?) {
    var scene = Scene()
    scene.ask(0, .add(1))
    let message = Scene.message(scene.snapshot(0), from: 0)
    scene.checker.observe(
      .connectionClosed(Endpoint(NodeID(1))),
      effects: Self.effects(.send(message, to: Endpoint(NodeID(1)), after: token, under: nil)),
      program: scene.nodes[0], process: 0, at: scene.now)
    #expect(scene.fired == (token == nil ? ["durable-before-told"] : []))
  }

  @Test("A read that returns a wrong value violates state-follows-changes", arguments: [UInt64(0), 2])
  func wrongRead(_ counter: UInt64) {
    var scene = Scene()
    scene.ask(0, .increment(2))
    scene.step(0, .writeCompleted(WriteToken(1)))
    let other = ReplicaReading(counter: counter, balance: 0, elements: 0, register: nil, keys: 0)
    let honest = scene.nodes[0]
    scene.operations += 1
    scene.checker.observe(
      .request(RequestID(2), .read), effects: Self.effects(.reply(RequestID(2), .read(other))), program: honest,
      process: 0, at: scene.now)
    #expect(scene.fired == (counter == 2 ? [] : ["state-follows-changes"]))
  }

  @Test("Using a change number twice violates changes-are-numbered", arguments: [false, true])
  func reused(_ reuses: Bool) {
    var scene = Scene()
    let before = scene.nodes[0]
    scene.ask(0, .increment(1))
    if reuses {
      // A restart with the same incarnation as before.
      scene.checker.observeCrash(process: 0, at: scene.now)
      scene.nodes[0] = before
      scene.step(0, .started(Recovered(files: [ContiguousArray<ReplicaRecord>](), restarts: 0)))
    }
    scene.ask(0, .add(5))
    #expect(scene.fired.first == (reuses ? "changes-are-numbered" : nil))
  }

  @Test("A wrong state after a restart violates strong-convergence immediately")
  func wrongStart() {
    var scene = Scene()
    scene.ask(0, .put(1, 2))
    scene.step(0, .writeCompleted(WriteToken(1)))
    let hollow = ReplicaRecord(Self.hollow(scene.nodes[0].known))
    scene.restart(0, finding: [.append(hollow, to: FileID(0))])
    #expect(scene.fired == ["strong-convergence"])
  }

  @Test("Losing a change without a restart violates knowledge-grows", arguments: [false, true])
  func shrinks(_ shrinks: Bool) {
    var scene = Scene()
    let early = scene.nodes[0]
    scene.ask(0, .write(1))
    scene.step(0, .connectionClosed(Endpoint(NodeID(1))), liar: shrinks ? early : nil)
    #expect(scene.fired == (shrinks ? ["knowledge-grows"] : []))
  }

  @Test(
    "Replicas that know the same changes but have different states violate strong-convergence",
    arguments: [false, true])
  func diverged(_ diverges: Bool) {
    var scene = Scene()
    scene.ask(0, .put(1, 2))
    let objects = scene.snapshot(0)
    scene.hear(1, diverges ? Self.hollow(objects.known) : objects)
    #expect(scene.fired == (diverges ? ["strong-convergence"] : []))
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
    var scene = Scene()
    scene.ask(0, operation)
    scene.ask(1, .add(7))
    scene.hear(1, scene.snapshot(0))
    #expect(scene.fired == [])
    scene = Scene()
    scene.ask(0, operation)
    scene.ask(1, .add(7))
    scene.hear(1, Self.hollow(scene.nodes[0].known))
    #expect(scene.fired == ["state-follows-changes"])
    #expect(scene.checker.violations.first?.detail.contains(object) == true)
  }

  @Test(
    "Forgetting a tombstone that a member has not stored violates collection-is-stable", arguments: [false, true])
  func earlyCollection(_ isStored: Bool) {
    var scene = Scene()
    scene.ask(0, .exclude(1, from: .removeWins))
    scene.step(0, .timerFired(TimerID(0)))
    if isStored {
      scene.hear(1, scene.snapshot(0))
      scene.step(1, .writeCompleted(WriteToken(1)))
    }
    scene.hear(0, scene.snapshot(0))
    scene.step(0, .timerFired(TimerID(0)))
    #expect(scene.nodes[0].objects.tombstones == 0 && scene.fired == (isStored ? [] : ["collection-is-stable"]))
  }

  @Test(
    "An addition that takes effect because a tombstone is gone violates collection-keeps-values",
    arguments: [false, true])
  func revived(_ isCollected: Bool) {
    var scene = Scene()
    scene.ask(0, .exclude(1, from: .removeWins))
    scene.step(0, .timerFired(TimerID(0)))
    let unaware = scene.nodes[1]
    scene.hear(1, scene.snapshot(0))
    scene.step(1, .writeCompleted(WriteToken(1)))
    scene.hear(0, scene.snapshot(1))
    if isCollected { scene.step(0, .timerFired(TimerID(0))) }
    // The second node forgets what it has confirmed, although it has its disk.
    scene.nodes[1] = unaware
    scene.step(1, .connectionClosed(Endpoint(NodeID(0))))
    scene.ask(1, .include(1, in: .removeWins))
    scene.hear(0, scene.snapshot(1))
    #expect(scene.fired == ["knowledge-grows"] + (isCollected ? ["collection-keeps-values"] : []))
  }

  @Test(
    "Characters in another order than that of their insertion violate text-keeps-order",
    arguments: [0, 1] as [UInt64])
  func misplaced(_ place: UInt64) {
    var scene = Scene()
    scene.ask(0, .insert(1, at: 0))
    var other = scene
    scene.ask(0, .insert(2, at: 1))
    other.ask(0, .insert(2, at: place))
    scene.ask(1, .add(7))
    scene.hear(1, other.snapshot(0))
    #expect(scene.fired == (place == 1 ? [] : ["text-keeps-order"]))
  }

  @Test("A removal affects only additions that its replica knew")
  func removals() {
    var scene = Scene()
    scene.ask(0, .add(1))
    scene.hear(1, scene.snapshot(0))
    scene.ask(0, .add(1))
    scene.ask(1, .remove(1))
    scene.hear(0, scene.snapshot(1))
    #expect(scene.nodes[0].objects.set.contains(1))
    scene.ask(0, .remove(1))
    #expect(!scene.nodes[0].objects.set.contains(1) && scene.fired == [])
  }

  @Test("A write that is ordered before one its replica knew violates later-write-wins", arguments: [false, true])
  func earlyWrite(_ ignores: Bool) {
    var scene = Scene()
    let deaf = scene.nodes[1]
    scene.ask(0, .write(1))
    scene.hear(1, scene.snapshot(0))
    scene.ask(1, .write(2), liar: ignores ? deaf : nil)
    #expect(scene.fired.first == (ignores ? "later-write-wins" : nil))
  }

  @Test("The checker records when each replica learned each change, and forgets it after a loss")
  func spread() {
    var scene = Scene()
    scene.ask(0, .read)
    scene.ask(0, .add(1))
    let begun = scene.now
    scene.hear(1, scene.snapshot(0))
    #expect(scene.checker.spreads.map(\.number) == [2], "a read changes nothing")
    #expect(scene.checker.spreads[0].knownAt == [begun, scene.now])
    scene.restart(0, finding: [])
    #expect(scene.checker.spreads[0].knownAt[0] == nil && scene.checker.spreads[0].time(to: [0, 1]) == nil)
    #expect(scene.fired == [])
  }

  @Test(
    "An acknowledged change that no replica has anymore counts as lost", arguments: [false, true],
    [false, true])
  func lost(_ isTold: Bool, _ isAcknowledged: Bool) {
    var scene = Scene()
    scene.ask(0, .add(1))
    if isAcknowledged { scene.step(0, .writeCompleted(WriteToken(1))) }
    if isTold { scene.hear(1, scene.snapshot(0)) }
    #expect(scene.checker.lostChanges == 0)
    let expected = isAcknowledged && !isTold ? 1 : 0
    scene.checker.observeCrash(process: 0, at: scene.now)
    #expect(scene.checker.lostChanges == 0, "its disk still has it")
    scene.checker.observeDataLoss(process: 0)
    #expect(scene.checker.lostChanges == expected)
    scene.restart(0, finding: [])
    #expect(scene.checker.lostChanges == expected && scene.fired == [])
  }

  @Test("Replicas on correct hosts violate nothing", arguments: 0..<20)
  func honest(_ seed: UInt64) {
    let settings = ReplicaSettings(nodes: 4, interval: .milliseconds(20), fanout: 1, deltas: 4)
    var cluster = Cluster(
      4, checker: ReplicaChecker(nodes: 4), seed: seed, workload: ReplicaSource(objects: SharedObject.allCases),
      clients: 0..<4
    ) { Replica(id: NodeID(UInt32($0)), settings: settings) }
    cluster.run(steps: 3_000)
    #expect(cluster.checker.violations.first == nil)
    #expect(cluster.checker.spreads.contains { $0.time(to: Array(0..<4)) != nil })
  }

  @Test("The checker detects a disk that loses changes")
  func disksLose() {
    let settings = ReplicaSettings(nodes: 4, interval: .milliseconds(20), fanout: 1, deltas: 4)
    var cluster = Cluster(
      4, checker: ReplicaChecker(nodes: 4), seed: 1, workload: ReplicaSource(), clients: 0..<4
    ) { Replica(id: NodeID(UInt32($0)), settings: settings) }
    cluster.damage = { disk, _ in disk.durable[0] = [] }
    cluster.run(steps: 20_000)
    #expect(cluster.checker.violations.first.map { "\($0.invariant)" } == "nothing-forgotten")
  }
}
