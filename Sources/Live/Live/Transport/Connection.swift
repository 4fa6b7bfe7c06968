#if Live
import GRPCCore
import FaultlinePrimitives
import SwiftProtobuf
import FaultlineTelemetry

/// A method of the API, with its names in both protocols.
struct Method: Sendable {
  let descriptor: MethodDescriptor
  let name, path: StaticText
  /// The names of its spans.
  let grpcName, httpName: StaticText

  init(_ name: StaticText, _ path: StaticText, service: String = "faultline.v1.KeyValue") {
    self.name = name
    self.path = path
    descriptor = MethodDescriptor(fullyQualifiedService: service, method: "\(name)")
    (grpcName, httpName) = (StaticText(keeping: "\(service)/\(name)"), StaticText(keeping: "POST \(path)"))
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
  /// Carries batches, for peers and for `LiveClient`.
  static let exchange = Method("Exchange", "/internal/exchange", service: "faultline.v1.Internal")
}

/// The way to one node, over any transport. It connects when it is first used.
protocol Connection: Sendable {
  typealias Producer = @Sendable (_ write: ([UInt8]) async throws -> Void) async throws -> Void

  func call<Response: Message>(_ method: Method, _ request: some Message, timeout: Nanoseconds) async throws
    -> Response

  /// Sends batches and receives the answers, until the connection fails or the task is canceled.
  ///
  /// - Parameter patience: how long a node may take to answer the requests of a client. It is nil for the batches of a peer,
  ///   which must arrive in order.
  func exchange(
    patience: Nanoseconds?, _ produce: @escaping Producer, receive: @escaping @Sendable ([UInt8]) throws -> Void
  ) async throws

  /// Ends all calls at once.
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
