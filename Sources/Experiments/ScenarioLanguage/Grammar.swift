import FaultlineLanguage
import FaultlineScenarios
import FaultlineWorld

/// The words of the scenario format that are not declared as a `Key`, such as those of faults and expectations.
enum Grammar {
  static let node = ["name", "disk"] + Scenario.variedPrograms.map { $0.section }

  /// The keys of faults, and those that may stand beside them, with the fault to which they belong.
  static let actions = FaultContext.allKinds.map { $0.key }
  static let modes = FaultContext.allKinds.flatMap { modes(of: $0) }

  private static func modes<F: Fault>(of kind: F.Type) -> [(mode: String, action: String)] {
    kind.keys(FaultContext(hosts: Hosts(nodes: []))).dropFirst().map { ($0.name, kind.key) }
  }

  static let sweep = ["seeds", "vary"]

  /// Words that are reserved for later versions. Using them is an error.
  static let laterTop = ["mapek"]

  /// Words that select the nodes of some program by their roles.
  static let roleWords = Scenario.programs.flatMap { $0.about.roles.map(\.word) }
  static func roleWords(besides program: Scenario.ProgramChoice) -> [String] {
    roleWords.filter { word in !program.about.roles.contains { $0.word == word } }
  }
  /// Words that select hosts. Nodes must not have these names.
  static let selectorWords = roleWords + Selector.words.map(\.key)
  /// The same for roles. The others are the names of clients, and those of lists in placeholders.
  static let reservedRoles = selectorWords + ["c", "nodes", "peers"]
  /// Words that select a zone or a rack. Zones and racks must not have these names.
  static let domainWords = ["random", "leader"]
}
