import FaultlineControlLoop
import FaultlineHealing
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineTelemetry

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

  /// A restart that was requested from a host, which sends no acknowledgment.
  private struct Restart: Sendable {
    let subject: NodeID
    let incarnation: UInt64?
    let deadline: Instant
  }

  package private(set) var healer: ClusterHealer
  /// The healer's outputs in the current step, for checkers and telemetry.
  package var events: [HealerOutput] = []
  package private(set) var experience: ExperienceReplica
  var tracer = HealerTracer()
  private var syncTracer = ExperienceTracer()
  private var probes: MemberProbes
  private var clients = ClientReports()
  private var identities = MemberIdentities()
  private var rebuild: Rebuild?
  private var restart: Restart?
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

  package func role(_ raft: Raft) -> ClusterView.Role {
    guard isMember(raft) else { return .spare }
    return raft.configuration.isVoter(raft.id) ? .voter : .learner
  }

  /// Starts the cycles if this server is a member. The random phase keeps the members from probing at the same time.
  mutating func start(_ raft: Raft, _ context: inout StepContext, _ effects: inout Effects<RaftKV>) {
    guard !isCycling, isMember(raft) else { return }
    isCycling = true
    if context.measures { HealerTracer.initializeCounters(healer.settings.value.loop.system, &effects.telemetry) }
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
      measureClients(raft)
      tracer.forgetDecision(&effects.telemetry)
      syncTracer.keep(only: [], &effects.telemetry)
      return healer.withdraw(at: now)
    }
    // A decision that this server proposed in an earlier term may have been overwritten.
    if exchange(&term, with: raft.term) != raft.term, raft.role == .leader { healer.finished(.failed, at: now) }
    probes.own[.syncTime] = syncTime.seconds
    probes.forgetWriteErrors(ofSparesQuietSince: now - healer.settings.value.probation)
    probes.beginCycle(raft.configuration, identities, at: now)
    measureClients(raft)
    measure(raft, &effects)
    continueRebuild(raft, at: now, &effects)
    continueRestart(at: now)
    var view = raft.view(nodes: nodes, spares: probes.spares) { identities.completing(probes.member($0, $1)) }
    view.reportedOutage = clients.outage
    healer.cycle(view, decides: raft.decides, at: now) { context.choose(.healing, slot: 2, below: $0) }

    probes.chooseSpares(raft.role == .leader ? healer.view : nil, in: healer.settings.value.nodesByDomain)
    let probe = KVMessage(.probe(sentAt: now, probes.observations))
    for node in peers(raft) + probes.spares {
      probes.sentProbe(to: node)
      effects.send(probe, to: Endpoint(node))
    }
    shareExperience(context, &effects)
    maintainIdentities(raft, at: now, &effects)
    tracer.observed(healer.view, &effects.telemetry)
    effects.append(.setTimer(Self.timer, after: healer.settings.value.interval))
  }

  private mutating func measureClients(_ raft: Raft) {
    // Clients report only to voters.
    if role(raft) != .voter { clients = ClientReports() }
    let elsewhere = healer.view.voters.filter { $0.node != raft.id }.map { $0[.callers] }.max() ?? 0
    clients.measure(into: &probes.own, elsewhere: Int(elsewhere), isLeader: raft.role == .leader)
  }

  private func peers(_ raft: Raft) -> [NodeID] { raft.members.filter { $0 != raft.id && $0.index < nodes } }

  private var reachablePeers: [NodeID] {
    healer.view.members.filter { $0.role != .spare && $0.isReachable && $0.node != healer.loop.id }.map(\.node)
  }

  private mutating func shareExperience(_ context: StepContext, _ effects: inout Effects<RaftKV>) {
    let peers = reachablePeers
    if context.telemetry { syncTracer.keep(only: peers, &effects.telemetry) }
    for node in peers {
      guard let parcel = experience.parcel(for: node) else { continue }
      let span = context.telemetry ? syncTracer.sending(parcel, to: node, &effects.telemetry) : nil
      effects.send(KVMessage(.experience(parcel.content)), to: Endpoint(node), under: span)
    }
  }

  /// Publishes this server's report, and requests the resource usage and the identity status for the next one.
  @discardableResult
  private mutating func measure(_ raft: Raft, _ effects: inout Effects<RaftKV>) -> Observations {
    effects.append(.readResources)
    effects.append(.identity(.status, under: nil))
    probes.own[.dataLoss] = Double(raft.state.lost.rawValue)
    return probes.publish()
  }

  mutating func record(_ reading: ResourceReading) {
    probes.own[.foreignCPU] = Double(reading.busy - min(reading.own, reading.busy)) / 1e6
  }

  mutating func record(_ status: IdentityStatus) {
    identities.record(status)
    probes.own[.identityAge] = status.age
    probes.own[.revoked] = status.isRevoked ? 1 : 0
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
    if case .clientReport(let sentAt, let report) = message.content, role(raft) == .voter {
      clients.record(report, from: sender.host)
      effects.send(KVMessage(.probeReply(sentAt: sentAt, Observations())), to: sender)
    }
    guard sender.host.index < nodes else { return }
    identities.accepted(sender.host)
    switch message.content {
    case .probe(let sentAt, let observations):
      probes.merge(observations)
      if !isCycling { start(raft, &context, &effects) }
      // After a restart, the logical clock begins again, so the report of the previous process can hide the new ones.
      let published = probes.observations[UInt64(raft.id.rawValue)] ?? probes.own
      let isCurrent = isCycling && published.incarnation == probes.own.incarnation
      let report = isCurrent ? Observations() : measure(raft, &effects)
      effects.send(KVMessage(.probeReply(sentAt: sentAt, report)), to: sender)
      if !raft.members.contains(sender.host), isMember(raft) { sendVoters(raft, to: sender, &effects) }
    case .probeReply(let sentAt, let observations):
      probes.merge(observations)
      probes.receivedReply(from: sender.host, sentAt: sentAt, at: now)
    case .experience(let parcel):
      guard let (number, incarnation) = experience.take(parcel, from: sender.host) else { return }
      healer.experience = experience.experience
      if context.isTraced { syncTracer.merged(&effects.telemetry) }
      effects.send(
        KVMessage(.experienceMerged(number: number, of: parcel.incarnation, in: incarnation)), to: sender)
    case .experienceMerged(let number, let ours, let theirs):
      experience.acknowledge(number, of: ours, by: sender.host, in: theirs)
      syncTracer.acknowledged(number, by: sender.host, at: now, &effects.telemetry)
    case .renewIdentity: renewOnRequest(context, &effects)
    case .writeFailed: probes.recordWriteError(of: sender.host, at: now)
    case .readmit(let term, let incarnation):
      raft.readmit(by: sender.host, term: term, incarnation: incarnation, &actions)
    case .voters(_, let commit): removedAt = max(removedAt, commit)
    case .listVoters, .clientReport: break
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
    _ raft: inout Raft, _ actions: inout Outbox<Action>, _ trace: inout RaftTracer, _ context: inout StepContext,
    _ effects: inout Effects<RaftKV>
  ) -> AdminCommand? {
    while let output = healer.outputs.popFirst() {
      events.append(output)
      let knowledge =
        trace.isOn ? tracer.record(output, of: healer, at: context.monotonic, &effects.telemetry) : nil
      trace.activeRemediation = tracer.activeRemediation
      switch output {
      case .decide(let decision): propose(decision, &raft, &actions, &trace, at: context.monotonic, &effects)
      case .step where raft.role != .leader, .refused: break
      case .step(.transferLeadership(let successor)): return .transferLeadership(to: [successor])
      case .step(.run(let remediation, let subject)): run(remediation, on: subject, at: context.monotonic, &effects)
      case .step(let step):
        // A spare may be close to the expiry of its certificate, so a new member starts with a new one.
        if case .addLearner(let node) = step, identities.status != nil { requestRenewal(of: node, &effects) }
        if let change = raft.change(for: step) { return AdminCommand(change) }
      case .report(let report):
        experience.learn(report, at: context.wall)
        healer.experience = experience.experience
        guard let knowledge else { break }
        syncTracer.learned(
          experience, under: knowledge, peers: reachablePeers, at: context.monotonic, &effects.telemetry)
      }
    }
    return nil
  }

  private mutating func propose(
    _ decision: HealingDecision, _ raft: inout Raft, _ actions: inout Outbox<Action>, _ trace: inout RaftTracer,
    at now: Instant, _ effects: inout Effects<RaftKV>
  ) {
    guard case .accepted(let index) = raft.propose(decision.bytes, &actions) else {
      return healer.finished(.refused, at: now)
    }
    if let span = tracer.activeRemediation?.span {
      trace.proposed(index, term: raft.term, under: .key(span), &effects.telemetry)
    }
    guard decision.remediation == .rebuild else { return }
    guard let progress = raft.progress(of: decision.subject), progress.lost == .vote else {
      return healer.finished(.refused, at: now)
    }
    rebuild = Rebuild(subject: decision.subject, incarnation: progress.incarnation, term: raft.term, index: index)
  }

  private mutating func run(
    _ remediation: Remediation, on subject: NodeID, at now: Instant, _ effects: inout Effects<RaftKV>
  ) {
    switch remediation {
    case .restart:
      effects.append(.restart(Endpoint(subject)))
      let deadline = now + healer.settings.value.loop.remediationTimeout
      restart = Restart(subject: subject, incarnation: healer.view[subject]?.incarnation, deadline: deadline)
    // Raft sends the snapshot and the log, and `continueRebuild` waits for that.
    case .rebuild: break
    case .renewIdentity:
      guard identities.beginRenewal(of: subject, at: now) else { return healer.finished(.refused, at: now) }
      requestRenewal(of: subject, &effects)
      effects.append(.identity(.sync, under: nil))
    default: healer.finished(.refused, at: now)
    }
  }

  /// Ends a restart when the subject reports from a new process, or has failed to do so in time.
  private mutating func continueRestart(at now: Instant) {
    guard let open = restart.take(), healer.currentDecision == HealingDecision(.restart, open.subject) else {
      return
    }
    guard probes.member(open.subject, .voter).incarnation == open.incarnation else {
      return healer.finished(.done, at: now)
    }
    if now < open.deadline { restart = open } else { healer.finished(.failed, at: now) }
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

  // MARK: Identities

  private func requestRenewal(of node: NodeID, _ effects: inout Effects<RaftKV>) {
    let span = tracer.activeRemediation?.span
    guard node != healer.loop.id else { return effects.append(.identity(.renew, under: span)) }
    effects.send(KVMessage(.renewIdentity), to: Endpoint(node), under: span)
  }

  private func renewOnRequest(_ context: StepContext, _ effects: inout Effects<RaftKV>) {
    let span = SpanKey(.remediation, 0, healer.loop.id.rawValue)
    effects.append(.identity(.renew, under: span))
    guard context.isTraced else { return }
    effects.report(.start(span, parent: .incoming))
    effects.report(.annotate(span, "mape_k.action_type", .text(Remediation.renewIdentity.label)))
    effects.report(.end(span, .ok))
  }

  private mutating func maintainIdentities(_ raft: Raft, at now: Instant, _ effects: inout Effects<RaftKV>) {
    if let outcome = identities.check(healer, at: now) { healer.finished(outcome, at: now) }
    if let subject = identities.renewing {
      // The request may be lost, because each rejected message closes the connection.
      requestRenewal(of: subject, &effects)
      effects.append(.identity(.sync, under: nil))
    }
    // A removed server normally learns of its removal from the responses to its probes.
    for peer in identities.recentlyRejected where peer.index < nodes && !raft.members.contains(peer) {
      sendVoters(raft, to: Endpoint(peer), &effects)
    }
    // No leader can decide for a server that is locked out, and a renewal cannot harm the cluster.
    guard raft.leader == nil, let incident = healer.loop.incidents.first(where: { $0.cause == .serviceDown })
    else { return }
    let settings = healer.settings.value.loop
    guard settings.policy != .none, settings.remediations.contains(.renewIdentity),
      identities.beginOwnRenewal(at: now)
    else { return }
    effects.append(.identity(.renew, under: HealerTracer.span(of: incident.id)))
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
