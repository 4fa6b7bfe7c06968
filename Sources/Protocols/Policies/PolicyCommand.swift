import FaultlineControlLoop
import FaultlineLanguage
import FaultlineSystem

/// The scenario settings for a policy implemented by an external program in any language.
package struct PolicyCommand: Hashable, Sendable {
  package var words: [String] = []
  package var replaces: [Policy.Phase] = [.plan]
  /// The wall-clock timeout for each response from the policy program.
  package var timeout = Nanoseconds.seconds(10)
  /// Whether each request includes the total count of failed client requests, which no single node knows.
  package var hasFeedback = false

  package static let keys = Section(
    "An external program that acts as the healing policy. It writes one line per JSON request.", PolicyCommand()
  ) {
    Key("command", \.words, .command, "The policy's command line, such as `[python3, planner.py]`.").required
    Key(
      "replaces", \.replaces, .phases,
      "Which control loop phases the policy replaces: `plan`, `analysis`, `[analysis, plan]`, or `loop` for all.")
    Key(
      "timeout", \.timeout, .duration(.milliseconds(1) ... .seconds(86_400)),
      "The wall-clock timeout for each response from the policy program.")
    Key(
      "feedback", \.hasFeedback, .flag,
      "Whether the policy receives the total count of failed client requests. Intended for training only, "
        + "because no single node knows this count."
    )
  }
}

/// The settings of a program that can have an external policy.
package protocol PolicySettings {
  var policyCommand: PolicyCommand? { get }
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
    write: { $0.count == 1 ? $0[0].rawValue : CanonicalYAML.list($0.map(\.rawValue)) },
    schema: ["anyOf": [Format<Policy.Phase>.word.schema, Format.words("phases").schema]])
}
