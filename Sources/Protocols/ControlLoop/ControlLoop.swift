import FaultlinePrimitives

/// The control loop that heals a `ManagedSystem`: Monitor, Analyze, Plan and Execute over shared Knowledge
/// (Kephart and Chess, "The Vision of Autonomic Computing", IEEE Computer 36(1), 2003). A further phase, Verify, checks
/// whether the service has recovered, which a completed action does not guarantee.
///
/// A pure state machine: each method handles one event at the given time on the node's monotonic clock, and appends
/// effects. The caller performs the effects in order, fires the single timer, and calls `cycle` once `interval` has
/// elapsed and the new samples are recorded.
public struct ControlLoop<Planner: Planning>: Sendable {
  public let id: NodeID
  let shared: Boxed<LoopSettings>
  package var system: ManagedSystem { shared.value.system }
  public internal(set) var mode = Mode.healthy
  /// The open incidents, in ascending order of IDs.
  public internal(set) var incidents: [Incident] = []
  public internal(set) var monitor = Monitor()
  public internal(set) var analyzer = Analyzer()
  public internal(set) var planner = Planner()
  var executor = Executor()
  /// The learned thresholds: the latest values from the caller, plus local changes since then.
  public internal(set) var thresholds = Thresholds()

  /// The latest diagnoses from a policy that replaces the Analyze phase.
  var policyDiagnoses: [Diagnosis] = []
  var hasNewReadings = false

  var nextIncident = Incident.ID(0)
  var nextTicket = Ticket(0)
  /// The number of incidents closed since the last undetected fault or threshold increase.
  var closedWithoutMiss = 0
  /// The time at which the planner must be called again.
  var planAt: Instant?
  /// When the timer is set to fire; nil if it is not set.
  public internal(set) var nextWake: Instant?

  /// Creates the control loop for a node.
  ///
  /// - Parameter settings: the settings, boxed so that many loops can share one copy.
  public init(id: NodeID, settings: Boxed<LoopSettings>) {
    self.id = id
    shared = settings
  }

  /// The time until the next cycle. At most `criticalInterval` while a threshold breach awaits confirmation.
  public var interval: Nanoseconds {
    let base = shared.value.interval(mode)
    return analyzer.isSuspicious ? min(base, shared.value.criticalInterval) : base
  }

  // MARK: Events

  /// Reports the initial mode. Must be called when the node starts.
  public mutating func start(at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    effects.append(.report(.changedMode(mode)))
  }

  /// Records a sample. Samples can be recorded at any time, but those of one series must be in chronological order.
  public mutating func observe(_ sample: Sample) {
    guard let reading = monitor.observe(sample) else { return }
    hasNewReadings = true
    let analysisContext = analysisContext(at: sample.at)
    // While `self` is being mutated, the settings would be copied out of a stored box, but not out of a local one.
    let settings = shared
    if analyzer.check(reading, settings.value, analysisContext) { monitor.learn(sample.series) }
  }

  /// Removes a series that is no longer measured because its link or peer is gone.
  public mutating func forget(_ series: Series) {
    monitor.forget(series)
    analyzer.forget(series)
  }

  /// Runs one cycle of the loop. The cycle's samples must be recorded first.
  public mutating func cycle(at now: Instant, _ context: LoopContext, _ effects: inout Outbox<LoopEffect>) {
    thresholds = context.experience.thresholds
    if shared.value.policy.observes { consult(at: now, context, &effects) }
    if isQuiet, !context.isOutOfService { return }
    runPhases(at: now, context, &effects)
  }

  /// Handles the expiry of the timer. Spurious calls are harmless.
  public mutating func wake(at now: Instant, _ context: LoopContext, _ effects: inout Outbox<LoopEffect>) {
    nextWake = nil
    cycle(at: now, context, &effects)
  }

  /// Handles the result of a `perform` effect. Late and duplicate results are ignored.
  public mutating func completed(
    _ ticket: Ticket, attempt: Int, _ outcome: ActionOutcome, at now: Instant, _ effects: inout Outbox<LoopEffect>
  ) {
    if let result = executor.completed(ticket, attempt: attempt, outcome, at: now, shared.value, &effects) {
      record(result, at: now, &effects)
    }
    advance(at: now, &effects)
    updateMode(&effects)
    setTimer(at: now, &effects)
  }

  /// Handles an advisor's response to an `ask` effect. Ignored unless the incident is waiting for advice.
  public mutating func advised(
    _ advice: Advice, on incident: Incident.ID, at now: Instant, _ context: LoopContext,
    _ effects: inout Outbox<LoopEffect>
  ) {
    guard let index = openIncident(incident), incidents[index].awaitsAdvice else { return }
    switch advice {
    case .act(let remediation): incidents[index].advice = remediation
    case .wait(let time):
      incidents[index].awaitsAdvice = false
      incidents[index].nextQuestion = now + time
      alert(index, .harmful, &effects)
    case .pause(let time, let nodes):
      incidents[index].awaitsAdvice = false
      incidents[index].nextQuestion = now + time
      alert(index, .storm(nodes: nodes), &effects)
    }
    runPhases(at: now, context, &effects)
  }

  /// Responds to an `ask` effect with a remediation that the caller has checked.
  package mutating func apply(
    _ remediation: Remediation, to incident: Incident.ID, at now: Instant, _ effects: inout Outbox<LoopEffect>
  ) {
    act(incident, remediation, at: now)
    advance(at: now, &effects)
  }

  /// Responds to an `ask` effect with no action. The loop asks again at `time`.
  package mutating func postpone(_ incident: Incident.ID, until time: Instant) {
    guard let index = openIncident(incident) else { return }
    incidents[index].awaitsAdvice = false
    incidents[index].nextQuestion = time
  }

  /// Reports that an incident needs an operator. The incident stays open.
  package mutating func alert(_ incident: Incident.ID, _ reason: AlertReason, _ effects: inout Outbox<LoopEffect>) {
    if let index = openIncident(incident) { alert(index, reason, &effects) }
  }

  /// Restores an entry of the planner's history: a remediation that this node applied to itself before it
  /// restarted.
  public mutating func remember(_ remediation: Remediation, at moment: Instant) {
    planner.ended(remediation, id, .done, shared.value, at: moment)
  }

  /// Records a false negative: a fault caused damage without `metric` detecting it. Lowers the metric's threshold
  /// by 5 %, but not below 90 % of its default.
  public mutating func missed(_ metric: Metric, _ effects: inout Outbox<LoopEffect>) {
    closedWithoutMiss = 0
    guard metric.hasThreshold else { return }
    learn(metric, thresholds[metric] * 95 / 100, &effects)
  }

  // MARK: Knowledge

  /// Records that an incident was closed. Each time 20 incidents close without a fault being missed, any detection
  /// threshold that was lowered earlier is raised by 2% of its default value, up to that default.
  mutating func countClosedIncident(_ effects: inout Outbox<LoopEffect>) {
    closedWithoutMiss += 1
    guard closedWithoutMiss >= 20 else { return }
    closedWithoutMiss = 0
    for metric in shared.value.system.metrics where metric.hasThreshold {
      learn(metric, thresholds[metric] + 20_000, &effects)
    }
  }

  private mutating func learn(_ metric: Metric, _ share: Int64, _ effects: inout Outbox<LoopEffect>) {
    let former = thresholds[metric]
    thresholds[metric] = share
    let new = thresholds[metric]
    if new != former { effects.append(.report(.threshold(metric, ppmOfDefault: new))) }
  }

  // MARK: State

  /// Returns the cause that a running action addresses, or nil if the action has ended.
  public func cause(of ticket: Ticket) -> Cause? { incidents.first { $0.state == .acting(ticket) }?.cause }

  /// Returns `question` with the node's measurements filled in, including the failure rate of the question's
  /// subject.
  public func question(_ question: Question, in situation: Situation) -> Question {
    var question = question
    question.situation = situation
    question.situation[.failures] =
      monitor.readings.first {
        $0.series.subject == question.subject && shared.value.system[$0.series.metric]?.cause == question.cause
      }?
      .value ?? 0
    return question
  }

  /// Whether the loop is idle: it has no incidents, symptoms, actions or pending timer.
  var isQuiet: Bool { incidents.isEmpty && analyzer.isQuiet && executor.isIdle && nextWake == nil }

  func analysisContext(at now: Instant) -> AnalysisContext {
    AnalysisContext(id: id, at: now, staleAfter: shared.value.staleAfter(mode), thresholds: thresholds)
  }
}

public typealias StandardLoop = ControlLoop<RulePlanner>

// MARK: - Cycles

extension ControlLoop {
  /// Runs the Analyze, Verify, Plan and Execute phases on the current readings. Has no effect if nothing changed.
  mutating func runPhases(at now: Instant, _ context: LoopContext, _ effects: inout Outbox<LoopEffect>) {
    advance(at: now, &effects)
    if shared.value.policy.controls {
      closeFinishedCommands(at: now, &effects)
    } else {
      let found = analyzer.analyze(monitor.readings, context, shared.value, analysisContext(at: now))
      track(diagnoses(besides: found, context), at: now, &effects)
      let unresolved = verify(at: now, context, &effects)
      plan(unresolved, at: now, context, &effects)
    }
    advance(at: now, &effects)
    updateMode(&effects)
    setTimer(at: now, &effects)
  }

  /// Advances the executor and records the results of finished actions.
  mutating func advance(at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    for result in executor.advance(at: now, shared.value, &effects) { record(result, at: now, &effects) }
  }

  /// Cancels all actions, withdraws all incidents and discards the readings, because this loop is no longer responsible.
  /// The planner keeps its remediation history, so its limits still apply if the node returns.
  package mutating func withdraw(at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    executor.cancelAll(&effects)
    while !incidents.isEmpty { end(0, isHealed: false, at: now, &effects) }
    monitor = Monitor()
    analyzer = Analyzer()
    planAt = nil
    nextWake = nil
    policyDiagnoses = []
    updateMode(&effects)
  }

  // MARK: Incidents

  /// Opens an incident for each new cause, and updates the incidents that are already open.
  private mutating func track(_ diagnoses: [Diagnosis], at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    for index in incidents.indices { incidents[index].isDiagnosed = false }
    for diagnosis in diagnoses {
      let known = incidents.firstIndex { $0.cause == diagnosis.cause && $0.subject == diagnosis.subject }
      if let known {
        incidents[known].isDiagnosed = true
        incidents[known].severity = diagnosis.severity
        incidents[known].symptoms = diagnosis.symptoms
      } else {
        open(diagnosis, at: now, &effects)
      }
    }
  }

  @discardableResult
  mutating func open(_ diagnosis: Diagnosis, at now: Instant, _ effects: inout Outbox<LoopEffect>) -> Incident.ID {
    let id = exchange(&nextIncident, with: Incident.ID(nextIncident.rawValue + 1))
    incidents.append(Incident(id, diagnosis, at: now))
    effects.append(.report(.diagnosed(id, diagnosis.cause, diagnosis.subject)))
    observe(id, diagnosis.symptoms, &effects)
    return id
  }

  /// Reports the readings of an incident's symptoms and their limits.
  ///
  /// - Parameter isOver: whether the incident is being closed.
  private func observe(
    _ id: Incident.ID, _ symptoms: [Series], isOver: Bool = false, _ effects: inout Outbox<LoopEffect>
  ) {
    let observations = symptoms.compactMap { series -> SymptomObservation? in
      guard let reading = monitor.reading(of: series), let limit = shared.value.limit(of: reading, thresholds)
      else { return nil }
      // A symptom ends below `endShare` of its limit, but a later sample may lie between that and the limit.
      let end = shared.value.end(of: limit)
      return SymptomObservation(series, reading.value, limit: isOver && reading.value < end ? end : limit)
    }
    if !observations.isEmpty { effects.append(.report(.observed(id, observations))) }
  }

  /// Applies the result of a finished action to its incidents.
  mutating func record(_ result: ActionResult, at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    planner.ended(result.remediation, result.subject, result.outcome, shared.value, at: now)
    for index in incidents.indices where incidents[index].state == .acting(result.ticket) {
      incidents[index].began = result.began
      switch result.outcome {
      case .done: verify(index, result.remediation, at: now)
      case .failed: escalate(index, at: now, &effects)
      case .refused:
        incidents[index].began = nil
        incidents[index].refused.insert(RemediationSet(result.remediation))
        incidents[index].state = .open
        incidents[index].due = now
      }
    }
  }

  private mutating func verify(_ index: Int, _ remediation: Remediation, at now: Instant) {
    if remediation.isRevocable { incidents[index].inForce.insert(RemediationSet(remediation)) }
    incidents[index].hasActed = true
    incidents[index].state = .verifying(since: now)
    incidents[index].due = now + shared.value.remediationTimeout
  }

  private mutating func escalate(_ index: Int, at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    check(index, success: false, at: now, &effects)
    incidents[index].level += 1
    incidents[index].state = .open
    incidents[index].due = now
    effects.append(.report(.escalated(incidents[index].id, level: incidents[index].level)))
  }

  /// Reports whether the latest action was effective, at most once per action.
  private mutating func check(_ index: Int, success: Bool, at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    guard let began = incidents[index].began, let remediation = incidents[index].remediation else { return }
    incidents[index].began = nil
    effects.append(.report(.checked(incidents[index].cause, remediation, success: success, took: now - began)))
  }

  // MARK: Verify

  /// Verifies all incidents. Returns the incidents that need a remediation, most severe first.
  private mutating func verify(
    at now: Instant, _ context: LoopContext, _ effects: inout Outbox<LoopEffect>
  ) -> [Incident] {
    var unresolved: [Incident] = []
    var index = 0
    while index < incidents.count {
      if case .acting(let ticket) = incidents[index].state, !cancelIfUnneeded(ticket, &effects) {
        index += 1
        continue
      }
      if let due = incidents[index].due, due <= now { incidents[index].due = nil }
      switch incidents[index].verdict(evidence(on: incidents[index], at: now), context, shared.value, at: now) {
      case .wait: break
      case .act:
        reopen(index)
        unresolved.append(incidents[index])
      case .escalate:
        escalate(index, at: now, &effects)
        incidents[index].due = nil
        unresolved.append(incidents[index])
      case .unthrottle: unthrottle(index, at: now, &effects)
      case .contain: contain(index, at: now, &effects)
      case .close:
        end(index, isHealed: true, at: now, &effects)
        continue
      case .withdraw:
        end(index, isHealed: false, at: now, &effects)
        continue
      }
      index += 1
    }
    if unresolved.count > 1 {
      unresolved.sort { $0.severity != $1.severity ? $0.severity > $1.severity : $0.id < $1.id }
    }
    return unresolved
  }

  /// Cancels an action if the problems that it addresses are no longer diagnosed, unless an attempt is in progress.
  /// Returns whether the action was canceled.
  private mutating func cancelIfUnneeded(_ ticket: Ticket, _ effects: inout Outbox<LoopEffect>) -> Bool {
    guard !incidents.contains(where: { $0.state == .acting(ticket) && $0.isDiagnosed }),
      executor.cancel(ticket, &effects)
    else { return false }
    for index in incidents.indices where incidents[index].state == .acting(ticket) {
      incidents[index].state = .open
    }
    return true
  }

  /// Reopens an incident that ran out of remediations, so that each remediation is tried once more.
  private mutating func reopen(_ index: Int) {
    guard case .exhausted = incidents[index].state else { return }
    incidents[index].state = .open
    incidents[index].tried = []
    incidents[index].refused = []
    incidents[index].round = (shared.value.system.rounds ?? 1) - 1
  }

  /// Revokes an incident's throttle, and allows the policy to apply it again.
  private mutating func unthrottle(_ index: Int, at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    check(index, success: true, at: now, &effects)
    incidents[index].inForce.subtract(RemediationSet(.throttle))
    incidents[index].tried.subtract(RemediationSet(.throttle))
    incidents[index].state = .open
    incidents[index].due = nil
    revokeIfUnused(.throttle, incidents[index].subject, &effects)
  }

  private func revokeIfUnused(_ remediation: Remediation, _ subject: NodeID, _ effects: inout Outbox<LoopEffect>) {
    let isUsed = incidents.contains { $0.subject == subject && $0.inForce.contains(remediation) }
    if !isUsed { effects.append(.revoke(remediation, subject)) }
  }

  mutating func contain(_ index: Int, at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    check(index, success: true, at: now, &effects)
    incidents[index].state = .contained(since: now)
    incidents[index].due = nil
    let incident = incidents[index]
    effects.append(
      .report(.contained(incident.id, incident.cause, incident.subject, after: now - incident.openedAt)))
  }

  mutating func end(_ index: Int, isHealed: Bool, at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    if isHealed { check(index, success: true, at: now, &effects) }
    let incident = incidents.remove(at: index)
    for remediation in shared.value.system.remediations where incident.inForce.contains(remediation) {
      revokeIfUnused(remediation, incident.subject, &effects)
    }
    if isHealed {
      observe(incident.id, incident.symptoms, isOver: true, &effects)
      effects.append(
        .report(.closed(incident.id, incident.cause, incident.subject, after: now - incident.openedAt)))
      countClosedIncident(&effects)
    } else {
      effects.append(.report(.withdrawn(incident.id, incident.cause, incident.subject)))
    }
  }

  private func evidence(on incident: Incident, at now: Instant) -> IncidentEvidence {
    let analysisContext = analysisContext(at: now)
    var since = Instant(nanoseconds: .min)
    switch incident.state {
    case .verifying(let moment), .contained(let moment): since = moment
    case .open, .acting, .exhausted: break
    }
    var evidence = IncidentEvidence()
    // A diagnosis from a policy has no symptom series, so the diagnosis itself counts as evidence.
    if incident.symptoms.isEmpty, incident.cause.isFault, incident.isDiagnosed {
      evidence = IncidentEvidence(hasSymptom: true, isBreaching: true, isClear: false)
    }
    for series in incident.symptoms {
      let isSymptom = analyzer.isSymptom(series)
      // A series that is no longer measured does not keep the incident open.
      let reading = monitor.reading(of: series)
      let isCurrent = reading.map { analysisContext.isFresh($0) && $0.at >= since } ?? true
      if isSymptom { evidence.hasSymptom = true }
      if isSymptom, isCurrent || series.metric.isCondition { evidence.isBreaching = true }
      if isSymptom || !isCurrent { evidence.isClear = false }
    }
    if let cpu = monitor.reading(of: Series(.cpu, id)), let limit = shared.value.limit(of: cpu, thresholds) {
      evidence.hasIdleCPU = cpu.at > since && cpu.value < shared.value.end(of: limit)
    }
    if let service = monitor.reading(of: Series(.service, id)), analysisContext.isFresh(service) {
      let isPending = service.at < since
      evidence.service = isPending ? .pending : service.value >= shared.value.serviceTarget ? .good : .bad
      evidence.losesMostRequests = service.at > since && service.value < 500_000
    }
    evidence.hasOtherCause = incidents.contains {
      $0.id != incident.id && $0.isDiagnosed && $0.isBeingHandled(at: now) && $0.cause != .recovered
        && $0.cause != .nodeDown && $0.cause != .unresponsive && $0.cause != .idle
    }
    return evidence
  }

  // MARK: Plan

  private mutating func plan(
    _ unresolved: [Incident], at now: Instant, _ context: LoopContext, _ effects: inout Outbox<LoopEffect>
  ) {
    planAt = nil
    guard !unresolved.isEmpty else { return }
    var plan = Plan()
    planner.plan(unresolved, context, shared.value, at: now, &plan)
    // Waits at least 1 ms. A planner that always requests the current time would otherwise cause an infinite loop.
    planAt = plan.nextCall.map { max($0, now + .milliseconds(1)) }
    for decision in plan.decisions {
      switch decision {
      case .act(let id, let remediation): act(id, remediation, at: now)
      case .ask(let id, let remediations): ask(about: id, remediations, at: now, &effects)
      case .giveUp(let id, let reason): giveUp(id, reason, at: now, &effects)
      }
    }
  }

  mutating func act(_ id: Incident.ID, _ remediation: Remediation, at now: Instant) {
    guard shared.value.remediations.contains(remediation), let index = openIncident(id) else { return }
    let subject = incidents[index].subject
    if incidents[index].tried.contains(remediation) {
      incidents[index].round += 1
      incidents[index].tried = []
    }
    incidents[index].tried.insert(RemediationSet(remediation))
    incidents[index].remediation = remediation
    incidents[index].advice = nil
    incidents[index].awaitsAdvice = false
    incidents[index].nextQuestion = nil
    if let running = executor.ticket(remediation, subject) {
      incidents[index].state = .acting(running)
    } else if incidents.contains(where: { $0.id != id && $0.subject == subject && $0.inForce.contains(remediation) }
    ) {
      // The remediation was applied for another incident and is still in effect.
      verify(index, remediation, at: now)
    } else {
      executor.take(nextTicket, remediation, subject, for: id)
      incidents[index].state = .acting(nextTicket)
      nextTicket = Ticket(nextTicket.rawValue + 1)
    }
  }

  private mutating func ask(
    about id: Incident.ID, _ remediations: [Remediation], at now: Instant, _ effects: inout Outbox<LoopEffect>
  ) {
    guard let index = openIncident(id) else { return }
    let question = Question(
      asker: self.id, incident: id, cause: incidents[index].cause,
      subject: incidents[index].subject, remediations: remediations)
    let retry = now + shared.value.time(toAnswer: question) + shared.value.adviceTimeout
    incidents[index].awaitsAdvice = true
    incidents[index].nextQuestion = retry
    planAt = min(planAt ?? retry, retry)
    effects.append(.ask(question))
  }

  private mutating func giveUp(
    _ id: Incident.ID, _ reason: AlertReason, at now: Instant, _ effects: inout Outbox<LoopEffect>
  ) {
    guard let index = openIncident(id) else { return }
    incidents[index].state = .exhausted(since: now)
    incidents[index].due = now + shared.value.retryExhausted
    alert(index, reason, &effects)
  }

  mutating func alert(_ index: Int, _ reason: AlertReason, _ effects: inout Outbox<LoopEffect>) {
    guard !incidents[index].isReported else { return }
    incidents[index].isReported = true
    effects.append(.report(.alerted(incidents[index].id, reason)))
  }

  /// Returns the index of the incident, or nil if it is not in the `open` state. Planner decisions apply only to
  /// open incidents.
  func openIncident(_ id: Incident.ID) -> Int? { incidents.firstIndex { $0.id == id && $0.state == .open } }
}

// MARK: - Mode

/// Derives the loop's health mode and its next deadline from the open incidents.
extension ControlLoop {
  mutating func updateMode(_ effects: inout Outbox<LoopEffect>) {
    let next = currentMode
    guard next != mode else { return }
    mode = next
    effects.append(.report(.changedMode(mode)))
  }

  private var currentMode: Mode {
    if incidents.isEmpty { return .healthy }
    if incidents.allSatisfy({ $0.isRecovering }) { return .recovering }
    return incidents.contains { $0.isCritical } ? .critical : .degraded
  }

  /// Reschedules the loop's timer if the earliest deadline changed.
  mutating func setTimer(at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    var next = executor.nextWake
    for moment in [planAt, analyzer.recovery.nextCheck] { next = earlier(next, moment) }
    for incident in incidents { next = earlier(next, incident.due) }
    guard next != nextWake else { return }
    nextWake = next
    // If nothing is due, a running timer is not canceled. It fires without effect.
    if let next { effects.append(.setTimer(after: max(next - now, .zero))) }
  }

  private func earlier(_ left: Instant?, _ right: Instant?) -> Instant? {
    guard let left else { return right }
    return right.map { min(left, $0) } ?? left
  }
}

extension Incident {
  var isRecovering: Bool {
    if case .verifying = state { return true }
    return cause == .recovered
  }

  /// Whether an action for this incident is pending, or an earlier action may still take effect. This is true only
  /// for a limited time, so two incidents that wait for each other cannot deadlock.
  func isBeingHandled(at now: Instant) -> Bool {
    switch state {
    case .open: nextQuestion == nil || !isReported
    case .acting: true
    case .verifying: due.map { $0 > now } ?? false
    case .contained, .exhausted: false
    }
  }

  var isContained: Bool {
    if case .contained = state { return true }
    return false
  }

  var isCritical: Bool {
    guard !isContained else { return false }
    return severity >= 500_000 || cause == .nodeDown || cause == .nodeDegraded || cause == .memoryPressure
  }
}

// MARK: - Policies

/// Support for policies that replace the Analyze phase or the entire loop.
extension ControlLoop {
  /// Forwards new readings to the policy.
  mutating func consult(at now: Instant, _ context: LoopContext, _ effects: inout Outbox<LoopEffect>) {
    guard exchange(&hasNewReadings, with: false) else { return }
    let active = incidents.flatMap { incident in
      shared.value.system.remediations.filter(incident.isActive).map { Command($0, incident.subject) }
    }
    // A dead peer that is already out of service needs no further action.
    let readings = monitor.readings.filter(analysisContext(at: now).isFresh).filter {
      $0.series.metric != .liveness || !context.outOfService.contains($0.series.subject)
    }
    effects.append(
      .consult(
        NodeObservation(node: id, readings: readings, isOutOfService: context.isOutOfService, active: active)))
  }

  /// Handles the policy's response to a `consult` effect.
  public mutating func decided(
    _ decision: Decision, at now: Instant, _ context: LoopContext, _ effects: inout Outbox<LoopEffect>
  ) {
    switch decision {
    case .diagnoses(let diagnoses): policyDiagnoses = diagnoses
    case .commands(let commands):
      closeFinishedCommands(at: now, &effects)
      for command in commands { execute(command, at: now, context, &effects) }
    }
    runPhases(at: now, context, &effects)
  }

  /// Replaces the built-in analyzer's fault diagnoses with the policy's, if the policy provides them. The
  /// `recovered` and `idle` diagnoses always come from the built-in analyzer.
  func diagnoses(besides own: [Diagnosis], _ context: LoopContext) -> [Diagnosis] {
    guard shared.value.policy.observes else { return own }
    let given = policyDiagnoses.filter {
      $0.cause != .nodeDown || context.isDecider && !context.outOfService.contains($0.subject)
    }
    return given + own.filter { !$0.cause.isFault }
  }

  /// Executes a policy command. The command opens an incident, so that it is run, reported and traced like any
  /// other remediation.
  private mutating func execute(
    _ command: Command, at now: Instant, _ context: LoopContext, _ effects: inout Outbox<LoopEffect>
  ) {
    let remediation = command.remediation
    let subject = command.subject
    let index = incidents.firstIndex { $0.subject == subject && $0.isActive(remediation) }
    if command.revokes {
      if let index, incidents[index].isContained { end(index, isHealed: true, at: now, &effects) }
      return
    }
    let isOut = subject == id ? context.isOutOfService : context.outOfService.contains(subject)
    let isDone =
      remediation == .release
      ? subject == id && !isOut : (remediation == .failover || remediation == .quarantine) && isOut
    guard index == nil, !isDone else { return }
    let cause: Cause = remediation == .release ? .recovered : remediation == .scaleDown ? .idle : .policyDecision
    act(open(Diagnosis(cause, subject), at: now, &effects), remediation, at: now)
  }

  /// Ends the incidents that were opened for a policy's commands, once those commands have finished. If an
  /// incident's remediation is still in effect, the incident stays open until the policy revokes the remediation.
  mutating func closeFinishedCommands(at now: Instant, _ effects: inout Outbox<LoopEffect>) {
    for index in incidents.indices.reversed() {
      switch incidents[index].state {
      case .acting, .contained: break
      case .verifying where !incidents[index].inForce.isEmpty: contain(index, at: now, &effects)
      case .verifying: end(index, isHealed: true, at: now, &effects)
      case .open, .exhausted: end(index, isHealed: false, at: now, &effects)
      }
    }
  }
}

extension Incident {
  /// Whether the remediation is running or in effect for this incident.
  fileprivate func isActive(_ remediation: Remediation) -> Bool {
    if case .acting = state, self.remediation == remediation { return true }
    return inForce.contains(remediation)
  }
}
