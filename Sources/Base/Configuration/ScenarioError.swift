/// A source location in a file. Lines and columns are 1-based; columns count Unicode scalars.
package struct FileLocation: Hashable, Sendable {
  package let file: String
  package let line: Int
  package let column: Int

  package init(file: String, line: Int = 1, column: Int = 1) {
    self.file = file
    self.line = line
    self.column = column
  }
}

/// An error in a scenario file: its source location, what was found and what was expected.
package struct ScenarioError: Error, Hashable, Sendable, CustomStringConvertible {
  package let file: String
  package let line: Int
  package let column: Int
  package let message: String

  package init(at location: FileLocation, _ message: String) {
    file = location.file
    line = location.line
    column = location.column
    self.message = message
  }

  package var description: String { "\(file):\(line):\(column): \(message)" }
}

/// Quotes up to `limit` characters of a string, replacing line breaks and other non-printing characters.
package func quoted(_ text: String, limit: Int = 40) -> String {
  var escaped = ""
  var length = 0
  for scalar in text.unicodeScalars {
    if length == limit { return "'\(escaped)…'" }
    let invisible: Bool =
      switch scalar.properties.generalCategory {
      case .control, .format, .lineSeparator, .paragraphSeparator, .unassigned, .privateUse: true
      default: false
      }
    escaped.unicodeScalars.append(invisible ? "␣" : scalar)
    length += 1
  }
  return "'\(escaped)'"
}

/// Joins words in the form `a, b or c`.
package func alternatives(_ words: [String]) -> String {
  guard words.count > 1, let last = words.last else { return words.first ?? "" }
  return words.dropLast().joined(separator: ", ") + " or " + last
}

/// Returns `; did you mean 'latency'?` if a candidate is similar to `word`, else an empty string.
package func suggestion(for word: String, among candidates: some Sequence<String>) -> String {
  nearest(to: word, among: candidates).map { "; did you mean '\($0)'?" } ?? ""
}

/// Returns the candidate that `word` most likely misspells, or nil if no candidate is similar.
///
/// The first candidate with the smallest edit distance is chosen. If that distance exceeds both 1 and a third of
/// the longer word's length, the first candidate that starts with `word` is chosen instead.
package func nearest(to word: String, among candidates: some Sequence<String>) -> String? {
  let letters = Array(word.utf8)
  // A longer word is not a misspelled key, and computing the edit distance takes quadratic time.
  guard letters.count <= 64 else { return nil }
  var best: (candidate: String, distance: Int)?
  for candidate in candidates {
    let distance = editDistance(letters, Array(candidate.utf8))
    if distance < best?.distance ?? Int.max { best = (candidate, distance) }
  }
  if let best, best.distance <= max(1, max(letters.count, best.candidate.utf8.count) / 3) { return best.candidate }
  return letters.count < 3 ? nil : candidates.first { $0.utf8.starts(with: letters) }
}

/// Returns the edit distance between two words. Swapping adjacent letters counts as one edit (optimal string
/// alignment).
private func editDistance(_ left: [UInt8], _ right: [UInt8]) -> Int {
  var before = [Int](repeating: 0, count: right.count + 1)
  var previous = Array(0...right.count)
  for row in 0..<left.count {
    var current = [row + 1]
    for column in 0..<right.count {
      var cost = min(
        previous[column + 1] + 1, current[column] + 1, previous[column] + (left[row] == right[column] ? 0 : 1))
      if row > 0, column > 0, left[row] == right[column - 1], left[row - 1] == right[column] {
        cost = min(cost, before[column - 1] + 1)
      }
      current.append(cost)
    }
    before = previous
    previous = current
  }
  return previous[right.count]
}

extension FileLocation {
  /// The file's directory with a trailing slash; empty for the working directory.
  package var directory: String {
    // As a `Character`, the slash could merge with its neighbor, and the result would be the parent directory.
    let scalars = file.unicodeScalars
    return scalars.lastIndex(of: "/").map { String(scalars[...$0]) } ?? ""
  }
}
