import FaultlinePrimitives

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
    incidents[index].round = max(shared.value.rounds - 1, 0)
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
