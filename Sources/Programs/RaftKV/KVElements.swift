import FaultlineNode

/// Encodes lists and sets as store values. Each element is a printable string preceded by a record separator
/// (0x1E), so an element can be appended without reading the others.
package enum KVElements {
  private static let separator: UInt8 = 0x1E

  /// Encodes `number` as a list or set element, padded with spaces to at least `size` bytes.
  package static func element(_ number: Int64, size: Int) -> [UInt8] {
    let digits = Array("\(number)".utf8)
    return digits + [UInt8](repeating: 0x20, count: max(0, size - digits.count))
  }

  /// Splits a value into its elements. Returns nil if the value is not a list.
  package static func elements(of value: [UInt8]) -> [ArraySlice<UInt8>]? {
    guard value.first == separator else { return nil }
    let elements = value.dropFirst().split(separator: separator, omittingEmptySubsequences: false)
    let areTexts = elements.allSatisfy { $0.first != nil && $0.allSatisfy { $0 >= 0x20 && $0 < 0x7F } }
    return areTexts ? elements : nil
  }

  /// Converts an element to a history value: an integer if it parses as one, and otherwise a string.
  package static func value(of element: some Collection<UInt8>) -> Value {
    let text = String(decoding: element, as: UTF8.self)
    let trimmed = text.prefix { $0 != " " }
    return Int64(trimmed).map { .integer($0) } ?? .text(text)
  }

  /// Returns `value` with `element` appended, or nil if `value` is a set that already contains the element.
  package static func adding(
    _ element: Slice<UnsafeRawBufferPointer>, to value: [UInt8], isSet: Bool
  ) -> [UInt8]? {
    if isSet, let elements = elements(of: value), elements.contains(where: { $0.elementsEqual(element) }) {
      return nil
    }
    return value + [separator] + element
  }
}
