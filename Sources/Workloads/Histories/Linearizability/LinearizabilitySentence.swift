import FaultlineNode

/// Explains in one sentence why an answer is wrong, for example: `c6 read k1 = 457, but 457 was already overwritten by
/// 462; the only possible value was 470`.
struct LinearizabilitySentence {
  typealias Entry = History.Entry

  let history: History
  /// All operations on the object that were checked, as indices in the history.
  let places: [Int]
  /// The operations that prove the violation.
  let proof: [Int]
  let culprit: Int
  /// The values that would have been correct; empty if they are not known.
  let possible: [String]

  private var answer: Entry { history.operations[culprit] }

  var text: String {
    var text = "\(history.client(answer)) \(claim), but \(reason)"
    switch possible.count {
    case 0: break
    case 1: text += "; the only possible value was \(possible[0])"
    case 2...6: text += "; possible values were \(possible.joined(separator: ", "))"
    default: text += "; \(possible.count) other values were possible, such as \(possible[0])"
    }
    return text
  }

  private var object: String { answer.key == 0 ? "the value" : history.text(answer.key) }

  private var claim: String {
    let key = answer.key == 0 ? "" : " \(history.text(answer.key))"
    switch answer.function {
    case .read where answer.value == 0: return "read\(key) and got nothing"
    case .read: return "read\(key)\(key.isEmpty ? "" : " =") \(history.brief(answer.value))"
    case .cas where answer.outcome == .mismatch:
      return "found another value than \(history.brief(answer.expected))\(key.isEmpty ? "" : " in\(key)")"
    default:
      return
        "replaced\(key)\(key.isEmpty ? "" : " =") \(history.brief(answer.expected)) by \(history.brief(answer.value))"
    }
  }

  private var reason: String {
    let operations = places.map { history.operations[$0] }
    if answer.outcome == .mismatch { return "\(object) was \(history.brief(answer.expected)) all that time" }
    if case .set(let elements) = history.data[Int(answer.value)],
      operations.contains(where: { $0.function == .add })
    {
      return setReason(elements, operations)
    }
    if operations.contains(where: { $0.function == .append }) { return sequenceReason(operations) }
    return valueReason(answer.function == .read ? answer.value : answer.expected)
  }

  /// The operations of the proof other than the culprit.
  private var others: [Entry] { proof.filter { $0 != culprit }.map { history.operations[$0] } }

  // MARK: Single values

  private func valueReason(_ value: Int32) -> String {
    let name = history.brief(value)
    let writers = places.filter { $0 != culprit }.map { history.operations[$0] }.filter { writes($0, value) }
    if value != history.initial {
      guard let first = writers.min(by: { $0.call < $1.call }) else {
        let denied = places.map { history.operations[$0] }.first {
          $0.function == .cas && $0.outcome == .mismatch && $0.value == value
        }
        if let denied { return "the compare-and-set to \(name) by \(history.client(denied)) had not taken effect" }
        let failed = history.operations.first {
          $0.outcome == .fail && $0.key == answer.key && $0.function != .read && $0.written == value
        }
        if let failed { return "the write of \(name) by \(history.client(failed)) had failed" }
        return value == 0 ? "it was never deleted" : "\(name) was never written"
      }
      if first.call > answer.end { return "\(name) was written only later, by \(history.client(first))" }
    }
    let replacing = others.filter { $0.function != .read && $0.outcome != .mismatch && !writes($0, value) }
    guard value == history.initial || writers.contains(where: { $0.function != .cas || $0.end < answer.call })
    else {
      return "\(object) could not be \(name) at that time"
    }
    if value == 0 { return "a value had already been written" }
    let values = Set(replacing.map(\.written))
    let by = values.count == 1 ? values.first.map { $0 == 0 ? " by a deletion" : " by \(history.brief($0))" } : nil
    let overwritten = "\(name) was already overwritten\(by ?? "")"
    // The only write of the value had not ended when the value was read and another write followed.
    guard value != history.initial, writers.count == 1, let replacement = replacing.first,
      writers[0].end > replacement.call,
      others.contains(where: { $0.function == .read && $0.value == value && $0.end < replacement.call })
    else { return overwritten }
    return "\(overwritten); the write of \(name) may have been applied twice"
  }

  private func writes(_ operation: Entry, _ value: Int32) -> Bool {
    operation.function != .read && operation.outcome != .mismatch && operation.written == value
  }

  // MARK: Sets

  private func setReason(_ elements: [Value], _ operations: [Entry]) -> String {
    let read = Set(elements)
    let added = Set(operations.filter { $0.function == .add && $0.call <= answer.end }.map(\.value))
    let known = Set(added.map { history.data[Int($0)] }).union(history.data[Int(history.initial)].elements)
    if let invented = elements.first(where: { !known.contains($0) }) {
      return "\(invented) had not been added"
    }
    for other in others where other.end < answer.call {
      if other.function == .add, !read.contains(history.data[Int(other.value)]) {
        return "\(history.text(other.value)) had already been added"
      }
    }
    for other in others where other.function == .read {
      if let missing = history.data[Int(other.value)].elements.first(where: { !read.contains($0) }) {
        return "\(history.client(other)) had already read \(missing)"
      }
    }
    return "no order of the operations explains it"
  }

  // MARK: Appended texts and lists

  private func sequenceReason(_ operations: [Entry]) -> String {
    let answered = parts(answer.function == .read ? answer.value : answer.expected)
    for other in others where other.function == .read {
      let read = parts(other.value)
      if !read.starts(with: answered), !answered.starts(with: read) {
        return "\(history.client(other)) read \(history.brief(other.value)), and neither is a prefix of the other"
      }
      if read.count > answered.count, other.end < answer.call {
        return "\(history.client(other)) had already read \(history.brief(other.value))"
      }
    }
    if case .list(let elements) = history.data[Int(answer.value)] {
      let known = Set(
        operations.filter { $0.function != .read && $0.call <= answer.end }
          .flatMap { [history.data[Int($0.value)]] + history.data[Int($0.value)].elements })
      if let invented = elements.first(where: { !known.contains($0) }) {
        return "\(invented) had not been appended"
      }
    }
    for other in others where other.function == .append && other.end < answer.call {
      let appended = history.data[Int(other.value)]
      let isThere =
        if case .list(let elements) = history.data[Int(answer.value)] {
          elements.contains(appended)
        } else {
          answered.indices.contains { answered[$0...].starts(with: parts(other.value)) }
        }
      if !isThere { return "\(history.brief(other.value)) had already been appended" }
    }
    return "no order of the operations explains it"
  }

  /// The bytes of a text, or the elements of a list.
  private func parts(_ value: Int32) -> [Value] {
    switch history.data[Int(value)] {
    case .text(let text): text.utf8.map { .integer(Int64($0)) }
    case .list(let elements): elements
    default: []
    }
  }
}
