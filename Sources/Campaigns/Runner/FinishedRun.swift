import FaultlineExecutor
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import Glibc

/// The result of a `RunJob`.
package struct FinishedRun: Sendable {
  package var summary: RunSummary
  /// The ID of the run's symptom; nil if the run passed.
  package var symptom: String?
  /// The last event at which a nondeterministic run is known to match its reference.
  var lastCommonEvent: UInt64?

  init(_ summary: RunSummary, symptom: String?) {
    self.summary = summary
    self.symptom = symptom
  }
}

extension FinishedRun: Codable {
  /// The format of `summary.json`, together with the fields that it omits or does not keep in order.
  private struct Message: Codable {
    let summary: RunSummary
    let measureNames, markNames: [String]
    let timedFaults, requestedFaults: [Bool]
    let artifacts, otherDigest, workerEnding, symptom: String?
    let lastCommonEvent: UInt64?
  }

  package func encode(to encoder: any Encoder) throws {
    try Message(
      summary: summary, measureNames: summary.measures.map(\.name), markNames: summary.marks.map(\.name),
      timedFaults: summary.faults.map(\.timed), requestedFaults: summary.faults.map(\.isRequested),
      artifacts: summary.artifacts, otherDigest: summary.otherDigest,
      workerEnding: summary.workerEnding, symptom: symptom, lastCommonEvent: lastCommonEvent
    ).encode(to: encoder)
  }

  package init(from decoder: any Decoder) throws {
    func ordered<Element: Named>(_ elements: [Element], by names: [String]) -> [Element] {
      let byName = Dictionary(elements.map { ($0.name, $0) }) { first, _ in first }
      return names.compactMap { byName[$0] }
    }
    let message = try Message(from: decoder)
    self.init(message.summary, symptom: message.symptom)
    summary.measures = ordered(summary.measures, by: message.measureNames)
    summary.marks = ordered(summary.marks, by: message.markNames)
    for index in summary.faults.indices {
      summary.faults[index].timed = message.timedFaults[index]
      summary.faults[index].isRequested = message.requestedFaults[index]
    }
    summary.artifacts = message.artifacts
    summary.otherDigest = message.otherDigest
    summary.workerEnding = message.workerEnding
    lastCommonEvent = message.lastCommonEvent
  }
}

extension WorkerLoss {
  fileprivate var verdict: Verdict {
    switch self {
    case .crashed: .crashed
    case .outOfMemory: .outOfMemory
    case .hung: .hung
    }
  }

  package var symptom: Symptom {
    guard case .crashed(let status, let signal, let cause) = self else { return Symptom(verdict.rawValue) }
    // The text before the message of a trap names a file and a line.
    let message = cause?.split(separator: "atal error: ").last.map { Clue.message(String($0)) }
    return Symptom(verdict.rawValue, [message ?? status.map(Clue.exitCode) ?? .signal(signal)])
  }

  fileprivate static func describe(status: Int32?, signal: Int32) -> String {
    switch (status, signal) {
    case (let status?, _): "exited with status \(status)"
    case (nil, SIGKILL): "killed by SIGKILL, possibly from the out-of-memory killer"
    case (nil, _): "terminated by signal \(signal) (\(String(cString: strsignal(signal))))"
    }
  }
}

extension RunSummary {
  /// Creates the summary of a run whose worker was lost.
  package init(seed: UInt64, after loss: WorkerLoss) {
    self.init(seed: seed, verdict: loss.verdict)
    workerEnding =
      switch loss {
      case .crashed(let status, let signal, let cause):
        "crashed: its process was \(WorkerLoss.describe(status: status, signal: signal))"
          + (cause.map { ": \($0)" } ?? "")
      case .outOfMemory(let limit):
        "ran out of memory"
          + (limit.map { ": the limit is \(HumanFormat.figure(Double($0) / Double(1 << 30), unit: "GiB"))" } ?? "")
      case .hung(let timeout):
        "hung: it took more than \(HumanFormat.duration(Int64(timeout / .nanoseconds(1)))) of real time"
      }
  }
}
