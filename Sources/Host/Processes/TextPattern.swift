import FaultlineConfiguration
import Foundation

/// A regular expression for program output. `^` and `$` match at line boundaries.
package struct TextPattern: Hashable, Sendable {
  private static let maxBacktrackingReports = 20

  private let expression: NSRegularExpression
  package var text: String { expression.pattern }

  /// Compiles a regular expression, or returns nil if it is malformed.
  package init?(_ text: String) {
    guard let expression = try? NSRegularExpression(pattern: text, options: .anchorsMatchLines) else { return nil }
    self.expression = expression
  }

  /// Compiles a built-in pattern, which must be valid.
  package init(known text: String) {
    guard let pattern = TextPattern(text) else { preconditionFailure("a built-in pattern must be valid") }
    self = pattern
  }

  package func matches(_ text: String) -> Bool { find(in: text) != nil }

  /// Whether the pattern matches within a fixed number of steps. A pattern that backtracks without end does not.
  package func matchesQuickly(_ text: String) -> Bool {
    // Progress is reported at each start position, and after every 10,000 steps of backtracking.
    var reportsLeft = text.utf16.count + Self.maxBacktrackingReports
    var isMatch = false
    expression.enumerateMatches(in: text, options: .reportProgress, range: NSRange(text.startIndex..., in: text)) {
      match, _, stop in
      isMatch = isMatch || match != nil
      reportsLeft -= 1
      if isMatch || reportsLeft <= 0 { stop.pointee = true }
    }
    return isMatch
  }

  package static func == (left: TextPattern, right: TextPattern) -> Bool { left.text == right.text }
  package func hash(into hasher: inout Hasher) { hasher.combine(text) }

  package var hasGroups: Bool { expression.numberOfCaptureGroups > 0 }

  /// Returns the first capture group that took part in the match, or the match if the pattern has no group.
  package func capture(in text: String) -> String? {
    guard let match = expression.firstMatch(in: text, range: NSRange(text.startIndex..., in: text)) else {
      return nil
    }
    let groups = hasGroups ? 1..<match.numberOfRanges : 0..<1
    return groups.lazy.compactMap { Range(match.range(at: $0), in: text) }.first.map { String(text[$0]) }
  }

  /// Returns the first capture group, or all of `text` if the pattern has no group. Returns nil if there is no
  /// match.
  package func find(in text: String) -> String? {
    guard let match = expression.firstMatch(in: text, range: NSRange(text.startIndex..., in: text)) else {
      return nil
    }
    return match.numberOfRanges > 1 ? Range(match.range(at: 1), in: text).map { String(text[$0]) } ?? "" : text
  }
}

extension Format<TextPattern> {
  package static let pattern = Format(
    read: { field throws(ScenarioError) in
      let expected = "a regular expression, such as '^OK$'"
      guard let pattern = TextPattern(try field.text(expected)) else {
        throw field.mismatch(expected: expected + #"; escape literal ( ) [ ] { } with a \"#)
      }
      return pattern
    },
    write: { Tree.string($0.text) }, schema: ["type": "string"])
}

extension Format<[TextPattern]> {
  package static let patterns = Format<TextPattern>.pattern.oneOrMore("regular expressions")
}
