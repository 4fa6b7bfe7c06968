/// The exact value of a number in decimal notation, however it was written.
package struct DecimalNumber: Hashable, Sendable, CustomStringConvertible {
  private let isNegative: Bool
  /// The significant digits in ASCII, without zeros at either end. Zero has none.
  private let digits: [UInt8]
  /// The power of ten by which `digits` is multiplied.
  private let exponent: Int

  /// Parses text such as `-12`, `0.50` or `1e-07`. Returns nil for anything else.
  package init?(_ text: some StringProtocol) {
    let (zero, point) = (UInt8(ascii: "0"), UInt8(ascii: "."))
    var bytes = Array(text.utf8)[...]
    let hasMinus = bytes.first == UInt8(ascii: "-")
    if hasMinus || bytes.first == UInt8(ascii: "+") { bytes.removeFirst() }
    let mantissa = bytes.prefix { $0 != UInt8(ascii: "e") && $0 != UInt8(ascii: "E") }
    let whole = mantissa.prefix { $0 != point }
    let fraction = mantissa.dropFirst(whole.count + 1)
    let all = Array(whole) + fraction
    let power =
      mantissa.count == bytes.count ? "0" : String(decoding: bytes.dropFirst(mantissa.count + 1), as: UTF8.self)
    guard let power = Int32(power), !all.isEmpty, all.allSatisfy({ $0 &- zero < 10 }) else { return nil }

    let end = all.lastIndex { $0 != zero }.map { $0 + 1 } ?? 0
    digits = Array(all[..<end].drop { $0 == zero })
    isNegative = hasMinus && end > 0
    exponent = end > 0 ? Int(power) + whole.count - end : 0
  }

  /// The number, if it is whole and in the range of `Int64`.
  package var integer: Int64? {
    let maxDigits = 19
    guard exponent >= 0, digits.count + exponent <= maxDigits else { return nil }
    return Int64(description)
  }

  /// The number in JSON, in the spelling that all equal numbers share.
  package var description: String {
    let maxPadding = 24
    let (sign, text) = (isNegative ? "-" : "", String(decoding: digits, as: UTF8.self))
    let wholeDigits = digits.count + exponent
    guard !digits.isEmpty else { return "0" }
    guard exponent <= maxPadding, wholeDigits >= -maxPadding else { return "\(sign)\(text)e\(exponent)" }
    guard exponent < 0 else { return sign + text + String(repeating: "0", count: exponent) }
    guard wholeDigits > 0 else { return "\(sign)0.\(String(repeating: "0", count: -wholeDigits))\(text)" }
    return "\(sign)\(text.prefix(wholeDigits)).\(text.dropFirst(wholeDigits))"
  }
}
