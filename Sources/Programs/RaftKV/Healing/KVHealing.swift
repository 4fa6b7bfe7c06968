import FaultlineControlLoop
import FaultlineHealing
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft

/// The MAPE-K side of a key-value server: its probes, its control loop, and its replica of the shared experience.
///
/// Every member monitors the cluster, and the leader acts. A spare only responds to probes.
package struct KVHealing: Sendable {
  /// The cycle timer, which follows the three `RaftHost` timers.
  static let timer = TimerID(3)
  /// How long a rebuild waits for members that do not respond, in cycles.
  private static let rebuildPatience = 3

  /// A rebuild that waits until every member has the log up to `index`.
  private struct Rebuild: Sendable {
    let subject: NodeID
    let incarnation: UInt64
    let term: Term
    let index: LogIndex
    var blockedCycles = 0
  }

  package private(set) var healer: ClusterHealer
  /// The healer's outputs in the current step, for checkers and telemetry.
  package var events: [HealerOutput] = []
  package private(set) var experience: ExperienceReplica
  private var probes: MemberProbes
  private var rebuild: Rebuild?
  private var isCycling = false
  /// The term of the last cycle.
  private var term: Term = 0
  /// The commit index of a leader whose configuration did not include this server.
  private var removedAt: LogIndex = 0

  init(id: NodeID, settings: Boxed<ClusterHealingSettings>, restarts: UInt64, at now: Instant) {
    let incarnation = UInt32(truncatingIfNeeded: restarts)
    healer = ClusterHealer(id: id, settings: settings)
    probes = MemberProbes(id: id, incarnation: incarnation, at: now)
    experience = ExperienceReplica(id: id, incarnation: incarnation, system: settings.value.loop.system)
  }

  private var nodes: Int { healer.settings.value.loop.nodes }

  /// Returns whether this server is a member. Raft does not tell a server that it was removed.
  package func isMember(_ raft: Raft) -> Bool { raft.members.contains(raft.id) && raft.log.lastIndex >= removedAt }

  /// Starts the cycles if this server is a member. The random phase keeps the members from probing at the same time.
  mutating func start(_ raft: Raft, _ context: inout StepContext, _ effects: inout Effects<RaftKV>) {
    guard !isCycling, isMember(raft) else { return }
    isCycling = true
    let phase = context.choose(.healing, slot: 2, below: UInt64(healer.settings.value.interval.count))
    effects.append(.setTimer(Self.timer, after: Nanoseconds(Int64(phase))))
  }

  // MARK: Monitor

  mutating func cycle(
    _ raft: Raft, syncTime: Nanoseconds, _ context: inout StepContext, _ effects: inout Effects<RaftKV>
  ) {
    let now = context.monotonic
    guard isMember(raft) else {
      isCycling = false
      probes.own[.syncTime] = 0
      return healer.withdraw(at: now)
    }
    // A decision that this server proposed in an earlier term may have been overwritten.
    if exchange(&term, with: raft.term) != raft.term, raft.role == .leader { healer.finished(.failed, at: now) }
    probes.own[.syncTime] = syncTime.seconds
    probes.beginCycle(raft.configuration, at: now)
    measure(raft, &effects)
    continueRebuild(raft, at: now, &effects)
    let view = raft.view(nodes: nodes, spares: probes.spares, observe: probes.member)
    healer.cycle(view, decides: raft.decides, at: now) { context.choose(.healing, slot: 2, below: $0) }

    probes.chooseSpares(raft.role == .leader ? healer.view : nil, nodesByZone: healer.settings.value.nodesByZone)
    let probe = KVMessage(.probe(sentAt: now, probes.observations))
    let peers = peers(raft)
    for node in peers + probes.spares {
      probes.sentProbe(to: node)
      effects.send(probe, to: Endpoint(node))
    }
    for node in peers where healer.view[node]?.isReachable == true {
      if let parcel = experience.parcel(for: node) {
        effects.send(KVMessage(.experience(parcel.content)), to: Endpoint(node))
      }
    }
    effects.append(.setTimer(Self.timer, after: healer.settings.value.interval))
  }

  private func peers(_ raft: Raft) -> [NodeID] { raft.members.filter { $0 != raft.id && $0.index < nodes } }

  /// Publishes this server's report, and requests the resource usage for the next one.
  @discardableResult
  private mutating func measure(_ raft: Raft, _ effects: inout Effects<RaftKV>) -> Observations {
    effects.append(.readResources)
    probes.own[.dataLoss] = Double(raft.state.lost.rawValue)
    return probes.publish()
  }

  mutating func record(_ reading: ResourceReading) {
    probes.own[.foreignCPU] = Double(reading.busy - min(reading.own, reading.busy)) / 1e6
  }

  /// Tells the other members about a failed write, which this server cannot record on its disk.
  func reportWriteFailure(_ raft: Raft, _ effects: inout Effects<RaftKV>) {
    for node in peers(raft) { effects.send(KVMessage(.writeFailed), to: Endpoint(node)) }
  }

  mutating func receive(
    _ message: HealingMessage, from sender: Endpoint, _ raft: inout Raft, _ actions: inout Outbox<Action>,
    _ context: inout StepContext, _ effects: inout Effects<RaftKV>
  ) {
    let now = context.monotonic
    if case .listVoters = message.content, isMember(raft) { sendVoters(raft, to: sender, &effects) }
    guard sender.host.index < nodes else { return }
    switch message.content {
    case .probe(let sentAt, let observations):
      probes.merge(observations)
      if !isCycling { start(raft, &context, &effects) }
      let report = isCycling ? Observations() : measure(raft, &effects)
      effects.send(KVMessage(.probeReply(sentAt: sentAt, report)), to: sender)
      if !raft.members.contains(sender.host), isMember(raft) { sendVoters(raft, to: sender, &effects) }
    case .probeReply(let sentAt, let observations):
      probes.merge(observations)
      probes.receivedReply(from: sender.host, sentAt: sentAt, at: now)
    case .experience(let parcel):
      guard let (number, incarnation) = experience.take(parcel, from: sender.host) else { return }
      healer.experience = experience.experience
      effects.send(
        KVMessage(.experienceMerged(number: number, of: parcel.incarnation, in: incarnation)), to: sender)
    case .experienceMerged(let number, let ours, let theirs):
      experience.acknowledge(number, of: ours, by: sender.host, in: theirs)
    case .writeFailed: probes.recordWriteError(of: sender.host, at: now)
    case .readmit(let term, let incarnation):
      raft.readmit(by: sender.host, term: term, incarnation: incarnation, &actions)
    case .voters(_, let commit): removedAt = max(removedAt, commit)
    case .listVoters: break
    }
  }

  private func sendVoters(_ raft: Raft, to receiver: Endpoint, _ effects: inout Effects<RaftKV>) {
    guard raft.isMembershipSettled, raft.leader != nil else { return }
    effects.send(KVMessage(.voters(raft.configuration.voters, commit: raft.commit)), to: receiver)
  }

  // MARK: Execute and learn

  /// Handles a committed entry that is not a key-value command.
  mutating func apply(_ entry: Entry, at now: Instant) {
    if !entry.isConfiguration, let decision = HealingDecision(entry.command) { healer.committed(decision, at: now) }
  }

  /// Carries out the healer's outputs until one needs an admin command, and returns that command.
  mutating func nextCommand(
    _ raft: inout Raft, _ actions: inout Outbox<Action>, _ context: inout StepContext,
    _ effects: inout Effects<RaftKV>
  ) -> AdminCommand? {
    while let output = healer.outputs.popFirst() {
      events.append(output)
      switch output {
      case .decide(let decision): propose(decision, &raft, &actions, at: context.monotonic)
      case .step where raft.role != .leader, .refused: break
      case .step(.transferLeadership(let successor)): return .transferLeadership(to: [successor])
      case .step(.run(let remedy, let subject)): run(remedy, on: subject, at: context.monotonic, &effects)
      case .step(let step): if let change = raft.change(for: step) { return AdminCommand(change) }
      case .report(let report):
        experience.learn(report, at: context.wall)
        healer.experience = experience.experience
      }
    }
    return nil
  }

  private mutating func propose(
    _ decision: HealingDecision, _ raft: inout Raft, _ actions: inout Outbox<Action>, at now: Instant
  ) {
    guard case .accepted(let index) = raft.propose(decision.bytes, &actions) else {
      return healer.finished(.refused, at: now)
    }
    guard decision.remedy == .rebuild else { return }
    guard let progress = raft.progress(of: decision.subject), progress.lost == .vote else {
      return healer.finished(.refused, at: now)
    }
    rebuild = Rebuild(subject: decision.subject, incarnation: progress.incarnation, term: raft.term, index: index)
  }

  private mutating func run(_ remedy: Remedy, on subject: NodeID, at now: Instant, _ effects: inout Effects<RaftKV>)
  {
    switch remedy {
    case .restart:
      effects.append(.restart(Endpoint(subject)))
      healer.finished(.done, at: now)
    // Raft sends the snapshot and the log, and `continueRebuild` waits for that.
    case .rebuild: break
    default: healer.finished(.refused, at: now)
    }
  }

  private mutating func continueRebuild(_ raft: Raft, at now: Instant, _ effects: inout Effects<RaftKV>) {
    guard var open = rebuild.take(), healer.currentDecision == HealingDecision(.rebuild, open.subject) else {
      return
    }
    guard raft.term == open.term, let progress = raft.progress(of: open.subject),
      progress.incarnation == open.incarnation, open.blockedCycles < Self.rebuildPatience
    else { return healer.finished(.failed, at: now) }
    guard progress.lost != .nothing else { return healer.finished(.done, at: now) }
    if raft.isMembershipSettled, raft.progress.allSatisfy({ $0.match >= open.index }) {
      effects.send(KVMessage(.readmit(term: open.term, incarnation: open.incarnation)), to: Endpoint(open.subject))
    }
    if healer.view.members.contains(where: { $0.role != .spare && !$0.isReachable }) { open.blockedCycles += 1 }
    rebuild = open
  }
}

extension Raft {
  fileprivate func progress(of member: NodeID) -> Progress? {
    role == .leader ? members.firstIndex(of: member).map { progress[$0] } : nil
  }
}

extension AdminCommand {
  fileprivate init(_ change: MembershipChange) {
    switch change {
    case .become(let adding, let learning, let removing):
      self = .membership(adding: adding, learning: learning, removing: removing, turning: [])
    case .abandon: self = .abandon
    }
  }
}

extension KVMessage {
  package init(_ content: HealingMessage.Content) { self = .healing(HealingMessage(content)) }
}

extension Purpose {
  fileprivate static let healing = Purpose(85, "healing")
}
