import ExternalProgram
import GossipProgram
import IdentityProgram
import Language
import MeshProgram
import RaftKVProgram
import ReplicaProgram
import Scenarios
import ServerProgram
import Synchronization
import World

extension Scenario {
  /// All programs. The first one is the default.
  package static let programs = included + AddedPrograms.take()
  fileprivate static let included: [any ProgramSettings.Type] = [
    RaftSettings.self, GossipSettings.self, ReplicaSettings.self, MeshSettings.self, ExternalSettings.self,
    ServerSettings.self,
  ]

  /// The measures and rare events of all programs.
  package static let measures = (Measure.common + programs.flatMap { $0.measures } + identityMeasures)
    .withoutRepeats
  package static let marks = programs.flatMap { $0.marks } + Mark.common
}

/// The programs that another package adds to its command line.
package enum AddedPrograms {
  private static let programs = Mutex<(list: [any ProgramSettings.Type], areTaken: Bool)>(([], false))

  /// - Precondition: no scenario was read before.
  /// - Returns: false if a program has this name already.
  package static func add(_ program: any ProgramSettings.Type) -> Bool {
    let taken = Scenario.included.flatMap { [$0.name, $0.section] }
    guard !taken.contains(program.name) else { return false }
    programs.withLock { programs in
      precondition(!programs.areTaken, "programs are added before any scenario is read")
      programs.list.append(program)
    }
    return true
  }

  fileprivate static func take() -> [any ProgramSettings.Type] {
    programs.withLock { programs in
      programs.areTaken = true
      return programs.list
    }
  }
}

extension Scenario.ProgramChoice {
  /// The default program, with its default settings.
  static var standard: Scenario.ProgramChoice {
    func standard<S: ProgramSettings>(_ program: S.Type) -> Scenario.ProgramChoice {
      .init(program.keys([]).standard)
    }
    return standard(Scenario.programs[0])
  }
}

extension FaultContext {
  /// All kinds of faults, in the order in which messages name them.
  static let allKinds = kinds + Scenario.programs.flatMap { $0.faults } + IdentitySettings.faults
}

extension [Scenario.Measure] {
  /// Several programs can have the same measure.
  fileprivate var withoutRepeats: [Scenario.Measure] {
    reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
  }
}

extension Scenario {
  static let identityMeasures = IdentitySettings.measures
  static let identityKey = Key<Scenario>(
    "identity", IdentitySettings.keys.format, IdentitySettings.keys.explanation,
    get: { $0.identity?.settings as? IdentitySettings }, set: { $0.identity = CompanionChoice($1) }
  ).listing(IdentitySettings.keys).otherwise("none").page("identity.md")
}

// MARK: - The program's part of `cluster`

extension ProgramSettings {
  /// Reads the program's section of `cluster`.
  static func read(_ cluster: FieldReader, nodes: [String]) throws(ScenarioError) -> Scenario.ProgramChoice {
    let (keys, field) = (keys(nodes), cluster.optional(section))
    let settings = try field.map { field throws(ScenarioError) in try keys.read(field) } ?? keys.standard
    try settings.check(field, cluster.place, nodes: nodes.count)
    return Scenario.ProgramChoice(settings)
  }

  /// Returns the settings as YAML, with the key of their section.
  func written(_ nodes: [String]) -> (key: String, settings: Spelling.Pairs) {
    (Self.section, Self.keys(nodes).write(self))
  }

  /// Reads `measures`.
  func reading(measures field: Field) throws(ScenarioError) -> Scenario.ProgramChoice {
    if case .map(let entries) = field.value.content, entries.isEmpty { return Scenario.ProgramChoice(self) }
    guard let keys = Self.measureKeys else {
      throw field.keyError("the program '\(Self.name)' has no measures that can be defined differently")
    }
    return Scenario.ProgramChoice(try keys.read(field, over: self))
  }

  /// Returns `measures` as YAML; empty if all definitions are the default ones.
  var writtenMeasures: Spelling.Pairs { Self.measureKeys?.write(self) ?? [] }

  /// Whether the section stands in the place of the program's name: `program: {command: [./node]}`.
  package static var replacesName: Bool { section == "program" }

  /// Describes the section in the documentation and the JSON Schema.
  static func key(_ nodes: [String]) -> Key<Scenario.Cluster> { Key(section, keys(nodes)) }
  /// Lists the keys of the section below another key.
  static func listed(in key: Key<Scenario.Cluster>, _ nodes: [String]) -> Key<Scenario.Cluster> {
    key.listing(keys(nodes))
  }

  /// The sections that a node's own entry and a variant can have, for the JSON Schema.
  static var nodeProperty: (key: String, value: SchemaValue)? { nodeKeys.map { (section, $0.schema) } }
  static var variantProperty: (key: String, value: SchemaValue)? {
    variantKeys.map { (section, ScenarioSchema.map("The settings.", $0.properties(hasDefaults: false))) }
  }
  static var measureProperties: [(key: String, value: SchemaValue)] {
    measureKeys?.properties(hasDefaults: false) ?? []
  }
}
