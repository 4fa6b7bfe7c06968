#if Live
import NIOCore
import NIOHTTP1
import NIOHTTP2
import NIOSSL
import Synchronization
import FaultlineTelemetry

/// Limits the connections of a server, closes those that are silent or too slow, and counts what it refuses.
final class Gate: Sendable {
  /// `since` is nil once the connection has shown credentials.
  private let channels = Mutex<[ObjectIdentifier: (channel: any Channel, since: NIODeadline?)]>([:])
  private let limit: Int
  private let refused: @Sendable (_ reason: StaticText) -> Void

  init(limit: Int, refused: @escaping @Sendable (_ reason: StaticText) -> Void) {
    self.limit = limit
    self.refused = refused
  }

  var count: Int { channels.withLock { $0.count } }

  /// Called on the channel's event loop, after its other handlers were added.
  func admit(_ channel: any Channel) throws {
    // At the limit, the oldest connection without credentials goes, so that strangers cannot keep clients and peers out.
    let evicted = channels.withLock { channels -> (any Channel)? in
      channels[ObjectIdentifier(channel)] = (channel, .now())
      guard channels.count > limit else { return nil }
      let oldest = channels.min { $0.value.since ?? .distantFuture < $1.value.since ?? .distantFuture }
      return oldest.flatMap { channels.removeValue(forKey: $0.key)?.channel }
    }
    if evicted != nil { refused("too_many_connections") }
    guard evicted !== channel else {
      // The libraries expect that an accepted channel becomes active.
      return try channel.pipeline.syncOperations.addHandler(Closer(), position: .first)
    }
    evicted?.close(promise: nil)
    channel.closeFuture.whenComplete { _ in self.channels.withLock { $0[ObjectIdentifier(channel)] = nil } }
    let pipeline = channel.pipeline.syncOperations
    try pipeline.addHandler(PaceCheck(refused), position: .first)
    let decoders: [(any ChannelHandler)?] = [
      try? pipeline.handler(type: NIOHTTP2Handler.self), try? pipeline.handler(type: NIOSSLServerHandler.self),
    ]
    if let last = decoders.compactMap(\.self).first {
      try pipeline.addHandler(errorCounter(), position: .after(last))
    }
  }

  func keep(_ channel: any Channel) { channels.withLock { $0[ObjectIdentifier(channel)]?.since = nil } }

  func errorCounter() -> some RemovableChannelHandler { ErrorCounter(refused) }

  func closeAll() {
    for channel in channels.withLock({ $0.values.map(\.channel) }) { channel.close(promise: nil) }
  }
}

private final class Closer: ChannelInboundHandler {
  typealias InboundIn = NIOAny

  func channelActive(context: ChannelHandlerContext) {
    context.fireChannelActive()
    context.close(promise: nil)
  }
}

private final class PaceCheck: ChannelDuplexHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundIn = NIOAny

  private static let interval = TimeAmount.seconds(5)
  /// Longer than the longest deadline of a call.
  private static let idleIntervals = 14

  private let refused: (StaticText) -> Void
  private var timer: Scheduled<Void>?
  private var hasRead = false
  private var reads = 0
  private var bytes = 0
  private var intervalsWithoutWrite = 0

  init(_ refused: @escaping (StaticText) -> Void) { self.refused = refused }

  func handlerAdded(context: ChannelHandlerContext) { schedule(context) }
  func handlerRemoved(context: ChannelHandlerContext) { timer.take()?.cancel() }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    (hasRead, reads, bytes) = (true, reads + 1, bytes + unwrapInboundIn(data).readableBytes)
    context.fireChannelRead(data)
  }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    intervalsWithoutWrite = 0
    context.write(data, promise: promise)
  }

  private func schedule(_ context: ChannelHandlerContext) {
    timer = context.eventLoop.assumeIsolated().scheduleTask(in: Self.interval) { [self] in
      intervalsWithoutWrite += 1
      // No HTTP/2 frame and no TLS record is shorter than nine bytes.
      let isSlow = reads >= 3 && bytes < reads * 9
      reads = 0
      bytes = 0
      guard isSlow || !hasRead || intervalsWithoutWrite > Self.idleIntervals else { return schedule(context) }
      refused(isSlow ? "too_slow" : "idle")
      context.close(promise: nil)
    }
  }
}

private final class ErrorCounter: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = NIOAny

  /// nil after the first error.
  private var refused: ((StaticText) -> Void)?

  init(_ refused: @escaping (StaticText) -> Void) { self.refused = refused }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    switch error {
    case NIOSSLError.handshakeFailed: refused.take()?("tls_handshake")
    case HTTPParserError.invalidEOFState, is NIOHTTP2Errors.StreamClosed, is NIOHTTP2Errors.StreamError: break
    case is HTTPParserError, is any NIOHTTP2Error: refused.take()?("malformed")
    default: break
    }
    context.fireErrorCaught(error)
    // The server answers 400, but would go on reading.
    guard error is HTTPParserError else { return }
    context.eventLoop.scheduleTask(in: .milliseconds(100)) { [channel = context.channel] in
      channel.close(promise: nil)
    }
  }
}
#endif
