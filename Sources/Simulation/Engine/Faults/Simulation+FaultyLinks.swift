import FaultlineNode
import FaultlinePrimitives

/// Handles messages on partitioned links, which either drop messages or hold them until the partition ends.
extension Simulation {
  /// Applies partitions to an outgoing message. Returns false if the message is dropped or held.
  @usableFromInline mutating func passesPartitions(_ delivery: Delivery<P.Message>, kind: UInt8) -> Bool {
    let number = Int(delivery.link)
    let link = links.links[number]
    if link.isChanged { faults.creditChanges(from: link.from, to: link.to, kind: kind, plan.network) }
    if link.isCut {
      drop(.cut)
      // Credit the fault only if the receiver is up; otherwise the message would be lost anyway.
      if processes[Int(delivery.to)].state != .down { faults.credit(.messagesCut, from: link.from, to: link.to) }
      if link.profile.transport == .stream { reset(number, .cut) }
      return false
    }
    if link.isHeld {
      hold(delivery, wasInFlight: false)
      return false
    }
    return true
  }

  @usableFromInline mutating func creditLoss(_ number: Int, _ kind: UInt8) {
    let link = links.links[number]
    faults.creditChanges(from: link.from, to: link.to, kind: kind, isLost: true, plan.network)
  }

  @usableFromInline mutating func hold(_ delivery: Delivery<P.Message>, wasInFlight: Bool) {
    let link = links.links[Int(delivery.link)]
    faults.credit(.messagesHeld, from: link.from, to: link.to)
    if recorder.keepsTrace { recorder.hold(by: faults.lastCredited) }
    let incarnation = processes[Int(delivery.from)].incarnation
    heldDeliveries.append((delivery, wasInFlight, incarnation))
  }

  /// Delivers, in their original order, the messages that were buffered by partitions that have since ended.
  mutating func releaseHeldDeliveries() {
    guard heldDeliveries.contains(where: { !links.links[Int($0.delivery.link)].isHeld }) else { return }
    var held = ContiguousArray<HeldDelivery<P.Message>>()
    swap(&held, &heldDeliveries)
    let dueEvents = dueEvents { lane in
      held.contains { UInt32($0.delivery.from) == lane.from && UInt32($0.delivery.to) == lane.to }
    }
    // Release the messages that were in flight when the hold began before those sent during it.
    for each in held where each.wasInFlight { release(each) }
    requeueLast(dueEvents)
    for each in held where !each.wasInFlight { release(each) }
  }

  private mutating func release(_ held: HeldDelivery<P.Message>) {
    let number = Int(held.delivery.link)
    guard !links.links[number].isHeld else {
      heldDeliveries.append(held)
      return
    }
    var arrives = now
    // A terminated sender opens no connection. A message from a closed connection is dropped on arrival.
    let isAlive = processes[Int(held.delivery.from)].incarnation == held.incarnation
    let isPresent = held.delivery.connection == links.links[number].connection
    if links.links[number].profile.transport == .stream, !held.wasInFlight, isAlive, isPresent {
      guard prepare(held.delivery, number) else { return }
      // Preserve stream order: the message arrives after all earlier messages and before all later ones.
      arrives = max(now, links.links[number].dialState.readyAt, links.links[number].lastArrival)
    }
    links.links[number].lastArrival = max(links.links[number].lastArrival, arrives)
    queue.push(.delivery(held.delivery), at: arrives)
  }
}
