import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives

extension TerminalReport {
  /// Writes a sparkline of the success rate over time, with the fault intervals below it:
  /// ```
  /// availability  ██████████▁▁▁▃█████████████  98.4 %
  ///                         ╰──╯
  ///               0 s                    40 s
  /// ```
  /// A full bar means that all operations in that interval succeeded; a gap means that there were none.
  mutating func service(_ summary: RunSummary) {
    guard summary.operations.invoked > 0 else { return }
    terminal.gap()
    let ended = summary.operations.ok + summary.operations.fail + summary.operations.info
    let share = HumanFormat.share(summary.operations.ok, of: ended)
    let tone: Tone = summary.operations.ok == ended ? .good : .plain
    let label = narrow ? 4 : column
    let room = terminal.width - label - TerminalText.columns(share) - 2
    guard !summary.service.isEmpty, summary.virtualNS > 0, room >= 8 else {
      labeled("availability", [StyledText(share, tone)])
      return
    }
    let cells = min(room, 60, summary.service.count)
    let lead = TerminalText.left("availability", column - 2)
    if narrow { terminal.line([StyledText("availability", .faint)]) }
    terminal.verbatim(
      [narrow ? StyledText("  ") : StyledText(lead, .faint)] + bars(summary.service, cells: cells)
        + [StyledText("  "), StyledText(share, tone)])
    let faults = windows(summary, cells: cells)
    if let last = faults.lastIndex(where: { $0 != " " }) {
      terminal.verbatim([StyledText(String(faults[...last]), .accent)], indent: label)
    }
    let end = HumanFormat.moment(summary.virtualNS)
    let start = "0\u{A0}s"
    let between = cells - TerminalText.columns(start) - TerminalText.columns(end)
    guard between > 0 else { return }
    terminal.verbatim([StyledText(start + TerminalText.spaces(between) + end, .faint)], indent: label)
  }

  private func bars(_ slices: [ServiceSlice], cells: Int) -> [StyledText] {
    let levels = ["▁", "▂", "▃", "▄", "▅", "▆", "▇"]
    return (0..<cells).map { cell in
      let part = slices[(cell * slices.count / cells)..<((cell + 1) * slices.count / cells)]
      let invoked = part.reduce(0) { $0 + $1.invoked }
      let ok = part.reduce(0) { $0 + $1.ok }
      if invoked == 0 { return StyledText(" ") }
      if ok >= invoked { return StyledText("█", .good) }
      let level = levels[min(Int(Double(ok) / Double(invoked) * 7), 6)]
      return StyledText(level, ok * 2 < invoked ? .bad : .warning)
    }
  }

  /// Returns a timeline row that marks each fault interval with `╰──╯`, or with `╵` if it fits in one character.
  private func windows(_ summary: RunSummary, cells: Int) -> [Character] {
    func cell(_ nanoseconds: Int64) -> Int {
      min(max(Int(Double(nanoseconds) / Double(summary.virtualNS) * Double(cells)), 0), cells - 1)
    }
    var row = [Character](repeating: " ", count: cells)
    for occurrence in summary.faults.flatMap(\.occurrences) {
      let from = cell(occurrence.from.nanoseconds)
      let to = cell((occurrence.until?.nanoseconds ?? summary.virtualNS) - 1)
      guard from < to else {
        if row[from] == " " { row[from] = "╵" }
        continue
      }
      for index in from...to { row[index] = "─" }
      row[from] = "╰"
      row[to] = occurrence.until == nil ? "─" : "╯"
    }
    return row
  }
}
