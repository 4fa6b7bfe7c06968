import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking

/// A read request that a server has not responded to yet.
struct OpenRead: Sendable {
  let client: NodeID
  let request: RequestID
  let attempt: UInt32
  /// The highest commit index of any server when this server first received the read.
  let committed: LogIndex
  /// The number of times the network delivered the request. Each delivery may get a response.
  var copies = 1

  func isAttempt(_ attempt: UInt32, of request: RequestID, by client: NodeID) -> Bool {
    self.attempt == attempt && self.request == request && self.client == client
  }
}

/// Checks the reads that bypass the log. Such a read must reflect every entry that was committed before the read
/// arrived (dissertation, 6.4). Linearizability requires this for every key, so the check ignores which key was
/// actually read.
extension RaftChecker {
  mutating func noteRead(_ request: KVRequest, from client: Endpoint, _ step: Step) {
    guard case .get(_, let mode) = request.operation else { return }
    switch mode {
    case .readIndex, .lease, .follower:
      let read = OpenRead(
        client: client.host, request: request.request, attempt: request.attempt, committed: safety.commit)
      let slot = conversations[step.process].reads.lastIndex {
        $0.isAttempt(request.attempt, of: request.request, by: client.host)
      }
      if let slot {
        conversations[step.process].reads[slot].copies += 1
      } else {
        conversations[step.process].reads.append(read)
      }
    // A read through the log is ordered by its entry. The other modes guarantee less, or are incorrect on purpose.
    case .log, .session, .stale, .local: break
    }
  }

  mutating func checkReads(_ effects: borrowing Effects<RaftKV>, _ step: Step) {
    guard !conversations[step.process].reads.isEmpty else { return }
    effects.items.forEachBorrowed { effect in
      guard case .send(.response(let response), let client, _, _) = effect else { return }
      checkRead(response, to: client.host, step)
    }
  }

  private mutating func checkRead(_ response: KVResponse, to client: NodeID, _ step: Step) {
    let slot = conversations[step.process].reads.firstIndex {
      $0.isAttempt(response.attempt, of: response.request, by: client)
    }
    guard let slot else { return }
    let read = conversations[step.process].reads[slot]
    if read.copies == 1 {
      conversations[step.process].reads.remove(at: slot)
    } else {
      conversations[step.process].reads[slot].copies -= 1
    }
    guard case .outcome(let outcome) = response.answer, case .value = outcome.result else { return }
    guard outcome.index < read.committed else { return }
    safety.record(
      RaftInvariant.readsAreCurrent, step,
      """
      \(step.name) served a stale read from the state after entry \(outcome.index), although entry \(read.committed) had \
      been committed when the read arrived.
      """)
  }
}
