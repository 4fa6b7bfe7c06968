import FaultlineNode

/// Why a history is wrong: one sentence, and the few operations that show it.
package struct Proof: Hashable, Sendable, Codable {
  package struct Line: Hashable, Sendable, Codable {
    /// How sentences refer to the operation, such as `T12`; empty if none does.
    package var label = ""
    /// Its client, its arguments and results, and its place in the history.
    package var text: String
    package var number: UInt64
    /// Its beginning and its end: nanoseconds in a run, and a rank among the events of a file. An unknown outcome has no end.
    package var call: Int64
    package var end: Int64?
  }

  /// Says that one operation comes before another one.
  package struct Edge: Hashable, Sendable, Codable {
    /// Indices in `operations`.
    package var from, to: Int
    /// `ww`, `wr`, `rw`, `process` or `realtime`.
    package var kind: String
    package var reason: String
  }

  /// The name of the anomaly or the invariant.
  package var name: String
  package var sentence: String
  package var operations: [Line]
  /// They form a cycle, if there are any.
  package var edges: [Edge] = []
  /// Whether no shorter cycle of this kind exists.
  package var isShortest = true
  /// What else was found in the history.
  package var remark: String?

  /// When the last of the operations ended.
  package var end: Int64? { operations.compactMap(\.end).max() }

  /// The sentence, with the reasons if they are few.
  package var brief: String {
    edges.isEmpty || edges.count > 4 ? sentence : "\(sentence): " + edges.map(\.reason).joined(separator: "; ")
  }

  /// The words that introduce the edges.
  package var cycleWords: String {
    "Each would have to come before the next one, in the shortest cycle"
      + (isShortest ? "" : " that the search has found within its budget")
  }

  package var text: String {
    var lines = ["\(name): \(sentence)."]
    lines += operations.map { "  " + ($0.label.isEmpty ? "" : "\($0.label), ") + $0.text }
    if !edges.isEmpty { lines.append("\(cycleWords):") }
    lines += edges.map { "  \(operations[$0.from].label) → \(operations[$0.to].label) (\($0.kind)): \($0.reason)" }
    if let remark { lines.append("The check \(remark).") }
    return lines.joined(separator: "\n")
  }
}

extension Proof {
  /// - Parameter calls: those of `history` that show it, in any order.
  package init(_ name: String, _ sentence: String, _ calls: [Call], in history: History) {
    let lines = Set(calls.map(\.place)).sorted().map { place in
      let call = history.calls[place]
      let entry = history.operations[place]
      let known = LinearizabilityExplanation.Line(history, place)
      let origin = history.origins.isEmpty ? nil : history.origins[place]
      let location = LinearizabilityExplanation.Line.location(
        entry, origin, history.isNumbered, known.call, known.end)
      return Line(entry, "\(call.client): \(call.words) (\(location))")
    }
    self.init(name: name, sentence: sentence, operations: lines)
  }

  package init(_ explanation: LinearizabilityExplanation, in history: History) {
    let lines = explanation.proof.map { Line(history.operations[$0.place], $0.text) }
    self.init(name: "not linearizable", sentence: explanation.sentence, operations: lines)
  }
}

extension Proof.Line {
  fileprivate init(_ entry: History.Entry, _ text: String) {
    self.init(text: text, number: entry.number, call: entry.call, end: entry.outcome == .unknown ? nil : entry.end)
  }
}

extension Call {
  /// `add 3 on n1 → ok`
  fileprivate var words: String {
    let arguments = [operation.key, outcome?.argument ?? operation.value].filter { $0 != .null }.compactMap {
      $0?.brief
    }
    let request = (["\(operation.name)"] + arguments + (server.map { ["on \($0)"] } ?? [])).joined(separator: " ")
    guard let outcome, outcome.kind != .info else { return request }
    return "\(request) → " + (outcome.kind == .fail ? "failed" : outcome.value?.brief ?? "ok")
  }
}

extension Value {
  /// The value as text, shortened in the middle if it is long. More is kept of the end, because appends change the end.
  package var brief: String {
    let text = description
    return text.count <= 100 ? text : "\(text.prefix(20))…\(text.suffix(70))"
  }
}
