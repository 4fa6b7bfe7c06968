import FaultlinePrimitives

/// Finds the declared values that no node reports, and keeps the texts that came closest to their patterns.
package struct MissingValues {
  private static let maxCandidates = 3
  private static let maxCandidateLength = 160
  private static let minWordLength = 3

  private var declared: [String: ValueSource] = [:]
  package private(set) var reported: Set<String> = []
  private var candidates: [String: [(score: Int, text: String)]] = [:]

  mutating func declare(_ sources: [String: ValueSource]) { declared.merge(sources) { first, _ in first } }
  package mutating func observe(_ report: ValueReport) { reported.formUnion(report.values.keys) }

  func isDeclared(_ name: String) -> Bool { declared[name] != nil }
  func isReported(_ name: String) -> Bool { reported.contains(name) }

  mutating func consider(line: String, for sources: [String: ValueSource], masking mask: (String) -> String) {
    for (name, source) in sources where !source.isOptional && !reported.contains(name) {
      if let pattern = source.log { consider([mask(line)], for: name, like: pattern) }
    }
  }

  /// Keeps those of `texts` that share the most words with a pattern.
  mutating func consider(_ texts: [String], for name: String, like pattern: String) {
    guard !reported.contains(name) else { return }
    let wanted = Self.words(in: pattern + " " + name)
    var best = candidates[name] ?? []
    for text in texts.map({ String($0.prefix(Self.maxCandidateLength)) }) {
      let words = Self.words(in: text)
      // Lines that differ only in their numbers show nothing new.
      guard !best.contains(where: { Self.words(in: $0.text) == words }) else { continue }
      let score = words.intersection(wanted).count
      best.insert((score, text), at: best.firstIndex { $0.score < score } ?? best.count)
      best = Array(best.prefix(Self.maxCandidates))
    }
    candidates[name] = best
  }

  private static func words(in text: String) -> Set<String> {
    let words = text.lowercased().utf8.split { !(UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0) }
    return Set(words.filter { $0.count >= minWordLength }.map { String(decoding: $0, as: UTF8.self) })
  }

  /// Explains why a value is missing; nil if a node has reported it.
  func explanation(of name: String) -> String? {
    guard !reported.contains(name) else { return nil }
    let start = "no node reported the value '\(name)'"
    guard let source = declared[name] else {
      let known = reported.isEmpty ? "" : " (they reported \(reported.sorted().listed))"
      return "\(start)\(known); add it to `values`, or print a line such as {\"values\": {\"\(name)\": 1}}"
    }
    let nearest = (candidates[name] ?? []).map { "“\($0.text)”" }
    return "\(start): \(source.summary)" + (nearest.isEmpty ? "" : ". The nearest were \(nearest.listed)")
  }

  /// An explanation for each value that is declared, not optional and missing.
  package var inconclusiveReasons: [String] {
    declared.filter { !$0.value.isOptional }.keys.sorted().compactMap(explanation)
  }
}
