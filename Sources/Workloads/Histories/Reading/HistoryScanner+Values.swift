import FaultlineNode

extension Value {
  /// Parses a value that a user typed: EDN or JSON, or otherwise plain text. It is nil for invalid text that begins like a
  /// collection or a quoted string.
  package init?(typed text: String) {
    let parsed: Value? = Array(text.utf8).withUnsafeBufferPointer { bytes in
      var scanner = HistoryScanner(file: "", bytes: bytes)
      scanner.isJSON = text.hasPrefix("{\"")
      guard let value = try? scanner.value(), (try? scanner.blank()) != nil, scanner.isAtEnd else { return nil }
      return value
    }
    guard parsed != nil || text.first.map("[({#\"".contains) != true else { return nil }
    self = parsed ?? .text(text)
  }

  /// Parses a line that is one JSON object. This is many times as fast as Foundation.
  package init?(line: String) {
    var line = line
    let parsed: Value? = line.withUTF8 { bytes in
      var scanner = HistoryScanner(file: "", bytes: bytes)
      scanner.isJSON = true
      guard let value = try? scanner.value(), (try? scanner.blank()) != nil, scanner.isAtEnd else { return nil }
      return value
    }
    guard let parsed, parsed.map != nil else { return nil }
    self = parsed
  }
}

/// The values of EDN (https://github.com/edn-format/edn) and of JSON.
extension HistoryScanner {
  /// A keyword or a string of at most 15 bytes, as two numbers. Most of a history consists of the same few words, and comparing them in
  /// this form needs no `String`.
  struct Word: Equatable, ExpressibleByStringLiteral {
    private var high: UInt64 = 0
    private var low: UInt64 = 0

    init(stringLiteral text: StaticString) {
      self.init(UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    /// Longer words are equal to each other, and to no shorter one.
    @inline(__always)
    init(_ bytes: some Collection<UInt8>) {
      guard bytes.count < 16 else {
        high = .max
        return
      }
      for byte in bytes {
        high = high << 8 | low >> 56
        low = low << 8 | UInt64(byte)
      }
    }
  }

  /// Whether the byte is white space, or one of `"(),;[]{}`.
  @inline(__always)
  static func isDelimiter(_ byte: UInt8) -> Bool {
    let members: UInt64 = byte < 64 ? 0x0800_1305_FFFF_FFFF : 0x2800_0000_2800_0000
    return byte < 128 && members &>> UInt64(byte & 63) & 1 == 1
  }

  /// Skips white space, commas, comments and discarded forms (`#_`).
  @inline(__always)
  mutating func blank(depth: Int = 0) throws(HistoryError) {
    skip { $0 <= 0x20 || $0 == UInt8(ascii: ",") }
    if byte == UInt8(ascii: ";") || byte == UInt8(ascii: "#") { try skipComments(depth) }
  }

  private mutating func skipComments(_ depth: Int) throws(HistoryError) {
    while true {
      if byte == UInt8(ascii: ";") {
        skip { $0 != UInt8(ascii: "\n") }
      } else if bytes[position...].starts(with: "#_".utf8) {
        position += 2
        _ = try value(depth + 1)
      } else {
        return
      }
      skip { $0 <= 0x20 || $0 == UInt8(ascii: ",") }
    }
  }

  /// Consumes a keyword, or a string without escapes, and returns the range of its letters; nil if something else follows.
  @inline(__always)
  mutating func letters() -> Range<Int>? {
    let start = position
    if byte == UInt8(ascii: ":"), !isJSON {
      position += 1
      return word { !Self.isDelimiter($0) }
    }
    guard byte == UInt8(ascii: "\"") else { return nil }
    position += 1
    let letters = word { $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\") && $0 >= 0x20 }
    let isPlain = byte == UInt8(ascii: "\"")
    position = isPlain ? position + 1 : start
    return isPlain ? letters : nil
  }

  /// Consumes the same bytes as an earlier part of the file has, if they follow and end a value.
  @inline(__always)
  mutating func take(again earlier: Range<Int>) -> Bool {
    guard earlier.count >= 8, position + earlier.count < bytes.count,
      Self.isDelimiter(bytes[position + earlier.count])
    else { return false }
    let raw = UnsafeRawBufferPointer(bytes)
    let distance = position - earlier.lowerBound
    func differs(at place: Int) -> Bool {
      raw.loadUnaligned(fromByteOffset: place, as: UInt64.self)
        != raw.loadUnaligned(fromByteOffset: place &+ distance, as: UInt64.self)
    }
    guard !differs(at: earlier.upperBound - 8),
      !stride(from: earlier.lowerBound, to: earlier.upperBound - 8, by: 8).contains(where: differs)
    else { return false }
    position += earlier.count
    return true
  }

  /// Reads any value, and returns its text as a word.
  @inline(__always)
  mutating func name() throws(HistoryError) -> Word {
    if let letters = letters() { return Word(bytes[letters]) }
    return Word(try value().description.utf8)
  }

  /// Reads a value. Keywords, symbols and the keys of maps become texts, and tags are ignored.
  mutating func value(_ depth: Int = 0) throws(HistoryError) -> Value {
    guard depth < Self.deepest else {
      throw error("found more than \(Self.deepest) brackets in one another; expected fewer")
    }
    try blank(depth: depth)
    if let integer = plainInteger() { return .integer(integer) }
    if let letters = letters() { return .text(try text(letters)) }
    switch byte {
    case nil: throw error("found the end of the file; expected a value")
    case UInt8(ascii: "{"): return .map(try members(depth))
    case UInt8(ascii: "["): return .list(try elements(until: "]", depth))
    case UInt8(ascii: "\""): return .text(try string())
    case UInt8(ascii: "(") where !isJSON: return .list(try elements(until: ")", depth))
    case UInt8(ascii: "#") where !isJSON:
      position += 1
      if byte == UInt8(ascii: "{") { return .set(try elements(until: "}", depth)) }
      // `##NaN` and `##Inf` are whole values.
      if byte == UInt8(ascii: "#") { return try symbol() }
      skip { !Self.isDelimiter($0) }
      return try value(depth + 1)
    default: return try symbol()
    }
  }

  private mutating func symbol() throws(HistoryError) -> Value {
    let start = position
    // The character after a backslash is no delimiter.
    if byte == UInt8(ascii: "\\"), position + 1 < bytes.count { position += 2 }
    skip { !Self.isDelimiter($0) }
    guard position > start else { throw error("found \(found); expected a value") }
    switch Word(bytes[start..<position]) {
    case "nil", "null": return .null
    case "true": return .truth(true)
    case "false": return .truth(false)
    default:
      let word = try text(start..<position)
      if let number = Self.number(word) { return number }
      guard isJSON else { return .text(word) }
      throw error("found '\(word)'; expected a text, a number, a list, true, false or null", at: start)
    }
  }

  private mutating func elements(until end: Unicode.Scalar, _ depth: Int) throws(HistoryError) -> [Value] {
    let start = position
    position += 1
    var elements: [Value] = []
    while try hasMore(before: end, since: start, depth) { elements.append(try value(depth + 1)) }
    return elements
  }

  private mutating func members(_ depth: Int) throws(HistoryError) -> [String: Value] {
    let start = position
    position += 1
    var members: [String: Value] = [:]
    while try hasMore(before: "}", since: start, depth) {
      let place = position
      let key = try value(depth + 1).description
      try beginValue(ofKeyAt: place, depth)
      let member = try value(depth + 1)
      if members[key] == nil { members[key] = member }
    }
    return members
  }

  /// Whether a collection has another element. If not, its closing bracket is consumed.
  @inline(__always)
  mutating func hasMore(before end: Unicode.Scalar, since start: Int, _ depth: Int = 0) throws(HistoryError) -> Bool
  {
    try blank(depth: depth)
    guard let byte else {
      throw error("this \(end == "}" ? "map" : "list") does not end; expected '\(end)'", at: start)
    }
    guard byte == UInt8(ascii: end) else { return true }
    position += 1
    return false
  }

  /// Moves from the end of a key to its value.
  @inline(__always)
  mutating func beginValue(ofKeyAt key: Int, _ depth: Int = 0) throws(HistoryError) {
    try blank(depth: depth)
    if isJSON {
      try take(UInt8(ascii: ":"))
      try blank(depth: depth)
    }
    if byte == UInt8(ascii: "}") { throw error("found '}' after '\(description(at: key))'; expected its value") }
  }

  /// Reads a value a second time, for error messages.
  func description(at place: Int) -> String {
    var scanner = self
    scanner.position = place
    return (try? scanner.value().description) ?? ""
  }
}
