import FaultlineEngine
import FaultlinePrimitives
import FaultlineText

/// A text report of a run in at most 40 lines, for terminals and CI logs.
package struct RunText {
  private let record: RunRecord
  private let story: RunStory

  package init(_ record: RunRecord) {
    self.record = record
    story = RunStory(record)
  }

  package var text: String {
    var lines = [story.headline]
    lines += story.explanations.map { "  \($0)" }
    lines += story.keyEvents.map { "  \(HumanFormat.moment($0.at)): \($0.text)" }
    lines += before
    lines += record.summary.incidents.prefix(4).map { "  ✚ \($0.sentence)" }
    lines += record.omissions.prefix(3).map { "  ? \($0)" }
    if !record.summary.replay.isEmpty { lines.append("  replay: \(record.summary.replay)") }
    // If lines are left out, the text says how many.
    if lines.count > 40 {
      lines =
        Array(lines.prefix(38)) + ["  … \(lines.count - 39) more lines are in the HTML report"] + lines.suffix(1)
    }
    // A name that contains a line feed must not add lines.
    return lines.map { $0.sanitizedLine + "\n" }.joined()
  }

  /// Lines that describe the last messages delivered to the node that violated an invariant.
  private var before: [String] {
    guard let trace = record.trace, let violation = record.summary.violations.first, let node = violation.node,
      let process = trace.processes.firstIndex(of: node)
    else { return [] }
    let received = trace.messages.enumerated().filter { $1.to == Int32(process) && $1.outcome == .delivered }
    let last = received.suffix(6)
    guard !last.isEmpty else { return [] }
    return ["  Last messages received by \(node):"]
      + last.map { index, message in
        let kind = trace.kinds[Int(message.kind)]
        let from = trace.processes[Int(message.from)]
        return "    \(HumanFormat.moment(trace.endedAt(index))) \(kind) from \(from): \(trace.summary(of: index))"
      }
  }
}
