import FaultlineControlLoop
import FaultlinePrimitives
import Testing

@Suite("The control loop")
struct LoopTests {
  @Test("The check interval is 60 s if healthy, 15 s if degraded, 3 s if critical, 5 s if recovering")
  func intervals() {
    var stage = StandardStage(.standard)
    stage.levels = [loss(1): 0, loss(2): 0, loss(3): 0]
    stage.run(for: s(61))
    #expect(stage.loop.mode == .healthy && stage.loop.interval == s(60) && stage.nextCycle == t(120))
    stage.levels[loss(1)] = 200_000
    stage.answer = { _, _, _ in nil }
    stage.run(for: s(60))
    // One breach opens no incident yet, but the next check comes soon.
    #expect(stage.loop.mode == .healthy && stage.loop.interval == s(3))
    stage.run(for: s(3))
    #expect(stage.loop.mode == .degraded && stage.loop.interval == s(15))
    stage.levels[loss(1)] = 900_000
    stage.run(for: s(15))
    #expect(stage.loop.mode == .critical && stage.loop.interval == s(3))
    stage.complete(Ticket(0), 1, .done)
    #expect(stage.loop.mode == .recovering && stage.loop.interval == s(5))
    stage.levels[loss(1)] = 0
    stage.run(for: s(20))
    #expect(stage.loop.mode == .healthy && stage.loop.interval == s(60))
    #expect(stage.modes == [.healthy, .degraded, .critical, .recovering, .healthy])
  }

  @Test("A sample is stale after three intervals, but not before 5 s", arguments: Mode.allCases)
  func staleness(mode: Mode) {
    let settings = LoopSettings.standard
    #expect(settings.staleAfter(mode) == settings.interval(mode) * 3)
    #expect(LoopSettings.brisk.staleAfter(mode) == s(5))
  }

  @Test("X11: successfully handled faults do not delay the diagnosis of later ones")
  func successDoesNotDull() {
    var stage = StandardStage()
    stage.effect = { stage, _, _ in stage.levels = [cpu: 100_000] }
    stage.levels = [cpu: 100_000]
    var delays: [Nanoseconds] = []
    for _ in 0..<25 {
      stage.run(for: s(60))
      let start = stage.now
      stage.levels = [cpu: 901_000]
      stage.run(for: s(10))
      delays.append(
        stage.log.last { if case .report(.diagnosed) = $0.order { true } else { false } }!.at - start)
    }
    #expect(stage.closed.count == 25 && Set(delays).count == 1)
    #expect(stage.count { if case .threshold = $0 { true } else { false } } == 0)
  }

  @Test("A missed fault lowers a threshold by 5 %, down to 90 %; 20 closed incidents raise it by 2 %")
  func learning() {
    var stage = StandardStage()
    for metric in [.cpu, .cpu, .cpu, .cpu, .liveness] as [Metric] { stage.missed(metric) }
    let learned = [950_000, 902_500, 900_000].map { Report.threshold(.cpu, ppmOfDefault: $0) }
    #expect(Array(stage.reports.dropFirst()) == learned)
    #expect(stage.loop.thresholds[.cpu] == 900_000)
    // 81 % is now the limit.
    stage.effect = { stage, _, _ in stage.levels = [cpu: 100_000] }
    var shares: [Int64] = []
    for _ in 0..<120 {
      stage.levels = [cpu: 930_000]
      stage.run(for: s(60))
      shares.append(stage.loop.thresholds[.cpu])
    }
    #expect(stage.closed.count == 120)
    #expect(shares[18] == 900_000 && shares[19] == 920_000 && shares[99] == 1_000_000 && shares[119] == 1_000_000)
    #expect(stage.context.experience.thresholds[.cpu] == 1_000_000)
  }

  @Test("A missed fault restarts the count of closed incidents that raises thresholds")
  func unquiet() {
    var stage = StandardStage()
    stage.missed(.memory)
    stage.effect = { stage, _, _ in stage.levels = [cpu: 100_000] }
    for closing in 0..<30 {
      if closing == 15 { stage.missed(.loss) }
      stage.levels = [cpu: 930_000]
      stage.run(for: s(60))
    }
    #expect(stage.closed.count == 30)
    #expect(stage.loop.thresholds[.memory] == 950_000 && stage.loop.thresholds[.loss] == 950_000)
  }

  @Test("A lowered threshold detects a fault that the default threshold misses")
  func learnedThreshold() {
    var stage = StandardStage(.with(remedies: []))
    stage.levels = [cpu: 870_000]
    stage.run(for: s(5))
    #expect(stage.causes.isEmpty)
    stage.missed(.cpu)
    stage.run(for: s(5))
    #expect(stage.causes == [.runaway])
  }

  @Test("Without faults the loop issues no orders, and an unexpected timer does nothing")
  func quiet() {
    var stage = StandardStage()
    stage.levels = [cpu: 500_000, ownCPU: 400_000, memory: 600_000, loss(1): 1_000, service: 1_000_000]
    stage.run(for: s(500))
    #expect(stage.log.count == 1 && stage.loop.nextWake == nil)
    var orders = Outbox<LoopEffect>()
    stage.loop.wake(at: stage.now, stage.context, &orders)
    #expect(orders.isEmpty)
  }

  @Test("A timer that fires too early is set again")
  func early() {
    var stage = StandardStage()
    stage.levels = [memory: 990_000]
    stage.answer = { _, _, _ in nil }
    stage.run(for: s(2))
    var orders = Outbox<LoopEffect>()
    stage.loop.wake(at: stage.now, stage.context, &orders)
    #expect(Array(orders) == [.setTimer(after: s(29))])
  }

  @Test("A cycle without new samples changes nothing")
  func repeated() {
    var stage = StandardStage()
    stage.levels = [cpu: 950_000, ownCPU: 900_000, loss(1): 500_000, loss(2): 0, loss(3): 0]
    for _ in 0..<200 {
      stage.run(for: ms(333))
      var loop = stage.loop
      var orders = Outbox<LoopEffect>()
      loop.cycle(at: stage.now, stage.context, &orders)
      orders.removeAll()
      let before = "\(loop)"
      loop.cycle(at: stage.now, stage.context, &orders)
      #expect(orders.isEmpty && "\(loop)" == before)
    }
  }
}

/// A planner that quarantines every subject from its second call on.
private struct Stern: Planning {
  var asked = 0
  var endings: [ActionOutcome] = []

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
    _ remedy: Remedy, _ subject: NodeID, _ outcome: ActionOutcome, _ settings: LoopSettings, at now: Instant
  ) { endings.append(outcome) }
}

/// A planner that always asks to be called again immediately.
private struct Impatient: Planning {
  mutating func plan(
    _ incidents: [Incident], _ context: LoopContext, _ settings: LoopSettings, at now: Instant, _ plan: inout Plan
  ) { plan.wait(until: .zero) }

  mutating func ended(
    _ remedy: Remedy, _ subject: NodeID, _ outcome: ActionOutcome, _ settings: LoopSettings, at now: Instant
  ) {}
}

@Suite("Custom planners")
struct PlannerTests {
  @Test("A custom planner chooses remedies and its next call, and is told how actions ended")
  func replaced() {
    var stage = Stage<Stern>()
    stage.levels = [memory: 900_000]
    stage.run(for: s(2))
    #expect(stage.actions == [.quarantine] && stage.tries[0].at == t(1) + ms(250))
    #expect(stage.loop.planner.endings == [.done] && stage.loop.planner.asked == 2)
  }

  @Test("A planner that asks to be called again immediately does not block the loop")
  func impatient() {
    var stage = Stage<Impatient>()
    stage.levels = [memory: 900_000]
    stage.run(for: s(2))
    #expect(stage.loop.incidents.count == 1 && stage.now == t(2))
  }

  @Test("Disabled remedies are disabled for every planner")
  func switchedOff() {
    var stage = Stage<Stern>(.with(remedies: .restart))
    stage.levels = [memory: 900_000]
    stage.run(for: s(5))
    #expect(stage.actions.isEmpty)
  }
}
