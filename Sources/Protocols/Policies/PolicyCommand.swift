import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineSystem

/// The scenario settings for a policy implemented by an external program in any language.
package struct PolicyCommand: Hashable, Sendable {
  package var words: [String] = []
  package var replaces: [Policy.Phase] = [.plan]
  /// The wall-clock timeout for each response from the policy program.
  package var timeout = Nanoseconds.seconds(10)
  /// Whether each request includes the total count of failed client requests, which no single node knows.
  /// One process then serves all loops.
  package var hasFeedback = false
  /// Whether some processes are replayed alone after the run, to check that they used only their own requests.
  package var isVerified = false
  /// The resolved paths of the directories that are empty in the `PolicySandbox`; nil to run without a sandbox.
  package var hiddenDirectories: [String]?

  /// Returns the policy for one run. No process starts until it is called.
  ///
  /// - Parameter nodes: the node names, by node index.
  package func policy(nodes: [String]) -> Policy { Policy(ExternalPolicy(self, nodes: nodes), phases: replaces) }

  /// The keys that need no support from the program that the policy heals.
  package static let basicKeys = Section(
    "An external program that acts as the healing policy. It writes one line per JSON request.", PolicyCommand()
  ) {
    Key("command", \.words, .command, "The policy's command line, such as `[python3, planner.py]`.").required
    Key(
      "replaces", \.replaces, .phases,
      "Which control loop phases the policy replaces: `plan`, `analysis`, `[analysis, plan]`, or `loop` for all.")
    Key(
      "timeout", \.timeout, .duration(.milliseconds(1) ... .seconds(86_400)),
      "The wall-clock timeout for each response from the policy program.")
  }

  /// The keys for simulated programs, whose policies can be trained and scored.
  package static let keys = Section(basicKeys.explanation, PolicyCommand()) {
    basicKeys.keys
    Key(
      "feedback", \.hasFeedback, .flag,
      "Whether one process serves all loops and receives the total count of failed client requests. Intended "
        + "for training only, because no single node knows this count."
    )
    Key(
      "verify", \.isVerified, .flag,
      "Whether to replay some processes after the run, and fail if their responses depend on more than their requests."
    ).written { $0.isVerified }
    Key(
      "hide", \.hiddenDirectories, .directories,
      "The directories to hide from the policy. If set, each process runs in a sandbox: it has no network, and can "
        + "write only to its own `$TMPDIR`. Needs bubblewrap.")
  } check: { _, fields throws(ScenarioError) in
    guard let hide = fields.optional("hide"), let reason = PolicySandbox.unavailableReason else { return }
    throw hide.error("this host cannot run the sandbox: \(reason)")
  }
}

/// The settings of a program that can have an external policy.
package protocol PolicySettings {
  var policyCommands: [PolicyCommand] { get }
  /// What `score` compares policies with; nil if the scenario cannot be scored.
  var scoreReferences: ScoreReferences? { get }
}

extension PolicySettings {
  package var scoreReferences: ScoreReferences? { nil }
}

/// The policies with which a score compares the others in one scenario.
package struct ScoreReferences: Sendable {
  /// The scenario key that selects the policy.
  package let policyKey: String
  /// The included policies that work in this scenario.
  package let included: [Policy]
  /// The fixed configurations other than `none`. The best of all scores 0. Without an oracle, the one reference.
  package var fixed: [Policy] = []
  /// The policy that scores 100; nil if there is no scale.
  package var oracle: Policy?
  /// The `--set` arguments that add the costs that the scenario has left out.
  package var costs: [String] = []

  package init(policyKey: String, included: [Policy]) {
    self.policyKey = policyKey
    self.included = included
  }
}

extension Format<[String]> {
  fileprivate static let directories = list("a list of directories") { field throws(ScenarioError) in
    // A directory may be created later, as `score` does with its results.
    guard let path = resolvedPath(try field.text("a directory"), in: field.value.location.directory),
      path.isDirectory || !CommandResolver.exists(path)
    else { throw field.mismatch(expected: "a directory") }
    return path
  }
}

extension Format<[Policy.Phase]> {
  fileprivate static let phases = Format(
    read: { field throws(ScenarioError) in
      let expected = "plan, analysis, both, or loop alone"
      let named = try field.oneOrMore(expected).map { each throws(ScenarioError) in try each.word(Policy.Phase.self)
      }
      guard !named.contains(.loop) || named.count == 1 else { throw field.mismatch(expected: expected) }
      return Policy.Phase.allCases.filter(named.contains)
    },
    write: { $0.count == 1 ? .plain($0[0].rawValue) : .list($0.map { .plain($0.rawValue) }) },
    schema: ["anyOf": [Format<Policy.Phase>.word.schema, Format.words("phases").schema]])
}
