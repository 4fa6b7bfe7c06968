/// An error thrown for an invalid SPIFFE ID, trust domain or selector.
public struct InvalidName: Error, Hashable, Sendable, CustomStringConvertible {
  /// A message with the invalid input and the expected format.
  public let description: String

  init(_ text: String, expected: String) {
    description = "found \(String(text.prefix(80)).debugDescription); expected \(expected)"
  }
}

/// The name of a trust domain, such as `example.org` (SPIFFE ID, section 2.1).
public struct TrustDomain: TextValue {
  public let description: String

  /// Creates a trust domain from its name.
  ///
  /// - Throws: unless the name consists of 1 to 255 characters from a-z, 0-9, `.`, `-` and `_`.
  public init(_ name: String) throws(InvalidName) {
    guard (1...255).contains(name.utf8.count), name.utf8.allSatisfy(\.isAllowedInDomain) else {
      throw InvalidName(name, expected: "a trust domain of 1 to 255 characters from a-z, 0-9, '.', '-' and '_'")
    }
    description = name
  }

  /// The ID of the trust domain itself, which has no path.
  public var id: SPIFFEID { SPIFFEID(checked: self, "") }
  /// The SPIFFE ID of this trust domain's SPIRE server.
  public var serverID: SPIFFEID { SPIFFEID(checked: self, "/spire/server") }
}

/// The name of a workload, such as `spiffe://example.org/billing/api` (SPIFFE ID, section 2).
public struct SPIFFEID: TextValue {
  private static let scheme = "spiffe://"

  public let trustDomain: TrustDomain
  /// The path, in which each segment starts with a slash. Empty for the trust domain itself.
  public let path: String

  public var description: String { Self.scheme + trustDomain.description + path }

  /// Parses a SPIFFE ID without normalizing it. Throws on invalid syntax, including an uppercase scheme or trust
  /// domain, a port, a query or percent-encoding.
  public init(_ text: String) throws(InvalidName) {
    guard text.utf8.starts(with: Self.scheme.utf8) else {
      throw InvalidName(text, expected: "a SPIFFE ID that begins with \(Self.scheme)")
    }
    let rest = text.utf8.dropFirst(Self.scheme.utf8.count)
    let slash = rest.firstIndex(of: UInt8(ascii: "/")) ?? rest.endIndex
    try self.init(
      TrustDomain(String(decoding: rest[..<slash], as: UTF8.self)),
      path: String(decoding: rest[slash...], as: UTF8.self))
  }

  /// Creates a SPIFFE ID from a trust domain and a path.
  ///
  /// - Throws: if the path is invalid or the ID is longer than 2,048 bytes.
  public init(_ trustDomain: TrustDomain, path: String) throws(InvalidName) {
    let segments = Array(path.utf8).split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
    guard segments[0].isEmpty else { throw InvalidName(path, expected: "a path that begins with a slash") }
    for segment in segments.dropFirst() {
      guard segment.count > 2 || segment.contains(where: { $0 != UInt8(ascii: ".") }) else {
        throw InvalidName(path, expected: "a path without empty, '.' or '..' segments")
      }
      guard segment.allSatisfy({ $0.isAllowedInDomain || (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) })
      else {
        throw InvalidName(path, expected: "a path containing only a-z, A-Z, 0-9, '.', '-' and '_'")
      }
    }
    guard Self.scheme.utf8.count + trustDomain.description.utf8.count + path.utf8.count <= 2_048 else {
      throw InvalidName(path, expected: "a SPIFFE ID of at most 2,048 bytes")
    }
    self.init(checked: trustDomain, path)
  }

  fileprivate init(checked trustDomain: TrustDomain, _ path: String) {
    self.trustDomain = trustDomain
    self.path = path
  }

  /// True if SPIRE reserves the ID for its servers and agents.
  public var isReserved: Bool { path == "/spire" || path.hasPrefix("/spire/") }
}

/// A value that is printed, encoded and ordered by its string representation.
public protocol TextValue: Hashable, Comparable, Sendable, Codable, CustomStringConvertible {
  init(_ text: String) throws(InvalidName)
}

extension TextValue {
  public static func < (left: Self, right: Self) -> Bool { left.description < right.description }
  public init(from decoder: any Decoder) throws { try self.init(String(from: decoder)) }
  public func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}

extension UInt8 {
  fileprivate var isAllowedInDomain: Bool {
    switch Unicode.Scalar(self) {
    case "a"..."z", "0"..."9", ".", "-", "_": true
    default: false
    }
  }
}
