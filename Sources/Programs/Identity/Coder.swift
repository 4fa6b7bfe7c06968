import FaultlineIdentity
import FaultlinePrimitives

/// A value whose one list of fields serves to write it, to read it and to fold it into a digest. Each field is a 64-bit word.
protocol Coded {
  static var blank: Self { get }
  mutating func code(_ coder: inout Coder)
}

struct Coder {
  fileprivate var words: [UInt64] = []
  /// Set while a value is read.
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

extension Coded {
  var words: [UInt64] {
    var value = self
    var coder = Coder()
    coder.words.reserveCapacity(32)
    value.code(&coder)
    return coder.words
  }

  func encode(into writer: inout WireWriter) { for word in words { writer.write(word) } }

  /// Reads all that is left in `reader`.
  static func decode(from reader: inout WireReader) throws(WireError) -> Self {
    var value = blank
    var coder = Coder(reader: reader)
    value.code(&coder)
    reader = coder.reader ?? reader
    guard !coder.hasFailed else { throw WireError(position: reader.position, expected: "a field of a message") }
    try reader.end()
    return value
  }
}

extension UInt64: Coded {
  static var blank: Self { 0 }
  mutating func code(_ coder: inout Coder) { coder.code(&self) }
}

extension Optional: Coded where Wrapped: Coded {
  static var blank: Self { nil }

  mutating func code(_ coder: inout Coder) {
    var isSet = self != nil
    coder.code(&isSet)
    if isSet, self == nil { self = Wrapped.blank }
    self?.code(&coder)
  }
}

extension Array: Coded where Element: Coded {
  static var blank: Self { [] }

  mutating func code(_ coder: inout Coder) {
    var length = UInt32(count)
    coder.code(&length)
    for place in 0..<Int(length) {
      guard !coder.hasFailed else { return }
      var element = place < count ? self[place] : .blank
      element.code(&coder)
      if place == count { append(element) }
    }
  }
}

extension Validity: Coded {
  static var blank: Self { Validity(from: 0, through: 0) }

  mutating func code(_ coder: inout Coder) {
    coder.code(&notBefore)
    coder.code(&notAfter)
  }
}

extension Root: Coded {
  static var blank: Self { Root(0, .blank) }

  mutating func code(_ coder: inout Coder) {
    coder.code(&number)
    validity.code(&coder)
  }
}

extension SymbolicSVID: Coded {
  static var blank: Self { Self() }

  mutating func code(_ coder: inout Coder) {
    coder.code(&serial)
    coder.code(&subject)
    coder.code(&isForged)
    validity.code(&coder)
    root.code(&coder)
  }
}

extension RevocationStatement: Coded {
  static var blank: Self { Self() }

  mutating func code(_ coder: inout Coder) {
    validity.code(&coder)
    serial.code(&coder)
    revoked.code(&coder)
  }
}
