import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import Testing

@Suite("Log checker")
struct LogCheckerTests {
  @Test("A leader that removes entries from its log violates leader-append-only", arguments: [0, 1])
  func leaderTruncates(_ process: Int) {
    var harness = RaftHarness()
    harness.elect(0)
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    harness.step(process, .connectionClosed(Endpoint(NodeID(2)))) { effects in
      effects = [.truncate(RaftRecord.logFile, keeping: 0), .append(.entry(entry(1)), to: RaftRecord.logFile)]
    }
    #expect(harness.violatedNames == (process == 0 ? ["leader-append-only"] : []))
  }

  @Test("A leader that steps down because of a higher term may truncate its log")
  func formerLeaderTruncates() {
    var harness = RaftHarness()
    harness.elect(0)
    harness.append([entry(2)], to: 0, from: 1, term: 2)
    harness.complete(0)
    #expect(harness.servers[0].serverStatus.lastIndex == 1)
    #expect(harness.violatedNames == [])
  }

  @Test("Two different entries with the same index and term violate log-matching", arguments: [1, 2])
  func differentEntries(_ number: Int) {
    var harness = RaftHarness()
    harness.append([entry(1), entry(1, opening: 1)], to: 1, from: 0, term: 1)
    harness.append([entry(1), entry(1, opening: number)], to: 2, from: 0, term: 1)
    #expect(harness.violatedNames == (number == 1 ? [] : ["log-matching"]))
  }

  @Test("Equal entries after different ones violate log-matching", arguments: [1, 2])
  func differentPrefix(_ number: Int) {
    var harness = RaftHarness()
    harness.append([entry(1), entry(1, opening: 1), entry(2)], to: 1, from: 0, term: 2)
    harness.append([entry(1), entry(1, opening: number), entry(2)], to: 2, from: 0, term: 2)
    #expect(harness.violatedNames == (number == 1 ? [] : ["log-matching", "log-matching"]))
  }

  @Test("Different entries at one index are allowed if their terms differ")
  func differentTerms() {
    var harness = RaftHarness()
    harness.append([entry(1), entry(1, opening: 1)], to: 1, from: 0, term: 1)
    harness.append([entry(1), entry(2, opening: 2)], to: 2, from: 0, term: 2)
    harness.append([entry(1), entry(2, opening: 2)], to: 1, from: 0, term: 2)
    #expect(harness.violatedNames == [])
  }

  @Test("A new leader without a committed entry violates leader-completeness", arguments: [false, true])
  func incompleteLeader(_ complete: Bool) {
    var harness = RaftHarness()
    harness.elect(0)
    harness.complete(0)
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    harness.complete(1)
    harness.acknowledge(1, to: 0, from: 1, term: 1)
    #expect(harness.servers[0].serverStatus.commit == 1)
    if complete { harness.append([entry(1)], to: 2, from: 0, term: 1) }
    harness.campaign(2)
    harness.elect(2)
    #expect(harness.violatedNames == (complete ? [] : ["leader-completeness"]))
  }

  @Test("A leader of an earlier term need not have entries that were committed later")
  func lateLeader() {
    var harness = RaftHarness()
    harness.campaign(2)
    harness.campaign(0)
    harness.elect(0)
    harness.complete(0)
    harness.append([entry(2)], to: 1, from: 0, term: 2)
    harness.complete(1)
    harness.acknowledge(1, to: 0, from: 1, term: 2)
    harness.deliver(2, .voteReply(VoteReply(term: 1, granted: true)), from: 1)
    #expect(harness.servers[2].serverStatus.role == .leader)
    #expect(harness.violatedNames == [])
  }

  @Test("Two servers that commit different entries violate state-machine-safety", arguments: [0, 1])
  func differentCommits(_ commit: LogIndex) {
    var harness = RaftHarness()
    harness.append([entry(1)], to: 1, from: 0, term: 1, commit: 1)
    harness.append([entry(2)], to: 2, from: 0, term: 2, commit: commit)
    #expect(harness.violatedNames == (commit == 0 ? [] : ["state-machine-safety"]))
  }

  @Test("Two stores that differ after the same entries violate state-machine-safety", arguments: [1, 2])
  func differentStores(_ number: Int) {
    let log = { (number: Int) in [entry(1), entry(1, opening: number), entry(1, opening: 3)] }
    var other = RaftHarness()
    other.append(log(number), to: 2, from: 0, term: 1, commit: 3)
    var harness = RaftHarness()
    harness.append(log(1), to: 1, from: 0, term: 1, commit: 3)
    harness.append(log(1), to: 2, from: 0, term: 1)
    let message = AppendEntries(term: 1, previousIndex: 3, previousTerm: 1, commit: 3, entries: [])
    harness.step(
      2, .message(.raft(.appendEntries(message)), from: Endpoint(NodeID(0))), showing: other.servers[2])
    #expect(harness.violatedNames == (number == 1 ? [] : ["state-machine-safety"]))
  }

  @Test("A commit index that decreases violates commit-monotonicity", arguments: [false, true])
  func fallingCommit(_ falls: Bool) {
    var harness = RaftHarness()
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    let early = harness.servers[1]
    harness.append([], to: 1, from: 0, term: 1, behind: (1, 1), commit: 1)
    harness.step(1, .connectionClosed(Endpoint(NodeID(0))), showing: falls ? early : nil)
    #expect(Set(harness.violatedNames) == (falls ? ["commit-monotonicity"] : []))
  }

  @Test("A commit index beyond the end of the log violates commit-monotonicity", arguments: [false, true])
  func commitBeyondLog(_ beyond: Bool) {
    var harness = RaftHarness()
    harness.append([entry(1), entry(1, opening: 1)], to: 1, from: 0, term: 1, commit: 2)
    // An illegitimate leader overwrites committed entries.
    harness.append(beyond ? [entry(2)] : [entry(2), entry(2, opening: 2)], to: 1, from: 2, term: 2)
    #expect(harness.violatedNames == ["state-machine-safety"] + (beyond ? ["commit-monotonicity"] : []))
  }

  @Test("Removing a committed entry violates state-machine-safety", arguments: [1, 2])
  func removesCommitted(_ commit: LogIndex) {
    var harness = RaftHarness()
    harness.append([entry(1), entry(1, opening: 1)], to: 1, from: 0, term: 1, commit: commit)
    harness.append([entry(2)], to: 1, from: 2, term: 2, behind: (1, 1))
    #expect(harness.violatedNames == (commit == 1 ? [] : ["state-machine-safety"]))
  }

  @Test("A restarted server may apply entries from the first one again")
  func appliesAgain() {
    var harness = RaftHarness()
    harness.append([entry(1)], to: 1, from: 0, term: 1, commit: 1)
    harness.complete(1)
    harness.crash(1)
    harness.restart(1, finding: HardState(term: 1), [entry(1)])
    #expect(harness.violatedNames == [])
  }

  @Test("An entry in memory that was not written to disk violates stored-log", arguments: [false, true])
  func unwritten(_ written: Bool) {
    var harness = RaftHarness()
    harness.elect(0) { effects in
      if !written { effects.removeAll { if case .append = $0 { true } else { false } } }
    }
    #expect(harness.violatedNames == (written ? [] : ["stored-log"]))
  }
}

@Suite("Snapshot checker")
struct SnapshotCheckerTests {
  static func snapshot(_ index: LogIndex, _ term: Term) -> Snapshot {
    Snapshot(lastIndex: index, lastTerm: term, content: [1])
  }

  /// A cluster with three entries of term 1, where n2 stores a snapshot and then compacts its log.
  private func harness(_ snapshot: Snapshot?, forgetting position: Int, completes: Bool = true) -> RaftHarness {
    var harness = RaftHarness()
    harness.elect(0)
    harness.complete(0)
    harness.append([entry(1), entry(1, opening: 1), entry(1, opening: 2)], to: 1, from: 0, term: 1, commit: 0)
    harness.complete(1)
    harness.append([], to: 1, from: 0, term: 1, behind: (3, 1), commit: 1)
    if let snapshot {
      harness.step(1, .connectionClosed(Endpoint(NodeID(2)))) { effects in
        effects = [
          .replace(RaftRecord.snapshotFile, with: .snapshot(snapshot)), .sync(WriteToken(40), directory: true),
        ]
      }
      if completes { harness.step(1, .writeCompleted(WriteToken(40))) { $0 = [] } }
    }
    harness.step(1, .connectionClosed(Endpoint(NodeID(2)))) { effects in
      effects = [.discard(RaftRecord.logFile, before: position)]
    }
    return harness
  }

  @Test("Compacting entries that no durable snapshot covers violates forgotten-is-in-a-snapshot")
  func forgotten() {
    #expect(harness(Self.snapshot(1, 1), forgetting: 1).violatedNames == [])
    #expect(harness(Self.snapshot(1, 1), forgetting: 2).violatedNames == ["forgotten-is-in-a-snapshot"])
    #expect(
      harness(Self.snapshot(1, 1), forgetting: 1, completes: false).violatedNames == ["forgotten-is-in-a-snapshot"])
    #expect(harness(nil, forgetting: 1).violatedNames == ["forgotten-is-in-a-snapshot"])
  }

  @Test("A snapshot of uncommitted entries violates state-machine-safety")
  func uncommitted() {
    #expect(harness(Self.snapshot(3, 1), forgetting: 1).violatedNames == ["state-machine-safety"])
  }
}
