import FaultlineControlLoop
import FaultlineLanguage
import FaultlineSystem

/// A policy that is a program in any language, as a scenario describes it.
package struct PolicyCommand: Hashable, Sendable {
  package var words: [String] = []
  package var replaces: [Policy.Phase] = [.plan]
  /// The real time that it has for an answer.
  package var timeout = Nanoseconds.seconds(10)
  /// Whether each line has the number of requests that have failed in the whole mesh, which no node knows.
  package var hasFeedback = false

  package static let keys = Section(
    "A program that is sent JSON lines, and answers each with one.", PolicyCommand()
  ) {
    Key("command", \.words, .command, "The program and its arguments, such as `[python3, planner.py]`.").required
    Key(
      "replaces", \.replaces, .phases,
      "What it replaces: `plan`, `analysis`, `[analysis, plan]` or the whole `loop`.")
    Key(
      "timeout", \.timeout, .duration(.milliseconds(1) ... .seconds(86_400)),
      "The real time that it has for an answer.")
    Key(
      "feedback", \.hasFeedback, .flag,
      "Whether each line says how many requests have failed in the whole mesh. This is for training, since no node knows it."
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
    write: { $0.count == 1 ? $0[0].rawValue : Spelling.list($0.map(\.rawValue)) },
    schema: ["anyOf": [Format<Policy.Phase>.word.schema, Format.words("phases").schema]])
}
