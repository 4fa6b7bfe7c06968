import FaultlinePrimitives

/// What a node sends to the `Supervisor` that runs its loop. Apart from `samples` and `forgotten`, each status repeats all that the
/// supervisor needs, so the next one replaces a lost one.
public struct NodeStatus: Hashable, Sendable {
  /// A value in the metric's unit. It has no time, because the clocks of two nodes are not comparable.
  public struct Value: Hashable, Sendable {
    public let series: Series
    public let value: Int64

    public init(_ series: Series, _ value: Int64) { (self.series, self.value) = (series, value) }
  }

  public var stamp = SequenceStamp()
  /// A session begins when the node starts, and whenever it turns to another supervisor. This is the stamp of its first status.
  public var session = SequenceStamp()
  /// The measurements since the last status, and the series that have ended since then.
  public var samples: [Value] = []
  public var forgotten: [Series] = []
  /// The series of conditions whose value is 0, such as the liveness of dead peers.
  public var failing: [Series] = []
  /// Without the experience, for which the supervisor uses its own.
  public var context = LoopContext()
  /// The version of the group's decisions on which `context.isOutOfService` is based. The host fills it in.
  public var version: UInt64 = 0
  /// The host fills this in too; nil if the policy does not need it.
  public var situation: Situation?
  /// How long ago the node restarted itself, for each restart that counts toward the `RemedyLimit`.
  public var restarts: [Nanoseconds] = []
  /// The last directive of this supervisor that the node has applied, and its actions with their outcomes so far.
  public var applied: SequenceStamp?
  public var actions: [Directive.Action] = []

  public init() {}
}

/// What a `Supervisor` wants of a node. It is the whole desired state, so applying it twice or skipping one is harmless.
public struct Directive: Hashable, Sendable {
  /// One attempt of an action.
  public struct Action: Hashable, Sendable {
    public let ticket: Ticket
    public let attempt: UInt8
    public let remedy: Remedy
    public let subject: NodeID
    public let cause: Cause
    /// nil while the attempt is in progress, as far as the sender knows.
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
  /// The session for which it is meant. The node ignores it in a later one, and so does not repeat a restart.
  public var session = SequenceStamp()
  /// The time between two measurements; positive.
  public var interval: Nanoseconds
  /// The attempts in progress, and the remedies that stay in force.
  public var actions: [Action] = []

  public init(interval: Nanoseconds) { self.interval = interval }
}

/// Orders the messages of one sender, also across its restarts.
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

/// Takes the place of the `ControlLoop` in a node whose loop runs on a `Supervisor`. It passes measurements on, turns directives into
/// the orders that a local loop would give, and decides nothing. A pure state machine.
public struct LoopAgent: Sendable {
  /// The latest measurements, for the node's own metrics.
  public private(set) var monitor = Monitor()
  /// The next status, and whether it has something new.
  private var status = NodeStatus()
  private var hasNews = false
  private var restarts: [Instant] = []
  /// The node that was sent the last status.
  private var supervisor: NodeID?
  private var directedInterval: Nanoseconds
  private let criticalInterval: Nanoseconds

  public init(incarnation: UInt32, _ settings: LoopSettings) {
    status.stamp.incarnation = incarnation
    (directedInterval, criticalInterval) = (settings.healthyInterval, settings.criticalInterval)
  }

  /// The time until the next cycle. It is short while a condition fails, so that a lost status is soon replaced.
  public var interval: Nanoseconds {
    status.failing.isEmpty ? directedInterval : min(directedInterval, criticalInterval)
  }

  /// The attempts of the last directive.
  public var actions: [Directive.Action] { status.actions }

  public func isInForce(_ remedy: Remedy) -> Bool { actions.contains { $0.remedy == remedy && $0.isInForce } }

  // MARK: To the supervisor

  public mutating func observe(_ sample: Sample) {
    let series = sample.series
    if !series.metric.isCondition {
      guard let reading = monitor.observe(sample, .threshold) else { return }
      status.samples.append(NodeStatus.Value(series, reading.value))
    } else if sample.value > 0 {
      guard let place = status.failing.firstIndex(of: series) else { return }
      status.failing.remove(at: place)
    } else if !status.failing.contains(series) {
      status.failing.append(series)
    }
    hasNews = true
  }

  public mutating func forget(_ series: Series) {
    monitor.forget(series)
    status.forgotten.append(series)
  }

  /// Notes a restart that an earlier incarnation of this node has carried out.
  public mutating func rememberRestart(at moment: Instant) { restarts.append(moment) }

  public mutating func update(_ context: LoopContext) {
    var told = context
    told.experience = Experience()
    told.outOfService.removeAll { !status.failing.contains(Series(.liveness, $0)) }
    if told != status.context { (status.context, hasNews) = (told, true) }
  }

  /// Handles the host's answer to `perform`.
  public mutating func completed(_ ticket: Ticket, attempt: Int, _ outcome: ActionOutcome) {
    guard let place = actions.firstIndex(where: { $0.ticket == ticket && $0.attempt == attempt }) else { return }
    status.actions[place].outcome = outcome
    hasNews = true
  }

  /// Returns the status to send; nil if there is nothing new. From then on only this supervisor's directives are applied.
  public mutating func nextStatus(for supervisor: NodeID, at now: Instant) -> NodeStatus? {
    guard exchange(&hasNews, with: false) || supervisor != self.supervisor else { return nil }
    status.stamp.number &+= 1
    if supervisor != self.supervisor {
      (self.supervisor, status.session, status.applied) = (supervisor, status.stamp, nil)
    }
    status.restarts = restarts.map { now - $0 }
    defer { (status.samples, status.forgotten) = ([], []) }
    return status
  }

  // MARK: From the supervisor

  /// Gives the orders that bring the node into the state of the directive.
  public mutating func receive(_ directive: Directive, from source: NodeID, _ orders: inout Outbox<Order>) {
    guard source == supervisor else { return }
    // Each directive is answered, because the supervisor may have missed the last status.
    hasNews = true
    guard directive.session == status.session else { return }
    if let applied = status.applied, directive.stamp <= applied { return }
    // The tickets of another supervisor, or of its earlier incarnation, have nothing to do with the present ones.
    let continues = status.applied?.incarnation == directive.stamp.incarnation
    let kept = continues ? actions.filter { directive.actions.contains(where: $0.isSame) } : []
    for action in actions where !kept.contains(action) {
      if action.outcome == nil { orders.append(.abandon(action.ticket)) }
      let isShared = kept.contains { $0.remedy == action.remedy && $0.subject == action.subject }
      if action.isInForce, !isShared { orders.append(.revoke(action.remedy, action.subject)) }
    }
    status.actions = kept
    // This includes remedies that the supervisor knows as done, which restores them after a restart of this node.
    for var action in directive.actions where !kept.contains(where: action.isSame) {
      action.outcome = nil
      status.actions.append(action)
      orders.append(.perform(action.ticket, action.remedy, action.subject, attempt: Int(action.attempt)))
    }
    (status.applied, directedInterval) = (directive.stamp, directive.interval)
  }
}
