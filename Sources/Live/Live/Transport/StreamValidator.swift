#if Live
import GRPCNIOTransportHTTP2Posix
import NIOCore
import NIOHPACK
import NIOHTTP2

/// Sanitizes a call's headers before they reach the gRPC library, which traps on a negative timeout. Gives each
/// call a valid timeout, which also limits how long the request may take to arrive.
final class StreamValidator: ChannelInboundHandler {
  typealias InboundIn = HTTP2Frame.FramePayload
  typealias InboundOut = HTTP2Frame.FramePayload

  /// The length in seconds of each `grpc-timeout` unit.
  private static let units: [Character: Double] = ["H": 3_600, "M": 60, "S": 1, "m": 1e-3, "u": 1e-6, "n": 1e-9]

  private let isLongLived: (_ path: String?) -> Bool
  private let inspect: (inout HPACKHeaders, _ connection: any Channel) -> Void

  /// Creates a handler that passes the sanitized headers to `inspect`.
  ///
  /// - Parameter isLongLived: returns true for the path of a method that has no timeout.
  init(isLongLived: @escaping (String?) -> Bool, inspect: @escaping (inout HPACKHeaders, any Channel) -> Void) {
    self.isLongLived = isLongLived
    self.inspect = inspect
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard case .headers(var frame) = unwrapInboundIn(data) else { return context.fireChannelRead(data) }
    let text = frame.headers.first(name: "grpc-timeout") ?? ""
    let seconds = UInt32(text.dropLast()).flatMap { count in
      text.last.flatMap { Self.units[$0] }.map { $0 * Double(count) }
    }
    frame.headers.remove(name: "grpc-timeout")
    if !isLongLived(frame.headers.first(name: ":path")) {
      frame.headers.add(name: "grpc-timeout", value: "\(max(1, Int(min(seconds ?? 5, 60) * 1e6)))u")
    }
    inspect(&frame.headers, context.channel.parent ?? context.channel)
    context.fireChannelRead(wrapInboundOut(.headers(frame)))
  }
}

extension Address {
  /// Resolves the host into an address that a gRPC server can listen on.
  func resolved() throws -> GRPCNIOTransportCore.SocketAddress {
    let host = try NIOCore.SocketAddress.makeAddressResolvingHost(host, port: port).ipAddress ?? host
    return host.contains(":") ? .ipv6(host: host, port: port) : .ipv4(host: host, port: port)
  }
}
#endif
