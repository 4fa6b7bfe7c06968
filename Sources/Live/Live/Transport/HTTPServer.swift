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

  init(source: ApplicationRequestContextSource) { (coreContext, channel) = (.init(source: source), source.channel) }
}

extension Router<ChannelContext> {
  /// Serves HTTP/1.1, and with TLS also HTTP/2.
  ///
  /// - Parameter credentials: are asked for each connection; nil for a server without TLS.
  func serve(on address: Address, _ gate: Gate, _ credentials: Credentials? = nil) async throws {
    let http1 = HTTP1Channel.Configuration(additionalChannelHandlers: [gate.errorCounter()])
    let server = HTTPServerBuilder { responder in
      guard let credentials, let first = credentials.tls else {
        return Gated(gate: gate) { _ in HTTP1Channel(responder: responder, configuration: http1) }
      }
      return Gated(gate: gate) { channel in
        credentials.watch(channel)
        let tls = credentials.tls ?? first
        return try HTTP2UpgradeChannel(
          tlsChannelConfiguration: .init(
            tlsConfiguration: tls.server, customVerificationCallback: tls.check?.judgeClient),
          configuration: .init(streamConfiguration: http1), responder: responder)
      }
    }
    let application = Application(
      router: self, server: server, configuration: .init(address: .hostname(address.host, port: address.port)),
      logger: Logger(label: "http", factory: SwiftLogNoOpLogHandler.init))
    try await listening(on: address) { try await application.run() }
  }
}

/// Sets up each connection anew, and puts it behind a gate.
private struct Gated<Base: ServerChildChannel>: ServerChildChannel {
  struct Value: ServerChildChannelValue {
    let base: Base
    let inner: Base.Value

    var channel: any Channel { inner.channel }
  }

  let gate: Gate
  let make: @Sendable (any Channel) throws -> Base

  func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<Value> {
    channel.eventLoop.makeCompletedFuture { try make(channel) }.flatMap { base in
      base.setup(channel: channel, logger: logger).flatMapThrowing { inner in
        try gate.admit(channel)
        return Value(base: base, inner: inner)
      }
    }
  }

  func handle(value: Value, logger: Logger) async { await value.base.handle(value: value.inner, logger: logger) }
}

extension Request {
  /// The body; nil if it is larger than the limit.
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
