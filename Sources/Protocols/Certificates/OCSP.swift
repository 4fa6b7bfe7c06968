#if Certificates
import Crypto
import FaultlineIdentity
import SwiftASN1
import X509

/// Names a certificate in OCSP (RFC 6960, 4.1.1).
struct CertID: Sendable {
  let encoded, serial: Bytes
  private let algorithm: ASN1ObjectIdentifier
  private let nameHash, keyHash: Bytes

  init(_ node: ASN1Node) throws {
    var fields = try Fields(node)
    var identifier = try Fields(fields.next())
    (encoded, algorithm) = (node.encodedBytes, try ASN1ObjectIdentifier(derEncoded: identifier.next()))
    (nameHash, keyHash) = try (fields.next().bytes(.octetString), fields.next().bytes(.octetString))
    serial = try fields.next().bytes(.integer)
  }

  func hasIssuer(name: Bytes, key: Bytes) -> Bool {
    func matches<Hash: HashFunction>(_: Hash.Type) -> Bool {
      nameHash.elementsEqual(Hash.hash(data: name)) && keyHash.elementsEqual(Hash.hash(data: key))
    }
    return algorithm == .sha1 ? matches(Insecure.SHA1.self) : algorithm == .sha256 && matches(SHA256.self)
  }
}

/// An OCSP request (RFC 6960, 4.1).
struct OCSPRequest {
  let certificates: [CertID]
  let nonce: Certificate.Extension?

  init(_ der: [UInt8]) throws {
    var fields = try Fields(DER.parse(der))
    fields = try Fields(fields.next())
    _ = try (fields.explicit(0), fields.explicit(1))
    certificates = try fields.next().children(.sequence).map { request in
      var fields = try Fields(request)
      return try CertID(fields.next())
    }
    let extensions = try Certificate.Extensions(reading: fields.explicit(2))
    try extensions.refuseCritical(besides: .ocspNonce)
    nonce = extensions[oid: .ocspNonce]
    // RFC 9654, 2.1 limits a nonce to 128 bytes, which follow a header of 3.
    guard (1...16).contains(certificates.count), nonce?.value.count ?? 0 <= 131 else {
      throw MalformedData("it is too large")
    }
  }

  /// SHA-1 only names the issuer here, and is what all responders understand (RFC 5019, 2.1.1).
  static func encode(for certificate: ParsedCertificate, issuer: ParsedCertificate, nonce: [UInt8]?) throws
    -> [UInt8]
  {
    let id = Encoded(of: [
      Encoded(of: [try Encoded(ASN1ObjectIdentifier.sha1), Encoded(.null, content: [])]),
      Encoded(.octetString, content: Insecure.SHA1.hash(data: certificate.encodedIssuer)),
      Encoded(.octetString, content: Insecure.SHA1.hash(data: issuer.keyBits)),
      Encoded(.integer, content: certificate.serial),
    ])
    let extensions = try nonce.map {
      Encoded(of: [try Encoded(Encoded(.octetString, content: $0).asExtension(.ocspNonce))])
    }
    return Encoded(of: [Encoded(of: [Encoded(of: [Encoded(of: [id])]), extensions?.tagged(2)])]).bytes
  }
}

/// A successful OCSP response (RFC 6960, 4.2) that has been read. Nothing about it is verified.
struct OCSPResponse: Sendable {
  struct Single: Sendable {
    let id: CertID
    let isGood: Bool
    let revocation: RevocationEntry?
    let validity: Validity

    fileprivate init(_ node: ASN1Node) throws {
      var fields = try Fields(node)
      id = try CertID(fields.next())
      let status = try fields.next()
      isGood = status.encodedBytes == [0x80, 0]
      let details = status.identifier == .context(1) ? try status.children() : []
      revocation = try details.first.map {
        try RevocationEntry(time: $0.time(), reason: details.dropFirst().first?.onlyChild().bytes(.enumerated))
      }
      let thisUpdate = try fields.next().time()
      // Without nextUpdate, newer information is available all the time (RFC 6960, 4.2.2.1).
      validity = Validity(
        from: thisUpdate, through: try fields.explicit(0)?.time() ?? thisUpdate + Validity.statementTolerance)
      try Certificate.Extensions(reading: fields.explicit(1)).refuseCritical()
      try fields.end()
    }
  }

  private static let errors: [Bytes: String] = [
    [1]: "malformedRequest", [2]: "internalError", [3]: "tryLater", [5]: "sigRequired", [6]: "unauthorized",
  ]

  private let signed: Signed
  private let responder: ASN1Node
  private let certificates: [ParsedCertificate]
  private let singles: [Single]
  /// Whether it has the nonce of its request, or the request had none.
  let hasNonce: Bool

  init(_ der: [UInt8], nonce: [UInt8]?) throws {
    var fields = try Fields(DER.parse(der))
    let status = try fields.next().bytes(.enumerated)
    guard status == [0], let content = try fields.explicit(0) else {
      throw MalformedData("its status is \(Self.errors[status] ?? "unknown")")
    }
    fields = try Fields(content)
    guard try ASN1ObjectIdentifier(derEncoded: fields.next()) == .ocspBasic else {
      throw MalformedData("it is no basic response")
    }
    fields = try Fields(DER.parse(fields.next().bytes(.octetString)))
    signed = try Signed(&fields)
    let attached = try fields.explicit(0)?.children(.sequence) ?? []
    certificates = attached.prefix(Validator.chainLimit).compactMap {
      try? ParsedCertificate(Array($0.encodedBytes))
    }

    fields = try Fields(signed.content)
    guard try fields.explicit(0)?.bytes(.integer) ?? [0] == [0] else { throw MalformedData("expected version 1") }
    responder = try fields.next().onlyChild()
    _ = try fields.next().time()
    singles = try fields.next().children(.sequence).map(Single.init)
    let extensions = try Certificate.Extensions(reading: fields.explicit(1))
    try fields.end()
    try extensions.refuseCritical(besides: .ocspNonce)
    hasNonce =
      nonce.map { extensions[oid: .ocspNonce]?.value == Encoded(.octetString, content: $0).bytes[...] } ?? true
  }

  func singles(about certificate: ParsedCertificate, issuer: ParsedCertificate) -> [Single] {
    singles.filter {
      $0.id.serial == certificate.serial && $0.id.hasIssuer(name: certificate.encodedIssuer, key: issuer.keyBits)
    }
  }

  /// The CA, if it has signed the response; or else a responder that the CA has authorized (RFC 6960, 4.2.2.2). nil if there
  /// is none.
  func signer(for issuer: ParsedCertificate, at now: UnixTime) -> ParsedCertificate? {
    if isSigned(by: issuer) { return issuer }
    return certificates.first {
      $0.issuer == issuer.subject && $0.extendedKeyUsage?.contains(.ocspSigning) == true
        && $0.keyUsage?.digitalSignature != false
        && $0.validity.brokenRule(at: now) == nil && $0.unknownCriticalExtension == nil
        && $0.unacceptedKeySize == nil
        && $0.signed.isSigned(by: issuer.key) && isSigned(by: $0)
    }
  }

  private func isSigned(by signer: ParsedCertificate) -> Bool {
    let isNamed = (try? responder.bytes(.octetString))?.elementsEqual(Insecure.SHA1.hash(data: signer.keyBits))
    return isNamed ?? ((try? DirectoryName(responder)) == signer.subject) && signed.isSigned(by: signer.key)
  }
}
#endif
