import FaultlineControlLoop
import FaultlinePrimitives
import Testing

@Suite("Remediation policies and safeguards")
struct AdviceTests {
  private func settings(_ change: (inout LoopSettings) -> Void) -> LoopSettings {
    var settings = LoopSettings.everySecond
    change(&settings)
    return settings
  }

  private func unhealthy(_ change: (inout LoopSettings) -> Void) -> DefaultHarness {
    var harness = DefaultHarness(settings(change))
    harness.levels = [cpu: 940_000]
    return harness
  }

  private func alerts(_ harness: DefaultHarness) -> [AlertReason] {
    harness.reports.compactMap { if case .alerted(_, let reason) = $0 { reason } else { nil } }
  }

  private func question(_ node: UInt32, _ remediations: [Remediation] = [.restart, .failover]) -> Question {
    Question(
      asker: n(node), incident: Incident.ID(0), cause: .runaway, subject: n(node),
      remediations: remediations)
  }

  /// Returns the situation of one node in a ten-node cluster whose requests take 10 ms.
  private func situation(requests: Int64, foreignLoad: Int64) -> Situation {
    var situation = Situation()
    (situation[.arrivals], situation[.work], situation[.foreignLoad]) = (requests * 1_000, 10_000, foreignLoad)
    (situation[.admitted], situation[.timeout], situation[.servingNodes]) = (256, 1_000_000, 10)
    situation[.latency] = 1_500_000
    return situation
  }

  @Test("Without a policy, a diagnosis is escalated to an operator")
  func none() {
    var harness = unhealthy { $0.policy = .none }
    harness.run(for: s(300))
    #expect(harness.actions.isEmpty && alerts(harness) == [.exhausted])
  }

  @Test(
    "The experience policy prefers actions that worked; the playbook policy ignores history",
    arguments: [Policy.playbook, .experience])
  func experience(policy: Policy) {
    var experience = Experience()
    experience[.runaway, .restart] = .init(tries: 100, successes: 50, milliseconds: 500_000)
    experience[.runaway, .failover] = .init(tries: 5, successes: 5, milliseconds: 15_000)
    let settings = settings { $0.policy = policy }
    var advisor = Advisor()
    var draws = SeededRandom(1)
    for node in 0..<200 as Range<UInt32> { advisor.take(question(node), settings, at: .zero) }
    let answers = advisor.answer(at: .zero, experience, settings) { draws.draw(below: $0) }
    // One decision in twenty explores the other remediation.
    #expect(answers.count { $0.advice == .act(policy == .playbook ? .restart : .failover) } > 170)
  }

  @Test("A remediation that always failed keeps a score, and is still explored occasionally")
  func exploration() {
    var experience = Experience()
    experience[.runaway, .failover] = .init(tries: .max)
    #expect(experience[.runaway, .failover].chance(floor: 100_000) == 0.1)
    let settings = settings { $0.policy = .experience }
    var advisor = Advisor()
    var draws = SeededRandom(1)
    for node in 0..<2_000 as Range<UInt32> { advisor.take(question(node), settings, at: .zero) }
    let answers = advisor.answer(at: .zero, experience, settings) { draws.draw(below: $0) }
    #expect((70...130).contains(answers.count { $0.advice == .act(.failover) }))
  }

  @Test("A risky remediation is not applied merely because the default ones failed")
  func lastResort() {
    var harness = unhealthy { $0.policy = .guarded }
    (harness.levels[ownCPU], harness.situation) = (990_000, situation(requests: 120, foreignLoad: 0))
    harness.run(for: s(100))
    #expect(harness.actions == [.throttle, .throttle] && alerts(harness) == [.exhausted])
  }

  @Test(
    "The guarded policy restarts a node only if its service is degraded and there is spare capacity",
    arguments: [(1_500_000, 500_000, Remediation.restart), (1_500_000, 950_000, .throttle), (20_000, 500_000, nil)]
      as [(Int64, Int64, Remediation?)])
  func guards(latency: Int64, peerLoad: Int64, expected: Remediation?) {
    var harness = unhealthy { $0.policy = .guarded }
    harness.situation = situation(requests: 30, foreignLoad: 950_000)
    harness.situation[.latency] = latency
    harness.situation[.peerLoad] = peerLoad
    harness.run(for: s(3))
    #expect(harness.actions.first == expected)
  }

  @Test("A saturated CPU needs no second sample", arguments: [930_000, 990_000])
  func severeSymptom(load: Int64) {
    var harness = unhealthy { $0.policy = .guarded }
    harness.levels = [cpu: load]
    harness.run(for: s(3))
    #expect(harness.tries.first?.at == (load < 950_000 ? t(1) : t(0)))
  }

  @Test("A throttle ends when the CPU has idle time again, and returns without a cooldown")
  func throttleFollowsLoad() {
    var harness = unhealthy { ($0.policy, $0.remediations) = (.guarded, [.throttle]) }
    harness.situation = situation(requests: 94, foreignLoad: 50_000)
    harness.levels[ownCPU] = 900_000
    harness.run(for: ms(1_500))
    #expect(harness.loop.incidents.map(\.inForce) == [[.throttle]])
    harness.situation[.latency] = 0
    harness.levels = [cpu: 700_000, ownCPU: 700_000]
    harness.run(for: s(1))
    #expect(harness.loop.incidents.map(\.inForce) == [[]])
    harness.situation[.latency] = 1_500_000
    harness.levels = [cpu: 990_000, ownCPU: 990_000]
    harness.run(for: s(3))
    #expect(harness.loop.incidents.map(\.inForce) == [[.throttle]])
  }

  @Test("A custom Swift planner chooses the remediation after the decision latency")
  func ownPlanner() {
    struct LastRemediation: RemediationPlanner {
      let name = "last_remediation"
      func plan(_ question: Question, _ context: inout PolicyContext) -> Advice {
        .act(question.remediations.last!)
      }
    }
    var harness = unhealthy {
      $0.policy = Policy(LastRemediation())
      $0.decisionLatency = ms(700)
    }
    harness.run(for: s(3))
    #expect(harness.actions.first == .throttle && harness.tries.first?.at == t(1) + ms(700))
  }

  @Test("The restart limit includes restarts of earlier incarnations until they expire")
  func limit() {
    var limit = RemediationLimit()
    limit.remediations = 2
    var harness = unhealthy { $0.limit = limit }
    harness.loop.remember(.restart, at: t(500) - limit.window)
    harness.run(for: s(450))
    #expect(harness.actions == [.restart] && alerts(harness) == [.limit])
    harness.run(for: s(200))
    #expect(harness.actions.count == 2)
  }

  @Test(
    "Simultaneous incidents on three nodes temporarily suspend disruptive remediations",
    arguments: [2, 3] as [UInt32])
  func storm(nodes: UInt32) {
    let settings = settings { $0.stormWindow = .seconds(5) }
    var advisor = Advisor()
    func ask(from start: Int64) -> [Advice] {
      for node in 0..<nodes { advisor.take(question(node), settings, at: t(start + Int64(node))) }
      advisor.take(question(9, [.throttle]), settings, at: t(start + 3))
      return advisor.answer(at: t(start + 10), Experience(), settings) { _ in 0 }.map(\.advice)
    }
    let restarts = Array(repeating: Advice.act(.restart), count: Int(nodes)) + [.act(.throttle)]
    #expect(
      ask(from: 0)
        == (nodes == 2 ? restarts : Array(repeating: .pause(s(117), nodes: 3), count: 3) + [.act(.throttle)]))
    #expect(ask(from: 127) == restarts)
  }
}
