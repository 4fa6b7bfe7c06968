import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftKVProgram
import Testing

@Suite("The checker of messages between servers")
struct ConversationCheckerTests {
  typealias Change = (inout ContiguousArray<Effect<RaftKV>>) -> Void

  /// Also sends this message.
  private static func saying(_ message: Message, to peer: Int) -> Change {
    { $0.append(.send(.raft(message), to: Endpoint(NodeID(UInt32(peer))), after: nil, under: nil)) }
  }

  /// A leader's message whose entries follow `previous`.
  private static func word(after previous: LogIndex, _ entries: [Entry] = []) -> Message {
    .appendEntries(
      AppendEntries(
        term: 2, previousIndex: previous, previousTerm: 1, commit: 0, entries: ContiguousArray(entries)))
  }

  private static func rejection(of previous: LogIndex) -> Message {
    .appendReply(
      AppendReply(term: 2, result: .rejected(previous: previous, conflictTerm: 0, conflictIndex: previous)))
  }

  /// The leader of term 2, with five entries of term 1 and its own sixth; all others have been sent the sixth.
  private static func leading() -> Stage {
    var stage = Stage()
    stage.crash(0)
    stage.restart(0, finding: HardState(term: 1), [entry(1)] + (1...4).map { entry(1, opening: $0) })
    stage.elect(0)
    return stage
  }

  // MARK: Leaders

  @Test(
    "Resending entries that a follower acknowledged violates acknowledged-is-not-sent-again", arguments: [5, 6])
  func goingBack(_ previous: LogIndex) {
    var stage = Self.leading()
    stage.acknowledge(6, to: 0, from: 1, term: 2)
    stage.step(
      0, .connectionClosed(Endpoint(NodeID(2))), changing: Self.saying(Self.word(after: previous), to: 1))
    #expect(stage.fired.filter { $0.contains("again") } == (previous < 6 ? ["acknowledged-is-not-sent-again"] : []))
  }

  @Test("A follower that lost its entries may be sent them again, but only in its new incarnation")
  func sentToTheForgetful() {
    var stage = Self.leading()
    stage.hear(0, .appendReply(AppendReply(term: 2, incarnation: 1, result: .matched(5))), from: 1)
    stage.hear(
      0, .appendReply(AppendReply(term: 2, incarnation: 2, lost: .entries, result: .matched(2))), from: 1)
    stage.hear(0, .appendReply(AppendReply(term: 2, incarnation: 1, result: .matched(5))), from: 1)
    stage.step(0, .connectionClosed(Endpoint(NodeID(2))), changing: Self.saying(Self.word(after: 2), to: 1))
    #expect(stage.fired == [])
  }

  @Test(
    "A leader that keeps asking a restarted follower for an entry that its disk has lost violates follower-catches-up",
    arguments: [false, true])
  func lostTail(_ goesBack: Bool) {
    var stage = Self.leading()
    stage.acknowledge(6, to: 0, from: 1, term: 2)
    for round in 1...UInt64(12) {
      let previous: LogIndex = goesBack && round > 1 ? 4 : 6
      let result: AppendReply.Result =
        previous > 4 ? .rejected(previous: previous, conflictTerm: 0, conflictIndex: 5) : .matched(previous)
      let next = AppendEntries(
        term: 2, previousIndex: goesBack ? 4 : 6, previousTerm: 1, commit: 0, round: round, entries: [])
      stage.hear(0, .appendReply(AppendReply(term: 2, round: round + 1, incarnation: 2, result: result)), from: 1) {
        silenced(&$0)
        Self.saying(.appendEntries(next), to: 1)(&$0)
      }
    }
    #expect(stage.fired == (goesBack ? [] : ["follower-catches-up"]))
  }

  @Test(
    "A leader that goes back by one entry at a time makes progress, also if a lower rejection arrives late",
    arguments: [false, true], [1, 3] as [UInt64])
  func lateRejection(_ goesBack: Bool, ofRound lateRound: UInt64) {
    var stage = Self.leading()
    func hear(_ result: AppendReply.Result, round: UInt64, thenAskAfter previous: LogIndex) {
      let next = AppendEntries(
        term: 2, previousIndex: previous, previousTerm: 1, commit: 0, round: round + 1, entries: [])
      stage.hear(0, .appendReply(AppendReply(term: 2, round: round, incarnation: 1, result: result)), from: 1) {
        silenced(&$0)
        Self.saying(.appendEntries(next), to: 1)(&$0)
      }
    }
    func rejected(_ entry: LogIndex) -> AppendReply.Result {
      .rejected(previous: entry, conflictTerm: 0, conflictIndex: entry)
    }
    hear(rejected(4), round: 1, thenAskAfter: 3)
    hear(.matched(3), round: 2, thenAskAfter: 40)
    hear(rejected(4), round: lateRound, thenAskAfter: 40)
    for step in 0..<LogIndex(30) {
      let previous = goesBack ? 40 - step : 40
      hear(rejected(previous), round: 3 + UInt64(step), thenAskAfter: goesBack ? previous - 1 : previous)
    }
    #expect(stage.fired.contains("follower-catches-up") == !goesBack)
  }

  @Test("A leader that goes back to the same entry again and again violates follower-catches-up")
  func searchInCircles() {
    var stage = Self.leading()
    for round in 1...UInt64(30) {
      let (previous, retry): (LogIndex, LogIndex) = round.isMultiple(of: 2) ? (5, 4) : (4, 5)
      let result = AppendReply.Result.rejected(previous: previous, conflictTerm: 0, conflictIndex: previous)
      let next = AppendEntries(
        term: 2, previousIndex: retry, previousTerm: 1, commit: 0, round: round + 1, entries: [])
      stage.hear(0, .appendReply(AppendReply(term: 2, round: round, incarnation: 1, result: result)), from: 1) {
        silenced(&$0)
        Self.saying(.appendEntries(next), to: 1)(&$0)
      }
    }
    #expect(stage.fired.contains("follower-catches-up"))
  }

  @Test("Probing at a higher index after a rejection violates search-descends", arguments: [3, 4])
  func lookingUp(_ previous: LogIndex) {
    var stage = Self.leading()
    stage.hear(0, Self.rejection(of: 5), from: 1, changing: silenced)
    stage.step(0, .connectionClosed(Endpoint(NodeID(2))), changing: Self.saying(Self.word(after: 3), to: 1))
    stage.hear(0, Self.rejection(of: 4), from: 1) { effects in
      silenced(&effects)
      Self.saying(Self.word(after: previous), to: 1)(&effects)
    }
    #expect(stage.fired == (previous > 3 ? ["search-descends"] : []))
  }

  @Test("Skipping an entry that the leader has not sent yet violates nothing-is-skipped", arguments: [6, 7])
  func skipping(_ previous: LogIndex) {
    var stage = Self.leading()
    stage.step(
      0, .connectionClosed(Endpoint(NodeID(2))), changing: Self.saying(Self.word(after: previous), to: 1))
    #expect(stage.fired == (previous > 6 ? ["nothing-is-skipped"] : []))
  }

  @Test("A new leader that starts after its own first entry violates nothing-is-skipped")
  func beginningTooLate() {
    var stage = Stage()
    stage.elect(0) { effects in
      silenced(&effects)
      let word = AppendEntries(term: 1, previousIndex: 1, previousTerm: 1, commit: 0, entries: [])
      Self.saying(.appendEntries(word), to: 1)(&effects)
    }
    #expect(stage.fired == ["nothing-is-skipped"])
  }

  // MARK: Servers that receive requests

  @Test(
    "Not answering a request of an earlier term violates stale-requests-are-answered", arguments: [false, true],
    [
      Message.requestVote(RequestVote(term: 1, lastIndex: 9, lastTerm: 1)),
      .requestVote(RequestVote(term: 1, lastIndex: 9, lastTerm: 1, isPreVote: true)),
      .appendEntries(AppendEntries(term: 1, previousIndex: 0, previousTerm: 0, commit: 0, entries: [])),
    ])
  func silence(_ isSilent: Bool, _ request: Message) {
    var stage = Self.leading()
    stage.hear(0, request, from: 2) { if isSilent { silenced(&$0) } }
    #expect(stage.fired == (isSilent ? ["stale-requests-are-answered"] : []))
  }

  @Test("A server with a damaged disk need not answer until it has recorded the loss")
  func silentWithALoss() {
    var stage = Stage()
    stage.restart(1, finding: HardState(term: 5), [entry(1), entry(2)], damaged: 1)
    stage.askVote(of: 1, for: 2, term: 4)
    #expect(stage.fired == [])
  }

  @Test("Refusing a vote that was already granted violates vote-is-repeated", arguments: [false, true])
  func refusing(_ refuses: Bool) {
    var stage = Stage()
    stage.askVote(of: 1, for: 0, term: 1)
    stage.complete(1)
    stage.askVote(of: 1, for: 0, term: 1) { effects in
      guard refuses else { return }
      silenced(&effects)
      Self.saying(.voteReply(VoteReply(term: 1, granted: false)), to: 0)(&effects)
    }
    #expect(stage.fired == (refuses ? ["vote-is-repeated"] : []))
  }

  @Test("A duplicate vote request may be refused once the voter's log has grown")
  func grown() {
    var stage = Stage()
    stage.askVote(of: 1, for: 0, term: 1)
    stage.complete(1)
    stage.append([entry(1)], to: 1, from: 0, term: 1)
    stage.complete(1)
    stage.askVote(of: 1, for: 0, term: 1)
    #expect(stage.fired == [])
  }
}
