import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineOutcomes
import FaultlinePolicies
import FaultlineScenarioLanguage
import FaultlineStore
import FaultlineStrategies
import FaultlineText

/// The runs of a score: each scenario with each scored policy, with its fixed configurations, and with the oracle.
struct ScorePlan {
  struct Input {
    let file: ScenarioFile
    let family: String
    /// The seeds to run; nil for the scenario's own seed.
    let seeds: ClosedRange<UInt64>?
  }

  /// An external policy.
  struct Program {
    let command: String
    let replaces: String
    /// The directories that the program's sandbox hides; nil if it has no sandbox.
    let hiddenDirectories: [String]?
    /// False for a nondeterministic program, whose processes cannot be replayed.
    var isVerified = true

    var name: String { isVerified ? command : "\(command) (nondeterministic)" }

    var yaml: String {
      let words = command.split(whereSeparator: \.isWhitespace).map { CanonicalYAML.quoted(String($0)) }
      let sandbox = hiddenDirectories.map {
        ", hide: " + CanonicalYAML.list($0.map(CanonicalYAML.quoted))
      }
      return
        "{command: \(CanonicalYAML.list(words)), replaces: [\(replaces)], verify: \(isVerified)\(sandbox ?? "")}"
    }
  }

  /// The names of the scored policies.
  let policies: [String]
  private(set) var cases: [Scores.Case] = []
  private(set) var grid = SweepGrid()

  /// Plans the runs.
  ///
  /// - Parameter named: the included or Swift policies to score; nil for all that work in every scenario.
  /// - Throws: `CommandError` if a scenario cannot be scored, or if a policy cannot run in it.
  init(_ inputs: [Input], named: [String]?, programs: [Program], settings: [String]) throws {
    let references = try inputs.map { try Self.references(of: $0.file) }
    let common = Policy.included.filter { policy in references.allSatisfy { $0.included.contains(policy) } }
    let names = ([Policy.none.name] + (named ?? common.map(\.name))).distinct
    // The name of a fixed configuration is a YAML map, and must not be quoted.
    let scored = names.map { ($0, $0) } + programs.map { ($0.name, $0.yaml) }
    policies = scored.map(\.0)
    for (input, references) in zip(inputs, references) {
      let given = settings + references.costs
      for (name, value) in scored {
        try Self.check(name, in: input.file.path, given + ["\(references.policyKey)=\(value)"])
      }
      let values =
        scored.map(\.1) + (references.fixed + [references.oracle].compactMap(\.self)).map(\.written.description)
      let vary = "sweep={vary: {\(references.policyKey): \(CanonicalYAML.list(values.distinct))}}"
      grid.append(
        try SweepGrid.read([input.file.path], settings: given + ["expect=[safety]", vary], seeds: input.seeds))
      cases.append(
        Scores.Case(
          scenario: input.file.scenario.name, family: input.family, summary: input.file.scenario.description,
          fixed: references.fixed.map(\.name), hasOracle: references.oracle != nil))
    }
  }

  private static func references(of file: ScenarioFile) throws -> ScoreReferences {
    guard let references = (file.scenario.cluster.program.settings as? any PolicySettings)?.scoreReferences else {
      throw CommandError(
        .badInput,
        "\(file.path): cannot score this scenario; expected a mesh with `requests`, or raft-kv with a `workload` "
          + "and without a `policy` in its nodes and variants")
    }
    return references
  }

  /// Validates a policy, so that the error names the policy rather than the `--set` value generated for it.
  private static func check(_ policy: String, in path: String, _ settings: [String]) throws {
    do {
      _ = try ScenarioReader.read(path: path, settings: ScenarioFiles.settings(settings))
    } catch let error as ScenarioError {
      throw CommandError(.badInput, "the policy '\(policy.sanitized)' cannot run in \(path): \(error.message)")
    }
  }
}
