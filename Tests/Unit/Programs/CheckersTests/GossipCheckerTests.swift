import FaultlineGossipProgram
import FaultlineNode
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("The gossip checker")
struct GossipCheckerTests {
  struct Fixture {
    var checker = GossipChecker(nodes: 2)
    var nodes: [Gossip]
    var now = Instant.zero
    var draws = DrawCounters()
    static let settings = GossipSettings(nodes: 2, interval: .milliseconds(100), fanout: 1)

    init() {
      nodes = (0..<2).map { Gossip(id: NodeID($0), settings: Self.settings) }
      for node in 0..<2 { step(node, .started(Recovered(files: [], restarts: 0))) }
    }

    var violatedNames: [String] { checker.violations.map { "\($0.invariant)" } }

    @discardableResult
    mutating func step(
      _ node: Int, _ input: Input<Gossip>, showing shown: Gossip? = nil, withoutWaiting: Bool = false
    ) -> [Effect<Gossip>] {
      now = now + .milliseconds(1)
      var context = StepContext(
        monotonic: now, wall: now, telemetry: false, choices: Choices(seed: 1), process: Entities(UInt64(node)),
        draws: draws)
      var effects = Effects<Gossip>()
      nodes[node].step(input, context: &context, effects: &effects)
      draws = context.draws
      if withoutWaiting {
        effects.items = Outbox(
          effects.items.map { effect in
            guard case .send(let message, let peer, _, let span) = effect else { return effect }
            return .send(message, to: peer, after: nil, under: span)
          })
      }
      checker.observe(input, effects: effects, program: shown ?? nodes[node], process: node, at: now)
      return Array(effects.items)
    }

    mutating func begin(_ node: Int, _ number: UInt64) {
      step(node, .request(RequestID(number), RumorSource().request(number: number, choices: Choices(seed: 1))))
    }

    mutating func deliver(_ node: Int, _ rumors: [UInt64]) {
      step(node, .message(GossipMessage(rumors: rumors), from: Endpoint(NodeID(1))))
    }

    mutating func restart(_ node: Int, finding written: [Effect<Gossip>] = []) {
      checker.observeCrash(process: node, at: now)
      nodes[node] = Gossip(id: NodeID(UInt32(node)), settings: Self.settings)
      let records = written.compactMap { if case .replace(_, let record) = $0 { record } else { nil } }
      step(node, .started(Recovered(files: records.map { [$0] }, restarts: 1)))
    }
  }

  @Test("An acknowledged rumor that no node knows anymore counts as lost", arguments: [false, true])
  func lost(_ isTold: Bool) {
    var fixture = Fixture()
    fixture.begin(0, 1)
    fixture.step(0, .writeCompleted(WriteToken(1)))
    if isTold { fixture.deliver(1, [1]) }
    #expect(fixture.checker.lostRumors == 0)
    fixture.checker.observeDataLoss(process: 0)
    fixture.restart(0)
    #expect(fixture.checker.lostRumors == (isTold ? 0 : 1) && fixture.violatedNames == [])
  }

  @Test("A rumor that no client submitted violates nothing-invented", arguments: [1, 2])
  func invented(_ number: UInt64) {
    var fixture = Fixture()
    fixture.begin(0, 1)
    fixture.deliver(1, [number])
    #expect(fixture.violatedNames == (number == 1 ? [] : ["nothing-invented"]))
  }

  @Test("Losing a rumor after sending it to another node violates nothing-forgotten", arguments: [false, true])
  func forgotten(_ completed: Bool) {
    var fixture = Fixture()
    fixture.begin(0, 1)
    fixture.step(0, .timerFired(TimerID(0)))
    // Nothing is sent until the write completes.
    if completed { fixture.step(0, .writeCompleted(WriteToken(1))) }
    fixture.restart(0)
    #expect(fixture.violatedNames == (completed ? ["nothing-forgotten"] : []))
  }

  @Test("Losing a rumor that was sent before it was stored violates nothing-forgotten", arguments: [false, true])
  func sentBeforeSync(_ respondEarly: Bool) {
    var fixture = Fixture()
    fixture.begin(0, 1)
    fixture.step(0, .timerFired(TimerID(0)), withoutWaiting: respondEarly)
    fixture.restart(0)
    #expect(fixture.violatedNames == (respondEarly ? ["nothing-forgotten"] : []))
  }

  @Test("Losing a rumor that was acknowledged to its client violates nothing-forgotten", arguments: [false, true])
  func acknowledged(_ completed: Bool) {
    var fixture = Fixture()
    fixture.begin(0, 1)
    if completed { fixture.step(0, .writeCompleted(WriteToken(1))) }
    fixture.restart(0)
    #expect(fixture.violatedNames == (completed ? ["nothing-forgotten"] : []))
  }

  @Test("Losing a rumor without a restart violates knowledge-grows", arguments: [false, true])
  func shrinks(_ shrinks: Bool) {
    var fixture = Fixture()
    let early = fixture.nodes[0]
    fixture.begin(0, 1)
    fixture.step(0, .connectionClosed(Endpoint(NodeID(1))), showing: shrinks ? early : nil)
    #expect(fixture.violatedNames == (shrinks ? ["knowledge-grows"] : []))
  }

  @Test("The checker records when each node learned each rumor, and forgets it when a node loses it")
  func spread() {
    var fixture = Fixture()
    fixture.begin(0, 4)
    let begun = fixture.now
    fixture.begin(0, 2)
    fixture.deliver(1, [4])
    let heard = fixture.now
    #expect(fixture.checker.rumors.map(\.number) == [2, 4])
    #expect(fixture.checker.rumors[1].spread.begunAt == begun)
    #expect(fixture.checker.rumors[1].knownAt == [begun, heard])
    #expect(fixture.checker.rumors[1].spread.time(to: [0, 1]) == heard - begun)
    #expect(fixture.checker.rumors[0].spread.time(to: [0, 1]) == nil)
    fixture.restart(1)
    #expect(fixture.checker.rumors[1].knownAt == [begun, nil])
    #expect(fixture.violatedNames == [])
  }

  @Test("A gossip cluster on correct hosts causes no violation", arguments: sampled(0..<20))
  func noFalsePositives(_ seed: UInt64) {
    let settings = GossipSettings(nodes: 5, interval: .milliseconds(20), fanout: 2)
    var cluster = Cluster(
      5, checker: GossipChecker(nodes: 5), seed: seed, workload: RumorSource(), clients: 0..<5
    ) { Gossip(id: NodeID(UInt32($0)), settings: settings) }
    cluster.run(steps: 5_000)
    #expect(cluster.checker.violations.first == nil)
    #expect(cluster.checker.rumors.contains { $0.spread.time(to: Array(0..<5)) != nil })
  }

  @Test("The checker detects a disk that loses rumors", .slow)
  func lossyDisks() {
    let settings = GossipSettings(nodes: 5, interval: .milliseconds(20), fanout: 2)
    var cluster = Cluster(
      5, checker: GossipChecker(nodes: 5), seed: 1, workload: RumorSource(), clients: 0..<5
    ) { Gossip(id: NodeID(UInt32($0)), settings: settings) }
    cluster.damage = { disk, _ in
      disk.durable[0] = []
      disk.durable[1] = []
    }
    cluster.run(steps: 20_000)
    #expect(cluster.checker.violations.first.map { "\($0.invariant)" } == "nothing-forgotten")
  }
}
