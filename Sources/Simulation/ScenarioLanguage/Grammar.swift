import FaultlineEngine
import FaultlineScenarios

/// The scenario keywords that are not declared as a `Key`, such as fault and expectation names.
package enum Grammar {
  static let node = ["name", "disk"] + Scenario.variedPrograms.map { $0.section }

  /// The keys that name a fault action, such as `crash`.
  static let actions = FaultContext.allKinds.map { $0.key }
  /// The optional keys that modify a fault action. Each is paired with the name of the action that it modifies.
  static let modes = FaultContext.allKinds.flatMap { modes(of: $0) }

  private static func modes<F: Fault>(of kind: F.Type) -> [(mode: String, action: String)] {
    kind.keys(FaultContext(hosts: Hosts(nodes: []))).dropFirst().map { ($0.name, kind.key) }
  }

  static let sweep = ["seeds", "vary", "point"]

  /// Top-level keys reserved for future versions. Using them is an error.
  static let reservedTopLevelKeys = ["mapek"]

  /// The keywords that select nodes by role, such as `leader`, collected from all programs.
  static let roleWords = Scenario.programs.flatMap { $0.about.roles.map(\.word) }
  static func roleWords(besides program: Scenario.ProgramChoice) -> [String] {
    roleWords.filter { word in !program.about.roles.contains { $0.word == word } }
  }
  /// The host selector keywords, which are not allowed as node names.
  package static let selectorWords = roleWords + Selector.words.map(\.key) + Selector.State.allCases.map(\.rawValue)
  /// The names that cannot be used for roles: the selector keywords, the prefix `c` of client names, and the
  /// placeholder names `nodes` and `peers`.
  static let reservedRoles = selectorWords + ["c", "nodes", "peers"]
  /// The zone and rack selector keywords, which are not allowed as zone or rack names.
  static let domainWords = ["random", "leader"]
}
