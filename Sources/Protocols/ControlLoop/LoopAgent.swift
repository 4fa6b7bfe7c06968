import FaultlinePrimitives

/// The status report that a node sends to the `Supervisor` that runs its loop. Except for `samples` and
/// `forgotten`, each report contains the full state, so a lost report is superseded by the next one.
public struct NodeStatus: Hashable, Sendable {
  /// A sample value in the metric's unit. Has no timestamp, because the clocks of different nodes are not
  /// comparable.
  public struct Value: Hashable, Sendable {
    public let series: Series
    public let value: Int64

    public init(_ series: Series, _ value: Int64) {
      self.series = series
      self.value = value
    }
  }

  public var stamp = SequenceStamp()
  /// The session ID, which is the sequence stamp of the session's first status report. A session starts when the
  /// node starts or switches supervisors.
  public var session = SequenceStamp()
  /// The samples taken since the last status report. `forgotten` lists the series that were removed in that period.
  public var samples: [Value] = []
  public var forgotten: [Series] = []
  /// The Boolean series whose current value is 0, such as the liveness of dead peers.
  public var failing: [Series] = []
  /// The node's loop context. Its `experience` field is empty, because the supervisor fills it in locally.
  public var context = LoopContext()
  /// The version of the coordinator group's state on which `context.isOutOfService` is based. Set by the caller.
  public var version: UInt64 = 0
  /// The node's measurements for the policy, set by the caller; nil if the policy does not need them.
  public var situation: Situation?
  /// How long ago the node restarted itself, for each restart that counts toward the `RemedyLimit`.
  public var restarts: [Nanoseconds] = []
  /// The sequence stamp of the last directive that the node applied from this supervisor. `actions` lists that
  /// directive's actions and their outcomes so far.
  public var applied: SequenceStamp?
  public var actions: [Directive.Action] = []

  public init() {}
}

/// A message from a `Supervisor` that tells a node which actions to run. Each directive contains the complete
/// desired state, so duplicate and lost directives are harmless.
public struct Directive: Hashable, Sendable {
  /// A single attempt to apply a remediation.
  public struct Action: Hashable, Sendable {
    public let ticket: Ticket
    public let attempt: UInt8
    public let remedy: Remedy
    public let subject: NodeID
    public let cause: Cause
    /// The outcome of the attempt; nil if the sender considers it still in progress.
    public var outcome: ActionOutcome?

    public init(_ ticket: Ticket, attempt: UInt8, _ remedy: Remedy, _ subject: NodeID, against cause: Cause) {
      self.ticket = ticket
      self.attempt = attempt
      self.remedy = remedy
      self.subject = subject
      self.cause = cause
    }

    var isInForce: Bool { outcome == .done && remedy.isRevocable }

    func isSame(as other: Action) -> Bool { ticket == other.ticket && attempt == other.attempt }
  }

  public var stamp = SequenceStamp()
  /// The session that the directive belongs to. The node ignores directives from earlier sessions, so a stale
  /// directive cannot restart it a second time.
  public var session = SequenceStamp()
  /// The sampling interval. Must be positive.
  public var interval: Nanoseconds
  /// The attempts in progress, and the remediations that stay in effect.
  public var actions: [Action] = []

  public init(interval: Nanoseconds) { self.interval = interval }
}

/// A sequence number that orders a sender's messages, even across restarts.
public struct SequenceStamp: Hashable, Comparable, Sendable {
  public var incarnation: UInt32
  public var number: UInt32

  public init(incarnation: UInt32 = 0, number: UInt32 = 0) {
    self.incarnation = incarnation
    self.number = number
  }

  public static func < (left: SequenceStamp, right: SequenceStamp) -> Bool {
    (left.incarnation, left.number) < (right.incarnation, right.number)
  }
}

/// A pure state machine that takes the place of a node's `ControlLoop` when a remote `Supervisor` runs the loop.
/// The agent makes no decisions: it forwards measurements to the supervisor, and translates the supervisor's
/// directives into the effects that a local loop would emit.
public struct LoopAgent: Sendable {
  /// The latest readings, kept locally so that the node can report them as metrics.
  public private(set) var monitor = Monitor()
  /// The next status report to send to the supervisor.
  private var status = NodeStatus()
  private var hasChanges = false
  private var restarts: [Instant] = []
  /// The supervisor to which the last status report was sent.
  private var supervisor: NodeID?
  private var directedInterval: Nanoseconds
  private let criticalInterval: Nanoseconds

  public init(incarnation: UInt32, _ settings: LoopSettings) {
    status.stamp.incarnation = incarnation
    directedInterval = settings.healthyInterval
    criticalInterval = settings.criticalInterval
  }

  /// The time until the next cycle. Shortened while a Boolean metric is failing, so that a lost status report is
  /// replaced quickly.
  public var interval: Nanoseconds {
    status.failing.isEmpty ? directedInterval : min(directedInterval, criticalInterval)
  }

  /// The actions of the last applied directive.
  public var actions: [Directive.Action] { status.actions }

  public func isInForce(_ remedy: Remedy) -> Bool { actions.contains { $0.remedy == remedy && $0.isInForce } }

  // MARK: To the supervisor

  public mutating func observe(_ sample: Sample) {
    let series = sample.series
    if !series.metric.isCondition {
      guard let reading = monitor.observe(sample, .threshold) else { return }
      status.samples.append(NodeStatus.Value(series, reading.value))
    } else if sample.value > 0 {
      guard let index = status.failing.firstIndex(of: series) else { return }
      status.failing.remove(at: index)
    } else if !status.failing.contains(series) {
      status.failing.append(series)
    }
    hasChanges = true
  }

  public mutating func forget(_ series: Series) {
    monitor.forget(series)
    status.forgotten.append(series)
  }

  /// Records a restart that an earlier incarnation of this node performed.
  public mutating func rememberRestart(at moment: Instant) { restarts.append(moment) }

  public mutating func update(_ context: LoopContext) {
    var reported = context
    reported.experience = Experience()
    reported.outOfService.removeAll { !status.failing.contains(Series(.liveness, $0)) }
    if reported != status.context {
      status.context = reported
      hasChanges = true
    }
  }

  /// Handles the result of a `perform` effect.
  public mutating func completed(_ ticket: Ticket, attempt: Int, _ outcome: ActionOutcome) {
    guard let index = actions.firstIndex(where: { $0.ticket == ticket && $0.attempt == attempt }) else { return }
    status.actions[index].outcome = outcome
    hasChanges = true
  }

  /// Returns the status report to send, or nil if nothing changed. After this call, only directives from
  /// `supervisor` are applied.
  public mutating func nextStatus(for supervisor: NodeID, at now: Instant) -> NodeStatus? {
    guard exchange(&hasChanges, with: false) || supervisor != self.supervisor else { return nil }
    status.stamp.number &+= 1
    if supervisor != self.supervisor {
      self.supervisor = supervisor
      status.session = status.stamp
      status.applied = nil
    }
    status.restarts = restarts.map { now - $0 }
    defer {
      status.samples = []
      status.forgotten = []
    }
    return status
  }

  // MARK: From the supervisor

  /// Emits the effects that bring the node into the directive's desired state.
  public mutating func receive(_ directive: Directive, from source: NodeID, _ effects: inout Outbox<LoopEffect>) {
    guard source == supervisor else { return }
    // Acknowledges every directive, because the last status report may have been lost.
    hasChanges = true
    guard directive.session == status.session else { return }
    if let applied = status.applied, directive.stamp <= applied { return }
    // Tickets from another supervisor, or from an earlier incarnation of this one, are unrelated to the current
    // tickets.
    let continues = status.applied?.incarnation == directive.stamp.incarnation
    let kept = continues ? actions.filter { directive.actions.contains(where: $0.isSame) } : []
    for action in actions where !kept.contains(action) {
      if action.outcome == nil { effects.append(.abandon(action.ticket)) }
      let isShared = kept.contains { $0.remedy == action.remedy && $0.subject == action.subject }
      if action.isInForce, !isShared { effects.append(.revoke(action.remedy, action.subject)) }
    }
    status.actions = kept
    // Includes remediations that the supervisor considers done, which reapplies them after this node restarts.
    for var action in directive.actions where !kept.contains(where: action.isSame) {
      action.outcome = nil
      status.actions.append(action)
      effects.append(.perform(action.ticket, action.remedy, action.subject, attempt: Int(action.attempt)))
    }
    status.applied = directive.stamp
    directedInterval = directive.interval
  }
}
