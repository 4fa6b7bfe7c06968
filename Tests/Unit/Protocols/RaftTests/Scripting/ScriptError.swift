/// An error in one line of a script. The caller adds the line number.
package struct ScriptError: Error, Hashable, Sendable, CustomStringConvertible {
  /// The 1-based column, in characters.
  package let column: Int
  package let message: String

  package var description: String { "column \(column): \(message)" }

  init(_ column: Int, _ message: String) {
    self.column = column
    self.message = message
  }

  /// Creates an error for an unexpected token.
  ///
  /// - Parameter keywords: the accepted keywords, if any. The error suggests the closest match.
  init(at token: Token, expected: String, of keywords: [String] = []) {
    let hint = Self.nearest(to: token.text, among: keywords).map { "; did you mean '\($0)'?" } ?? ""
    self.init(token.column, "found \(token.shown), expected \(expected)\(hint)")
  }

  /// Returns the keyword with the smallest edit distance to `text`, or nil if none is close enough. The allowed
  /// distance is a third of the keyword's length, but at least 1.
  static func nearest(to text: String, among keywords: [String]) -> String? {
    guard text.count <= 40 else { return nil }
    let ranked = keywords.map { (word: $0, distance: distance(Array(text.lowercased()), Array($0.lowercased()))) }
    guard let best = ranked.min(by: { $0.distance < $1.distance }) else { return nil }
    return best.distance <= max(1, best.word.count / 3) ? best.word : nil
  }

  /// The Levenshtein distance: the number of characters to insert, remove or replace.
  private static func distance(_ left: [Character], _ right: [Character]) -> Int {
    var row = Array(0...right.count)
    for (position, character) in left.enumerated() {
      var diagonal = row[0]
      row[0] = position + 1
      for (offset, other) in right.enumerated() {
        let replaced = diagonal + (character == other ? 0 : 1)
        diagonal = row[offset + 1]
        row[offset + 1] = min(replaced, row[offset] + 1, row[offset + 1] + 1)
      }
    }
    return row[right.count]
  }
}
