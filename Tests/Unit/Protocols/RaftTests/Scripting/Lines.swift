enum Lines {
  /// Splits a string into lines. Only LF and CRLF end a line, and a trailing newline does not start another one. A
  /// leading byte order mark is skipped.
  static func all(in text: String) -> [String] {
    let scalars = text.unicodeScalars
    let content = Substring(scalars.dropFirst(scalars.first == "\u{FEFF}" ? 1 : 0))
    // CRLF is a single character.
    var lines = content.split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r\n" }
    if lines.last == "" { lines.removeLast() }
    return lines.map(String.init)
  }
}
