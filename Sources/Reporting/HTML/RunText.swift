import FaultlineEngine
import FaultlinePrimitives
import FaultlineText

/// A text report of a run in at most 40 lines, for terminals and CI logs.
package struct RunText {
  private let record: RunRecord
  private let story: RunStory
  private let width = 72

  package init(_ record: RunRecord) {
    self.record = record
    story = RunStory(record)
  }

  package var text: String {
    var lines = [story.headline]
    lines += story.explanations.map { "  \($0)" }
    lines += lanes
    lines += before
    lines += record.summary.incidents.prefix(4).map { incident in
      let actionNames = incident.actions.map(\.remediation).joined(separator: ", ")
      return "  ✚ \(HumanFormat.moment(incident.atNS)) \(incident.node): \(incident.cause) of \(incident.subject)"
        + "\(RunStory.parenthetical(incident.diagnosedBy))\(actionNames.isEmpty ? "" : " — \(actionNames)")"
        + ", \(incident.end)\(RunStory.parenthetical(incident.closedBy))"
    }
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

  /// A text timeline with one line per node and one character per time slice. A line of ↯ marks active faults.
  private var lanes: [String] {
    guard let trace = record.trace, trace.nodes <= 16 else { return [] }
    let end = max(1, trace.end.nanoseconds)
    let moments = (0...width).map { end / Int64(width) * Int64($0) }
    let faults = zip(moments, moments.dropFirst()).map { from, until in
      record.faultIntervals.contains { $0.from < until && ($0.until ?? end) >= from } ? "↯" : "·"
    }
    let all = Lanes(record).all.prefix(trace.nodes)
    let lanes = all.enumerated().map { node, lane in
      let cells = moments.dropFirst().map { moment in Self.letter(lane.role.last { $0.from <= moment }) }
      let name = trace.processes[node]
      return "  \(name)\(String(repeating: " ", count: max(1, 6 - name.count)))\(String(cells))"
    }
    let key =
      trace.names.contains("role") || record.summary.group != nil && !record.isMesh
      ? "L leader, f follower, c candidate, x down, = paused"
      : "x down, = paused, d degraded, ! critical, r recovering"
    let kinds = Set(all.flatMap(\.role).flatMap { $0.kind.split(separator: " ") })
    let rare = ["learner", "spare", "revoked"].filter(kinds.contains).map { ", \(Self.letters[$0]!) \($0)" }
    return ["", "        " + faults.joined() + "  faults"] + lanes
      + ["        0 s … \(HumanFormat.moment(end)); \(key)\(rare.joined())"]
  }

  private static let letters: [Substring: Character] = [
    "down": "x", "paused": "=", "leader": "L", "candidate": "c", "follower": "f", "degraded": "d", "critical": "!",
    "recovering": "r", "learner": "l", "spare": "s", "revoked": "R",
  ]

  private static func letter(_ segment: Lanes.Segment?) -> Character {
    (segment?.kind ?? "down").split(separator: " ").lazy.compactMap { letters[$0] }.first ?? "-"
  }

  /// Lines that describe the last messages delivered to the node that violated an invariant.
  private var before: [String] {
    guard let trace = record.trace, let violation = record.summary.violations.first, let node = violation.node,
      let process = trace.processes.firstIndex(of: node)
    else { return [] }
    var last: [Int] = []
    for (index, message) in trace.messages.enumerated().reversed() where last.count < 6 {
      if message.to == Int32(process), message.outcome == .delivered { last.append(index) }
    }
    guard !last.isEmpty else { return [] }
    return ["  Last messages received by \(node):"]
      + last.reversed().map { index in
        let message = trace.messages[index]
        let kind = trace.kinds[Int(message.kind)]
        let from = trace.processes[Int(message.from)]
        return "    \(HumanFormat.moment(trace.endedAt(index))) \(kind) from \(from): \(trace.summary(of: index))"
      }
  }
}
