import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineRaftHosting

/// Examines the messages and writes of a step.
extension RaftChecker {
  /// The checks that are deferred until all effects of a step are known. They cannot run earlier because a vote or
  /// an acknowledgment may wait for a sync that is issued later in the same step.
  struct DeferredChecks {
    var promised = false
    var answered = false
    var responded = false
    var wroteLog = false
    var sentSnapshot = false
    var snapshot: Snapshot?
  }

  mutating func inspectEffects(
    _ effects: borrowing Effects<RaftKV>, _ serverStatus: ServerStatus, _ ownVersion: WireVersion,
    _ step: Step
  ) -> DeferredChecks {
    var found = DeferredChecks()
    effects.items.forEachBorrowed { inspect($0, &found, serverStatus, ownVersion, step) }
    return found
  }

  private mutating func inspect(
    _ effect: Effect<RaftKV>, _ found: inout DeferredChecks, _ serverStatus: ServerStatus,
    _ ownVersion: WireVersion,
    _ step: Step
  ) {
    switch effect {
    case .send(.raft(let message, let header), let peer, _, _):
      checkSentVersion(header, ownVersion, step)
      switch message {
      case .appendEntries(let request): checkAppendEntries(to: peer.host.index, request, in: header.version, step)
      case .readIndex, .readIndexReply: break
      case .installSnapshot: found.sentSnapshot = true
      case .requestVote, .voteReply, .appendReply, .snapshotReply: found.promised = true
      case .timeoutNow: checkSuccessor(peer.host.index, serverStatus, step)
      }
    case .send(.sessionOpened(let answer), _, _, _): if answer.session > 0 { found.answered = true }
    case .send(.response(let response), _, _, _):
      found.responded = true
      switch response.answer {
      case .outcome: found.answered = true
      case .expired: expirations += 1
      case .refused, .conflict: break
      }
    case .append(.entry(let entry), RaftRecord.logFile):
      found.wroteLog = true
      if entry.isConfiguration { checkConfiguration(entry, serverStatus, step) }
      safety.append(entry, step)
    case .truncate(RaftRecord.logFile, let keeping):
      found.wroteLog = true
      safety.truncate(keeping: LogIndex(keeping), serverStatus, step)
    case .discard(RaftRecord.logFile, let position):
      found.wroteLog = true
      safety.discard(before: LogIndex(position), step)
    case .replace(RaftRecord.hardStateFile, .hardState(let state)):
      safety.store(state, step)
    case .replace(RaftRecord.snapshotFile, .snapshot(let snapshot)):
      found.snapshot = snapshot
      safety.store(snapshot, step)
    case .sync(let token, _):
      safety.sync(token, step)
    default: break
    }
  }

  mutating func checkPromises(
    _ effects: borrowing Effects<RaftKV>, _ program: borrowing RaftKV, _ step: Step
  ) {
    effects.items.forEachBorrowed { effect in
      switch effect {
      case .send(.raft(.voteReply(let reply), _), let peer, let token, _):
        guard reply.granted else { return }
        checkGrant(reply, to: peer.host, program, step)
        guard !reply.isPreVote else { return }
        safety.vote(for: peer.host, in: reply.term, after: token, step)
      case .send(.raft(.requestVote(let request), _), _, let token, _):
        // A server that requests votes has voted for itself. A pre-vote request implies no vote.
        guard !request.isPreVote else { return }
        safety.vote(for: NodeID(UInt32(step.process)), in: request.term, after: token, step)
      case .send(.raft(.appendReply(let reply), _), _, let token, _):
        guard case .matched(let index) = reply.result else { return }
        safety.acknowledge(index, in: reply.term, after: token, step)
      default: break
      }
    }
  }

  /// Records the snapshot chunks that a leader sent.
  mutating func noteSnapshots(_ effects: borrowing Effects<RaftKV>, _ step: Step) {
    effects.items.forEachBorrowed { effect in
      guard case .send(.raft(.installSnapshot(let request), _), let peer, _, _) = effect,
        peer.host.index < conversations[step.process].followers.count
      else { return }
      conversations[step.process].followers[peer.host.index].recordSent(snapshotUpTo: request.name.lastIndex)
    }
  }

  private mutating func checkConfiguration(_ entry: Entry, _ serverStatus: ServerStatus, _ step: Step) {
    safety.checkConfiguration(entry, serverStatus, step)
    guard let configuration = entry.configuration, serverStatus.role == .leader, entry.term == serverStatus.term
    else { return }
    // The leader begins to communicate with the servers that join.
    let before = safety.configuration(of: step.process).members
    for node in configuration.members
    where !before.contains(node) && node.index < conversations[step.process].followers.count {
      conversations[step.process].followers[node.index] = FollowerView(
        highestSent: safety.views[step.process].log.count)
    }
  }
}
