/// Converts the history in one of Jepsen's binary files to EDN, with one event on each line.
///
/// `test.jepsen` consists of numbered blocks of Fressian-encoded values (jepsen-io/jepsen, `store/format.clj`). The
/// older `test.fressian` is a single Fressian value.
package struct JepsenStore {
  package struct FormatError: Error {
    package let offset: Int
    package let expected: String
  }

  private let bytes: UnsafeBufferPointer<UInt8>
  /// The offsets of the unread blocks, keyed by block number. Each block is read only once, which guards against
  /// reference cycles.
  private var blocks: [Int64: Int] = [:]
  private var text: [UInt8] = []

  /// Returns the history as EDN, or nil if the bytes are not a binary Jepsen file.
  package static func history(in bytes: UnsafeBufferPointer<UInt8>) throws(FormatError) -> [UInt8]? {
    var store = JepsenStore(bytes: bytes)
    var reader = Fressian(bytes, bytes.indices)
    if bytes.starts(with: "JEPSEN".utf8) {
      reader.position = 6
      let version = try reader.integer(4)
      guard version <= 1 else { throw FormatError(offset: 6, expected: "version 0 or 1 of Jepsen's format") }
      var index = try store.block(at: Int(try reader.integer(8))).content
      let root = try index.integer(4)
      while !index.isAtEnd { store.blocks[try index.integer(4)] = Int(try index.integer(8)) }
      try store.write(block: root, depth: 0)
    } else {
      // Expect a Fressian map or list. Valid UTF-8 never starts with the map code.
      guard let first = bytes.first, [0xC0, 0xEC, 0xED, 0xEE].contains(first) else { return nil }
      try store.write(try reader.value(), depth: 0)
    }
    return store.text
  }

  private func block(at offset: Int) throws(FormatError) -> (type: Int64, content: Fressian) {
    var header = Fressian(bytes, bytes.indices)
    header.position = offset
    let length = try header.integer(8)
    _ = try header.integer(4)
    let type = try header.integer(2)
    guard length >= 14, length <= bytes.count - offset else {
      throw FormatError(offset: offset, expected: "a complete block")
    }
    return (type, Fressian(bytes, header.position..<offset + Int(length)))
  }

  private mutating func write(block number: Int64, depth: Int) throws(FormatError) {
    guard let offset = blocks.removeValue(forKey: number), depth < 20 else {
      throw FormatError(offset: 0, expected: "a block with the number \(number)")
    }
    var (type, content) = try block(at: offset)
    switch type {
    case 2: try write(try content.value(), depth: depth)
    case 3:
      // A partial map, preceded by the number of the block that holds the rest.
      let rest = try content.integer(4)
      let part = try content.value()
      try part[":history"] == nil && rest != 0 ? write(block: rest, depth: depth + 1) : write(part, depth: depth)
    case 4:
      while !content.isAtEnd { try write(event: try content.value()) }
    case 5:
      // A vector: its length, and the first index and the block of each of its parts.
      _ = try content.integer(8)
      while !content.isAtEnd {
        _ = try content.integer(8)
        try write(block: try content.integer(4), depth: depth + 1)
      }
    default: throw FormatError(offset: offset, expected: "a block of type 2 to 5")
    }
  }

  /// Appends the history events in `value` as EDN. `value` is a Jepsen test map, an event list or a block
  /// reference.
  private mutating func write(_ value: Fressian.Value, depth: Int) throws(FormatError) {
    switch value[":history"] ?? value {
    case .reference(let number): try write(block: number, depth: depth + 1)
    case .collection("[", let events): for event in events { try write(event: event) }
    default: throw FormatError(offset: 0, expected: "a test with a history")
    }
  }

  private mutating func write(event: Fressian.Value) throws(FormatError) {
    // Cached values can nest, so a small file can expand to an arbitrary amount of text.
    guard event.write(to: &text, atMost: 1_000 * bytes.count, depth: 0) else {
      throw FormatError(offset: 0, expected: "events that expand to at most 1,000 times the file size")
    }
    text.append(UInt8(ascii: "\n"))
  }
}

/// A decoder for the Fressian binary format (https://github.com/Datomic/fressian/wiki), including the types that
/// Clojure and Jepsen add.
private struct Fressian {
  typealias FormatError = JepsenStore.FormatError

  enum Value {
    case integer(Int64)
    case text([UInt8])
    /// A value that is a single EDN token, other than an integer or a string.
    case word(String)
    /// A collection and its opening bracket. A map's elements alternate between keys and values.
    case collection(String, [Value])
    /// A reference to a block, by number.
    case reference(Int64)

    var elements: [Value] { if case .collection(_, let elements) = self { elements } else { [] } }
    var text: String? { if case .text(let bytes) = self { String(decoding: bytes, as: UTF8.self) } else { nil } }

    subscript(key: String) -> Value? {
      guard case .collection("{", let elements) = self else { return nil }
      for index in stride(from: 1, to: elements.count, by: 2) {
        if case .word(key) = elements[index - 1] { return elements[index] }
      }
      return nil
    }

    /// Appends the value as EDN. Returns false if the output exceeds `limit` or the nesting is too deep.
    func write(to text: inout [UInt8], atMost limit: Int, depth: Int) -> Bool {
      switch self {
      case .integer(let number), .reference(let number): text += String(number).utf8
      case .word(let word): text += word.utf8
      case .text(let bytes):
        text.append(0x22)
        for byte in bytes {
          text += byte == 0x0A ? [0x5C, 0x6E] : byte == 0x22 || byte == 0x5C ? [0x5C, byte] : [byte]
        }
        text.append(0x22)
      case .collection(let bracket, let elements):
        text += bracket.utf8
        for element in elements {
          guard depth < 100, element.write(to: &text, atMost: limit, depth: depth + 1) else { return false }
          text.append(0x20)
        }
        text.append(UInt8(ascii: bracket == "[" ? "]" : "}"))
      }
      return text.count <= limit
    }
  }

  private let bytes: UnsafeBufferPointer<UInt8>
  private let range: Range<Int>
  var position: Int
  private var cache: [Value] = []
  private var structures: [(tag: String, fields: Int64)] = []
  private var depth = 0

  init(_ bytes: UnsafeBufferPointer<UInt8>, _ range: Range<Int>) {
    self.bytes = bytes
    self.range = range
    position = range.lowerBound
  }

  var isAtEnd: Bool { position >= range.upperBound }

  private mutating func take(_ count: Int64) throws(FormatError) -> Slice<UnsafeBufferPointer<UInt8>> {
    guard count >= 0, position >= range.lowerBound, count <= range.upperBound - position else {
      throw FormatError(offset: position, expected: "\(count) more bytes")
    }
    position += Int(count)
    return bytes[(position - Int(count))..<position]
  }

  /// Reads a big-endian integer of `count` bytes, with `high` supplying the more significant bits.
  mutating func integer(_ count: Int64, after high: Int64 = 0) throws(FormatError) -> Int64 {
    try take(count).reduce(high) { $0 &<< 8 | Int64($1) }
  }

  private mutating func count() throws(FormatError) -> Int64 {
    guard case .integer(let count) = try value() else { throw FormatError(offset: position, expected: "a number") }
    return count
  }

  private mutating func values(_ count: Int64) throws(FormatError) -> [Value] {
    var values: [Value] = []
    while values.count < count { values.append(try value()) }
    return values
  }

  private func cached<Entry>(_ number: Int64, in entries: [Entry]) throws(FormatError) -> Entry {
    guard entries.indices.contains(Int(number)) else {
      throw FormatError(offset: position, expected: "a cached value")
    }
    return entries[Int(number)]
  }

  mutating func value() throws(FormatError) -> Value {
    depth += 1
    defer { depth -= 1 }
    guard depth < 200 else { throw FormatError(offset: position, expected: "fewer than 200 levels of nesting") }
    let code = try integer(1)
    switch code {
    case 0..<0x40: return .integer(code)
    case 0xFF: return .integer(-1)
    case 0x40..<0x60: return .integer(try integer(1, after: code - 0x50))
    case 0x60..<0x70: return .integer(try integer(2, after: code - 0x68))
    case 0x70..<0x80: return .integer(try integer(3 + (code - 0x70) / 4, after: code % 4 - 2))
    case 0xF8: return .integer(try integer(8))
    case 0x80..<0xA0, 0xCC: return try cached(code == 0xCC ? count() : code - 0x80, in: cache)
    case 0xCD, 0xCE:
      // A value gets its cache index before the values nested in it.
      let index = cache.count
      cache.append(.word("nil"))
      let inner = try value()
      if index < cache.count { cache[index] = inner }
      return code == 0xCD ? inner : try value()
    case 0xFE:
      cache = []
      structures = []
      return try value()
    case 0xA0..<0xB0, 0xF0: return try structure(try cached(code == 0xF0 ? count() : code - 0xA0, in: structures))
    case 0xEF:
      let type = (try value().text ?? "", try count())
      structures.append(type)
      return try structure(type)
    case 0xB0...0xB5, 0xEC: return .collection("[", try values(count()))
    case 0xE4..<0xEC: return .collection("[", try values(code - 0xE4))
    case 0xED, 0xEE:
      var elements: [Value] = []
      while !isAtEnd, bytes[position] != 0xFD { elements.append(try value()) }
      if code == 0xED || !isAtEnd { _ = try take(1) }
      return .collection("[", elements)
    case 0xC0, 0xC1: return .collection(code == 0xC0 ? "{" : "#{", try value().elements)
    case 0xC3...0xC6, 0xC8: return try value()
    case 0xC7: return .collection("[", try values(2))
    case 0xC9, 0xCA: return try structure(("key", 2))
    case 0xD0..<0xD8: return .text(Array(try take(code - 0xD0)))
    case 0xDA..<0xE2: return .text(Array(try take(code - 0xDA)))
    case 0xD9, 0xE3: return .text(Array(try take(count())))
    case 0xD8, 0xE2:
      var chunks = Array(try take(count()))
      while !isAtEnd, bytes[position] == code {
        position += 1
        chunks += try take(count())
      }
      guard case .text(let rest) = try value() else { throw FormatError(offset: position, expected: "more text") }
      return .text(chunks + rest)
    case 0xF5...0xF7: return .word(["true", "false", "nil"][Int(code - 0xF5)])
    case 0xF9: return .word("\(Float(bitPattern: UInt32(try integer(4))))")
    case 0xFA: return .word("\(Double(bitPattern: UInt64(bitPattern: try integer(8))))")
    case 0xFB, 0xFC: return .word("\(code - 0xFB).0")
    default: throw FormatError(offset: position - 1, expected: "a Fressian value")
    }
  }

  private mutating func structure(_ type: (tag: String, fields: Int64)) throws(FormatError) -> Value {
    let fields = try values(type.fields)
    switch (type.tag, fields.count) {
    case ("key", 2), ("sym", 2): return .word(":" + fields.compactMap(\.text).joined(separator: "/"))
    case ("record", 2): return fields[1]
    case ("jepsen.history.Op", 7):
      let names = [":index", ":time", ":type", ":process", ":f", ":value"]
      return .collection("{", zip(names, fields).flatMap { [.word($0), $1] } + fields[6].elements)
    case ("persistent-hash-set", 1), ("persistent-sorted-set", 1): return .collection("#{", fields[0].elements)
    case ("block-ref", 1):
      guard case .integer(let number) = fields[0] else { throw FormatError(offset: position, expected: "a number") }
      return .reference(number)
    default: return fields.count == 1 ? fields[0] : .collection("[", fields)
    }
  }
}
