/// The `tracestate` header, which carries vendor-specific data. Source: W3C Trace Context level 2, section 3.3.
public struct TraceState: Hashable, Sendable {
  /// The header value without optional whitespace; empty if there are no members.
  public private(set) var header = ""

  public init() {}

  /// Parses a header. Returns nil if a member is malformed, a key is duplicated, or there are more than 32 members.
  public init?(_ header: String) { self.init([HeaderText(header.utf8)]) }

  init?(_ headers: [HeaderText]) {
    let members = headers.members
    var keys: Set<HeaderText> = []
    for member in members {
      let parts = member.split("=")
      guard parts.count == 2, parts.allSatisfy({ (1...256).contains($0.count) }), keys.insert(parts[0]).inserted,
        keys.count <= 32, parts[0].prefix(1).consists(of: HeaderText.lowercaseAndDigits),
        parts[0].consists(of: HeaderText.lowercaseAndDigits + "_-*/@"),
        parts[1].allSatisfy({ $0 >= 0x20 && $0 <= 0x7E })
      else { return nil }
    }
    header = members.map(\.text).joined(separator: ",")
  }
}

/// The `baggage` header, which propagates application-defined key-value pairs. Source: W3C Baggage, section 3.
public struct Baggage: Hashable, Sendable {
  public struct Member: Hashable, Sendable {
    public let key: String
    /// The percent-decoded value.
    public let value: String
    /// The properties that follow the value, each after a semicolon.
    let properties: String

    fileprivate var text: String {
      let encoded = value.utf8.map { byte in
        HeaderText([byte]).isBaggageValue && byte != UInt8(ascii: "%")
          ? String(Unicode.Scalar(byte)) : (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
      }
      return "\(key)=\(encoded.joined())\(properties)"
    }
  }

  private static let limits = (members: 180, bytes: 8_192)

  public private(set) var members: [Member] = []
  public var header: String { members.map(\.text).joined(separator: ",") }
  private var size = -1

  public init() {}

  /// Parses headers, skipping members that are malformed or exceed the limits.
  init(_ headers: [HeaderText]) {
    for member in headers.members {
      let parts = member.split(";").map { $0.split("=", atMost: 1).map(\.trimmed) }
      guard parts[0].count == 2, parts.allSatisfy({ $0[0].isToken && $0.dropFirst().allSatisfy(\.isBaggageValue) }),
        let value = parts[0][1].percentDecoded
      else { continue }
      let properties = parts.dropFirst().map { ";" + $0.map(\.text).joined(separator: "=") }.joined()
      _ = append(Member(key: parts[0][0].text, value: value, properties: properties))
    }
  }

  /// Appends a member. Returns false if the key is not a token (RFC 9110, section 5.6.2) or the header would exceed
  /// its limits.
  public mutating func append(_ key: String, _ value: String) -> Bool {
    HeaderText(key.utf8).isToken && append(Member(key: key, value: value, properties: ""))
  }

  private mutating func append(_ member: Member) -> Bool {
    let size = size + 1 + member.text.utf8.count
    guard members.count < Self.limits.members, size <= Self.limits.bytes else { return false }
    self.size = size
    members.append(member)
    return true
  }
}

/// All or part of a header value, stored as bytes because the header grammars are defined on bytes.
typealias HeaderText = ArraySlice<UInt8>

extension [HeaderText] {
  /// The members of a list that may be spread over several headers.
  fileprivate var members: [HeaderText] { flatMap { $0.split(",") }.map(\.trimmed).filter { !$0.isEmpty } }
}

extension HeaderText {
  fileprivate static let lowercaseAndDigits = "abcdefghijklmnopqrstuvwxyz0123456789"

  var text: String { String(decoding: self, as: UTF8.self) }

  /// The value without leading and trailing spaces and tabs.
  var trimmed: HeaderText {
    var rest = drop { $0 == 0x20 || $0 == 0x09 }
    while rest.last == 0x20 || rest.last == 0x09 { rest.removeLast() }
    return rest
  }

  func split(_ separator: Unicode.Scalar, atMost splits: Int = .max) -> [HeaderText] {
    split(separator: UInt8(ascii: separator), maxSplits: splits, omittingEmptySubsequences: false)
  }

  /// Parses a number of exactly `digits` lowercase hexadecimal digits. Returns nil for any other input.
  func number(digits: Int) -> UInt64? {
    count == digits && consists(of: "0123456789abcdef") ? UInt64(text, radix: 16) : nil
  }

  fileprivate func consists(of characters: String) -> Bool { allSatisfy(characters.utf8.contains) }
  private func isVisible(without others: String) -> Bool {
    allSatisfy { (0x21...0x7E).contains($0) && !others.utf8.contains($0) }
  }
  fileprivate var isToken: Bool { !isEmpty && isVisible(without: #""(),/:;<=>?@[\]{}"#) }
  fileprivate var isBaggageValue: Bool { isVisible(without: #"",;\"#) }

  /// The percent-decoded string; nil if a `%` is not followed by two hexadecimal digits. Invalid UTF-8 becomes
  /// U+FFFD.
  fileprivate var percentDecoded: String? {
    let parts = split("%")
    var bytes = parts[0]
    for part in parts.dropFirst() {
      guard let byte = HeaderText(part.prefix(2).text.lowercased().utf8).number(digits: 2) else { return nil }
      bytes += [UInt8(byte)] + part.dropFirst(2)
    }
    return bytes.text
  }
}
