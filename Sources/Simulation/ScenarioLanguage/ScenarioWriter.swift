import FaultlineEngine
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineSystem

/// Writes scenarios as canonical YAML, with explicit default values, a fixed key order, and one format for each
/// quantity. Parsing the output yields an equal scenario, and writing that scenario again yields the same text.
package enum ScenarioWriter {
  package static func yaml(_ scenario: Scenario) -> String { yaml(scenario, isBrief: false) }

  /// Serializes a scenario as canonical YAML.
  ///
  /// - Parameter isBrief: whether one-time faults omit the settings that have their default values.
  static func yaml(_ scenario: Scenario, isBrief: Bool) -> String {
    var lines = Lines(hosts: scenario.hosts, isBrief: isBrief)
    lines.add("faultline", "1")
    if let settings = scenario.cluster.program.settings as? any SandboxedSettings {
      if let privileges = settings.privileges { lines.add("privileges", privileges.written) }
      if let variables = settings.secrets.written { lines.add("variables", variables) }
    }
    for (key, value) in Scenario.keys.write(scenario) where key != "resources" { lines.add(key, value) }
    lines.cluster(scenario.cluster)
    lines.network(scenario.network)
    let rules = scenario.hosts.program.isReal ? [("filesystem", scenario.fileSystem.rawValue)] : []
    lines.perHost("disks", scenario.disks, more: [("budget", scenario.diskBudget.rawValue)] + rules) {
      DiskChange.keys.write($0.asChange)
    }
    let start = scenario.clockStart == .zero ? [] : [("start", StartDate.text(scenario.clockStart))]
    lines.perHost("clocks", scenario.clocks, more: start, ClockProfile.hostKeys.write)
    if scenario.resources != ResourceProfile() {
      lines.add("resources", CanonicalYAML.map(ResourceProfile.keys.write(scenario.resources)))
    }
    if let workload = scenario.workload, let client = scenario.cluster.program.about.client {
      lines.workload(workload.written(for: client))
    }
    lines.faults(scenario.faults)
    lines.choices(scenario.choices)
    let measures = scenario.cluster.program.settings.writtenMeasures
    if !measures.isEmpty { lines.add("measures", CanonicalYAML.map(measures)) }
    lines.expectations(scenario.expectations)
    if let sweep = scenario.sweep { lines.add("sweep", CanonicalYAML.sweep(sweep)) }
    if scenario.hunt != nil { lines.add("hunt", scenario.huntText) }
    return lines.text
  }
}

extension ScenarioWriter {
  /// Serializes a one-time fault without its name, in the form that `ScenarioReader.fault` reads. The `then` of a
  /// step counts from time zero.
  package static func text(of fault: PlannedFault, _ context: FaultContext) -> String {
    guard case .once(let at, let until, let action) = fault.schedule else {
      preconditionFailure("only one-time faults have a single line")
    }
    var terms = FaultParameters(fault, previous: .zero)
    terms.length = until > at ? .constant(until - at) : nil
    return CanonicalYAML.map(FaultParameters.once(context.hosts).write(terms) + action.fault.written(context))
  }

  /// Returns the scenario's pinned choices, each in the format of its `choices` list.
  package static func choices(_ scenario: Scenario) -> [String] {
    let hosts = scenario.hosts
    return scenario.choices.map { CanonicalYAML.map(CanonicalYAML.choice($0, hosts)) }
  }
}

/// A builder for the YAML text of a scenario.
private struct Lines {
  let hosts: Hosts
  let isBrief: Bool
  var text = ""

  mutating func add(_ key: String, _ value: String, level: Int = 0) {
    text += String(repeating: "  ", count: level) + "\(key): \(value)\n"
  }

  mutating func open(_ key: String, level: Int = 0) { text += String(repeating: "  ", count: level) + "\(key):\n" }

  mutating func item(_ value: String, level: Int) { text += String(repeating: "  ", count: level) + "- \(value)\n" }

  // MARK: Sections

  mutating func cluster(_ cluster: Scenario.Cluster) {
    open("cluster")
    if let roles = CanonicalYAML.roles(cluster) {
      open("roles", level: 1)
      for (name, role) in roles { add(name, role, level: 2) }
    } else {
      add("nodes", CanonicalYAML.nodes(cluster), level: 1)
    }
    if !cluster.program.kind.replacesName { add("program", cluster.program.name, level: 1) }
    let (key, settings) = cluster.program.settings.written(cluster.nodes)
    if !settings.isEmpty { open(key, level: 1) }
    for (key, value) in settings { add(key, value, level: 2) }
    add("restart_after", Units.text(cluster.restartAfter), level: 1)
    if let program = cluster.program.varied, !program.variantNames.isEmpty {
      open("variants", level: 1)
      for (index, name) in program.variantNames.enumerated() {
        add(
          CanonicalYAML.word(name),
          CanonicalYAML.map([(key, CanonicalYAML.map(program.written(ofVariant: index)))]), level: 2)
      }
    }
    if !cluster.zones.isEmpty { add("zones", CanonicalYAML.domains(cluster.zones, hosts), level: 1) }
    if !cluster.racks.isEmpty { add("racks", CanonicalYAML.domains(cluster.racks, hosts), level: 1) }
  }

  mutating func network(_ network: NetworkPlan) {
    open("network")
    // The reader rejects a queue limit without a bandwidth.
    var base = network.base.asChange
    if base.bandwidth == nil { base.queueLimit = nil }
    // It also rejects settings for failed connections if streams open instantly, and connection setup for datagrams.
    if network.base.connectsInstantly {
      base.setupTimeout = nil
      base.reconnect = nil
    }
    if network.base.transport == .datagram {
      base.setup = nil
      base.setupFailure = nil
    }
    for (key, value) in LinkChange.keys.write(base) { add(key, value, level: 1) }
    add("codec", network.encodesMessages ? "wire" : "typed", level: 1)
    guard !network.exceptions.isEmpty else { return }
    open("links", level: 1)
    for exception in network.exceptions {
      let ends = [
        ("from", CanonicalYAML.hosts(exception.from, hosts)), ("to", CanonicalYAML.hosts(exception.to, hosts)),
      ]
      item(CanonicalYAML.map(ends + LinkChange.keys.write(exception.change)), level: 2)
    }
  }

  /// Writes a section with the default settings for all hosts, followed by the per-host overrides.
  mutating func perHost<Profile>(
    _ section: String, _ settings: Scenario.PerHost<Profile>, more: CanonicalYAML.Pairs = [],
    _ spell: (Profile) -> CanonicalYAML.Pairs
  ) {
    open(section)
    for (key, value) in spell(settings.base) + more { add(key, value, level: 1) }
    guard !settings.exceptions.isEmpty else { return }
    open("hosts", level: 1)
    for exception in settings.exceptions {
      item(
        CanonicalYAML.map([("nodes", CanonicalYAML.hosts(exception.hosts, hosts))] + spell(exception.profile)),
        level: 2)
    }
  }

  mutating func workload(_ settings: CanonicalYAML.Pairs) {
    open("workload")
    for (key, value) in settings { add(key, value, level: 1) }
  }

  mutating func faults(_ faults: [PlannedFault]) {
    guard !faults.isEmpty else { return add("faults", "[]") }
    open("faults")
    let context = FaultContext(hosts: hosts)
    let once = FaultParameters.once(hosts)
    for (position, fault) in faults.enumerated() {
      var terms = FaultParameters(fault, previous: position == 0 ? .zero : faults[position - 1].start)
      terms.name = fault.name
      switch fault.schedule {
      case .once(let at, let until, let action):
        terms.length = fault.length ?? (until > at ? .constant(until - at) : nil)
        let action = action.fault.written(context)
        guard isBrief else {
          item(once.write(terms) + action)
          continue
        }
        // The brief form is one line that starts with the time and omits default values.
        if fault.id == UInt32(position + 1) { terms.id = nil }
        if fault.name == hosts.defaultName(of: fault) { terms.name = nil }
        let pairs = once.write(terms)
        let isTime = { (pair: (key: String, value: String)) in
          ["at", "then", "when", "until", "for"].contains(pair.key)
        }
        let shown = action.filter { !($0.key == "hold" && $0.value == "false") }
        item(CanonicalYAML.map(pairs.filter(isTime) + shown + pairs.filter { !isTime($0) }), level: 1)
      case .repeating(let nemesis):
        terms.every = nemesis.every
        terms.between = (nemesis.from - .zero)..<(nemesis.to - .zero)
        terms.swarms = nemesis.swarms
        terms.oneAtATime = nemesis.oneAtATime
        item(FaultParameters.repeating.write(terms))
        open("one_of", level: 2)
        for branch in nemesis.branches { item(CanonicalYAML.branch(branch, context), level: 3) }
      }
    }
  }

  /// Writes a list item with one line per key.
  private mutating func item(_ pairs: CanonicalYAML.Pairs) {
    item("\(pairs[0].key): \(pairs[0].value)", level: 1)
    for (key, value) in pairs.dropFirst() { add(key, value, level: 2) }
  }

  mutating func choices(_ choices: [NamedChoice]) {
    guard !choices.isEmpty else { return }
    open("choices")
    for choice in choices { item(CanonicalYAML.map(CanonicalYAML.choice(choice, hosts)), level: 1) }
  }

  mutating func expectations(_ expectations: [Scenario.Expectation]) {
    open("expect")
    for expectation in expectations { item(ExpectationParameters.text(expectation), level: 1) }
  }
}
