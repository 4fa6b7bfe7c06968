#if Live
import AsyncHTTPClient
import FaultlineCompression
import FaultlineObservability
import Foundation
import GRPCCore
import NIOCore
import Synchronization

/// An OTLP transport. The raw values match `OTEL_EXPORTER_OTLP_PROTOCOL`.
package enum OTLPProtocol: String, CaseIterable, Sendable {
  case protobuf = "http/protobuf"
  case json = "http/json"
  case grpc

  /// Makes an exporter use this protocol. It then blocks, so it must not run on the Swift concurrency thread pool.
  package func configure(_ exporter: inout OTLPExporter) {
    let channel = GRPCChannel()
    exporter.usesProtobuf = self != .json
    exporter.transport = { body, signal, exporter in
      try blocking {
        self == .grpc ? await channel.export(body, signal, exporter) : await post(body, signal, exporter)
      }
    }
  }

  private func post(_ body: [UInt8], _ signal: OTLPFile.Signal, _ exporter: OTLPExporter) async
    -> OTLPExporter.Attempt
  {
    var request = HTTPClientRequest(url: "\(exporter.endpoint)/v1/\(signal.rawValue)")
    request.method = .POST
    request.body = .bytes(ByteBuffer(bytes: Gzip.compressed(body)))
    request.headers = ["content-type": exporter.contentType, "user-agent": "faultline"]
    request.headers.add(name: "content-encoding", value: "gzip")
    for (name, value) in exporter.headers { request.headers.replaceOrAdd(name: name, value: value) }
    do {
      let response = try await Self.client.execute(request, timeout: .nanoseconds(exporter.timeout.count))
      let status = Int(response.status.code)
      let responseBody = try await response.body.collect(upTo: 4 << 20)
      // An error response may be protobuf, whose control characters must not reach the terminal.
      let bytes = Array(responseBody.readableBytesView).filter { (200..<300).contains(status) || $0 >= 32 }
      return exporter.read(status: status, retryAfter: response.headers["retry-after"].first, bytes)
    } catch {
      return .failed(LiveError(error).message, isTemporary: true)
    }
  }

  private static let client = {
    var config = HTTPClient.Configuration(redirectConfiguration: .disallow, timeout: .init(read: .seconds(60)))
    config.connectionPool.retryConnectionEstablishment = false
    return HTTPClient(configuration: config)
  }()

  private final class GRPCChannel: Sendable {
    /// The gRPC status codes for which an export is retried. Source: OTLP 1.x, "OTLP/gRPC Response", "Failures".
    private static let retryable: [RPCError.Code] = [
      .cancelled, .deadlineExceeded, .aborted, .outOfRange, .unavailable, .dataLoss,
    ]

    private let connection = Mutex<GRPCConnection?>(nil)

    func export(_ body: [UInt8], _ signal: OTLPFile.Signal, _ exporter: OTLPExporter) async -> OTLPExporter.Attempt
    {
      let service = signal == .traces ? "trace.v1.TraceService" : "metrics.v1.MetricsService"
      let method = MethodDescriptor(
        fullyQualifiedService: "opentelemetry.proto.collector.\(service)", method: "Export")
      do {
        return OTLPExporter.read(
          protobuf: try await connect(exporter).call(
            method, body, timeout: exporter.timeout, compresses: true)
        )
      } catch {
        connection.withLock { $0.take() }?.close()
        return .failed(
          LiveError(error).message,
          isTemporary: (error as? RPCError).map { Self.retryable.contains($0.code) } ?? false)
      }
    }

    private func connect(_ exporter: OTLPExporter) throws -> GRPCConnection {
      if let open = connection.withLock({ $0 }) { return open }
      let url = URL(string: exporter.endpoint)
      var metadata = Metadata()
      for (name, value) in exporter.headers { metadata.replaceOrAddString(value, forKey: name.lowercased()) }
      let isSecure = url?.scheme == "https"
      let new = try GRPCConnection(
        to: Address(url?.host ?? "", url?.port ?? (isSecure ? 443 : 80)), isSecure ? .tls : .plaintext, metadata)
      connection.withLock { $0 = new }
      return new
    }
  }
}
#endif
