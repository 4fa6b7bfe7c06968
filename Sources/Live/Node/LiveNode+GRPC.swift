#if Live
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import LiveHost
import NIOCore
import NIOHTTP2
import NIOSSL
import RaftKVProgram

extension LiveNode {
  private typealias Transport = HTTP2ServerTransport.Posix

  func serveGRPC() async throws {
    var router = RPCRouter<Transport>()
    for route in routes {
      router.registerHandler(forMethod: route.method.descriptor, deserializer: RawCodec(), serializer: RawCodec()) {
        [self] request, context in
        do throws(LiveError) {
          let response = try await serve(route, incoming(request.metadata, context)) {
            do { return try await ServerRequest(stream: request).message } catch { throw unreadable(error) }
          }
          return StreamingServerResponse(single: ServerResponse(message: response))
        } catch { throw error.rpcError }
      }
    }
    router.registerHandler(forMethod: Method.exchange.descriptor, deserializer: RawCodec(), serializer: RawCodec())
    { [self] request, context in
      StreamingServerResponse { [self] writer in
        do { try await exchangeBatches(request.messages, writer, incoming(request.metadata, context)) } catch {
          throw unreadable(error).rpcError
        }
        return [:]
      }
    }
    try await listening(on: config.addresses.grpc) {
      try await GRPCServer(transport: transport(), router: router).serve()
    }
  }

  private func transport() throws -> Transport {
    var settings = Transport.Config.defaults
    settings.rpc.maxRequestPayloadSize = NodeConfiguration.batchLimit
    settings.http2 = .init(maxFrameSize: 1 << 18, targetWindowSize: 1 << 20, maxConcurrentStreams: 256)
    settings.connection.flushCoalescing = nil
    settings.connection.keepalive = .init(
      time: .seconds(10), timeout: .seconds(10),
      clientBehavior: .init(minPingIntervalWithoutCalls: .seconds(1), allowWithoutCalls: true))
    settings.channelDebuggingCallbacks.onAcceptTCPConnection = { [self] channel in
      channel.eventLoop.makeCompletedFuture {
        // The library cannot change the authorities of a running server, so each connection gets its TLS here.
        if let context = credentials.tls?.grpcServer {
          try channel.pipeline.syncOperations.addHandler(NIOSSLServerHandler(context: context), position: .first)
        }
        try gate.admit(channel)
      }
    }
    settings.channelDebuggingCallbacks.onAcceptHTTP2Stream = { [self] stream in
      stream.eventLoop.makeCompletedFuture {
        try stream.pipeline.syncOperations.addHandler(StreamCheck(self), position: .first)
      }
    }
    let (name, port) = (config.addresses.grpc.host, config.addresses.grpc.port)
    let host = try NIOCore.SocketAddress.makeAddressResolvingHost(name, port: port).ipAddress ?? name
    return Transport(
      address: host.contains(":") ? .ipv6(host: host, port: port) : .ipv4(host: host, port: port),
      transportSecurity: .plaintext, config: settings)
  }

  private func incoming(_ metadata: Metadata, _ context: ServerContext) -> Incoming {
    let certificate = (context.transportSpecific as? Transport.Context)?.peerCertificate
    return Incoming(
      transport: .grpc, headers: metadata.map { ($0.key, $0.value.encoded()) },
      names: config.access.tls == nil ? nil : certificate?.dnsNames ?? [])
  }

  /// Counts the messages that the library has refused. It does not tell oversized ones from malformed ones.
  private func unreadable(_ error: any Error) -> LiveError {
    guard let error = error as? RPCError, error.code == .internalError else { return LiveError(error) }
    return refuse("malformed", .invalidArgument, error.message)
  }

  private func exchangeBatches(
    _ batches: RPCAsyncSequence<[UInt8], any Error>, _ writer: RPCWriter<[UInt8]>, _ call: Incoming
  ) async throws {
    try authorize(call)
    try await callers.withCaller(until: nil) { caller in
      try await race(
        { [self] in
          for try await bytes in batches {
            if try await receive(bytes, call, from: caller).items.isEmpty {
              try await writer.write(Batch.acknowledgment)
            }
          }
        },
        {
          for await messages in caller.answers {
            for batch in Batch.answers(messages) { try await writer.write(batch.encoded()) }
            self.callers.sent(messages, to: caller)
          }
        })
    }
  }
}

/// Sees the headers of a call before the gRPC library, which traps on a negative timeout. It gives each call of the API a valid one,
/// which also limits how long its request may take to arrive.
private final class StreamCheck: ChannelInboundHandler {
  typealias InboundIn = HTTP2Frame.FramePayload
  typealias InboundOut = HTTP2Frame.FramePayload

  /// Seconds by the units of `grpc-timeout`.
  private static let units: [Character: Double] = ["H": 3_600, "M": 60, "S": 1, "m": 1e-3, "u": 1e-6, "n": 1e-9]

  private let node: LiveNode

  init(_ node: LiveNode) { self.node = node }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard case .headers(var frame) = unwrapInboundIn(data) else { return context.fireChannelRead(data) }
    let text = frame.headers.first(name: "grpc-timeout") ?? ""
    let seconds = UInt32(text.dropLast()).flatMap { count in
      text.last.flatMap { Self.units[$0] }.map { $0 * Double(count) }
    }
    frame.headers.remove(name: "grpc-timeout")
    if frame.headers.first(name: ":path") != "/\(Method.exchange.grpcName)" {
      frame.headers.add(name: "grpc-timeout", value: "\(max(1, Int(min(seconds ?? 5, 60) * 1e6)))u")
    }
    if let connection = context.channel.parent {
      node.keep(connection, ifAccepted: frame.headers.first(name: "authorization"))
    }
    context.fireChannelRead(wrapInboundOut(.headers(frame)))
  }
}

extension Batch {
  static let acknowledgment = Batch().encoded()

  /// The answers to a client, in batches within the size limit. There is at least one.
  static func answers(_ messages: [KVMessage]) -> [Batch] {
    var (batches, size) = ([Batch()], 0)
    for message in messages {
      if size > NodeConfiguration.batchLimit / 2 || batches[batches.count - 1].items.count == mostItems {
        (batches, size) = (batches + [Batch()], 0)
      }
      batches[batches.count - 1].items.append((message, nil))
      size += message.wireSize + 5
    }
    return batches
  }
}
#endif
