#if Live
import NIOCore
import NIOPosix
import FaultlinePrimitives
import FaultlineWorld

/// A TCP connection through the proxy of a link. Its bytes are delayed, held or lost as the controlling simulation decides.
///
/// A node's connection carries that node's messages, and acknowledgments back, which are only delayed. So a cut in one direction
/// leaves the other one working, as in a simulation. A client's connection carries messages both ways, each over its own link.
///
/// It is used on the event loop of its cluster only.
final class ProxyConnection: @unchecked Sendable {
  private struct Side {
    let host: NodeID
    var channel: (any Channel)?
    /// What this side has sent over a held link, and when the last of its other bytes arrive.
    var held: [ByteBuffer] = []
    var lastArrival = Instant.zero
  }

  private let cluster: ControlledCluster
  private let target: SocketAddress
  private let isClient: Bool
  /// The side that has connected, and the node.
  private var sides: [Side]
  /// The node is only contacted when the first bytes get through.
  private var upstream: EventLoopFuture<any Channel>?
  /// Bytes were lost, or one side has closed.
  private var isBroken = false

  init(_ channel: any Channel, from: NodeID, to: NodeID, at target: SocketAddress, _ cluster: ControlledCluster)
    throws
  {
    (self.cluster, self.target, isClient) = (cluster, target, from.index >= cluster.control.plan.nodes)
    sides = [Side(host: from, channel: channel), Side(host: to)]
    if let setup = cluster.control.connectionSetup(from: from, to: to) {
      sides[0].lastArrival = cluster.now + setup
    } else {
      isBroken = true
    }
    try channel.pipeline.syncOperations.addHandler(Handler(self, side: 0))
  }

  /// Releases held bytes, and lets each side learn of a broken connection when the link to it works.
  ///
  /// - Returns: whether a side is still open.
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

    init(_ connection: ProxyConnection, side: Int) { (self.connection, self.side) = (connection, side) }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      connection.cluster.advance()
      connection.forward(unwrapInboundIn(data), from: side)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
    func handlerRemoved(context: ChannelHandlerContext) {
      (connection.isBroken, connection.sides[side].channel) = (true, nil)
    }
  }
}
#endif
