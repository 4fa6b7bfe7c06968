import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineSystem

/// Recorded traffic, read from a file in one of two formats.
///
/// A line with two numbers has a time in seconds and a request rate. A line with one number has the seconds since the
/// previous request, as in the traces of the SWIM exemplar (Moreno, Schmerl and Garlan, SEAMS 2018).
struct TrafficTrace: Hashable, Sendable {
  /// The request rate changes to `rate` at `second`, which is measured from the start of the trace.
  struct Row: Hashable, Sendable {
    let second: Double
    let rate: Double
  }

  /// Inter-arrival times are averaged over windows with at least this many requests, so that the peak is not noise.
  private static let requestsPerWindow = 100
  private static let maxWindows = 500
  private static let maxSeconds = 1e9
  private static let maxRate = 1e15

  let file: DataFile
  private(set) var rows: [Row] = []
  /// The time of each request; empty for a trace of rates.
  private(set) var arrivals: [Instant] = []
  /// The highest rate, in requests per second. Always positive.
  private(set) var peak = 0.0

  /// The time of the last row, in seconds.
  var length: Double { rows.last?.second ?? 0 }

  /// Parses a trace. Throws the first error found, with its line number.
  init(_ data: DataText) throws(ScenarioError) {
    file = data.file
    var lines = data.rows[...]
    if lines.first?.cells.allSatisfy({ Double($0) == nil }) == true { lines.removeFirst() }
    if lines.first?.cells.count == 1 { try readIntervals(lines, data) } else { try readRates(lines, data) }
    peak = rows.map(\.rate).max() ?? 0
    guard peak > 0 else {
      throw data.error(line: 1, "found no requests; expected lines with seconds and a rate, or inter-arrival times")
    }
  }

  private mutating func readRates(_ lines: ArraySlice<DataText.Row>, _ data: DataText) throws(ScenarioError) {
    var origin: Double?
    for line in lines {
      guard line.cells.count == 2 else {
        throw data.error(
          line: line.line, "found \(line.cells.count) columns; expected seconds and requests per second")
      }
      let time = try data.number(line.cells[0], in: 0...1e15, line: line.line, "a time in seconds")
      let rate = try data.number(
        line.cells[1], in: 0...Self.maxRate, line: line.line, "requests per second, 0 or more, and at most 1e15")
      let second = time - (origin ?? time)
      guard rows.last.map({ $0.second < second }) ?? true else {
        throw data.error(
          line: line.line, "found the time \(line.cells[0]); expected a time later than the previous line's")
      }
      origin = origin ?? time
      rows.append(Row(second: second, rate: rate))
    }
  }

  private mutating func readIntervals(_ lines: ArraySlice<DataText.Row>, _ data: DataText) throws(ScenarioError) {
    var total = 0.0
    for line in lines {
      guard line.cells.count == 1 else {
        throw data.error(
          line: line.line,
          "found \(line.cells.count) columns; expected one inter-arrival time, as in the first line")
      }
      let expected = "the seconds since the previous request, 0 or more, and at most 1e9 in total"
      total += try data.number(line.cells[0], in: 0...max(Self.maxSeconds - total, 0), line: line.line, expected)
      arrivals.append(Instant(nanoseconds: Int64((total * 1e9).rounded())))
    }
    guard let end = arrivals.last, end > .zero else {
      throw data.error(
        line: lines.last?.line ?? 1, "the trace lasts no time; expected a positive inter-arrival time")
    }
    let windows = min(max(arrivals.count / Self.requestsPerWindow, 1), Self.maxWindows)
    let width = total / Double(windows)
    var counts = [Double](repeating: 0, count: windows)
    for arrival in arrivals { counts[min(Int((arrival - .zero).seconds / width), windows - 1)] += 1 }
    rows = (counts + [0]).enumerated().map { Row(second: Double($0) * width, rate: min($1 / width, Self.maxRate)) }
  }
}
