#if Live
import FaultlineLiveHost
import FaultlineRaftKVProgram
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import NIOCore
import NIOHTTP2
import NIOSSL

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
        // The gRPC library cannot change the trusted CAs of a running server, so set up TLS for each connection
        // here.
        try credentials.requireIdentity()
        if let tls = credentials.tls {
          let handler = NIOSSLServerHandler(
            context: tls.grpcServer, customVerificationCallback: tls.check?.verifyClient, configuration: .init())
          try channel.pipeline.syncOperations.addHandler(handler, position: .first)
          credentials.watch(channel)
        }
        try limiter.admit(channel)
      }
    }
    settings.channelDebuggingCallbacks.onAcceptHTTP2Stream = { [self] stream in
      stream.eventLoop.makeCompletedFuture {
        let check = StreamValidator(isLongLived: { $0 == "/\(Method.exchange.grpcName)" }) { headers, connection in
          self.markAuthenticated(connection, ifAccepted: headers.first(name: "authorization"))
        }
        try stream.pipeline.syncOperations.addHandler(check, position: .first)
      }
    }
    return Transport(address: try config.addresses.grpc.resolved(), transportSecurity: .plaintext, config: settings)
  }

  private func incoming(_ metadata: Metadata, _ context: ServerContext) -> IncomingCall {
    let certificate = (context.transportSpecific as? Transport.Context)?.peerCertificate
    return IncomingCall(
      transport: .grpc, headers: metadata.map { ($0.key, $0.value.encoded()) },
      names: config.access.usesTLS ? credentials.names(in: certificate) : nil)
  }

  /// Converts an error from reading a gRPC request into a `LiveError`. A message that the gRPC library rejected is
  /// counted as malformed, because the library does not report oversized messages separately.
  private func unreadable(_ error: any Error) -> LiveError {
    guard let error = error as? RPCError, error.code == .internalError else { return LiveError(error) }
    return reject("malformed", .invalidArgument, error.message)
  }

  private func exchangeBatches(
    _ batches: RPCAsyncSequence<[UInt8], any Error>, _ writer: RPCWriter<[UInt8]>, _ call: IncomingCall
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
          for await messages in caller.responses {
            for batch in Batch.responses(messages) { try await writer.write(batch.encoded()) }
            self.callers.sent(messages, to: caller)
          }
        })
    }
  }
}

extension Batch {
  static let acknowledgment = Batch().encoded()

  /// Splits responses to a client into batches within the size limit. Always returns at least one batch.
  static func responses(_ messages: [KVMessage]) -> [Batch] {
    var batches = [Batch()]
    var size = 0
    for message in messages {
      if size > NodeConfiguration.batchLimit / 2 || batches[batches.count - 1].items.count == maxItems {
        batches = batches + [Batch()]
        size = 0
      }
      batches[batches.count - 1].items.append((message, nil))
      size += message.wireSize + 5
    }
    return batches
  }
}
#endif
