import FaultlineConfiguration
import FaultlineControlLoop

extension Key {
  /// Returns the `policy` key. Its value is the name of a policy, or a map that describes an external program.
  ///
  /// - Parameters:
  ///   - permanent: the remediations that `{always: […]}` may list; empty if the program has no such policy.
  ///   - names: the included policies, as the documentation lists them.
  ///   - external: the keys of an external policy.
  package static func policy(
    among policies: [Policy], permanent: [Remediation] = [], documented names: String,
    external: Section<PolicyCommand> = PolicyCommand.keys,
    _ policy: any WritableKeyPath<Settings, Policy> & Sendable,
    _ command: any WritableKeyPath<Settings, PolicyCommand?> & Sendable
  ) -> Key {
    let named: SchemaValue = ["enum": .words(policies.map(\.name))]
    let list: SchemaValue = ["type": "array", "items": ["enum": .words(permanent.map(\.word))]]
    let always = ScenarioSchema.map(
      "A fixed configuration: remediations that are always in effect.", [("always", list)])
    let format = Format<(policy: Policy, command: PolicyCommand?)>(
      read: { field throws(ScenarioError) in
        if !permanent.isEmpty, field.inner("always") != nil { return (try .always(field, among: permanent), nil) }
        if field.entries != nil { return (.guarded, try external.read(field)) }
        let name = try field.word(of: policies.map(\.name))
        return (policies.first { $0.name == name } ?? .guarded, nil)
      },
      write: { $0.command.map(external.format.write) ?? $0.policy.written },
      schema: ["anyOf": permanent.isEmpty ? [named, external.schema] : [named, external.schema, always]])
    return Key(
      "policy", format, "The remediation policy: \(names), or an external program.",
      get: { ($0[keyPath: policy], $0[keyPath: command]) },
      set: { settings, value in
        settings[keyPath: policy] = value.policy
        settings[keyPath: command] = value.command
      }
    ).page("how-to/policies.md").otherwise("`guarded`").listing(external)
  }
}

extension Policy {
  /// The value of the `policy` key that selects this policy.
  package var written: Tree {
    guard let permanentRemediations else { return .word(name) }
    return .map("always", .list(permanentRemediations.map { .plain($0.word) }))
  }

  fileprivate static func always(_ field: Field, among remediations: [Remediation]) throws(ScenarioError) -> Policy
  {
    let list = try FieldReader(field.value, name: field.name, keys: ["always"]).required("always")
    var words: [String] = []
    for element in try list.list("a list of remediation actions, such as [throttle]") {
      words.append(try element.word(of: remediations.map(\.word)))
    }
    return always(remediations.filter { words.contains($0.word) })
  }
}

extension Format<RemediationSet> {
  package static func remediations(of system: ManagedSystem) -> Format {
    let all = system.remediations
    let names = all.map(\.word)
    return Format(
      read: { field throws(ScenarioError) in
        var remediations: RemediationSet = []
        for element in try field.list("a list of remediation actions, such as [restart]") {
          let word = try element.word(of: names)
          for remediation in all where remediation.word == word { remediations.insert(RemediationSet(remediation)) }
        }
        return all.allSatisfy(remediations.contains) ? .all : remediations
      },
      write: { Tree.list(all.filter($0.contains).map { .plain($0.word) }) },
      schema: ["type": "array", "items": ["enum": .words(names)]])
  }
}
