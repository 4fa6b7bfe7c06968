import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import Testing

@Suite("Durability checker")
struct DurabilityCheckerTests {
  @Test("Acknowledging entries before they are stored violates promise-before-durable", arguments: [false, true])
  func earlyAcknowledgement(_ respondEarly: Bool) {
    var harness = RaftHarness()
    harness.append([entry(1)], to: 1, from: 0, term: 1) { if respondEarly { withoutWaiting(&$0) } }
    #expect(harness.violatedNames == (respondEarly ? ["promise-before-durable"] : []))
  }

  @Test(
    "Answering a heartbeat while entries are being written violates promise-before-durable",
    arguments: [false, true])
  func earlyHeartbeatReply(_ respondEarly: Bool) {
    var harness = RaftHarness()
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    if !respondEarly { harness.complete(1) }
    harness.append([], to: 1, from: 0, term: 1, behind: (1, 1), changing: withoutWaiting)
    #expect(harness.violatedNames == (respondEarly ? ["promise-before-durable"] : []))
  }

  @Test("Acknowledging entries after an earlier write violates promise-before-durable", arguments: [1, 2])
  func wrongToken(_ token: UInt64) {
    var harness = RaftHarness()
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    harness.append([entry(1, opening: 1)], to: 1, from: 0, term: 1, behind: (1, 1)) { effects in
      for position in effects.indices {
        guard case .send(let message, let peer, _, let span) = effects[position] else { continue }
        effects[position] = .send(message, to: peer, after: WriteToken(token), under: span)
      }
    }
    #expect(harness.violatedNames == (token == 1 ? ["promise-before-durable"] : []))
  }

  @Test(
    "Committing an entry that only a minority has stored violates committed-is-durable", arguments: [false, true])
  func forgedAcknowledgement(_ stored: Bool) {
    var harness = RaftHarness()
    harness.elect(0)
    harness.complete(0)
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    if stored { harness.complete(1) }
    harness.acknowledge(1, to: 0, from: 1, term: 1)
    #expect(harness.servers[0].serverStatus.commit == 1)
    #expect(harness.violatedNames == (stored ? [] : ["committed-is-durable"]))
  }

  @Test("A copy that was stored and then truncated does not count toward a majority", arguments: [false, true])
  func truncatedCopy(_ truncated: Bool) {
    var harness = RaftHarness()
    harness.elect(0)
    harness.complete(0)
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    harness.complete(1)
    if truncated { harness.append([entry(2)], to: 1, from: 2, term: 2) }
    harness.acknowledge(1, to: 0, from: 1, term: 1)
    #expect(harness.violatedNames == (truncated ? ["committed-is-durable"] : []))
  }

  @Test("Entries of a failed write do not count as stored", arguments: [false, true])
  func failedWrite(_ fails: Bool) {
    var harness = RaftHarness()
    harness.elect(0)
    harness.complete(0)
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    if fails { harness.step(1, .writeFailed(WriteToken(1))) }
    harness.complete(1)
    harness.acknowledge(1, to: 0, from: 1, term: 1)
    #expect(harness.violatedNames == (fails ? ["committed-is-durable"] : []))
  }

  @Test(
    "Answering from an entry that only a minority has stored violates acknowledged-is-durable",
    arguments: [false, true])
  func earlyOutcome(_ stored: Bool) {
    var harness = RaftHarness()
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    harness.complete(1)
    harness.append([entry(1)], to: 2, from: 0, term: 1)
    if stored { harness.complete(2) }
    harness.append([], to: 1, from: 0, term: 1, behind: (1, 1), commit: 1) { effects in
      let response = KVResponse(request: RequestID(1), attempt: 1, answer: .outcome(KVOutcome(.done, index: 1)))
      effects.append(.send(.response(response), to: Endpoint(NodeID(9)), after: nil, under: nil))
    }
    #expect(harness.violatedNames == (stored ? [] : ["acknowledged-is-durable"]))
  }

  @Test("A rejection may be sent before anything is stored")
  func rejectionReply() {
    var harness = RaftHarness()
    harness.append([entry(1)], to: 1, from: 0, term: 1, commit: 1) { effects in
      let response = KVResponse(request: RequestID(1), attempt: 1, answer: .refused(leader: nil))
      effects.append(.send(.response(response), to: Endpoint(NodeID(9)), after: nil, under: nil))
    }
    #expect(harness.violatedNames == [])
  }

  @Test("A stored vote that is missing after a restart violates recovered-state", arguments: [false, true])
  func lostVote(_ completed: Bool) {
    var harness = RaftHarness()
    harness.sendVoteRequest(of: 1, for: 0, term: 1)
    if completed { harness.complete(1) }
    harness.crash(1)
    harness.restart(1, finding: HardState(term: 1))
    #expect(harness.violatedNames == (completed ? ["recovered-state"] : []))
  }

  @Test("A server that ignores the vote on its disk violates recovered-state", arguments: [false, true])
  func forgottenVote(_ forgets: Bool) {
    var other = RaftHarness()
    other.restart(1, finding: HardState(term: 1))
    var harness = RaftHarness()
    harness.restart(1, finding: HardState(term: 1, vote: NodeID(0)), showing: forgets ? other.servers[1] : nil)
    #expect(harness.violatedNames == (forgets ? ["recovered-state"] : []))
  }

  @Test("A stored entry that is missing after a restart violates recovered-state", arguments: [false, true])
  func lostEntry(_ completed: Bool) {
    var harness = RaftHarness()
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    if completed { harness.complete(1) }
    harness.crash(1)
    harness.restart(1, finding: HardState(term: 1))
    #expect(harness.violatedNames == (completed ? ["recovered-state"] : []))
  }

  @Test(
    "After a crash during a truncation, the log may be in the old or the new state",
    arguments: [[entry(1), entry(1, opening: 1)], [entry(1)], [entry(1), entry(2)], []])
  func crashDuringTruncation(_ found: [Entry]) {
    var harness = RaftHarness()
    harness.append([entry(1), entry(1, opening: 1)], to: 1, from: 0, term: 1)
    harness.complete(1)
    harness.append([entry(2)], to: 1, from: 0, term: 2, behind: (1, 1))
    harness.crash(1)
    harness.restart(1, finding: HardState(term: 1), found)
    #expect(harness.violatedNames == (found.isEmpty ? ["recovered-state"] : []))
  }

  @Test("Entries found after a crash count as stored, even if their write had not completed")
  func recoveredUnsyncedEntries() {
    var harness = RaftHarness()
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    harness.crash(1)
    harness.restart(1, finding: HardState(term: 1), [entry(1)])
    harness.append([], to: 1, from: 0, term: 1, behind: (1, 1))
    harness.crash(1)
    #expect(harness.violatedNames == [])
    harness.restart(1, finding: HardState(term: 1))
    #expect(harness.violatedNames == ["recovered-state"])
  }

  @Test(
    "A damaged entry causes no violation, but voting afterward violates impaired-abstains",
    arguments: [false, true])
  func damagedEntry(_ votes: Bool) {
    var harness = RaftHarness()
    harness.append([entry(1), entry(1, opening: 1)], to: 1, from: 0, term: 1)
    harness.complete(1)
    harness.append([], to: 1, from: 0, term: 1, behind: (2, 1), commit: 2)
    harness.crash(1)
    harness.restart(1, finding: HardState(term: 1), [entry(1), entry(1, opening: 1)], damaged: 0)
    #expect(harness.violatedNames == [])
    harness.complete(1)
    harness.sendVoteRequest(of: 1, for: 2, term: 2) { effects in
      guard votes else { return }
      effects = [
        .replace(RaftRecord.hardStateFile, with: .hardState(HardState(term: 2, vote: NodeID(2)))),
        .sync(WriteToken(9), directory: true),
        .send(
          .raft(.voteReply(VoteReply(term: 2, granted: true))), to: Endpoint(NodeID(2)), after: WriteToken(9),
          under: nil),
      ]
    }
    #expect(harness.violatedNames == (votes ? ["impaired-abstains"] : []))
  }

  @Test("A disk that was wiped causes no violation")
  func forgotten() {
    var harness = RaftHarness()
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    harness.complete(1)
    harness.checker.observeDataLoss(process: 1)
    harness.crash(1)
    harness.restart(1, finding: HardState(term: 1))
    #expect(harness.violatedNames == [])
  }

  @Test("A copy of a checker works independently")
  func copies() {
    var harness = RaftHarness()
    harness.elect(0)
    var fork = harness
    fork.elect(2)
    #expect(fork.violatedNames == ["election-safety"])
    #expect(harness.violatedNames == [])
    harness.campaign(2)
    harness.elect(2)
    #expect(harness.violatedNames == [])
  }

  @Test("At most 100 violations are recorded")
  func violationLimit() {
    var harness = RaftHarness()
    for term in 1...150 { harness.sendVoteRequest(of: 1, for: 0, term: Term(term), changing: withoutWaiting) }
    #expect(harness.checker.violations.count == 100)
  }
}
