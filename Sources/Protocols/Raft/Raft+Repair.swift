import FaultlinePrimitives

/// Recovery of a server whose disk has lost data that the server had acknowledged. After "Protocol-Aware Recovery for
/// Consensus-Based Storage", Alagappan and others, 2018: a record that was torn while it was written is removed, but a
/// record that was damaged after it was durable is never mistaken for a torn one. The server keeps its log up to the
/// damage, follows its leader, and grants no vote until it has recovered.
///
/// A voter must have every committed entry that it acknowledged. The leader may count acknowledgements from before the
/// restart until it hears from the restarted server. Once it has, and has committed an entry of its own term, its
/// commit index covers every entry that was committed with the help of those acknowledgements.
extension Raft {
  var mayVote: Bool { state.lost == .nothing }

  /// Called after a message of the leader was stored, with the answer that it gets.
  mutating func recordRepair(
    _ request: AppendEntries, _ result: AppendReply.Result, _ actions: inout Outbox<Action>
  ) {
    guard state.lost == .entries, request.repairedIncarnation == incarnation, case .matched(let index) = result,
      index >= request.commit
    else { return }
    repairGoal = request.commit
    continueRepair(&actions)
  }

  /// Called after a write. If the loss is recorded on disk, the damaged records can be removed; if all lost entries are
  /// durable again, the server has recovered.
  mutating func continueRepair(_ actions: inout Outbox<Action>) {
    if isStoringLoss, writes.isIdle {
      isStoringLoss = false
      removeLeftoverRecords(&actions)
    }
    // This must not share a write with the last of the entries: a crash could keep the one and lose the other.
    if let repairGoal, writes.durable >= repairGoal, state.lost == .entries {
      state.lost = .nothing
      self.repairGoal = nil
      save(&actions)
    }
  }

  /// Records on disk that are not part of the log.
  enum LeftoverRecords: Hashable, Sendable {
    case none
    /// Records after its end, which were torn or follow a lost one.
    case afterLog
    /// All records, because they do not continue from the snapshot.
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
