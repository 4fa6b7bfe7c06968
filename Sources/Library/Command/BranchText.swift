import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineText

/// Formats the output of `faultline branch`: the failure rate at each branch point.
package enum BranchText {
  private static let width = 40

  package static func heading(seedCount: Int, isFailure: Bool) -> String {
    "Failure rate over \(HumanFormat.count(UInt64(seedCount), "seed")) at each branch point"
      + (isFailure ? " (█ same failure, ▒ other failure)" : "") + ":\n\n"
  }

  /// Formats one branch point: `   12.5 s  ████▒          12 %  (7 % to 20 %)  12 of 100`.
  package static func line(_ point: BranchPoint) -> String {
    let share = point.share
    let filled = Int((share.value * Double(width)).rounded())
    let alike = point.failures == 0 ? 0 : filled * point.sameFailures / point.failures
    let bar = String(repeating: "█", count: alike) + String(repeating: "▒", count: filled - alike)
    let time = HumanFormat.moment(point.at.nanoseconds)
    return TerminalText.right(time, 10) + "  " + TerminalText.left(bar, width)
      + "  \(HumanFormat.percent(share.value * 100))  (\(share.percentRange))  \(point.failures) of \(point.runs)\n"
  }

  package static func text(_ criticalInterval: CriticalInterval) -> String {
    "\n\(criticalInterval.sentence) Use --at to narrow the interval, and --report to list its events.\n"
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
