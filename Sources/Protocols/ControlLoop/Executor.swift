import FaultlinePrimitives

/// The result of a finished action.
public struct ActionResult: Hashable, Sendable {
  public let ticket: Ticket
  public let remediation: Remediation
  public let subject: NodeID
  public let outcome: ActionOutcome
  /// The start time of the action's first attempt.
  public let began: Instant
}

/// The Execute phase: runs actions with retries, timeouts and rate limiting. Each action ends exactly once.
public struct Executor: Hashable, Sendable {
  struct Action: Hashable, Sendable {
    enum Phase: Hashable, Sendable {
      /// The rate limit or a circuit breaker prevents the action from starting.
      case blocked
      case trying(UInt8)
      case waiting(after: UInt8, until: Instant)
    }

    let ticket: Ticket
    let remediation: Remediation
    let subject: NodeID
    let incident: Incident.ID
    var phase: Phase = .blocked
    var began: Instant = .zero
    var deadline: Instant = .zero

    var isBlocked: Bool { phase == .blocked }
  }

  /// The pending and running actions, sorted by ticket.
  private var actions: ContiguousArray<Action> = []
  /// The start times of the most recent actions, at most `rateLimit` entries.
  private var starts: ContiguousArray<Instant> = []
  /// The circuit breakers that are not in their initial state, least recently updated first.
  private var breakers: ContiguousArray<Breaker> = []
  /// The earliest time at which a blocked action may start. It is nil if no action is blocked, or if all blocked
  /// actions are waiting for another action to finish rather than for a specific time.
  private var blockedUntil: Instant?

  public init() {}

  public var isIdle: Bool { actions.isEmpty }

  /// The time at which `advance` must be called next, even if no event occurs.
  public var nextWake: Instant? {
    var next = blockedUntil
    for action in actions {
      switch action.phase {
      case .blocked: break
      case .trying: next = min(next ?? action.deadline, action.deadline)
      case .waiting(_, let until): next = min(next ?? until, until)
      }
    }
    return next
  }

  /// Returns the ticket of the running or queued action that applies `remediation` to `subject`, or nil if there is
  /// none.
  func ticket(_ remediation: Remediation, _ subject: NodeID) -> Ticket? {
    actions.first { $0.remediation == remediation && $0.subject == subject }?.ticket
  }

  /// Enqueues an action, which `advance` then starts.
  public mutating func take(
    _ ticket: Ticket, _ remediation: Remediation, _ subject: NodeID, for incident: Incident.ID
  ) {
    guard self.ticket(remediation, subject) == nil else { return }
    actions.append(Action(ticket: ticket, remediation: remediation, subject: subject, incident: incident))
  }

  // MARK: Time

  /// Handles timeouts, starts retries that are due, and starts unblocked actions. Returns the results of the
  /// actions that ended.
  public mutating func advance(
    at now: Instant, _ settings: LoopSettings, _ effects: inout Outbox<LoopEffect>
  ) -> [ActionResult] {
    var results: [ActionResult] = []
    guard !actions.isEmpty else { return results }
    var index = 0
    while index < actions.count {
      switch actions[index].phase {
      case .trying where actions[index].deadline <= now:
        effects.append(.abandon(actions[index].ticket))
        results.append(end(index, .failed, at: now, settings, &effects))
        continue
      case .waiting(let attempt, let until) where until <= now:
        perform(index, attempt + 1, &effects)
      case .blocked, .trying, .waiting: break
      }
      index += 1
    }
    startBlockedActions(at: now, settings, &effects)
    return results
  }

  private mutating func startBlockedActions(
    at now: Instant, _ settings: LoopSettings, _ effects: inout Outbox<LoopEffect>
  ) {
    blockedUntil = nil
    starts.removeAll { $0 + settings.rateWindow <= now }
    for index in actions.indices where actions[index].isBlocked {
      guard starts.count < settings.rateLimit else {
        wait(until: starts[0] + settings.rateWindow)
        return
      }
      guard admits(actions[index].remediation, at: now) else { continue }
      actions[index].began = now
      actions[index].deadline = now + settings.actionLimit
      starts.append(now)
      let action = actions[index]
      effects.append(.report(.began(action.ticket, action.remediation, action.subject, for: action.incident)))
      perform(index, 1, &effects)
    }
  }

  private mutating func admits(_ remediation: Remediation, at now: Instant) -> Bool {
    guard let index = breakers.firstIndex(where: { $0.remediation == remediation }) else { return true }
    let isRunning = actions.contains { $0.remediation == remediation && !$0.isBlocked }
    if breakers[index].admits(isRunning: isRunning, at: now) { return true }
    if case .open(let until) = breakers[index].state { wait(until: until) }
    return false
  }

  private mutating func wait(until moment: Instant) { blockedUntil = min(blockedUntil ?? moment, moment) }

  private mutating func perform(_ index: Int, _ attempt: UInt8, _ effects: inout Outbox<LoopEffect>) {
    actions[index].phase = .trying(attempt)
    let action = actions[index]
    effects.append(.perform(action.ticket, action.remediation, action.subject, attempt: Int(attempt)))
  }

  // MARK: Results

  /// Handles the outcome of an action's current attempt, and ignores stale outcomes. Returns the action's result if
  /// the action ended.
  public mutating func completed(
    _ ticket: Ticket, attempt: Int, _ outcome: ActionOutcome, at now: Instant, _ settings: LoopSettings,
    _ effects: inout Outbox<LoopEffect>
  ) -> ActionResult? {
    guard let index = actions.firstIndex(where: { $0.ticket == ticket }),
      case .trying(let current) = actions[index].phase, Int(current) == attempt
    else { return nil }
    let next = now + settings.retryWait * Int64(attempt)
    guard outcome == .failed, attempt < settings.tries, next < actions[index].deadline else {
      return end(index, outcome, at: now, settings, &effects)
    }
    actions[index].phase = .waiting(after: current, until: next)
    return nil
  }

  /// Cancels an action unless an attempt is in progress. Returns whether it was canceled.
  public mutating func cancel(_ ticket: Ticket, _ effects: inout Outbox<LoopEffect>) -> Bool {
    guard let index = actions.firstIndex(where: { $0.ticket == ticket }) else { return false }
    let action = actions[index]
    switch action.phase {
    case .trying: return false
    case .blocked: break
    case .waiting:
      effects.append(.report(.ended(ticket, action.remediation, action.subject, .failed, for: action.incident)))
    }
    actions.remove(at: index)
    if !actions.contains(where: \.isBlocked) { blockedUntil = nil }
    return true
  }

  /// Cancels all actions, including attempts in progress. The circuit breakers do not count cancellations as
  /// failures.
  mutating func cancelAll(_ effects: inout Outbox<LoopEffect>) {
    for action in actions where !action.isBlocked {
      effects.append(
        .report(.ended(action.ticket, action.remediation, action.subject, .failed, for: action.incident)))
    }
    actions = []
    blockedUntil = nil
  }

  private mutating func end(
    _ index: Int, _ outcome: ActionOutcome, at now: Instant, _ settings: LoopSettings,
    _ effects: inout Outbox<LoopEffect>
  ) -> ActionResult {
    let action = actions.remove(at: index)
    // Requests that a safeguard refused must not use up the rate limit, and so delay a safe remediation.
    if outcome == .refused, let start = starts.lastIndex(of: action.began) {
      starts.remove(at: start)
    }
    let old = breakers.firstIndex { $0.remediation == action.remediation }
    var breaker = old.map { breakers.remove(at: $0) } ?? Breaker(action.remediation)
    breaker.ended(outcome, at: now, settings)
    if !breaker.isNew { breakers.append(breaker) }
    effects.append(
      .report(.ended(action.ticket, action.remediation, action.subject, outcome, for: action.incident)))
    return ActionResult(
      ticket: action.ticket, remediation: action.remediation, subject: action.subject, outcome: outcome,
      began: action.began)
  }
}
