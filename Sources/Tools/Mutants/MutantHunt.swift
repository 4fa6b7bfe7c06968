import FaultlineRun
import FaultlineSystem
import Foundation

/// Runs a mutant in one scenario, seed by seed, until it has `targetDetections` detections or reaches the seed
/// limit.
package struct MutantHunt: Sendable {
  package struct Detection: Codable, Hashable, Sendable {
    package let seed: UInt64
    /// The name of the violated invariant or expectation, or `crash` or `hang` if the run did not end normally.
    package let checker: String
    package let detail: String
  }

  /// The progress of a hunt.
  package struct State: Codable, Hashable, Sendable {
    /// A cache key that changes whenever the mutant's executable or the scenario changes.
    package let key: String
    package let mutant: String
    package let scenario: String
    package let firstSeed: UInt64
    package var seeds = 0
    package var detections: [Detection] = []
    package var inconclusive = 0
    package var cpuSeconds = 0.0
    /// The seeds that appeared to detect the mutant but are false positives, because the unmodified program also
    /// fails with them.
    package var falseAlarms: [UInt64] = []
    /// The number of seeds that detected the defect and were rerun on the unmodified program to rule out false
    /// positives.
    package var tried = 0

    package init(key: String, mutant: String, scenario: String, firstSeed: UInt64) {
      self.key = key
      self.mutant = mutant
      self.scenario = scenario
      self.firstSeed = firstSeed
    }

    /// The detections that are not false positives.
    package var genuine: [Detection] { detections.filter { !falseAlarms.contains($0.seed) } }

    package var nextSeed: UInt64 { firstSeed + UInt64(seeds) }
  }

  /// The fields of a run's JSON summary that the hunt needs.
  private struct Summary: Decodable {
    struct Violation: Decodable { let invariant: String, detail: String }
    struct Expectation: Decodable { let name: String, verdict: String, detail: String }

    let seed: UInt64
    let verdict: String
    let violations: [Violation]
    let expectations: [Expectation]

    var detection: Detection? {
      guard verdict == "violation" else { return nil }
      if let first = violations.first {
        return Detection(seed: seed, checker: first.invariant, detail: first.detail)
      }
      let missed = expectations.first { $0.verdict == "violation" || $0.verdict == "violated" }
      return Detection(seed: seed, checker: missed?.name ?? "unknown", detail: missed?.detail ?? "")
    }
  }

  package static let targetDetections = 10

  let executable: String
  let scenarioPath: String
  let log: String
  let jobs: Int
  /// The hang timeout in seconds. If no run finishes for this long, the next unfinished run is considered hung.
  let timeLimit: Double
  let isInterrupted: @Sendable () -> Bool

  package init(
    executable: String, scenarioPath: String, log: String, jobs: Int, timeLimit: Double = 300,
    isInterrupted: @escaping @Sendable () -> Bool
  ) {
    self.executable = executable
    self.scenarioPath = scenarioPath
    self.log = log
    self.jobs = jobs
    self.timeLimit = timeLimit
    self.isInterrupted = isInterrupted
  }

  package static func isOver(_ state: State, seeds limit: Int) -> Bool {
    state.seeds >= limit || state.detections.count >= targetDetections
  }

  /// Continues the hunt from `state`.
  ///
  /// - Parameter progress: called after each seed.
  package func resume(_ state: inout State, upTo limit: Int, progress: (State) -> Void) throws {
    // Parallel runs are reported in order. If the process ends early, the next attempt runs one seed at a time, which
    // shows which of them caused it.
    var jobs = self.jobs
    while !Self.isOver(state, seeds: limit), !isInterrupted() {
      let last = state.firstSeed + UInt64(limit) - 1
      let child = try start(seeds: state.nextSeed...last, jobs: jobs)
      var didTimeOut = false
      reading: while !Self.isOver(state, seeds: limit) {
        switch child.line(within: timeLimit, isInterrupted: isInterrupted) {
        case .text(let line):
          let summary: Summary
          do { summary = try JSONDecoder().decode(Summary.self, from: Data(line.utf8)) } catch {
            child.end()
            throw MutantError("\(executable): found '\(line.prefix(100))'; expected a JSON run summary")
          }
          state.seeds += 1
          if let detection = summary.detection { state.detections.append(detection) }
          if summary.verdict == "inconclusive" { state.inconclusive += 1 }
          progress(state)
        case .timedOut:
          didTimeOut = true
          break reading
        case .end: break reading
        }
      }
      let isOver = Self.isOver(state, seeds: limit)
      let ending = isOver || didTimeOut || isInterrupted() ? child.end() : child.wait()
      state.cpuSeconds += ending.cpuSeconds
      if isOver || isInterrupted() { return }
      if let status = ending.status, [64, 65, 74].contains(status) {
        throw MutantError("\(scenarioPath): the mutant exited with status \(status); see \(log)")
      }
      if jobs == 1 {
        let detection = Detection(
          seed: state.nextSeed, checker: didTimeOut ? "hang" : "crash",
          detail: didTimeOut ? "timed out after \(Int(timeLimit)) s" : Self.crashMessage(log))
        state.seeds += 1
        state.detections.append(detection)
        progress(state)
      }
      jobs = 1
    }
  }

  private func start(seeds: ClosedRange<UInt64>, jobs: Int) throws -> ChildProcess {
    try ChildProcess(
      [
        executable, "run", scenarioPath, "--seeds", "\(seeds.lowerBound)..\(seeds.upperBound)", "--format", "json",
        "--quiet", "--artifacts", "none", "--jobs", "\(jobs)",
      ], errors: .file(log))
  }

  private static func crashMessage(_ log: String) -> String {
    let text = (try? String(contentsOfFile: log, encoding: .utf8)) ?? ""
    return text.split(separator: "\n").first { $0.contains("Fatal error") }.map(String.init)
      ?? "the process was terminated"
  }

  /// Identifies false positives by running the unmodified program with the seeds that detected the mutant.
  package func findFalsePositives(_ core: String, on state: inout State) throws {
    let hunt = MutantHunt(
      executable: core, scenarioPath: scenarioPath, log: log, jobs: 1, timeLimit: timeLimit,
      isInterrupted: isInterrupted)
    while state.tried < state.detections.count, !isInterrupted() {
      let seed = state.detections[state.tried].seed
      var single = State(key: "", mutant: "", scenario: "", firstSeed: seed)
      try hunt.resume(&single, upTo: 1) { _ in }
      guard single.seeds == 1 else { return }
      if !single.detections.isEmpty { state.falseAlarms.append(seed) }
      state.tried += 1
    }
  }
}
