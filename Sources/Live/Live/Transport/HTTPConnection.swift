#if Live
import AsyncHTTPClient
import Foundation
import NIOCore
import FaultlinePrimitives
import SwiftProtobuf

/// A pool of HTTP/1.1 connections, or one HTTP/2 connection. Each batch is a request.
final class HTTPConnection: Connection {
  /// The maximum number of requests in progress.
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
    // The caller's policy decides about retries.
    config.connectionPool.retryConnectionEstablishment = false
    // The node's name is in the URL, so that its certificate is checked for that name.
    config.dnsOverride = [name: address.host]
    // The library takes no callback for the handshake. These run after it, and before the first request. They must end at once:
    // the library traps if the server's GOAWAY arrives while it waits for them.
    let admit: @Sendable (any Channel) -> EventLoopFuture<Void> = { channel in
      channel.eventLoop.makeCompletedFuture { try credentials.admit(channel, towards: name) }
    }
    config.http1_1ConnectionDebugInitializer = admit
    config.http2ConnectionDebugInitializer = admit
    origin = credentials.tls == nil ? "http://\(address)" : "https://\(name):\(address.port)"
    (client, token, self.credentials) = (HTTPClient(configuration: config), credentials.token, credentials)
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
    patience: Nanoseconds?, _ produce: @escaping Producer, receive: @escaping @Sendable ([UInt8]) throws -> Void
  ) async throws {
    @Sendable func send(_ batch: [UInt8]) async throws {
      try receive(await post(batch, "application/octet-stream", to: .exchange, timeout: patience ?? .seconds(60)))
    }
    // Requests can overtake each other, so a peer waits for each answer. Messages collect in the next batch meanwhile.
    guard patience != nil else { return try await produce(send) }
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
    var request = HTTPClientRequest(url: "\(origin)\(method.path)")
    (request.method, request.body) = (.POST, .bytes(ByteBuffer(bytes: body)))
    request.headers = ["content-type": type, "faultline-timeout": "\(max(1, timeout.count / 1_000_000))ms"]
    // The pool opens connections later too, when the first certificate may have expired.
    request.tlsConfiguration = credentials.tls?.client
    if let token { request.headers.add(name: "authorization", value: token.header) }
    let response = try await client.execute(request, timeout: .nanoseconds(timeout.count) + .seconds(1))
    let answer = Array(buffer: try await response.body.collect(upTo: NodeConfiguration.batchLimit))
    guard response.status == .ok else {
      throw (try? JSONDecoder().decode(LiveError.self, from: Data(answer)))
        ?? LiveError(.connectionLost, "the answer has the status \(response.status.code)")
    }
    return answer
  }
}
#endif
