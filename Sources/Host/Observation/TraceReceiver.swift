import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineSockets
import FaultlineSystem

/// An OTLP/HTTP receiver that runs on the node, like a collector agent. Stores spans and discards metrics and logs.
package final class TraceReceiver: HostTask {
  private static let port: UInt16 = 4_318
  /// The environment variables that configure OpenTelemetry SDKs. They shorten the export delay, because by default
  /// the SDKs buffer spans for five seconds and would lose them in a crash.
  package static let environment = [
    "OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(port)", "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
    "OTEL_BSP_SCHEDULE_DELAY": "200",
  ]

  private let server = HTTPServer(ip: SocketAddress.any, port: port)
  private let observations: HostObservations
  package var deadline: Instant { server.deadline }

  package init(_ observations: HostObservations) { self.observations = observations }

  /// Returns the `traceparent` header value for an operation (W3C Trace Context, section 3.2).
  package static func context(of request: RequestID) -> String {
    let number = String(request.rawValue, radix: 16)
    return "00-\(ExportedTelemetry.operationTrace)\(String(repeating: "0", count: 16 - number.count))\(number)"
      + "-\(ExportedTelemetry.operationTrace)-01"
  }

  package func advance(on host: HostContext) throws -> Bool {
    try server.poll(on: host) { respond(to: $0, on: host) }
    return true
  }

  private func respond(to exchange: HTTPExchange, on host: HostContext) {
    let request = exchange.request
    let isJSON = request.token("content-type").hasPrefix("application/json")
    var status = HTTPExchange.Status.ok
    if request.start.hasPrefix("POST /v1/traces") {
      // Normalize both encodings to the same JSON, dropping unknown fields.
      let bytes =
        isJSON
        ? Value(line: exchange.text).map(OTLPMessage.traces.encode) : request.body
      if let decoded = bytes.flatMap({ OTLPMessage.traces.decode($0[...]) }) {
        observations.spans += decoded["resourceSpans"]?.elements ?? []
      } else {
        status = .badRequest
      }
    } else if !request.start.hasPrefix("POST /v1/") {
      status = .notFound
    }
    if status != .ok {
      host.log.parseErrors.append(
        "sent '\(request.start.prefix(80))' to its trace receiver; expected OTLP/HTTP in protobuf or JSON")
    }
    let (type, body) = isJSON ? ("application/json", "{}") : ("application/x-protobuf", "")
    exchange.respond(status, body, type: type)
  }

  package func end(on host: HostContext) { server.close(on: host) }
}
