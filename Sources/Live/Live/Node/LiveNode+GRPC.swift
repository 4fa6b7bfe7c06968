#if Live
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import FaultlineLiveHost
import NIOCore
import NIOHTTP2
import NIOSSL
import FaultlineRaftKVProgram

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
        if let tls = credentials.tls {
          let handler = NIOSSLServerHandler(
            context: tls.grpcServer, customVerificationCallback: tls.check?.judgeClient, configuration: .init())
          try channel.pipeline.syncOperations.addHandler(handler, position: .first)
          credentials.watch(channel)
        }
        try gate.admit(channel)
      }
    }
    settings.channelDebuggingCallbacks.onAcceptHTTP2Stream = { [self] stream in
      stream.eventLoop.makeCompletedFuture {
        let check = StreamCheck(isEndless: { $0 == "/\(Method.exchange.grpcName)" }) { headers, connection in
          self.keep(connection, ifAccepted: headers.first(name: "authorization"))
        }
        try stream.pipeline.syncOperations.addHandler(check, position: .first)
      }
    }
    return Transport(address: try config.addresses.grpc.resolved(), transportSecurity: .plaintext, config: settings)
  }

  private func incoming(_ metadata: Metadata, _ context: ServerContext) -> Incoming {
    let certificate = (context.transportSpecific as? Transport.Context)?.peerCertificate
    return Incoming(
      transport: .grpc, headers: metadata.map { ($0.key, $0.value.encoded()) },
      names: config.access.usesTLS ? credentials.names(in: certificate) : nil)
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

extension Batch {
  static let acknowledgment = Batch().encoded()

  /// The answers to a client, in batches within the size limit. There is at least one.
  static func answers(_ messages: [KVMessage]) -> [Batch] {
    var batches = [Batch()]
    var size = 0
    for message in messages {
      if size > NodeConfiguration.batchLimit / 2 || batches[batches.count - 1].items.count == mostItems {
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
