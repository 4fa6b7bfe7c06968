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
