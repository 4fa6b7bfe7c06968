import FaultlineNode
import FaultlinePrimitives

/// How the cluster heals after the faults.
@usableFromInline package enum Healing: Hashable, Sendable {
  /// Each fault ends at its scheduled time.
  case all
  /// At the given time, a random subset of at least a majority of the nodes (the core) is healed and started.
  /// Faults on the other nodes become permanent, and no new faults begin.
  case core(at: Instant)
}

/// Heals a core subset of the nodes while the others keep their faults.
extension Simulation {
  /// Whether it is time for the core to heal. From then on, faults no longer end individually.
  var healsCore: Bool {
    if case .core(let moment) = plan.healing { now >= moment } else { false }
  }

  @usableFromInline mutating func healCore() {
    guard healsCore, core.isEmpty else { return }
    let core = drawCore()
    heal(core)
    changeCompanion { $0.heal(core) }
  }

  mutating func heal(_ core: ContiguousArray<Bool>) {
    self.core = core
    faults.dropWaiting { _ in true }
    disarmAll()
    for position in faults.active.indices.reversed() { releaseCore(fromFaultAt: position) }
    // This must follow the loop above, so that no active fault affects the core's hosts.
    for index in processes.indices where core[index] {
      let host = processes[index].endpoint.host
      updateBehavior(of: host, state(of: host))
    }
    releaseStalledSyncs()
  }

  /// Chooses the core: all clients and a random number of nodes. If possible, it includes a majority of nodes
  /// without data loss, because otherwise no leader could be elected.
  private func drawCore() -> ContiguousArray<Bool> {
    let majority = plan.nodes / 2 + 1
    let maximum = max(majority, plan.nodes - 1)
    let size = majority + Int(choices.choose(.core, Entities(0), 0, below: UInt64(maximum - majority + 1)))
    let order = choices.permutation(plan.nodes, .core, 1) { Entities($0) }
    let intact = order.filter { !condition(of: $0).hasDataLoss }.prefix(majority)
    let members = (intact + order.filter { !intact.contains($0) }).prefix(size)
    return ContiguousArray(processes.indices.map { $0 >= plan.nodes || members.contains($0) })
  }

  /// Removes the core's hosts, and the links between them, from a fault. The fault ends if no other hosts remain.
  private mutating func releaseCore(fromFaultAt position: Int) {
    let fault = faults.active[position]
    advanceLeaks(of: fault)
    let remaining = fault.hosts.indices.filter { !core[fault.hosts[$0].index] }
    if remaining.isEmpty {
      endFault(at: position)
    } else {
      faults.active[position].hosts = remaining.map { fault.hosts[$0] }
      if !fault.incarnations.isEmpty {
        faults.active[position].incarnations = remaining.map { fault.incarnations[$0] }
      }
      faults.active[position].links?.spared = core
    }
    if let links = fault.links { return update(links, fault.action.fault.cut) }
    for host in fault.hosts where core[host.index] { updateProcess(of: host, state(of: host)) }
  }
}
