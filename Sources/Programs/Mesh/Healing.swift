import FaultlineControlLoop
import FaultlineHealing
import FaultlineMembership
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// A node's self-healing state: its control loop, its coordinator group replica, the shared experience, and the
/// actions in progress.
package struct Healing: Sendable {
  let settings: HealingSettings
  /// The node's control loop.
  package internal(set) var loop: StandardLoop
  /// This node's coordinator group replica; nil if the node has never been a member. Boxed because it is large and few
  /// nodes need it.
  package internal(set) var coordinators: Boxed<CoordinatorGroup>?
  package internal(set) var experienceReplica: ExperienceReplica
  /// The control loop reports of the current step. Read by the checker and by tracing.
  package private(set) var reports: [Report] = []
  /// The coordinator group decisions that running actions are waiting for.
  var pendingDecisions: ContiguousArray<PendingDecision> = []
  /// The number of proposals that this node submitted to the coordinator group, including retries.
  var proposalCount: UInt64 = 0
  var restart = SelfRestart()
  /// The end of the slow-start period. A restarted node is throttled until then, because the load that killed its
  /// previous incarnation may still be present.
  var slowStartUntil: Instant?
  /// Neighbors that routes should avoid.
  var avoided: ContiguousArray<NodeID> = []
  /// The members that this node considers dead, sorted by ID.
  private(set) var dead: ContiguousArray<Death> = []
  /// The owners that did not respond to this node in its last cycle.
  var failedCalls: [FailedCalls] = []
  /// What all callers report. Empty unless this node leads the coordinator group.
  var callerView = CallerView()
  /// The number of times that this node started before.
  var restarts: UInt64 = 0
  var membersHaveChanged = false
  var registryHasChanged = false
  var loopEffects = Outbox<LoopEffect>()
  /// Runs the policy for this node's loop.
  var advisor = Advisor()
  /// The latest measurements for the policy, and the time at which they were taken.
  var situation = Situation()
  var measuredAt = Instant.zero
  /// The last time another process saturated this node's CPU while the node was in service.
  var stalledAt: Instant?
  /// The last time this node was busy or out of service. Used only by spare nodes, to decide when to scale down.
  var neededAt = Instant.zero
  /// Whether the node received a graceful shutdown notice.
  var isLeaving = false
  /// The outstanding CPU time for taking over keys, which is added to the next request's work.
  var handoverWork = Nanoseconds.zero

  struct Death: Hashable, Sendable {
    let node: NodeID
    /// The time from which the timeout for confirming the member's death is measured. It is set when the member is
    /// declared dead, and reset whenever the member responds.
    var since: Instant
    var isReported = false
  }

  struct PendingDecision: Hashable, Sendable {
    let ticket: Ticket
    let attempt: Int
    let decision: Registry.Decision
    /// The time at which the decision is first proposed to the coordinator group.
    let from: Instant
    /// The deadline for the coordinator group's decision. If it passes, the attempt fails and the loop may retry.
    let due: Instant
  }

  init(id: NodeID, settings: HealingSettings) {
    self.settings = settings
    loop = StandardLoop(id: id, settings: settings.sharedLoop)
    experienceReplica = ExperienceReplica(id: id, incarnation: 0)
  }

  /// The time at which this node became leader of the coordinator group; nil if it is not the leader.
  var leadsSince: Instant?

  // Outside of this type, an optional chain through `coordinators` copies the whole value.
  var hasReplica: Bool { coordinators != nil }
  var hasPendingCoordinatorActions: Bool { coordinators?.value.hasPendingActions ?? false }

  var hasRepairEvents: Bool { coordinators?.value.repair?.value.events.isEmpty == false }

  mutating func noteLeadership(at now: Instant) {
    let leads = coordinators?.value.decides ?? false
    if leads != (leadsSince != nil) { leadsSince = leads ? now : nil }
  }

  // MARK: The control loop

  mutating func start(incarnation: UInt32, at now: Instant) {
    experienceReplica = ExperienceReplica(id: loop.id, incarnation: incarnation)
    loop.start(at: now, &loopEffects)
  }

  /// Restores the record that an earlier incarnation wrote before it restarted itself.
  mutating func recall(_ restart: MeshRecord.Restart, _ context: inout StepContext) {
    self.restart.last = restart
    guard settings.loop.limit != nil else { return }
    for moment in restart.earlier + [restart.at] {
      loop.remember(.restart, at: context.monotonic - max(context.wall - moment, .zero))
    }
  }

  func isInForce(_ remediation: Remediation) -> Bool {
    loop.incidents.contains { $0.inForce.contains(remediation) }
  }

  mutating func turn(at now: Instant, _ context: LoopContext) { loop.cycle(at: now, context, &loopEffects) }

  mutating func note(_ report: Report, at wall: Instant) {
    reports.append(report)
    experienceReplica.learn(report, at: wall)
  }

  mutating func wake(at now: Instant, _ context: LoopContext) { loop.wake(at: now, context, &loopEffects) }

  mutating func complete(_ ticket: Ticket, _ attempt: Int, _ outcome: ActionOutcome, at now: Instant) {
    loop.completed(ticket, attempt: attempt, outcome, at: now, &loopEffects)
  }

  mutating func advised(_ advice: Advice, on incident: Incident.ID, at now: Instant, _ context: LoopContext) {
    loop.advised(advice, on: incident, at: now, context, &loopEffects)
  }

  mutating func take(_ question: Question, at now: Instant) { advisor.take(question, settings.loop, at: now) }

  mutating func answer(at now: Instant, draw: (UInt64) -> UInt64) -> [(question: Question, advice: Advice)] {
    advisor.answer(at: now, experienceReplica.experience, settings.loop, draw: draw)
  }

  mutating func take(_ observation: NodeObservation, at now: Instant) {
    advisor.take(observation, settings.loop, at: now)
  }

  /// Runs the policy on the observations that are due, and passes its decisions to this node's control loop.
  mutating func decide(at now: Instant, _ context: LoopContext, draw: (UInt64) -> UInt64) {
    for answer in advisor.decide(at: now, context.experience, settings.loop, draw: draw) {
      loop.decided(answer.decision, at: now, context, &loopEffects)
    }
  }

  // MARK: Pending decisions

  /// Fails the actions whose decisions have not been made in time.
  mutating func expireDecisions(at now: Instant) {
    for each in pendingDecisions where each.due <= now { complete(each.ticket, each.attempt, .failed, at: now) }
    pendingDecisions.removeAll { $0.due <= now }
  }

  mutating func completeDecisions(appliedIn registry: Registry, at now: Instant) {
    for each in pendingDecisions where registry.isApplied(each.decision) {
      complete(each.ticket, each.attempt, .done, at: now)
    }
    pendingDecisions.removeAll { registry.isApplied($0.decision) }
  }

  // MARK: Dead members

  /// Reports dead and recovered members to the control loop. A death is reported only after liveness checks go
  /// unanswered for `refutationTimeout`, because a node that reconnects after a partition gossips false deaths.
  mutating func observeMembers(
    _ deviations: ContiguousArray<Membership.Update>, refutationTimeout: Nanoseconds, at now: Instant
  ) {
    let before = dead
    let nodes = deviations.lazy.filter { $0.status == .dead }.map(\.node)
    guard !before.isEmpty || !nodes.isEmpty else { return }
    var dead: ContiguousArray<Death> = []
    for node in nodes {
      var death = before.first { $0.node == node } ?? Death(node: node, since: now)
      if !death.isReported, now - death.since >= refutationTimeout {
        death.isReported = true
        loop.observe(Sample(Series(.liveness, node), 0, at: now))
      }
      dead.append(death)
    }
    for death in before where death.isReported && !dead.contains(where: { $0.node == death.node }) {
      loop.observe(Sample(Series(.liveness, death.node), 1, at: now))
    }
    self.dead = dead
  }

  /// Stops tracking dead members. Called when this node is not responsible for remediating them.
  mutating func forgetMembers(at now: Instant) {
    guard !dead.isEmpty else { return }
    for death in dead where death.isReported {
      loop.observe(Sample(Series(.liveness, death.node), 1, at: now))
    }
    dead.removeAll()
  }

  /// Whether this node is sending liveness checks to confirm that some members are really dead.
  var isConfirmingDeaths: Bool { dead.contains { !$0.isReported } }

  /// Records a response to a liveness check. For a member that is considered dead, it restarts the timeout for
  /// confirming the death.
  mutating func hear(from node: NodeID, at now: Instant) {
    callerView.recordAnsweredCheck(by: node)
    if let index = dead.firstIndex(where: { $0.node == node && !$0.isReported }) { dead[index].since = now }
  }

  // MARK: Steps

  mutating func beginStep(_ context: borrowing StepContext) {
    if context.telemetry { coordinators?.value.trace.beginStep(context) }
    if !reports.isEmpty { reports.removeAll(keepingCapacity: true) }
    if hasRepairEvents { coordinators?.value.repair?.value.events = [] }
  }

  func details(isCoordinator: Bool) -> [(name: StaticText, value: Detail)] {
    [
      ("mode", "\(loop.mode)"),
      (
        "incidents",
        .text(loop.incidents.map { "\($0.cause.summary) of \($0.subject.name)" }.joined(separator: ", "))
      ),
      (
        "coordinator",
        (isCoordinator ? coordinators : nil).map {
          $0.value.decides ? .word("decides") : .text("\($0.value.raft.role)")
        }
          ?? .word("no member")
      ),
      ("experience", .number(UInt64(experienceReplica.sharedExperience.known.entries.reduce(0) { $0 + $1.count }))),
    ]
  }
}
