import FaultlineControlLoop
import FaultlinePrimitives

/// An output of a `ClusterHealer`. The program must act on `decide` and `step`. Checkers and telemetry see all cases.
package enum HealerOutput: Hashable, Sendable {
  /// The program must commit the decision, and then call `committed`. A program without a log calls it at once.
  case decide(HealingDecision)
  case step(HealingStep)
  case report(Report)
  /// The policy requested a remediation that is impossible or unsafe.
  case refused(HealingDecision, reason: String, in: Incident.ID)
}

/// Connects a `ControlLoop` to a consensus cluster: turns a `ClusterView` into samples, checks the policy's choices
/// against the `Safeguards`, and breaks remediations into steps. One remediation runs at a time.
///
/// A pure state machine without timers. The program calls `cycle` at each interval, and takes the `outputs` after
/// every call.
package struct ClusterHealer: Sendable {
  package let settings: Boxed<ClusterHealingSettings>
  package private(set) var loop: StandardLoop
  /// The view of the last cycle, including the derived sensors.
  package private(set) var view = ClusterView(members: [], leader: nil)
  package var outputs = Outbox<HealerOutput>()
  /// What the cluster has learned from earlier incidents. The program keeps this value up to date.
  package var experience = Experience()

  private var effects = Outbox<LoopEffect>()
  private var advisor = Advisor()
  private var monitor: ClusterMonitor
  private var history = DecisionHistory()
  private var running: RemediationProcedure?
  private var isResponsible = false
  /// The refusals that were reported for the open incidents. A policy may repeat its request in every cycle.
  private var refusals: [(incident: Incident.ID, remediation: Remediation)] = []

  /// Creates the healer that runs on node `id`. The settings must be `prepared`.
  package init(id: NodeID, settings: Boxed<ClusterHealingSettings>) {
    precondition(settings.value.size > 0, "the settings must be prepared")
    self.settings = settings
    monitor = ClusterMonitor(id: id)
    loop = StandardLoop(id: id, settings: Boxed(settings.value.loop))
  }

  /// The first error that the policy threw.
  package var policyFailure: String? { advisor.failure }

  /// The remediation in progress.
  package var currentDecision: HealingDecision? { running?.decision }

  // MARK: Events

  /// Runs one cycle.
  ///
  /// - Parameters:
  ///   - decides: whether this loop manages the cluster now. Otherwise it only observes, and alerts if the service is down.
  ///   - draw: returns a random number below its argument.
  package mutating func cycle(_ observed: ClusterView, decides: Bool, at now: Instant, draw: (UInt64) -> UInt64) {
    view = observed
    monitor.complete(&view, settings.value, at: now)
    let wasTransferring = running?.decision.remediation == .transferLeadership && running?.isCommitted == true
    if decides || wasTransferring { advanceRemediation(at: now) }
    if decides {
      isResponsible = true
    } else if isResponsible, running == nil || !wasTransferring {
      resign(afterTransfer: wasTransferring, at: now)
    }
    sample(decides: decides, at: now)
    loop.wake(at: now, context, &effects)
    repeat {
      takeEffects(at: now)
      takeAnswers(at: now, draw: draw)
    } while !effects.isEmpty
  }

  /// Records a committed decision of any leader, and starts the remediation if it is this loop's own.
  package mutating func committed(_ decision: HealingDecision, at now: Instant) {
    history.record(decision, at: now)
    if decision.remediation == .transferLeadership { monitor.recordTransfer(from: decision.subject) }
    guard running?.decision == decision, running?.isCommitted == false else { return }
    running?.isCommitted = true
    advanceRemediation(at: now)
  }

  /// Ends the remediation in progress, because its `run` step has ended or its decision could not be proposed.
  package mutating func finished(_ outcome: ActionOutcome, at now: Instant) {
    guard let ended = running.take() else { return }
    loop.completed(ended.ticket, attempt: 1, outcome, at: now, &effects)
    takeEffects(at: now)
  }

  /// Ends all incidents, because this node no longer manages the cluster.
  package mutating func withdraw(at now: Instant) {
    isResponsible = false
    running = nil
    loop.withdraw(at: now, &effects)
    takeEffects(at: now)
  }

  // MARK: Monitor

  private var context: LoopContext { LoopContext(experience: experience) }

  private mutating func resign(afterTransfer: Bool, at now: Instant) {
    isResponsible = false
    if afterTransfer {
      // The transfer has resolved the incidents that concerned this node as the leader.
      for metric in [Metric.slowness, .isolation, .regression] { loop.forget(Series(metric, loop.id)) }
      loop.cycle(at: now, context, &effects)
    }
    withdraw(at: now)
  }

  /// Passes the sensor values to the loop. To keep a healthy cycle cheap, a series starts at its first abnormal value.
  private mutating func sample(decides: Bool, at now: Instant) {
    loop.observe(
      Sample(Series(.unserved, loop.id), Metric.unserved.sample(monitor.service.unserved.seconds), at: now))
    guard decides else { return }
    var tracked = loop.monitor.readings.map(\.series)
    for member in view.members where !member.symptoms.isEmpty {
      let abnormal = settings.value.loop.system.sensors.filter { $0.cause.map(member.symptoms.contains) == true }
      tracked += abnormal.map { Series($0.metric, member.node) }
    }
    // A replacement that began with the removal is about to add the missing voter.
    if settings.value.removesFirst, running?.decision.remediation == .replace {
      tracked.removeAll { $0.metric == .missingVoters }
    }
    for series in tracked where series.metric != .unserved {
      if let member = view[series.subject], member.role != .spare {
        loop.observe(Sample(series, series.metric.sample(member[series.metric]), at: now))
      } else {
        loop.forget(series)
      }
    }
  }

  // MARK: Plan

  private func safeguards(at now: Instant) -> Safeguards {
    Safeguards(view: view, monitor: monitor, history: history, settings: settings.value, now: now)
  }

  private mutating func takeEffects(at now: Instant) {
    while let effect = effects.popFirst() {
      switch effect {
      case .ask(let question): ask(question, at: now)
      case .consult(var observation):
        observation.cluster = view
        if isResponsible { advisor.take(observation, settings.value.loop, at: now) }
      case .perform(let ticket, let remediation, let subject, _):
        begin(ticket, HealingDecision(remediation, subject), at: now)
      case .abandon(let ticket): if running?.ticket == ticket { running = nil }
      case .report(let report): outputs.append(.report(report))
      // The next cycle wakes the loop, and no cluster remediation is revocable.
      case .setTimer, .revoke: break
      }
    }
  }

  /// Returns whether the incident can be acted on. An incident outlasts its symptom by a few cycles.
  private func isActionable(_ question: Question) -> Bool {
    guard isResponsible, running == nil,
      let incident = loop.incidents.first(where: { $0.id == question.incident }), incident.state == .open
    else { return false }
    return incident.symptoms.isEmpty || view[question.subject]?.symptoms.contains(question.cause) == true
  }

  private func obstacles(_ question: Question, at now: Instant) -> [(remediation: Remediation, obstacle: Obstacle?)]
  {
    let safeguards = safeguards(at: now)
    return question.remediations.map {
      ($0, safeguards.obstacle(to: $0, on: question.subject, against: question.cause))
    }
  }

  private mutating func ask(_ question: Question, at now: Instant) {
    // No member can count on a leader to end an outage.
    if question.cause == .serviceDown, let problem = monitor.service.problem {
      loop.alert(question.incident, .blocked(problem), &effects)
    }
    guard isActionable(question) else { return postpone(question, at: now) }
    let all = obstacles(question, at: now)
    let possible = all.filter { $0.obstacle?.isImpossible != true }
    // Waiting does not help a remediation that has already failed.
    let tried = loop.incidents.first { $0.id == question.incident }?.tried ?? []
    if all.allSatisfy({ $0.obstacle?.isPremature == false || $0.obstacle != nil && tried.contains($0.remediation) })
    {
      let reasons = all.map { "\($0.remediation): \($0.obstacle?.reason ?? "")" }.joined(separator: "; ")
      loop.alert(question.incident, .blocked(reasons), &effects)
    }
    guard !possible.isEmpty else { return postpone(question, at: now) }
    let reasons = Dictionary(uniqueKeysWithValues: possible).compactMapValues { $0?.reason }
    let assessed = question.assessed(in: view, possible: possible.map(\.remediation), unsafeRemediations: reasons)
    advisor.take(assessed, settings.value.loop, at: now)
  }

  private mutating func takeAnswers(at now: Instant, draw: (UInt64) -> UInt64) {
    guard advisor.nextWake != nil else { return }
    for (question, advice) in advisor.answer(at: now, experience, settings.value.loop, draw: draw) {
      switch advice {
      case .act(let remediation) where isActionable(question):
        let decision = HealingDecision(remediation, question.subject)
        if let obstacle = safeguards(at: now).obstacle(
          to: remediation, on: question.subject, against: question.cause)
        {
          refuse(decision, obstacle.reason, in: question.incident)
          postpone(question, at: now)
        } else {
          loop.apply(remediation, to: question.incident, at: now, &effects)
          takeEffects(at: now)
        }
      case .wait(let time): loop.postpone(question.incident, until: now + time)
      default: postpone(question, at: now)
      }
    }
    for (_, decision) in advisor.decide(at: now, experience, settings.value.loop, draw: draw) where isResponsible {
      loop.decided(decision, at: now, context, &effects)
    }
  }

  /// Lets the loop ask again in the next cycle.
  private mutating func postpone(_ question: Question, at now: Instant) {
    loop.postpone(question.incident, until: now + settings.value.interval / 2)
  }

  private mutating func refuse(_ decision: HealingDecision, _ reason: String, in incident: Incident.ID) {
    let open = loop.incidents.map(\.id)
    refusals.removeAll { !open.contains($0.incident) }
    guard !refusals.contains(where: { $0 == (incident, decision.remediation) }) else { return }
    refusals.append((incident, decision.remediation))
    outputs.append(.refused(decision, reason: reason, in: incident))
  }

  // MARK: Execute

  /// Starts a remediation. Checks the safeguards here too, because the rate limit may have delayed the action, and
  /// because the commands of a `LoopController` bypass the Plan phase.
  private mutating func begin(_ ticket: Ticket, _ decision: HealingDecision, at now: Instant) {
    guard let incident = loop.incidents.first(where: { $0.state == .acting(ticket) }) else { return }
    let obstacle = safeguards(at: now).obstacle(
      to: decision.remediation, on: decision.subject, against: incident.cause)
    if let reason = running == nil ? obstacle?.reason : "another remediation is in progress" {
      refuse(decision, reason, in: incident.id)
      return loop.completed(ticket, attempt: 1, .refused, at: now, &effects)
    }
    running = RemediationProcedure(ticket, decision)
    outputs.append(.decide(decision))
  }

  private mutating func advanceRemediation(at now: Instant) {
    guard var procedure = running else { return }
    let progress = procedure.advance(safeguards(at: now))
    running = procedure
    switch progress {
    case .waiting: break
    case .ended(let outcome): finished(outcome, at: now)
    case .step(let step):
      // A failed learner is the last choice for the next attempt.
      if case .remove(let node) = step { history.record(HealingDecision(.remove, node), at: now) }
      outputs.append(.step(step))
    }
  }
}
