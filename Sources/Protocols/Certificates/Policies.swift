#if Certificates
import SwiftASN1
import X509

/// The policy-related extensions of a certificate.
struct PolicyExtensions: Sendable {
  var policies: Set<ASN1ObjectIdentifier> = []
  var mappings: [ASN1ObjectIdentifier: Set<ASN1ObjectIdentifier>] = [:]
  /// The number of additional certificates that may follow in the path before each policy constraint takes effect.
  var requireExplicit = UInt.max, inhibitMapping = UInt.max, inhibitAny = UInt.max

  init(_ extensions: Certificate.Extensions) throws {
    for policy in try extensions.node(.policies)?.children(.sequence) ?? [] {
      var fields = try DERFieldReader(policy)
      policies.insert(try ASN1ObjectIdentifier(derEncoded: fields.next()))
    }
    for mapping in try extensions.node(.policyMappings)?.children(.sequence) ?? [] {
      let pair = try mapping.children(.sequence).map(ASN1ObjectIdentifier.init(derEncoded:))
      guard pair.count == 2, !pair.contains(.anyPolicy) else {
        throw MalformedData("a policy mapping needs two policies other than anyPolicy")
      }
      mappings[pair[0], default: []].insert(pair[1])
    }
    if var fields = try extensions.node(.policyConstraints).map(DERFieldReader.init) {
      requireExplicit = try fields.optional(.context(0))?.implicit() ?? .max
      inhibitMapping = try fields.optional(.context(1))?.implicit() ?? .max
      try fields.end()
    }
    inhibitAny = try extensions.node(.inhibitAnyPolicy).map(UInt.init(derEncoded:)) ?? .max
  }
}

/// Certificate policy processing (RFC 5280, 6.1.3 to 6.1.5) for a relying party that accepts any policy.
///
/// Only the deepest level of the policy tree is stored, because it suffices to know whether the tree is empty. The
/// full tree can grow exponentially (RFC 9618).
struct PolicyState {
  /// The expected policy set for the next certificate.
  private var expected: Set<ASN1ObjectIdentifier> = [.anyPolicy]
  private var explicit = UInt.max, mapping = UInt.max, any = UInt.max

  /// Processes the next certificate, from the root down. Returns false if an explicit policy is required and the
  /// path has none.
  mutating func process(_ own: PolicyExtensions, isSelfIssued: Bool, isLeaf: Bool) -> Bool {
    var valid = own.policies.filter { $0 != .anyPolicy && (expected.contains($0) || expected.contains(.anyPolicy)) }
    if own.policies.contains(.anyPolicy), any > 0 || isSelfIssued && !isLeaf { valid.formUnion(expected) }
    guard !isLeaf else { return !valid.isEmpty || explicit > 1 && own.requireExplicit > 0 }
    guard !valid.isEmpty || explicit > 0 else { return false }

    expected = valid.subtracting(own.mappings.keys)
    for (policy, mapped) in own.mappings where mapping > 0 && (valid.contains(policy) || valid.contains(.anyPolicy))
    {
      expected.formUnion(mapped)
    }
    func next(_ counter: UInt, _ limit: UInt) -> UInt {
      min(isSelfIssued || counter == 0 ? counter : counter - 1, limit)
    }
    explicit = next(explicit, own.requireExplicit)
    mapping = next(mapping, own.inhibitMapping)
    any = next(any, own.inhibitAny)
    return true
  }
}
#endif
