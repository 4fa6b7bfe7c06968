#if Live
import FaultlineCertificates
import FaultlineIdentity
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import NIOCore
import NIOSSL
import Synchronization

/// The address of a SPIRE Server API or Workload API (SPIFFE Workload Endpoint, section 4).
package enum SPIREAddress: Hashable, Sendable, CustomStringConvertible {
  case unix(path: String)
  case tcp(Address)

  /// Parses `unix:///absolute/path`, `tcp://host:port`, or a socket path.
  package init(_ text: String) throws(LiveError) {
    if text.hasPrefix("tcp://"), let address = Address(String(text.dropFirst(6))) {
      self = .tcp(address)
    } else if let path = text.wholeMatch(of: /(?:unix:(?:\/\/)?+(?=\/))?([^:?#]+)/)?.1, path.utf8.count < 108 {
      self = .unix(path: String(path))
    } else {
      throw LiveError(
        .invalidArgument, "found '\(text)'; expected tcp://HOST:PORT, unix:///PATH or a path, of at most 107 bytes")
    }
  }

  package var description: String {
    switch self {
    case .unix(let path): path.hasPrefix("/") ? "unix://" + path : path
    case .tcp(let address): "tcp://\(address)"
    }
  }

  var target: any ResolvableTarget {
    switch self {
    case .unix(let path): .unixDomainSocket(path: path, authority: "localhost")
    case .tcp(let address): .dns(host: address.host, port: address.port)
    }
  }
}

/// An X.509-SVID with its private key. Printing or dumping it shows only the ID.
public struct X509Identity: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
  /// The SVID, including its certificate chain.
  public let svid: X509SVID
  /// The private key in PKCS #8 format.
  public let key: [UInt8]

  /// Creates an identity. `key` must be the private key of the leaf certificate.
  public init(_ svid: X509SVID, key: [UInt8]) {
    self.svid = svid
    self.key = key
  }

  public var description: String { "\(svid.id)" }
  /// A mirror that omits the private key, so that `dump` does not print it.
  public var customMirror: Mirror { Mirror(self, children: ["id": svid.id]) }

  /// Returns a server TLS configuration that requires a client certificate.
  func tls(trusting roots: [[UInt8]]) throws -> TLSConfiguration {
    var tls = try TLSConfiguration.makeServerConfigurationWithMTLS(
      certificateChain: svid.chain.map { .certificate(try NIOSSLCertificate(bytes: $0, format: .der)) },
      privateKey: .privateKey(NIOSSLPrivateKey(bytes: key, format: .der)),
      trustRoots: .certificates(roots.map { try NIOSSLCertificate(bytes: $0, format: .der) }))
    tls.minimumTLSVersion = .tlsv12
    return tls
  }
}

/// Caches the intermediate certificates of recently validated chains, because the TLS library exposes only the leaf
/// certificate after a handshake.
final class KnownIntermediates: Sendable {
  private let certificates = Mutex<[[UInt8]]>([])

  var all: [[UInt8]] { certificates.withLock { $0 } }

  func add(_ new: some Collection<[UInt8]>) {
    certificates.withLock { known in
      known = (known.filter { !new.contains($0) } + new).suffix(Validator.chainLimit - 1)
    }
  }
}

/// Verifies peer SVIDs during TLS handshakes, replacing the TLS library's verification. An SVID counts as revoked
/// only if one of the given CRLs lists it.
struct PeerVerifier: Sendable {
  private let validator: Validator
  private let evidence: RevocationEvidence

  private let intermediates: KnownIntermediates

  init(trusting bundles: [TrustBundle], crls: [[UInt8]] = [], _ intermediates: KnownIntermediates = .init()) throws
  {
    self.intermediates = intermediates
    validator = try Validator(trusting: bundles, revocation: .softFail)
    evidence = RevocationEvidence(crls: crls)
  }

  /// Describes the roots that cannot be used.
  var skippedRoots: [String] { validator.skippedRoots.map { "\($0.trustDomain): \($0.reason)" } }

  /// Verifies a peer's certificate after the handshake.
  ///
  /// - Parameter server: the expected server ID, or nil to verify a client.
  func check(leaf: NIOSSLCertificate, server: SPIFFEID?) throws {
    _ = try validate([leaf.toDERBytes()] + intermediates.all, server: server)
  }

  private func check(_ chain: [NIOSSLCertificate], server: SPIFFEID?) throws {
    intermediates.add(try validate(chain.map { try $0.toDERBytes() }, server: server).path.dropFirst().dropLast())
  }

  private func validate(_ chain: [[UInt8]], server: SPIFFEID?) throws -> FaultlineCertificates.ValidatedChain {
    var validator = validator
    validator.purpose = server == nil ? .client : .server
    return try validator.validate(chain, expecting: server.map { [$0] }, evidence: evidence, at: .current)
  }

  @Sendable func verifyClient(_ chain: [NIOSSLCertificate], _ result: EventLoopPromise<NIOSSLVerificationResult>) {
    result.succeed((try? check(chain, server: nil)) == nil ? .failed : .certificateVerified)
  }

  func security(towards server: SPIFFEID, as identity: X509Identity?)
    -> HTTP2ClientTransport.Posix.TransportSecurity
  {
    .tls { tls in
      tls.certificateChain = identity?.svid.chain.map { .bytes($0, format: .der) } ?? []
      tls.privateKey = identity.map { .bytes($0.key, format: .der) }
      tls.serverCertificateVerification = .noHostnameVerification
      tls.trustRoots = .certificates([])
      tls.customVerificationCallback = { chain, result in
        result.succeed(
          (try? check(chain, server: server)) == nil ? .failed : .certificateVerified(VerificationMetadata(nil)))
      }
    }
  }
}
#endif
