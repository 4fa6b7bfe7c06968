import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

extension ScenarioReader {
  /// Parses a list of per-host overrides, such as `- {nodes: [n2], sync: 20ms}`.
  static func exceptions<Settings>(
    _ field: Field?, _ section: Section<Settings>, over base: Settings, _ hosts: Hosts, nodesOnly: Bool,
    _ expected: String
  ) throws(ScenarioError) -> [(hosts: [NodeID], settings: Settings)] {
    var exceptions: [([NodeID], Settings)] = []
    for element in try field?.list(expected) ?? [] {
      let fields = try FieldReader(element.value, name: element.name, keys: ["nodes"] + section.names)
      let members = try hosts.hosts(fields.required("nodes"), nodesOnly: nodesOnly)
      exceptions.append((members, try section.read(fields, over: base)))
    }
    return exceptions
  }

  static func clocks(_ field: Field?, _ hosts: Hosts) throws(ScenarioError) -> Scenario.PerHost<ClockProfile> {
    var clocks = Scenario.PerHost(base: ClockProfile.exact)
    guard let field else { return clocks }
    let fields = try FieldReader(field.value, name: field.name, keys: ClockProfile.keys.names + ["start", "hosts"])
    clocks.base = try ClockProfile.keys.read(fields)
    for exception in try exceptions(
      fields.optional("hosts"), ClockProfile.hostKeys, over: clocks.base, hosts, nodesOnly: false,
      "a list of maps with 'nodes' and clock settings")
    {
      clocks.exceptions.append(.init(hosts: exception.hosts, profile: exception.settings))
    }
    return clocks
  }

  /// Parses the `disks` section and applies per-node overrides.
  ///
  /// - Parameter nodeDisks: the disk settings in the entries of `cluster.nodes`.
  static func disks(
    _ field: Field?, nodeDisks: [NodeDisk], _ hosts: Hosts
  ) throws(ScenarioError) -> (disks: Scenario.PerHost<DiskProfile>, budget: DiskBudget) {
    var disks = Scenario.PerHost(base: DiskProfile.standard)
    var budget = DiskBudget.recoverable
    if let field {
      let fields = try FieldReader(
        field.value, name: field.name, keys: DiskChange.keys.names + ["budget", "filesystem", "hosts"])
      disks.base = try DiskChange.keys.read(fields, over: DiskChange()).applied(to: .standard)
      budget = try fields.optional("budget")?.word(DiskBudget.self) ?? budget
      for exception in try exceptions(
        fields.optional("hosts"), DiskChange.keys, over: DiskChange(), hosts, nodesOnly: true,
        "a list of maps with 'nodes' and the settings to override")
      {
        disks.exceptions.append(.init(hosts: exception.hosts, profile: exception.settings.applied(to: disks.base)))
      }
    }
    for disk in nodeDisks {
      let change = try DiskChange.keys.read(disk.field, over: DiskChange())
      disks.exceptions.append(.init(hosts: [disk.host], profile: change.applied(to: disks.base)))
    }
    return (disks, budget)
  }
}
