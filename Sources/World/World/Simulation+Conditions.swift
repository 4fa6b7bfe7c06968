import FaultlineNode
import FaultlinePrimitives

/// The condition of a host at a moment, as the simulator knows it. Programs cannot see it.
package struct HostCondition: Hashable, Sendable {
  package var state: ProcessState
  /// Whether the process, or its disk if it is down, has lost stored data and has not repaired the loss.
  package var hasLost: Bool
  package var diskIsFull: Bool
  package var diskStalls: Bool
  package var clockIsFrozen: Bool
  /// Whether a sync is in progress.
  package var waitsForDisk: Bool

  /// Whether the process could take part in a quorum if its links work.
  package var isAble: Bool {
    (state == .up || state == .slow) && !hasLost && !diskIsFull && !diskStalls && !clockIsFrozen
  }
}

/// An active fault: its index in the plan, and the index of its branch.
package struct ActingFault: Hashable, Sendable {
  package let fault: Int
  package let branch: Int
}

/// Facts that explain why a cluster makes no progress.
extension Simulation {
  package func state(ofProcess index: Int) -> ProcessState { processes[index].state }

  package func condition(of index: Int) -> HostCondition {
    let process = processes[index]
    let state = process.state
    let showsLoss = plan.interface.layout.impaired.map { process.status.has($0) } ?? false
    return HostCondition(
      state: state, hasLost: state == .down ? process.disk.isImpaired : showsLoss,
      diskIsFull: disks[index].isFull, diskStalls: disks[index].stalls, clockIsFrozen: clocks[index].isFrozen,
      waitsForDisk: !process.disk.journal.syncs.isEmpty)
  }

  /// Whether a message that is sent now can reach the other process.
  package func carries(from: Int, to: Int) -> Bool {
    let link = link(from: processes[from].endpoint.host, to: processes[to].endpoint.host)
    return !link.isCut && !link.isHeld && link.profile.drop != .one && link.profile.loss != .one
  }

  package func connects(_ one: Int, _ other: Int) -> Bool {
    carries(from: one, to: other) && carries(from: other, to: one)
  }

  /// The active faults that keep a process down or paused, keep its disk from completing writes, or change its clock.
  package func faults(holding index: Int) -> [ActingFault] {
    let host = processes[index].endpoint.host
    return faults.active.filter { fault in
      guard fault.acts(on: host, incarnation: processes[index].incarnation) else { return false }
      var state = HostState()
      fault.action.fault.change(&state)
      return state.isDown || state.isPaused || state.disk.isFull || state.disk.stalls || state.drift != 0
        || state.slew != 0 || state.clocksAreFrozen
    }.map(acting)
  }

  private func acting(_ fault: ActiveFault) -> ActingFault {
    ActingFault(fault: fault.index, branch: faults.records[fault.index].occurrences[fault.occurrence].branch)
  }

  /// The active faults that keep messages of one process from reaching the other.
  package func faults(from: Int, to: Int) -> [ActingFault] {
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

  /// The nodes that one node can work with, itself included; empty if the node itself is not able to work.
  package func circle(of node: Int) -> [Int] {
    guard condition(of: node).isAble else { return [] }
    return (0..<plan.nodes).filter { $0 == node || (condition(of: $0).isAble && connects(node, $0)) }
  }

  /// The largest of these sets, the first of several. If it is no majority, nothing can be committed.
  package var largestCircle: (center: Int, members: [Int]) {
    let circles = (0..<plan.nodes).map { (center: $0, members: circle(of: $0)) }
    return circles.max { $0.members.count < $1.members.count } ?? (0, [])
  }

  /// The nodes that were healed while the others kept their faults; nil before that, and if all nodes heal.
  package var healedCore: [Int]? { core.isEmpty ? nil : (0..<plan.nodes).filter { core[$0] } }
}
