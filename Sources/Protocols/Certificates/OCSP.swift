#if Certificates
import Crypto
import FaultlineIdentity
import SwiftASN1
import X509

/// Identifies a certificate in OCSP (RFC 6960, 4.1.1).
struct CertID: Sendable {
  let encoded, serial: Bytes
  private let algorithm: ASN1ObjectIdentifier
  private let nameHash, keyHash: Bytes

  init(_ node: ASN1Node) throws {
    var fields = try DERFieldReader(node)
    var identifier = try DERFieldReader(fields.next())
    encoded = node.encodedBytes
    algorithm = try ASN1ObjectIdentifier(derEncoded: identifier.next())
    nameHash = try fields.next().bytes(.octetString)
    keyHash = try fields.next().bytes(.octetString)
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
    var fields = try DERFieldReader(DER.parse(der))
    fields = try DERFieldReader(fields.next())
    _ = try (fields.explicit(0), fields.explicit(1))
    certificates = try fields.next().children(.sequence).map { request in
      var fields = try DERFieldReader(request)
      return try CertID(fields.next())
    }
    let extensions = try Certificate.Extensions(reading: fields.explicit(2))
    try extensions.rejectCritical(besides: .ocspNonce)
    nonce = extensions[oid: .ocspNonce]
    // RFC 9654, 2.1 limits a nonce to 128 bytes. The DER header adds 3 bytes.
    guard (1...16).contains(certificates.count), nonce?.value.count ?? 0 <= 131 else {
      throw MalformedData("the OCSP request is too large")
    }
  }

  /// Encodes an OCSP request for one certificate. The request uses SHA-1 because all responders support it (RFC
  /// 5019, 2.1.1). The hash serves only to identify the issuer.
  static func encode(for certificate: ParsedCertificate, issuer: ParsedCertificate, nonce: [UInt8]?) throws
    -> [UInt8]
  {
    let id = DERValue(of: [
      DERValue(of: [try DERValue(ASN1ObjectIdentifier.sha1), DERValue(.null, content: [])]),
      DERValue(.octetString, content: Insecure.SHA1.hash(data: certificate.encodedIssuer)),
      DERValue(.octetString, content: Insecure.SHA1.hash(data: issuer.keyBits)),
      DERValue(.integer, content: certificate.serial),
    ])
    let extensions = try nonce.map {
      DERValue(of: [try DERValue(DERValue(.octetString, content: $0).asExtension(.ocspNonce))])
    }
    return DERValue(of: [DERValue(of: [DERValue(of: [DERValue(of: [id])]), extensions?.tagged(2)])]).bytes
  }
}

/// A parsed but unverified OCSP response with a successful status (RFC 6960, 4.2).
struct OCSPResponse: Sendable {
  struct Single: Sendable {
    let id: CertID
    let isGood: Bool
    let revocation: RevocationEntry?
    let validity: Validity

    fileprivate init(_ node: ASN1Node) throws {
      var fields = try DERFieldReader(node)
      id = try CertID(fields.next())
      let status = try fields.next()
      isGood = status.encodedBytes == [0x80, 0]
      let details = status.identifier == .context(1) ? try status.children() : []
      revocation = try details.first.map {
        try RevocationEntry(time: $0.time(), reason: details.dropFirst().first?.onlyChild().bytes(.enumerated))
      }
      let thisUpdate = try fields.next().time()
      // A missing nextUpdate means that newer information is always available (RFC 6960, 4.2.2.1).
      validity = Validity(
        from: thisUpdate, through: try fields.explicit(0)?.time() ?? thisUpdate + Validity.statementTolerance)
      try Certificate.Extensions(reading: fields.explicit(1)).rejectCritical()
      try fields.end()
    }
  }

  private static let errors: [Bytes: String] = [
    [1]: "malformedRequest", [2]: "internalError", [3]: "tryLater", [5]: "sigRequired", [6]: "unauthorized",
  ]

  private let signed: SignedEnvelope
  private let responder: ASN1Node
  private let certificates: [ParsedCertificate]
  private let singles: [Single]
  /// True if the response echoes the request's nonce, or if the request had none.
  let hasNonce: Bool

  init(_ der: [UInt8], nonce: [UInt8]?) throws {
    var fields = try DERFieldReader(DER.parse(der))
    let status = try fields.next().bytes(.enumerated)
    guard status == [0], let content = try fields.explicit(0) else {
      throw MalformedData("the response status is \(Self.errors[status] ?? "unknown")")
    }
    fields = try DERFieldReader(content)
    guard try ASN1ObjectIdentifier(derEncoded: fields.next()) == .ocspBasic else {
      throw MalformedData("not a basic OCSP response")
    }
    fields = try DERFieldReader(DER.parse(fields.next().bytes(.octetString)))
    signed = try SignedEnvelope(&fields)
    let attached = try fields.explicit(0)?.children(.sequence) ?? []
    certificates = attached.prefix(Validator.chainLimit).compactMap {
      try? ParsedCertificate(Array($0.encodedBytes))
    }

    fields = try DERFieldReader(signed.content)
    guard try fields.explicit(0)?.bytes(.integer) ?? [0] == [0] else {
      throw MalformedData("expected OCSP version 1")
    }
    responder = try fields.next().onlyChild()
    _ = try fields.next().time()
    singles = try fields.next().children(.sequence).map(Single.init)
    let extensions = try Certificate.Extensions(reading: fields.explicit(1))
    try fields.end()
    try extensions.rejectCritical(besides: .ocspNonce)
    hasNonce =
      nonce.map { extensions[oid: .ocspNonce]?.value == DERValue(.octetString, content: $0).bytes[...] } ?? true
  }

  func singles(about certificate: ParsedCertificate, issuer: ParsedCertificate) -> [Single] {
    singles.filter {
      $0.id.serial == certificate.serial && $0.id.hasIssuer(name: certificate.encodedIssuer, key: issuer.keyBits)
    }
  }

  /// Returns the response's signer if it is the CA or a responder authorized by the CA (RFC 6960, 4.2.2.2), and nil
  /// otherwise.
  func signer(for issuer: ParsedCertificate, at now: UnixTime) -> ParsedCertificate? {
    if isSigned(by: issuer) { return issuer }
    return certificates.first {
      $0.issuer == issuer.subject && $0.extendedKeyUsage?.contains(.ocspSigning) == true
        && $0.keyUsage?.digitalSignature != false
        && $0.validity.violatedRule(at: now) == nil && $0.unknownCriticalExtension == nil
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
