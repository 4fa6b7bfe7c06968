import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import Testing

@Suite("Membership change checker")
struct MembershipCheckerTests {
  /// Returns a three-server cluster in which server 0 was elected by server 1 and has replicated its first entry to
  /// all.
  static func harness() -> RaftHarness {
    var harness = RaftHarness()
    harness.campaign(0)
    harness.sendVoteRequest(of: 1, for: 0, term: 1)
    harness.complete(1)
    harness.deliver(0, .voteReply(VoteReply(term: 1, granted: true)), from: 1)
    harness.complete(0)
    for follower in 1...2 {
      harness.append([entry(1)], to: follower, from: 0, term: 1)
      harness.complete(follower)
      harness.acknowledge(1, to: 0, from: follower, term: 1)
    }
    return harness
  }

  static func remove(_ node: UInt32) -> Input<RaftKV> {
    .admin(AdminCommand.membership(adding: [], learning: [], removing: [NodeID(node)], turning: []))
  }

  @Test("A leader without the votes of a majority violates elected-by-majority")
  func elected() {
    #expect(Self.harness().allViolated.isEmpty)
    var forged = RaftHarness()
    forged.elect(0)
    #expect(forged.allViolated == ["elected-by-majority"])
  }

  @Test("A joint configuration needs a majority of votes from both the old and the new voters")
  func electedByBothHalves() throws {
    var harness = Self.harness()
    harness.step(
      0, .admin(AdminCommand.membership(adding: [], learning: [], removing: [NodeID(1), NodeID(2)], turning: [])))
    harness.step(0, .timerFired(TimerID(2)))
    let log = try #require(harness.servers[0].server).raft.log
    #expect(log[2].configuration?.isJoint == true && log[2].configuration?.voters == [NodeID(0)])
    harness.complete(0)
    // Server 0 learns of a later term, and wins the next one with a forged vote.
    harness.deliver(0, .appendReply(AppendReply(term: 5, result: .stale)), from: 2)
    harness.complete(0)
    #expect(harness.allViolated.isEmpty)
    harness.elect(0)
    #expect(harness.servers[0].serverStatus.role == .leader)
    #expect(harness.allViolated == ["elected-by-majority"])
  }

  @Test("A membership change that starts too early violates changes-wait")
  func waits() {
    let other = Entry(term: 1, configuration: Configuration(voters: [NodeID(0), NodeID(1)]))
    func appending(_ effects: inout ContiguousArray<Effect<RaftKV>>) {
      effects.append(.append(.entry(other), to: RaftRecord.logFile))
    }
    var early = RaftHarness()
    early.elect(0, changing: appending)
    #expect(early.violatedNames.contains("changes-wait"))

    var harness = Self.harness()
    harness.step(0, .timerFired(TimerID(1)), changing: appending)
    #expect(!harness.allViolated.contains("changes-wait"), "an entry of the leader's term is committed")
    harness.step(0, .timerFired(TimerID(1)), changing: appending)
    #expect(harness.allViolated.contains("changes-wait"))
  }

  @Test(
    "An entry needs a majority in both halves of a joint configuration to be committed", arguments: [false, true])
  func halves(stored: Bool) throws {
    var harness = Self.harness()
    // The voters change from all three servers to the first and the third.
    harness.step(0, Self.remove(1))
    harness.step(0, .timerFired(TimerID(2)))
    let log = try #require(harness.servers[0].server).raft.log
    #expect(log.lastIndex == 2 && log[2].configuration?.isJoint == true)
    harness.complete(0)
    harness.append([log[2]], to: 1, from: 0, term: 1, behind: (1, 1))
    harness.complete(1)
    if stored {
      harness.append([log[2]], to: 2, from: 0, term: 1, behind: (1, 1))
      harness.complete(2)
    }
    harness.acknowledge(2, to: 0, from: 1, term: 1)
    #expect(
      harness.allViolated.isEmpty && harness.servers[0].serverStatus.commit == 1,
      "the new voter set lacks the entry")
    harness.acknowledge(2, to: 0, from: 2, term: 1)
    #expect(harness.servers[0].serverStatus.commit == 2 && harness.checker.safety.isMembershipChanging)
    #expect(harness.allViolated == (stored ? [] : ["committed-is-durable"]))
  }
}
