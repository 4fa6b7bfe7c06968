import FaultlineNode

extension Value {
  /// Parses user input as EDN or JSON, falling back to a plain string. Returns nil for invalid input that starts
  /// like a collection or a quoted string.
  package init?(typed text: String) {
    let parsed: Value? = Array(text.utf8).withUnsafeBufferPointer { bytes in
      var scanner = HistoryScanner(file: "", bytes: bytes)
      scanner.isJSON = text.hasPrefix("{\"")
      guard let value = try? scanner.value(), (try? scanner.skipWhitespace()) != nil, scanner.isAtEnd else {
        return nil
      }
      return value
    }
    guard parsed != nil || text.first.map("[({#\"".contains) != true else { return nil }
    self = parsed ?? .text(text)
  }

  /// Parses a line that contains one JSON object, many times faster than Foundation does.
  package init?(line: String) {
    var line = line
    let parsed: Value? = line.withUTF8 { bytes in
      var scanner = HistoryScanner(file: "", bytes: bytes)
      scanner.isJSON = true
      guard let value = try? scanner.value(), (try? scanner.skipWhitespace()) != nil, scanner.isAtEnd else {
        return nil
      }
      return value
    }
    guard let parsed, parsed.map != nil else { return nil }
    self = parsed
  }
}

/// Parsing of EDN (https://github.com/edn-format/edn) and JSON values.
extension HistoryScanner {
  /// A keyword or string of at most 15 bytes, packed into two integers. Histories repeat the same few words, and
  /// this form compares them without creating a `String`.
  struct Word: Equatable, ExpressibleByStringLiteral {
    private var high: UInt64 = 0
    private var low: UInt64 = 0

    init(stringLiteral text: StaticString) {
      self.init(UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    /// Packs the bytes of a keyword or string into a `Word`. All inputs longer than 15 bytes produce the same
    /// value, which never equals the value of a shorter input.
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
  mutating func skipWhitespace(depth: Int = 0) throws(HistoryError) {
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

  /// Consumes a keyword or a string without escapes and returns the byte range of its content. Returns nil for any
  /// other token.
  @inline(__always)
  mutating func plainToken() -> Range<Int>? {
    let start = position
    if byte == UInt8(ascii: ":"), !isJSON {
      position += 1
      return word { !Self.isDelimiter($0) }
    }
    guard byte == UInt8(ascii: "\"") else { return nil }
    position += 1
    let plainToken = word { $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\") && $0 >= 0x20 }
    let isPlain = byte == UInt8(ascii: "\"")
    position = isPlain ? position + 1 : start
    return isPlain ? plainToken : nil
  }

  /// Consumes the next bytes if they equal the bytes in the range `earlier` and end at a delimiter. Returns whether
  /// the bytes were consumed.
  @inline(__always)
  mutating func take(again earlier: Range<Int>) -> Bool {
    guard earlier.count >= 8, position + earlier.count < bytes.count,
      Self.isDelimiter(bytes[position + earlier.count])
    else { return false }
    let raw = UnsafeRawBufferPointer(bytes)
    let distance = position - earlier.lowerBound
    func differs(at offset: Int) -> Bool {
      raw.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
        != raw.loadUnaligned(fromByteOffset: offset &+ distance, as: UInt64.self)
    }
    guard !differs(at: earlier.upperBound - 8),
      !stride(from: earlier.lowerBound, to: earlier.upperBound - 8, by: 8).contains(where: differs)
    else { return false }
    position += earlier.count
    return true
  }

  /// Parses a value of any type and returns its textual form as a `Word`.
  @inline(__always)
  mutating func name() throws(HistoryError) -> Word {
    if let plainToken = plainToken() { return Word(bytes[plainToken]) }
    return Word(try value().description.utf8)
  }

  /// Parses a value. Keywords, symbols and map keys become strings, and tags are ignored.
  mutating func value(_ depth: Int = 0) throws(HistoryError) -> Value {
    guard depth < Self.maxDepth else {
      throw error("found more than \(Self.maxDepth) nested brackets; expected fewer")
    }
    try skipWhitespace(depth: depth)
    if let integer = plainInteger() { return .integer(integer) }
    if let plainToken = plainToken() { return .text(try text(plainToken)) }
    switch byte {
    case nil: throw error("found the end of the file; expected a value")
    case UInt8(ascii: "{"): return .map(try members(depth))
    case UInt8(ascii: "["): return .list(try elements(until: "]", depth))
    case UInt8(ascii: "\""): return .text(try string())
    case UInt8(ascii: "(") where !isJSON: return .list(try elements(until: ")", depth))
    case UInt8(ascii: "#") where !isJSON:
      position += 1
      if byte == UInt8(ascii: "{") { return .set(try elements(until: "}", depth)) }
      // `##NaN` and `##Inf` are values, not tags.
      if byte == UInt8(ascii: "#") { return try symbol() }
      skip { !Self.isDelimiter($0) }
      return try value(depth + 1)
    default: return try symbol()
    }
  }

  private mutating func symbol() throws(HistoryError) -> Value {
    let start = position
    // The character after a backslash is not a delimiter.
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
      throw error("found '\(word)'; expected a string, a number, a list, true, false or null", at: start)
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
      let offset = position
      let key = try value(depth + 1).description
      try beginValue(ofKeyAt: offset, depth)
      let member = try value(depth + 1)
      if members[key] == nil { members[key] = member }
    }
    return members
  }

  /// Whether a collection has another element. If not, its closing bracket is consumed.
  @inline(__always)
  mutating func hasMore(before end: Unicode.Scalar, since start: Int, _ depth: Int = 0) throws(HistoryError) -> Bool
  {
    try skipWhitespace(depth: depth)
    guard let byte else {
      throw error("this \(end == "}" ? "map" : "list") is unterminated; expected '\(end)'", at: start)
    }
    guard byte == UInt8(ascii: end) else { return true }
    position += 1
    return false
  }

  /// Moves from the end of a key to its value.
  @inline(__always)
  mutating func beginValue(ofKeyAt key: Int, _ depth: Int = 0) throws(HistoryError) {
    try skipWhitespace(depth: depth)
    if isJSON {
      try take(UInt8(ascii: ":"))
      try skipWhitespace(depth: depth)
    }
    if byte == UInt8(ascii: "}") { throw error("found '}' after '\(description(at: key))'; expected its value") }
  }

  /// Parses the value at an offset again, to describe it in an error message.
  func description(at offset: Int) -> String {
    var scanner = self
    scanner.position = offset
    return (try? scanner.value().description) ?? ""
  }
}
