import FaultlineNode
import FaultlinePrimitives

/// The outcome of sending a real connection's bytes over a simulated link.
package enum TransmissionOutcome: Hashable, Sendable {
  case arrives(Instant)
  /// The connection is broken.
  case lost
  /// The bytes are buffered until the partition on the link ends.
  case held
}

/// Lets a simulation that advances in real time control a real cluster. The simulation chooses faults and
/// operations as in any other run, and the caller executes them.
extension Simulation {
  /// Delivers an input immediately, even to a paused process. Does nothing if the process is down.
  package mutating func inject(_ input: Input<P>, into index: Int) {
    if isUp(index) { step(input, index, nil, fingerprint: 0) }
  }

  /// Returns the index of the program variant that a process starts with; 0 is the base program.
  package func variant(of index: Int) -> Int { processes[index].variant }

  /// Returns a link's current profile, and whether faults are dropping or holding its messages.
  package mutating func condition(from: NodeID, to: NodeID) -> (profile: LinkProfile, isCut: Bool, isHeld: Bool) {
    let link = links.links[links.find(from: from, to: to) ?? addLink(from: from, to: to)]
    return (link.profile, link.isCut, link.isHeld)
  }

  /// Determines whether and when `size` bytes sent over a link now will arrive. The bytes count as one message in
  /// the fault statistics.
  package mutating func passage(of size: Int, from: NodeID, to: NodeID) -> TransmissionOutcome {
    let number = links.find(from: from, to: to) ?? addLink(from: from, to: to)
    let link = links.links[number]
    let ordinal = links.links[number].nextOrdinal(0)
    let profile = link.profile
    let key = Entities(UInt64(from.rawValue), UInt64(to.rawValue))
    if link.isChanged { faults.creditChanges(from: from, to: to, kind: 0, plan.network) }
    if link.isCut || link.isHeld {
      if isUp(to.index) { faults.credit(link.isCut ? .messagesCut : .messagesHeld, from: from, to: to) }
      return link.isCut ? .lost : .held
    }
    if choices.choose(.loss, key, ordinal, chance: profile.loss) {
      creditLoss(number, 0)
      return .lost
    }
    let leaves = profile.bandwidth.flatMap { endOfTransmission(of: size, over: number, from: now, $0, limit: .max) }
    return .arrives((leaves ?? now) + choices.choose(.latency, key, ordinal, from: profile.latency))
  }

  /// Returns the time to establish a new connection, or nil if the attempt fails.
  package mutating func connectionSetup(from: NodeID, to: NodeID) -> Nanoseconds? {
    let number = links.find(from: from, to: to) ?? addLink(from: from, to: to)
    links.links[number].connectAttempts &+= 1
    let profile = links.links[number].profile
    let ordinal = UInt64(links.links[number].connectAttempts)
    let key = Entities(UInt64(from.rawValue), UInt64(to.rawValue))
    guard !choices.choose(.connectionFailure, key, ordinal, chance: profile.setupFailure) else {
      counts.connections.failed += 1
      faults.creditChanges(from: from, to: to, kind: 0, plan.network)
      return nil
    }
    counts.connections.opened += 1
    return choices.choose(.connectionSetup, key, ordinal, from: profile.setup)
  }
}
