/// What clients can rely on although they read from servers that lag behind. Three guarantees apply to each client
/// ("Session Guarantees for Weakly Consistent Replicated Data", Terry et al., 1994), and one applies to all reads. Each
/// is checked with the log indices in the answers: the number of log entries that the answering server's state
/// contained.
package enum SessionGuarantee: String, Sendable, CaseIterable {
  /// A read reflects every write that the client had finished before it.
  case readYourWrites = "read-your-writes"
  /// A read reflects everything that was reflected by the reads that the client had finished before it.
  case monotonicReads = "monotonic-reads"
  /// A client's writes take effect in the order in which it made them.
  case monotonicWrites = "monotonic-writes"
  /// A read returns the value that the log entries up to its index produce for its key. The value may be old, but it
  /// has existed.
  case committedReads = "committed-reads"

  package enum Verdict: Sendable {
    case held
    case violated(String)
    /// The history has no operations with which this could be checked, or their answers have no log index.
    case unchecked
  }

  package func check(_ history: History) -> Verdict {
    self == .committedReads ? checkCommittedReads(history) : checkOrder(history)
  }

  /// What a history lacks if there is nothing to check.
  package var need: String {
    switch self {
    case .readYourWrites: "no client read after a write of its own"
    case .monotonicReads: "no client read again after a read"
    case .monotonicWrites: "no client wrote again after a write"
    case .committedReads: "no read succeeded"
    }
  }

  /// Stale reads guarantee no order and are left out.
  private func checkOrder(_ history: History) -> Verdict {
    var clients = [Client](repeating: Client(), count: history.processes.count)
    var checked = false
    // In the order of the calls. Earlier operations count only if they ended before the call.
    for place in history.operations.indices {
      let operation = history.operations[place]
      guard operation.promise != .stale, operation.outcome == .ok || operation.outcome == .mismatch,
        operation.index > 0
      else { continue }
      let process = Int(operation.process)
      let isRead = operation.function == .read
      clients[process].advance(to: operation, in: history)
      let owed = self == .monotonicReads ? clients[process].read : clients[process].written
      if isChecked(read: isRead), let owed {
        checked = true
        if owed.index > operation.index { return .violated(sentence(history, place, after: owed.place)) }
      }
      clients[process].add(.init(index: operation.index, place: place), isRead: isRead)
    }
    return checked ? .held : .unchecked
  }

  private func isChecked(read: Bool) -> Bool { self == .monotonicWrites ? !read : read }

  private func sentence(_ history: History, _ place: Int, after earlier: Int) -> String {
    let (late, early) = (
      LinearizabilityExplanation.Line(history, place), LinearizabilityExplanation.Line(history, earlier)
    )
    let after = history.operations[place].index
    let before = history.operations[earlier].index
    return
      "\(late.text) at log index \(after), although it had reached log index \(before) earlier: \(early.text)"
  }

  private struct Mark: Sendable {
    let index: UInt64
    let place: Int
  }

  /// The highest log indices that a client's finished writes and reads have reached.
  private struct Client: Sendable {
    var written: Mark?
    var read: Mark?
    private var open: [(mark: Mark, isRead: Bool)] = []

    mutating func add(_ mark: Mark, isRead: Bool) { open.append((mark, isRead)) }

    mutating func advance(to next: History.Entry, in history: History) {
      for done in open where history.operations[done.mark.place].precedes(next) {
        if done.isRead {
          if done.mark.index > read?.index ?? 0 { read = done.mark }
        } else if done.mark.index > written?.index ?? 0 {
          written = done.mark
        }
      }
      open.removeAll { history.operations[$0.mark.place].precedes(next) }
    }
  }
}
