import FaultlineControlLoop
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

/// Checks the invariants that a control loop's effects must satisfy.
private struct Audit {
  struct Action: Hashable {
    let remediation: Remediation
    let subject: NodeID
  }

  var open: [Incident.ID: Cause] = [:]
  var running: [Ticket: Action] = [:]
  var ended: Set<Ticket> = []
  var inForce: Set<Action> = []
  var timer: Instant?
  var reports = 0

  mutating func take(_ order: LoopEffect, at now: Instant) {
    switch order {
    case .perform(let ticket, let remediation, let subject, let attempt):
      #expect(running[ticket] == Action(remediation: remediation, subject: subject) && (1...3).contains(attempt))
    case .abandon(let ticket): #expect(running[ticket] != nil)
    case .revoke(let remediation, let subject):
      #expect(
        inForce.remove(Action(remediation: remediation, subject: subject)) != nil, "\(remediation) was not in force"
      )
    case .setTimer(let after):
      #expect(after >= .zero)
      timer = now + after
    case .ask, .consult: Issue.record("the rules need no advice")
    case .report(let report): take(report)
    }
  }

  private mutating func take(_ report: Report) {
    reports += 1
    switch report {
    case .diagnosed(let id, let cause, _): #expect(open.updateValue(cause, forKey: id) == nil)
    case .closed(let id, let cause, _, let after): #expect(open.removeValue(forKey: id) == cause && after >= .zero)
    case .withdrawn(let id, let cause, _): #expect(open.removeValue(forKey: id) == cause)
    case .contained(let id, let cause, _, _): #expect(open[id] == cause)
    case .began(let ticket, let remediation, let subject, let id):
      let action = Action(remediation: remediation, subject: subject)
      #expect(open[id] != nil && !ended.contains(ticket))
      #expect(!running.values.contains(action), "\(action) runs twice")
      running[ticket] = action
    case .ended(let ticket, let remediation, let subject, let outcome, _):
      let action = Action(remediation: remediation, subject: subject)
      #expect(running.removeValue(forKey: ticket) == action && ended.insert(ticket).inserted)
      if outcome == .done, remediation.isRevocable { inForce.insert(action) }
    case .escalated(let id, _), .alerted(let id, _): #expect(open[id] != nil)
    case .checked(_, _, _, let took): #expect(took >= .zero)
    case .observed(let id, let observations):
      #expect(open[id] != nil && !observations.isEmpty)
      for observation in observations { #expect(observation.value >= 0 && observation.limit >= 0) }
    case .changedMode: break
    case .threshold(_, let share): #expect(Thresholds.range.contains(share))
    }
  }

  func check(_ loop: StandardLoop, at now: Instant) {
    #expect(Set(loop.incidents.map(\.id)) == Set(open.keys))
    #expect((loop.mode == .healthy) == loop.incidents.isEmpty)
    #expect(running.isEmpty || loop.nextWake != nil, "an action runs without a timeout")
    if let wake = loop.nextWake { #expect(wake == timer && wake >= now) }
    for incident in loop.incidents {
      switch incident.state {
      case .acting(let ticket): #expect(running[ticket] != nil || loop.nextWake != nil)
      case .open, .verifying, .contained, .exhausted: break
      }
    }
    // Every active remediation belongs to an open incident.
    for action in inForce {
      #expect(loop.incidents.contains { $0.subject == action.subject && $0.inForce.contains(action.remediation) })
    }
  }
}

private struct Walk {
  var draws: SeededRandom
  var loop = StandardLoop(id: me, settings: Boxed(.everySecond))
  var audit = Audit()
  var context = LoopContext()
  var now = Instant.zero
  var loopEffects = Outbox<LoopEffect>()
  var unhealthy: Set<Series> = []
  var asked: [(ticket: Ticket, attempt: Int)] = []
  let series: [Series]

  init(seed: UInt64) {
    draws = SeededRandom(seed)
    var series = [cpu, ownCPU, memory, queue, service, Series(.latency, me)]
    for peer in UInt32(1)...4 { series += [loss(peer), latency(peer), liveness(peer)] }
    self.series = series
  }

  mutating func step() {
    now = now + ms(Int64(draws.draw(below: 1_500)) + 1)
    fireTimer()
    if draws.chance(8) {
      let one = series[Int(draws.draw(below: UInt64(series.count)))]
      if unhealthy.remove(one) == nil { unhealthy.insert(one) }
    }
    if draws.chance(1) { context.isDecider.toggle() }
    if draws.chance(1) { context.isOutOfService.toggle() }
    if draws.chance(1) { context.outOfService = draws.chance(50) ? [n(1), n(3)] : [] }
    if draws.chance(1) { loop.forget(series[Int(draws.draw(below: UInt64(series.count)))]) }
    if draws.chance(1) { loop.missed(ManagedSystem.mesh.metrics[Int(draws.draw(below: 8))], &loopEffects) }
    answer()
    if draws.chance(80) {
      for one in series where draws.chance(85) { loop.observe(Sample(one, value(one), at: now)) }
      loop.cycle(at: now, context, &loopEffects)
    }
    executeEffects()
  }

  mutating func recover() {
    for _ in 0..<1_000 where !loop.incidents.isEmpty {
      unhealthy = []
      context = LoopContext(experience: context.experience)
      step()
    }
  }

  private mutating func fireTimer() {
    while let due = audit.timer, due <= now {
      audit.timer = nil
      loop.wake(at: now, context, &loopEffects)
      executeEffects()
    }
  }

  private mutating func answer() {
    guard !asked.isEmpty, draws.chance(60) else { return }
    let index = Int(draws.draw(below: UInt64(asked.count)))
    let outcome = ActionOutcome.allCases[Int(draws.draw(below: 3))]
    // Some responses come twice or late.
    let one = draws.chance(20) ? asked[index] : asked.remove(at: index)
    loop.completed(one.ticket, attempt: one.attempt, outcome, at: now, &loopEffects)
  }

  private mutating func value(_ series: Series) -> Int64 {
    let isIll = unhealthy.contains(series)
    switch series.metric {
    case .latency: return (isIll ? 400_000_000 : 5_000_000) + Int64(draws.draw(below: 2_000_000))
    case .liveness, .demand: return isIll ? 0 : 1
    case .service: return isIll ? 500_000 : 990_000
    case .loss, .upstream, .nameService, .disk: return isIll ? 300_000 : Int64(draws.draw(below: 10_000))
    default: return isIll ? 960_000 : Int64(draws.draw(below: 700_000))
    }
  }

  private mutating func executeEffects() {
    while let order = loopEffects.popFirst() {
      audit.take(order, at: now)
      if case .perform(let ticket, _, _, let attempt) = order { asked.append((ticket, attempt)) }
      if case .report(.threshold(let metric, let share)) = order { context.experience.thresholds[metric] = share }
    }
    audit.check(loop, at: now)
  }
}

@Suite("Random event sequences")
struct RandomWalkTests {
  @Test(
    "No action runs twice at once, every action ends once, and every wait has a timer", .slow,
    arguments: 1...8)
  func walk(seed: Int) {
    var walk = Walk(seed: UInt64(seed))
    for _ in 0..<3_000 { walk.step() }
    #expect(walk.audit.ended.count > 50 && walk.audit.reports > 500, "the walk covered too few events")
    // Once all faults are gone and the host responds, every incident and action must end.
    walk.recover()
    #expect(walk.audit.open.isEmpty && walk.audit.running.isEmpty && walk.audit.inForce.isEmpty)
  }

  @Test("The same seed produces the same run", .slow)
  func deterministic() {
    var one = Walk(seed: 3)
    var other = Walk(seed: 3)
    var third = Walk(seed: 4)
    for _ in 0..<500 {
      one.step()
      other.step()
      third.step()
      #expect("\(one.loop)" == "\(other.loop)")
    }
    #expect("\(one.loop)" != "\(third.loop)")
  }
}
