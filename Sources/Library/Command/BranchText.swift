import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineReports

/// Shows, for each moment of a run, how often the run fails if it continues from there with other random choices.
package enum BranchText {
  private static let width = 40

  package static func heading(futures: Int, isFailure: Bool) -> String {
    "Of \(HumanFormat.count(UInt64(futures), "future")) of each moment so many fail"
      + (isFailure ? ", █ as the run did, ▒ otherwise" : "") + ":\n\n"
  }

  /// `   12.5 s  ████▒          12 %  (7 % to 20 %)  12 of 100`
  package static func line(_ point: BranchPoint) -> String {
    let share = point.share
    let filled = Int((share.value * Double(width)).rounded())
    let alike = point.failures == 0 ? 0 : filled * point.sameFailures / point.failures
    let bar = String(repeating: "█", count: alike) + String(repeating: "▒", count: filled - alike)
    let time = HumanFormat.moment(point.at.nanoseconds)
    return TerminalText.right(time, 10) + "  " + TerminalText.left(bar, width)
      + "  \(HumanFormat.percent(share.value * 100))  (\(share.percentRange))  \(point.failures) of \(point.runs)\n"
  }

  package static func text(_ turn: BranchTurn) -> String {
    "\n\(turn.sentence) More moments with --at narrow that down, and --report lists what happened then.\n"
  }

  package static func json(_ point: BranchPoint) -> [UInt8] {
    JSONText.document { json in
      json.member("at_ns", point.at.nanoseconds)
      json.member("events", point.events)
      json.member("runs", point.runs)
      json.member("failures", point.failures)
      json.member("same_failures", point.sameFailures)
      json.member("low", encoding: point.share.low ?? 0)
      json.member("high", encoding: point.share.high ?? 1)
    }
  }
}
