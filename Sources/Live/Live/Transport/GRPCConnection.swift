#if Live
import FaultlineLiveHost
import FaultlinePrimitives
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import NIOCore
import SwiftProtobuf
import Synchronization

/// A codec that passes gRPC messages through as raw bytes, so that gRPC and HTTP share the code that decodes
/// requests and counts malformed ones.
struct RawCodec: MessageSerializer, MessageDeserializer {
  func serialize<Bytes: GRPCContiguousBytes>(_ message: [UInt8]) -> Bytes { Bytes(message) }
  func deserialize<Bytes: GRPCContiguousBytes>(_ bytes: Bytes) -> [UInt8] { bytes.withUnsafeBytes { Array($0) } }
}

/// A gRPC client on a single HTTP/2 connection. Batches are pipelined on one stream.
final class GRPCConnection: Connection {
  private typealias Transport = HTTP2ClientTransport.Posix

  private let client: GRPCClient<Transport>
  private let task: Task<Void, any Error>
  private let metadata: Metadata

  convenience init(to address: Address, name: String, _ credentials: Credentials) throws {
    try self.init(
      .dns(host: address.host, port: address.port), name: name, credentials.tls?.grpcClient(name) ?? .plaintext,
      credentials.token.map { ["authorization": .string($0.header)] } ?? [:]
    ) { try credentials.admitAfterHandshake($0, towards: name) }
  }

  /// Creates a connection to a TCP address.
  ///
  /// - Parameter name: the name expected in the server's certificate, or nil to use the host name.
  convenience init(
    to address: Address, name: String? = nil, _ security: HTTP2ClientTransport.Posix.TransportSecurity = .plaintext,
    _ metadata: Metadata = [:]
  ) throws {
    try self.init(.dns(host: address.host, port: address.port), name: name, security, metadata)
  }

  init(
    _ target: any ResolvableTarget, name: String? = nil, _ security: HTTP2ClientTransport.Posix.TransportSecurity,
    _ metadata: Metadata = [:], opened: (@Sendable (any Channel) throws -> Void)? = nil
  ) throws {
    var config = Transport.Config.defaults
    config.channelDebuggingCallbacks.onCreateTCPConnection = { channel in
      channel.eventLoop.makeCompletedFuture { try opened?(channel) }
    }
    config.http2.authority = name
    config.compression.enabledAlgorithms = .gzip
    // Batching already coalesces writes.
    config.connection.flushCoalescing = nil
    let client = GRPCClient(
      transport: try Transport(
        target: target, transportSecurity: security, config: config))
    self.client = client
    self.metadata = metadata
    task = Task { try await client.runConnections() }
  }

  func close() { task.cancel() }

  private static let options = {
    var options = CallOptions.defaults
    options.waitForReady = false
    options.maxRequestMessageBytes = NodeConfiguration.batchLimit
    options.maxResponseMessageBytes = NodeConfiguration.batchLimit
    return options
  }()

  func call<Response: Message>(_ method: Method, _ request: some Message, timeout: Nanoseconds) async throws
    -> Response
  {
    try Response(serializedBytes: await call(method.descriptor, request.serializedBytes(), timeout: timeout))
  }

  func call(_ method: MethodDescriptor, _ request: [UInt8], timeout: Nanoseconds, compresses: Bool = false)
    async throws -> [UInt8]
  {
    var options = Self.options
    options.timeout = timeout.duration
    options.compression = compresses ? .gzip : nil
    return try await client.unary(
      request: ClientRequest(message: request, metadata: metadata), descriptor: method, serializer: RawCodec(),
      deserializer: RawCodec(), options: options
    ) { try $0.message }
  }

  func exchange(
    attemptTimeout: Nanoseconds?, _ produce: @escaping Producer,
    receive: @escaping @Sendable ([UInt8]) throws -> Void
  ) async throws {
    let request = StreamingClientRequest<[UInt8]>(metadata: metadata) { writer in
      try await produce { try await writer.write($0) }
    }
    try await client.bidirectionalStreaming(
      request: request, descriptor: Method.exchange.descriptor, serializer: RawCodec(), deserializer: RawCodec(),
      options: Self.options
    ) { response in
      for try await bytes in response.messages { try receive(bytes) }
    }
  }
}

extension GRPCConnection {
  func call<Request, Response>(_ method: SPIREMethod<Request, Response>, _ request: Request, timeout: Nanoseconds)
    async throws -> Response
  {
    try Response(serializedBytes: await call(method.descriptor, request.serializedBytes(), timeout: timeout))
  }

  /// Starts a server-streaming call and passes each response to `receive` until the server ends the call.
  func watch<Response>(
    _ method: SPIREMethod<Empty, Response>, receive: @escaping @Sendable (Response) throws -> Void
  ) async throws {
    try await client.serverStreaming(
      request: ClientRequest(message: [], metadata: metadata), descriptor: method.descriptor,
      serializer: RawCodec(),
      deserializer: RawCodec(), options: Self.options
    ) { for try await bytes in $0.messages { try receive(Response(serializedBytes: bytes)) } }
  }

  /// Runs a bidirectional call, sending the request that `next` returns for each response. Returns the first
  /// response for which `next` returns nil.
  func callBidirectional<Request, Response>(
    _ method: SPIREMethod<Request, Response>, _ first: Request, timeout: Nanoseconds,
    next: @escaping @Sendable (Response) throws -> Request?
  ) async throws -> Response {
    let (requests, queue) = AsyncStream<[UInt8]>.makeStream()
    queue.yield(try first.serializedBytes())
    var options = Self.options
    options.timeout = timeout.duration
    return try await client.bidirectionalStreaming(
      request: StreamingClientRequest(metadata: metadata) { try await $0.write(contentsOf: requests) },
      descriptor: method.descriptor,
      serializer: RawCodec(), deserializer: RawCodec(), options: options
    ) { responses in
      defer { queue.finish() }
      for try await bytes in responses.messages {
        let response = try Response(serializedBytes: bytes)
        guard let request = try next(response) else { return response }
        queue.yield(try request.serializedBytes())
      }
      throw RPCError(code: .unavailable, message: "the server ended the gRPC stream without a result")
    }
  }
}
#endif
