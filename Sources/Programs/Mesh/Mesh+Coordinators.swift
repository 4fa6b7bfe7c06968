import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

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
