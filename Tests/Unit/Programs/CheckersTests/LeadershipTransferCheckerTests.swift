import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import Testing

@Suite("Leadership transfer and replication progress checker")
struct LeadershipTransferCheckerTests {
  private static let request = Message.timeoutNow(TimeoutNow(term: 1))

  @Test(
    "Transferring leadership to a server without the full log violates successor-is-up-to-date",
    arguments: [false, true])
  func successor(acknowledged: Bool) {
    var harness = RaftHarness()
    harness.elect(0)
    harness.complete(0)
    if acknowledged { harness.acknowledge(1, to: 0, from: 1, term: 1) }
    harness.step(0, .connectionClosed(Endpoint(NodeID(2)))) {
      $0.append(.send(.raft(Self.request), to: Endpoint(NodeID(1)), after: nil, under: nil))
    }
    #expect(harness.violatedNames.contains("successor-is-up-to-date") == !acknowledged)
  }

  @Test("A transfer target that does not campaign violates successor-campaigns", arguments: [false, true])
  func campaigns(isLazy: Bool) {
    var harness = MembershipCheckerTests.harness()
    let before = harness.servers[1]
    harness.step(
      1, .message(.raft(Self.request), from: Endpoint(NodeID(0))), showing: isLazy ? before : nil,
      changing: { if isLazy { $0.removeAll() } })
    #expect(harness.allViolated == (isLazy ? ["successor-campaigns"] : []))
  }

  @Test("A transfer request of an earlier term or from an unknown leader is ignored", arguments: [false, true])
  func ignoredTransfer(isStale: Bool) {
    var harness = RaftHarness()
    harness.append([], to: 1, from: 0, term: 1)
    harness.sendVoteRequest(of: 1, for: 2, term: 2)
    harness.complete(1)
    harness.deliver(1, isStale ? Self.request : .timeoutNow(TimeoutNow(term: 2)), from: 0)
    #expect(harness.servers[1].serverStatus.role == .follower && harness.violatedNames == [])
  }

  @Test("Only elections that a leader requested count as leadership transfers", arguments: [false, true])
  func count(isAsked: Bool) {
    var harness = MembershipCheckerTests.harness()
    if isAsked { harness.deliver(1, Self.request, from: 0) } else { harness.timeOut(1) }
    harness.complete(1)
    harness.sendVoteRequest(of: 2, for: 1, term: 2, lastIndex: 1, lastTerm: 1)
    harness.complete(2)
    harness.deliver(1, .voteReply(VoteReply(term: 2, granted: true)), from: 2)
    #expect(
      harness.servers[1].serverStatus.role == .leader && harness.checker.leadershipTransfers == (isAsked ? 1 : 0))
  }

  @Test("The checker records when each server applied each committed entry")
  func spreads() throws {
    var harness = MembershipCheckerTests.harness()
    var spread = try #require(harness.checker.safety.spreads.last)
    #expect(spread.number == 1 && spread.knownAt.map { $0 != nil } == [true, false, false])
    for follower in 1...2 { harness.append([], to: follower, from: 0, term: 1, behind: (1, 1), commit: 1) }
    spread = try #require(harness.checker.safety.spreads.last)
    #expect(harness.checker.safety.spreads.count == 1 && spread.time(to: [0, 1, 2]) ?? .zero > .zero)
    harness.crash(1)
    #expect(harness.checker.safety.spreads[0].knownAt.map { $0 != nil } == [true, false, true])
  }
}
