import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftKVProgram
import FaultlineWorkloads
import Testing

@Suite("Read freshness checker")
struct ReadCheckerTests {
  typealias Change = (inout ContiguousArray<Effect<RaftKV>>) -> Void

  private static func read(_ mode: ReadMode) -> KVMessage {
    .request(
      KVRequest(
        request: RequestID(1), attempt: 1, session: 0, oldestOpen: RequestID(1),
        operation: .get(KVKey(number: 1), mode)))
  }

  private static func answering(_ index: LogIndex) -> Change {
    let answer = KVResponse.Answer.outcome(KVOutcome(.value(nil), index: index))
    let response = KVResponse(request: RequestID(1), attempt: 1, answer: answer)
    return { effects in
      silenced(&effects)
      effects.append(.send(.response(response), to: Endpoint(NodeID(3)), after: nil, under: nil))
    }
  }

  @Test(
    "A linearizable read that misses an entry committed before it violates reads-are-current",
    arguments: [ReadMode.readIndex, .lease, .follower, .session, .stale], [0, 1] as [LogIndex])
  func staleRead(_ mode: ReadMode, _ index: LogIndex) {
    var harness = RaftHarness()
    harness.elect(0)
    harness.commitFirst()
    harness.step(2, .message(Self.read(mode), from: Endpoint(NodeID(3))), changing: silenced)
    harness.step(2, .connectionClosed(Endpoint(NodeID(1))), changing: Self.answering(index))
    let promises = mode != .session && mode != .stale
    #expect(harness.violatedNames == (promises && index == 0 ? ["reads-are-current"] : []))
  }

  @Test("A duplicated read may be served at the commit index of its first arrival")
  func copiedRead() {
    var harness = RaftHarness()
    harness.elect(0)
    harness.step(2, .message(Self.read(.follower), from: Endpoint(NodeID(3))), changing: silenced)
    harness.commitFirst()
    harness.step(2, .message(Self.read(.follower), from: Endpoint(NodeID(3))), changing: silenced)
    for _ in 0..<2 { harness.step(2, .connectionClosed(Endpoint(NodeID(1))), changing: Self.answering(0)) }
    #expect(harness.violatedNames == [])
  }

  @Test("A read need not include entries that are committed while it waits")
  func committedMeanwhile() {
    var harness = RaftHarness()
    harness.elect(0)
    harness.step(2, .message(Self.read(.follower), from: Endpoint(NodeID(3))), changing: silenced)
    harness.commitFirst()
    harness.step(2, .connectionClosed(Endpoint(NodeID(1))), changing: Self.answering(0))
    #expect(harness.violatedNames == [])
  }
}

extension RaftHarness {
  /// Replicates and commits the first entry of n1, the leader of term 1.
  fileprivate mutating func commitFirst() {
    append([entry(1)], to: 1, from: 0, term: 1)
    complete(1)
    complete(0)
    acknowledge(1, to: 0, from: 1, term: 1)
  }
}
