import FaultlineNode
import FaultlinePrimitives

/// How the cluster heals after the faults.
@usableFromInline package enum Healing: Hashable, Sendable {
  /// Each fault ends when it is due.
  case all
  /// At this moment, a random core of the nodes, at least a majority, is healed and started. Faults that affect the
  /// other nodes become permanent, and no new faults begin.
  case core(at: Instant)
}

/// Healing of a core of the nodes, while the others keep their faults.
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
    for place in faults.active.indices.reversed() { releaseCore(fromFaultAt: place) }
    // This must come after the loop above, when no active fault affects the hosts of the core any more.
    for index in processes.indices where core[index] {
      let host = processes[index].endpoint.host
      updateBehavior(of: host, state(of: host))
    }
    releaseStalledSyncs()
  }

  /// Draws the core: all clients, and a random number of nodes. A majority of nodes that have lost no data comes first,
  /// if there is one, because otherwise no leader could be elected.
  private func drawCore() -> ContiguousArray<Bool> {
    let majority = plan.nodes / 2 + 1
    let most = max(majority, plan.nodes - 1)
    let size = majority + Int(choices.choose(.core, Entities(0), 0, below: UInt64(most - majority + 1)))
    let order = choices.permutation(plan.nodes, .core, 1) { Entities($0) }
    let whole = order.filter { !condition(of: $0).hasLost }.prefix(majority)
    let members = (whole + order.filter { !whole.contains($0) }).prefix(size)
    return ContiguousArray(processes.indices.map { $0 >= plan.nodes || members.contains($0) })
  }

  /// Releases the hosts of the core, and the links between them, from a fault. It ends if it affects no other host.
  private mutating func releaseCore(fromFaultAt place: Int) {
    let fault = faults.active[place]
    advanceLeaks(of: fault)
    let left = fault.hosts.indices.filter { !core[fault.hosts[$0].index] }
    if left.isEmpty {
      endFault(at: place)
    } else {
      faults.active[place].hosts = left.map { fault.hosts[$0] }
      if !fault.incarnations.isEmpty { faults.active[place].incarnations = left.map { fault.incarnations[$0] } }
      faults.active[place].links?.spared = core
    }
    if let links = fault.links { return update(links, fault.action.fault.cut) }
    for host in fault.hosts where core[host.index] { updateProcess(of: host, state(of: host)) }
  }
}
