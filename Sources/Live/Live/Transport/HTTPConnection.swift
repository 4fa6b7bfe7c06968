#if Live
import AsyncHTTPClient
import FaultlinePrimitives
import Foundation
import NIOCore
import SwiftProtobuf

/// An HTTP client for one node, backed by an HTTP/1.1 connection pool or a single HTTP/2 connection. Each message
/// batch is sent as one request.
final class HTTPConnection: Connection {
  /// The maximum number of in-flight requests.
  private static let poolSize = 16

  private let client: HTTPClient
  private let origin: String
  private let token: Token?
  private let credentials: Credentials

  init(to address: Address, name: String, _ credentials: Credentials, usesHTTP2: Bool) {
    var config = HTTPClient.Configuration(
      redirectConfiguration: .disallow)
    config.httpVersion = usesHTTP2 ? .automatic : .http1Only
    config.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = Self.poolSize
    config.connectionPool.idleTimeout = .seconds(30)
    // Leave retries to the caller.
    config.connectionPool.retryConnectionEstablishment = false
    // Use the node's name in the URL so that the certificate is verified against that name.
    config.dnsOverride = [name: address.host]
    // The library has no handshake callback, but these initializers run between the handshake and the first
    // request. They must complete immediately: the library traps if a GOAWAY arrives while it is waiting for them.
    let admit: @Sendable (any Channel) -> EventLoopFuture<Void> = { channel in
      channel.eventLoop.makeCompletedFuture { try credentials.admit(channel, towards: name) }
    }
    config.http1_1ConnectionDebugInitializer = admit
    config.http2ConnectionDebugInitializer = admit
    origin = credentials.tls == nil ? "http://\(address)" : "https://\(name):\(address.port)"
    client = HTTPClient(configuration: config)
    token = credentials.token
    self.credentials = credentials
  }

  func close() { client.shutdown { [client] _ in withExtendedLifetime(client) {} } }

  func call<Response: Message>(_ method: Method, _ request: some Message, timeout: Nanoseconds) async throws
    -> Response
  {
    var options = JSONDecodingOptions()
    options.ignoreUnknownFields = true
    let body = try await post(request.jsonUTF8Bytes(), "application/json", to: method, timeout: timeout)
    return try Response(jsonUTF8Bytes: body, options: options)
  }

  func exchange(
    attemptTimeout: Nanoseconds?, _ produce: @escaping Producer,
    receive: @escaping @Sendable ([UInt8]) throws -> Void
  ) async throws {
    @Sendable func send(_ batch: [UInt8]) async throws {
      try receive(
        await post(batch, "application/octet-stream", to: .exchange, timeout: attemptTimeout ?? .seconds(60)))
    }
    // Concurrent requests can be reordered, so a peer waits for each response. Meanwhile, messages accumulate in
    // the next batch.
    guard attemptTimeout != nil else { return try await produce(send) }
    let (slots, free) = AsyncStream<Void>.makeStream()
    for _ in 1..<Self.poolSize { free.yield() }
    try await withThrowingDiscardingTaskGroup { group in
      let (batches, queue) = AsyncStream<[UInt8]>.makeStream()
      group.addTask {
        defer { queue.finish() }
        var slots = slots.makeAsyncIterator()
        try await produce { batch in
          queue.yield(batch)
          await slots.next()
        }
      }
      for await batch in batches {
        group.addTask {
          try await send(batch)
          free.yield()
        }
      }
    }
  }

  private func post(_ body: [UInt8], _ type: String, to method: Method, timeout: Nanoseconds) async throws
    -> [UInt8]
  {
    try credentials.requireIdentity()
    var request = HTTPClientRequest(url: "\(origin)\(method.path)")
    request.method = .POST
    request.body = .bytes(ByteBuffer(bytes: body))
    request.headers = ["content-type": type, "faultline-timeout": "\(max(1, timeout.count / 1_000_000))ms"]
    // Configure TLS per request, because the pool may open connections after the initial certificate expires.
    request.tlsConfiguration = credentials.tls?.client
    if let token { request.headers.add(name: "authorization", value: token.header) }
    let response = try await client.execute(request, timeout: .nanoseconds(timeout.count) + .seconds(1))
    let responseBody = Array(buffer: try await response.body.collect(upTo: NodeConfiguration.batchLimit))
    guard response.status == .ok else {
      throw (try? JSONDecoder().decode(LiveError.self, from: Data(responseBody)))
        ?? LiveError(.connectionLost, "unexpected HTTP status \(response.status.code)")
    }
    return responseBody
  }
}
#endif
