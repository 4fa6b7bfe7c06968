import FaultlinePrimitives

/// Runs the Analyze, Plan and Verify phases for many nodes. The nodes only take measurements and execute directives
/// through their `LoopAgent`. This is the master/slave pattern of Weyns et al., "On patterns for decentralized
/// control in self-adaptive systems", 2013.
///
/// The supervisor keeps one `ControlLoop` per node and a single shared `Advisor`, which can therefore detect
/// storms. A pure state machine: the caller must call `wake` at `nextWake`. Messages may be lost, duplicated and
/// reordered.
public struct Supervisor: Sendable {
  public enum Output: Hashable, Sendable {
    case send(Directive, to: NodeID)
    case report(Report, of: NodeID)
  }

  /// The interval at which a directive is resent until it is acknowledged and the outcomes of its actions are
  /// known.
  static let resendTime = Nanoseconds.seconds(1)

  private struct Member: Sendable {
    var loop: StandardLoop
    /// The node's latest status report and its arrival time.
    var status: NodeStatus
    var lastStatusAt: Instant
    var directive: Directive
    var resendAt: Instant?
    /// The deadline for the node's next status report. If the node misses it, the supervisor withdraws the node's
    /// incidents. The value is nil if there is nothing to withdraw or resend.
    var withdrawalDeadline: Instant?

    /// Returns whether the node's status report is overdue. The node's loop is paused in that case, because the
    /// node may have switched supervisors.
    func isSilent(at time: Instant) -> Bool { time - lastStatusAt > loop.interval + Supervisor.resendTime }

    var loopWake: Instant? { loop.nextWake.flatMap { isSilent(at: $0) ? nil : $0 } }
    var nextWake: Instant? { [loopWake, resendAt, withdrawalDeadline].compactMap { $0 }.min() }
  }

  private let incarnation: UInt32
  private let settings: Boxed<LoopSettings>
  /// The nodes that have sent a status report, sorted by ID.
  private var members: ContiguousArray<Member> = []
  private var advisor = Advisor()
  private var effects = Outbox<LoopEffect>()
  /// The time at which `wake` must be called next. May be earlier than necessary, but never later.
  public private(set) var nextWake: Instant?

  public init(incarnation: UInt32, settings: Boxed<LoopSettings>) {
    self.incarnation = incarnation
    self.settings = settings
  }

  /// The open incidents of all nodes.
  public var incidents: [Incident] { members.flatMap(\.loop.incidents) }

  /// The first error that the policy threw.
  public var policyFailure: String? { advisor.failure }

  /// Returns the control loop for `node`, or nil if the node never sent a status report.
  public func loop(of node: NodeID) -> StandardLoop? {
    let index = index(of: node)
    return index < members.count && members[index].loop.id == node ? members[index].loop : nil
  }

  private func index(of node: NodeID) -> Int { members.indices.partitioningIndex { members[$0].loop.id >= node } }

  // MARK: Events

  /// Handles a node's status report by running one cycle of its loop. Stale and duplicate reports are ignored.
  public mutating func receive(
    _ status: NodeStatus, from node: NodeID, _ experience: Experience, at now: Instant,
    _ outputs: inout Outbox<Output>
  ) {
    let index = index(of: node)
    if index == members.count || members[index].loop.id != node {
      let loop = StandardLoop(id: node, settings: settings)
      members.insert(
        Member(loop: loop, status: status, lastStatusAt: now, directive: Directive(interval: loop.interval)),
        at: index)
    } else if status.stamp <= members[index].status.stamp {
      return
    }
    let last = exchange(&members[index].status, with: status)
    let hasRestarted = status.session.incarnation != last.session.incarnation
    members[index].lastStatusAt = now
    if status.version < last.version {
      // A restarted node does not initially know that it is out of service.
      members[index].status.version = last.version
      members[index].status.context.isOutOfService = last.context.isOutOfService
    }
    if status.session != last.session, !hasRestarted {
      // The node used another supervisor in the meantime, so the incidents are stale.
      members[index].loop.withdraw(at: now, &effects)
    }
    for action in members[index].directive.actions where action.outcome == nil {
      // A node cannot report its own restart, so a new incarnation counts as completion.
      let isRestart = hasRestarted && action.remedy == .restart && action.subject == node
      let reported = status.applied?.incarnation == incarnation ? status.actions.first(where: action.isSame) : nil
      guard let outcome = isRestart ? .done : reported?.outcome else { continue }
      members[index].loop.completed(action.ticket, attempt: Int(action.attempt), outcome, at: now, &effects)
    }
    if let limit = settings.value.limit {
      // The node's list also includes restarts requested by other supervisors and restarts whose confirmation timed
      // out.
      members[index].loop.planner.count(restarts: status.restarts.map { now - $0 }, of: node, limit)
    }
    members[index].loop.observe(status, at: now)
    members[index].loop.cycle(at: now, context(index, experience), &effects)
    direct(index, at: now, &outputs)
  }

  /// Processes all policy decisions, timeouts and retransmissions that are due. Spurious calls are harmless.
  ///
  /// - Parameter draw: returns a random number below its argument.
  public mutating func wake(
    at now: Instant, _ experience: Experience, draw: (UInt64) -> UInt64, _ outputs: inout Outbox<Output>
  ) {
    for (question, advice) in advisor.answer(at: now, experience, settings.value, draw: draw) {
      let index = index(of: question.asker)
      guard !members[index].isSilent(at: now) else { continue }
      members[index].loop.advised(
        advice, on: question.incident, question: question.number, at: now, context(index, experience), &effects)
      direct(index, at: now, &outputs)
    }
    for (node, decision) in advisor.decide(at: now, experience, settings.value, draw: draw) {
      let index = index(of: node)
      guard !members[index].isSilent(at: now) else { continue }
      members[index].loop.decided(decision, at: now, context(index, experience), &effects)
      direct(index, at: now, &outputs)
    }
    for index in members.indices where members[index].nextWake.map({ $0 <= now }) == true {
      if let due = members[index].withdrawalDeadline, due <= now {
        members[index].loop.withdraw(at: now, &effects)
      } else if let due = members[index].loopWake, due <= now {
        members[index].loop.wake(at: now, context(index, experience), &effects)
      }
      direct(index, at: now, &outputs)
    }
    nextWake = (members.compactMap(\.nextWake) + [advisor.nextWake].compactMap { $0 }).min()
  }

  private func context(_ index: Int, _ experience: Experience) -> LoopContext {
    var context = members[index].status.context
    context.experience = experience
    return context
  }

  // MARK: Directives

  /// Applies the loop's effects to the node's directive, and sends the directive if it changed or a retransmission
  /// is due.
  private mutating func direct(_ index: Int, at now: Instant, _ outputs: inout Outbox<Output>) {
    var member = members[index]
    var directive = member.directive
    while let effect = effects.popFirst() { apply(effect, of: member, to: &directive.actions, at: now, &outputs) }
    directive.stamp.incarnation = incarnation
    directive.session = member.status.session
    directive.interval = member.loop.interval
    if directive != member.directive {
      directive.stamp.number &+= 1
      member.directive = directive
      member.resendAt = now
    }
    // The deadline for an unresponsive node. Allows at least the action timeout, because a restarting node sends
    // nothing.
    let end = member.lastStatusAt + max(settings.value.staleAfter(member.loop.mode), settings.value.actionLimit)
    let isSettled = member.status.applied == directive.stamp && directive.actions.allSatisfy { $0.outcome != nil }
    if isSettled || (now >= end && member.loop.isQuiet) {
      member.resendAt = nil
    } else if member.resendAt ?? now <= now {
      outputs.append(.send(directive, to: member.loop.id))
      member.resendAt = now + Self.resendTime
    }
    member.withdrawalDeadline = member.resendAt == nil && member.loop.isQuiet ? nil : end
    members[index] = member
    nextWake = [nextWake, member.nextWake, advisor.nextWake].compactMap { $0 }.min()
  }

  private mutating func apply(
    _ effect: LoopEffect, of member: Member, to actions: inout [Directive.Action], at now: Instant,
    _ outputs: inout Outbox<Output>
  ) {
    switch effect {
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
        let index = actions.firstIndex(where: { $0.ticket == ticket })
      {
        actions[index].outcome = outcome
        if !actions[index].isInForce { actions.remove(at: index) }
      }
      outputs.append(.report(report, of: member.loop.id))
    // An `ended` report follows and removes the action.
    case .abandon: break
    // `loopWake` replaces the timer.
    case .setTimer: break
    }
  }
}

extension ControlLoop {
  /// Records the measurements in a status report, timestamped with its arrival time.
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
