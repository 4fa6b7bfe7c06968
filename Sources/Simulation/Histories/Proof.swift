import FaultlineNode

/// Evidence that a history is invalid: a one-sentence summary and the few operations that demonstrate it.
package struct Proof: Hashable, Sendable, Codable {
  package struct Line: Hashable, Sendable, Codable {
    /// The label that messages use for the operation, such as `T12`, or empty if it has none.
    package var label: String
    /// A description of the operation's client, arguments, results and location in the history.
    package var text: String
    package var number: UInt64
    /// The invocation time. For a simulated run, it is in nanoseconds. For a history file, it is the position of
    /// the invocation in the order of events.
    package var call: Int64
    /// The completion time, or nil if the outcome is unknown.
    package var end: Int64?

    package init(label: String = "", text: String, number: UInt64, call: Int64, end: Int64?) {
      self.label = label
      self.text = text
      self.number = number
      self.call = call
      self.end = end
    }
  }

  /// An ordering dependency between two operations.
  package struct Edge: Hashable, Sendable, Codable {
    /// The indices in `operations` of the earlier and the later operation.
    package var from, to: Int
    /// The dependency type: `ww`, `wr`, `rw`, `process` or `realtime`.
    package var kind: String
    package var reason: String

    package init(from: Int, to: Int, kind: String, reason: String) {
      self.from = from
      self.to = to
      self.kind = kind
      self.reason = reason
    }
  }

  /// The name of the anomaly or the invariant.
  package var name: String
  package var sentence: String
  package var operations: [Line]
  /// The edges of the dependency cycle, or empty if the proof is not a cycle.
  package var edges: [Edge] = []
  /// Whether the dependency cycle is known to be the shortest one for this anomaly.
  package var isShortest = true
  /// A note about other anomalies found in the same history, if any.
  package var remark: String?

  package init(name: String, sentence: String, operations: [Line]) {
    self.name = name
    self.sentence = sentence
    self.operations = operations
  }

  /// The latest completion time among the operations.
  package var end: Int64? { operations.compactMap(\.end).max() }

  /// The summary sentence, followed by the reason for each dependency if the cycle has at most four edges.
  package var brief: String {
    edges.isEmpty || edges.count > 4 ? sentence : "\(sentence): " + edges.map(\.reason).joined(separator: "; ")
  }

  /// The heading printed above the edges of the dependency cycle.
  package var cycleHeading: String {
    "Each would have to come before the next one, in the shortest cycle"
      + (isShortest ? "" : " found within the search budget")
  }

  package var text: String {
    var lines = ["\(name): \(sentence)."]
    lines += operations.map { "  " + ($0.label.isEmpty ? "" : "\($0.label), ") + $0.text }
    if !edges.isEmpty { lines.append("\(cycleHeading):") }
    lines += edges.map { "  \(operations[$0.from].label) → \(operations[$0.to].label) (\($0.kind)): \($0.reason)" }
    if let remark { lines.append("The check \(remark).") }
    return lines.joined(separator: "\n")
  }
}

extension Proof {
  /// Creates a proof from the calls in `history` that demonstrate the violation, given in any order.
  package init(_ name: String, _ sentence: String, _ calls: [Call], in history: History) {
    let lines = Set(calls.map(\.position)).sorted().map { position in
      let call = history.calls[position]
      return Line(
        history.operations[position], "\(call.client): \(call.summary) (\(history.location(of: position)))")
    }
    self.init(name: name, sentence: sentence, operations: lines)
  }
}

extension Proof.Line {
  package init(_ entry: History.Entry, _ text: String) {
    self.init(text: text, number: entry.number, call: entry.call, end: entry.outcome == .unknown ? nil : entry.end)
  }
}

extension Call {
  /// A short description of the call, such as `add 3 on n1 → ok`.
  fileprivate var summary: String {
    let arguments = [operation.key, outcome?.argument ?? operation.value].filter { $0 != .null }.compactMap {
      $0?.brief
    }
    let request = (["\(operation.name)"] + arguments + (server.map { ["on \($0)"] } ?? [])).joined(separator: " ")
    guard let outcome, outcome.kind != .info else { return request }
    return "\(request) → " + (outcome.kind == .fail ? "failed" : outcome.value?.brief ?? "ok")
  }
}

extension Value {
  /// The value's description, shortened in the middle if it is long. More of the end is kept than of the beginning,
  /// so that recently appended elements stay visible.
  package var brief: String {
    let text = description
    return text.count <= 100 ? text : "\(text.prefix(20))…\(text.suffix(70))"
  }
}

/// The result of checking a history.
package enum HistoryVerdict<Evidence: Sendable>: Sendable {
  /// The check passed. The string describes what was checked.
  case passed(String)
  case violated(Evidence)
  /// The check was inconclusive. The string explains why a violation could have gone undetected.
  case inconclusive(String)
}
