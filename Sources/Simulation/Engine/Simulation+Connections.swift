import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineTelemetry

/// Manages stream connections between hosts. The first message opens a connection; a loss, partition or crash
/// closes it.
extension Simulation {
  /// Ensures that a stream message has a connection. Returns false if connecting fails, in which case the sender
  /// gets the message back as `undelivered`.
  @usableFromInline mutating func prepare(_ delivery: Delivery<P.Message>, _ number: Int) -> Bool {
    let link = links.links[number]
    // A held message is not transmitted yet, so it needs no connection.
    guard !link.isConnected, !link.isHeld else { return true }
    if link.profile.connectsInstantly {
      if !link.isCut { open(number, at: now) }
      return true
    }
    links.links[number].state = .closed
    let back = links.links[links.find(from: link.to, to: link.from) ?? addLink(from: link.to, to: link.from)]
    if back.isConnected, back.profile.transport == .stream, !link.isCut {
      // Reuse the connection that the peer already opened in the opposite direction.
      open(number, at: max(now, back.dialState.readyAt))
      return true
    }
    if link.dialState.state(at: now) == .idle, dial(number, back, for: delivery.context) { return true }
    if processes[Int(delivery.to)].state != .down {
      if link.isCut { faults.credit(.messagesCut, from: link.from, to: link.to) }
      if back.isCut { faults.credit(.messagesCut, from: link.to, to: link.from) }
      if link.isChanged {
        faults.creditChanges(from: link.from, to: link.to, kind: delivery.message.kind, plan.network)
      }
    }
    drop(.unreachable)
    schedule(
      .undelivered(delivery.message, to: processes[Int(delivery.to)].endpoint), for: Int(delivery.from),
      delivery.context, at: max(now, links.links[number].dialState.failsAt))
    return false
  }

  private mutating func open(_ number: Int, at ready: Instant) {
    links.links[number].dialState.succeed(at: ready)
    links.links[number].state = .open
    counts.connections.opened &+= 1
  }

  /// Attempts to open a connection. The attempt always fails across a partition or if the peer is down.
  private mutating func dial(_ number: Int, _ back: Link, for context: TraceContext?) -> Bool {
    let link = links.links[number]
    let profile = links.links[number].profile
    let ends = Entities(UInt64(link.from.rawValue), UInt64(link.to.rawValue))
    let ordinal = UInt64(link.connectAttempts)
    links.links[number].connectAttempts &+= 1
    let isCut = link.isCut || back.isCut
    let setup = choices.choose(.connectionSetup, ends, ordinal, from: profile.setup)
    let ready = now + (isCut ? profile.setupTimeout : setup)
    let isAccepted = !choices.choose(.connectionFailure, ends, ordinal, chance: profile.setupFailure)
    let succeeds = isAccepted && !isCut && processes[index(of: Endpoint(link.to))].state != .down
    if telemetry.isOn {
      telemetry.recordDial(
        from: index(of: Endpoint(link.from)), to: link.to, context, attempt: ordinal + 1, during: now..<ready,
        fails: !succeeds)
    }
    if succeeds {
      open(number, at: ready)
    } else {
      let pause = profile.reconnect.pause(after: link.dialState.failures)
      links.links[number].dialState.fail(
        at: ready, backingOffFor: choices.choose(.connectionRest, ends, ordinal, from: pause))
      counts.connections.failed &+= 1
    }
    return succeeds
  }

  /// Closes a connection without notifying its sender.
  mutating func close(_ number: Int, _ reason: DropReason) {
    guard links.links[number].isConnected else { return }
    links.links[number].state = .halfOpen
    counts.connections.closed[reason.rawValue] &+= 1
  }

  /// Closes the link that runs in the opposite direction to link `number`. Otherwise, link `number` could reconnect
  /// by reusing the half of the connection that is still open. Does nothing on links that connect instantly.
  mutating func closeReverse(of number: Int, _ reason: DropReason) {
    let link = links.links[number]
    guard !link.profile.connectsInstantly, let back = links.find(from: link.to, to: link.from) else { return }
    if links.links[back].profile.transport == .stream { close(back, reason) }
  }

  /// Resets a stream's connection. The sender is notified unless the reverse link is partitioned.
  @usableFromInline mutating func reset(_ number: Int, _ reason: DropReason) {
    guard plan.system == nil else { return }
    let wasOpen = links.links[number].state != .closed
    close(number, reason)
    links.links[number].end(reason)
    guard wasOpen else { return }
    closeReverse(of: number, reason)
    links.links[number].state = .closed
    let from = links.links[number].from
    let to = links.links[number].to
    let back = links.find(from: to, to: from) ?? addLink(from: to, to: from)
    guard !links.links[back].isCut, !links.links[back].isHeld else { return }
    let ordinal = UInt64(links.links[number].resets)
    links.links[number].resets &+= 1
    let latency = choices.choose(
      .resetLatency, Entities(UInt64(from.rawValue), UInt64(to.rawValue)), ordinal,
      from: links.links[back].profile.latency)
    // Each host has only one process. With several, each process that had sent a message would be notified.
    let sender = index(of: Endpoint(from))
    guard processes[sender].state != .down else { return }
    schedule(.connectionClosed(Endpoint(to)), for: sender, at: now + latency)
  }

  /// Closes all connections of a terminated process. On streams, inbound in-flight messages are lost, while
  /// outbound ones still arrive. Inbound datagrams may reach the next incarnation.
  mutating func endConnections(of host: NodeID) {
    for number in links.links.indices {
      let isStream = links.links[number].profile.transport == .stream
      let hasLeft = links.links[number].isConnected || links.links[number].profile.connectsInstantly
      if links.links[number].to == host, isStream { reset(number, .processDown) }
      guard links.links[number].from == host || links.links[number].to == host else { continue }
      close(number, .processDown)
      links.links[number].state = .closed
      guard links.links[number].from == host else { continue }
      // Messages still waiting for a connection were never transmitted, so they are lost.
      if isStream, !hasLeft || links.links[number].dialState.readyAt > now { links.links[number].end(.processDown) }
      links.links[number].dialState = DialState()
    }
  }
}
