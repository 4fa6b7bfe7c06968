#if Live
import AsyncHTTPClient
import FaultlineCompression
import FaultlineLiveProtocol
import FaultlineObservability
import Foundation
import GRPCCore
import NIOCore
import SwiftProtobuf
import Synchronization

/// An OTLP transport. The raw values match `OTEL_EXPORTER_OTLP_PROTOCOL`.
package enum OTLPProtocol: String, CaseIterable, Sendable {
  case protobuf = "http/protobuf"
  case json = "http/json"
  case grpc

  /// The function that sends one export request. It blocks, so it must not run on the Swift concurrency thread
  /// pool.
  package var transport: OTLPExporter.Transport {
    let channel = GRPCChannel()
    return { json, signal, exporter in
      let body = self == .json ? json : try Self.protobuf(json, signal)
      return try blocking {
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
    request.headers = [
      "content-type": self == .json ? "application/json" : "application/x-protobuf", "user-agent": "faultline",
    ]
    request.headers.add(name: "content-encoding", value: "gzip")
    for (name, value) in exporter.headers { request.headers.replaceOrAdd(name: name, value: value) }
    do {
      let response = try await Self.client.execute(request, timeout: .nanoseconds(exporter.timeout.count))
      let status = Int(response.status.code)
      let responseBody = try await response.body.collect(upTo: 4 << 20)
      if self == .protobuf, (200..<300).contains(status) { return Self.receipt(Array(buffer: responseBody)) }
      let text = String(decoding: responseBody.readableBytesView.filter { $0 >= 32 }, as: UTF8.self)
      return OTLPExporter.read(status: status, retryAfter: response.headers["retry-after"].first, text)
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
        return receipt(try await connect(exporter).call(method, body, timeout: exporter.timeout, compresses: true))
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

  private static func receipt(_ responseBody: [UInt8]) -> OTLPExporter.Attempt {
    guard let partial = try? Otlp_Response(serializedBytes: responseBody).partialSuccess else {
      return .failed("the response is not protobuf; expected an OTLP response", isTemporary: false)
    }
    return .accepted(.init(rejected: Int(partial.rejected), message: partial.errorMessage))
  }

  /// Converts OTLP/JSON to binary protobuf. OTLP/JSON encodes IDs in hexadecimal, whereas protobuf JSON uses
  /// base64.
  private static func protobuf(_ json: [UInt8], _ signal: OTLPFile.Signal) throws -> [UInt8] {
    var parts = json.split(separator: UInt8(ascii: "\""), omittingEmptySubsequences: false)
    let keys = ["traceId", "spanId", "parentSpanId"].map { ArraySlice($0.utf8) }
    for index in parts.indices.dropFirst(2)
    where parts[index - 1].elementsEqual(":".utf8) && keys.contains(parts[index - 2]) {
      let id = UInt128(String(decoding: parts[index], as: UTF8.self), radix: 16) ?? 0
      parts[index] = withUnsafeBytes(of: id.bigEndian) {
        ArraySlice(Data($0.suffix(parts[index].count / 2)).base64EncodedData())
      }
    }
    let type: any Message.Type = signal == .traces ? Otlp_TraceRequest.self : Otlp_MetricsRequest.self
    do {
      return try type.init(jsonUTF8Bytes: Array(parts.joined(separator: [UInt8(ascii: "\"")]))).serializedBytes()
    } catch {
      throw ObservabilityError.badInput(
        "the \(signal.rawValue) are not in the OTLP/JSON format that runs write (\(error))")
    }
  }
}
#endif
