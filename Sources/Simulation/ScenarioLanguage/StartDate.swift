import FaultlineConfiguration
import FaultlinePrimitives
import Foundation

/// Parses and formats `clocks.start`, which is stored as an offset from 2000-01-01.
package enum StartDate {
  /// The default for real programs, whose certificates must be valid. It is fixed, so that a command gives the same
  /// digest tomorrow. Each release moves it.
  package static let recent = offset(of: (try? Date("2027-01-01T00:00:00Z", strategy: .iso8601))!)
  private static let year2000 = Date(timeIntervalSince1970: 946_684_800)

  static func read(_ field: Field) throws(ScenarioError) -> Nanoseconds {
    let expected = "a date from 1980 to 2199, such as 2027-03-01 or 2027-03-01T12:00:00Z"
    let given = try field.text(expected)
    let whole = given.contains("T") ? given : given + "T00:00:00Z"
    // The parser accepts 30 February, which the comparison rejects.
    guard ("1980"..<"2200").contains(whole), let date = try? Date.ISO8601FormatStyle().parse(whole),
      Date.ISO8601FormatStyle().format(date) == whole
    else { throw field.mismatch(expected: expected) }
    return offset(of: date)
  }

  private static func offset(of date: Date) -> Nanoseconds { .seconds(Int64(date.timeIntervalSince(year2000))) }

  package static func text(_ start: Nanoseconds) -> String {
    Date.ISO8601FormatStyle().format(year2000 + Double(start.count / 1_000_000_000))
  }
}
