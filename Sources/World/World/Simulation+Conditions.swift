import FaultlineNode
import FaultlinePrimitives

/// The simulator's ground truth about a host's current health, which programs cannot see.
package struct HostCondition: Hashable, Sendable {
  package var state: ProcessState
  /// Whether the process, or its disk while the process is down, has unrepaired data loss.
  package var hasDataLoss: Bool
  package var diskIsFull: Bool
  package var diskStalls: Bool
  package var clockIsFrozen: Bool
  /// Whether a sync is in progress.
  package var waitsForDisk: Bool

  /// Whether the process could take part in a quorum if its links work.
  package var isHealthy: Bool {
    (state == .up || state == .slow) && !hasDataLoss && !diskIsFull && !diskStalls && !clockIsFrozen
  }
}

/// An active fault: its index in the plan, and the index of its branch.
package struct ActiveFaultReference: Hashable, Sendable {
  package let fault: Int
  package let branch: Int
}

/// Diagnostic queries that explain why a cluster makes no progress.
extension Simulation {
  package func state(ofProcess index: Int) -> ProcessState { processes[index].state }

  package func condition(of index: Int) -> HostCondition {
    let process = processes[index]
    let state = process.state
    let showsLoss = plan.interface.layout.impaired.map { process.status.has($0) } ?? false
    return HostCondition(
      state: state, hasDataLoss: state == .down ? process.disk.isImpaired : showsLoss,
      diskIsFull: disks[index].isFull, diskStalls: disks[index].stalls, clockIsFrozen: clocks[index].isFrozen,
      waitsForDisk: !process.disk.journal.syncs.isEmpty)
  }

  /// Whether a message that is sent now can reach the other process.
  package func isReachable(from: Int, to: Int) -> Bool {
    let link = link(from: processes[from].endpoint.host, to: processes[to].endpoint.host)
    return !link.isCut && !link.isHeld && link.profile.drop != .one && link.profile.loss != .one
  }

  package func connects(_ one: Int, _ other: Int) -> Bool {
    isReachable(from: one, to: other) && isReachable(from: other, to: one)
  }

  /// The active faults that keep a process down or paused, keep its disk from completing writes, or change its clock.
  package func faults(holding index: Int) -> [ActiveFaultReference] {
    let host = processes[index].endpoint.host
    return faults.active.filter { fault in
      guard fault.acts(on: host, incarnation: processes[index].incarnation) else { return false }
      var state = HostState()
      fault.action.fault.change(&state)
      return state.isDown || state.isPaused || state.disk.isFull || state.disk.stalls || state.drift != 0
        || state.slew != 0 || state.clocksAreFrozen
    }.map(acting)
  }

  private func acting(_ fault: ActiveFault) -> ActiveFaultReference {
    ActiveFaultReference(
      fault: fault.index, branch: faults.records[fault.index].occurrences[fault.occurrence].branch)
  }

  /// The active faults that keep messages of one process from reaching the other.
  package func faults(from: Int, to: Int) -> [ActiveFaultReference] {
    let from = processes[from].endpoint.host
    let to = processes[to].endpoint.host
    return faults.active.filter { active in
      guard active.acts(from: from, to: to) else { return false }
      let fault = active.action.fault
      var profile = LinkProfile.standard
      fault.change(&profile)
      return fault.cut != nil || fault.messageKinds == .max && (profile.drop == .one || profile.loss == .one)
    }.map(acting)
  }

  /// Returns the healthy nodes with two-way connectivity to `node`, including itself; empty if `node` is unhealthy.
  package func connectedGroup(of node: Int) -> [Int] {
    guard condition(of: node).isHealthy else { return [] }
    return (0..<plan.nodes).filter { $0 == node || (condition(of: $0).isHealthy && connects(node, $0)) }
  }

  /// The largest set of healthy nodes connected to one center node, preferring the first on ties. If it is not a
  /// majority, nothing can be committed.
  package var largestConnectedGroup: (center: Int, members: [Int]) {
    let groups = (0..<plan.nodes).map { (center: $0, members: connectedGroup(of: $0)) }
    return groups.max { $0.members.count < $1.members.count } ?? (0, [])
  }

  /// The nodes that were healed while the others kept their faults; nil before healing, or if all nodes heal.
  package var healedCore: [Int]? { core.isEmpty ? nil : (0..<plan.nodes).filter { core[$0] } }
}
