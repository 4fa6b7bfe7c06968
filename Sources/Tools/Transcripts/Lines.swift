/// Incrementally splits a byte stream into lines. Only LF and CRLF end a line. A leading byte order mark is
/// skipped.
package struct Lines: Sendable {
  private var bytes: [UInt8] = []
  /// The offset of the next line. The bytes from here to `searched` are known to contain no newline.
  private var start = 0
  private var searched = 0
  private var isFirst = true

  package init() {}

  /// Splits a complete string into lines. A trailing newline does not start another line.
  package static func all(in text: String) -> [String] {
    var lines = Lines()
    lines.append(text.utf8)
    var all: [String] = []
    while let line = lines.next() { all.append(line) }
    if let rest = lines.rest() { all.append(rest) }
    return all
  }

  package mutating func append(_ more: some Sequence<UInt8>) {
    bytes.removeFirst(start)
    searched -= start
    start = 0
    bytes += more
  }

  /// Returns the next complete line; nil if more text is needed.
  package mutating func next() -> String? {
    guard let end = bytes[searched...].firstIndex(of: 10) else {
      searched = bytes.count
      return nil
    }
    defer {
      start = end + 1
      searched = end + 1
    }
    return text(upTo: end > start && bytes[end - 1] == 13 ? end - 1 : end)
  }

  /// Returns the text after the last newline, or nil if there is none.
  package mutating func rest() -> String? {
    guard start < bytes.count else { return nil }
    defer {
      start = bytes.count
      searched = bytes.count
    }
    return text(upTo: bytes.count)
  }

  private mutating func text(upTo end: Int) -> String {
    let mark: [UInt8] = [0xEF, 0xBB, 0xBF]
    let line = bytes[start..<end]
    defer { isFirst = false }
    return String(decoding: isFirst && line.starts(with: mark) ? line.dropFirst(3) : line, as: UTF8.self)
  }
}
