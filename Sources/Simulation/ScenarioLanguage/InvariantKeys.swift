import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

extension NodeInvariant {
  private static func value(_ explanation: String) -> Key<NodeInvariant> {
    Key("value", \.value, .text, explanation).required
  }

  /// The invariants that have a key of their own in `expect`.
  static let sections: [(name: String, keys: Section<NodeInvariant>)] = [
    (
      "consensus",
      Section(
        "Checks the values `term`, `role` and `commit` of real servers against Raft's rules.", Self(.consensus)
      ) {
        Key("durable", \.durableValues, .valueNames, "The values that must not decrease across restarts.")
          .written { !$0.durableValues.isEmpty }.otherwise("none")
        Key("within", \.within, .positiveDuration, "How long to wait for lagging nodes after the final reads.")
          .otherwise("`settle.within`")
      } check: { _, fields throws(ScenarioError) in
        for name in try fields.optional("durable")?.oneOrMore("value names") ?? [] {
          _ = try name.word(of: [ValueName.term, ValueName.commit, ValueName.applied])
        }
      }
    ),
    (
      "agree",
      Section("Checks that all nodes report the same value for the same key.", Self(.agree)) {
        value("The value on which the nodes must agree, such as `checksum`.")
        Key("for_each", \.keys, .valueNames, "The values that form the key, such as `applied`.").required
      } check: { invariant, fields throws(ScenarioError) in
        guard invariant.keys.contains(invariant.value) else { return }
        throw try fields.required("for_each").error("a value always agrees with itself; expected other values")
      }
    ),
    (
      "monotonic",
      Section("Checks that a value never decreases on a node.", Self(.monotonic)) {
        value("The number that must not decrease, such as `term`.")
        Key("durable", \.isDurable, .flag, "Whether the value must not decrease across restarts either.")
      }
    ),
  ]

  /// Reads an element of `expect`. Returns nil if it is another kind of expectation.
  init?(_ element: Field, _ program: Scenario.ProgramChoice) throws(ScenarioError) {
    let word: String? = if case .text(let text, _) = element.value.content { text } else { nil }
    guard let (name, keys) = Self.sections.first(where: { $0.name == word || element.inner($0.name) != nil })
    else { return nil }
    guard program.processes?.runsCommands == true else {
      throw element.error(
        "'\(name)' checks the values that servers report; expected the program 'server', "
          + "found '\(program.name)', whose invariants 'safety' checks")
    }
    if word != nil {
      guard name == Kind.consensus.rawValue else {
        throw element.mismatch(expected: "a map such as {\(name): {value: NAME}}")
      }
      self.init(.consensus)
    } else {
      let fields = try FieldReader(element.value, name: element.name, keys: [name])
      self = try keys.read(fields.required(name))
    }
  }

  /// The invariant in scenario syntax.
  var written: Tree {
    let pairs = Self.sections.first { $0.name == kind.rawValue }?.keys.write(self) ?? []
    return pairs.isEmpty ? .plain(kind.rawValue) : .map(kind.rawValue, .map(pairs))
  }
}

extension Format<[String]> {
  static let valueNames = Format<String>.text.oneOrMore("value names")
}
