#if Live
import FaultlineEngine
import FaultlinePrimitives
import NIOCore
import NIOPosix

/// A proxied TCP connection whose bytes are delayed, held or dropped as directed by the control simulation.
///
/// A node's connection carries its messages one way and acknowledgments the other way. Acknowledgments are only
/// delayed, so a one-way partition leaves the other direction working, as in a simulation. A client's connection
/// carries messages in both directions, each subject to its own link.
///
/// Must only be used on the cluster's event loop.
final class ProxyConnection: @unchecked Sendable {
  private struct Side {
    let host: NodeID
    var channel: (any Channel)?
    /// The bytes received from this side that are buffered while a fault suspends delivery on the link.
    var held: [ByteBuffer] = []
    /// The delivery time of the bytes most recently forwarded from this side.
    var lastArrival = Instant.zero
  }

  private let cluster: ControlledCluster
  private let target: SocketAddress
  private let isClient: Bool
  /// The two ends of the connection: the initiator, then the target node.
  private var sides: [Side]
  /// The connection to the target node, opened when the first bytes are delivered.
  private var upstream: EventLoopFuture<any Channel>?
  /// True if bytes were dropped or either side closed the connection.
  private var isBroken = false

  init(_ channel: any Channel, from: NodeID, to: NodeID, at target: SocketAddress, _ cluster: ControlledCluster)
    throws
  {
    self.cluster = cluster
    self.target = target
    isClient = from.index >= cluster.control.plan.nodes
    sides = [Side(host: from, channel: channel), Side(host: to)]
    if let setup = cluster.control.connectionSetup(from: from, to: to) {
      sides[0].lastArrival = cluster.now + setup
    } else {
      isBroken = true
    }
    try channel.pipeline.syncOperations.addHandler(Handler(self, side: 0))
  }

  /// Forwards buffered bytes once their link resumes delivery. If the connection is broken, closes each side as
  /// soon as the link to that side is up.
  ///
  /// - Returns: true if either side is still open.
  func update() -> Bool {
    guard isBroken || !sides[0].held.isEmpty || !sides[1].held.isEmpty else { return true }
    for side in 0...1 {
      let link = cluster.control.condition(from: sides[side].host, to: sides[1 - side].host)
      guard !link.isHeld else { continue }
      for bytes in exchange(&sides[side].held, with: []) { forward(bytes, from: side) }
      if isBroken, !link.isCut, cluster.now > sides[side].lastArrival {
        sides[1 - side].channel?.close(promise: nil)
      }
    }
    return sides.contains { $0.channel != nil }
  }

  private func forward(_ bytes: ByteBuffer, from side: Int) {
    let from = sides[side].host
    let to = sides[1 - side].host
    let passage =
      side == 0 || isClient
      ? cluster.control.passage(of: bytes.readableBytes, from: from, to: to)
      : .arrives(cluster.now + cluster.control.condition(from: from, to: to).profile.latency.sample())
    switch passage {
    case .lost: isBroken = true
    case _ where isBroken: break
    case .arrives(let time) where sides[side].held.isEmpty:
      sides[side].lastArrival = max(sides[side].lastArrival, time)
      cluster.schedule(at: sides[side].lastArrival) { [self] in
        guard side == 0 else { return sides[0].channel?.writeAndFlush(bytes, promise: nil) ?? () }
        (upstream ?? connect()).whenSuccess { $0.writeAndFlush(bytes, promise: nil) }
      }
    case .held, .arrives: sides[side].held.append(bytes)
    }
  }

  private func connect() -> EventLoopFuture<any Channel> {
    let future = ClientBootstrap(group: cluster.loop).channelInitializer { [self] channel in
      sides[1].channel = channel
      return channel.eventLoop.makeCompletedFuture {
        try channel.pipeline.syncOperations.addHandler(Handler(self, side: 1))
      }
    }.connect(to: target)
    upstream = future
    return future
  }

  private final class Handler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let connection: ProxyConnection
    private let side: Int

    init(_ connection: ProxyConnection, side: Int) {
      self.connection = connection
      self.side = side
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      connection.cluster.advance()
      connection.forward(unwrapInboundIn(data), from: side)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
    func handlerRemoved(context: ChannelHandlerContext) {
      connection.isBroken = true
      connection.sides[side].channel = nil
    }
  }
}
#endif
