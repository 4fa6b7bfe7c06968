import FaultlineConfiguration

/// A fault that reports false CPU or memory utilization to processes. The actual utilization does not change.
package struct WrongSensor: HostFault {
  package static let key = "sensor"
  package static let blank = WrongSensor(hosts: .random)
  package var hosts: Selector
  /// The reported utilization in parts per million; nil reports the true value.
  package var cpu, memory: UInt64?

  package static func keys(_ context: FaultContext) -> [Key<WrongSensor>] {
    let share = Format<UInt64>.parts(decimals: 4, 0...1_000_000, "a percentage from 0% to 100%")
    return settings("Reports false CPU or memory utilization to the processes.") {
      nodes("The hosts with a faulty sensor.", context)
      Key("cpu", \.cpu, share, "The reported CPU utilization.").otherwise("the true value")
      Key(
        "memory", \.memory, share, "The reported memory usage, as a percentage of the limit in `resources`."
      )
      .otherwise("the true value")
    }
  }

  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    try context.requireResources(field)
    guard let memory = field.inner("memory") else {
      if field.inner("cpu") == nil { throw field.error("found no reading to override; expected 'cpu' or 'memory'") }
      return
    }
    guard context.resources.limit == nil else { return }
    throw memory.keyError("memory has no limit; expected one, as in resources: {memory: 512MiB}")
  }

  package func name(_ hosts: Hosts) -> String { "wrong sensor on \(hosts.name(self.hosts))" }
  package static var showsSettings: Bool { true }
  package var effects: [FaultRecord.Effect] { [.readingsFalsified] }

  package func change(_ host: inout HostState) {
    host.reportedCPU = cpu ?? host.reportedCPU
    host.reportedMemory = memory ?? host.reportedMemory
  }
}
