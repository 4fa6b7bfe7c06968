import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import Testing

@Suite("The checker of leadership transfers and of replication progress")
struct LeadershipTransferCheckerTests {
  private static let request = Message.timeoutNow(TimeoutNow(term: 1))

  @Test(
    "Transferring leadership to a server without the full log violates successor-is-up-to-date",
    arguments: [false, true])
  func successor(acknowledged: Bool) {
    var stage = Stage()
    stage.elect(0)
    stage.complete(0)
    if acknowledged { stage.acknowledge(1, to: 0, from: 1, term: 1) }
    stage.step(0, .connectionClosed(Endpoint(NodeID(2)))) {
      $0.append(.send(.raft(Self.request), to: Endpoint(NodeID(1)), after: nil, under: nil))
    }
    #expect(stage.fired.contains("successor-is-up-to-date") == !acknowledged)
  }

  @Test("A transfer target that does not campaign violates successor-campaigns", arguments: [false, true])
  func campaigns(isLazy: Bool) {
    var stage = MembershipCheckerTests.stage()
    let before = stage.servers[1]
    stage.step(
      1, .message(.raft(Self.request), from: Endpoint(NodeID(0))), showing: isLazy ? before : nil,
      changing: { if isLazy { $0.removeAll() } })
    #expect(stage.allFired == (isLazy ? ["successor-campaigns"] : []))
  }

  @Test("A transfer request of an earlier term or from an unknown leader is ignored", arguments: [false, true])
  func notObeyed(isStale: Bool) {
    var stage = Stage()
    stage.append([], to: 1, from: 0, term: 1)
    stage.askVote(of: 1, for: 2, term: 2)
    stage.complete(1)
    stage.hear(1, isStale ? Self.request : .timeoutNow(TimeoutNow(term: 2)), from: 0)
    #expect(stage.servers[1].serverStatus.role == .follower && stage.fired == [])
  }

  @Test("Only elections that a leader requested count as leadership transfers", arguments: [false, true])
  func count(isAsked: Bool) {
    var stage = MembershipCheckerTests.stage()
    if isAsked { stage.hear(1, Self.request, from: 0) } else { stage.timeOut(1) }
    stage.complete(1)
    stage.askVote(of: 2, for: 1, term: 2, lastIndex: 1, lastTerm: 1)
    stage.complete(2)
    stage.hear(1, .voteReply(VoteReply(term: 2, granted: true)), from: 2)
    #expect(stage.servers[1].serverStatus.role == .leader && stage.checker.leadershipTransfers == (isAsked ? 1 : 0))
  }

  @Test("The checker records when each server applied each committed entry")
  func spreads() throws {
    var stage = MembershipCheckerTests.stage()
    var spread = try #require(stage.checker.spreads.last)
    #expect(spread.number == 1 && spread.knownAt.map { $0 != nil } == [true, false, false])
    for follower in 1...2 { stage.append([], to: follower, from: 0, term: 1, behind: (1, 1), commit: 1) }
    spread = try #require(stage.checker.spreads.last)
    #expect(stage.checker.spreads.count == 1 && spread.time(to: [0, 1, 2]) ?? .zero > .zero)
    stage.crash(1)
    #expect(stage.checker.spreads[0].knownAt.map { $0 != nil } == [true, false, true])
  }
}
