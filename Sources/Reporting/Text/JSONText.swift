import FaultlineTelemetry

/// Writes JSON (RFC 8259). Members keep the order in which they are written, and each value has exactly one
/// representation.
///
/// - Text is written as UTF-8. The quotation mark, the backslash and U+0000 to U+001F are escaped (section 7), and so
///   are U+007F to U+009F, which a terminal would interpret. U+2028, U+2029 and `<` are not escaped; a caller that
///   embeds the output in HTML must escape them. Lone surrogates cannot occur, because a `String` holds Unicode
///   scalar values.
/// - Integers are written in full. Readers that store numbers as doubles lose precision above 2⁵³ (section 6).
/// - Doubles are written as the shortest text that reads back to the same value, always with a point or an exponent, so
///   that a column keeps its type. JSON has neither NaN nor infinities; writing one is a programming error and fails a
///   precondition.
package struct JSONText: Sendable {
  package enum Layout: Sendable {
    /// Compact output on a single line, without whitespace.
    case line
    /// One element per line, indented by two spaces per level.
    case indented
  }

  private var text = TextBytes()
  private let layout: Layout
  private var depth = 0
  /// Whether the innermost container is still empty.
  private var first = true
  private var afterKey = false

  package init(_ layout: Layout = .line) { self.layout = layout }

  package var bytes: [UInt8] { text.bytes }

  /// Ends the current line, for files with one JSON value per line.
  package mutating func newline() {
    precondition(depth == 0, "a line must not end inside a JSON object or array")
    text.append(UInt8(ascii: "\n"))
    first = true
  }

  // MARK: Containers

  /// Builds a JSON document from one object, followed by a newline.
  package static func document(_ layout: Layout = .line, _ members: (inout JSONText) -> Void) -> [UInt8] {
    var json = JSONText(layout)
    json.object(members)
    json.newline()
    return json.bytes
  }

  package mutating func object(_ members: (inout JSONText) -> Void) {
    open(UInt8(ascii: "{"))
    members(&self)
    close(UInt8(ascii: "}"))
  }

  package mutating func array(_ elements: (inout JSONText) -> Void) {
    open(UInt8(ascii: "["))
    elements(&self)
    close(UInt8(ascii: "]"))
  }

  package mutating func object(_ name: StaticString, _ members: (inout JSONText) -> Void) {
    key(name)
    object(members)
  }

  package mutating func array(_ name: StaticString, _ elements: (inout JSONText) -> Void) {
    key(name)
    array(elements)
  }

  /// Writes an array member with one object per element.
  package mutating func array<Element>(
    _ name: StaticString, of elements: [Element], _ members: (inout JSONText, Element) -> Void
  ) {
    array(name) { json in for element in elements { json.object { members(&$0, element) } } }
  }

  mutating func open(_ bracket: UInt8) {
    begin()
    text.append(bracket)
    depth += 1
    first = true
  }

  mutating func close(_ bracket: UInt8) {
    precondition(!afterKey, "a JSON key must be followed by a value")
    depth -= 1
    if !first { breakLine() }
    text.append(bracket)
    first = false
  }

  // MARK: Members

  /// Writes an object key. The name must not contain characters that need escaping.
  package mutating func key(_ name: StaticString) {
    guard layout == .line else { return key(text: name.description) }
    precondition(!afterKey, "a JSON key must be followed by a value")
    text.append(first ? "\"" : ",\"")
    text.append(name)
    text.append("\":")
    first = false
    afterKey = true
  }

  package mutating func key(text name: String) {
    separate()
    quote(name)
    text.append(UInt8(ascii: ":"))
    if layout == .indented { text.append(UInt8(ascii: " ")) }
    afterKey = true
  }

  package mutating func member(_ name: StaticString, _ value: String) {
    key(name)
    self.value(value)
  }

  package mutating func member(_ name: StaticString, _ value: StaticText) {
    key(name)
    self.value(value)
  }

  package mutating func member(_ name: StaticString, _ value: some FixedWidthInteger) {
    key(name)
    self.value(value)
  }

  /// Writes a member whose value is `value` / 10⁹, as an exact decimal.
  mutating func member(_ name: StaticString, billionths value: Int64) {
    key(name)
    begin()
    text.append(seconds: value, places: 1)
  }

  /// Writes a member whose value is already serialized.
  mutating func member(_ name: StaticString, _ value: JSONText) {
    key(name)
    begin()
    value.bytes.withUnsafeBufferPointer { text.append($0) }
  }

  // MARK: Values

  package mutating func value(_ value: String) {
    begin()
    quote(value)
  }

  package mutating func value(_ value: StaticText) {
    begin()
    text.append(quoted: value.bytes)
  }

  package mutating func value(_ value: some FixedWidthInteger) {
    begin()
    text.append(decimal: value)
  }

  package mutating func value(_ value: Bool) {
    begin()
    text.append(value ? "true" : "false")
  }

  package mutating func value(_ value: Double) {
    precondition(value.isFinite, "JSON cannot represent NaN or infinity")
    begin()
    text.append(text: value.description)
  }

  package mutating func null() {
    begin()
    text.append("null")
  }

  /// Writes an integer as a string, as Protobuf's JSON mapping does for 64-bit integers.
  package mutating func value(quoted value: some FixedWidthInteger) {
    begin()
    text.append(UInt8(ascii: "\""))
    text.append(decimal: value)
    text.append(UInt8(ascii: "\""))
  }

  /// Writes one or two 64-bit words as a single string, with 16 hexadecimal digits each.
  package mutating func value(hexadecimal word: UInt64, _ second: UInt64? = nil) {
    begin()
    text.append(UInt8(ascii: "\""))
    text.append(hexadecimal: word)
    if let second { text.append(hexadecimal: second) }
    text.append(UInt8(ascii: "\""))
  }

  /// Lets the caller append raw JSON values or members to the buffer, which is faster for long constant strings.
  mutating func elements(verbatim write: (inout TextBytes) -> Void) {
    begin()
    write(&text)
  }

  // MARK: Punctuation

  private mutating func begin() {
    if afterKey { afterKey = false } else if depth > 0 { separate() }
  }

  private mutating func separate() {
    precondition(!afterKey, "a JSON key must be followed by a value")
    if !first { text.append(UInt8(ascii: ",")) }
    first = false
    breakLine()
  }

  private mutating func breakLine() {
    guard layout == .indented else { return }
    text.append(UInt8(ascii: "\n"))
    for _ in 0..<depth { text.append("  ") }
  }

  private mutating func quote(_ string: String) {
    var string = string
    string.withUTF8 { text.append(quoted: $0) }
  }
}

extension TextBytes {
  /// Appends a JSON string, copying each run of characters that need no escaping in bulk.
  mutating func append(quoted utf8: UnsafeBufferPointer<UInt8>) {
    append(UInt8(ascii: "\""))
    var start = 0
    for index in 0..<utf8.count {
      let byte = utf8[index]
      guard byte < 0x20 || byte >= 0x7F || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") else {
        continue
      }
      // In UTF-8, U+0080 to U+009F are the byte 0xC2 followed by 0x80 to 0x9F.
      if byte > 0x7F, !(byte < 0xA0 && utf8[index - 1] == 0xC2) { continue }
      append(UnsafeBufferPointer(rebasing: utf8[start..<(byte > 0x7F ? index - 1 : index)]))
      escape(byte)
      start = index + 1
    }
    append(UnsafeBufferPointer(rebasing: utf8[start...]))
    append(UInt8(ascii: "\""))
  }

  private mutating func escape(_ byte: UInt8) {
    switch byte {
    case UInt8(ascii: "\""): append("\\\"")
    case UInt8(ascii: "\\"): append("\\\\")
    case 0x08: append("\\b")
    case 0x09: append("\\t")
    case 0x0A: append("\\n")
    case 0x0C: append("\\f")
    case 0x0D: append("\\r")
    default:
      append("\\u00")
      for digit in [byte >> 4, byte & 15] {
        append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10)
      }
    }
  }
}
