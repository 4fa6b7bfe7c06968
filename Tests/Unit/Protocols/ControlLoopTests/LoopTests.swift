import FaultlineControlLoop
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("The control loop")
struct LoopTests {
  @Test("The check interval is 60 s if healthy, 15 s if degraded, 3 s if critical, 5 s if recovering")
  func intervals() {
    var harness = DefaultHarness(.standard)
    harness.levels = [loss(1): 0, loss(2): 0, loss(3): 0]
    harness.run(for: s(61))
    #expect(harness.loop.mode == .healthy && harness.loop.interval == s(60) && harness.nextCycle == t(120))
    harness.levels[loss(1)] = 200_000
    harness.answer = { _, _, _ in nil }
    harness.run(for: s(60))
    // One breach opens no incident yet, but the next check comes soon.
    #expect(harness.loop.mode == .healthy && harness.loop.interval == s(3))
    harness.run(for: s(3))
    #expect(harness.loop.mode == .degraded && harness.loop.interval == s(15))
    harness.levels[loss(1)] = 900_000
    harness.run(for: s(15))
    #expect(harness.loop.mode == .critical && harness.loop.interval == s(3))
    harness.complete(Ticket(0), 1, .done)
    #expect(harness.loop.mode == .recovering && harness.loop.interval == s(5))
    harness.levels[loss(1)] = 0
    harness.run(for: s(20))
    #expect(harness.loop.mode == .healthy && harness.loop.interval == s(60))
    #expect(harness.modes == [.healthy, .degraded, .critical, .recovering, .healthy])
  }

  @Test("A sample is stale after three intervals, but not before 5 s", arguments: Mode.allCases)
  func staleness(mode: Mode) {
    let settings = LoopSettings.standard
    #expect(settings.staleAfter(mode) == settings.interval(mode) * 3)
    #expect(LoopSettings.everySecond.staleAfter(mode) == s(5))
  }

  @Test("X11: successfully handled faults do not delay the diagnosis of later ones")
  func sensitivityAfterSuccess() {
    var harness = DefaultHarness()
    harness.effect = { harness, _, _ in harness.levels = [cpu: 100_000] }
    harness.levels = [cpu: 100_000]
    var delays: [Nanoseconds] = []
    for _ in 0..<25 {
      harness.run(for: s(60))
      let start = harness.now
      harness.levels = [cpu: 901_000]
      harness.run(for: s(10))
      delays.append(
        harness.log.last { if case .report(.diagnosed) = $0.order { true } else { false } }!.at - start)
    }
    #expect(harness.closed.count == 25 && Set(delays).count == 1)
    #expect(harness.count { if case .threshold = $0 { true } else { false } } == 0)
  }

  @Test("A missed fault lowers a threshold by 5 %, down to 90 %; 20 closed incidents raise it by 2 %")
  func learning() {
    var harness = DefaultHarness()
    for metric in [.cpu, .cpu, .cpu, .cpu, .liveness] as [Metric] { harness.missed(metric) }
    let learned = [950_000, 902_500, 900_000].map { Report.threshold(.cpu, ppmOfDefault: $0) }
    #expect(Array(harness.reports.dropFirst()) == learned)
    #expect(harness.loop.thresholds[.cpu] == 900_000)
    // 81 % is now the limit.
    harness.effect = { harness, _, _ in harness.levels = [cpu: 100_000] }
    var shares: [Int64] = []
    for _ in 0..<120 {
      harness.levels = [cpu: 930_000]
      harness.run(for: s(60))
      shares.append(harness.loop.thresholds[.cpu])
    }
    #expect(harness.closed.count == 120)
    #expect(shares[18] == 900_000 && shares[19] == 920_000 && shares[99] == 1_000_000 && shares[119] == 1_000_000)
    #expect(harness.context.experience.thresholds[.cpu] == 1_000_000)
  }

  @Test("A missed fault restarts the count of closed incidents that raises thresholds")
  func missedFaultResetsCount() {
    var harness = DefaultHarness()
    harness.missed(.memory)
    harness.effect = { harness, _, _ in harness.levels = [cpu: 100_000] }
    for closing in 0..<30 {
      if closing == 15 { harness.missed(.loss) }
      harness.levels = [cpu: 930_000]
      harness.run(for: s(60))
    }
    #expect(harness.closed.count == 30)
    #expect(harness.loop.thresholds[.memory] == 950_000 && harness.loop.thresholds[.loss] == 950_000)
  }

  @Test("A lowered threshold detects a fault that the default threshold misses")
  func learnedThreshold() {
    var harness = DefaultHarness(.with(remediations: []))
    harness.levels = [cpu: 870_000]
    harness.run(for: s(5))
    #expect(harness.causes.isEmpty)
    harness.missed(.cpu)
    harness.run(for: s(5))
    #expect(harness.causes == [.runaway])
  }

  @Test("Without faults the loop produces no effects, and an unexpected timer does nothing")
  func quiet() {
    var harness = DefaultHarness()
    harness.levels = [cpu: 500_000, ownCPU: 400_000, memory: 600_000, loss(1): 1_000, service: 1_000_000]
    harness.run(for: s(500))
    #expect(harness.log.count == 1 && harness.loop.nextWake == nil)
    var loopEffects = Outbox<LoopEffect>()
    harness.loop.wake(at: harness.now, harness.context, &loopEffects)
    #expect(loopEffects.isEmpty)
  }

  @Test("A timer that fires too early is set again")
  func early() {
    var harness = DefaultHarness()
    harness.levels = [memory: 990_000]
    harness.answer = { _, _, _ in nil }
    harness.run(for: s(2))
    var loopEffects = Outbox<LoopEffect>()
    harness.loop.wake(at: harness.now, harness.context, &loopEffects)
    #expect(Array(loopEffects) == [.setTimer(after: s(29))])
  }

  @Test("A cycle without new samples changes nothing", .slow)
  func repeated() {
    var harness = DefaultHarness()
    harness.levels = [cpu: 950_000, ownCPU: 900_000, loss(1): 500_000, loss(2): 0, loss(3): 0]
    for _ in 0..<200 {
      harness.run(for: ms(333))
      var loop = harness.loop
      var loopEffects = Outbox<LoopEffect>()
      loop.cycle(at: harness.now, harness.context, &loopEffects)
      loopEffects.removeAll()
      let before = "\(loop)"
      loop.cycle(at: harness.now, harness.context, &loopEffects)
      #expect(loopEffects.isEmpty && "\(loop)" == before)
    }
  }
}

/// A planner that quarantines every subject from its second call on.
private struct QuarantiningPlanner: Planning {
  var asked = 0
  var actionResults: [ActionOutcome] = []

  mutating func plan(
    _ incidents: [Incident], _ context: LoopContext, _ settings: LoopSettings, at now: Instant, _ plan: inout Plan
  ) {
    asked += 1
    if asked == 1 {
      plan.wait(until: now + ms(250))
      // There is no such incident.
      plan.act(Incident.ID(77), .restart)
    } else {
      for incident in incidents { plan.act(incident.id, .quarantine) }
    }
  }

  mutating func ended(
    _ remediation: Remediation, _ subject: NodeID, _ outcome: ActionOutcome, _ settings: LoopSettings,
    at now: Instant
  ) { actionResults.append(outcome) }
}

/// A planner that always asks to be called again immediately.
private struct ImmediatePlanner: Planning {
  mutating func plan(
    _ incidents: [Incident], _ context: LoopContext, _ settings: LoopSettings, at now: Instant, _ plan: inout Plan
  ) { plan.wait(until: .zero) }

  mutating func ended(
    _ remediation: Remediation, _ subject: NodeID, _ outcome: ActionOutcome, _ settings: LoopSettings,
    at now: Instant
  ) {}
}

@Suite("Custom planners")
struct PlannerTests {
  @Test("A custom planner chooses remediations and its next wakeup, and receives action results")
  func replaced() {
    var harness = LoopHarness<QuarantiningPlanner>()
    harness.levels = [memory: 900_000]
    harness.run(for: s(2))
    #expect(harness.actions == [.quarantine] && harness.tries[0].at == t(1) + ms(250))
    #expect(harness.loop.planner.actionResults == [.done] && harness.loop.planner.asked == 2)
  }

  @Test("A planner that asks to be called again immediately does not block the loop")
  func immediateWakeup() {
    var harness = LoopHarness<ImmediatePlanner>()
    harness.levels = [memory: 900_000]
    harness.run(for: s(2))
    #expect(harness.loop.incidents.count == 1 && harness.now == t(2))
  }

  @Test("Disabled remediations are disabled for every planner")
  func disabledRemediations() {
    var harness = LoopHarness<QuarantiningPlanner>(.with(remediations: .restart))
    harness.levels = [memory: 900_000]
    harness.run(for: s(5))
    #expect(harness.actions.isEmpty)
  }
}
