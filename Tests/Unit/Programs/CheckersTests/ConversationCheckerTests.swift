import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftKVProgram
import Testing

@Suite("Raft message checker")
struct ConversationCheckerTests {
  typealias Change = (inout ContiguousArray<Effect<RaftKV>>) -> Void

  /// Returns a change that adds a send of `message` to the effects.
  private static func alsoSending(_ message: Message, to peer: Int) -> Change {
    { $0.append(.send(.raft(message), to: Endpoint(NodeID(UInt32(peer))), after: nil, under: nil)) }
  }

  /// Returns an AppendEntries message whose entries follow `previous`.
  private static func appendMessage(after previous: LogIndex, _ entries: [Entry] = []) -> Message {
    .appendEntries(
      AppendEntries(
        term: 2, previousIndex: previous, previousTerm: 1, commit: 0, entries: ContiguousArray(entries)))
  }

  private static func rejection(of previous: LogIndex) -> Message {
    .appendReply(
      AppendReply(term: 2, result: .rejected(previous: previous, conflictTerm: 0, conflictIndex: previous)))
  }

  /// Returns a cluster whose term 2 leader has five entries of term 1 and has sent its own sixth entry to all
  /// peers.
  private static func leading() -> RaftHarness {
    var harness = RaftHarness()
    harness.crash(0)
    harness.restart(0, finding: HardState(term: 1), [entry(1)] + (1...4).map { entry(1, opening: $0) })
    harness.elect(0)
    return harness
  }

  // MARK: Leaders

  @Test(
    "Resending entries that a follower acknowledged violates acknowledged-is-not-sent-again", arguments: [5, 6])
  func resendAcknowledged(_ previous: LogIndex) {
    var harness = Self.leading()
    harness.acknowledge(6, to: 0, from: 1, term: 2)
    harness.step(
      0, .connectionClosed(Endpoint(NodeID(2))),
      changing: Self.alsoSending(Self.appendMessage(after: previous), to: 1))
    #expect(
      harness.violatedNames.filter { $0.contains("again") }
        == (previous < 6 ? ["acknowledged-is-not-sent-again"] : []))
  }

  @Test("A follower that lost its entries may be sent them again, but only in its new incarnation")
  func resendAfterDataLoss() {
    var harness = Self.leading()
    harness.deliver(0, .appendReply(AppendReply(term: 2, incarnation: 1, result: .matched(5))), from: 1)
    harness.deliver(
      0, .appendReply(AppendReply(term: 2, incarnation: 2, lost: .entries, result: .matched(2))), from: 1)
    harness.deliver(0, .appendReply(AppendReply(term: 2, incarnation: 1, result: .matched(5))), from: 1)
    harness.step(
      0, .connectionClosed(Endpoint(NodeID(2))), changing: Self.alsoSending(Self.appendMessage(after: 2), to: 1))
    #expect(harness.violatedNames == [])
  }

  @Test(
    "Repeatedly probing a restarted follower for an entry that it lost violates follower-catches-up",
    arguments: [false, true])
  func lostTail(_ goesBack: Bool) {
    var harness = Self.leading()
    harness.acknowledge(6, to: 0, from: 1, term: 2)
    for round in 1...UInt64(12) {
      let previous: LogIndex = goesBack && round > 1 ? 4 : 6
      let result: AppendReply.Result =
        previous > 4 ? .rejected(previous: previous, conflictTerm: 0, conflictIndex: 5) : .matched(previous)
      let next = AppendEntries(
        term: 2, previousIndex: goesBack ? 4 : 6, previousTerm: 1, commit: 0, round: round, entries: [])
      harness.deliver(
        0, .appendReply(AppendReply(term: 2, round: round + 1, incarnation: 2, result: result)), from: 1
      ) {
        silenced(&$0)
        Self.alsoSending(.appendEntries(next), to: 1)(&$0)
      }
    }
    #expect(harness.violatedNames == (goesBack ? [] : ["follower-catches-up"]))
  }

  @Test(
    "A leader that backtracks one entry at a time makes progress, even if a lower rejection arrives late",
    arguments: [false, true], [1, 3] as [UInt64])
  func lateRejection(_ goesBack: Bool, ofRound lateRound: UInt64) {
    var harness = Self.leading()
    func deliver(_ result: AppendReply.Result, round: UInt64, thenProbeAfter previous: LogIndex) {
      let next = AppendEntries(
        term: 2, previousIndex: previous, previousTerm: 1, commit: 0, round: round + 1, entries: [])
      harness.deliver(0, .appendReply(AppendReply(term: 2, round: round, incarnation: 1, result: result)), from: 1)
      {
        silenced(&$0)
        Self.alsoSending(.appendEntries(next), to: 1)(&$0)
      }
    }
    func rejected(_ entry: LogIndex) -> AppendReply.Result {
      .rejected(previous: entry, conflictTerm: 0, conflictIndex: entry)
    }
    deliver(rejected(4), round: 1, thenProbeAfter: 3)
    deliver(.matched(3), round: 2, thenProbeAfter: 40)
    deliver(rejected(4), round: lateRound, thenProbeAfter: 40)
    for step in 0..<LogIndex(30) {
      let previous = goesBack ? 40 - step : 40
      deliver(rejected(previous), round: 3 + UInt64(step), thenProbeAfter: goesBack ? previous - 1 : previous)
    }
    #expect(harness.violatedNames.contains("follower-catches-up") == !goesBack)
  }

  @Test("A leader that repeatedly backtracks to the same entry violates follower-catches-up")
  func repeatedBacktracking() {
    var harness = Self.leading()
    for round in 1...UInt64(30) {
      let (previous, retry): (LogIndex, LogIndex) = round.isMultiple(of: 2) ? (5, 4) : (4, 5)
      let result = AppendReply.Result.rejected(previous: previous, conflictTerm: 0, conflictIndex: previous)
      let next = AppendEntries(
        term: 2, previousIndex: retry, previousTerm: 1, commit: 0, round: round + 1, entries: [])
      harness.deliver(0, .appendReply(AppendReply(term: 2, round: round, incarnation: 1, result: result)), from: 1)
      {
        silenced(&$0)
        Self.alsoSending(.appendEntries(next), to: 1)(&$0)
      }
    }
    #expect(harness.violatedNames.contains("follower-catches-up"))
  }

  @Test("Probing at a higher index after a rejection violates search-descends", arguments: [3, 4])
  func ascendingProbe(_ previous: LogIndex) {
    var harness = Self.leading()
    harness.deliver(0, Self.rejection(of: 5), from: 1, changing: silenced)
    harness.step(
      0, .connectionClosed(Endpoint(NodeID(2))), changing: Self.alsoSending(Self.appendMessage(after: 3), to: 1))
    harness.deliver(0, Self.rejection(of: 4), from: 1) { effects in
      silenced(&effects)
      Self.alsoSending(Self.appendMessage(after: previous), to: 1)(&effects)
    }
    #expect(harness.violatedNames == (previous > 3 ? ["search-descends"] : []))
  }

  @Test("Skipping an entry that the leader has not sent yet violates nothing-is-skipped", arguments: [6, 7])
  func skipping(_ previous: LogIndex) {
    var harness = Self.leading()
    harness.step(
      0, .connectionClosed(Endpoint(NodeID(2))),
      changing: Self.alsoSending(Self.appendMessage(after: previous), to: 1))
    #expect(harness.violatedNames == (previous > 6 ? ["nothing-is-skipped"] : []))
  }

  @Test("A new leader that starts after its own first entry violates nothing-is-skipped")
  func beginningTooLate() {
    var harness = RaftHarness()
    harness.elect(0) { effects in
      silenced(&effects)
      let appendMessage = AppendEntries(term: 1, previousIndex: 1, previousTerm: 1, commit: 0, entries: [])
      Self.alsoSending(.appendEntries(appendMessage), to: 1)(&effects)
    }
    #expect(harness.violatedNames == ["nothing-is-skipped"])
  }

  // MARK: Servers that receive requests

  @Test(
    "Ignoring a request from an earlier term violates stale-requests-are-answered", arguments: [false, true],
    [
      Message.requestVote(RequestVote(term: 1, lastIndex: 9, lastTerm: 1)),
      .requestVote(RequestVote(term: 1, lastIndex: 9, lastTerm: 1, isPreVote: true)),
      .appendEntries(AppendEntries(term: 1, previousIndex: 0, previousTerm: 0, commit: 0, entries: [])),
    ])
  func silence(_ isSilent: Bool, _ request: Message) {
    var harness = Self.leading()
    harness.deliver(0, request, from: 2) { if isSilent { silenced(&$0) } }
    #expect(harness.violatedNames == (isSilent ? ["stale-requests-are-answered"] : []))
  }

  @Test("A server with a damaged disk need not respond until it has recorded the loss")
  func silentWithALoss() {
    var harness = RaftHarness()
    harness.restart(1, finding: HardState(term: 5), [entry(1), entry(2)], damaged: 1)
    harness.sendVoteRequest(of: 1, for: 2, term: 4)
    #expect(harness.violatedNames == [])
  }

  @Test("Denying a vote that was already granted violates vote-is-repeated", arguments: [false, true])
  func repeatedVoteDenied(_ refuses: Bool) {
    var harness = RaftHarness()
    harness.sendVoteRequest(of: 1, for: 0, term: 1)
    harness.complete(1)
    harness.sendVoteRequest(of: 1, for: 0, term: 1) { effects in
      guard refuses else { return }
      silenced(&effects)
      Self.alsoSending(.voteReply(VoteReply(term: 1, granted: false)), to: 0)(&effects)
    }
    #expect(harness.violatedNames == (refuses ? ["vote-is-repeated"] : []))
  }

  @Test("A duplicate vote request may be rejected once the voter's log has grown")
  func grown() {
    var harness = RaftHarness()
    harness.sendVoteRequest(of: 1, for: 0, term: 1)
    harness.complete(1)
    harness.append([entry(1)], to: 1, from: 0, term: 1)
    harness.complete(1)
    harness.sendVoteRequest(of: 1, for: 0, term: 1)
    #expect(harness.violatedNames == [])
  }
}
