import FaultlineLanguage
import Foundation

/// A regular expression for the output of programs. `^` and `$` match at the ends of each line.
package struct TextPattern: Hashable, Sendable {
  private let expression: NSRegularExpression
  package var text: String { expression.pattern }

  /// Returns nil if the expression is malformed.
  package init?(_ text: String) {
    guard let expression = try? NSRegularExpression(pattern: text, options: .anchorsMatchLines) else { return nil }
    self.expression = expression
  }

  /// A pattern in Faultline's own code.
  init(known text: String) {
    guard let pattern = TextPattern(text) else { preconditionFailure("a built-in pattern is well-formed") }
    self = pattern
  }

  func matches(_ text: String) -> Bool { find(in: text) != nil }

  package static func == (left: TextPattern, right: TextPattern) -> Bool { left.text == right.text }
  package func hash(into hasher: inout Hasher) { hasher.combine(text) }

  /// Returns what the first group has matched, or the whole text if there is no group; nil if the pattern is not found.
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
        throw field.mismatch(expected: expected + #"; ( ) [ ] { } stand for themselves only after a \"#)
      }
      return pattern
    },
    write: { Spelling.quoted($0.text) }, schema: ["type": "string"])
}

extension Format<[TextPattern]> {
  package static let patterns = Format(
    read: { field throws(ScenarioError) in
      try field.oneOrMore("regular expressions").map(Format<TextPattern>.pattern.read)
    },
    write: { Spelling.list($0.map { Spelling.quoted($0.text) }) },
    schema: ["type": ["string", "array"], "items": ["type": "string"]])
}
