import FaultlineConfiguration
import FaultlineDataFiles
import FaultlinePrimitives

/// Recorded traffic, read from a file in one of two formats.
///
/// A row has a time and a request rate. If there is only one column of numbers, it has the seconds since the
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
  /// The words that mark the column of rates.
  private static let rateNames = ["rate", "rps", "qps", "tps", "req", "reqs", "requests", "per", "value", "load"]

  private(set) var file: DataFile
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
    var table = try DataTable(data, usableCells: Self.usableCells)
    table.beginAtData(usableCells: Self.usableCells)
    let (time, rate) = try Self.columns(of: table, data)
    if let rate { try readRates(table, time, rate, data) } else { try readIntervals(table, time, data) }
    file = data.file(noting: table.notes(using: [time] + [rate].compactMap(\.self)))
    peak = rows.map(\.rate).max() ?? 0
    guard peak > 0 else {
      throw data.error(line: 1, "found no requests; expected lines with seconds and a rate, or inter-arrival times")
    }
  }

  private static func isUsable(_ cell: String) -> Bool {
    DataTable.isNumber(cell) || TimeColumn.looksLikeDate(cell)
  }
  private static func usableCells(_ cells: [String]) -> Int { min(cells.count(where: isUsable), 2) }

  /// Finds the columns of the times and of the rates. A trace of inter-arrival times has no rates.
  private static func columns(of table: DataTable, _ data: DataText) throws(ScenarioError) -> (
    time: Int, rate: Int?
  ) {
    let sample = table.rows.prefix(2)
    let width = (table.header + sample).map(\.cells.count).max() ?? 0
    func isDate(_ column: Int) -> Bool { sample.contains { TimeColumn.looksLikeDate($0[column]) } }
    func isRate(_ column: Int) -> Bool { table.isColumn(column, namedAnyOf: rateNames) && !isDate(column) }
    func isTime(_ column: Int) -> Bool {
      isDate(column) || table.isColumn(column, namedAnyOf: TimeColumn.names) && !isRate(column)
    }
    var columns = (0..<width).filter { column in sample.contains { isUsable($0[column]) } }
    // A column that has a name but no values must give an error, so that rates do not pass for intervals.
    if columns.count < 2 { columns = (0..<width).filter { columns.contains($0) || isRate($0) || isTime($0) } }
    let line = table.header.last?.line ?? table.rows.first?.line ?? 1

    if columns.count > 2 {
      let (times, rates) = (columns.filter(isTime), columns.filter(isRate))
      guard let time = times.first, rates.count == 1 else {
        throw data.error(line: line, "found \(columns.count) columns of numbers; name one 'time' and one 'rate'")
      }
      return (time, rates[0])
    }
    guard columns.count == 2 else {
      let only = columns.first ?? 0
      guard isDate(only) || table.isColumn(only, namedAnyOf: ["rate", "rps", "qps", "timestamp"]) else {
        // Without a header, a second cell is a rate that is not a number.
        return (only, table.header.isEmpty && width > 1 ? (only + 1) % width : nil)
      }
      throw data.error(line: line, "found one column; expected times and rates, or inter-arrival times")
    }
    let (first, second) = (columns[0], columns[1])
    let isReversed = !isTime(first) && isTime(second) && (isRate(first) || isDate(second))
    return isReversed ? (second, first) : (first, second)
  }

  private mutating func readRates(_ table: DataTable, _ time: Int, _ rate: Int, _ data: DataText)
    throws(ScenarioError)
  {
    let seconds = try TimeColumn.seconds(in: time, of: table, data)
    let rates = try table.numbers(in: rate, 0...Self.maxRate, "requests per second, 0 or more, and at most 1e15")
    for (index, row) in table.rows.enumerated().dropFirst() where seconds[index] <= seconds[index - 1] {
      throw data.error(
        line: row.line, "found the time \(row[time]); expected a time later than the previous line's")
    }
    let isPerUnit = table.isColumn(rate, namedAnyOf: ["per"]) || table.header.contains { $0[rate].contains("/") }
    let scale = isPerUnit ? TimeColumn.unit(of: rate, in: table) ?? 1 : 1
    rows = zip(seconds, rates).map { Row(second: $0, rate: min($1 * scale, Self.maxRate)) }
  }

  private mutating func readIntervals(_ table: DataTable, _ column: Int, _ data: DataText) throws(ScenarioError) {
    let expected = "the seconds since the previous request, 0 or more, and at most 1e9 in total"
    // The file may be a trace of rates whose first rates are missing.
    if let row = table.rows.first(where: { $0.cells.count > 1 && Self.usableCells($0.cells) > 1 }) {
      throw data.error(line: row.line, "found a second number; expected only one, as in the first rows")
    }
    let perSecond = TimeColumn.unit(of: column, in: table) ?? 1
    var total = 0.0
    for (row, interval) in zip(table.rows, try table.numbers(in: column, 0...Self.maxSeconds, expected)) {
      total += interval / perSecond
      guard total <= Self.maxSeconds else {
        throw data.error(line: row.line, "found \(quoted(row[column])); expected \(expected)")
      }
      arrivals.append(Instant(nanoseconds: Int64((total * 1e9).rounded())))
    }
    guard let end = arrivals.last, end > .zero else {
      throw data.error(
        line: table.rows.last?.line ?? 1, "the trace lasts no time; expected a positive inter-arrival time")
    }
    let windows = min(max(arrivals.count / Self.requestsPerWindow, 1), Self.maxWindows)
    let width = total / Double(windows)
    var counts = [Double](repeating: 0, count: windows)
    for arrival in arrivals { counts[min(Int((arrival - .zero).seconds / width), windows - 1)] += 1 }
    rows = (counts + [0]).enumerated().map { Row(second: Double($0) * width, rate: min($1 / width, Self.maxRate)) }
  }
}
