import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineTelemetry
import FaultlineWorkloads

/// A key-value server: its Raft state, the replicated store, and the clients waiting for responses.
package struct KVServer: Sendable {
  /// The heartbeat timer, which is the second of the three `RaftHost` timers.
  package static let heartbeatTimer = TimerID(1)
  /// The ID of all work on client requests, which completes in order. Snapshot builds use their log index.
  private static let requestWork = WorkID(0)

  let settings: RaftKVSettings
  package var raft: Raft
  var host = RaftHost(firstTimer: TimerID(0), slot: 0)
  var versions: WireVersions
  var store: KVStore
  /// The index of the last entry applied to the store.
  package var applied: LogIndex = 0
  /// The store decoded from a snapshot that the leader sent. It is kept here until the snapshot is saved, and is
  /// nil otherwise.
  private var restored: (name: Snapshot.Name, store: KVStore)?
  private var snapshotTrigger = SnapshotTrigger()
  /// Builds the snapshot that is in progress, from a copy of the store.
  var snapshotBuild: (@Sendable () -> Snapshot)?
  /// The queue of admin commands that this leader received but has not started yet.
  var commands: [AdminCommand] = []
  /// The control loop; nil if the cluster does not heal itself.
  package var healing: Boxed<KVHealing>?
  /// Whether the control loop takes part in the current step. Other steps do not touch it, which keeps them fast.
  private(set) var isHealingStep = false
  private var syncTimer = SyncTimer()
  /// The sync in flight, if syncs block the server.
  private var blockingSync: (token: WriteToken, since: Instant)?
  /// The sync for which the messages of the current step must wait.
  private var blockedBy: WriteToken?
  /// The client requests that wait for CPU time, in order.
  private var working = Outbox<(request: KVRequest, client: Endpoint)>()
  var waiting = KVWaiting()
  var reads = KVReads()
  var trace: RaftTracer
  /// The number of lease reads that arrived while this server was the leader without a lease.
  var lapsedLeases: UInt64 = 0

  /// A fingerprint of the store's content. Stores with equal content have equal fingerprints.
  package var fingerprint: UInt64 { store.fingerprint }

  init(id: NodeID, settings: RaftKVSettings) {
    self.settings = settings
    raft = Raft(id: id, members: settings.voters.contains(id) ? settings.voters : [], rules: settings.rules)
    store = KVStore(sessions: settings.sessions)
    versions = WireVersions(own: settings.wireVersion, members: settings.servers)
    trace = RaftTracer(servers: settings.servers, heals: settings.healing != nil)
  }

  mutating func step(_ input: Input<RaftKV>, context: inout StepContext, effects: inout Effects<RaftKV>) {
    let now = context.monotonic
    trace.beginStep(context)
    isHealingStep = false
    // What is sent in the instant in which a sync begins belongs to the same batch, and leaves at once.
    if let blockingSync, blockingSync.since < now { blockedBy = blockingSync.token }
    switch input {
    case .started(let recovered):
      guard recover(recovered) else {
        // Another program wrote the snapshot, or a limit was lowered since. It stays on the disk.
        effects.append(.exit("its snapshot cannot be read"))
        return
      }
      raft.start(at: now, &host.actions)
      if recovered.restarts == 0, settings.initialCandidate == raft.id { raft.campaignNow(at: now, &host.actions) }
      healing = settings.healing.map {
        Boxed(KVHealing(id: raft.id, settings: $0, restarts: recovered.restarts, at: now))
      }
      healing?.value.start(raft, &context, &effects)
      isHealingStep = healing != nil
    case .message(.raft(let message, let header), let sender):
      guard versions.supports(header, from: sender.host) else {
        effects.send(.versionRefused(versions.refusal), to: sender)
        return
      }
      if trace.isBusy {
        trace.received(message, from: sender.host, raft, at: now, &effects.telemetry)
        healing?.value.tracer.received(message, &effects.telemetry)
      }
      raft.receive(message, from: sender.host, at: now, &host.actions)
    case .message(.request(let request), let client):
      guard settings.requestWork == .zero else { return queue(request, from: client, &effects) }
      handle(request, from: client, context, &effects)
    case .message(.healing(let message), let sender):
      healing?.value.receive(message, from: sender, &raft, &host.actions, &context, &effects)
    case .message(.openSession(let request), let client): open(request, for: client, context, &effects)
    case .message(.versionRefused(let header), let sender):
      // Handle only the first rejection: the peer also rejects all other messages that were already in flight.
      if versions.recordVersion(header, from: sender.host) { raft.versionRefused(by: sender.host, &host.actions) }
    case .undelivered(.raft, let peer): connectionLost(to: peer.host, &effects)
    case .connectionClosed(let peer):
      versions.forget(peer.host)
      connectionLost(to: peer.host, &effects)
    case .admin(let status as IdentityStatus): healing?.value.record(status)
    case .admin(let command): if let command = command as? AdminCommand { enqueue(command) }
    case .message(.response, _), .message(.sessionOpened, _), .request, .undelivered: break
    case .resources(let reading): healing?.value.record(reading)
    case .workDone(Self.requestWork):
      if let (request, client) = working.popFirst() { handle(request, from: client, context, &effects) }
    case .workDone: if let build = snapshotBuild.take() { save(build(), &effects) }
    case .timerFired(KVHealing.timer):
      beginHealingStep()
      healing?.value.cycle(raft, syncTime: syncTimer.read(at: now), &context, &effects)
    case .timerFired(let timer): host.timerFired(timer, &raft, at: now, &effects)
    case .writeCompleted(let token):
      syncTimer.completed(at: now)
      (blockingSync, blockedBy) = (nil, nil)
      raft.writeCompleted(token.rawValue, at: now, &host.actions)
      if trace.isTraced { trace.writeCompleted(token.rawValue, &effects.telemetry) }
    case .writeFailed:
      healing?.value.reportWriteFailure(raft, &effects)
      // The server restarts with what its disk really contains.
      effects.append(.exit("write failed"))
      return
    }
    if !commands.isEmpty { runAdminCommands(at: now, &effects) }
    repeat {
      while let action = host.next(&raft, &context, &effects, record: { $0 }) {
        perform(consume action, &context, &effects)
      }
    } while isHealingStep && runHealing(&context, &effects)
    if trace.isBusy { trace.endStep(raft, at: now, &effects.telemetry) }
  }

  private mutating func beginHealingStep() {
    if !exchange(&isHealingStep, with: true) { healing?.value.events = [] }
  }

  /// Carries out the control loop's outputs. Returns whether there were any.
  private mutating func runHealing(_ context: inout StepContext, _ effects: inout Effects<RaftKV>) -> Bool {
    guard healing?.value.healer.outputs.isEmpty == false else { return false }
    while let command = healing?.value.nextCommand(&raft, &host.actions, &trace, &context, &effects) {
      // A command that cannot start is not queued. The loop checks its safeguards again in the next cycle.
      _ = start(command, under: trace.activeRemediation?.span, at: context.monotonic, &effects)
    }
    return true
  }

  private mutating func connectionLost(to peer: NodeID, _ effects: inout Effects<RaftKV>) {
    raft.connectionLost(to: peer)
    if trace.isOn, peer.index < settings.servers { effects.report(.add(SeriesKey(.raftPeerFailures, peer: peer))) }
  }

  /// Restores the state from disk. Returns false if the disk has an intact snapshot that cannot be decoded.
  private mutating func recover(_ disk: Recovered<RaftRecord>) -> Bool {
    let found = RecoveredRaft(disk)
    if let snapshot = found.snapshot {
      guard let store = try? store(from: snapshot) else { return false }
      self.store = store
      applied = snapshot.lastIndex
      snapshotTrigger.taken(snapshot)
    }
    raft = raft.restarted(with: found, restarts: disk.restarts)
    return true
  }

  private func store(from snapshot: Snapshot) throws -> KVStore {
    try KVStore(snapshot.content, sessions: settings.sessions, limit: settings.rules.limits.snapshotBytes)
  }

  // MARK: Writes

  private mutating func queue(_ request: KVRequest, from client: Endpoint, _ effects: inout Effects<RaftKV>) {
    guard working.count < settings.rules.limits.entriesUncommitted else {
      return respond(request.request, request.attempt, .outcome(KVOutcome(.overloaded)), to: client, &effects)
    }
    working.append((request, client))
    effects.append(.work(Self.requestWork, Demand(time: settings.requestWork, memory: 0)))
  }

  private mutating func handle(
    _ request: KVRequest, from client: Endpoint, _ context: StepContext, _ effects: inout Effects<RaftKV>
  ) {
    if let mode = request.operation.read {
      read(request, mode, from: client, context, &effects)
      return
    }
    switch raft.propose(KVCommand.bytes(of: request), &host.actions) {
    case .accepted(let index):
      waiting.add(
        KVWaiting.Client(
          index: index, term: raft.term, client: client, request: request.request, attempt: request.attempt,
          since: context.monotonic))
      if trace.isTraced { effects.report(.start(.proposal(index, term: raft.state.term), parent: .incoming)) }
    case .notLeader:
      if trace.isOn, raft.leader == nil { effects.report(.add(SeriesKey(.raftProposalsFailed, "no_leader"))) }
      respond(request.request, request.attempt, .refused(leader: raft.referral), to: client, &effects)
    case .overloaded:
      if trace.isOn { effects.report(.add(SeriesKey(.raftProposalsFailed, "overloaded"))) }
      respond(request.request, request.attempt, .outcome(KVOutcome(.overloaded)), to: client, &effects)
    }
  }

  private mutating func open(
    _ request: SessionRequest, for client: Endpoint, _ context: StepContext, _ effects: inout Effects<RaftKV>
  ) {
    let command = KVCommand.bytes(openingFor: client, requestID: request.requestID)
    guard case .accepted(let index) = raft.propose(command, &host.actions) else {
      respond(request.requestID, session: 0, to: client, &effects)
      return
    }
    waiting.add(
      KVWaiting.Client(
        index: index, term: raft.term, client: client, request: request.requestID, attempt: nil,
        since: context.monotonic))
    if trace.isTraced { effects.report(.start(.proposal(index, term: raft.state.term), parent: .incoming)) }
  }

  func respond(
    _ request: RequestID, _ attempt: UInt32, _ answer: KVResponse.Answer, to client: Endpoint,
    _ effects: inout Effects<RaftKV>
  ) {
    effects.send(
      .response(KVResponse(request: request, attempt: attempt, answer: answer)), to: client, after: blockedBy)
  }

  private func respond(
    _ requestID: RequestID, session: LogIndex, to client: Endpoint,
    _ effects: inout Effects<RaftKV>
  ) {
    let leader = raft.referral == raft.id ? nil : raft.referral
    effects.send(
      .sessionOpened(SessionResponse(requestID: requestID, session: session, leader: leader)), to: client,
      after: blockedBy)
  }

  /// Applies the committed entries up to `last`, and responds to the clients that waited for them.
  private mutating func apply(upTo last: LogIndex, _ context: StepContext, _ effects: inout Effects<RaftKV>) {
    while applied < last {
      applied += 1
      // A copy: passing the entry to the store directly would copy the whole log first.
      let entry = raft.log[applied]
      let outcome = store.apply(entry, at: applied)
      snapshotTrigger.applied(entry)
      if case .none = outcome, healing != nil {
        beginHealingStep()
        healing?.value.apply(entry, at: context.monotonic)
      }
      while let client = waiting.next(at: applied) {
        // The entry of another leader may be committed at the index for which this client waits.
        let own = client.term == entry.term
        notify(client, own ? outcome : nil, &effects)
        guard trace.isBusy else { continue }
        effects.endProposal(
          .proposal(applied, term: client.term), isCommitted: own, after: context.monotonic - client.since)
      }
    }
    waiting.forgetAnswered()
    serveReads(&effects)
    // The log has reached the end of the snapshot, which is no longer needed.
    if let restored, restored.name.lastIndex <= applied { self.restored = nil }
    takeSnapshot(&effects)
  }

  // MARK: Snapshots

  private mutating func takeSnapshot(_ effects: inout Effects<RaftKV>) {
    guard let settings = settings.snapshots, snapshotTrigger.isDue(applied: applied, settings),
      raft.maySaveSnapshot, snapshotBuild == nil
    else { return }
    let term = raft.log.term(at: applied)
    let configuration = raft.configuration(at: applied)
    let build = { @Sendable [applied, store] in
      Snapshot(
        lastIndex: applied, lastTerm: term, configuration: configuration,
        content: store.snapshot(level: settings.level))
    }
    snapshotTrigger.beginBuild()
    guard settings.buildTime > .zero else { return save(build(), &effects) }
    snapshotBuild = build
    effects.append(.work(WorkID(applied), Demand(time: settings.buildTime, memory: 0)))
  }

  /// Stores a newly built snapshot. Raft ignores it if a snapshot from the leader arrived during the build.
  private mutating func save(_ snapshot: Snapshot, _ effects: inout Effects<RaftKV>) {
    guard KVSnapshot.fits(snapshot, settings.rules.limits) else { return snapshotTrigger.built(snapshot) }
    guard raft.saveSnapshot(snapshot, &host.actions) else { return }
    snapshotTrigger.built(snapshot)
    if trace.isOn { trace.tookSnapshot(snapshot, &effects.telemetry) }
  }

  /// Converts a message to an older wire version, or returns nil if it cannot be sent. If the version lacks
  /// snapshots or configurations, an empty AppendEntries is sent instead. It tells the follower that there is a
  /// leader, and the response reveals the follower's version.
  private func downgrade(_ message: Message, in version: WireVersion) -> Message? {
    if message.exists(in: version) { return message.written(in: version) }
    if case .timeoutNow = message { return nil }
    let log = raft.log
    return .appendEntries(
      AppendEntries(
        term: raft.term, previousIndex: log.base, previousTerm: log.term(at: log.base), commit: 0, entries: []))
  }

  private mutating func examine(_ snapshot: Snapshot) {
    guard let store = try? store(from: snapshot) else {
      raft.reject(&host.actions)
      return
    }
    restored = (snapshot.name, store)
    raft.accept(snapshot, &host.actions)
  }

  private mutating func install(_ snapshot: Snapshot, _ effects: inout Effects<RaftKV>) {
    guard let restored, restored.name == snapshot.name else { return }
    store = restored.store
    self.restored = nil
    applied = snapshot.lastIndex
    snapshotTrigger.taken(snapshot)
    // The snapshot may contain the results of these requests. The clients will retry.
    for client in waiting.forget(upTo: applied) where trace.isOn {
      effects.report(.end(.proposal(client.index, term: client.term), .error("outcome unknown")))
    }
    serveReads(&effects)
    if trace.isOn { effects.report(.add(SeriesKey(.raftSnapshots, "received"))) }
  }

  /// Responds to a waiting client. `outcome` is nil if the client's log entry was overwritten.
  private func notify(
    _ client: KVWaiting.Client, _ outcome: KVStore.Answer?, _ effects: inout Effects<RaftKV>
  ) {
    guard let attempt = client.attempt else {
      var session: LogIndex = 0
      if case .opened(let index) = outcome { session = index }
      respond(client.request, session: session, to: client.client, &effects)
      return
    }
    let reply: KVResponse.Answer
    switch outcome {
    case .outcome(let outcome): reply = .outcome(outcome)
    case .expired: reply = .expired
    case .conflict: reply = .conflict
    case nil: reply = .refused(leader: raft.leader)
    case .late, .opened, .some(.none): return
    }
    respond(client.request, attempt, reply, to: client.client, &effects)
  }
}

// MARK: - Raft's actions

extension KVServer {
  private mutating func perform(
    _ action: consuming Action, _ context: inout StepContext, _ effects: inout Effects<RaftKV>
  ) {
    switch action {
    case .send(let message, let peer, let after):
      // A configuration that was corrupted in transit may name a server that does not exist.
      guard peer.index < settings.servers else { return }
      let span =
        trace.isOn
        ? trace.sending(message, to: peer, after: after, raft, at: context.monotonic, &effects.telemetry) : nil
      let header = versions.header(to: peer, optimistic: message.needsOptimisticVersion)
      let to = Endpoint(peer)
      let write = after.map(WriteToken.init) ?? blockedBy
      if header.version == .newest {
        effects.send(.raft(message, header), to: to, after: write, under: span)
      } else if let older = downgrade(message, in: header.version) {
        effects.send(.raft(older, header), to: to, after: write, under: span)
      }
    case .examine(let snapshot): examine(snapshot)
    case .install(let snapshot): install(snapshot, &effects)
    case .sync(let number):
      syncTimer.started(at: context.monotonic)
      if settings.blocksOnSync { blockingSync = (WriteToken(number), context.monotonic) }
      host.sync(WriteToken(number), &effects)
    case .commit(let last): apply(upTo: last, context, &effects)
    case .readable(let ticket, let index):
      reads.confirm(upTo: ticket, at: index)
      serveReads(&effects)
    case .unreadable(let ticket): rejectReads(upTo: ticket, &effects)
    case .becamePreCandidate: if trace.isOn { trace.campaigned(.preVote, term: raft.term, &effects.telemetry) }
    case .becameCandidate: if trace.isOn { trace.campaigned(.election, term: raft.term, &effects.telemetry) }
    case .becameLeader: if trace.isOn { trace.becameLeader(&effects.telemetry) }
    case .steppedDown: if trace.isOn { trace.steppedDown(raft, &effects.telemetry) }
    // List all cases, because a switch with a default copies each message instead of moving it.
    case .save, .append, .truncate, .discard, .saveSnapshot, .setElectionTimer, .cancelElectionTimer,
      .setHeartbeatTimer, .cancelHeartbeatTimer:
      break
    }
  }
}

// MARK: - Reads

/// Serves reads that bypass the Raft log.
extension KVServer {
  mutating func read(
    _ request: KVRequest, _ mode: ReadMode, from client: Endpoint, _ context: StepContext,
    _ effects: inout Effects<RaftKV>
  ) {
    let read = KVReads.Read(
      client: client, request: request.request, attempt: request.attempt, key: request.operation.key)
    if trace.isTraced { effects.report(.start(read.span, parent: .incoming)) }
    switch mode {
    case .stale: return respond(read, &effects)
    case .session:
      if applied >= request.seen { return respond(read, &effects) }
      guard reads.count < settings.rules.limits.reads else { return reject(read, overloaded: true, &effects) }
      return reads.wait(read, for: request.seen)
    case .local:
      return raft.role == .leader ? respond(read, &effects) : reject(read, overloaded: false, &effects)
    case .lease where raft.holdsLease(at: context.monotonic): return respond(read, &effects)
    case .lease, .readIndex, .log:
      if mode == .lease, raft.role == .leader { lapsedLeases += 1 }
      guard raft.role == .leader else { return reject(read, overloaded: false, &effects) }
    case .follower: break
    }
    switch raft.read() {
    case .waiting(let ticket): reads.wait(read, ticket: ticket)
    case .notLeader: reject(read, overloaded: false, &effects)
    case .overloaded: reject(read, overloaded: true, &effects)
    }
  }

  mutating func serveReads(_ effects: inout Effects<RaftKV>) {
    while let read = reads.next(applied: applied) { respond(read, &effects) }
  }

  mutating func rejectReads(upTo ticket: ReadTicket, _ effects: inout Effects<RaftKV>) {
    for read in reads.giveUp(upTo: ticket) { reject(read, overloaded: false, &effects) }
  }

  private func respond(_ read: KVReads.Read, _ effects: inout Effects<RaftKV>) {
    let outcome = KVOutcome(.value(store[read.key]), index: applied)
    respond(read.request, read.attempt, .outcome(outcome), to: read.client, &effects)
    guard trace.isTraced else { return }
    effects.report(.annotate(read.span, "raft.term", .integer(Int64(clamping: raft.state.term))))
    effects.report(.annotate(read.span, "raft.applied_index", .integer(Int64(clamping: applied))))
    effects.report(.end(read.span, .ok))
  }

  private func reject(_ read: KVReads.Read, overloaded: Bool, _ effects: inout Effects<RaftKV>) {
    let reply: KVResponse.Answer = overloaded ? .outcome(KVOutcome(.overloaded)) : .refused(leader: raft.leader)
    respond(read.request, read.attempt, reply, to: read.client, &effects)
    if trace.isTraced { effects.report(.end(read.span, .error(overloaded ? "overloaded" : "not the leader"))) }
  }
}

/// Reads that wait for the leader to confirm them, or for entries to be applied.
struct KVReads: Sendable {
  struct Read: Sendable {
    let client: Endpoint
    let request: RequestID
    let attempt: UInt32
    let key: KVKey

    var span: SpanKey { SpanKey(.read, request.rawValue, attempt) }
  }

  /// Reads waiting for the leader's confirmation, ordered by ticket.
  private var unconfirmed: ContiguousArray<(ticket: ReadTicket, read: Read)> = []
  /// Confirmed reads, ordered by the index that must be applied before they are served.
  private var confirmed: ContiguousArray<(index: LogIndex, read: Read)> = []

  var count: Int { unconfirmed.count + confirmed.count }

  mutating func wait(_ read: Read, ticket: ReadTicket) { unconfirmed.append((ticket, read)) }

  mutating func wait(_ read: Read, for index: LogIndex) {
    let slot = confirmed.lastIndex { $0.index <= index }.map { $0 + 1 } ?? 0
    confirmed.insert((index, read), at: slot)
  }

  mutating func confirm(upTo ticket: ReadTicket, at index: LogIndex) {
    let done = unconfirmed.prefix { $0.ticket <= ticket }.count
    for position in 0..<done { wait(unconfirmed[position].read, for: index) }
    unconfirmed.removeFirst(done)
  }

  /// Removes and returns the next read that can be served from the entries up to `applied`; nil if there is none.
  mutating func next(applied: LogIndex) -> Read? {
    guard let first = confirmed.first, first.index <= applied else { return nil }
    return confirmed.removeFirst().read
  }

  mutating func giveUp(upTo ticket: ReadTicket) -> [Read] {
    let done = unconfirmed.prefix { $0.ticket <= ticket }.map(\.read)
    unconfirmed.removeFirst(done.count)
    return done
  }
}

// MARK: - Commands

/// Runs the commands of an administrator or of the control loop.
extension KVServer {
  /// Queues an admin command. Does nothing if this server is not the leader or the queue is full.
  mutating func enqueue(_ command: AdminCommand) {
    guard raft.role == .leader, commands.count < 64 else { return }
    switch command {
    case .membership(let adding, let learning, let removing, let turning):
      // `turning` refers to the configuration that is active now, not to the one that will be active when the command
      // begins.
      let leaving = turning.filter(raft.configuration.isVoter)
      commands.append(
        .membership(
          adding: adding + turning.filter { !leaving.contains($0) }, learning: learning,
          removing: removing + leaving,
          turning: []))
    // Queue this first, because the change that it cancels blocks all other commands.
    case .abandon: commands.insert(command, at: 0)
    case .transferLeadership: commands.append(command)
    }
  }

  /// Runs the queued admin commands in order, each as soon as it can start. Drops them if the server lost
  /// leadership.
  mutating func runAdminCommands(at now: Instant, _ effects: inout Effects<RaftKV>) {
    guard raft.role == .leader else { return commands.removeAll() }
    while let command = commands.first, start(command, at: now, &effects) { commands.removeFirst() }
  }

  /// Starts a command. Returns false if it cannot start yet. A command that can never be carried out is dropped.
  mutating func start(
    _ command: AdminCommand, under span: SpanKey? = nil, at now: Instant, _ effects: inout Effects<RaftKV>
  ) -> Bool {
    do {
      switch command {
      case .membership(let adding, let learning, let removing, _):
        // Wait until enough voters can decode the new configuration.
        guard majoritySupportsMembership else { return false }
        try raft.change(.become(adding: adding, learning: learning, removing: removing), &host.actions)
      case .abandon: try raft.change(.abandon, &host.actions)
      case .transferLeadership(let to):
        try raft.transferLeadership(to: to.count == 1 ? to[0] : nil, at: now, &host.actions)
      }
      if trace.isOn { traceCommand(command, under: span, &effects) }
      return true
    } catch {
      return ![.tooEarly, .underWay].contains(error as? MembershipRefusal)
    }
  }

  /// Whether a majority of the voters is known to use a wire version that supports membership changes.
  private var majoritySupportsMembership: Bool {
    let voters = raft.configuration.voters
    let supportingVoters = voters.count { voter in
      (voter == raft.id ? versions.own : versions.header(to: voter).version).hasMembership
    }
    return supportingVoters >= Quorum.majority(of: voters.count)
  }
}

// MARK: - Telemetry

extension KVServer {
  /// Updates the spans when an admin command starts. `parent` is the remediation that gave the command, if any.
  mutating func traceCommand(_ command: AdminCommand, under parent: SpanKey?, _ effects: inout Effects<RaftKV>) {
    switch command {
    case .membership: trace.beganChange(under: parent, &effects.telemetry)
    case .abandon: trace.abandonedChange(&effects.telemetry)
    case .transferLeadership: trace.beganTransfer(raft, under: parent, &effects.telemetry)
    }
  }
}

extension RaftKV {
  public func measure(_ gauges: inout Gauges, at now: Instant) {
    guard let server else { return }
    let raft = server.raft
    let isMember = server.healing?.value.isMember(raft) ?? raft.configuration.members.contains(raft.id)
    server.trace.measure(raft, isMember: isMember, &gauges, at: now)
    if let healing = server.healing {
      gauges.set(.mapekIncidentsOpen, to: healing.value.healer.loop.incidents.count)
    }
    gauges.set(.raftProposalsPending, to: server.waiting.count)
    gauges.set(.storeSize, to: server.store.size)
    gauges.set(.storeLimit, to: raft.rules.limits.snapshotBytes)
  }
}

extension Effects<RaftKV> {
  /// Ends a proposal's span, after its entry was applied or another entry was committed at its index.
  mutating func endProposal(_ span: SpanKey, isCommitted: Bool, after duration: Nanoseconds) {
    report(.end(span, isCommitted ? .ok : .error("superseded")))
    guard isCommitted else { return report(.add(SeriesKey(.raftProposalsFailed, "superseded"))) }
    report(.start(SpanKey(.apply, span.number), parent: .key(span)))
    report(.end(SpanKey(.apply, span.number), .ok))
    report(.observe(SeriesKey(.raftReplicationDuration), duration, exemplar: span))
  }
}
