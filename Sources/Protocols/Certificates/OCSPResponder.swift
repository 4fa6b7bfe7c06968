#if Certificates
import Crypto
import FaultlineIdentity
import SwiftASN1
import X509

/// Responds to OCSP requests (RFC 6960) for the certificates of one CA.
public struct OCSPResponder: Sendable {
  public enum Status: Hashable, Sendable {
    case good, unknown
    case revoked(at: UnixTime)
  }

  /// The signing key. Tests can replace it to produce responses with invalid signatures.
  public var key: SigningKey
  private let issuer, signer: ParsedCertificate

  /// Creates a responder that signs with the CA's key.
  public init(_ authority: CertificateAuthority) {
    key = authority.key
    issuer = authority.parsed
    signer = authority.parsed
  }

  /// Creates a delegated responder with a new key, authorized by the CA for the given validity period.
  public init(delegatedBy authority: CertificateAuthority, validity: Validity) throws {
    key = SigningKey()
    issuer = authority.parsed
    let extensions: [Certificate.Extension] = try [
      .init(KeyUsage(digitalSignature: true), critical: true),
      .init(ExtendedKeyUsage([.ocspSigning]), critical: false),
      DERValue(.null, content: []).asExtension(.ocspNoCheck),
    ]
    let name = try DistinguishedName { CommonName("OCSP responder") }
    signer = try ParsedCertificate(
      authority.certify(key.publicKey, name, CertificateAuthority.newSerial(), validity, extensions))
  }

  /// Returns a DER-encoded response that echoes the request's nonce. The status is `malformedRequest` for an
  /// unparsable request, and `unauthorized` for another CA's certificate.
  public func respond(to request: [UInt8], validity: Validity, status: (_ serial: UInt64) -> Status) throws
    -> [UInt8]
  {
    func response(_ code: UInt8, _ content: DERValue? = nil) -> [UInt8] {
      DERValue(of: [DERValue(.enumerated, content: [code]), content?.tagged(0)]).bytes
    }
    guard let request = try? OCSPRequest(request) else { return response(1) }
    guard request.certificates.allSatisfy({ $0.hasIssuer(name: issuer.encodedSubject, key: issuer.keyBits) }) else {
      return response(6)
    }
    let singles = request.certificates.map { id in
      let certStatus =
        switch (try? UInt64(derEncoded: DERValue(.integer, content: id.serial).bytes)).map(status) ?? .unknown {
        case .good: DERValue(.context(0), content: [])
        case .revoked(let time): DERValue(time: time).tagged(1)
        case .unknown: DERValue(.context(2), content: [])
        }
      return DERValue(of: [
        DERValue(raw: id.encoded), certStatus, DERValue(time: validity.notBefore),
        DERValue(time: validity.notAfter).tagged(0),
      ])
    }
    let content = DERValue(of: [
      DERValue(.octetString, content: Insecure.SHA1.hash(data: signer.keyBits)).tagged(2),
      DERValue(time: validity.notBefore),
      DERValue(of: singles), try request.nonce.map { DERValue(of: [try DERValue($0)]).tagged(1) },
    ])
    let basic = DERValue(
      of: try key.sign(content) + (signer === issuer ? [] : [DERValue(of: [DERValue(raw: signer.der)]).tagged(0)]))
    return response(
      0, DERValue(of: [try DERValue(ASN1ObjectIdentifier.ocspBasic), DERValue(.octetString, content: basic.bytes)]))
  }

  /// Creates an OCSP response for a DER-encoded certificate without a client request, as needed for OCSP stapling.
  public func response(about certificate: [UInt8], _ status: Status, validity: Validity) throws -> [UInt8] {
    try respond(
      to: OCSPRequest.encode(for: ParsedCertificate(certificate), issuer: issuer, nonce: nil), validity: validity
    ) { _ in status }
  }
}
#endif
