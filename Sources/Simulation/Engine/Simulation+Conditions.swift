import FaultlineNode
import FaultlinePrimitives

/// The simulator's ground truth about a host's current health, which programs cannot see.
package struct HostCondition: Hashable, Sendable {
  package var state: ProcessState
  /// Whether the process lost data that it has not recovered yet. While the process is down, this reflects the
  /// state of its disk.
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

/// Identifies an active fault by its index in the plan and, for a repeating fault, the branch that was chosen.
package struct ActiveFaultReference: Hashable, Sendable {
  package let fault: Int
  package let branch: Int
}

/// Diagnostic queries that explain why a cluster makes no progress.
extension Simulation {
  /// Switch on this, and not on `processes[index].state`. Unspecialized code would keep a copy of the process for the
  /// whole statement, so that a step in it would copy every array that the program changes.
  @inlinable package func state(ofProcess index: Int) -> ProcessState { processes[index].state }

  package func condition(of index: Int) -> HostCondition {
    let process = processes[index]
    let state = process.state
    let showsLoss = plan.interface.layout.impaired.map { process.status.has($0) } ?? false
    return HostCondition(
      state: state, hasDataLoss: state == .down ? process.disk.isImpaired : showsLoss,
      diskIsFull: disks[index].isFull, diskStalls: disks[index].stalls, clockIsFrozen: clocks[index].isFrozen,
      waitsForDisk: !process.disk.journal.syncs.isEmpty)
  }

  /// Whether a message that process `from` sends now can reach process `to`.
  package func isReachable(from: Int, to: Int) -> Bool {
    let link = link(from: processes[from].endpoint.host, to: processes[to].endpoint.host)
    return !link.isCut && !link.isHeld && link.profile.drop != .one && link.profile.loss != .one
  }

  package func connects(_ one: Int, _ other: Int) -> Bool {
    isReachable(from: one, to: other) && isReachable(from: other, to: one)
  }

  /// Returns the active faults that can keep a process from making progress: crashes, pauses, full or stalled
  /// disks, and clock faults.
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

  /// Returns the active faults that block all messages from process `from` to process `to`.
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

  /// The largest group of healthy nodes that are all connected to one common node, called the center. Among groups
  /// of equal size, the one with the lowest-numbered center is chosen. If the group is not a majority, the cluster
  /// cannot commit anything.
  package func largestConnectedGroup(among nodes: [Int]) -> (center: Int, members: [Int]) {
    let candidates = Set(nodes)
    let groups = nodes.map { (center: $0, members: connectedGroup(of: $0).filter(candidates.contains)) }
    return groups.max { $0.members.count < $1.members.count } ?? (0, [])
  }

  /// The subset of nodes healed under `Healing.core`; nil before that healing, and always nil under `Healing.all`.
  package var healedCore: [Int]? { core.isEmpty ? nil : (0..<plan.nodes).filter { core[$0] } }
}
