#if Live
import Crypto
import Foundation
import GRPCNIOTransportHTTP2Posix
import NIOSSL
import Synchronization
import X509

/// The certificates and the token of a process, as their files or the Workload API last had them in a valid state.
final class Credentials: Sendable {
  struct TLS: Sendable {
    typealias Security = @Sendable (_ node: String) throws -> HTTP2ClientTransport.Posix.TransportSecurity

    /// The contents of the files with the authorities, the certificate and the key; empty for an SVID.
    let files: [[UInt8]]
    private(set) var client, server: TLSConfiguration
    let grpcServer: NIOSSLContext
    let grpcClient: Security
    /// nil if the TLS library judges the clients.
    let check: PeerCheck?
    /// The own DNS names.
    let names: [String]

    init(
      _ settings: TLSConfiguration, leaf: Certificate, files: [[UInt8]] = [], check: PeerCheck? = nil,
      grpcClient: @escaping Security
    ) throws {
      (client, server, names) = (settings, settings, leaf.dnsNames)
      (self.files, self.check, self.grpcClient) = (files, check, grpcClient)
      client.certificateVerification = .fullVerification
      server.applicationProtocols = ["h2"]
      grpcServer = try NIOSSLContext(configuration: server)
    }
  }

  private let access: ClusterAccess
  private let workload: WorkloadIdentity?
  private let current = Mutex<(tls: TLS?, token: Token?)>((nil, nil))

  var tls: TLS? { current.withLock { $0.tls } }
  var token: Token? { current.withLock { $0.token } }

  init(_ access: ClusterAccess) throws(LiveError) {
    (self.access, workload) = (access, try access.spiffe.map(WorkloadIdentity.init))
    try reload()
  }

  /// The names by which the holder of a verified certificate is authorized.
  func names(in certificate: Certificate?) -> [String] {
    certificate.map { access.spiffe?.names(in: $0) ?? $0.dnsNames } ?? []
  }

  /// - Returns: whether anything has changed.
  /// - Throws: if a file is invalid, for example because a new certificate is there and its key is not yet. Nothing changes then.
  @discardableResult
  func reload() throws(LiveError) -> Bool {
    let token = try access.tokenFile.map(Token.init(file:))
    let tls = if let workload { try workload.take() } else { try access.tls.flatMap(readIfChanged) }
    return current.withLock { current in
      defer { current = (tls ?? current.tls, token) }
      return tls != nil || token != current.token
    }
  }

  private func readIfChanged(_ files: ClusterAccess.TLSFiles) throws(LiveError) -> TLS? {
    let (authority, certificate, key) = try (
      contents(files.authority), contents(files.certificate), contents(files.key)
    )
    if tls?.files == [authority, certificate, key] { return nil }
    guard let roots = try? NIOSSLCertificate.fromPEMBytes(authority) else {
      throw LiveError(.invalidArgument, "\(files.authority): expected certificates in PEM")
    }
    guard let chain = try? NIOSSLCertificate.fromPEMBytes(certificate),
      let leaf = chain.first.flatMap(Certificate.init)
    else {
      throw LiveError(.invalidArgument, "\(files.certificate): expected certificates in PEM")
    }
    guard
      (try? Certificate.PrivateKey(pemEncoded: String(decoding: key, as: UTF8.self)))?.publicKey == leaf.publicKey,
      let privateKey = try? NIOSSLPrivateKey(bytes: key, format: .pem)
    else {
      throw LiveError(.invalidArgument, "\(files.key): expected the unencrypted key of \(files.certificate) in PEM")
    }
    var server = TLSConfiguration.makeServerConfigurationWithMTLS(
      certificateChain: chain.map { .certificate($0) }, privateKey: .privateKey(privateKey),
      trustRoots: .certificates(roots))
    server.minimumTLSVersion = .tlsv12
    do {
      return try TLS(server, leaf: leaf, files: [authority, certificate, key]) { _ in
        .mTLS(certificateChain: [.bytes(certificate, format: .pem)], privateKey: .bytes(key, format: .pem)) {
          $0.trustRoots = .certificates([.bytes(authority, format: .pem)])
        }
      }
    } catch { throw LiveError(.invalidArgument, "\(files.certificate): TLS cannot use this certificate") }
  }
}

/// A shared secret.
package struct Token: Equatable, Sendable {
  private let secret: String

  package init(file: String) throws(LiveError) {
    secret = String(decoding: try contents(file), as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
    guard secret.utf8.count >= 16, secret.utf8.allSatisfy({ $0 > 32 && $0 < 127 }) else {
      throw LiveError(.invalidArgument, "\(file): expected a token of at least 16 ASCII characters without spaces")
    }
  }

  var header: String { "Bearer \(secret)" }

  /// Accepts the secret as a bearer token, or as the password of any user, which is what browsers can send.
  func accepts(_ authorization: String?) -> Bool {
    guard let words = authorization?.split(separator: " "), words.count == 2 else { return false }
    let given: Data? =
      switch words[0].lowercased() {
      case "bearer": Data(words[1].utf8)
      case "basic": Data(base64Encoded: String(words[1]))?.drop { $0 != UInt8(ascii: ":") }.dropFirst()
      default: nil
      }
    // The time that a comparison of hashes takes says nothing about the secret.
    return given.map { SHA256.hash(data: $0) == SHA256.hash(data: Data(secret.utf8)) } ?? false
  }
}

extension Certificate {
  init?(_ certificate: NIOSSLCertificate) {
    guard let parsed = try? Certificate(derEncoded: certificate.toDERBytes()) else { return nil }
    self = parsed
  }

  var dnsNames: [String] {
    (try? extensions.subjectAlternativeNames)?.compactMap { if case .dnsName(let name) = $0 { name } else { nil } }
      ?? []
  }
}

private func contents(_ path: String) throws(LiveError) -> [UInt8] {
  guard let data = FileManager.default.contents(atPath: path) else {
    throw LiveError(.invalidArgument, "\(path): cannot read the file")
  }
  return Array(data)
}
#endif
