import FaultlinePrimitives

/// The error thrown for a string that is not a valid quantity. The message describes what was expected.
package struct QuantityError: Error {
  package let message: String

  package init(message: String) { self.message = message }
}

/// Parses and formats quantities, which are stored as integer multiples of their smallest unit. Parsing accepts at
/// most 19 digits and uses 128-bit arithmetic, so it neither overflows nor rounds.
package enum Units {
  /// The maximum duration in a scenario: ten Julian years.
  package static let maxDuration = Nanoseconds.seconds(315_576_000)

  private typealias Unit = (name: String, size: UInt128)

  // Formatting uses the first unit that divides the value exactly.
  private static let durationUnits: [Unit] = [
    ("d", 86_400_000_000_000), ("h", 3_600_000_000_000), ("m", 60_000_000_000), ("s", 1_000_000_000),
    ("ms", 1_000_000), ("us", 1_000), ("µs", 1_000), ("μs", 1_000), ("ns", 1),
  ]

  private static let sizeUnits: [Unit] = [
    ("GB", 1_000_000_000), ("GiB", 1 << 30), ("MB", 1_000_000), ("MiB", 1 << 20), ("kB", 1_000), ("KiB", 1 << 10),
    ("B", 1),
  ]

  private static let bandwidthUnits: [Unit] = [
    ("GB/s", 1_000_000_000), ("MB/s", 1_000_000), ("kB/s", 1_000), ("B/s", 1),
  ]

  /// Formats a positive value with the first unit that divides it exactly.
  private static func text(_ value: UInt64, in units: [Unit]) -> String {
    for unit in units where UInt128(value) % unit.size == 0 { return "\(UInt128(value) / unit.size)\(unit.name)" }
    return "\(value)"
  }

  // MARK: Decimals

  /// The number `digits / 10^scale`, without trailing zeros in the fraction.
  private struct Decimal {
    package var digits: UInt128
    package var scale: Int

    /// Multiplies this decimal number by `factor`. Returns nil if the product is not an integer.
    package func whole(times factor: UInt128) -> UInt128? {
      var divisor: UInt128 = 1
      for _ in 0..<scale { divisor *= 10 }
      let (quotient, rest) = (digits * factor).quotientAndRemainder(dividingBy: divisor)
      return rest == 0 ? quotient : nil
    }
  }

  /// Consumes a number such as `1.5` from the start of `text`. Returns nil if there is none or it has more than 19
  /// digits.
  private static func decimal(_ text: inout Substring) -> Decimal? {
    var value = Decimal(digits: 0, scale: 0)
    let whole = text.prefix { $0.isASCII && $0.isNumber }
    guard !whole.isEmpty else { return nil }
    text = text.dropFirst(whole.count)
    var fraction: Substring = ""
    if text.first == "." {
      fraction = text.dropFirst().prefix { $0.isASCII && $0.isNumber }
      guard !fraction.isEmpty else { return nil }
      text = text.dropFirst(fraction.count + 1)
    }
    while fraction.last == "0" { fraction.removeLast() }
    let significant = whole.drop { $0 == "0" }
    guard significant.utf8.count + fraction.utf8.count <= 19 else { return nil }
    for digit in significant.utf8 { value.digits = value.digits * 10 + UInt128(digit - 48) }
    for digit in fraction.utf8 { value.digits = value.digits * 10 + UInt128(digit - 48) }
    value.scale = fraction.utf8.count
    return value
  }

  /// Formats `digits / 10^scale` without trailing zeros in the fraction.
  package static func decimalText(_ digits: UInt64, scale: Int) -> String {
    var power: UInt64 = 1
    for _ in 0..<scale { power *= 10 }
    var fraction = String(digits % power)
    fraction = String(repeating: "0", count: scale - (scale == 0 ? 0 : fraction.utf8.count)) + fraction
    while fraction.last == "0" { fraction.removeLast() }
    return fraction.isEmpty ? String(digits / power) : "\(digits / power).\(fraction)"
  }

  package static func integer(_ text: String) throws(QuantityError) -> UInt64 {
    guard !text.isEmpty, text.utf8.allSatisfy({ $0 >= 48 && $0 <= 57 }), let value = UInt64(text) else {
      throw QuantityError(message: "a whole number")
    }
    return value
  }

  // MARK: Durations

  /// Parses a duration of at most ten years, such as `10ms` or `1m30s`. Units must appear in decreasing order.
  package static func duration(_ text: some StringProtocol) throws(QuantityError) -> Nanoseconds {
    var rest = Substring(text)
    var sum: UInt128 = 0
    var smallest = UInt128.max
    repeat {
      guard let number = decimal(&rest) else { throw QuantityError(message: "a duration such as 10ms or 2s") }
      let name = rest.prefix { !$0.isASCII || !$0.isNumber }
      rest = rest.dropFirst(name.count)
      guard !name.isEmpty else { throw QuantityError(message: "a duration with a unit: ns, us, ms, s, m, h or d") }
      guard let unit = durationUnits.first(where: { $0.name == name })?.size, unit < smallest else {
        throw QuantityError(message: "a duration such as 10ms or 2s; valid units are ns, us, ms, s, m, h and d")
      }
      guard let nanoseconds = number.whole(times: unit) else {
        throw QuantityError(message: "a whole number of nanoseconds")
      }
      smallest = unit
      sum += nanoseconds
      guard sum <= UInt128(maxDuration.count) else {
        throw QuantityError(message: "a duration of at most 10 years")
      }
    } while !rest.isEmpty
    return Nanoseconds(Int64(sum))
  }

  package static func text(_ duration: Nanoseconds) -> String {
    duration.count > 0 ? text(UInt64(duration.count), in: durationUnits) : "0s"
  }

  /// Parses a range such as `1ms..5ms`. Returns nil if the string does not contain `..`.
  package static func range(_ text: String) throws(QuantityError) -> (low: Nanoseconds, high: Nanoseconds)? {
    let bytes = Array(text.utf8)
    guard let dots = bytes.indices.dropLast().first(where: { bytes[$0] == 46 && bytes[$0 + 1] == 46 }) else {
      return nil
    }
    let low = try duration(String(decoding: bytes[..<dots], as: UTF8.self))
    let high = try duration(String(decoding: bytes[(dots + 2)...], as: UTF8.self))
    guard low < high else { throw QuantityError(message: "a range whose lower bound is below its upper bound") }
    return (low, high)
  }

  // MARK: Percentages

  /// Parses a percentage such as `0.1%` into a fixed-point integer in which 100 % is `100 × 10^decimals`.
  package static func parts(_ text: String, decimals: Int) throws(QuantityError) -> UInt64 {
    var rest = Substring(text)
    guard let number = decimal(&rest), rest == "%" else {
      throw QuantityError(message: "a percentage such as 0.1%")
    }
    var unit: UInt128 = 1
    for _ in 0..<decimals { unit *= 10 }
    guard let parts = number.whole(times: unit) else {
      throw QuantityError(message: "a percentage with at most \(decimals) decimals")
    }
    guard parts <= 100 * unit else { throw QuantityError(message: "a percentage from 0% to 100%") }
    return UInt64(parts)
  }

  package static func percentage(_ text: String) throws(QuantityError) -> Ratio {
    let parts = try parts(text, decimals: 6)
    guard parts > 0 else { return .zero }
    var divisor = UInt64(100_000_000)
    var rest = parts
    while rest != 0 { (divisor, rest) = (rest, divisor % rest) }
    return Ratio(parts / divisor, 100_000_000 / divisor)
  }

  /// Formats a ratio as a percentage, rounded to six decimal places. Ratios that were parsed from text lose no
  /// precision.
  package static func text(_ ratio: Ratio) -> String {
    let product = UInt128(ratio.numerator) * 100_000_000 + UInt128(ratio.denominator) / 2
    return decimalText(UInt64(product / UInt128(ratio.denominator)), scale: 6) + "%"
  }

  // MARK: Rates

  /// Parses a rate such as `200/s`, `30/m` or `5/h`. The result is in thousandths of an operation per second; the
  /// maximum rate is one million per second.
  package static func rate(_ text: String) throws(QuantityError) -> UInt64 {
    var rest = Substring(text)
    let periods: [Substring: UInt128] = ["/s": 1, "/m": 60, "/h": 3600]
    guard let number = decimal(&rest), let seconds = periods[rest] else {
      throw QuantityError(message: "a rate such as 200/s or 30/m")
    }
    guard let scaled = number.whole(times: 1000), scaled % seconds == 0 else {
      throw QuantityError(message: "a rate that is a multiple of 0.001/s")
    }
    let rate = scaled / seconds
    guard rate > 0, rate <= 1_000_000_000 else {
      throw QuantityError(message: "a rate above 0 and up to 1000000/s")
    }
    return UInt64(rate)
  }

  // MARK: Sizes

  /// Parses a size such as `64B`, `64kB` or `1MiB`. The result and `bounds` are in bytes.
  package static func size(_ text: String, in bounds: ClosedRange<UInt64>) throws(QuantityError) -> UInt64 {
    var rest = Substring(text)
    guard let number = decimal(&rest), let unit = sizeUnits.first(where: { $0.name == rest })?.size else {
      throw QuantityError(message: "a size such as 64kB or 1MiB; valid units are B, kB, MB, GB, KiB, MiB and GiB")
    }
    guard let bytes = number.whole(times: unit) else { throw QuantityError(message: "a whole number of bytes") }
    guard bytes >= bounds.lowerBound, bytes <= bounds.upperBound else {
      throw QuantityError(message: "a size from \(sizeText(bounds.lowerBound)) to \(sizeText(bounds.upperBound))")
    }
    return UInt64(bytes)
  }

  /// Parses a bandwidth such as `10MB/s`. The result is in bytes per second; the maximum is 1000 GB/s.
  package static func bandwidth(_ text: String) throws(QuantityError) -> UInt64 {
    var rest = Substring(text)
    guard let number = decimal(&rest), let unit = bandwidthUnits.first(where: { $0.name == rest })?.size else {
      throw QuantityError(message: "a bandwidth such as 10MB/s; valid units are B/s, kB/s, MB/s and GB/s")
    }
    guard let bytes = number.whole(times: unit) else {
      throw QuantityError(message: "a whole number of bytes per second")
    }
    guard bytes >= 1, bytes <= 1_000_000_000_000 else {
      throw QuantityError(message: "a bandwidth from 1B/s to 1000GB/s")
    }
    return UInt64(bytes)
  }

  package static func sizeText(_ bytes: UInt64) -> String { bytes > 0 ? text(bytes, in: sizeUnits) : "0B" }

  package static func bandwidthText(_ bytes: UInt64) -> String {
    bytes > 0 ? text(bytes, in: bandwidthUnits) : "0B/s"
  }

  // MARK: Plain decimals

  /// Parses a number such as `0.99`. The result is in thousandths, from 0 to `limit`.
  package static func thousandths(_ text: String, upTo limit: UInt64) throws(QuantityError) -> UInt64 {
    var rest = Substring(text)
    guard let number = decimal(&rest), rest.isEmpty, let value = number.whole(times: 1000), value <= limit else {
      throw QuantityError(message: "a number from 0 to \(decimalText(limit, scale: 3)) with at most 3 decimals")
    }
    return UInt64(value)
  }
}
