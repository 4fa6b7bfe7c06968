import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives

/// Nodes are told that they will be stopped, are stopped after a notice, and start again when the fault ends. A program that can
/// prepare for this lists the fault among its own.
package struct Leave: HostFault {
  /// What the processes are told.
  package struct Notice: AdministratorCommand {
    package var summary: String { "leave" }
    package func fold(into digest: inout Digest) {}
  }

  package static let key = "leave"
  package static let blank = Leave(hosts: .random)
  package var hosts: Selector
  package var notice = Nanoseconds.seconds(5)

  package static func keys(_ context: FaultContext) -> [Key<Leave>] {
    settings("Nodes of a mesh hand over their keys and are stopped. They join again when the fault ends.") {
      nodes("The nodes that leave.", context)
      Key("notice", \.notice, .positiveDuration, "How long the nodes have before they are stopped.")
    }
  }

  package func check(lasting length: Nanoseconds, _ field: Field, _ context: FaultContext) throws(ScenarioError) {
    guard notice >= length else { return }
    throw field.error(
      "a notice of \(Units.text(notice)) in a fault of \(Units.text(length)); expected the fault to last longer")
  }

  /// The fault acts on its hosts only once the notice is over.
  package func change(_ host: inout HostState) { host.isDown = true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    simulation.changeFault(fault.number) { $0.hosts = [] }
    for host in fault.hosts {
      simulation.give(Notice(), to: host, by: fault, hasEffect: simulation.isUp(host.index))
    }
    simulation.endPhase(of: fault, after: notice)
  }

  package func endPhase<P, J>(of fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    guard case .hosts(let leaving) = hosts else { return }
    simulation.changeFault(fault.number) { $0.hosts = leaving }
    for host in leaving {
      simulation.crash(host, by: fault)
      simulation.update(host)
    }
  }
}

extension Simulation {
  fileprivate mutating func endPhase(of fault: ActiveFault, after time: Nanoseconds) {
    queue.push(.faultPhaseEnds(fault.number), at: now + time)
  }
}
