import FaultlineConfiguration
import FaultlineNode
import FaultlinePrimitives

/// A fault that shuts nodes down gracefully: they are notified, stopped after a grace period, and restarted when
/// the fault ends. It is available only to programs that list it as a program-specific fault kind.
package struct Leave: HostFault {
  /// The shutdown notification sent to the processes.
  package struct Notice: AdministratorCommand {
    package var summary: String { "leave" }
    package func fold(into digest: inout Digest) {}
  }

  package static let key = "leave"
  package static let blank = Leave(hosts: .random)
  /// The grace period before the nodes are stopped.
  private static let notice = Nanoseconds.seconds(5)
  package var hosts: Selector

  package static func keys(_ context: FaultContext) -> [Key<Leave>] {
    settings(
      "Shuts down mesh nodes gracefully. They have 5 s to hand over their keys, and rejoin when the fault ends."
    ) {
      nodes("The nodes that leave the mesh.", context)
    }
  }

  package func check(lasting length: Nanoseconds, _ field: Field, _ context: FaultContext) throws(ScenarioError) {
    guard Self.notice >= length else { return }
    throw field.error(
      "found a notice period of \(Units.text(Self.notice)) in a fault that lasts \(Units.text(length)); "
        + "make the fault last longer"
    )
  }

  /// Keeps the host down once the grace period has expired.
  package func change(_ host: inout HostState) { host.isDown = true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    simulation.changeFault(fault.number) { $0.hosts = [] }
    for host in fault.hosts {
      simulation.dispatch(Notice(), to: host, by: fault, hasEffect: simulation.isUp(host.index))
    }
    simulation.endPhase(of: fault, after: Self.notice)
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
