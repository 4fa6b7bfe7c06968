import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineStorage
import FaultlineSystem

/// Parses and validates scenarios, and fills in all defaults. Only the first error is reported, and an unknown key
/// takes precedence over a missing key. Sections are parsed in a fixed order (cluster, measures, workload, network,
/// disks, clocks, faults, expectations), because later sections refer to hosts defined in earlier ones.
package enum ScenarioReader {
  /// Reads a scenario from a file. This method always treats `settings` as trusted user input, so they can grant
  /// privileges. In this respect it differs from `read(text:file:settings:onPoint:guest:)`.
  ///
  /// - Throws: the first read, syntax or validation error.
  package static func read(
    path: String, settings: [(key: String, value: String)] = [], onPoint: (Scenario) -> Void = { _ in }
  ) throws(ScenarioError) -> Scenario {
    try TrustBoundary.enclose { () throws(ScenarioError) in
      TrustBoundary.current.trust(source: Tree.settingSource)
      return try read(checked: SourceText.read(scenarioAt: path), file: path, settings, onPoint)
    }
  }

  /// Parses and validates a scenario from YAML text.
  ///
  /// - Parameters:
  ///   - file: the file name for error messages.
  ///   - settings: overrides as key paths and YAML values, such as `cluster.raft.heartbeat` and `40ms`.
  ///     List elements are addressed by their index from 0, as in `faults.0.at`.
  ///   - onPoint: called with the scenario of each point of the sweep's grid, in the order of `SweepPlan.points`.
  ///   - guest: a program that is not in `Scenario.programs`.
  /// - Throws: the first error. An error in a setting is located in the file `--set`, on line 1, at its column in
  ///   `key=value`.
  package static func read(
    text: String, file: String, settings: [(key: String, value: String)] = [],
    onPoint: (Scenario) -> Void = { _ in },
    guest: (any ProgramSettings.Type)? = nil
  ) throws(ScenarioError) -> Scenario {
    try TrustBoundary.enclose { () throws(ScenarioError) in
      try read(checked: SourceText.checked(bytes: text.utf8, file: file), file: file, settings, onPoint, guest)
    }
  }

  /// Validates a document that Faultline has built, such as that of `ScenarioWriter.tree`.
  package static func read(written: Tree, guest: (any ProgramSettings.Type)? = nil) throws(ScenarioError)
    -> Scenario
  {
    try TrustBoundary.enclose { () throws(ScenarioError) in
      var tree = written
      try tree.admit(isNamedByUser: true)
      try tree.applyGrants([])
      var known = FaultCache()
      return try scenario(tree, &known, { _ in }, guest)
    }
  }

  /// Returns `scenario` with the seed, times, workload, faults and expectations of another one. `text` is untrusted,
  /// so it has no say in which programs run and what they may access.
  package static func read(scheduleIn text: String, for scenario: Scenario) throws(ScenarioError) -> Scenario {
    try TrustBoundary.enclose { () throws(ScenarioError) in
      var tree = ScenarioWriter.tree(scenario)
      try tree.admit(isNamedByUser: true)
      let other = try YAMLTree.read(text: text, file: "<schedule>")
      for key in ["seed", "duration", "heal_at", "workload", "faults", "expect"] {
        tree = tree.without(key)
        if let field = other?.whole.inner(key) { try tree.set(key, at: field.keyLocation, to: field.value) }
      }
      var known = FaultCache()
      return try self.scenario(tree, &known)
    }
  }

  private static func read(
    checked text: String, file: String, _ settings: [(key: String, value: String)], _ onPoint: (Scenario) -> Void,
    _ guest: (any ProgramSettings.Type)? = nil
  ) throws(ScenarioError) -> Scenario {
    guard var tree = try YAMLTree.read(text: text, file: file) else {
      throw ScenarioError(
        at: FileLocation(file: file), "the file is empty; expected a scenario, which begins with 'faultline: 1'")
    }
    try tree.admit(isNamedByUser: true)
    if TrustBoundary.current.trusts(tree.location) { TrustBoundary.current.trust(source: Tree.settingSource) }
    if !tree.isCompose { try tree.extend() }
    try tree.applyGrants(settings)
    var remaining = settings
    if tree.isCompose || tree.whole.inner("compose") != nil {
      let compose = try Catalog.compose(neededAt: tree.location)
      remaining = try compose.translate(&tree, settings: settings)
    }
    for setting in remaining { try tree.set(setting.key, to: setting.value) }
    var known = FaultCache()
    return try scenario(tree, &known, onPoint, guest)
  }

  static func scenario(
    _ tree: Tree, _ known: inout FaultCache, _ onPoint: (Scenario) -> Void = { _ in },
    _ guest: (any ProgramSettings.Type)? = nil
  ) throws(ScenarioError) -> Scenario {
    try rejectOtherVersion(tree)
    let tree = try selectedPoint(of: tree) ?? tree
    let fields = try FieldReader(tree, name: "", keys: Scenario.keys.names, later: Grammar.reservedTopLevelKeys)
    if let field = fields.optional("extends") ?? fields.optional("compose") ?? fields.optional("privileges") {
      throw field.keyError("this key can only be set in the scenario file")
    }
    if let field = fields.optional("images") { throw field.keyError("this key requires `compose`") }
    var scenario = try Scenario.keys.read(fields)
    let span = FaultSpan(duration: scenario.duration, healAt: scenario.healAt)

    let clusterField = try fields.required("cluster")
    var (cluster, nodeDisks) = try cluster(clusterField, Scenario.programs + (guest.map { [$0] } ?? []))
    if let measures = fields.optional("measures") {
      cluster.program = try cluster.program.settings.reading(measures: measures)
    }
    scenario.cluster = cluster
    let workload = fields.optional("workload")
    if let workload { scenario.workload = try .init(workload, cluster.program.about, scenario.duration) }
    let operations = scenario.workload.flatMap { plan in workload.map { (plan, $0) } }
    try cluster.program.settings.check(lasting: scenario.duration, operations, clusterField)
    let hosts = Hosts(
      cluster, clients: scenario.workload?.clients ?? 0, scenario.identity,
      otherRoles: Grammar.roleWords(besides: cluster.program))
    if let name = hosts.companions.first(where: cluster.nodes.contains) {
      throw clusterField.error("`identity` already has a host named '\(name)'; rename the node")
    }
    scenario.network = try network(fields.optional("network"), hosts)
    (scenario.disks, scenario.diskBudget) = try disks(fields.optional("disks"), nodeDisks: nodeDisks, hosts)
    if let rules = fields.optional("disks")?.inner("filesystem") {
      try FaultContext(hosts: hosts).requireRealPrograms(rules)
      scenario.fileSystem = try rules.word(FileSystemRules.self)
    }
    scenario.clocks = try clocks(fields.optional("clocks"), hosts)
    if let start = fields.optional("clocks")?.inner("start") { scenario.clockStart = try StartDate.read(start) }
    if fields.optional("telemetry")?.inner("sampler") == nil,
      let sampler = scenario.cluster.program.settings.defaultSampler(lasting: scenario.duration)
    {
      scenario.telemetry.sampler = sampler
    }
    if let field = fields.optional("telemetry") {
      try scenario.telemetry.check(field, hosts, lasting: scenario.duration)
    }

    let faults = fields.optional("faults")
    let context = faultContext(of: scenario, hosts)
    scenario.faults = try self.faults(faults, context, &known)
    if let hunt = fields.optional("hunt") { scenario.hunt = try HuntPlan(hunt, context) }
    if cluster.program.kind.usesRealProcesses { try rejectMisdirection(scenario, fields) }
    if let processes = cluster.program.processes, let faults { try check(scenario.faults, faults, for: processes) }
    if let workload, var plan = scenario.workload {
      plan.planFinalReads(workload, in: scenario)
      scenario.workload = plan
    }
    if scenario.heals == .core { try rejectLateFaults(scenario.faults, faults, span) }
    scenario.choices = try choices(
      fields.optional("choices"), hosts, scenario.faults, workload: scenario.workload != nil)
    for field in ["settle", "allow_exits", "sync_at"].compactMap(fields.optional) {
      try context.requireRealPrograms(field)
    }
    if cluster.program.kind.usesRealProcesses, fields.optional("expect") == nil {
      scenario.expectations = defaultExpectations(for: scenario.workload?.operations.base)
    } else {
      let expect = try fields.required("expect")
      scenario.expectations = try expectations(
        expect, cluster.program, workload: scenario.operationWindow != nil, scenario.workload?.operations.base,
        identity: scenario.identity != nil, nodes: cluster.nodes)
      try rejectAbsentKinds(scenario.expectations, scenario.faults, expect)
    }
    scenario.sweep = try sweep(fields.optional("sweep"), of: tree, onPoint)
    try confine(&scenario.cluster.program, fields)
    return scenario
  }

  /// Assigns the program's privileges and secrets. Must run last, when all of the user's grants are known.
  private static func confine(_ program: inout Scenario.ProgramChoice, _ fields: FieldReader) throws(ScenarioError)
  {
    let variables = fields.optional("variables")
    guard TrustBoundary.current.privileges != nil || variables != nil else { return }
    guard var settings = program.settings as? any ProgramSettings & SandboxedSettings else {
      throw try fields.required("cluster").error(
        "found the program '\(program.name)'; expected 'server' with a Compose file, `privileges` or `variables`")
    }
    if let variables {
      let compose = try Catalog.compose(neededAt: variables.keyLocation)
      settings.secrets = try compose.secrets(from: Secrets.keys.read(variables), at: variables)
    }
    settings.privileges = TrustBoundary.current.privileges
    program.settings = settings
  }

  private static func check(_ faults: [PlannedFault], _ list: Field, for processes: any ProcessSettings)
    throws(ScenarioError)
  {
    for (fault, field) in zip(faults, try list.list("a list of faults")) {
      if let trigger = fault.trigger { try processes.check(trigger, field.inner("when") ?? field) }
      if let trigger = fault.endTrigger { try processes.check(trigger, field.inner("until") ?? field) }
    }
    let impossible = ["pause", "power", "wipe", "clock", "disk", "damage", "hold_thread", "io_error"]
    guard processes.isRealTime, let fault = faults.flatMap(\.actions).first(where: { impossible.contains($0.kind) })
    else { return }
    throw list.error(
      "'\(fault.kind)' has no effect on a process that runs in real time"
        + (processes.realTimeReason.map { ", which is required here: \($0)" } ?? "") + "; remove it")
  }

  /// Rejects misdirected writes if the nodes are real processes, since their files do not consist of records.
  private static func rejectMisdirection(_ scenario: Scenario, _ fields: FieldReader) throws(ScenarioError) {
    let message = "writes to the files of external programs cannot be misdirected"
    let misdirects = scenario.faults.flatMap(\.actions).contains {
      ($0.fault as? DiskFault)?.change.misdirected != nil
    }
    if misdirects, let faults = fields.optional("faults") { throw faults.error(message) }
    let disks = [scenario.disks.base] + scenario.disks.exceptions.map(\.profile)
    if disks.contains(where: { !$0.misdirected.isZero }), let disks = fields.optional("disks") {
      throw disks.error(message)
    }
  }

  /// Checks the version of the format. This comes first, so that keys of other versions are not reported as unknown.
  private static func rejectOtherVersion(_ tree: Tree) throws(ScenarioError) {
    guard case .map(let entries) = tree.content, let entry = entries.first(where: { $0.key == "faultline" }) else {
      return
    }
    let version = Field(name: entry.key, keyLocation: entry.location, value: entry.value)
    let expected = "1, the only version of the format"
    guard try version.text(expected) == "1" else { throw version.mismatch(expected: expected) }
  }

  /// Whether a string matches `[a-z0-9][a-z0-9-]*` and has at most `limit` characters.
  package static func isName(_ text: String, limit: Int) -> Bool {
    let bytes = text.utf8
    return !bytes.isEmpty && bytes.count <= limit && bytes.first != UInt8(ascii: "-")
      && bytes.allSatisfy { (97...122).contains($0) || (48...57).contains($0) || $0 == UInt8(ascii: "-") }
  }
}

extension ScenarioReader {
  /// Parses a duration in the format of scenarios; returns nil if the text is malformed.
  package static func duration(_ text: String) -> Nanoseconds? { try? Units.duration(text) }
}
