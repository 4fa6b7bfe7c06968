import FaultlineConfiguration
import Foundation

/// Docker Compose parses an unquoted YAML value as a Boolean, a number or a time if it can, and then prints it again.
/// A service therefore gets `true` for `True`, and `1.1` for `1.10`.
enum TypedScalar {
  static func printed(_ value: Tree) -> Tree {
    guard case .text(let text, plain: true) = value.content, let first = text.first else { return value }
    var value = value
    if ["True", "TRUE", "False", "FALSE"].contains(text) {
      value.content = .text(text.lowercased(), plain: true)
    } else if first.isNumber || "+-.".contains(first) {
      let digits = text.replacingOccurrences(of: "_", with: "")
      value.content = .text(integer(digits) ?? fraction(digits) ?? time(text) ?? text, plain: true)
    }
    return value
  }

  private static func integer(_ text: String) -> String? {
    guard text != "-0" else { return text }
    let sign = text.prefix(1).filter("+-".contains)
    let unsigned = text.dropFirst(sign.count).lowercased()
    let prefixed = ["0x": 16, "0o": 8, "0b": 2][String(unsigned.prefix(2))]
    let digits = unsigned.dropFirst(prefixed == nil ? 0 : 2)
    let radix = prefixed ?? (unsigned.hasPrefix("0") ? 8 : 10)
    guard digits.first?.isHexDigit == true else { return nil }
    return Int64(sign + digits, radix: radix).map(String.init)
      ?? UInt64(sign + digits, radix: radix).map(String.init)
  }

  /// Prints the shortest digits that identify the number, with an exponent outside of the range of `%g`.
  private static func fraction(_ text: String) -> String? {
    guard text.allSatisfy("0123456789+-.eE".contains), let number = Double(text), number.isFinite else {
      return nil
    }
    guard number == 0 || (1e-4..<1e6).contains(abs(number)) else {
      return (0...16).lazy.map { String(format: "%.\($0)e", number) }.first { Double($0) == number }
    }
    let shortest = "\(number)"
    return shortest.hasSuffix(".0") ? String(shortest.dropLast(2)) : shortest
  }

  private static func time(_ text: String) -> String? {
    guard text.dropFirst(4).first == "-",
      let match = text.wholeMatch(
        of: /(\d{4})-(\d\d?)-(\d\d?)(?:([Tt ])(\d\d?):(\d\d?):(\d\d?)(\.\d*[1-9])?\.?0*(Z|[+-]\d\d:\d\d)?)?/),
      // A time has a zone if it follows a T, and none if it follows a space.
      match.4 == nil || (match.4 == " ") == (match.9 == nil)
    else { return nil }
    let numbers = [match.1, match.2, match.3, match.5, match.6, match.7].map { Int($0 ?? "0") ?? 0 }
    let components = DateComponents(
      timeZone: .gmt, year: numbers[0], month: numbers[1], day: numbers[2], hour: numbers[3], minute: numbers[4],
      second: numbers[5])
    guard components.isValidDate(in: Calendar(identifier: .gregorian)) else { return nil }
    let offset = match.9.flatMap { $0 == "Z" ? nil : $0.filter { $0 != ":" } }
    return String(format: "%04d-%02d-%02d %02d:%02d:%02d", arguments: numbers) + (match.8 ?? "")
      + " \(offset ?? "+0000") \(offset ?? "UTC")"
  }
}
