#if Live
import FaultlineLiveHost
import FaultlineObservability
import FaultlinePrimitives
import FaultlineReports
import FaultlineTelemetry

/// Sends a node's spans every second, and its metrics every ten. The node does not depend on the receiver.
struct NodeExporter {
  private let task: Task<Void, Never>

  /// - Returns: nil if the node has no receiver.
  init?(_ node: LiveNode) throws {
    guard let endpoint = node.config.otlp else { return nil }
    var exporter = OTLPExporter(endpoint: endpoint, transport: node.config.otlpProtocol.transport) { false }
    (exporter.headers, exporter.timeout, exporter.retriesFor) = (
      try OTelEnvironment().headers(), .seconds(2), .seconds(1)
    )
    task = Task { [exporter] in
      var failing: Set<OTLPFile.Signal> = []
      /// - Returns: the number of items that the receiver has rejected; nil if it did not get them.
      func send(_ json: [UInt8], _ signal: OTLPFile.Signal) async -> Int? {
        do {
          let receipt = try await onThread { try exporter.send(json, signal) { _ in } }
          failing.remove(signal)
          return receipt.rejected
        } catch {
          if failing.insert(signal).inserted { log("export_failed", ["reason": "\(error)"]) }
          return nil
        }
      }
      for round in 0... {
        let isLast = (try? await Task.sleep(for: .seconds(1))) == nil
        let traces = node.telemetry.collect()
        var unsent = traces.spans.count
        var rejected = 0
        for line in OTLPTrace.lines(await node.source(traces)).split(separator: UInt8(ascii: "\n")) {
          guard let count = await send(Array(line), .traces) else { break }
          (unsent, rejected) = (max(0, unsent - TelemetrySource.itemsPerLine), rejected + min(count, unsent))
        }
        node.telemetry.add(SeriesKey(.spansDropped), unsent + rejected)
        if isLast || round % 10 == 0 {
          _ = await send(Self.merged(OTLPMetrics.lines(await node.source())), .metrics)
        }
        if isLast { return }
      }
    }
  }

  /// Sends what is left.
  func finish() async {
    task.cancel()
    await task.value
  }

  /// Each line is a request with one series.
  private static func merged(_ lines: [UInt8]) -> [UInt8] {
    let opening = OTLPFile.Signal.metrics.opening
    let series = lines.split(separator: UInt8(ascii: "\n")).map { $0.dropFirst(opening.count).dropLast(2) }
    return opening + series.joined(separator: ",".utf8) + "]}".utf8
  }
}
#endif
