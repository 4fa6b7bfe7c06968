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
