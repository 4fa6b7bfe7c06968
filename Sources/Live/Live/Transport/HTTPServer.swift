#if Live
import Foundation
import Hummingbird
import HummingbirdCore
import HummingbirdHTTP2
import Logging
import NIOCore
import NIOSSL

struct ChannelContext: RequestContext {
  var coreContext: CoreRequestContextStorage
  let channel: any Channel

  init(source: ApplicationRequestContextSource) {
    coreContext = .init(source: source)
    channel = source.channel
  }
}

extension Router<ChannelContext> {
  /// Serves HTTP/1.1, and also HTTP/2 if TLS is enabled.
  ///
  /// - Parameter credentials: the source of each new connection's TLS settings, or nil to serve without TLS.
  func serve(on address: Address, _ limiter: ConnectionLimiter, _ credentials: Credentials? = nil) async throws {
    let http1 = HTTP1Channel.Configuration(additionalChannelHandlers: [limiter.errorCounter()])
    let server = HTTPServerBuilder { responder in
      guard let credentials, let first = credentials.tls else {
        return LimitedChannel(limiter: limiter) { _ in HTTP1Channel(responder: responder, configuration: http1) }
      }
      return LimitedChannel(limiter: limiter) { channel in
        try credentials.requireIdentity()
        credentials.watch(channel)
        let tls = credentials.tls ?? first
        return try HTTP2UpgradeChannel(
          tlsChannelConfiguration: .init(
            tlsConfiguration: tls.server, customVerificationCallback: tls.check?.verifyClient),
          configuration: .init(streamConfiguration: http1), responder: responder)
      }
    }
    let application = Application(
      router: self, server: server, configuration: .init(address: .hostname(address.host, port: address.port)),
      logger: Logger(label: "http", factory: SwiftLogNoOpLogHandler.init))
    try await listening(on: address) { try await application.run() }
  }
}

/// Builds a fresh channel configuration for each connection and registers the connection with a
/// `ConnectionLimiter`.
private struct LimitedChannel<Base: ServerChildChannel>: ServerChildChannel {
  struct Value: ServerChildChannelValue {
    let base: Base
    let inner: Base.Value

    var channel: any Channel { inner.channel }
  }

  let limiter: ConnectionLimiter
  let make: @Sendable (any Channel) throws -> Base

  func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<Value> {
    channel.eventLoop.makeCompletedFuture { try make(channel) }.flatMap { base in
      base.setup(channel: channel, logger: logger).flatMapThrowing { inner in
        try limiter.admit(channel)
        return Value(base: base, inner: inner)
      }
    }
  }

  func handle(value: Value, logger: Logger) async { await value.base.handle(value: value.inner, logger: logger) }
}

extension Request {
  /// Reads the request body, or returns nil if it exceeds `limit` bytes.
  func bytes(limit: Int) async throws -> [UInt8]? {
    guard headers[.contentLength].flatMap({ Int($0) }) ?? 0 <= limit else { return nil }
    do { return Array(buffer: try await body.collect(upTo: limit)) } catch is NIOTooManyBytesError { return nil }
  }
}

extension Response {
  init(_ body: [UInt8], _ type: String, status: Int = 200) {
    self.init(
      status: .init(code: status), headers: [.contentType: type], body: .init(byteBuffer: ByteBuffer(bytes: body)))
  }

  init(json value: some Encodable, status: Int = 200) { self.init(value.json, "application/json", status: status) }
  init(_ error: LiveError) { self.init(json: error, status: error.code.statuses.http) }
}

extension Encodable {
  package var json: [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    return Array((try? encoder.encode(self)) ?? Data())
  }
}
#endif
