import FaultlineConfiguration
import FaultlinePrimitives

/// A fault that pauses processes and queues their inputs.
package struct Pause: HostFault {
  package static let key = "pause"
  package static let blank = Pause(hosts: .random)
  package var hosts: Selector
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<Pause>] {
    onlyHosts("Pauses the selected processes and queues their inputs.", context)
  }

  package var endsWithProcess: Bool { true }
  package var effects: [FaultRecord.Effect] { [.inputsDelayed] }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    let paused = fault.incarnations.count { $0 != ActiveFault.none }
    simulation.faults.credit(.processesPaused, fault: Int32(fault.index), count: UInt64(paused))
  }

  package func change(_ host: inout HostState) { host.isPaused = true }
}

/// A fault that adds processing time to each input of a process.
package struct Slow: HostFault {
  package static let key = "slow"
  package static let blank = Slow(hosts: .random, each: .constant(.zero))
  package var hosts: Selector
  package var each: Distribution
  package var scope: FaultScope { .both }

  package static func keys(_ context: FaultContext) -> [Key<Slow>] {
    settings("Slows down processes by adding processing time to each message, timer and completed write.") {
      nodes("The hosts whose processes become slow.", context)
      Key("each", \.each, .distribution, "How long each input keeps the process busy.").required
    }
  }

  package static var showsSettings: Bool { true }
  package var effects: [FaultRecord.Effect] { [.inputsDelayed] }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    simulation.faults.credit(.processesSlowed, fault: Int32(fault.index), count: UInt64(fault.hosts.count))
  }

  package func change(_ host: inout HostState) { host.service = each }
}

extension FaultAction {
  package static func pause(_ hosts: Selector) -> FaultAction { FaultAction(Pause(hosts: hosts)) }
  package static func slow(_ hosts: Selector, each: Distribution) -> FaultAction {
    FaultAction(Slow(hosts: hosts, each: each))
  }
}

// MARK: - Hunts

extension Pause: HuntedFault {
  package static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    target.testsRecovery ? [Experiment("pause", .uncommon, .pause(target.nodeSelector))] : []
  }

  package static func traits(in space: FaultSpace) -> HuntTraits? {
    space.clientsHoldState ? HuntTraits(weight: 10, .mild) : HuntTraits(weight: space.isSingleNode ? 1 : 3)
  }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    let space = source.space
    let canPauseClients = space.hosts.clients > 1 && !space.sparesClients
    let pausesClients =
      canPauseClients && source.draws.happens(space.clientsHoldState ? .pausesLockHolders : .pausesClients)
    return [.pause(pausesClients ? source.laterClients : target)]
  }
}

extension Slow: HuntedFault {
  package static func traits(in space: FaultSpace) -> HuntTraits? { HuntTraits(weight: 1) }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    [.slow(target, each: .constant(source.draws.time(.microseconds(100), .milliseconds(5))))]
  }
}
