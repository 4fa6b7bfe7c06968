import FaultlineConfiguration
import Foundation

/// The bytes of a YAML file, and edits that leave all other bytes as they are. No YAML library for Swift keeps comments,
/// so this finds the extent of a value from the start that the parser reports. The caller must parse the result.
struct YAMLSource {
  /// A key with its value.
  struct Span {
    let range: Range<Int>
    /// The comments between the lines of the value.
    let comments: [Range<Int>]
    let column: Int
  }

  private static let lineBreaks: [[UInt8]] = ["\r\n", "\n", "\r", "\u{85}", "\u{2028}", "\u{2029}"].map {
    Array($0.utf8)
  }
  private static let byteOrderMark: [UInt8] = Array("\u{FEFF}".utf8)

  let bytes: [UInt8]
  private let lineStarts: [Int]
  private var edits: [(range: Range<Int>, bytes: [UInt8])] = []

  init(_ data: Data) {
    let bytes = Array(data)
    var starts = [bytes.starts(with: Self.byteOrderMark) ? Self.byteOrderMark.count : 0]
    var position = 0
    while position < bytes.count {
      let isPrintable = (0x20..<0x80).contains(bytes[position])
      let found = isPrintable ? nil : Self.lineBreaks.first { bytes[position...].starts(with: $0) }
      position += found?.count ?? 1
      if found != nil { starts.append(position) }
    }
    self.bytes = bytes
    lineStarts = starts
  }

  // MARK: Positions

  func offset(of location: FileLocation) -> Int {
    let start = lineStarts[min(max(location.line, 1), lineStarts.count) - 1]
    // Columns count characters, and an invalid sequence has become one.
    var rest = bytes[start...].makeIterator()
    var parser = UTF8.ForwardParser()
    return (1..<max(location.column, 1)).reduce(start) { offset, _ in
      switch parser.parseScalar(from: &rest) {
      case .valid(let units): offset + units.count
      case .error(let length): offset + length
      case .emptyInput: offset
      }
    }
  }

  func has(_ characters: String, at offset: Int) -> Bool {
    bytes.indices.contains(offset) && characters.utf8.contains(bytes[offset])
  }

  func startOfLine(at offset: Int) -> Int { lineStarts.last { $0 <= offset } ?? 0 }

  func endOfLine(at offset: Int) -> Int { (offset..<bytes.count).first { has("\r\n", at: $0) } ?? bytes.count }

  /// Returns the offset of the next byte that is neither white space nor in a comment.
  func nextToken(from offset: Int) -> Int {
    var position = offset
    while has(" \t\r\n#", at: position) {
      position = has("#", at: position) ? endOfLine(at: position) : position + 1
    }
    return position
  }

  /// Returns the end of the last token before an offset in a span.
  func endOfPreviousToken(before offset: Int, _ span: Span) -> Int {
    var end = offset
    while has(" \t\r\n", at: end - 1) || span.comments.contains(where: { $0.contains(end - 1) }) { end -= 1 }
    return end
  }

  /// Returns the extent of the entry whose key begins at a location.
  ///
  /// - Parameter isFlow: whether the entry is in braces.
  func span(ofKeyAt location: FileLocation, isFlow: Bool) -> Span {
    let start = offset(of: location)
    var (position, end, depth) = (start, start, 0)
    var comments: [Range<Int>] = []
    // In a plain or block scalar, quotes and brackets are ordinary characters.
    var isInScalar = false
    while position < bytes.count {
      if has(" \t\r\n", at: position) {
        position += 1
        continue
      }
      if has("#", at: position), position > end {
        comments.append(position..<endOfLine(at: position))
        position = endOfLine(at: position)
        continue
      }
      let isNewLine = (end..<position).contains { has("\r\n", at: $0) }
      let isInFlow = isFlow || depth > 0
      if depth == 0, isFlow ? has(",}", at: position) : isNewLine && endsBlock(at: position, location) { break }

      if has("\"'", at: position), !isInScalar {
        position = endOfQuote(at: position)
      } else {
        if has("[{", at: position), isInFlow || !isInScalar { depth += 1 }
        if has("]}", at: position), isInFlow { depth -= 1 }
        let isIndicator = has(":-", at: position) && has(" \t\r\n\"[{", at: position + 1)
        isInScalar = !(isIndicator || (isInFlow || depth > 0) && has("[]{},", at: position))
        position += 1
      }
      end = position
    }
    return Span(range: start..<end, comments: comments.filter { $0.lowerBound < end }, column: location.column)
  }

  /// Whether the first token of a line is outside of a key's value. A list may be indented as far as its key.
  private func endsBlock(at position: Int, _ key: FileLocation) -> Bool {
    let column = position - startOfLine(at: position) + 1
    return column < key.column
      || column == key.column && !(has("-", at: position) && has(" \r\n", at: position + 1))
  }

  /// A doubled apostrophe ends one quote and begins the next, which gives the same end.
  private func endOfQuote(at start: Int) -> Int {
    var position = start + 1
    while position < bytes.count, bytes[position] != bytes[start] {
      position += has("\"", at: start) && has("\\", at: position) ? 2 : 1
    }
    return min(position + 1, bytes.count)
  }

  // MARK: Edits

  /// Returns a line break in the style of the file, followed by the indentation of a column.
  func newLine(to column: Int) -> String {
    (has("\r", at: endOfLine(at: 0)) ? "\r\n" : "\n") + String(repeating: " ", count: column - 1)
  }

  mutating func replace(_ range: Range<Int>, with text: String) { edits.append((range, Array(text.utf8))) }

  /// Replaces an entry. The comments inside it move in front of it.
  mutating func replace(_ span: Span, with text: String) {
    let comments = span.comments.flatMap { Array(bytes[$0]) + newLine(to: span.column).utf8 }
    edits.append((span.range, comments + text.utf8))
  }

  /// Removes an entry with its comma, or with its line if nothing else is on it.
  mutating func remove(_ span: Span) {
    let (start, end) = (startOfLine(at: span.range.lowerBound), endOfLine(at: span.range.upperBound))
    let around = Array(start..<span.range.lowerBound) + Array(span.range.upperBound..<end)
    if span.comments.isEmpty, around.allSatisfy({ has(" \t", at: $0) }) {
      return replace(endOfLine(at: startOfLine(at: start - 1))..<end, with: "")
    }
    replace(span, with: "")
    let next = nextToken(from: span.range.upperBound)
    if has(",", at: next) { replace(next..<next + 1, with: "") }
  }

  /// The bytes after all edits. Insertions at one offset keep their order.
  var edited: Data {
    var result = Data()
    var position = 0
    for edit in edits.sorted(by: { ($0.range.lowerBound, $0.range.count) < ($1.range.lowerBound, $1.range.count) })
    {
      result += bytes[position..<max(position, edit.range.lowerBound)]
      result += edit.bytes
      position = max(position, edit.range.upperBound)
    }
    return result + bytes[position...]
  }
}
