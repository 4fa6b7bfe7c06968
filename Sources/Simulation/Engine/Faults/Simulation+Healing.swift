import FaultlineNode
import FaultlinePrimitives

/// Specifies whether all nodes or only a subset recover when fault injection ends.
@usableFromInline package enum Healing: Hashable, Sendable {
  /// Each fault ends at its scheduled time.
  case all
  /// At the given time, a random subset of at least a majority of the nodes (the core) is healed and started.
  /// Faults on the other nodes become permanent, and no new faults begin.
  case core(at: Instant)
}

/// Heals a subset of the nodes, called the core, while the remaining nodes stay faulty.
extension Simulation {
  /// Whether the run heals only a core subset of the nodes (`Healing.core`) and the time to do so has come. From
  /// then on, faults no longer end at their scheduled times.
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
    recordFaultPhase()
  }

  /// Chooses the hosts to heal: all clients and a random subset of the nodes. If possible, the subset contains
  /// enough nodes with intact data to form a majority, so that a leader can be elected.
  private func drawCore() -> ContiguousArray<Bool> {
    // A self-healing group may be on any of the nodes, so only a minority of its size may stay faulty.
    let majority = plan.nodes - ((plan.groupSize ?? plan.nodes) - 1) / 2
    let maximum = max(majority, plan.nodes - 1)
    let size = majority + Int(choices.choose(.core, Entities(0), 0, below: UInt64(maximum - majority + 1)))
    let order = choices.permutation(plan.nodes, .core, 1) { Entities($0) }
    let intact = order.filter { !condition(of: $0).hasDataLoss }.prefix(majority)
    let members = (intact + order.filter { !intact.contains($0) }).prefix(size)
    return ContiguousArray(processes.indices.map { $0 >= plan.nodes || members.contains($0) })
  }

  /// Exempts the healed hosts, and the links between them, from an active fault. The fault ends if it affects no
  /// other host.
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
