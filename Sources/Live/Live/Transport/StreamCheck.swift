#if Live
import GRPCNIOTransportHTTP2Posix
import NIOCore
import NIOHPACK
import NIOHTTP2

/// Sees the headers of a call before the gRPC library, which traps on a negative timeout. It gives each call a valid one, which also
/// limits how long its request may take to arrive.
final class StreamCheck: ChannelInboundHandler {
  typealias InboundIn = HTTP2Frame.FramePayload
  typealias InboundOut = HTTP2Frame.FramePayload

  /// Seconds by the units of `grpc-timeout`.
  private static let units: [Character: Double] = ["H": 3_600, "M": 60, "S": 1, "m": 1e-3, "u": 1e-6, "n": 1e-9]

  private let isEndless: (_ path: String?) -> Bool
  private let inspect: (inout HPACKHeaders, _ connection: any Channel) -> Void

  /// - Parameter isEndless: whether a method gets no timeout.
  init(isEndless: @escaping (String?) -> Bool, inspect: @escaping (inout HPACKHeaders, any Channel) -> Void) {
    self.isEndless = isEndless
    self.inspect = inspect
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard case .headers(var frame) = unwrapInboundIn(data) else { return context.fireChannelRead(data) }
    let text = frame.headers.first(name: "grpc-timeout") ?? ""
    let seconds = UInt32(text.dropLast()).flatMap { count in
      text.last.flatMap { Self.units[$0] }.map { $0 * Double(count) }
    }
    frame.headers.remove(name: "grpc-timeout")
    if !isEndless(frame.headers.first(name: ":path")) {
      frame.headers.add(name: "grpc-timeout", value: "\(max(1, Int(min(seconds ?? 5, 60) * 1e6)))u")
    }
    inspect(&frame.headers, context.channel.parent ?? context.channel)
    context.fireChannelRead(wrapInboundOut(.headers(frame)))
  }
}

extension Address {
  /// The address for a gRPC server to listen on.
  func resolved() throws -> GRPCNIOTransportCore.SocketAddress {
    let host = try NIOCore.SocketAddress.makeAddressResolvingHost(host, port: port).ipAddress ?? host
    return host.contains(":") ? .ipv6(host: host, port: port) : .ipv4(host: host, port: port)
  }
}
#endif
