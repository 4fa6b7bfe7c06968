import FaultlinePrimitives

/// The end of an action.
public struct Ending: Hashable, Sendable {
  public let ticket: Ticket
  public let remedy: Remedy
  public let subject: NodeID
  public let outcome: ActionOutcome
  /// When the first attempt began.
  public let began: Instant
}

/// The Execute phase: carries out each action until it ends, which happens once.
public struct Executor: Hashable, Sendable {
  struct Action: Hashable, Sendable {
    enum Phase: Hashable, Sendable {
      /// The rate limit or a breaker prevents the action from starting.
      case held
      case trying(UInt8)
      case waiting(after: UInt8, until: Instant)
    }

    let ticket: Ticket
    let remedy: Remedy
    let subject: NodeID
    let incident: Incident.ID
    var phase: Phase = .held
    var began: Instant = .zero
    var deadline: Instant = .zero

    var isHeld: Bool { phase == .held }
  }

  /// In ascending order of tickets.
  private var actions: ContiguousArray<Action> = []
  /// When the latest actions began; at most `rateLimit` of them.
  private var starts: ContiguousArray<Instant> = []
  /// The breakers that are not in their initial state, in the order in which their latest actions ended.
  private var breakers: ContiguousArray<Breaker> = []
  /// When one of the held actions may begin; nil if no action is held, or if they wait only for a running action.
  private var heldUntil: Instant?

  public init() {}

  public var isIdle: Bool { actions.isEmpty }

  /// The next time at which `advance` has something to do even if no event occurs.
  public var nextWake: Instant? {
    var next = heldUntil
    for action in actions {
      switch action.phase {
      case .held: break
      case .trying: next = min(next ?? action.deadline, action.deadline)
      case .waiting(_, let until): next = min(next ?? until, until)
      }
    }
    return next
  }

  /// The action that applies this remedy to this subject, whether it is running or waiting; nil if there is none.
  func ticket(_ remedy: Remedy, _ subject: NodeID) -> Ticket? {
    actions.first { $0.remedy == remedy && $0.subject == subject }?.ticket
  }

  /// Accepts an action, which `advance` then starts.
  public mutating func take(_ ticket: Ticket, _ remedy: Remedy, _ subject: NodeID, for incident: Incident.ID) {
    guard self.ticket(remedy, subject) == nil else { return }
    actions.append(Action(ticket: ticket, remedy: remedy, subject: subject, incident: incident))
  }

  // MARK: Time

  /// Does what is due: handles timeouts, starts further attempts, and starts actions that may begin now. Returns the
  /// actions that have ended.
  public mutating func advance(
    at now: Instant, _ settings: LoopSettings, _ orders: inout Outbox<Order>
  ) -> [Ending] {
    var endings: [Ending] = []
    guard !actions.isEmpty else { return endings }
    var place = 0
    while place < actions.count {
      switch actions[place].phase {
      case .trying where actions[place].deadline <= now:
        orders.append(.abandon(actions[place].ticket))
        endings.append(end(place, .failed, at: now, settings, &orders))
        continue
      case .waiting(let attempt, let until) where until <= now:
        perform(place, attempt + 1, &orders)
      case .held, .trying, .waiting: break
      }
      place += 1
    }
    beginHeld(at: now, settings, &orders)
    return endings
  }

  private mutating func beginHeld(at now: Instant, _ settings: LoopSettings, _ orders: inout Outbox<Order>) {
    heldUntil = nil
    starts.removeAll { $0 + settings.rateWindow <= now }
    for place in actions.indices where actions[place].isHeld {
      guard starts.count < settings.rateLimit else {
        wait(until: starts[0] + settings.rateWindow)
        return
      }
      guard admits(actions[place].remedy, at: now) else { continue }
      actions[place].began = now
      actions[place].deadline = now + settings.actionLimit
      starts.append(now)
      let action = actions[place]
      orders.append(.report(.began(action.ticket, action.remedy, action.subject, for: action.incident)))
      perform(place, 1, &orders)
    }
  }

  private mutating func admits(_ remedy: Remedy, at now: Instant) -> Bool {
    guard let place = breakers.firstIndex(where: { $0.remedy == remedy }) else { return true }
    let isRunning = actions.contains { $0.remedy == remedy && !$0.isHeld }
    if breakers[place].admits(isRunning: isRunning, at: now) { return true }
    if case .open(let until) = breakers[place].state { wait(until: until) }
    return false
  }

  private mutating func wait(until moment: Instant) { heldUntil = min(heldUntil ?? moment, moment) }

  private mutating func perform(_ place: Int, _ attempt: UInt8, _ orders: inout Outbox<Order>) {
    actions[place].phase = .trying(attempt)
    let action = actions[place]
    orders.append(.perform(action.ticket, action.remedy, action.subject, attempt: Int(attempt)))
  }

  // MARK: Answers

  /// Handles the host's answer. Answers to anything but the current attempt are ignored. Returns the action if it has
  /// ended.
  public mutating func completed(
    _ ticket: Ticket, attempt: Int, _ outcome: ActionOutcome, at now: Instant, _ settings: LoopSettings,
    _ orders: inout Outbox<Order>
  ) -> Ending? {
    guard let place = actions.firstIndex(where: { $0.ticket == ticket }),
      case .trying(let current) = actions[place].phase, Int(current) == attempt
    else { return nil }
    let next = now + settings.retryWait * Int64(attempt)
    guard outcome == .failed, attempt < settings.tries, next < actions[place].deadline else {
      return end(place, outcome, at: now, settings, &orders)
    }
    actions[place].phase = .waiting(after: current, until: next)
    return nil
  }

  /// Cancels an action unless an attempt is in progress. Returns whether it was canceled.
  public mutating func cancel(_ ticket: Ticket, _ orders: inout Outbox<Order>) -> Bool {
    guard let place = actions.firstIndex(where: { $0.ticket == ticket }) else { return false }
    let action = actions[place]
    switch action.phase {
    case .trying: return false
    case .held: break
    case .waiting:
      orders.append(.report(.ended(ticket, action.remedy, action.subject, .failed, for: action.incident)))
    }
    actions.remove(at: place)
    if !actions.contains(where: \.isHeld) { heldUntil = nil }
    return true
  }

  /// Cancels all actions, including attempts in progress. The breakers do not count them.
  mutating func cancelAll(_ orders: inout Outbox<Order>) {
    for action in actions where !action.isHeld {
      orders.append(.report(.ended(action.ticket, action.remedy, action.subject, .failed, for: action.incident)))
    }
    actions = []
    heldUntil = nil
  }

  private mutating func end(
    _ place: Int, _ outcome: ActionOutcome, at now: Instant, _ settings: LoopSettings, _ orders: inout Outbox<Order>
  ) -> Ending {
    let action = actions.remove(at: place)
    let old = breakers.firstIndex { $0.remedy == action.remedy }
    var breaker = old.map { breakers.remove(at: $0) } ?? Breaker(action.remedy)
    breaker.ended(outcome, at: now, settings)
    if !breaker.isNew { breakers.append(breaker) }
    orders.append(.report(.ended(action.ticket, action.remedy, action.subject, outcome, for: action.incident)))
    return Ending(
      ticket: action.ticket, remedy: action.remedy, subject: action.subject, outcome: outcome, began: action.began)
  }
}
