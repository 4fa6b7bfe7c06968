/// A DNS query with one question, and the responses to it (RFC 1035, section 4.1).
struct DNSQuery {
  enum ResponseCode: UInt8 {
    case success = 0
    case serverFailure = 2
    case noSuchName = 3
  }

  private enum RecordType: UInt8 {
    case address = 1
    case pointer = 12
  }

  private static let headerSize = 12
  /// The size of the type and the class, which follow the name.
  private static let questionSuffixSize = 4
  /// The number of addresses that fit into 512 bytes.
  private static let maxAddresses = 24
  private static let maxLabelLength = 63

  private let labels: [String]
  private let type: RecordType?
  /// The header and the question.
  private let bytes: ArraySlice<UInt8>

  /// Returns nil if the query is malformed.
  init?(_ query: [UInt8]) {
    var labels = [String]()
    var rest = query.dropFirst(Self.headerSize)
    while let length = rest.popFirst().map(Int.init), length > 0 {
      labels.append(String(decoding: rest.prefix(length), as: UTF8.self).lowercased())
      rest = rest.dropFirst(length)
    }
    guard rest.count >= Self.questionSuffixSize else { return nil }
    self.labels = labels
    type = rest.first == 0 ? RecordType(rawValue: rest[rest.startIndex + 1]) : nil
    bytes = query[..<(rest.startIndex + Self.questionSuffixSize)]
  }

  /// The name in lowercase.
  package var name: String { labels.joined(separator: ".") }

  /// The address whose name is requested; nil unless this is a reverse lookup (RFC 1035, section 3.5).
  var reversedAddress: UInt32? {
    let octets = labels.dropLast(2).compactMap { UInt8($0) }
    guard type == .pointer, labels.dropFirst(4) == ["in-addr", "arpa"], octets.count == 4 else { return nil }
    return octets.reversed().reduce(0) { $0 << 8 | UInt32($1) }
  }

  /// Returns the response for a name with these addresses. A name without addresses does not exist.
  func response(addresses: [UInt32], timeToLive: UInt32) -> [UInt8] {
    let listed = type == .address ? addresses.prefix(Self.maxAddresses) : []
    let records = listed.map { Self.record(.address, Self.bigEndian($0), timeToLive: timeToLive) }
    return response(addresses.isEmpty ? .noSuchName : .success, records)
  }

  /// Returns the response to a reverse lookup.
  func response(name: String?, timeToLive: UInt32) -> [UInt8] {
    guard let label = name?.utf8.prefix(Self.maxLabelLength) else { return response(.noSuchName) }
    return response(.success, [Self.record(.pointer, [UInt8(label.count)] + label + [0], timeToLive: timeToLive)])
  }

  func response(_ code: ResponseCode, _ records: [[UInt8]] = []) -> [UInt8] {
    let isResponse: UInt8 = 0x80
    let hasRecursion: UInt8 = 0x80
    var response = Array(bytes[..<2])
    response += [isResponse | bytes[2] & 1, hasRecursion | code.rawValue]
    response += [0, 1, 0, UInt8(records.count), 0, 0, 0, 0]
    response += bytes[Self.headerSize...]
    return response + records.joined()
  }

  private static func record(_ type: RecordType, _ data: [UInt8], timeToLive: UInt32) -> [UInt8] {
    // A pointer to the name in the question, the type, and the class IN.
    let head: [UInt8] = [0xC0, UInt8(headerSize), 0, type.rawValue, 0, 1]
    return head + bigEndian(timeToLive) + [0, UInt8(data.count)] + data
  }

  private static func bigEndian(_ number: UInt32) -> [UInt8] { withUnsafeBytes(of: number.bigEndian, Array.init) }
}
