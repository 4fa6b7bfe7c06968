import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

extension NodeInvariant.Kind {
  var keys: Section<NodeInvariant> {
    func value(_ explanation: String) -> Key<NodeInvariant> { Key("value", \.value, .text, explanation).required }
    let within = Key(
      "within", \NodeInvariant.within, .positiveDuration,
      "How long to wait for lagging nodes after the final reads."
    ).otherwise("`settle.limit`")
    let blank = NodeInvariant(self)
    switch self {
    case .consensus:
      return Section("Checks the values `term`, `role` and `commit` of real servers against Raft's rules.", blank) {
        Key("durable", \.durableValues, .valueNames, "The values that must not decrease across restarts.")
          .written { !$0.durableValues.isEmpty }.otherwise("none")
        within
      } check: { _, fields throws(ScenarioError) in
        for name in try fields.optional("durable")?.oneOrMore("value names") ?? [] {
          _ = try name.word(of: [ValueName.term, ValueName.commit, ValueName.applied])
        }
      }
    case .agree:
      return Section("Checks that all nodes report the same value for the same key.", blank) {
        value("The value on which the nodes must agree, such as `checksum`.")
        Key("for_each", \.keys, .valueNames, "The values that form the key, such as `applied`.").required
      } check: { invariant, fields throws(ScenarioError) in
        guard invariant.keys.contains(invariant.value) else { return }
        throw try fields.required("for_each").error("a value always agrees with itself; expected other values")
      }
    case .monotonic:
      return Section("Checks that a value never decreases on a node.", blank) {
        value("The number that must not decrease, such as `term`.")
        Key("durable", \.isDurable, .flag, "Whether the value must not decrease across restarts either.")
      }
    case .catchUp:
      return Section("Checks that all nodes reach the most advanced node after the faults have healed.", blank) {
        value("The number that measures a node's progress, such as `applied`.")
        within
        Key("work", \.work, .valueNames, "The values that must not keep changing without progress, such as `term`.")
          .written { !$0.work.isEmpty }.otherwise("none")
      }
    }
  }
}

extension NodeInvariant {
  /// Reads an element of `expect`. Returns nil if it is another kind of expectation.
  init?(_ element: Field, _ program: Scenario.ProgramChoice) throws(ScenarioError) {
    let word: String? = if case .text(let text, _) = element.value.content { text } else { nil }
    guard let kind = Kind.allCases.first(where: { $0.rawValue == word || element.inner($0.rawValue) != nil })
    else { return nil }
    guard program.processes?.runsCommands == true else {
      throw element.error(
        "'\(kind.rawValue)' checks the values that servers report; expected the program 'server', "
          + "found '\(program.name)', whose invariants 'safety' checks")
    }
    if word != nil {
      guard kind == .consensus else {
        throw element.mismatch(expected: "a map such as {\(kind.rawValue): {value: NAME}}")
      }
      self.init(kind)
    } else {
      let fields = try FieldReader(element.value, name: element.name, keys: [kind.rawValue])
      self = try kind.keys.read(fields.required(kind.rawValue))
    }
  }

  /// The invariant in scenario syntax.
  var written: Tree {
    let pairs = kind.keys.write(self)
    return pairs.isEmpty ? .plain(kind.rawValue) : .map(kind.rawValue, .map(pairs))
  }
}

extension Format<[String]> {
  fileprivate static let valueNames = Format(
    read: { field throws(ScenarioError) in try field.oneOrMore("value names").map(Format<String>.text.read) },
    write: { Tree.list($0.map(Tree.string)) },
    schema: ["type": ["string", "array"], "items": ["type": "string"]])
}
