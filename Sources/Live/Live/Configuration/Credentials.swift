#if Live
import Crypto
import Foundation
import GRPCNIOTransportHTTP2Posix
import NIOCore
import NIOSSL
import NIOTLS
import Synchronization
import X509

/// The most recent valid certificates and token of a process, loaded from files or from the Workload API.
final class Credentials: Sendable {
  struct TLS: Sendable {
    typealias Security = @Sendable (_ node: String) throws -> HTTP2ClientTransport.Posix.TransportSecurity

    /// The contents of the CA, certificate and key files. Empty if the credentials come from the Workload API.
    let files: [[UInt8]]
    private(set) var client, server: TLSConfiguration
    let grpcServer: NIOSSLContext
    let grpcClient: Security
    /// The custom peer verifier, or nil if the TLS library verifies clients.
    let check: PeerVerifier?
    /// The DNS names in this process's certificate.
    let names: [String]
    private let validity: (start: Date, end: Date)

    /// The elapsed fraction of the certificate's lifetime, from 0 to 1.
    var age: Double {
      let lifetime = validity.end.timeIntervalSince(validity.start)
      return lifetime > 0 ? min(max(Date().timeIntervalSince(validity.start) / lifetime, 0), 1) : 1
    }

    init(
      _ settings: TLSConfiguration, leaf: Certificate, files: [[UInt8]] = [], check: PeerVerifier? = nil,
      grpcClient: @escaping Security
    ) throws {
      client = settings
      server = settings
      names = leaf.dnsNames
      validity = (leaf.notValidBefore, leaf.notValidAfter)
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
  /// The open TLS connections. For an outgoing connection, `server` is the name of the remote node.
  private let connections = Mutex<[ObjectIdentifier: (channel: any Channel, server: String?)]>([:])

  var tls: TLS? { current.withLock { $0.tls } }
  var token: Token? { current.withLock { $0.token } }

  /// Why this process has no identity, although it had one; nil if it has.
  var withdrawal: String? { workload?.withdrawal.map { "the SVID was withdrawn: \($0.message)" } }

  /// Throws if a new connection would present a withdrawn SVID.
  func requireIdentity() throws(LiveError) {
    if let withdrawal { throw LiveError(.connectionLost, withdrawal) }
  }

  init(_ access: ClusterAccess) throws(LiveError) {
    self.access = access
    workload = try access.spiffe.map(WorkloadIdentity.init)
    try reload()
  }

  /// Returns the names that a verified certificate proves. All transports identify both servers and clients by these
  /// names alone, and never by an IP address, a wildcard or the common name.
  func names(in certificate: Certificate?) -> [String] {
    certificate.map { access.spiffe?.names(in: $0) ?? $0.dnsNames } ?? []
  }

  /// Reloads the credentials, and returns true if they changed.
  ///
  /// - Throws: if a file is invalid, for example when a certificate was replaced before its key. The previous
  ///   credentials stay in use.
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

  /// Tracks a connection so that it can be closed when the peer's certificate expires or is revoked.
  func watch(_ channel: any Channel, towards server: String? = nil) {
    guard tls != nil else { return }
    let id = ObjectIdentifier(channel)
    connections.withLock { $0[id] = (channel, server) }
    channel.closeFuture.whenComplete { _ in self.connections.withLock { $0[id] = nil } }
  }

  /// Verifies a server after a successful handshake. The TLS library checks neither SPIFFE IDs nor CRLs, and accepts
  /// any name if the certificate has the server's IP address, which nodes may share.
  ///
  /// - Precondition: must be called on the channel's event loop.
  func admit(_ channel: any Channel, towards server: String) throws {
    guard tls != nil else { return }
    let leaf = try? channel.pipeline.syncOperations.nioSSL_peerCertificate()
    if let reason = leaf.map({ rejectionReason(of: $0, server: server) }) ?? "the peer presented no certificate" {
      channel.close(promise: nil)
      throw LiveError(.connectionLost, reason)
    }
    watch(channel, towards: server)
  }

  /// Calls `admit` when the channel's handshake completes, for a client library that has no callback at that point.
  ///
  /// - Precondition: must be called on the channel's event loop.
  func admitAfterHandshake(_ channel: any Channel, towards server: String) throws {
    guard tls != nil else { return }
    try requireIdentity()
    let pipeline = channel.pipeline.syncOperations
    let check = HandshakeCheck { try self.admit(channel, towards: server) }
    try pipeline.addHandler(check, position: .after(pipeline.handler(type: NIOSSLClientHandler.self)))
  }

  /// Verifies the peers of all open connections against the current time, trust bundles and CRLs, and closes the
  /// connections that fail verification. Returns the reasons for closing them.
  func closeUntrustedConnections() async -> [String] {
    struct Peer: Hashable {
      let leaf: NIOSSLCertificate
      let server: String?
    }
    var verdicts: [Peer: String?] = [:]
    for (channel, server) in connections.withLock({ Array($0.values) }) {
      // A connection that is still in its handshake is verified when the handshake completes.
      guard let leaf = try? await channel.nioSSL_peerCertificate().get() else { continue }
      let peer = Peer(leaf: leaf, server: server)
      let reason = verdicts[peer] ?? rejectionReason(of: leaf, server: server)
      verdicts[peer] = reason
      // A graceful TLS shutdown would wait for the peer, so close the underlying socket.
      if reason != nil { channel.eventLoop.execute { Self.abort(channel) } }
    }
    return verdicts.values.compactMap(\.self).sorted()
  }

  private static func abort(_ channel: any Channel) {
    let context = try? channel.pipeline.syncOperations.context(handlerType: NIOSSLHandler.self)
    if let context { context.close(promise: nil) } else { channel.close(promise: nil) }
  }

  /// Returns the reason a certificate is not currently trusted, or nil if it is trusted.
  private func rejectionReason(of leaf: NIOSSLCertificate, server: String?) -> String? {
    if let withdrawal { return withdrawal }
    if let check = tls?.check {
      do {
        try check.check(leaf: leaf, server: server.flatMap { try access.spiffe?.id(ofNode: $0) })
      } catch { return "the peer's certificate was rejected: \(error)" }
    } else if Date().timeIntervalSince1970 > Double(leaf.notValidAfter) {
      return "the peer's certificate has expired"
    }
    guard let server, !names(in: Certificate(leaf)).contains(server) else { return nil }
    return "the server's certificate does not have the name \(server)"
  }

  // MARK: Files

  private func readIfChanged(_ files: ClusterAccess.TLSFiles) throws(LiveError) -> TLS? {
    let authority = try contents(files.authority)
    let certificate = try contents(files.certificate)
    let key = try contents(files.key)
    if tls?.files == [authority, certificate, key] { return nil }
    guard let roots = try? NIOSSLCertificate.fromPEMBytes(authority) else {
      throw LiveError(.invalidArgument, "\(files.authority): expected certificates in PEM format")
    }
    guard let chain = try? NIOSSLCertificate.fromPEMBytes(certificate),
      let leaf = chain.first.flatMap(Certificate.init)
    else {
      throw LiveError(.invalidArgument, "\(files.certificate): expected certificates in PEM format")
    }
    guard
      (try? Certificate.PrivateKey(pemEncoded: String(decoding: key, as: UTF8.self)))?.publicKey == leaf.publicKey,
      let privateKey = try? NIOSSLPrivateKey(bytes: key, format: .pem)
    else {
      throw LiveError(.invalidArgument, "\(files.key): expected the unencrypted key of \(files.certificate) as PEM")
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

/// Runs a check when the TLS handshake completes. If it fails, the later handlers get its error, and no data.
private final class HandshakeCheck: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  private let check: () throws -> Void
  private var hasPassed = false

  init(_ check: @escaping () throws -> Void) { self.check = check }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if case .handshakeCompleted? = event as? TLSUserEvent {
      do { try check() } catch { return context.fireErrorCaught(error) }
      hasPassed = true
    }
    context.fireUserInboundEventTriggered(event)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    if hasPassed { context.fireChannelRead(data) }
  }
}

/// A shared secret that authenticates requests.
struct Token: Equatable, Sendable {
  private let secret: String

  init(file: String) throws(LiveError) {
    secret = String(decoding: try contents(file), as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
    guard secret.utf8.count >= 16, secret.utf8.allSatisfy({ $0 > 32 && $0 < 127 }) else {
      throw LiveError(.invalidArgument, "\(file): expected a token of at least 16 ASCII characters without spaces")
    }
  }

  var header: String { "Bearer \(secret)" }

  /// Returns whether an Authorization header has the secret as its bearer token.
  func accepts(_ authorization: String?) -> Bool {
    guard let words = authorization?.split(separator: " "), words.count == 2, words[0].lowercased() == "bearer"
    else { return false }
    // Compare hashes so that timing reveals nothing about the secret.
    return SHA256.hash(data: Data(words[1].utf8)) == SHA256.hash(data: Data(secret.utf8))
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
