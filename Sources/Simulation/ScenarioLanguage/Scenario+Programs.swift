import FaultlineConfiguration
import FaultlineEngine
import FaultlineScenarios
import Synchronization

/// The registry of programs that scenarios can use. An executable registers them at startup; the library registers
/// none.
package struct Catalog: Sendable {
  fileprivate var programs: [any ProgramSettings.Type] = []
  /// The settings type of the `identity` section; nil if the section is unavailable.
  fileprivate var companion: (any CompanionSettings.Type)?
  private var compose: (any ComposeImporting.Type)?

  /// The program catalog while programs can still be registered. It becomes nil when the catalog is first used,
  /// which closes registration.
  private static let growing = Mutex<Catalog?>(Catalog())

  fileprivate static let complete = growing.withLock { $0.take() ?? Catalog() }

  /// Registers a program so that scenarios can use it.
  ///
  /// - Precondition: no scenario has been parsed yet.
  /// - Returns: false if the program's name is already registered.
  package static func add(_ program: any ProgramSettings.Type) -> Bool {
    change { catalog in
      let taken = catalog.programs.flatMap { [$0.name, $0.section] }
      guard !taken.contains(program.name) else { return false }
      catalog.programs.append(program)
      return true
    }
  }

  /// Registers the settings type for the scenario's `identity` section.
  ///
  /// - Precondition: no scenario has been parsed yet.
  package static func add(companion: any CompanionSettings.Type) { change { $0.companion = companion } }

  /// Registers the support for Compose files.
  ///
  /// - Precondition: no scenario has been parsed yet.
  package static func add(compose: any ComposeImporting.Type) { change { $0.compose = compose } }

  /// Returns the support for Compose files, which the value at `location` needs.
  static func compose(neededAt location: FileLocation) throws(ScenarioError) -> any ComposeImporting.Type {
    guard let compose = complete.compose else {
      throw ScenarioError(
        at: location, "this executable cannot read Compose files; call `IncludedPrograms.add()` first")
    }
    return compose
  }

  private static func change<Result: Sendable>(_ body: (inout Catalog) -> Result) -> Result {
    growing.withLock { growing in
      guard var catalog = growing else { preconditionFailure("programs must be added before parsing scenarios") }
      defer { growing = catalog }
      return body(&catalog)
    }
  }
}

extension Scenario {
  /// All registered programs. The first is the default for `cluster.program`.
  package static let programs = Catalog.complete.programs
  static let variedPrograms = programs.compactMap { $0 as? any OverridableSettings.Type }

  /// The measures of all registered programs.
  package static let measures =
    (Measure.common + programs.flatMap { $0.about.measures } + Measure.ofGroups + identityMeasures)
    .withoutDuplicates
  package static let marks = programs.flatMap { $0.about.marks } + Mark.common
}

extension FaultContext {
  /// All fault types, in the order in which messages list them.
  static let allKinds =
    kinds + Scenario.programs.flatMap { $0.about.faults } + (Catalog.complete.companion?.faults ?? [])
}

extension [Scenario.Measure] {
  /// The measures without duplicates, which occur when programs share a measure.
  fileprivate var withoutDuplicates: [Scenario.Measure] {
    reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
  }
}

extension Scenario {
  static let identityMeasures = Catalog.complete.companion?.measures ?? []
  /// The definition of the `identity` scenario key; empty if no identity system is registered.
  static let identityKeys = Catalog.complete.companion.map { [$0.key] } ?? []
}

extension CompanionSettings {
  fileprivate static var key: Key<Scenario> {
    Key<Scenario>(
      "identity", keys.format, keys.explanation, get: { $0.identity?.settings as? Self },
      set: { $0.identity = Scenario.CompanionChoice($1) }
    ).listing(keys).otherwise("none").page("reference/identity.md")
  }
}

// MARK: - The program's part of `cluster`

extension ProgramSettings {
  /// Reads the program's section of `cluster`.
  static func read(_ cluster: FieldReader, nodes: [String]) throws(ScenarioError) -> Scenario.ProgramChoice {
    let keys = keys(nodes)
    // Default paths are relative to the section. It belongs to the scenario's file even if `--set` has added it.
    let field = cluster.optional(section).map { field in
      guard field.value.location.file == Tree.settingSource, field.entries != nil else { return field }
      let value = Tree(location: cluster.location, content: field.value.content)
      return Field(name: field.name, keyLocation: field.keyLocation, value: value)
    }
    let settings = try field.map { field throws(ScenarioError) in try keys.read(field) } ?? keys.standard
    try settings.check(field, cluster.location, nodes: nodes.count)
    return Scenario.ProgramChoice(settings)
  }

  /// Returns the name of the program's section in a scenario, and these settings as key-value pairs.
  func written(_ nodes: [String]) -> (key: String, settings: Tree.Pairs) {
    (Self.section, Self.keys(nodes).write(self))
  }

  /// Returns these settings with the scenario's `measures` section applied.
  func reading(measures field: Field) throws(ScenarioError) -> Scenario.ProgramChoice {
    if case .map(let entries) = field.value.content, entries.isEmpty { return Scenario.ProgramChoice(self) }
    guard let keys = Self.measureKeys else {
      throw field.keyError("the program '\(Self.name)' has no configurable measures")
    }
    return Scenario.ProgramChoice(try keys.read(field, over: self))
  }

  /// The scenario's `measures` section as key-value pairs. Empty if every measure uses its default definition.
  var writtenMeasures: Tree.Pairs { Self.measureKeys?.write(self) ?? [] }

  /// Whether the settings replace the program name, as in `program: {command: [./node]}`.
  package static var replacesName: Bool { section == "program" }

  /// Returns the key that describes the program's section in the documentation and the JSON Schema.
  static func key(_ nodes: [String]) -> Key<Scenario.Cluster> { Key(section, keys(nodes)) }
  /// Returns a copy of `key` whose documentation lists the program's keys as subkeys.
  static func listed(in key: Key<Scenario.Cluster>, _ nodes: [String]) -> Key<Scenario.Cluster> {
    key.listing(keys(nodes))
  }

  static var measureProperties: [(key: String, value: SchemaValue)] {
    measureKeys?.properties(hasDefaults: false) ?? []
  }
}

/// The JSON Schema properties for per-node overrides and variants.
extension OverridableSettings {
  static var nodeProperty: (key: String, value: SchemaValue) { (section, nodeKeys.schema) }
  static var variantProperty: (key: String, value: SchemaValue) {
    (
      section,
      ScenarioSchema.map(
        "The program settings that this variant overrides.", variantKeys.properties(hasDefaults: false))
    )
  }
}
