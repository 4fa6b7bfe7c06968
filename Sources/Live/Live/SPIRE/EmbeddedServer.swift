#if Live
import FaultlineCertificates
import FaultlineIdentity
import Foundation
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Hummingbird
import NIOCore
import NIOPosix
import NIOSSL

/// A SPIRE server and a local agent in one process, for development and testing.
package final class EmbeddedServer: Sendable {
  package struct Settings: Sendable {
    package let data: String
    package let trustDomain: TrustDomain
    /// The default SVID lifetime and the root certificate lifetime, in seconds.
    package var svidLifetime: Int64 = 3_600, rootLifetime: Int64 = 86_400
    package var serverAPI: [SPIREAddress] = [], workloadAPI: [SPIREAddress] = []
    /// The HTTP address on which CRLs and OCSP responses are served, or nil to disable the listener.
    package var http: Address?
    /// The DER-encoded root certificates trusted for agent attestation.
    package var nodeRoots: [[UInt8]] = []

    package init(data: String, trustDomain: TrustDomain) {
      self.data = data
      self.trustDomain = trustDomain
    }
  }

  typealias Transport = HTTP2ServerTransport.Posix

  /// The header that carries the caller's selectors, as reported by the operating system. The server sets it and
  /// strips any value sent by the caller.
  static let selectorHeader = "faultline-selector-bin"

  let settings: Settings
  let authority: EmbeddedAuthority
  let nodeValidator: Validator
  private let limiter = ConnectionLimiter(limit: 500) { _ in }
  private let serverTasks = ServerTasks()

  /// Returns the embedded agent's SPIFFE ID, which is the parent ID of all registration entries served by the
  /// Workload API.
  package static func agentID(in domain: TrustDomain) throws -> SPIFFEID {
    try SPIFFEID(domain, path: "/spire/agent/embedded")
  }

  package init(_ settings: Settings) throws {
    var validator = try Validator(
      trusting: [TrustBundle(settings.trustDomain, x509Authorities: settings.nodeRoots)], revocation: .off)
    validator.profile = .pkix
    self.settings = settings
    nodeValidator = validator
    authority = try EmbeddedAuthority(settings)
  }

  package func run(until shouldStop: @escaping @Sendable () -> Bool) async throws {
    for case .unix(let path) in settings.workloadAPI + settings.serverAPI {
      try await SocketFile.removeStale(at: path)
    }
    var sockets: [SocketFile] = []
    defer { for socket in sockets { socket.remove() } }
    for (addresses, isWorkloadAPI) in [(settings.workloadAPI, true), (settings.serverAPI, false)] {
      for address in addresses {
        let transport = try transport(address, isWorkloadAPI: isWorkloadAPI)
        let server = GRPCServer(transport: transport, router: isWorkloadAPI ? workloadRoutes : serverRoutes)
        serverTasks.start { try await listening(on: address) { try await server.serve() } }
        guard (try? await transport.listeningAddress) != nil else { continue }
        if case .unix(let path) = address {
          // Any process may call the Workload API, because the response depends on the caller's selectors.
          chmod(path, isWorkloadAPI ? 0o666 : 0o600)
          sockets.append(SocketFile(boundTo: path))
        }
        log("listening", ["api": isWorkloadAPI ? "workload" : "server", "address": address])
      }
    }
    if let address = settings.http { serverTasks.start { try await self.serveRevocation(on: address) } }
    serverTasks.start { [authority] in
      // Rotate roots on schedule even when there are no requests.
      while true {
        try await Task.sleep(for: .seconds(1))
        try authority.transact { _ in }
      }
    }
    try await serverTasks.wait(until: shouldStop)
    log("stopped")
  }

  private func transport(_ address: SPIREAddress, isWorkloadAPI: Bool) throws -> Transport {
    var config = Transport.Config.defaults
    config.http2.maxConcurrentStreams = 64
    config.channelDebuggingCallbacks.onAcceptHTTP2Stream = { stream in
      Self.selectors(of: stream.parent ?? stream).flatMapThrowing { selectors in
        let check = StreamValidator(isLongLived: { _ in isWorkloadAPI }) { headers, _ in
          headers.remove(name: Self.selectorHeader)
          for selector in selectors {
            headers.add(name: Self.selectorHeader, value: Data(selector.utf8).base64EncodedString())
          }
        }
        try stream.pipeline.syncOperations.addHandler(check, position: .first)
      }
    }
    switch address {
    case .unix(let path):
      return Transport(address: .unixDomainSocket(path: path), transportSecurity: .plaintext, config: config)
    case .tcp(let address):
      if !isWorkloadAPI {
        config.channelDebuggingCallbacks.onAcceptTCPConnection = { channel in
          channel.eventLoop.makeCompletedFuture { try self.secure(channel) }
        }
      }
      return Transport(address: try address.resolved(), transportSecurity: .plaintext, config: config)
    }
  }

  /// Enables TLS on an accepted connection, using the server's current SVID. A client certificate is optional and
  /// is verified on each call that requires one.
  private func secure(_ channel: any Channel) throws {
    let id = settings.trustDomain.serverID
    var tls = try authority.transact { try $0.identity(for: RegistrationEntry(id: id, parent: id, selectors: [])) }
      .tls(trusting: [])
    tls.certificateVerification = .optionalVerification
    tls.applicationProtocols = ["h2"]
    let handler = NIOSSLServerHandler(
      context: try NIOSSLContext(configuration: tls),
      customVerificationCallback: { $1.succeed(.certificateVerified) })
    try channel.pipeline.syncOperations.addHandler(handler, position: .first)
    try limiter.admit(channel)
  }

  /// Attests a workload. Returns selectors for the UID and GID of a Unix socket peer, or for the address of a TCP
  /// peer.
  private static func selectors(of connection: any Channel) -> EventLoopFuture<[String]> {
    guard case .unixDomainSocket? = connection.localAddress, let socket = connection as? any SocketOptionProvider
    else {
      return connection.eventLoop.makeSucceededFuture(
        connection.remoteAddress?.ipAddress.map { ["tcp:address:\($0)"] } ?? [])
    }
    let peer: EventLoopFuture<(pid: pid_t, uid: uid_t, gid: gid_t)> = socket.unsafeGetSocketOption(
      level: .socket, name: NIOBSDSocket.Option(rawValue: SO_PEERCRED))
    return peer.map { ["unix:uid:\($0.uid)", "unix:gid:\($0.gid)"] }
  }

  private func serveRevocation(on address: Address) async throws {
    let router = Router(context: ChannelContext.self)
    router.get("crl/:root") { [authority] _, context in
      let root = try context.parameters.require("root", as: UInt32.self)
      do {
        return Response(try authority.transact { try $0.revocationList(of: root) }, "application/pkix-crl")
      } catch is RegistryError {
        throw HTTPError(.notFound)
      }
    }
    router.post("ocsp/:root") { [authority] request, context in
      let root = try context.parameters.require("root", as: UInt32.self)
      let body = try await request.bytes(limit: 16_384) ?? []
      do {
        return Response(try authority.current.ocspResponse(to: body, root: root), "application/ocsp-response")
      } catch is RegistryError {
        throw HTTPError(.notFound)
      }
    }
    try await router.serve(on: address, limiter)
  }
}

extension Metadata {
  var selectors: [WorkloadSelector] {
    self[binaryValues: EmbeddedServer.selectorHeader].compactMap {
      try? WorkloadSelector(String(decoding: $0, as: UTF8.self))
    }
  }
}

extension RPCRouter<EmbeddedServer.Transport> {
  /// Registers a unary method.
  mutating func add<Request, Response>(
    _ method: SPIREMethod<Request, Response>,
    _ serve: @escaping @Sendable (Request, Metadata, ServerContext) async throws -> Response
  ) {
    registerHandler(forMethod: method.descriptor, deserializer: RawCodec(), serializer: RawCodec()) {
      request, context in
      do {
        let message = try await Request(serializedBytes: ServerRequest(stream: request).message)
        return StreamingServerResponse(
          single: ServerResponse(message: try await serve(message, request.metadata, context).serializedBytes()))
      } catch { throw RPCError(rejecting: error) }
    }
  }

  /// Registers a method with a response stream. `serve` is canceled when the caller disconnects.
  mutating func addStream<Request, Response>(
    _ method: SPIREMethod<Request, Response>,
    _ serve:
      @escaping @Sendable (StreamingServerRequest<[UInt8]>, _ send: (Response) async throws -> Void) async throws ->
      Void
  ) {
    registerHandler(forMethod: method.descriptor, deserializer: RawCodec(), serializer: RawCodec()) {
      request, context in
      StreamingServerResponse { writer in
        do {
          try await race(
            { try await serve(request) { try await writer.write($0.serializedBytes()) } },
            { try await context.cancellation.cancelled })
        } catch { throw RPCError(rejecting: error) }
        return [:]
      }
    }
  }
}
#endif
