import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineRaftHosting

/// Checks the coordinator group against Raft's safety invariants, and measures its elections.
struct CoordinatorChecker: Sendable {
  private typealias Step = RaftSafety.Step

  var safety: RaftSafety
  private(set) var elections: ElectionRecorder
  /// The recorder of the voters, leaders and incidents; nil outside of a scenario.
  var history: RaftGroupRecorder?
  private var takenViolations = 0

  init(nodes: Int, settings: HealingSettings) {
    safety = RaftSafety(servers: nodes, voters: settings.coordinators)
    elections = ElectionRecorder(
      servers: nodes, voters: settings.coordinators, heartbeat: settings.rules.timing.heartbeat)
  }

  mutating func observe(
    _ input: Input<Mesh>, _ effects: borrowing Effects<Mesh>, _ program: borrowing Mesh, at now: Instant
  ) {
    let step = Step(process: program.id.index, at: now)
    let replica = program.replica
    if case .started(let disk) = input {
      safety.begin(disk.raft, term: replica?.value.raft.term ?? 0, vote: replica?.value.raft.state.vote, step)
    }
    guard let group = replica else { return }
    var status = group.value.serverStatus
    safety.beginStep(of: step.process)
    observe(input, group, step)
    var wroteLog = false
    effects.items.forEachBorrowed { if observeWrite($0, status, group, step) { wroteLog = true } }
    if wroteLog || status != safety.views[step.process].serverStatus {
      history?.observe(status, of: program.id, at: now)
      var state = Digest()
      group.value.registry.fold(into: &state)
      safety.compare(
        status, lastEntry: group.value.raft.log.lastFingerprint,
        fingerprint: state.words.low, step)
    }
    effects.items.forEachBorrowed { checkPromise($0, term: status.term, step) }
    for output in group.value.repair?.value.events ?? [] {
      history?.recorder.observe(output, of: NodeID(UInt32(step.process)), at: now)
    }
    if safety.hasNewConfiguration { history?.synchronize(with: &safety, at: now) }
    // A removed coordinator remains a pre-candidate, but takes part in no election.
    if status.role == .preCandidate, !program.isCoordinator { status.role = .follower }
    elections.observe(status, of: step.process, at: now)
  }

  mutating func crash(_ process: Int, at now: Instant) {
    safety.crash(process)
    history?.recorder.observeCrash(of: NodeID(UInt32(process)), at: now)
    elections.crash(process, at: now)
  }

  /// Returns the next violation that has not been returned yet.
  mutating func takeViolation() -> Violation? {
    guard takenViolations < safety.violations.count else { return nil }
    takenViolations += 1
    return safety.violations[takenViolations - 1]
  }

  private mutating func observe(_ input: Input<Mesh>, _ group: Boxed<CoordinatorGroup>, _ step: Step) {
    switch input {
    case .writeCompleted(let token): safety.complete(token, step)
    case .writeFailed(let token): safety.fail(token, step)
    case .message(.packet(let packet), _) where elections.leadership.serving == step.process:
      if case .coordinators = packet.content { elections.leadership.recordResponse(at: step.at) }
    case .timerFired(CoordinatorGroup.heartbeatTimer):
      guard let heard = group.value.raft.majorityHeardAt else { return }
      elections.heartbeat(of: step.process, majorityHeardAt: heard, at: step.at)
    default: break
    }
  }

  /// Follows a write of the replica. Returns whether it changed the log.
  private mutating func observeWrite(
    _ effect: Effect<Mesh>, _ status: ServerStatus, _ group: Boxed<CoordinatorGroup>, _ step: Step
  ) -> Bool {
    switch effect {
    case .append(.coordinators(.entry(let entry)), RaftRecord.logFile):
      safety.checkConfiguration(entry, status, step)
      safety.append(entry, step)
      return true
    case .truncate(RaftRecord.logFile, let keeping):
      safety.truncate(keeping: LogIndex(keeping), status, step)
      return true
    case .replace(RaftRecord.hardStateFile, .coordinators(.hardState(let state))): safety.store(state, step)
    // The node's other syncs may omit the directory, so they guarantee nothing about Raft's files.
    case .sync(let token, _) where group.value.isWriting(token): safety.sync(token, step)
    default: break
    }
    return false
  }

  private mutating func checkPromise(_ effect: Effect<Mesh>, term: Term, _ step: Step) {
    guard case .send(.packet(let packet), _, let token, _) = effect, packet.hops == 0,
      case .coordinators(let message) = packet.content
    else { return }
    switch message {
    case .voteReply(let reply) where reply.granted && !reply.isPreVote:
      safety.vote(for: packet.destination, in: reply.term, after: token, step)
    case .requestVote(let request) where !request.isPreVote:
      safety.vote(for: packet.source, in: request.term, after: token, step)
    // While a reply waited for its write, a later leader may have replaced the entries.
    case .appendReply(let reply) where reply.term >= term:
      if case .matched(let index) = reply.result { safety.acknowledge(index, in: reply.term, after: token, step) }
    default: break
    }
  }
}

extension Mesh {
  fileprivate var replica: Boxed<CoordinatorGroup>? { healing.coordinators }
}
