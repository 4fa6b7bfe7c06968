/// A growable UTF-8 buffer for writing a run's files. Avoids creating a `String` per field, which would dominate
/// the cost of serialization.
package struct TextBytes: Sendable {
  package private(set) var bytes: [UInt8] = []

  package init() {}

  package mutating func append(_ byte: UInt8) { bytes.append(byte) }

  package mutating func append(_ run: UnsafeBufferPointer<UInt8>) { bytes.append(contentsOf: run) }

  package mutating func append(_ text: StaticString) {
    text.withUTF8Buffer { bytes.append(contentsOf: $0) }
  }

  package mutating func append(text: String) { bytes.append(contentsOf: text.utf8) }

  /// Appends an integer in decimal.
  package mutating func append(decimal value: some FixedWidthInteger) {
    if value < 0 { bytes.append(UInt8(ascii: "-")) }
    var rest = UInt64(value.magnitude)
    // Appending single bytes takes several times as long.
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 20) { digits in
      var start = digits.count
      repeat {
        start -= 1
        digits[start] = UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest % 10)
        rest /= 10
      } while rest > 0
      append(UnsafeBufferPointer(rebasing: digits[start...]))
    }
  }

  /// Appends a 64-bit word as 16 lowercase hexadecimal digits.
  package mutating func append(hexadecimal word: UInt64) {
    let alphabet = ("0123456789abcdef" as StaticString).utf8Start
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 16) { digits in
      for index in 0..<16 { digits[index] = alphabet[Int(word >> (60 - 4 * index) & 15)] }
      append(UnsafeBufferPointer(rebasing: digits[..<16]))
    }
  }

  /// Appends a nanosecond count as an exact decimal number of seconds. Writes at least `places` (0...9) decimal
  /// places, and omits trailing zeros beyond them.
  package mutating func append(seconds nanoseconds: Int64, places: Int = 0) {
    let billion: UInt64 = 1_000_000_000
    if nanoseconds < 0 { bytes.append(UInt8(ascii: "-")) }
    append(decimal: nanoseconds.magnitude / billion)
    var fraction = nanoseconds.magnitude % billion
    var scale = billion / 10
    var left = places
    if fraction > 0 || left > 0 { bytes.append(UInt8(ascii: ".")) }
    while scale > 0, fraction > 0 || left > 0 {
      bytes.append(UInt8(ascii: "0") + UInt8(truncatingIfNeeded: fraction / scale))
      fraction %= scale
      scale /= 10
      left -= 1
    }
  }
}

/// Returns everything that `write` emits, for callers that need a file in memory.
package func collected(_ write: (_ emit: ([UInt8]) -> Void) -> Void) -> [UInt8] {
  var bytes: [UInt8] = []
  write { bytes += $0 }
  return bytes
}
