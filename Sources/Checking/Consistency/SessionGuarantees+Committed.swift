import FaultlineHistories
import FaultlinePrimitives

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
