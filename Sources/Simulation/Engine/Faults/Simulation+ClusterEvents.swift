import FaultlineNode
import FaultlinePrimitives

/// Remembers which nodes have been elected.
struct LeaderHistory: Sendable {
  /// The epoch of each running node that claims to be the leader.
  private var claims: [Int: UInt64] = [:]
  /// The last two distinct nodes that were elected, the latest first.
  private(set) var latest: [NodeID] = []

  /// Records the status of a node, and returns the event that the change amounts to.
  ///
  /// - Parameter epoch: the epoch in which the node leads; nil if it does not lead.
  mutating func observe(node index: Int, leadsIn epoch: UInt64?) -> ClusterEvent? {
    guard claims[index] != epoch else { return nil }
    claims[index] = epoch
    guard epoch != nil else { return .steppedDown }
    let node = NodeID(UInt32(index))
    latest = [node] + latest.filter { $0 != node }.prefix(1)
    return .elected
  }

  mutating func observeCrash(of index: Int) { claims[index] = nil }
}

/// Detects cluster events, and resolves the selectors that depend on the state of the nodes.
extension Simulation {
  private static var leaderTag: String { "leader" }

  private func leads(_ index: Int) -> Bool {
    plan.interface.tags.contains { processes[index].status.has($0.bit) && $0.name.description == Self.leaderTag }
  }

  /// Fires the triggers that wait for what the last step of a process has changed.
  @usableFromInline mutating func observeCluster(after index: Int, statusChanged: Bool) {
    if index < plan.nodes, isUp(index) {
      let epoch = statusChanged && leads(index) ? processes[index].status.epoch : nil
      if statusChanged, let event = faults.leaders.observe(node: index, leadsIn: epoch) {
        announce(event, on: index)
      }
      observeValues(of: index)
    }
    observeRecovery()
  }

  mutating func announce(_ event: ClusterEvent, on index: Int) {
    for position in faults.armed.indices where faults.armed[position].awaits(.cluster(event), on: index) {
      countEvent(forArmedAt: position, on: index)
    }
  }

  private mutating func observeValues(of index: Int) {
    for position in faults.armed.indices {
      guard let old = faults.armed[position].values[index], faults.armed[position].firing == nil else { continue }
      let trigger = faults.armed[position].trigger
      // A restart clears the values, which is not a change.
      let new = old.merging(values(trigger.event.valueNames, of: index)) { $1 }
      faults.armed[position].values[index] = new
      if trigger.matchesChange(from: old, to: new) { countEvent(forArmedAt: position, on: index) }
    }
  }

  mutating func observeRecovery() {
    for position in faults.armed.indices where faults.armed[position].awaits(.cluster(.recovered)) {
      guard faults.active.isEmpty, faults.waiting.isEmpty else {
        faults.armed[position].successesAtHeal = nil
        continue
      }
      let atHeal = faults.armed[position].successesAtHeal ?? operations.outcomes.ok
      faults.armed[position].successesAtHeal = atHeal
      // A single success may be the late response to an operation from before the heal.
      let clients = processes.count - plan.nodes - plan.services
      let needed = max(clients, plan.workload == nil ? 0 : 1)
      guard operations.outcomes.ok >= atHeal + UInt64(needed), (0..<plan.nodes).allSatisfy(hasRecovered) else {
        continue
      }
      countEvent(forArmedAt: position, on: nil)
    }
  }

  private func hasRecovered(_ index: Int) -> Bool {
    if absent.contains(where: { $0.index == index }) { return true }
    guard isUp(index), let system = plan.system else { return isUp(index) }
    // The next election would repair a stuck follower, and so hide it from the checks at the end of the run.
    return system.service(of: index) == .ready && !system.isLagging(index)
  }

  /// Returns those of the named values that a node reports now.
  func values(_ names: [String], of index: Int) -> [String: Detail] {
    var values: [String: Detail] = [:]
    guard isUp(index) else { return values }
    if let system = plan.system {
      for name in names { values[name] = system.value(name, of: index).map(Detail.text) }
      return values
    }
    for (name, value) in processes[index].program.details {
      if let name = names.first(where: { $0.utf8.elementsEqual(name.bytes) }) { values[name] = value }
    }
    return values
  }

  /// Returns the node that each state selector stands for now.
  func nodesByState() -> [Selector.State: NodeID] {
    guard faults.observesCluster else { return [:] }
    let positions = (0..<plan.nodes).compactMap { index -> (node: NodeID, rank: (UInt64, Int))? in
      let values = values(ValueName.logPositions, of: index)
      let position = ValueName.logPositions.lazy.compactMap { values[$0]?.firstNumber }.first
      // Among nodes with equal logs, the leader counts as ahead.
      return position.map { (NodeID(UInt32(index)), ($0, leads(index) ? 1 : 0)) }
    }
    let latest = faults.leaders.latest
    let stillLeads = latest.first.map { isUp($0.index) && leads($0.index) } ?? false
    var nodes: [Selector.State: NodeID] = [:]
    nodes[.furthestBehind] = positions.min { $0.rank < $1.rank }?.node
    nodes[.furthestAhead] = positions.max { $0.rank < $1.rank }?.node
    nodes[.previousLeader] = latest.dropFirst(stillLeads ? 1 : 0).first
    return nodes
  }
}
