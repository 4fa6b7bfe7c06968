import FaultlineControlLoop
import FaultlinePrimitives
import Testing

/// One node with an agent, and its supervisor. The node measures once a second, and each action succeeds
/// immediately.
private struct Pair {
  var agent = LoopAgent(incarnation: 0, .everySecond)
  var supervisor: Supervisor
  var host = n(9)
  var now = Instant.zero
  var levels: [Series: Int64] = [cpu: 100_000, ownCPU: 100_000, loss(1): 0, loss(2): 0, loss(3): 0]
  /// The number of delivered copies of the next message, for each direction.
  var up: () -> Int = { 1 }
  var down: () -> Int = { 1 }
  var performed: [Remedy] = []
  var revoked: [Remedy] = []
  var reports: [Report] = []
  var directives: [Directive] = []
  private var incarnation: UInt32 = 0

  init(_ settings: LoopSettings = .everySecond) {
    supervisor = Supervisor(incarnation: 0, settings: Boxed(settings))
  }

  var causes: [Cause] { supervisor.incidents.map(\.cause) }

  mutating func run(seconds: Int) {
    for _ in 0..<seconds {
      now = now + s(1)
      for series in levels.keys.sorted() { agent.observe(Sample(series, levels[series]!, at: now)) }
      var outputs = Outbox<Supervisor.Output>()
      if let due = supervisor.nextWake, due <= now {
        supervisor.wake(at: now, Experience(), draw: { _ in 0 }, &outputs)
      }
      repeat {
        while let output = outputs.popFirst() { take(output) }
      } while sendStatus(&outputs)
    }
  }

  mutating func restartNode() {
    incarnation += 1
    agent = LoopAgent(incarnation: incarnation, .everySecond)
  }

  mutating func deliver(_ directive: Directive, from source: NodeID) {
    var loopEffects = Outbox<LoopEffect>()
    agent.receive(directive, from: source, &loopEffects)
    while let order = loopEffects.popFirst() {
      if case .revoke(let remedy, _) = order { revoked.append(remedy) }
      guard case .perform(let ticket, let remedy, _, let attempt) = order else { continue }
      performed.append(remedy)
      if remedy == .restart { restartNode() } else { agent.completed(ticket, attempt: attempt, .done) }
    }
  }

  private mutating func sendStatus(_ outputs: inout Outbox<Supervisor.Output>) -> Bool {
    guard let status = agent.nextStatus(for: host, at: now) else { return false }
    for _ in 0..<up() { supervisor.receive(status, from: me, Experience(), at: now, &outputs) }
    return true
  }

  private mutating func take(_ output: Supervisor.Output) {
    switch output {
    case .report(let report, _): reports.append(report)
    case .send(let directive, _):
      directives.append(directive)
      for _ in 0..<down() { deliver(directive, from: host) }
    }
  }
}

@Suite("A loop that runs on a supervisor")
struct SupervisorTests {
  private func rerouted() -> Pair {
    var pair = Pair()
    pair.levels[loss(1)] = 300_000
    pair.run(seconds: 5)
    return pair
  }

  @Test("The supervisor diagnoses a lossy link, reroutes around it, and revokes the reroute on recovery")
  func rerouteLifecycle() {
    var pair = rerouted()
    #expect(pair.causes == [.linkLoss] && pair.performed == [.reroute] && pair.agent.isInForce(.reroute))
    pair.levels[loss(1)] = 0
    pair.run(seconds: 5)
    #expect(pair.causes.isEmpty && pair.revoked == [.reroute] && !pair.agent.isInForce(.reroute))
  }

  @Test("A healthy node gets one directive, and its supervisor needs no timer")
  func quiet() {
    var pair = Pair()
    pair.run(seconds: 100)
    #expect(pair.directives.count == 1 && pair.supervisor.nextWake == nil)
  }

  @Test("A supervisor tries no further remediation on a silent node, and learns nothing from the silence")
  func partitioned() {
    var pair = Pair()
    (pair.levels[cpu], pair.down) = (990_000, { 0 })
    pair.run(seconds: 5)
    pair.up = { 0 }
    pair.run(seconds: 100)
    #expect(pair.reports.count { if case .began = $0 { true } else { false } } == 1)
    #expect(!pair.reports.contains { if case .checked = $0 { true } else { false } })
  }

  @Test("A node that reconnects to its supervisor ignores directives issued before it left")
  func returning() throws {
    var pair = Pair()
    (pair.levels[cpu], pair.down) = (990_000, { 0 })
    pair.run(seconds: 5)
    let old = try #require(pair.directives.last)
    #expect(old.actions.map(\.remedy) == [.restart])
    _ = pair.agent.nextStatus(for: n(8), at: pair.now)
    (pair.levels[cpu], pair.down) = (100_000, { 1 })
    pair.run(seconds: 1)
    pair.deliver(old, from: pair.host)
    pair.run(seconds: 5)
    #expect(pair.performed.isEmpty && pair.causes.isEmpty)
  }

  @Test(
    "A restart happens once and is verified, despite lost and duplicated messages",
    arguments: 1...50 as ClosedRange<UInt64>)
  func restart(seed: UInt64) {
    var pair = Pair()
    var draws = SeededRandom(seed)
    (pair.up, pair.down) = ({ Int(draws.draw(below: 3)) }, { Int(draws.draw(below: 3)) })
    pair.levels[cpu] = 990_000
    for _ in 0..<60 where pair.performed.isEmpty { pair.run(seconds: 1) }
    pair.levels[cpu] = 100_000
    pair.run(seconds: 60)
    #expect(pair.performed == [.restart] && pair.causes.isEmpty)
    #expect(pair.reports.contains { if case .checked(.runaway, .restart, true, _) = $0 { true } else { false } })
  }

  @Test("After a crash, a node reapplies the active remediations")
  func restored() {
    var pair = rerouted()
    pair.restartNode()
    pair.run(seconds: 3)
    #expect(pair.performed == [.reroute, .reroute] && pair.agent.isInForce(.reroute))
  }

  @Test("A node ignores a directive that is late, or that comes from another node")
  func strayDirectives() throws {
    var pair = rerouted()
    var empty = try #require(pair.directives.first)
    pair.deliver(empty, from: pair.host)
    empty.stamp.number = .max
    pair.deliver(empty, from: n(8))
    #expect(pair.revoked.isEmpty)
    pair.deliver(empty, from: pair.host)
    #expect(pair.revoked == [.reroute])
  }

  @Test(
    "Another supervisor, or a restarted one, revokes the remediations and diagnoses the fault again",
    arguments: [8, 9] as [UInt32])
  func takeover(host: UInt32) {
    var pair = rerouted()
    (pair.host, pair.supervisor) = (n(host), Supervisor(incarnation: host - 8, settings: Boxed(.everySecond)))
    pair.run(seconds: 5)
    #expect(pair.revoked == [.reroute] && pair.performed == [.reroute, .reroute])
  }

  @Test("The incidents of a silent node are withdrawn after 30 s, and directives to it stop")
  func silence() {
    var pair = rerouted()
    (pair.up, pair.down) = ({ 0 }, { 0 })
    pair.run(seconds: 29)
    #expect(pair.causes == [.linkLoss])
    pair.run(seconds: 2)
    #expect(pair.causes.isEmpty && pair.supervisor.nextWake == nil)
    #expect(pair.reports.contains(.withdrawn(Incident.ID(0), .linkLoss, n(1))))
  }

  @Test("The supervisor learns of a dead peer and of its return, although the first status of each is lost")
  func deadPeer() {
    var pair = Pair()
    pair.agent.update(LoopContext(isDecider: true))
    for (value, causes) in [(0, [Cause.nodeDown]), (1, [])] as [(Int64, [Cause])] {
      pair.agent.observe(Sample(liveness(4), value, at: pair.now))
      _ = pair.agent.nextStatus(for: pair.host, at: pair.now)
      pair.run(seconds: 2)
      #expect(pair.causes == causes)
    }
    #expect(pair.performed == [.failover])
  }

  @Test("The restart limit includes restarts that the node recorded")
  func limit() {
    var settings = LoopSettings.everySecond
    var limit = RemedyLimit()
    limit.remedies = 1
    settings.limit = limit
    var pair = Pair(settings)
    pair.agent.rememberRestart(at: t(-100))
    pair.levels[cpu] = 990_000
    pair.run(seconds: 10)
    #expect(pair.performed.isEmpty && pair.reports.contains(.handedOver(Incident.ID(0), .limit)))
  }
}
