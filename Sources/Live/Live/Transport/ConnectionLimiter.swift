#if Live
import FaultlineTelemetry
import NIOCore
import NIOHTTP1
import NIOHTTP2
import NIOSSL
import Synchronization

/// Limits the number of open connections to a server, closes idle or slow connections, and reports each rejection.
final class ConnectionLimiter: Sendable {
  /// The open connections. `since` is the accept time, or nil once the connection has authenticated.
  private let channels = Mutex<[ObjectIdentifier: (channel: any Channel, since: NIODeadline?)]>([:])
  private let limit: Int
  private let onRejection: @Sendable (_ reason: StaticText) -> Void

  init(limit: Int, onRejection: @escaping @Sendable (_ reason: StaticText) -> Void) {
    self.limit = limit
    self.onRejection = onRejection
  }

  var count: Int { channels.withLock { $0.count } }

  /// Registers a new connection. Must be called on the channel's event loop, after its other handlers are added.
  func admit(_ channel: any Channel) throws {
    // At the limit, evict the oldest unauthenticated connection so that attackers cannot lock out clients and
    // peers.
    let evicted = channels.withLock { channels -> (any Channel)? in
      channels[ObjectIdentifier(channel)] = (channel, .now())
      guard channels.count > limit else { return nil }
      let oldest = channels.min { $0.value.since ?? .distantFuture < $1.value.since ?? .distantFuture }
      return oldest.flatMap { channels.removeValue(forKey: $0.key)?.channel }
    }
    if evicted != nil { onRejection("too_many_connections") }
    guard evicted !== channel else {
      // The server libraries expect an accepted channel to become active, so close it only then.
      return try channel.pipeline.syncOperations.addHandler(CloseOnActiveHandler(), position: .first)
    }
    evicted?.close(promise: nil)
    channel.closeFuture.whenComplete { _ in self.channels.withLock { $0[ObjectIdentifier(channel)] = nil } }
    let pipeline = channel.pipeline.syncOperations
    try pipeline.addHandler(SlowConnectionHandler(onRejection), position: .first)
    let decoders: [(any ChannelHandler)?] = [
      try? pipeline.handler(type: NIOHTTP2Handler.self), try? pipeline.handler(type: NIOSSLServerHandler.self),
    ]
    if let last = decoders.compactMap(\.self).first {
      try pipeline.addHandler(errorCounter(), position: .after(last))
    }
  }

  func markAuthenticated(_ channel: any Channel) {
    channels.withLock { $0[ObjectIdentifier(channel)]?.since = nil }
  }

  func errorCounter() -> some RemovableChannelHandler { ErrorCounter(onRejection) }

  func closeAll() {
    for channel in channels.withLock({ $0.values.map(\.channel) }) { channel.close(promise: nil) }
  }
}

private final class CloseOnActiveHandler: ChannelInboundHandler {
  typealias InboundIn = NIOAny

  func channelActive(context: ChannelHandlerContext) {
    context.fireChannelActive()
    context.close(promise: nil)
  }
}

private final class SlowConnectionHandler: ChannelDuplexHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundIn = NIOAny

  private static let interval = TimeAmount.seconds(5)
  /// The idle timeout as a multiple of `interval`. The timeout must exceed the maximum call timeout.
  private static let idleIntervals = 14

  private let onRejection: (StaticText) -> Void
  private var timer: Scheduled<Void>?
  private var hasRead = false
  private var reads = 0
  private var bytes = 0
  private var intervalsWithoutWrite = 0

  init(_ onRejection: @escaping (StaticText) -> Void) { self.onRejection = onRejection }

  func handlerAdded(context: ChannelHandlerContext) { schedule(context) }
  func handlerRemoved(context: ChannelHandlerContext) { timer.take()?.cancel() }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    hasRead = true
    reads += 1
    bytes += unwrapInboundIn(data).readableBytes
    context.fireChannelRead(data)
  }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    intervalsWithoutWrite = 0
    context.write(data, promise: promise)
  }

  private func schedule(_ context: ChannelHandlerContext) {
    timer = context.eventLoop.assumeIsolated().scheduleTask(in: Self.interval) { [self] in
      intervalsWithoutWrite += 1
      // HTTP/2 frames and TLS records are at least nine bytes long.
      let isSlow = reads >= 3 && bytes < reads * 9
      reads = 0
      bytes = 0
      guard isSlow || !hasRead || intervalsWithoutWrite > Self.idleIntervals else { return schedule(context) }
      onRejection(isSlow ? "too_slow" : "idle")
      context.close(promise: nil)
    }
  }
}

private final class ErrorCounter: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = NIOAny

  /// The rejection callback, cleared after the first error so that each connection is counted once.
  private var onRejection: ((StaticText) -> Void)?

  init(_ onRejection: @escaping (StaticText) -> Void) { self.onRejection = onRejection }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    switch error {
    case NIOSSLError.handshakeFailed: onRejection.take()?("tls_handshake")
    case HTTPParserError.invalidEOFState, is NIOHTTP2Errors.StreamClosed, is NIOHTTP2Errors.StreamError: break
    case is HTTPParserError, is any NIOHTTP2Error: onRejection.take()?("malformed")
    default: break
    }
    context.fireErrorCaught(error)
    // After a parse error the server responds with 400 but would keep reading.
    guard error is HTTPParserError else { return }
    context.eventLoop.scheduleTask(in: .milliseconds(100)) { [channel = context.channel] in
      channel.close(promise: nil)
    }
  }
}
#endif
