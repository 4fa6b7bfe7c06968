import FaultlineControlLoop
import FaultlinePrimitives
import Testing

let me = NodeID(0)
func n(_ number: UInt32) -> NodeID { NodeID(number) }
func s(_ seconds: Int64) -> Nanoseconds { .seconds(seconds) }
func ms(_ milliseconds: Int64) -> Nanoseconds { .milliseconds(milliseconds) }
func t(_ seconds: Int64) -> Instant { .zero + .seconds(seconds) }

/// Numerical Recipes' linear congruential generator: reproducible random numbers for tests.
struct SeededRandom {
  var state: UInt64

  init(_ seed: UInt64) { state = seed }

  mutating func draw(below bound: UInt64) -> UInt64 {
    state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
    return (state >> 33) % bound
  }

  mutating func chance(_ percent: UInt64) -> Bool { draw(below: 100) < percent }
}

struct ActionResponse {
  let outcome: ActionOutcome
  let after: Nanoseconds

  static let done = ActionResponse(outcome: .done, after: ms(10))
  static let failed = ActionResponse(outcome: .failed, after: ms(10))
  static let refused = ActionResponse(outcome: .refused, after: ms(10))
}

/// A test host for one control loop: takes samples each cycle, fires the timer and completes actions.
struct LoopHarness<P: Planning> {
  struct Entry {
    let at: Instant
    let order: LoopEffect
  }

  var loop: ControlLoop<P>
  var now = Instant.zero
  var context = LoopContext()
  /// The values measured at each cycle.
  var levels: [Series: Int64] = [:]
  var log: [Entry] = []
  /// The response to an attempt; nil if there is none.
  var answer: (Remediation, NodeID, _ attempt: Int) -> ActionResponse? = { _, _, _ in .done }
  /// The effect of a completed remediation on the measured values.
  var effect: (inout LoopHarness, Remediation, NodeID) -> Void = { _, _, _ in }
  var situation = Situation()
  /// Whether the loop's requests reach the advisor.
  private var advisor = Advisor()
  private var draws = SeededRandom(1)
  private let settings: LoopSettings
  private(set) var timer: Instant?
  private(set) var nextCycle = Instant.zero
  private var answers: [(at: Instant, ticket: Ticket, attempt: Int, outcome: ActionOutcome)] = []
  private var running: [(ticket: Ticket, remediation: Remediation, subject: NodeID)] = []
  private var loopEffects = Outbox<LoopEffect>()

  init(_ settings: LoopSettings = .everySecond, id: NodeID = me) {
    self.settings = settings
    loop = ControlLoop(id: id, settings: Boxed(settings))
    loop.start(at: .zero, &loopEffects)
    executeEffects()
  }

  // MARK: Time

  mutating func run(for time: Nanoseconds) {
    let end = now + time
    while let next = [timer, nextCycle, advisor.nextWake, answers.map(\.at).min()].compactMap({ $0 }).min(),
      next <= end
    {
      now = max(now, next)
      if let index = answers.firstIndex(where: { $0.at <= now }) {
        let due = answers.remove(at: index)
        complete(due.ticket, due.attempt, due.outcome)
      } else if let due = advisor.nextWake, due <= now {
        var draws = draws
        let answers = advisor.answer(at: now, context.experience, settings) { draws.draw(below: $0) }
        self.draws = draws
        for (question, advice) in answers {
          loop.advised(advice, on: question.incident, at: now, context, &loopEffects)
        }
        executeEffects()
      } else if let due = timer, due <= now {
        timer = nil
        loop.wake(at: now, context, &loopEffects)
        executeEffects()
      } else {
        cycle()
      }
    }
    now = end
  }

  /// Runs one cycle now and schedules the next after the loop's interval.
  mutating func cycle() {
    measure()
    loop.cycle(at: now, context, &loopEffects)
    executeEffects()
    nextCycle = now + loop.interval
  }

  mutating func measure() {
    for series in levels.keys.sorted() { loop.observe(Sample(series, levels[series]!, at: now)) }
  }

  mutating func complete(_ ticket: Ticket, _ attempt: Int, _ outcome: ActionOutcome) {
    loop.completed(ticket, attempt: attempt, outcome, at: now, &loopEffects)
    if outcome == .done, let index = running.firstIndex(where: { $0.ticket == ticket }) {
      let action = running.remove(at: index)
      effect(&self, action.remediation, action.subject)
    }
    executeEffects()
  }

  mutating func missed(_ metric: Metric) {
    loop.missed(metric, &loopEffects)
    executeEffects()
  }

  private mutating func executeEffects() {
    while let order = loopEffects.popFirst() {
      log.append(Entry(at: now, order: order))
      switch order {
      case .perform(let ticket, let remediation, let subject, let attempt):
        running.removeAll { $0.ticket == ticket }
        running.append((ticket, remediation, subject))
        if let answer = answer(remediation, subject, attempt) {
          answers.append((now + answer.after, ticket, attempt, answer.outcome))
        }
      case .setTimer(let after): timer = now + after
      case .report(.threshold(let metric, let share)): context.experience.thresholds[metric] = share
      case .consult: Issue.record("observing policies are tested only in full runs")
      case .ask(let question):
        var question = question
        question.situation = situation
        advisor.take(question, settings, at: now)
      case .revoke, .abandon, .report: break
      }
    }
  }

  // MARK: Results

  var reports: [Report] {
    log.compactMap { entry in
      guard case .report(let report) = entry.order else { return nil }
      return report
    }
  }

  var causes: [Cause] {
    reports.compactMap { report in
      guard case .diagnosed(_, let cause, _) = report else { return nil }
      return cause
    }
  }

  var closed: [Cause] {
    reports.compactMap { report in
      guard case .closed(_, let cause, _, _) = report else { return nil }
      return cause
    }
  }

  var modes: [Mode] {
    reports.compactMap { report in
      guard case .changedMode(let mode) = report else { return nil }
      return mode
    }
  }

  /// All attempts, in order.
  var tries: [(at: Instant, remediation: Remediation, attempt: Int)] {
    log.compactMap { entry in
      guard case .perform(_, let remediation, _, let attempt) = entry.order else { return nil }
      return (entry.at, remediation, attempt)
    }
  }

  /// The first attempt of each action, in order.
  var actions: [Remediation] { tries.filter { $0.attempt == 1 }.map(\.remediation) }

  var revoked: [Remediation] {
    log.compactMap { entry in
      guard case .revoke(let remediation, _) = entry.order else { return nil }
      return remediation
    }
  }

  func count(_ matches: (Report) -> Bool) -> Int { reports.count(where: matches) }
}

typealias DefaultHarness = LoopHarness<RulePlanner>

extension LoopSettings {
  /// A cycle each second in every mode.
  static let everySecond = LoopSettings.with()

  static func with(interval: Nanoseconds = s(1), remediations: RemediationSet = .all) -> LoopSettings {
    var settings = LoopSettings.standard
    (settings.healthyInterval, settings.degradedInterval) = (interval, interval)
    (settings.criticalInterval, settings.recoveringInterval) = (interval, interval)
    settings.remediations = remediations
    return settings
  }
}

let cpu = Series(.cpu, me)
let ownCPU = Series(.ownCPU, me)
let memory = Series(.memory, me)
let queue = Series(.queue, me)
let service = Series(.service, me)
func loss(_ peer: UInt32) -> Series { Series(.loss, n(peer)) }
func latency(_ peer: UInt32) -> Series { Series(.latency, n(peer)) }
func liveness(_ peer: UInt32) -> Series { Series(.liveness, n(peer)) }
