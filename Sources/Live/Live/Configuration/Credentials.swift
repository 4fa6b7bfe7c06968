#if Live
import Crypto
import Foundation
import GRPCNIOTransportHTTP2Posix
import NIOCore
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
      self.files = files
      self.check = check
      self.grpcClient = grpcClient
      client.certificateVerification = .fullVerification
      server.applicationProtocols = ["h2"]
      grpcServer = try NIOSSLContext(configuration: server)
    }
  }

  private let access: ClusterAccess
  private let workload: WorkloadIdentity?
  private let current = Mutex<(tls: TLS?, token: Token?)>((nil, nil))
  /// The open connections with TLS. `server` is the name of the node at the other end, if this process has opened it.
  private let connections = Mutex<[ObjectIdentifier: (channel: any Channel, server: String?)]>([:])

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

  // MARK: Open connections

  /// Remembers a connection, so that it ends when the certificate of its peer expires or is revoked.
  func watch(_ channel: any Channel, towards server: String? = nil) {
    guard tls != nil else { return }
    let id = ObjectIdentifier(channel)
    connections.withLock { $0[id] = (channel, server) }
    channel.closeFuture.whenComplete { _ in self.connections.withLock { $0[id] = nil } }
  }

  /// Judges a server whose handshake the TLS library has accepted, which knows neither SPIFFE IDs nor CRLs.
  ///
  /// - Precondition: it is called on the event loop of the channel.
  func admit(_ channel: any Channel, towards server: String) throws {
    guard tls != nil else { return }
    let leaf = try? channel.pipeline.syncOperations.nioSSL_peerCertificate()
    if let reason = leaf.map({ distrust(of: $0, server: server) }) ?? "it has shown no certificate" {
      channel.close(promise: nil)
      throw LiveError(.connectionLost, reason)
    }
    watch(channel, towards: server)
  }

  /// Judges the peers of all open connections by the present time, bundles and CRLs. Returns why connections were closed.
  func closeDistrustedConnections() async -> [String] {
    struct Peer: Hashable {
      let leaf: NIOSSLCertificate
      let server: String?
    }
    var verdicts: [Peer: String?] = [:]
    for (channel, server) in connections.withLock({ Array($0.values) }) {
      // A handshake in progress is judged when it ends.
      guard let leaf = try? await channel.nioSSL_peerCertificate().get() else { continue }
      let peer = Peer(leaf: leaf, server: server)
      let reason = verdicts[peer] ?? distrust(of: leaf, server: server)
      verdicts[peer] = reason
      // An orderly end of TLS would wait for the peer, so the socket is closed below it.
      if reason != nil { channel.eventLoop.execute { Self.abort(channel) } }
    }
    return verdicts.values.compactMap(\.self).sorted()
  }

  private static func abort(_ channel: any Channel) {
    let context = try? channel.pipeline.syncOperations.context(handlerType: NIOSSLHandler.self)
    if let context { context.close(promise: nil) } else { channel.close(promise: nil) }
  }

  /// Why the holder of a certificate is not trusted now; nil if it is.
  private func distrust(of leaf: NIOSSLCertificate, server: String?) -> String? {
    guard let check = tls?.check else {
      return Date().timeIntervalSince1970 > Double(leaf.notValidAfter) ? "its certificate has expired" : nil
    }
    do {
      try check.check(leaf: leaf, server: server.flatMap { try access.spiffe?.id(ofNode: $0) })
      return nil
    } catch { return "its certificate is refused: \(error)" }
  }

  // MARK: Files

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
