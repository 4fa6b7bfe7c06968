import FaultlinePrimitives

/// Recovery of a server whose disk lost acknowledged data. Based on "Protocol-Aware Recovery for Consensus-Based
/// Storage" (Alagappan et al., 2018): a torn write is removed, but a record that was corrupted after it became
/// durable is never mistaken for a torn write. The server keeps its log up to the corruption, follows its leader,
/// and grants no votes until it has recovered.
///
/// Before it votes again, the server must have every committed entry that it acknowledged. Until the leader hears
/// from the restarted server, it may still count acknowledgments sent before the restart. Once the leader has heard
/// from the server and has committed an entry of its own term, the leader's commit index covers every entry that
/// those acknowledgments helped to commit.
extension Raft {
  var mayVote: Bool { state.lost == .nothing }

  /// Lets a server that lost its vote recover like one that only lost entries. It counts as having voted for the leader
  /// in the current term.
  ///
  /// The leader may order this only when every member has acknowledged an entry that was proposed after the loss. No
  /// member had then entered a later term, so the lost vote cannot be in one.
  public mutating func readmit(by sender: NodeID, term: Term, incarnation: UInt64, _ actions: inout Outbox<Action>)
  {
    guard state.lost == .vote, !isStoringLoss, leader == sender, term == self.term, incarnation == self.incarnation
    else { return }
    state = HardState(term: term, vote: sender, lost: .entries)
    save(&actions)
    flush(&actions)
  }

  /// Advances the repair of lost entries after an AppendEntries request was processed with `result`.
  mutating func recordRepair(
    _ request: AppendEntries, _ result: AppendReply.Result, _ actions: inout Outbox<Action>
  ) {
    guard state.lost == .entries, request.repairedIncarnation == incarnation, case .matched(let index) = result,
      index >= request.commit
    else { return }
    repairGoal = request.commit
    continueRepair(&actions)
  }

  /// Continues repairing the log after a write completes. Once the server has durably recorded that it lost data,
  /// removes the damaged records. Once all lost entries are durable again, clears the data loss marker.
  mutating func continueRepair(_ actions: inout Outbox<Action>) {
    if isStoringLoss, writes.isIdle {
      isStoringLoss = false
      removeLeftoverRecords(&actions)
    }
    // Clearing the loss must not share a write with the last entries: a crash could persist only the former.
    if let repairGoal, writes.durable >= repairGoal, state.lost == .entries {
      state.lost = .nothing
      self.repairGoal = nil
      save(&actions)
    }
  }

  /// Records on disk that are not part of the log.
  enum LeftoverRecords: Hashable, Sendable {
    case none
    /// The damaged records lie beyond the end of the recovered log. They were either partially written or come
    /// after a lost record.
    case afterLog
    /// All stored log records are unusable, because they do not continue from the snapshot.
    case all
  }

  mutating func removeLeftoverRecords(_ actions: inout Outbox<Action>) {
    switch leftoverRecords {
    case .none: return
    case .afterLog: actions.append(.truncate(after: log.lastIndex))
    case .all:
      actions.append(.truncate(after: log.base))
      if log.base > 0 { actions.append(.discard(upTo: log.base)) }
    }
    leftoverRecords = .none
    writes.isDirty = true
  }
}
