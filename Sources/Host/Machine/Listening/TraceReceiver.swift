import FaultlineEngine
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineSockets
import FaultlineSystem

/// An OTLP/HTTP receiver that runs on the node, like a collector agent. Stores spans and discards metrics and logs.
final class TraceReceiver: HostTask {
  private static let port: UInt16 = 4_318
  /// The environment variables that configure OpenTelemetry SDKs. They shorten the export delay, because by default
  /// the SDKs buffer spans for five seconds and would lose them in a crash.
  static let environment = [
    "OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(port)", "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
    "OTEL_BSP_SCHEDULE_DELAY": "200",
  ]

  private var listener: Int?
  private var connections: [HTTPConnection] = []
  var deadline: Instant { listener == nil ? .zero : .never }

  /// Returns the `traceparent` header value for an operation (W3C Trace Context, section 3.2).
  static func context(of request: RequestID) -> String {
    let number = String(request.rawValue, radix: 16)
    return "00-\(ExportedTelemetry.operationTrace)\(String(repeating: "0", count: 16 - number.count))\(number)"
      + "-\(ExportedTelemetry.operationTrace)-01"
  }

  func advance(on host: MachineHost) throws -> Bool {
    let socket =
      try listener ?? host.network.stack.openListener(at: SocketAddress(ip: SocketAddress.any, port: Self.port))
    listener = socket
    while let (new, _) = try? host.network.stack.accept(socket) { connections.append(HTTPConnection(new)) }
    for index in connections.indices.reversed() {
      while let request = connections[index].exchange(on: &host.network.stack) {
        respond(request, over: &connections[index], on: host)
      }
      if connections[index].isAtEnd { host.network.stack.close(connections.remove(at: index).socket) }
    }
    return true
  }

  private func respond(
    _ request: HTTPConnection.Message, over connection: inout HTTPConnection, on host: MachineHost
  ) {
    let isJSON = request.headers["content-type"]?.hasPrefix("application/json") ?? false
    var status = "200 OK"
    if request.start.hasPrefix("POST /v1/traces") {
      // Normalize both encodings to the same JSON, dropping unknown fields.
      let bytes =
        isJSON
        ? Value(line: String(decoding: request.body, as: UTF8.self)).map(OTLPMessage.traces.encode) : request.body
      if let decoded = bytes.flatMap({ OTLPMessage.traces.decode($0[...]) }) {
        host.stepObservations.spans += decoded["resourceSpans"]?.elements ?? []
      } else {
        status = "400 Bad Request"
      }
    } else if !request.start.hasPrefix("POST /v1/") {
      status = "404 Not Found"
    }
    if status != "200 OK" {
      host.stepObservations.parseErrors.append(
        "sent '\(request.start.prefix(80))' to its trace receiver; expected OTLP/HTTP in protobuf or JSON")
    }
    let (type, body) = isJSON ? ("application/json", "{}") : ("application/x-protobuf", "")
    connection.send("HTTP/1.1 \(status)", ["Content-Type: \(type)", "Content-Length: \(body.count)"], body: body)
  }

  func end(on host: MachineHost) {
    for socket in connections.map(\.socket) + (listener.map { [$0] } ?? []) { host.network.stack.close(socket) }
  }
}
