import FaultlineConfiguration
import Foundation

/// Reads a column of times, which are dates or numbers in any unit.
package enum TimeColumn {
  private static let units: [(names: [String], perSecond: Double)] = [
    (["ns", "nanos", "nanoseconds"], 1e9), (["us", "µs", "μs", "micros", "microseconds"], 1e6),
    (["ms", "millis", "milliseconds"], 1e3), (["s", "sec", "secs", "second", "seconds"], 1),
    (["min", "mins", "minute", "minutes"], 1 / 60), (["h", "hour", "hours"], 1 / 3_600),
  ]
  /// The words that mark a column of times.
  package static let names: [String] =
    ["t", "ts", "time", "timestamp", "date", "datetime", "epoch", "elapsed", "offset"] + units.flatMap(\.names)
  /// A Unix time below this many seconds is before the year 5138, and in the next smaller unit, after 1973.
  private static let maxUnixTime: Double = 1e11
  /// The years 2000 to 2099, in the days that spreadsheets count.
  private static let serialDates: Range<Double> = 36_526..<73_051

  private static let dateStyles: [Date.ISO8601FormatStyle] = {
    let day = Date.ISO8601FormatStyle().year().month().day()
    let times = [false, true].map { day.time(includingFractionalSeconds: $0) }
    return times + times.map { $0.timeZone(separator: .colon) } + [day]
  }()

  /// Parses an ISO 8601 date, in UTC unless it has an offset. It may have slashes, and a space instead of the `T`.
  private static func date(_ cell: String) -> Date? {
    var text = cell.replacingOccurrences(of: " ", with: "T").replacingOccurrences(of: "/", with: "-")
    if text.utf8.count == "2026-04-10T12:30".utf8.count { text += ":00" }
    guard text.utf8.firstIndex(of: UInt8(ascii: "-")) == text.utf8.dropFirst(4).startIndex else { return nil }
    for style in dateStyles {
      let match = try? style.consuming(text, startingAt: text.startIndex, in: text.startIndex..<text.endIndex)
      if let match, match.upperBound == text.endIndex { return match.output }
    }
    return nil
  }

  /// Whether a cell may be a date or a time of day, even in a format that cannot be read.
  package static func looksLikeDate(_ cell: String) -> Bool {
    guard cell.first?.isNumber == true, !DataTable.isNumber(cell), !cell.contains(where: ",;|\t".contains) else {
      return false
    }
    return cell.contains(":") || cell.count(where: "-./".contains) >= 2
  }

  /// How many of the unit that the header names make a second; nil if it names none.
  package static func unit(of column: Int, in table: DataTable) -> Double? {
    units.first { table.isColumn(column, namedAnyOf: $0.names) }?.perSecond
  }

  /// Returns the seconds from the first row to each row.
  package static func seconds(in column: Int, of table: DataTable, _ data: DataText) throws(ScenarioError)
    -> [Double]
  {
    guard let first = table.rows.first else { return [] }
    guard !looksLikeDate(first[column]) else {
      let dates = try table.rows.map { row throws(ScenarioError) in
        if let date = date(row[column]) { return date }
        throw data.error(
          line: row.line, "found \(quoted(row[column])); expected a date such as 2026-04-10 12:30:00")
      }
      return dates.map { $0.timeIntervalSince(dates[0]) }
    }

    let times = try table.numbers(in: column, 0...1e19, "a time in seconds")
    let named = unit(of: column, in: table)
    if named == nil, times.count > 1, serialDates.contains(times[0]), times[1] - times[0] < 1 {
      throw data.error(
        line: first.line,
        "found the time \(first[column]), which may be a spreadsheet's day number; "
          + "format the column as dates, or name it 'seconds'")
    }
    let perSecond = named ?? [1, 1e3, 1e6].first { times[0] < maxUnixTime * $0 } ?? 1e9
    return times.map { ($0 - times[0]) / perSecond }
  }
}
