import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineHealing

/// The keys with which a node or a variant overrides the settings of the cluster.
///
/// The keys are parsed again for each server, because randomization and shrinking change the settings below them.
package struct RaftOverride: Hashable, Sendable {
  /// The keys, without `healing.policy`.
  private let field: Field
  private let keys: [Key<RaftSettings>]
  /// Holds the value of `healing.policy`; nil if it is not set. It is parsed only once, because the paths of a command
  /// depend on the file system.
  private var policySource: ClusterHealingSettings?

  /// Parses the keys of `section`, and checks that they can be applied to each of `bases`.
  init(_ field: Field, _ section: Section<RaftSettings>, over bases: [RaftSettings]) throws(ScenarioError) {
    let results = try bases.map { base throws(ScenarioError) in try section.read(field, over: base) }
    self.field = field.withoutHealingPolicy
    keys = section.keys.filter { field.inner($0.name) != nil }
    if field.inner("healing")?.inner("policy") != nil { policySource = results[0].healing }
  }

  /// Whether the keys change more than the wire version.
  var changesRules: Bool { keys.contains { $0.name != "wire_version" } }

  var setsHealingPolicy: Bool { policySource != nil }

  func sets(_ key: String) -> Bool { field.inner(key) != nil }

  /// The override for a baseline run, in which a loop that it configures applies no remediation.
  var withoutRemediations: RaftOverride {
    guard sets("healing") else { return self }
    var settings = RaftSettings()
    apply(to: &settings)
    var override = self
    override.policySource = settings.healing?.withoutRemediations
    return override
  }

  var written: Tree.Pairs {
    Self.pairs(of: field).map { key, value in
      guard key == "healing", let policySource, let healing = field.inner(key) else { return (key, value) }
      let policy = ClusterHealingSettings.policyKey().value(policySource).map { [("policy", $0)] } ?? []
      return (key, Tree.map(Self.pairs(of: healing) + policy))
    }
  }

  private static func pairs(of field: Field) -> Tree.Pairs {
    (field.entries ?? []).map { ($0.key, $0.field.value.canonical()) }
  }

  func apply(to settings: inout RaftSettings) {
    for key in keys {
      do {
        try field.inner(key.name).map { value throws(ScenarioError) in try key.read(value, &settings) }
      } catch {
        preconditionFailure("a key that was valid when the scenario was read must stay valid: \(error)")
      }
    }
    guard let policySource else { return }
    settings.healing?.loop.policy = policySource.loop.policy
    settings.healing?.command = policySource.command
  }

  package static func == (left: Self, right: Self) -> Bool { left.written.elementsEqual(right.written, by: ==) }
  package func hash(into hasher: inout Hasher) { hasher.combine(Tree.map(written)) }
}

extension Field {
  fileprivate var withoutHealingPolicy: Field {
    guard case .map(var entries) = value.content, let index = entries.firstIndex(where: { $0.key == "healing" }),
      case .map(let healing) = entries[index].value.content
    else { return self }
    entries[index].value.content = .map(healing.filter { $0.key != "policy" })
    return Field(
      name: name, keyLocation: keyLocation, value: Tree(location: value.location, content: .map(entries)))
  }
}
