import FaultlineConfiguration
import FaultlinePrimitives
import Foundation

/// Parses and formats `clocks.start`, which is stored as an offset from 2000-01-01.
enum StartDate {
  private static let year2000 = Date(timeIntervalSince1970: 946_684_800)

  static func read(_ field: Field) throws(ScenarioError) -> Nanoseconds {
    let expected = "a date from 1980 to 2199, such as 2027-03-01 or 2027-03-01T12:00:00Z"
    let given = try field.text(expected)
    let whole = given.contains("T") ? given : given + "T00:00:00Z"
    // The parser accepts 30 February, which the comparison rejects.
    guard ("1980"..<"2200").contains(whole), let date = try? Date.ISO8601FormatStyle().parse(whole),
      Date.ISO8601FormatStyle().format(date) == whole
    else { throw field.mismatch(expected: expected) }
    return .seconds(Int64(date.timeIntervalSince(year2000)))
  }

  static func text(_ start: Nanoseconds) -> String {
    Date.ISO8601FormatStyle().format(year2000 + Double(start.count / 1_000_000_000))
  }
}
