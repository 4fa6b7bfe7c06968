#if Live
import FaultlinePrimitives
import FaultlineTelemetry
import GRPCCore
import SwiftProtobuf

/// An API method with its gRPC name and HTTP path.
struct Method: Sendable {
  let descriptor: MethodDescriptor
  let name, path: StaticText
  /// The span names for gRPC and HTTP calls.
  let grpcName, httpName: StaticText

  init(_ name: StaticText, _ path: StaticText, service: String = "faultline.v1.KeyValue") {
    self.name = name
    self.path = path
    descriptor = MethodDescriptor(fullyQualifiedService: service, method: "\(name)")
    grpcName = StaticText(keeping: "\(service)/\(name)")
    httpName = StaticText(keeping: "POST \(path)")
  }

  static let get = Method("Get", "/v1/get")
  static let put = Method("Put", "/v1/put")
  static let delete = Method("Delete", "/v1/delete")
  static let compareAndSet = Method("CompareAndSet", "/v1/cas")
  static let scan = Method("Scan", "/v1/scan")
  static let openSession = Method("OpenSession", "/v1/session")
  static let status = Method("Status", "/v1/status")
  static let membership = Method("ChangeMembership", "/v1/membership")
  static let transfer = Method("TransferLeadership", "/v1/transfer")
  /// The internal API method that carries message batches from peer nodes and from `LiveClient`.
  static let exchange = Method("Exchange", "/internal/exchange", service: "faultline.v1.Internal")
}

/// A connection to one node over any transport, established on first use.
protocol Connection: Sendable {
  typealias Producer = @Sendable (_ write: ([UInt8]) async throws -> Void) async throws -> Void

  func call<Response: Message>(_ method: Method, _ request: some Message, timeout: Nanoseconds) async throws
    -> Response

  /// Sends batches and receives responses until the connection fails or the task is canceled.
  ///
  /// - Parameter attemptTimeout: the response timeout for client requests, or nil for peer batches, which must be
  ///   delivered in order.
  func exchange(
    attemptTimeout: Nanoseconds?, _ produce: @escaping Producer,
    receive: @escaping @Sendable ([UInt8]) throws -> Void
  ) async throws

  /// Closes the connection and cancels all calls immediately.
  func close()
}

extension ClusterAccess {
  func connect(to node: NodeID, _ credentials: Credentials) throws -> any Connection {
    transport == .grpc
      ? try GRPCConnection(to: address(of: node), name: names[node.index], credentials)
      : HTTPConnection(to: address(of: node), name: names[node.index], credentials, usesHTTP2: transport == .http2)
  }
}
#endif
