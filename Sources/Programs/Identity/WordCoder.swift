import FaultlineIdentity
import FaultlinePrimitives

/// A value that is serialized as a sequence of 64-bit words. A single `code` method visits its fields for encoding,
/// decoding and hashing.
protocol WordCodable {
  static var blank: Self { get }
  mutating func code(_ coder: inout WordCoder)
}

struct WordCoder {
  fileprivate var words: [UInt64] = []
  /// The reader that supplies the words to decode, or nil when encoding.
  fileprivate var reader: WireReader?
  fileprivate var hasFailed = false

  mutating func code(_ value: inout some FixedWidthInteger) {
    guard reader != nil else { return words.append(UInt64(truncatingIfNeeded: value)) }
    if let word = try? reader?.word64() { value = .init(truncatingIfNeeded: word) } else { hasFailed = true }
  }

  mutating func code(_ flag: inout Bool) {
    var word = flag ? 1 : 0
    code(&word)
    flag = word != 0
  }

  mutating func code<Value: RawRepresentable<UInt8>>(_ value: inout Value) {
    var word = value.rawValue
    code(&word)
    if let known = Value(rawValue: word) { value = known } else { hasFailed = true }
  }
}

extension WordCodable {
  var words: [UInt64] {
    var value = self
    var coder = WordCoder()
    coder.words.reserveCapacity(32)
    value.code(&coder)
    return coder.words
  }

  func encode(into writer: inout WireWriter) { for word in words { writer.write(word) } }

  /// Decodes a value from `reader`. Throws if any bytes remain after the value.
  static func decode(from reader: inout WireReader) throws(WireError) -> Self {
    var value = blank
    var coder = WordCoder(reader: reader)
    value.code(&coder)
    reader = coder.reader ?? reader
    guard !coder.hasFailed else { throw WireError(position: reader.position, expected: "a message field") }
    try reader.end()
    return value
  }
}

extension UInt64: WordCodable {
  static var blank: Self { 0 }
  mutating func code(_ coder: inout WordCoder) { coder.code(&self) }
}

extension Optional: WordCodable where Wrapped: WordCodable {
  static var blank: Self { nil }

  mutating func code(_ coder: inout WordCoder) {
    var isSet = self != nil
    coder.code(&isSet)
    if isSet, self == nil { self = Wrapped.blank }
    self?.code(&coder)
  }
}

extension Array: WordCodable where Element: WordCodable {
  static var blank: Self { [] }

  mutating func code(_ coder: inout WordCoder) {
    var length = UInt32(count)
    coder.code(&length)
    for index in 0..<Int(length) {
      guard !coder.hasFailed else { return }
      var element = index < count ? self[index] : .blank
      element.code(&coder)
      if index == count { append(element) }
    }
  }
}

extension Validity: WordCodable {
  static var blank: Self { Validity(from: 0, through: 0) }

  mutating func code(_ coder: inout WordCoder) {
    coder.code(&notBefore)
    coder.code(&notAfter)
  }
}

extension Root: WordCodable {
  static var blank: Self { Root(0, .blank) }

  mutating func code(_ coder: inout WordCoder) {
    coder.code(&number)
    validity.code(&coder)
  }
}

extension SymbolicSVID: WordCodable {
  static var blank: Self { Self() }

  mutating func code(_ coder: inout WordCoder) {
    coder.code(&serial)
    coder.code(&subject)
    coder.code(&isForged)
    validity.code(&coder)
    root.code(&coder)
  }
}

extension RevocationStatement: WordCodable {
  static var blank: Self { Self() }

  mutating func code(_ coder: inout WordCoder) {
    validity.code(&coder)
    serial.code(&coder)
    revoked.code(&coder)
  }
}
