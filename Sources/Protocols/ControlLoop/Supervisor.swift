import FaultlinePrimitives

/// Analyzes, plans and verifies for many nodes, which only measure and carry out its directives through their `LoopAgent`. This is the
/// master/slave pattern of Weyns et al., "On patterns for decentralized control in self-adaptive systems", 2013.
///
/// It keeps the readings and incidents of each node in a `ControlLoop`, and has one `Advisor` for all of them, which therefore sees
/// storms. A pure state machine: the host calls `wake` at `nextWake`. Messages may be lost, repeated and reordered.
public struct Supervisor: Sendable {
  public enum Output: Hashable, Sendable {
    case send(Directive, to: NodeID)
    case report(Report, of: NodeID)
  }

  /// The time after which a directive is sent again, if the node has not confirmed it or an outcome is missing.
  static let resendTime = Nanoseconds.seconds(1)

  private struct Member: Sendable {
    var loop: StandardLoop
    /// The latest status, and when it arrived.
    var status: NodeStatus
    var heardAt: Instant
    var directive: Directive
    var resendAt: Instant?
    /// When the node's incidents are withdrawn unless a status arrives; nil if there is nothing to withdraw or to send.
    var givesUpAt: Instant?

    /// Whether a status is overdue. The loop then stands still, because the node may have another supervisor by now.
    func isSilent(at time: Instant) -> Bool { time - heardAt > loop.interval + Supervisor.resendTime }

    var loopWake: Instant? { loop.nextWake.flatMap { isSilent(at: $0) ? nil : $0 } }
    var nextWake: Instant? { [loopWake, resendAt, givesUpAt].compactMap { $0 }.min() }
  }

  private let incarnation: UInt32
  private let settings: Boxed<LoopSettings>
  /// The nodes that have sent a status, ascending.
  private var members: ContiguousArray<Member> = []
  private var advisor = Advisor()
  private var orders = Outbox<Order>()
  /// Never too late, but possibly too early.
  public private(set) var nextWake: Instant?

  public init(incarnation: UInt32, settings: Boxed<LoopSettings>) {
    self.incarnation = incarnation
    self.settings = settings
  }

  /// The open incidents of all nodes.
  public var incidents: [Incident] { members.flatMap(\.loop.incidents) }

  /// The first error of the policy.
  public var policyFailure: String? { advisor.failure }

  /// nil if the node has never sent a status.
  public func loop(of node: NodeID) -> StandardLoop? {
    let place = place(of: node)
    return place < members.count && members[place].loop.id == node ? members[place].loop : nil
  }

  private func place(of node: NodeID) -> Int { members.indices.partitioningIndex { members[$0].loop.id >= node } }

  // MARK: Events

  /// Runs a cycle for the node. A status that is not newer than the last one is ignored.
  public mutating func receive(
    _ status: NodeStatus, from node: NodeID, _ experience: Experience, at now: Instant,
    _ outputs: inout Outbox<Output>
  ) {
    let place = place(of: node)
    if place == members.count || members[place].loop.id != node {
      let loop = StandardLoop(id: node, settings: settings)
      members.insert(
        Member(loop: loop, status: status, heardAt: now, directive: Directive(interval: loop.interval)), at: place)
    } else if status.stamp <= members[place].status.stamp {
      return
    }
    let last = exchange(&members[place].status, with: status)
    let hasRestarted = status.session.incarnation != last.session.incarnation
    members[place].heardAt = now
    if status.version < last.version {
      // A restarted node does not know at first that it is out of service.
      members[place].status.version = last.version
      members[place].status.context.isOutOfService = last.context.isOutOfService
    }
    if status.session != last.session, !hasRestarted {
      // The node has had another supervisor meanwhile, so the incidents are out of date.
      members[place].loop.withdraw(at: now, &orders)
    }
    for action in members[place].directive.actions where action.outcome == nil {
      // A node cannot report its own restart. Its new incarnation is the evidence.
      let isRestart = hasRestarted && action.remedy == .restart && action.subject == node
      let told = status.applied?.incarnation == incarnation ? status.actions.first(where: action.isSame) : nil
      guard let outcome = isRestart ? .done : told?.outcome else { continue }
      members[place].loop.completed(action.ticket, attempt: Int(action.attempt), outcome, at: now, &orders)
    }
    if let limit = settings.value.limit {
      // The node also knows the restarts that other supervisors have ordered, and those that took too long to be confirmed.
      members[place].loop.planner.count(restarts: status.restarts.map { now - $0 }, of: node, limit)
    }
    members[place].loop.observe(status, at: now)
    members[place].loop.cycle(at: now, context(place, experience), &orders)
    direct(place, at: now, &outputs)
  }

  /// Does what is due. A call at any other time is harmless.
  ///
  /// - Parameter draw: returns a random number below its argument.
  public mutating func wake(
    at now: Instant, _ experience: Experience, draw: (UInt64) -> UInt64, _ outputs: inout Outbox<Output>
  ) {
    for (question, advice) in advisor.answer(at: now, experience, settings.value, draw: draw) {
      let place = place(of: question.asker)
      guard !members[place].isSilent(at: now) else { continue }
      members[place].loop.advised(
        advice, on: question.incident, question: question.number, at: now, context(place, experience), &orders)
      direct(place, at: now, &outputs)
    }
    for (node, decision) in advisor.decide(at: now, experience, settings.value, draw: draw) {
      let place = place(of: node)
      guard !members[place].isSilent(at: now) else { continue }
      members[place].loop.decided(decision, at: now, context(place, experience), &orders)
      direct(place, at: now, &outputs)
    }
    for place in members.indices where members[place].nextWake.map({ $0 <= now }) == true {
      if let due = members[place].givesUpAt, due <= now {
        members[place].loop.withdraw(at: now, &orders)
      } else if let due = members[place].loopWake, due <= now {
        members[place].loop.wake(at: now, context(place, experience), &orders)
      }
      direct(place, at: now, &outputs)
    }
    nextWake = (members.compactMap(\.nextWake) + [advisor.nextWake].compactMap { $0 }).min()
  }

  private func context(_ place: Int, _ experience: Experience) -> LoopContext {
    var context = members[place].status.context
    context.experience = experience
    return context
  }

  // MARK: Directives

  /// Turns the loop's orders into the node's directive, and sends it if it is new or due again.
  private mutating func direct(_ place: Int, at now: Instant, _ outputs: inout Outbox<Output>) {
    var member = members[place]
    var directive = member.directive
    while let order = orders.popFirst() { apply(order, of: member, to: &directive.actions, at: now, &outputs) }
    directive.stamp.incarnation = incarnation
    (directive.session, directive.interval) = (member.status.session, member.loop.interval)
    if directive != member.directive {
      directive.stamp.number &+= 1
      (member.directive, member.resendAt) = (directive, now)
    }
    // The supervisor gives up a silent node at this time. It waits at least as long as an action may take, because a restart is silent.
    let end = member.heardAt + max(settings.value.staleAfter(member.loop.mode), settings.value.actionLimit)
    let isSettled = member.status.applied == directive.stamp && directive.actions.allSatisfy { $0.outcome != nil }
    if isSettled || (now >= end && member.loop.isQuiet) {
      member.resendAt = nil
    } else if member.resendAt ?? now <= now {
      outputs.append(.send(directive, to: member.loop.id))
      member.resendAt = now + Self.resendTime
    }
    member.givesUpAt = member.resendAt == nil && member.loop.isQuiet ? nil : end
    members[place] = member
    nextWake = [nextWake, member.nextWake, advisor.nextWake].compactMap { $0 }.min()
  }

  private mutating func apply(
    _ order: Order, of member: Member, to actions: inout [Directive.Action], at now: Instant,
    _ outputs: inout Outbox<Output>
  ) {
    switch order {
    case .perform(let ticket, let remedy, let subject, let attempt):
      guard let cause = member.loop.cause(of: ticket) else { return }
      actions.removeAll { $0.ticket == ticket }
      actions.append(Directive.Action(ticket, attempt: UInt8(clamping: attempt), remedy, subject, against: cause))
    case .revoke(let remedy, let subject):
      actions.removeAll { $0.remedy == remedy && $0.subject == subject && $0.isInForce }
    case .ask(let question):
      advisor.take(
        member.loop.question(question, in: member.status.situation ?? Situation()), settings.value, at: now)
    case .consult(var observation):
      observation.situation = member.status.situation ?? Situation()
      advisor.take(observation, settings.value, at: now)
    case .report(let report):
      if case .ended(let ticket, _, _, let outcome, _) = report,
        let place = actions.firstIndex(where: { $0.ticket == ticket })
      {
        actions[place].outcome = outcome
        if !actions[place].isInForce { actions.remove(at: place) }
      }
      outputs.append(.report(report, of: member.loop.id))
    // The report that the action has ended follows.
    case .abandon: break
    // `loopWake` takes the place of the timer.
    case .setTimer: break
    }
  }
}

extension ControlLoop {
  /// Records the measurements of a status, as of the time of its arrival.
  fileprivate mutating func observe(_ status: NodeStatus, at now: Instant) {
    for series in status.forgotten { forget(series) }
    for sample in status.samples { observe(Sample(sample.series, sample.value, at: now)) }
    for series in monitor.readings.map(\.series) where series.metric.isCondition && !status.failing.contains(series)
    {
      forget(series)
    }
    for series in status.failing { observe(Sample(series, 0, at: now)) }
  }
}
