import FaultlineOutcomes

/// The data points of metrics files in time order. A file lists them series by series, but Prometheus rejects a request
/// that goes back in time for a resource, or that is an hour older than its newest sample.
struct MetricPoints {
  typealias Bytes = ArraySlice<UInt8>

  /// The parts of a resource with one metric, as `OTLPMetrics` writes it.
  struct Line {
    private static let pointStart: String = #"{"attributes":"#

    /// Everything up to the list of metrics, and from there up to the list of data points.
    let resource: Bytes, metric: Bytes
    let points: [(time: Int64, json: Bytes)]

    init?(_ line: Bytes) {
      guard let metrics = OTLPFile.ends(of: #""metrics":["#, in: line).first,
        let list = OTLPFile.ends(of: #""dataPoints":["#, in: line).first, metrics < list,
        line.suffix(metricEnd.count + resourceEnd.count).elementsEqual(metricEnd + resourceEnd)
      else { return nil }
      resource = line[..<metrics]
      metric = line[metrics..<list]

      let all = line[list...].dropLast(metricEnd.count + resourceEnd.count)
      let starts = OTLPFile.ends(of: Self.pointStart, in: all).map { $0 - Self.pointStart.utf8.count }
      guard starts.first == list else { return nil }
      points = zip(starts, starts.dropFirst().map { $0 - 1 } + [all.endIndex]).map { start, end in
        (OTLPFile.times(in: all[start..<end], after: #""timeUnixNano":""#).first?.value ?? 0, all[start..<end])
      }
    }
  }

  private static let metricEnd: [UInt8] = Array("]}}".utf8)
  private static let resourceEnd: [UInt8] = Array("]}]}".utf8)

  private let lines: [Line]
  /// For each line, the first line with the same resource.
  private let resources: [Int]

  /// - Precondition: each line is valid.
  init(_ resources: [Bytes]) {
    lines = resources.compactMap(Line.init)
    precondition(lines.count == resources.count, "the lines were checked when they were read")
    let firsts = Dictionary(zip(lines.map(\.resource), lines.indices)) { first, _ in first }
    self.resources = lines.map { firsts[$0.resource] ?? 0 }
  }

  /// Calls `send` with the resources of each batch, and the number of its data points.
  func forEachBatch(size: Int, _ send: ([Bytes], Int) throws -> Void) rethrows {
    let points = lines.indices.flatMap { line in
      lines[line].points.map { (line: line, time: $0.time, json: $0.json) }
    }
    let ordered = points.grouped(by: \.time).sorted { $0.key < $1.key }.flatMap(\.elements)
    for start in stride(from: 0, to: ordered.count, by: size) {
      let batch = ordered[start...].prefix(size)
      let parts = batch.grouped(by: \.line).grouped { resources[$0.key] }.map { resource, series in
        let metrics = series.map { line, points in
          lines[line].metric + points.map(\.json).joined(separator: ",".utf8) + Self.metricEnd
        }
        return lines[resource].resource + metrics.joined(separator: ",".utf8) + Self.resourceEnd
      }
      try send(parts, batch.count)
    }
  }
}
