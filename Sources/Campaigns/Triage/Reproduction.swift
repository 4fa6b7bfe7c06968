import FaultlineEngine
import FaultlinePrimitives
import FaultlineRun

extension RunResult {
  /// A description of the run's outcome, including any data loss caused by faults.
  package var sentence: String { summary().sentence + (violations.isEmpty ? "" : cause.map { " (\($0))" } ?? "") }
}

extension KnownFinding.Reproduction {
  private static let maxFaults = 12
  private static let maxEvidenceLines = 14
  private static let maxErrorLines = 8
  private static let lastLines = 4
  private static let maxLineLength = 300

  /// Extracts what a reader needs first from a failing run.
  package init(_ result: RunResult) {
    self.init()
    faults = Self.describe(result.scenario.faults)
    let proof = result.explanation?.text ?? result.proof?.text ?? ""
    evidence = proof.split(separator: "\n").dropFirst().suffix(Self.maxEvidenceLines).map {
      String($0.prefix(Self.maxLineLength))
    }
    let end = result.failedAt ?? result.end
    let lines = result.recording.output.lines.filter {
      $0.at <= end && $0.process < result.scenario.cluster.nodes.count
    }
    let notable = lines.indices.reversed().lazy.filter { lines[$0].isHighlighted || lines[$0].looksLikeError }
    log = Set(Array(notable.prefix(Self.maxErrorLines)) + lines.indices.suffix(Self.lastLines)).sorted().map {
      index in
      let line = lines[index]
      return
        "\(HumanFormat.moment(line.at.nanoseconds)) \(result.recording.processes[line.process]): \(line.text.prefix(Self.maxLineLength))"
    }
  }

  /// Describes the last faults, one per line. Earlier faults are only counted, because a scenario that was not fully
  /// shrunk can have hundreds.
  package static func describe(_ faults: [PlannedFault]) -> [String] {
    let last = faults.indices.suffix(maxFaults).map { index in
      let fault = faults[index]
      var text = fault.name
      if fault.follows, index > 0 {
        let pause = fault.start - faults[index - 1].start
        text = (pause > .zero ? "\(HumanFormat.duration(pause.count)) later, " : "then ") + text
      }
      guard case .once(let at, let until, _) = fault.schedule, at < until else { return text }
      let length = HumanFormat.duration((until - at).count)
      guard var end = fault.endTrigger else { return "\(text), for \(length)" }
      end.nodes = []
      return "\(text), ending \(end.describe { _ in "" }) or after \(length)"
    }
    let hidden = UInt64(faults.count - last.count)
    return hidden == 0 ? last : ["\(HumanFormat.count(hidden, "earlier fault")), and then:"] + last
  }
}
