import FaultlineControlLoop
import FaultlineLanguage

extension Key {
  /// Returns the `policy` key. Its value is the name of a policy, or a map that describes an external program.
  ///
  /// - Parameter names: the included policies, as the documentation lists them.
  package static func policy(
    among policies: [Policy], documented names: String, _ policy: any WritableKeyPath<Settings, Policy> & Sendable,
    _ command: any WritableKeyPath<Settings, PolicyCommand?> & Sendable
  ) -> Key {
    let format = Format<(policy: Policy, command: PolicyCommand?)>(
      read: { field throws(ScenarioError) in
        if field.entries != nil { return (.guarded, try PolicyCommand.keys.read(field)) }
        let name = try field.word(of: policies.map(\.name))
        return (policies.first { $0.name == name } ?? .guarded, nil)
      },
      write: { $0.command.map(PolicyCommand.keys.format.write) ?? CanonicalYAML.word($0.policy.name) },
      schema: ["anyOf": [["enum": .words(policies.map(\.name))], PolicyCommand.keys.schema]])
    return Key(
      "policy", format, "The remediation policy: \(names), or an external program.",
      get: { ($0[keyPath: policy], $0[keyPath: command]) },
      set: { settings, value in
        settings[keyPath: policy] = value.policy
        settings[keyPath: command] = value.command
      }
    ).page("how-to/policies.md").otherwise("`guarded`").listing(PolicyCommand.keys)
  }
}

extension Format<RemedySet> {
  package static func remedies(of system: ManagedSystem) -> Format {
    let all = system.remedies
    let names = all.map(\.word)
    return Format(
      read: { field throws(ScenarioError) in
        var remedies: RemedySet = []
        for element in try field.list("a list of remediation actions, such as [restart]") {
          let word = try element.word(of: names)
          for remedy in all where remedy.word == word { remedies.insert(RemedySet(remedy)) }
        }
        return all.allSatisfy(remedies.contains) ? .all : remedies
      },
      write: { CanonicalYAML.list(all.filter($0.contains).map(\.word)) },
      schema: ["type": "array", "items": ["enum": .words(names)]])
  }
}
