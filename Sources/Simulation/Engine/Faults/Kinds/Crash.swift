import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineStorage

/// A fault that crashes processes and restarts them when it ends.
package struct Crash: HostFault {
  package static let key = "crash"
  package static let blank = Crash(hosts: .random)
  package var hosts: Selector
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<Crash>] {
    onlyHosts(
      "Crashes the selected processes and restarts them when the fault ends. Unsynced writes may be lost.",
      context)
  }

  package var preferredTriggers: [FaultTrigger.Event?] {
    // Metadata operations are much rarer than writes, but many recovery bugs require a crash after one.
    let names = FaultTrigger.Event.after([.truncate, .create, .rename, .remove])
    return [nil, nil, .before([.sync]), .before([.sync]), .after([.write]), names, names, .after([.send])]
  }

  package func change(_ host: inout HostState) { host.isDown = true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts { simulation.crash(host, by: fault) }
  }
}

/// A fault that cuts power to hosts. Simulated programs lose all unsynced writes; real programs may keep some.
package struct PowerLoss: HostFault {
  package static let key = "power"
  package static let blank = PowerLoss(hosts: .random)
  package var hosts: Selector
  /// Specifies which of a real program's unsynced file changes survive the power loss; nil chooses randomly.
  package var survival: Survival?
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<PowerLoss>] {
    let format = Format<Survival>.survival.checked { _, field throws(ScenarioError) in
      try context.requireRealPrograms(field)
    }
    return onlyHosts(
      "Cuts power to the selected hosts simultaneously and restarts them when the fault ends. Simulated "
        + "programs lose all unsynced writes; real programs lose a subset.",
      context) + [
        Key(
          "keeps", \.survival, format,
          "Which of a real program's unsynced file changes survive a `power` fault: `nothing`, `everything`, "
            + "or a number that selects a subset."
        ).otherwise("chosen from the seed").page("how-to/crashes.md")
      ]
  }

  package func name(_ hosts: Hosts) -> String { "power of \(hosts.name(self.hosts))" }
  package var preferredTriggers: [FaultTrigger.Event?] { Crash.blank.preferredTriggers }
  package func change(_ host: inout HostState) { host.isDown = true }

  package func resolved(by targets: TargetResolver) -> ResolvedFault? {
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
    write: { .plain($0.word) },
    schema: ["anyOf": [["enum": ["nothing", "everything"]], Format<UInt32>.integer(0...UInt32.max).schema]])
}

/// A fault that crashes processes and restarts them with empty disks when it ends.
package struct Wipe: HostFault {
  package static let key = "wipe"
  package static let blank = Wipe(hosts: .random)
  package var hosts: Selector

  package static func keys(_ context: FaultContext) -> [Key<Wipe>] {
    onlyHosts("Crashes the selected processes and restarts them with empty disks when the fault ends.", context)
  }

  package func change(_ host: inout HostState) { host.isDown = true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts { simulation.wipe(host, by: fault) }
  }
}

extension Simulation {
  /// Applies a power loss to a real program's files and records the lost changes.
  fileprivate mutating func losePower(of index: Int, keeping survival: Survival, by fault: ActiveFault) {
    let survival = disks[index].unsynced == .lost ? .nothing : survival
    let losses = plan.system?.losePower(of: index, keeping: survival, at: clocks[index].reading(at: now)) ?? []
    faults.credit(.changesLost, fault: Int32(fault.index), count: UInt64(losses.count))
    // The latest losses come first, and explain most failures.
    for loss in losses.prefix(20) { note(loss.description, on: index) }
    faults.records[fault.index].occurrences[fault.occurrence].losses += losses
  }

  /// Crashes a process and, if the `DiskBudget` allows the data loss, replaces its disk with an empty one.
  fileprivate mutating func wipe(_ host: NodeID, by fault: ActiveFault) {
    let index = host.index
    let wipes = mayImpair(index)
    crash(host, by: fault)
    guard wipes else {
      let stored = processes[index].disk.files.durable.reduce(0) { $0 + $1.count }
      return faults.noteSpared(stored, of: host, by: Int32(fault.index))
    }
    faults.noteDamage(to: host, by: Int32(fault.index))
    checker.observeDataLoss(process: index)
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

// MARK: - Hunts

extension Crash: HuntedFault {
  package static func traits(in space: FaultSpace) -> HuntTraits? {
    HuntTraits(weight: 3, .immediate, trigger: .sometimes)
  }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    [.crash(source.widened(target))]
  }

  package static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    let crash = FaultAction.crash(target.nodeSelector)
    guard target.testsRecovery else { return [Experiment("crash", .uncommon, crash)] }
    return [
      Experiment("crash", .common, crash), Experiment("long outage", .common, crash, course: .longest),
      Experiment("repeated crashes", .variation, crash, course: .repeated),
    ]
  }
}

extension PowerLoss: HuntedFault {
  package static func traits(in space: FaultSpace) -> HuntTraits? {
    HuntTraits(weight: space.isSingleNode ? 8 : 4, .immediate, trigger: .sometimes)
  }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    [.power(source.widened(target))]
  }

  package static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    target.testsRecovery ? [Experiment("power loss", .common, .power(target.nodeSelector))] : []
  }

  /// Lets the run's seed choose which changes survive.
  package func mutated(_ draws: Draws) -> PowerLoss { PowerLoss(hosts: hosts) }

  package var simplified: [PowerLoss] { survival == .nothing ? [] : [PowerLoss(hosts: hosts, survival: .nothing)] }
}

extension Wipe: HuntedFault {
  package static var isDestructive: Bool { true }
  package static func traits(in space: FaultSpace) -> HuntTraits? { HuntTraits(weight: 3) }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    [.wipe(target)]
  }

  package static func variants(on target: Selector, _ source: FaultSource) -> [(name: String, action: FaultAction)]
  {
    [(key, .wipe(target))]
  }
}
