import FaultlineNode

/// An error in a history file: its position, what was found, and what was expected.
package struct HistoryError: Error, Hashable, Sendable, CustomStringConvertible {
  package let file: String
  package let line: Int
  package let column: Int
  package let message: String

  package var description: String { "\(file):\(line):\(column): \(message)" }
}

/// A cursor over the bytes of a history file, used for all formats. Invalid input throws an error and never traps.
struct HistoryScanner {
  let file: String
  let bytes: UnsafeBufferPointer<UInt8>
  /// Whether values are parsed as JSON rather than EDN.
  var isJSON = false
  var position = 0
  /// The offset up to which newlines have been counted, and the line number at that offset.
  private var line = (number: 1, offset: 0)

  /// Creates a scanner at the start of `bytes`, skipping any byte order mark.
  init(file: String, bytes: UnsafeBufferPointer<UInt8>) {
    self.file = file
    self.bytes = bytes
    if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { position = 3 }
  }

  /// Returns the line number at a byte offset. Offsets must not decrease between calls.
  mutating func line(at offset: Int) -> Int {
    var (number, position) = line
    let raw = UnsafeRawBufferPointer(bytes)
    while position + 8 <= offset {
      // A byte of `word` is zero where the file has a newline. Each of these sets the highest bit of its byte in `zeros`.
      let word = raw.loadUnaligned(fromByteOffset: position, as: UInt64.self) ^ 0x0A0A_0A0A_0A0A_0A0A
      let low: UInt64 = 0x7F7F_7F7F_7F7F_7F7F
      let zeros = ~((word & low) &+ low | word | low)
      if zeros != 0 { number += zeros.nonzeroBitCount }
      position += 8
    }
    number += bytes[position..<offset].count { $0 == UInt8(ascii: "\n") }
    line = (number, offset)
    return number
  }

  /// The maximum nesting depth of a value, which bounds the parser's recursion. Real histories never reach it.
  static let maxDepth = 32

  var isAtEnd: Bool { position >= bytes.count }

  var byte: UInt8? { position < bytes.count ? bytes[position] : nil }

  func error(_ message: String, at offset: Int? = nil) -> HistoryError {
    let end = min(offset ?? position, bytes.count)
    var line = 1
    var start = 0
    for index in 0..<end where bytes[index] == UInt8(ascii: "\n") {
      line += 1
      start = index + 1
    }
    return HistoryError(file: file, line: line, column: end - start + 1, message: message)
  }

  /// Describes the next byte for error messages.
  var found: String {
    guard let byte else { return "the end of the file" }
    switch byte {
    case UInt8(ascii: "\n"), UInt8(ascii: "\r"): return "the end of the line"
    case 0x20..<0x7F: return "'\(Character(UnicodeScalar(byte)))'"
    default: return "the byte 0x\(String(byte, radix: 16))"
    }
  }

  mutating func take(_ expected: UInt8) throws(HistoryError) {
    guard byte == expected else { throw error("found \(found); expected '\(Character(UnicodeScalar(expected)))'") }
    position += 1
  }

  @inline(__always)
  mutating func skip(while isSkipped: (UInt8) -> Bool) {
    var position = position
    while position < bytes.count, isSkipped(bytes[position]) { position &+= 1 }
    self.position = position
  }

  /// Consumes bytes up to the first one that fails `isPart`, and returns their range.
  @inline(__always)
  mutating func word(_ isPart: (UInt8) -> Bool) -> Range<Int> {
    let start = position
    skip(while: isPart)
    return start..<position
  }

  func text(_ range: Range<Int>) throws(HistoryError) -> String {
    let part = UnsafeBufferPointer(rebasing: bytes[range])
    // Validation is slow even for ASCII.
    if part.allSatisfy({ $0 < 0x80 }) { return String(decoding: part, as: UTF8.self) }
    guard let text = String(validating: part, as: UTF8.self) else {
      throw error("found bytes that are not UTF-8; expected text", at: range.lowerBound)
    }
    return text
  }

  /// Reads a string in double quotes, with the escapes that JSON and EDN share.
  mutating func string() throws(HistoryError) -> String {
    let start = position
    try take(UInt8(ascii: "\""))
    let plain = word { $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\") && $0 >= 0x20 }
    if byte == UInt8(ascii: "\"") {
      position += 1
      return try text(plain)
    }
    var scalars = [UInt8](bytes[plain])
    while let next = byte, next != UInt8(ascii: "\"") {
      guard next >= 0x20 || !isJSON else { throw error("found \(found) within a string; expected '\"'") }
      position += 1
      guard next == UInt8(ascii: "\\") else {
        scalars.append(next)
        continue
      }
      scalars += Array(String(try escape()).utf8)
    }
    guard !isAtEnd else { throw error("this string is unterminated; expected '\"'", at: start) }
    position += 1
    guard let text = String(validating: scalars, as: UTF8.self) else {
      throw error("found bytes that are not UTF-8; expected text", at: start)
    }
    return text
  }

  private mutating func escape() throws(HistoryError) -> Character {
    let start = position - 1
    guard let byte else { throw error("this string is unterminated; expected '\"'", at: start) }
    position += 1
    switch byte {
    case UInt8(ascii: "n"): return "\n"
    case UInt8(ascii: "t"): return "\t"
    case UInt8(ascii: "r"): return "\r"
    case UInt8(ascii: "b"): return "\u{8}"
    case UInt8(ascii: "f"): return "\u{c}"
    case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): return Character(UnicodeScalar(byte))
    case UInt8(ascii: "u"):
      let high = try hexadecimal(start)
      var scalar = high
      if (0xD800..<0xDC00).contains(high), position + 1 < bytes.count, bytes[position] == UInt8(ascii: "\\"),
        bytes[position + 1] == UInt8(ascii: "u")
      {
        position += 2
        let low = try hexadecimal(start)
        guard (0xDC00..<0xE000).contains(low) else {
          throw error("found half of a surrogate pair; expected a character", at: start)
        }
        scalar = 0x10000 + (high - 0xD800) << 10 + (low - 0xDC00)
      }
      guard let character = UnicodeScalar(scalar) else {
        throw error("found half of a surrogate pair; expected a character", at: start)
      }
      return Character(character)
    default:
      throw error("found an unknown escape; expected one of \\\" \\\\ \\/ \\b \\f \\n \\r \\t \\u", at: start)
    }
  }

  private mutating func hexadecimal(_ start: Int) throws(HistoryError) -> UInt32 {
    var value: UInt32 = 0
    for _ in 0..<4 {
      guard let byte, let digit = Character(UnicodeScalar(byte)).hexDigitValue else {
        throw error("found an incomplete \\u; expected four hexadecimal digits", at: start)
      }
      value = value << 4 | UInt32(digit)
      position += 1
    }
    return value
  }

  /// Consumes a nonnegative integer of at most 18 digits. Returns nil for any other token.
  @inline(__always)
  mutating func plainInteger() -> Int64? {
    var end = position
    var value = Int64(0)
    while end < bytes.count, case let digit = bytes[end] &- UInt8(ascii: "0"), digit < 10 {
      value = value &* 10 &+ Int64(digit)
      end &+= 1
    }
    guard end > position, end &- position <= 18, end == bytes.count || Self.isDelimiter(bytes[end]) else {
      return nil
    }
    position = end
    return value
  }

  /// Parses a numeric token. Integral values such as `1.0` become integers, and other numbers keep their original
  /// digits.
  static func number(_ word: String) -> Value? {
    // EDN marks numbers of arbitrary precision with these letters.
    let digits = word.hasSuffix("N") || word.hasSuffix("M") ? word.dropLast() : word[...]
    return DecimalNumber(digits).map { $0.integer.map(Value.integer) ?? .number(String(digits)) }
  }
}

// MARK: - Values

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
      guard let earlier = members.updateValue(member, forKey: key), earlier != member else { continue }
      throw error("the key '\(key)' appears twice with different values; expected it once", at: offset)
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
