#if Live
import FaultlineLiveHost
import FaultlineObservability
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineTelemetry
import FaultlineText

/// Exports a node's spans every second and its metrics every 10 s. Export failures do not affect the node.
struct NodeExporter {
  private let task: Task<Void, Never>

  /// Starts exporting, or returns nil if no OTLP receiver is configured.
  init?(_ node: LiveNode) {
    guard let endpoint = node.config.otlp else { return nil }
    var exporter = OTLPExporter(endpoint: endpoint) { false }
    node.config.otlpProtocol.configure(&exporter)
    exporter.headers = OTelEnvironment { log("setting_ignored", ["reason": $0]) }.headers()
    exporter.timeout = .seconds(2)
    exporter.retryTimeout = .seconds(1)
    task = Task { [exporter] in
      var failing: Set<OTLPFile.Signal> = []
      /// Sends one export request, logging only the first of consecutive failures.
      ///
      /// - Returns: the number of items that the receiver rejected, or nil if the export failed.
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
        let source = await node.source(traces)
        for line in collected({ OTLPTrace.write(source, to: $0) }).split(separator: UInt8(ascii: "\n")) {
          guard let count = await send(Array(line), .traces) else { break }
          rejected += min(count, unsent)
          unsent = max(0, unsent - TelemetrySource.itemsPerLine)
        }
        node.telemetry.add(SeriesKey(.spansDropped), unsent + rejected)
        if isLast || round % 10 == 0 {
          let source = await node.source()
          _ = await send(Self.merged(collected { OTLPMetrics.write(source, to: $0) }), .metrics)
        }
        if isLast { return }
      }
    }
  }

  /// Flushes the remaining telemetry and stops the exporter.
  func finish() async {
    task.cancel()
    await task.value
  }

  /// Merges OTLP/JSON export requests into a single request. Each input line is a request for one metric series.
  private static func merged(_ lines: [UInt8]) -> [UInt8] {
    let opening = OTLPFile.Signal.metrics.opening
    let series = lines.split(separator: UInt8(ascii: "\n")).map { $0.dropFirst(opening.count).dropLast(2) }
    return opening + series.joined(separator: ",".utf8) + "]}".utf8
  }
}
#endif
