import FaultlineHistories
import FaultlineNode

/// Explains in one sentence why a response is incorrect, for example: `c6 read k1 = 457, but 457 was already
/// overwritten by 462; the only possible value was 470`.
struct LinearizabilitySentence {
  typealias Entry = History.Entry

  let history: History
  /// The history indices of all checked operations on the object.
  let positions: [Int]
  /// The operations that prove the violation.
  let proof: [Int]
  let culprit: Int
  /// The values that would have been correct; empty if they are not known.
  let possible: [String]

  private var response: Entry { history.operations[culprit] }

  var text: String {
    var text = "\(history.client(response)) \(claim), but \(reason)"
    switch possible.count {
    case 0: break
    case 1: text += "; the only possible value was \(possible[0])"
    case 2...6: text += "; possible values were \(possible.joined(separator: ", "))"
    default: text += "; \(possible.count) other values were possible, such as \(possible[0])"
    }
    return text
  }

  private var object: String { response.key == 0 ? "the value" : history.text(response.key) }

  private var claim: String {
    let key = response.key == 0 ? "" : " \(history.text(response.key))"
    switch response.function {
    case .read where response.value == 0: return "read\(key) and got nothing"
    case .read: return "read\(key)\(key.isEmpty ? "" : " =") \(history.brief(response.value))"
    case .cas where response.outcome == .mismatch:
      return "found a value other than \(history.brief(response.expected))\(key.isEmpty ? "" : " in\(key)")"
    default:
      return
        "replaced\(key)\(key.isEmpty ? "" : " =") \(history.brief(response.expected)) by \(history.brief(response.value))"
    }
  }

  private var reason: String {
    let operations = positions.map { history.operations[$0] }
    if response.outcome == .mismatch { return "\(object) was \(history.brief(response.expected)) all that time" }
    if case .set(let elements) = history.data[Int(response.value)],
      operations.contains(where: { $0.function == .add })
    {
      return setReason(elements, operations)
    }
    if operations.contains(where: { $0.function == .append }) { return sequenceReason(operations) }
    return valueReason(response.function == .read ? response.value : response.expected)
  }

  /// The operations in the proof, except the one with the wrong response (`culprit`).
  private var others: [Entry] { proof.filter { $0 != culprit }.map { history.operations[$0] } }

  // MARK: Single values

  private func valueReason(_ value: Int32) -> String {
    let name = history.brief(value)
    let writers = positions.filter { $0 != culprit }.map { history.operations[$0] }.filter { writes($0, value) }
    if value != history.initial {
      guard let first = writers.min(by: { $0.call < $1.call }) else {
        let denied = positions.map { history.operations[$0] }.first {
          $0.function == .cas && $0.outcome == .mismatch && $0.value == value
        }
        if let denied { return "the compare-and-set to \(name) by \(history.client(denied)) had not taken effect" }
        let failed = history.operations.first {
          $0.outcome == .fail && $0.key == response.key && $0.function != .read && $0.written == value
        }
        if let failed { return "the write of \(name) by \(history.client(failed)) had failed" }
        return value == 0 ? "it was never deleted" : "\(name) was never written"
      }
      if first.call > response.end { return "\(name) was written only later, by \(history.client(first))" }
    }
    let replacing = others.filter { $0.function != .read && $0.outcome != .mismatch && !writes($0, value) }
    guard value == history.initial || writers.contains(where: { $0.function != .cas || $0.end < response.call })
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
    let added = Set(operations.filter { $0.function == .add && $0.call <= response.end }.map(\.value))
    let known = Set(added.map { history.data[Int($0)] }).union(history.data[Int(history.initial)].elements)
    if let invented = elements.first(where: { !known.contains($0) }) {
      return "\(invented) had not been added"
    }
    for other in others where other.end < response.call {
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

  // MARK: Appended strings and lists

  private func sequenceReason(_ operations: [Entry]) -> String {
    let observed = parts(response.function == .read ? response.value : response.expected)
    for other in others where other.function == .read {
      let read = parts(other.value)
      if !read.starts(with: observed), !observed.starts(with: read) {
        return "\(history.client(other)) read \(history.brief(other.value)), and neither is a prefix of the other"
      }
      if read.count > observed.count, other.end < response.call {
        return "\(history.client(other)) had already read \(history.brief(other.value))"
      }
    }
    if case .list(let elements) = history.data[Int(response.value)] {
      let known = Set(
        operations.filter { $0.function != .read && $0.call <= response.end }
          .flatMap { [history.data[Int($0.value)]] + history.data[Int($0.value)].elements })
      if let invented = elements.first(where: { !known.contains($0) }) {
        return "\(invented) had not been appended"
      }
    }
    for other in others where other.function == .append && other.end < response.call {
      let appended = history.data[Int(other.value)]
      let isThere =
        if case .list(let elements) = history.data[Int(response.value)] {
          elements.contains(appended)
        } else {
          observed.indices.contains { observed[$0...].starts(with: parts(other.value)) }
        }
      if !isThere { return "\(history.brief(other.value)) had already been appended" }
    }
    return "no order of the operations explains it"
  }

  /// Returns the bytes of a string or the elements of a list.
  private func parts(_ value: Int32) -> [Value] {
    switch history.data[Int(value)] {
    case .text(let text): text.utf8.map { .integer(Int64($0)) }
    case .list(let elements): elements
    default: []
    }
  }
}
