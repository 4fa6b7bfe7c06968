#if Certificates
import SwiftASN1

/// A distinguished name normalized for comparison (RFC 5280, 7.1). String type, ASCII case and repeated spaces are
/// ignored.
struct DirectoryName: Hashable, Sendable {
  private static let textTypes: [ASN1Identifier] = [.printableString, .utf8String, .ia5String]

  /// The attribute types and values of each relative distinguished name.
  private(set) var parts: [[[UInt8]]] = []

  init(_ node: ASN1Node) throws { for part in try node.children(.sequence) { try append(part) } }

  mutating func append(_ part: ASN1Node) throws {
    let attributes = try part.children().map { attribute in
      var fields = try DERFieldReader(attribute)
      let type = Array(try fields.next().encodedBytes)
      let value = try fields.next()
      guard Self.textTypes.contains(value.identifier) else { return type + [0] + value.encodedBytes }
      return try value.bytes().lowercased.split(separator: .space).reduce(into: type) {
        $0.append(.space)
        $0 += $1
      }
    }
    parts.append(attributes.count == 1 ? attributes : attributes.sorted { $0.lexicographicallyPrecedes($1) })
  }
}

/// A GeneralName (RFC 5280, 4.2.1.6). Strings are kept as bytes, because Unicode equivalence would make distinct
/// names compare equal.
enum Name: Hashable, Sendable {
  case email(Bytes), dns(Bytes), uri(Bytes), address(Bytes), directory(DirectoryName)
  case other(tag: UInt, Bytes)

  init(_ node: ASN1Node) throws {
    self =
      switch node.identifier {
      case .context(1): .email(try node.bytes())
      case .context(2): .dns(try node.bytes())
      case .context(4): .directory(try DirectoryName(node.onlyChild()))
      case .context(6): .uri(try node.bytes())
      case .context(7): .address(try node.bytes())
      default: .other(tag: node.identifier.tagNumber, node.encodedBytes)
      }
  }

  var uri: String? { if case .uri(let text) = self { String(decoding: text, as: UTF8.self) } else { nil } }

  var summary: String {
    switch self {
    case .email(let text), .dns(let text), .uri(let text):
      String(decoding: text.prefix(100), as: UTF8.self).debugDescription
    case .address: "an IP address"
    case .directory: "a distinguished name"
    case .other(let tag, _): "a name of type \(tag)"
    }
  }
}

/// A CA's name constraints: the permitted and excluded subtrees (RFC 5280, 4.2.1.10).
struct NameSubtrees: Sendable {
  private enum Match { case otherType, inside, outside, undecided }

  private let permitted, excluded: [Name]

  init(_ node: ASN1Node) throws {
    var fields = try DERFieldReader(node)
    func names(_ number: UInt) throws -> [Name] {
      try fields.optional(.context(number))?.children().map { try Name($0.onlyChild()) } ?? []
    }
    permitted = try names(0)
    excluded = try names(1)
    try fields.end()
    if count == 0 { throw MalformedData("the name constraints are empty") }
  }

  var count: Int { permitted.count + excluded.count }

  /// Returns true if a name satisfies the constraints. A name that cannot be compared with a constraint of the same
  /// type is rejected.
  func allow(_ name: Name) -> Bool {
    let matches = permitted.map { Self.match(name, $0) }.filter { $0 != .otherType }
    return (matches.isEmpty || matches.contains(.inside))
      && excluded.allSatisfy { [.otherType, .outside].contains(Self.match(name, $0)) }
  }

  private static func match(_ name: Name, _ base: Name) -> Match {
    let isInside: Bool
    switch (name, base) {
    case (.directory(let name), .directory(let base)): isInside = name.parts.starts(with: base.parts)
    case (.dns(let name), .dns(let base)):
      guard name.isHost(allowing: "*") else { return .undecided }
      isInside = base.isEmpty || name.isHost(in: base) || name.isHost(in: [.dot] + base)
      // A wildcard can match names both inside and outside a narrower constraint.
      if !isInside, name.starts(with: "*.".utf8),
        base.drop(while: { $0 != .dot }).lowercased == name.dropFirst().lowercased
      {
        return .undecided
      }
    case (.email(let name), .email(let base)):
      let parts = name.split(separator: UInt8(ascii: "@"))
      let baseParts = base.split(separator: UInt8(ascii: "@"))
      guard parts.count == 2, parts[1].isHost(), let host = baseParts.last else { return .undecided }
      isInside = parts[1].isHost(in: host) && (baseParts.count == 1 || baseParts[0] == parts[0])
    case (.uri(let name), .uri(let base)):
      let rest = name.drop { $0 != UInt8(ascii: ":") }
      let authority = rest.dropFirst(3).prefix { !"/?#".utf8.contains($0) }
      let host = authority.prefix { $0 != UInt8(ascii: ":") }
      guard rest.starts(with: "://".utf8), authority.isHost(allowing: ":"), host.isHost(), !base.isEmpty else {
        return .undecided
      }
      isInside = host.isHost(in: base)
    case (.address(let name), .address(let base)):
      guard [4, 16].contains(name.count), [8, 32].contains(base.count) else { return .undecided }
      let mask = base.suffix(name.count)
      isInside = base.count == 2 * name.count && zip(name, mask).map(&) == zip(base, mask).map(&)
    case (.other(let tag, _), .other(let baseTag, _)) where tag == baseTag: return .undecided
    default: return .otherType
    }
    return isInside ? .inside : .outside
  }
}

extension UInt8 {
  fileprivate static let dot = UInt8(ascii: "."), space = UInt8(ascii: " ")
}

extension Bytes {
  fileprivate var lowercased: [UInt8] {
    map { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) ? $0 + 32 : $0 }
  }

  /// Returns true if the bytes form a host name. A trailing dot is rejected, because it could be used to evade a
  /// name constraint that excludes the host's domain.
  func isHost(allowing others: String = "") -> Bool {
    let allowed = ("abcdefghijklmnopqrstuvwxyz0123456789-_." + others).utf8
    return !isEmpty && first != .dot && last != .dot && lowercased.allSatisfy(allowed.contains)
  }

  /// Returns true if this host name matches a name constraint. A constraint with a leading dot matches all
  /// subdomains. A constraint without one matches exactly one host.
  fileprivate func isHost(in base: Bytes) -> Bool {
    (base.first == .dot ? suffix(base.count) : self).lowercased == base.lowercased
  }
}
#endif
