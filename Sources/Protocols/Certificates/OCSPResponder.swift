#if Certificates
import Crypto
import FaultlineIdentity
import SwiftASN1
import X509

/// Answers OCSP requests (RFC 6960) about the certificates of one CA.
public struct OCSPResponder: Sendable {
  public enum Status: Hashable, Sendable {
    case good, unknown
    case revoked(at: UnixTime)
  }

  /// The key that signs. A test can replace it to get wrongly signed responses.
  public var key: SigningKey
  private let issuer, signer: ParsedCertificate

  /// A responder that signs with the CA's own key.
  public init(_ authority: CertificateAuthority) {
    (key, issuer, signer) = (authority.key, authority.own, authority.own)
  }

  /// A responder with a new key, which the CA authorizes for some time.
  public init(delegatedBy authority: CertificateAuthority, validity: Validity) throws {
    (key, issuer) = (SigningKey(), authority.own)
    let extensions: [Certificate.Extension] = try [
      .init(KeyUsage(digitalSignature: true), critical: true),
      .init(ExtendedKeyUsage([.ocspSigning]), critical: false),
      Encoded(.null, content: []).asExtension(.ocspNoCheck),
    ]
    let name = try DistinguishedName { CommonName("OCSP responder") }
    signer = try ParsedCertificate(
      authority.certify(key.publicKey, name, CertificateAuthority.newSerial(), validity, extensions))
  }

  /// Returns the response in DER, with the request's nonce. A request that cannot be read gets `malformedRequest`, and one
  /// about another CA `unauthorized`.
  public func respond(to request: [UInt8], validity: Validity, status: (_ serial: UInt64) -> Status) throws
    -> [UInt8]
  {
    func response(_ code: UInt8, _ content: Encoded? = nil) -> [UInt8] {
      Encoded(of: [Encoded(.enumerated, content: [code]), content?.tagged(0)]).bytes
    }
    guard let request = try? OCSPRequest(request) else { return response(1) }
    guard request.certificates.allSatisfy({ $0.hasIssuer(name: issuer.encodedSubject, key: issuer.keyBits) }) else {
      return response(6)
    }
    let singles = request.certificates.map { id in
      let answer =
        switch (try? UInt64(derEncoded: Encoded(.integer, content: id.serial).bytes)).map(status) ?? .unknown {
        case .good: Encoded(.context(0), content: [])
        case .revoked(let time): Encoded(time: time).tagged(1)
        case .unknown: Encoded(.context(2), content: [])
        }
      return Encoded(of: [
        Encoded(raw: id.encoded), answer, Encoded(time: validity.notBefore),
        Encoded(time: validity.notAfter).tagged(0),
      ])
    }
    let content = Encoded(of: [
      Encoded(.octetString, content: Insecure.SHA1.hash(data: signer.keyBits)).tagged(2),
      Encoded(time: validity.notBefore),
      Encoded(of: singles), try request.nonce.map { Encoded(of: [try Encoded($0)]).tagged(1) },
    ])
    let basic = Encoded(
      of: try key.sign(content) + (signer === issuer ? [] : [Encoded(of: [Encoded(raw: signer.der)]).tagged(0)]))
    return response(
      0, Encoded(of: [try Encoded(ASN1ObjectIdentifier.ocspBasic), Encoded(.octetString, content: basic.bytes)]))
  }

  /// Returns a response about a certificate in DER without a request, such as one to staple.
  public func response(about certificate: [UInt8], _ status: Status, validity: Validity) throws -> [UInt8] {
    try respond(
      to: OCSPRequest.encode(for: ParsedCertificate(certificate), issuer: issuer, nonce: nil), validity: validity
    ) { _ in status }
  }
}
#endif
