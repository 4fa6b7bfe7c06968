import FaultlineNode
import FaultlineTelemetry

/// Stores millions of strings compactly: strings that differ only in their numbers share a template.
package struct TraceStrings: Sendable {
  /// The byte that marks where a number is inserted into a string template.
  package static let number: UInt8 = 1
  /// The byte that stands for a 16-digit hexadecimal hash in a string template. The first 12 digits of the hash are
  /// stored as a number, and the rest are discarded.
  package static let hash: UInt8 = 2

  /// A column with one string per row.
  package struct Column: Sendable {
    /// For each row, the index of its template, which is the row's string with the numbers removed.
    package fileprivate(set) var templates: [UInt32] = []
    /// The numbers extracted from the rows' strings, in row order.
    package fileprivate(set) var numbers: [Int64] = []
    /// For each row, the index in `numbers` of the first number that was extracted from the row's string.
    fileprivate var starts: [UInt32] = []

    package init() {}
  }

  package private(set) var templates: [String] = []
  private var templateIndices: [String: UInt32] = [:]
  private var patterns: [StaticText: (template: String, numbers: Int)] = [:]
  private var buffer: [UInt8] = []

  package init() {}

  /// Appends a string to a column. A string over `maxLength` bytes is truncated and ends with the number of omitted
  /// bytes.
  package mutating func append(_ text: String, to column: inout Column, maxLength: Int = 400) {
    buffer.removeAll(keepingCapacity: true)
    column.starts.append(UInt32(column.numbers.count))
    var text = text
    text.withUTF8 { takeNumbers(from: $0, upTo: maxLength, into: &column) }
    column.templates.append(index(of: String(decoding: buffer, as: UTF8.self)))
  }

  /// Appends the description of a `Detail` to a column, in most cases without allocating a string.
  package mutating func append(_ detail: Detail, to column: inout Column) {
    switch detail {
    case .number(let number) where number < Self.extractionLimit: append("\u{1}", [number], to: &column)
    case .hash(let value): append("\u{2}", [value >> 16], to: &column)
    case .node(let node?): append("n\u{1}", [UInt64(node.rawValue) + 1], to: &column)
    case .numbers(let format, let first, let second, let third)
    where max(first, second, third) < Self.extractionLimit:
      let pattern = pattern(of: format)
      append(pattern.template, [first, second, third].prefix(pattern.numbers), to: &column)
    default: append(detail.description, to: &column)
    }
  }

  /// The smallest 16-digit number. Only numbers below this limit are extracted from a string; larger ones remain
  /// part of its template text.
  private static let extractionLimit: UInt64 = 1_000_000_000_000_000

  private mutating func append(_ template: String, _ numbers: some Sequence<UInt64>, to column: inout Column) {
    column.starts.append(UInt32(column.numbers.count))
    for number in numbers { column.numbers.append(Int64(number)) }
    column.templates.append(index(of: template))
  }

  private mutating func index(of template: String) -> UInt32 {
    if let index = templateIndices[template] { return index }
    let index = UInt32(templates.count)
    templateIndices[template] = index
    templates.append(template)
    return index
  }

  /// Converts a `%` format string to a template, and counts its placeholders.
  private mutating func pattern(of format: StaticText) -> (template: String, numbers: Int) {
    if let known = patterns[format] { return known }
    let text = format.description
    let pattern = (
      text.map { $0 == "%" ? "\u{1}" : String($0) }.joined(), text.utf8.count { $0 == UInt8(ascii: "%") }
    )
    patterns[format] = pattern
    return pattern
  }

  /// Builds a template in `buffer` by replacing the numbers in `bytes` with placeholders, and appends those numbers
  /// to `column`. A number is extracted only if it has at most 15 digits and no leading zeros, so that its text can
  /// be restored exactly from a double.
  private mutating func takeNumbers(
    from bytes: UnsafeBufferPointer<UInt8>, upTo maxLength: Int, into column: inout Column
  ) {
    let count = min(bytes.count, maxLength)
    var index = 0
    while index < count {
      let start = index
      var value: Int64 = 0
      while index < bytes.count, let digit = Self.digit(bytes[index]), index - start < 16 {
        value = value * 10 + digit
        index += 1
      }
      if index > start, index - start <= 15, bytes[start] != UInt8(ascii: "0") || index == start + 1 {
        buffer.append(Self.number)
        column.numbers.append(value)
      } else if index > start {
        buffer.append(contentsOf: bytes[start..<index])
      } else {
        buffer.append(bytes[index] < 32 ? UInt8(ascii: " ") : bytes[index])
        index += 1
      }
    }
    // Do not truncate in the middle of a UTF-8 sequence.
    while index < bytes.count, bytes[index] & 0xC0 == 0x80 {
      buffer.append(bytes[index])
      index += 1
    }
    guard index < bytes.count else { return }
    buffer.append(contentsOf: "… (".utf8)
    buffer.append(Self.number)
    column.numbers.append(Int64(bytes.count - index))
    buffer.append(contentsOf: " more bytes)".utf8)
  }

  private static func digit(_ byte: UInt8) -> Int64? {
    (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) ? Int64(byte - UInt8(ascii: "0")) : nil
  }

  // MARK: Reading

  package func text(_ column: Column, row: Int) -> String {
    var bytes: [UInt8] = []
    var number = Int(column.starts[row])
    for byte in templates[Int(column.templates[row])].utf8 {
      switch byte {
      case Self.number:
        bytes += String(column.numbers[number]).utf8
        number += 1
      case Self.hash:
        let digits = String(column.numbers[number], radix: 16)
        bytes += (String(repeating: "0", count: 12 - digits.utf8.count) + digits + "…").utf8
        number += 1
      default: bytes.append(byte)
      }
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
