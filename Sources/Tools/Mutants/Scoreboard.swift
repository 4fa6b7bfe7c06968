import FaultlinePrimitives
import Foundation

/// A Markdown report of which defects were found, by which checks, and after how many seeds.
package struct Scoreboard: Sendable {
  package struct Entry: Sendable {
    package let mutant: Mutant
    /// The mutant's hunts, one per scenario.
    package let hunts: [MutantHunt.State]
    /// The reason that the mutant could not be tested, or nil if it was tested.
    package let failure: String?

    package init(mutant: Mutant, hunts: [MutantHunt.State], failure: String? = nil) {
      self.mutant = mutant
      self.hunts = hunts
      self.failure = failure
    }

    /// The scenario that detects the defect fastest, with the check that reports it most often and the number of
    /// seeds per detection. `scenario` and `checker` are empty if the defect was not found.
    package var fastestDetection: (scenario: String, checker: String, seeds: DetectionInterval) {
      let best = hunts.filter { !$0.genuine.isEmpty }.min {
        // Rates are compared by multiplication, so that equal rates are equal in spite of rounding.
        ($0.seeds * $1.genuine.count, $0.scenario) < ($1.seeds * $0.genuine.count, $1.scenario)
      }
      let count = best?.genuine.count ?? 0
      // If no scenario has found it, the bound is that of the scenario with the most seeds.
      let seeds = best?.seeds ?? hunts.map(\.seeds).max() ?? 0
      return (
        best?.scenario ?? "", Self.checks(best?.genuine ?? []).first?.name ?? "",
        DetectionInterval(detections: count, seeds: seeds, stopped: count >= MutantHunt.targetDetections)
      )
    }

    package var isFound: Bool { hunts.contains { !$0.genuine.isEmpty } }

    /// Returns how often each check detected the defect, most frequent first.
    fileprivate static func checks(_ detections: [MutantHunt.Detection]) -> [(name: String, count: Int)] {
      Dictionary(grouping: detections, by: \.checker).map { (name: $0.key, count: $0.value.count) }
        .sorted { ($1.count, $0.name) < ($0.count, $1.name) }
    }
  }

  package let entries: [Entry]
  let scenarios: [String]
  let seeds: Int

  /// Creates a scoreboard from the results of each mutant.
  ///
  /// - Parameter seeds: the maximum number of seeds per hunt.
  package init(_ entries: [Entry], scenarios: [String], seeds: Int) {
    self.entries = entries
    self.scenarios = scenarios
    self.seeds = seeds
  }

  /// A one-line summary, such as "27 of 28 defects found: safety 20 of 20, liveness 7 of 8".
  package var sentence: String {
    func count(_ kind: Mutant.Kind?) -> String {
      let matching = entries.filter { kind == nil || $0.mutant.kind == kind }
      return "\(matching.count { $0.isFound }) of \(matching.count)"
    }
    let kinds = Mutant.Kind.allCases.filter { kind in entries.contains { $0.mutant.kind == kind } }
    return "\(count(nil)) defects found: \(kinds.map { "\($0.rawValue) \(count($0))" }.joined(separator: ", "))"
  }

  package var falseAlarms: [String] {
    entries.flatMap(\.hunts).flatMap { hunt in hunt.falseAlarms.map { "\(hunt.scenario) seed \($0)" } }
  }

  package var markdown: String {
    """
    # Mutation scoreboard

    ## Conclusion

    **\(sentence).**

    ## Method

        ./faultline-lab mutants --seeds \(seeds)

    Each patch in `Tests/Mutants` plants one defect in Faultline's Raft, and is built separately. The
    resulting mutant runs every scenario in `scenarios/hunt` with its own seeds, until \(MutantHunt.targetDetections) seeds detect
    the defect or \(HumanFormat.count(UInt64(seeds))) seeds have run.

    A detection is the first violated invariant, violated expectation, crash or hang in a run. Each
    detecting seed was rerun on the unmodified program, which failed with \(falseAlarms.isEmpty ? "none of these seeds" : falseAlarms.joined(separator: ", ") + "; these do not count").

    ## Results

    \(table)

    "Seeds to detection" is the mean in the most effective scenario, with its exact 95 % confidence
    interval: negative binomial if the hunt stopped at the tenth detection, and Clopper-Pearson if it
    stopped at the seed limit. If k seeds found nothing, the mean exceeds k/3 with the same confidence.
    CPU seconds are summed over all scenarios.

    ### By scenario

    Each cell shows the number of detections and the number of seeds run.

    \(matrix)

    ## Limitations

    The defects, the scenarios and the checks were all written for this project. Most detections come
    from invariants that inspect the internal state of every Raft node, which Faultline cannot do for a
    real server. The detection rate therefore does not predict the rate for other systems.

    """
  }

  private var table: String {
    let rows = entries.map { entry -> String in
      let cpu = entry.hunts.reduce(0) { $0 + $1.cpuSeconds }
      let (checker, seeds, scenario) = entry.verdict
      let cells = [
        entry.mutant.id, entry.mutant.sentence, entry.mutant.kind.rawValue, checker, seeds, scenario,
        Self.number(cpu),
      ]
      return "| \(cells.joined(separator: " | ")) |"
    }
    let head =
      "| | defect | kind | found by | seeds to detection | scenario | CPU s |\n|---|---|---|---|---|---|---|"
    return ([head] + rows).joined(separator: "\n")
  }

  private var matrix: String {
    let head = "| | \(scenarios.joined(separator: " | ")) |\n|---|\(scenarios.map { _ in "---|" }.joined())"
    let rows = entries.map { entry -> String in
      let cells = scenarios.map { scenario in
        entry.hunts.first { $0.scenario == scenario }.map {
          "\($0.genuine.count) in \(HumanFormat.count(UInt64($0.seeds)))"
        }
          ?? "–"
      }
      return "| \(entry.mutant.id) | \(cells.joined(separator: " | ")) |"
    }
    return ([head] + rows).joined(separator: "\n")
  }

  /// Formats a number with one decimal place if it is below 10, and otherwise as an integer.
  static func number(_ number: Double) -> String {
    number < 9.95 ? String(format: "%.1f", number) : HumanFormat.count(UInt64(number.rounded()))
  }
}

extension Scoreboard.Entry {
  fileprivate var verdict: (checker: String, seeds: String, scenario: String) {
    if let failure { return (failure, "–", "–") }
    let (scenario, _, seeds) = fastestDetection
    guard let mean = seeds.mean, let atMost = seeds.atMost else {
      return ("**not found**", "> \(Scoreboard.number(seeds.atLeast))", "each")
    }
    let checks = Self.checks(hunts.flatMap(\.genuine)).map { "\($0.name) \($0.count)" }
    let range = "\(Scoreboard.number(seeds.atLeast))–\(Scoreboard.number(atMost))"
    return (checks.joined(separator: ", "), "\(Scoreboard.number(mean)) (\(range))", scenario)
  }
}
