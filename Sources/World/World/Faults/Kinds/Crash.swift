import FaultlineLanguage
import FaultlinePrimitives
import FaultlineStorage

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

  package var preferredPlaces: [FaultPlace.Event?] {
    // Changes of names are rare among the writes, and many defects of recovery need one.
    let names = FaultPlace.Event.after([.truncate, .create, .rename, .remove])
    return [nil, nil, .before([.sync]), .before([.sync]), .after([.write]), names, names, .after([.send])]
  }

  package func change(_ host: inout HostState) { host.isDown = true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts { simulation.crash(host, by: fault) }
  }
}

/// Hosts lose power. Simulated programs lose all writes that were not durable, and real ones a part of them.
package struct PowerLoss: HostFault {
  package static let key = "power"
  package static let blank = PowerLoss(hosts: .random)
  package var hosts: Selector
  /// nil if the seed chooses.
  package var survival: Survival?
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<PowerLoss>] {
    let format = Format<Survival>.survival.checked { _, field throws(ScenarioError) in
      try context.requireRealPrograms(field)
    }
    return onlyHosts(
      "The hosts lose power at the same instant. This is a `crash` in which simulated programs lose all writes that were not yet durable, and real programs a part of them.",
      context) + [
        Key(
          "keeps", \.survival, format,
          "Beside `power`: what real programs keep of their unsynced changes. It is `nothing`, `everything`, or a number that stands for one of the states between."
        ).otherwise("drawn by the seed").page("how-to/crashes.md")
      ]
  }

  package func name(_ hosts: Hosts) -> String { "power of \(hosts.name(self.hosts))" }
  package var preferredPlaces: [FaultPlace.Event?] { Crash.blank.preferredPlaces }
  package func change(_ host: inout HostState) { host.isDown = true }

  package func resolved(by targets: TargetChoice) -> ResolvedFault? {
    guard let hosts = targets.hosts(hosts) else { return nil }
    return ResolvedFault(.power(.hosts(hosts), keeping: survival ?? targets.survival), hosts: hosts)
  }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for (position, host) in fault.hosts.enumerated() {
      if survival != nil, !simulation.isUp(host.index) {
        simulation.faults.credit(.hostsStopped, fault: Int32(fault.index))
      }
      simulation.crash(host, by: fault, losesPower: true)
      guard var survival else { continue }
      if case .part(let number) = survival { survival = .part(number &+ UInt32(position)) }
      simulation.losePower(of: host.index, keeping: survival, by: fault)
    }
  }
}

extension Format<Survival> {
  fileprivate static let survival = Format(
    read: { field throws(ScenarioError) in
      let expected = "nothing, everything, or a number"
      switch try field.text(expected) {
      case "nothing": return .nothing
      case "everything": return .everything
      case let text:
        guard let number = UInt32(text) else { throw field.mismatch(expected: expected) }
        return .part(number)
      }
    },
    write: \.word,
    schema: ["anyOf": [["enum": ["nothing", "everything"]], Format<UInt32>.integer(0...UInt32.max).schema]])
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
  /// Changes the files of a real program as a loss of power does, and records what is lost.
  fileprivate mutating func losePower(of index: Int, keeping survival: Survival, by fault: ActiveFault) {
    let survival = disks[index].unsynced == .lost ? .nothing : survival
    let losses = plan.system?.losePower(of: index, keeping: survival, at: clocks[index].reading(at: now)) ?? []
    faults.credit(.changesLost, fault: Int32(fault.index), count: UInt64(losses.count))
    // The latest losses come first, and explain most failures.
    for loss in losses.prefix(20) { write("(\(loss))", isHighlighted: true, by: index) }
    faults.records[fault.index].occurrences[fault.occurrence].losses += losses.map { "\(plan.names[index]): \($0)" }
  }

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
  package static func power(_ hosts: Selector, keeping survival: Survival? = nil) -> FaultAction {
    FaultAction(PowerLoss(hosts: hosts, survival: survival))
  }
  package static func wipe(_ hosts: Selector) -> FaultAction { FaultAction(Wipe(hosts: hosts)) }
}
