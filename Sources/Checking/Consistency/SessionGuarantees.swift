import FaultlineHistories
import FaultlinePrimitives

/// A guarantee for clients that read from lagging servers. Three guarantees apply per client ("Session Guarantees
/// for Weakly Consistent Replicated Data", Terry et al., 1994), and one applies to all reads. Each is checked using
/// the log index in a response: the number of log entries that the responding server had applied.
package enum SessionGuarantee: String, Sendable, CaseIterable {
  /// A read reflects every write that the same client completed earlier.
  case readYourWrites = "read-your-writes"
  /// A read reflects at least the state observed by the same client's earlier reads.
  case monotonicReads = "monotonic-reads"
  /// A client's writes take effect in the order in which it made them.
  case monotonicWrites = "monotonic-writes"
  /// A read returns the key's value as of the read's log index. The value may be stale, but it was committed.
  case committedReads = "committed-reads"

  package enum Verdict: Sendable {
    case passed
    case violated(String)
    /// The history has no operations to which the guarantee applies, or their responses carry no log index.
    case unchecked
  }

  package func check(_ history: History) -> Verdict {
    self == .committedReads ? checkCommittedReads(history) : checkOrder(history)
  }

  /// The reason to report if a history has no operations to which the guarantee applies.
  package var uncheckedReason: String {
    switch self {
    case .readYourWrites: "no client issued a read after one of its own writes"
    case .monotonicReads: "no client completed two reads in sequence"
    case .monotonicWrites: "no client completed two writes in sequence"
    case .committedReads: "no read succeeded"
    }
  }

  /// Checks a per-client ordering guarantee. Stale reads guarantee no order and are skipped.
  private func checkOrder(_ history: History) -> Verdict {
    var clients = [Client](repeating: Client(), count: history.processes.count)
    var checked = false
    // Iterate in invocation order. An earlier operation counts only if it completed before the invocation.
    for position in history.operations.indices {
      let operation = history.operations[position]
      guard operation.consistency != .stale, operation.outcome == .ok || operation.outcome == .mismatch,
        operation.index > 0
      else { continue }
      let process = Int(operation.process)
      let isRead = operation.function == .read
      clients[process].advance(to: operation, in: history)
      let requiredState = self == .monotonicReads ? clients[process].read : clients[process].written
      if isChecked(read: isRead), let requiredState {
        checked = true
        if requiredState.index > operation.index {
          return .violated(sentence(history, position, after: requiredState.position))
        }
      }
      clients[process].add(.init(index: operation.index, position: position), isRead: isRead)
    }
    return checked ? .passed : .unchecked
  }

  private func isChecked(read: Bool) -> Bool { self == .monotonicWrites ? !read : read }

  private func sentence(_ history: History, _ position: Int, after earlier: Int) -> String {
    let late = LinearizabilityExplanation.Line(history, position)
    let early = LinearizabilityExplanation.Line(history, earlier)
    let after = history.operations[position].index
    let before = history.operations[earlier].index
    return
      "\(late.text) at log index \(after), although it had reached log index \(before) earlier: \(early.text)"
  }

  private struct Mark: Sendable {
    let index: UInt64
    let position: Int
  }

  /// The highest log indices that a client's finished writes and reads have reached.
  private struct Client: Sendable {
    var written: Mark?
    var read: Mark?
    private var open: [(mark: Mark, isRead: Bool)] = []

    mutating func add(_ mark: Mark, isRead: Bool) { open.append((mark, isRead)) }

    mutating func advance(to next: History.Entry, in history: History) {
      for done in open where history.operations[done.mark.position].precedes(next) {
        if done.isRead {
          if done.mark.index > read?.index ?? 0 { read = done.mark }
        } else if done.mark.index > written?.index ?? 0 {
          written = done.mark
        }
      }
      open.removeAll { history.operations[$0.mark.position].precedes(next) }
    }
  }
}

// MARK: - Committed reads

/// Checks the guarantee that applies even to stale reads: a read returns a state that actually existed.
extension SessionGuarantee {
  /// The writes to one key that definitely or possibly took effect.
  private struct Writes {
    /// The writes that definitely took effect, sorted by log index.
    var certain: [(index: UInt64, value: Int32)] = []
    /// The values of writes whose outcome or log index is unknown. The key may have held any of these values at any
    /// time. A deletion is represented by 0.
    var possible: Set<Int32> = []
    /// Whether the key has appends or set additions, in which case its reads are not checked.
    var isUnchecked = false

    /// Returns the key's value after the first `index` log entries, or 0 (absent) if it was not written yet.
    func value(after index: UInt64) -> Int32 {
      let next = certain.indices.partitioningIndex { certain[$0].index > index }
      return next == 0 ? 0 : certain[next - 1].value
    }
  }

  func checkCommittedReads(_ history: History) -> Verdict {
    let writes = Self.writes(history)
    var checked = false
    for position in history.operations.indices {
      let read = history.operations[position]
      guard read.function == .read, read.outcome == .ok, read.index > 0 else { continue }
      let known = writes[read.key] ?? Writes()
      guard !known.isUnchecked else { continue }
      checked = true
      let value = known.value(after: read.index)
      if read.value == value || known.possible.contains(read.value) { continue }
      let line = LinearizabilityExplanation.Line(history, position)
      return .violated(
        "\(line.text) at log index \(read.index), but the value at that index was \(history.text(value))")
    }
    return checked ? .passed : .unchecked
  }

  // The dictionary is only iterated by `mapValues`, for which the order does not matter.
  private static func writes(_ history: History) -> [Int32: Writes] {
    var writes: [Int32: Writes] = [:]
    for operation in history.operations {
      switch (operation.function, operation.outcome) {
      case (.read, _), (_, .fail), (_, .mismatch): break
      case (.append, _), (.add, _): writes[operation.key, default: Writes()].isUnchecked = true
      case (let function, let outcome):
        let value = function == .delete ? 0 : operation.value
        if outcome == .ok, operation.index > 0 {
          writes[operation.key, default: Writes()].certain.append((operation.index, value))
        } else {
          writes[operation.key, default: Writes()].possible.insert(value)
        }
      }
    }
    return writes.mapValues { known in
      var known = known
      known.certain.sort { $0.index < $1.index }
      return known
    }
  }
}
