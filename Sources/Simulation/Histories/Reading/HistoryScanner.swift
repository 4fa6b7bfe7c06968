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
    guard digits.utf8.allSatisfy("0123456789+-.eE".utf8.contains), let double = Double(digits) else { return nil }
    if let integer = Int64(digits) { return .integer(integer) }
    // Up to 2⁵³, a `Double` represents every whole number exactly.
    if double.magnitude <= 0x1p53, let integer = Int64(exactly: double) { return .integer(integer) }
    return .number(word)
  }
}
