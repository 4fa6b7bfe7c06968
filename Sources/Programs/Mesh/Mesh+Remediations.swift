import FaultlineControlLoop
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// Executes the effects of the control loop.
extension Mesh {
  mutating func execute(_ effect: LoopEffect, _ context: inout StepContext, _ effects: inout Effects<Mesh>) {
    switch effect {
    case .perform(let ticket, let remediation, let subject, let attempt):
      perform(remediation, on: subject, ticket, attempt, &context, &effects)
    case .revoke(.throttle, _): serving.release()
    case .revoke(.reroute, let neighbor):
      healing.avoided.removeAll { $0 == neighbor }
      updateLinkCosts(&effects)
    case .revoke(let remediation, let subject): dependencies?.value.set(remediation, on: subject, to: false)
    case .ask(let question):
      healing.take(healing.loop.question(question, in: situation), at: context.monotonic)
      setAdvisorTimer(at: context.monotonic, &effects)
    case .consult(let observation): consult(observation, at: context.monotonic, &effects)
    case .abandon(let ticket):
      healing.pendingDecisions.removeAll { $0.ticket == ticket }
      healing.restart.abandon(ticket)
    case .setTimer(let length): effects.append(.setTimer(Self.loopTimer, after: length))
    case .report(let report):
      healing.note(report, at: context.wall)
      if trace.isOn { traceIncident(report, at: context.monotonic, &effects) }
    }
  }

  private mutating func perform(
    _ remediation: Remediation, on subject: NodeID, _ ticket: Ticket, _ attempt: Int, _ context: inout StepContext,
    _ effects: inout Effects<Mesh>
  ) {
    let now = context.monotonic
    func isDone(_ node: inout Mesh) { node.healing.complete(ticket, attempt, .done, at: now) }
    switch remediation {
    case .throttle:
      serving.throttle()
      isDone(&self)
    case .reroute:
      if !healing.avoided.contains(subject) { healing.avoided.append(subject) }
      updateLinkCosts(&effects)
      isDone(&self)
    case .failover where subject != id:
      // Fences the node by restarting it first: a node that only hangs might otherwise keep serving requests. The
      // restart also speeds up its recovery.
      effects.append(.restart(Endpoint(subject)))
      decide(Registry.Decision(subject, .drained), ticket, attempt, now, &effects)
    case .failover: decide(Registry.Decision(subject, .drained), ticket, attempt, now, &effects)
    case .quarantine: decide(Registry.Decision(subject, .quarantined), ticket, attempt, now, &effects)
    case .release where registry[subject] == .spare, .scaleDown where !healing.settings.spares.contains(id):
      healing.complete(ticket, attempt, .refused, at: now)
    case .release: decide(Registry.Decision(subject, .serving), ticket, attempt, now, &effects)
    case .scaleUp:
      // Nodes that are overloaded at the same time take different spares.
      let spares = registry[id] == .spare ? [id] : freeSpares
      guard !spares.isEmpty else { return healing.complete(ticket, attempt, .refused, at: now) }
      decide(Registry.Decision(spares[id.index % spares.count], .serving), ticket, attempt, now, &effects)
    case .scaleDown: decide(Registry.Decision(id, .spare), ticket, attempt, now, &effects)
    case .clearCache:
      clearCache(&effects)
      isDone(&self)
    case .degrade, .reweight:
      guard remediation == .degrade || dependencies?.value.hasUpstream(besides: subject) == true else {
        return healing.complete(ticket, attempt, .refused, at: now)
      }
      dependencies?.value.set(remediation, on: subject, to: true)
      isDone(&self)
    case .restart where subject != id:
      effects.append(.restart(Endpoint(subject)))
      isDone(&self)
    case .restart:
      guard let cause = healing.loop.cause(of: ticket), !healing.restart.isSuppressed(for: cause, at: context.wall)
      else {
        return healing.complete(ticket, attempt, .refused, at: now)
      }
      healing.restart.begin(ticket, attempt, for: cause, at: now)
      decide(Registry.Decision(id, .quarantined), nil, attempt, now, &effects)
    default: preconditionFailure("a mesh has no remediation \(remediation)")
    }
  }

  /// Proposes a decision to the coordinator group. If the registry already reflects the decision, immediately
  /// completes the waiting action instead.
  ///
  /// - Parameter ticket: the action that waits for the decision; nil if the decision prepares a self-initiated
  ///   restart.
  private mutating func decide(
    _ decision: Registry.Decision, _ ticket: Ticket?, _ attempt: Int, _ now: Instant, _ effects: inout Effects<Mesh>
  ) {
    guard registry.isApplied(decision) else { return requestDecision(decision, ticket, attempt, now, &effects) }
    if let ticket { healing.complete(ticket, attempt, .done, at: now) }
  }

  // MARK: The node's own restart

  /// Advances a pending restart. Waits until the node is quarantined and has finished its requests, or until the
  /// restart deadline passes. Then writes the reason for the restart to disk, after which the node exits.
  mutating func prepareRestart(_ context: inout StepContext, _ effects: inout Effects<Mesh>) {
    guard let restart = healing.restart.pending, restart.write == nil else { return }
    let isQuarantined = registry[id] == .quarantined
    let isIdle = serving.jobs.isEmpty && pendingRequests.isEmpty
    guard healing.restart.advance(isQuarantined: isQuarantined, isIdle: isIdle, at: context.monotonic) else {
      return
    }
    writes += 1
    let token = WriteToken(writes)
    let limit = healing.settings.loop.limit
    let record = healing.restart.beginWrite(token, limit: limit, at: context.wall)
    effects.append(.replace(MeshRecord.restartFile, with: .restart(record)))
    effects.append(.sync(token, directory: true))
  }

  // MARK: The policy

  private mutating func consult(_ observation: NodeObservation, at now: Instant, _ effects: inout Effects<Mesh>) {
    var observation = observation
    observation.situation = situation
    observation.failedCalls = healing.failedCalls
    healing.take(observation, at: now)
    setAdvisorTimer(at: now, &effects)
  }

  mutating func answerQuestions(_ context: inout StepContext, _ effects: inout Effects<Mesh>) {
    let now = context.monotonic
    let answers = healing.answer(at: now) { context.choose(.meshExploration, slot: 7, below: $0) }
    for (question, advice) in answers {
      healing.advised(advice, on: question.incident, at: now, loopContext(at: now))
    }
    healing.decide(at: now, loopContext(at: now)) { context.choose(.meshExploration, slot: 7, below: $0) }
    setAdvisorTimer(at: now, &effects)
  }

  private func setAdvisorTimer(at now: Instant, _ effects: inout Effects<Mesh>) {
    guard let next = healing.advisor.nextWake else { return }
    effects.append(.setTimer(Self.advisorTimer, after: max(next - now, .zero)))
  }
}

// MARK: - The coordinator group

/// Runs the node's replica of the coordinator group. Any node can become a coordinator.
extension Mesh {
  private static let coordinatorBit: UInt8 = 4

  public static let tags = [
    Tag("leader", bit: Role.leader.rawValue), Tag("follower", bit: Role.follower.rawValue),
    Tag("candidate", bit: Role.candidate.rawValue), Tag("pre-candidate", bit: Role.preCandidate.rawValue),
    Tag("coordinator", bit: coordinatorBit),
  ]

  /// The voters of the coordinator group, as far as this node knows.
  ///
  /// - Precondition: `heals`.
  package var coordinators: [NodeID] {
    registry.coordinators.isEmpty ? healing.settings.coordinators : registry.coordinators
  }

  /// Whether this node is a voter of the coordinator group.
  package var isCoordinator: Bool { status.has(Self.coordinatorBit) }

  mutating func startReplica(_ disk: Recovered<MeshRecord>, _ context: inout StepContext) {
    var group = CoordinatorGroup(id: id, settings: healing.settings, nodes: settings.value.topology.nodes)
    group.trace.beginStep(context)
    group.start(disk, at: context.monotonic)
    healing.coordinators = Boxed(group)
  }

  mutating func receive(
    _ message: CoordinatorMessage, fromCoordinator sender: NodeID, _ context: inout StepContext,
    _ effects: inout Effects<Mesh>
  ) {
    if !healing.hasReplica {
      startReplica(Recovered(files: [StoredFile<MeshRecord>](), restarts: healing.restarts), &context)
    }
    healing.coordinators?.value.receive(message, from: sender, at: context.monotonic, &effects)
  }

  mutating func coordinatorTimerFired(_ timer: TimerID, at now: Instant, _ effects: inout Effects<Mesh>) {
    // The replica is taken out, so that it can change while the routes are queried.
    guard var group = healing.coordinators.take() else { return }
    defer { healing.coordinators = group }
    group.value.timerFired(timer, given: registry, at: now, &effects)
    guard group.value.isVoter(given: registry) else {
      group.value.repair?.value.withdraw(at: now)
      return
    }
    guard let due = group.value.repair?.value.nextCycle, now >= due else { return }
    let raft = group.value.raft
    let unfit =
      registry.deviations.filter { $0.serviceState != .spare }.map(\.node)
      + members.deviations.filter { $0.status != .alive }.map(\.node)
    group.value.repair?.value.cycle(raft, at: now, unfit: unfit) { routes.nextHop(to: $0) != nil }
  }

  mutating func executeCoordinatorActions(_ context: inout StepContext, _ effects: inout Effects<Mesh>) {
    guard healing.hasReplica else { return }
    var count = writes
    guard let outgoing = healing.coordinators?.value.execute(writes: &count, &context, &effects) else { return }
    writes = count
    for queued in outgoing { send(.coordinators(queued.message), to: queued.to, under: queued.span, &effects) }
    if let decided = healing.coordinators?.value.registry, decided.version > registry.version {
      adopt(decided, from: nil, &effects)
    }
    updateStatus()
  }

  private mutating func updateStatus() {
    guard let group = healing.coordinators else { return }
    let tags: UInt32 = 1 << group.value.raft.role.rawValue | 1 << Self.coordinatorBit
    status = Status(tags: group.value.isVoter(given: registry) ? tags : 0, epoch: group.value.raft.term)
  }
}
