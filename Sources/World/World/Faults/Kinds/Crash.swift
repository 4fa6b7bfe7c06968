import FaultlineLanguage
import FaultlinePrimitives

/// Processes crash, and start again when the fault ends.
package struct Crash: HostFault {
  package static let key = "crash"
  package static let blank = Crash(hosts: .random)
  package var hosts: Selector
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<Crash>] {
    onlyHosts(
      "The processes crash, and start again when the fault ends. Writes that were not durable may be lost.",
      context)
  }

  package func change(_ host: inout HostState) { host.isDown = true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts { simulation.crash(host, by: fault) }
  }
}

/// Hosts lose power: like a crash, but no write that was not durable survives.
package struct PowerLoss: HostFault {
  package static let key = "power"
  package static let blank = PowerLoss(hosts: .random)
  package var hosts: Selector
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<PowerLoss>] {
    onlyHosts(
      "The hosts lose power at the same instant. This is a `crash` that loses all writes that were not yet durable.",
      context)
  }

  package func name(_ hosts: Hosts) -> String { "power of \(hosts.name(self.hosts))" }
  package func change(_ host: inout HostState) { host.isDown = true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts { simulation.crash(host, by: fault, losesPower: true) }
  }
}

/// Processes crash, and start again with empty disks when the fault ends.
package struct Wipe: HostFault {
  package static let key = "wipe"
  package static let blank = Wipe(hosts: .random)
  package var hosts: Selector

  package static func keys(_ context: FaultContext) -> [Key<Wipe>] {
    onlyHosts("The processes crash, and start again with empty disks when the fault ends.", context)
  }

  package func change(_ host: inout HostState) { host.isDown = true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts { simulation.wipe(host, by: fault) }
  }
}

extension Simulation {
  /// Crashes a process and replaces its disk with an empty one, if the budget allows it.
  fileprivate mutating func wipe(_ host: NodeID, by fault: ActiveFault) {
    let index = host.index
    let wipes = mayImpair(index)
    crash(host, by: fault)
    guard wipes else {
      let stored = processes[index].disk.files.durable.reduce(0) { $0 + $1.count }
      return faults.noteSpared(stored, of: host, by: Int32(fault.index))
    }
    faults.noteDamage(to: host, by: Int32(fault.index))
    checker.observeForgetting(process: index)
    processes[index].disk.wipe()
    faults.credit(.disksWiped, fault: Int32(fault.index))
  }
}

extension FaultAction {
  package static func crash(_ hosts: Selector) -> FaultAction { FaultAction(Crash(hosts: hosts)) }
  package static func power(_ hosts: Selector) -> FaultAction { FaultAction(PowerLoss(hosts: hosts)) }
  package static func wipe(_ hosts: Selector) -> FaultAction { FaultAction(Wipe(hosts: hosts)) }
}
