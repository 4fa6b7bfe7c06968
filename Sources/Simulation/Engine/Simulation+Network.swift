import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineTelemetry

/// Simulates message transmission between processes.
extension Simulation {
  // MARK: Sending

  /// Sends a message once the write `after` is durable, preserving order with earlier messages to the same
  /// endpoint.
  @inlinable
  mutating func send(
    _ message: consuming P.Message, from index: Int, to: Endpoint, after: WriteToken?, fingerprint: UInt64,
    _ context: TraceContext?
  ) {
    let waits = after.map { $0 > processes[index].completed } ?? false
    if waits || processes[index].holds(to, among: processes[index].held.count) {
      processes[index].held.append(.init(message: message, to: to, after: after, context: context))
    } else {
      transmit(message, from: index, to: to, fingerprint: fingerprint, context)
    }
  }

  /// Sends the messages that the process was holding back for disk writes that have now completed.
  @inlinable
  mutating func releaseHeld(of index: Int) {
    let completed = processes[index].completed
    // Messages that must still wait are appended again, which keeps their order.
    var kept = 0
    for _ in 0..<processes[index].held.count {
      guard let send = processes[index].held.popFirst() else { return }
      let waits = send.after.map { $0 > completed } ?? false
      if waits || processes[index].holds(send.to, among: kept) {
        processes[index].held.append(send)
        kept += 1
      } else {
        let to = send.to
        let context = send.context
        let fingerprint = plan.digests ? send.message.fingerprint : 0
        transmit(send.takeMessage(), from: index, to: to, fingerprint: fingerprint, context)
      }
    }
  }

  @inlinable
  mutating func transmit(
    _ message: consuming P.Message, from index: Int, to: Endpoint, fingerprint: UInt64, _ context: TraceContext?
  ) {
    let from = processes[index].endpoint
    let target = self.index(of: to)
    let kind = message.kind
    counts.sent &+= 1
    counts.bytesSent &+= UInt64(message.wireSize)
    counts.byKind[Int(kind)] &+= 1
    let number = links.find(from: from.host, to: to.host) ?? addLink(from: from.host, to: to.host)
    // A broadcast usually visits links in creation order, so prefetch the next link.
    if isLarge, !effects.items.isEmpty { links.links.prefetch(number &+ 1, bytes: Link.datagramPrefetchBytes) }
    let ordinal = links.links[number].nextOrdinal(kind)
    let key = Entities.message(from: from.word, to: to.word, kind: kind, group: 0)
    if recorder.isOn { recordSending(of: message, from: index, to: target, ordinal) }
    if !links.links[number].dependsOnKind {
      scheduleDelivery(
        message, from: index, to: target, over: number, kind, key, ordinal, fingerprint: fingerprint, context)
    } else {
      scheduleDeliveryByKind(
        message, from: index, to: target, over: number, kind, key, ordinal, fingerprint: fingerprint, context)
    }
    if recorder.keepsTrace { recorder.attribute(to: faults.lastCredited) }
  }

  /// Schedules the delivery of a message using the link profile for its kind. This is needed when a fault affects
  /// only some message kinds.
  @usableFromInline mutating func scheduleDeliveryByKind(
    _ message: consuming P.Message, from index: Int, to target: Int, over number: Int, _ kind: UInt8,
    _ key: Entities, _ ordinal: UInt64, fingerprint: UInt64, _ context: TraceContext?
  ) {
    let baseProfile = links.links[number].profile
    links.links[number].profile = faults.profile(
      from: links.links[number].from, to: links.links[number].to, plan.network, kind: kind)
    scheduleDelivery(
      message, from: index, to: target, over: number, kind, key, ordinal, fingerprint: fingerprint, context)
    links.links[number].profile = baseProfile
  }

  @inlinable
  @inline(__always)
  mutating func scheduleDelivery(
    _ message: consuming P.Message, from index: Int, to target: Int, over number: Int, _ kind: UInt8,
    _ key: Entities, _ ordinal: UInt64, fingerprint: UInt64, _ context: TraceContext?
  ) {
    let profile = links.links[number].profile
    if plan.network.encodesMessages {
      guard let other = recoded(message) else {
        drop(.undecodable)
        return
      }
      message = other
    }
    // The size must be read before the message is moved, and is only needed if the bandwidth is limited.
    let size = profile.bandwidth == nil ? 0 : message.wireSize
    let delivery = Delivery(
      message: consume message, from: index, to: target, link: number, connection: links.links[number].connection,
      fingerprint: fingerprint, context: context, traced: recorder.currentMessage)
    let isStream = profile.transport == .stream
    if isStream, !links.links[number].isConnected, !prepare(delivery, number) { return }
    if links.links[number].isFaulty || choices.hasFixedChoices {
      guard passesPartitions(delivery, kind: kind) else { return }
      let mayDrop = links.links[number].dropsOrCorrupts || choices.hasFixedChoices
      if mayDrop, dropOrCorrupt(delivery, key, ordinal, kind) { return }
    }
    if !profile.loss.isZero || choices.hasFixedChoices, choices.choose(.loss, key, ordinal, chance: profile.loss) {
      drop(.loss)
      if links.links[number].isChanged { creditLoss(number, kind) }
      if isStream { resetStream(of: delivery) }
      return
    }
    var leaves = isStream ? max(now, links.links[number].dialState.readyAt) : now
    if let bandwidth = profile.bandwidth {
      guard
        let end = endOfTransmission(of: size, over: number, from: leaves, bandwidth, limit: profile.queueLimit)
      else {
        drop(.queueFull)
        if isStream { reset(number, .reset) }
        return
      }
      leaves = end
    }
    let latency = choices.choose(.latency, key, ordinal, from: profile.latency)
    var arrives = links.links[number].arrival(leaving: leaves, after: latency)
    if !isStream {
      if !profile.reordering.isZero || choices.hasFixedChoices,
        choices.choose(.reordering, key, ordinal, chance: profile.reordering)
      {
        arrives = arrives + choices.choose(.reorderDelay, key, ordinal, from: profile.reorderDelay)
      }
      if !profile.duplication.isZero || choices.hasFixedChoices,
        choices.choose(.duplication, key, ordinal, chance: profile.duplication),
        !plan.neverDuplicatedKinds.contains(kind)
      {
        counts.duplicated &+= 1
        let copy = leaves + choices.choose(.copyLatency, key, ordinal, from: profile.latency)
        var duplicateDelivery = delivery
        if recorder.keepsTrace { duplicateDelivery.traced = recorder.duplicate(duplicateDelivery.message.summary) }
        queue.push(.delivery(duplicateDelivery), at: copy)
      }
    }
    queue.push(.delivery(consume delivery), at: arrives)
  }

  /// Applies the link's `drop` and `corruption` probabilities to a message. Returns true if the message is lost.
  @usableFromInline mutating func dropOrCorrupt(
    _ delivery: Delivery<P.Message>, _ key: Entities, _ ordinal: UInt64, _ kind: UInt8
  ) -> Bool {
    let number = Int(delivery.link)
    let profile = links.links[number].profile
    let from = links.links[number].from
    let to = links.links[number].to
    if choices.choose(.filter, key, ordinal, chance: profile.drop) {
      drop(.filtered)
      faults.credit(.messagesFiltered, from: from, to: to, kind: kind)
      return true
    }
    guard choices.choose(.corruption, key, ordinal, chance: profile.corruption) else { return false }
    var writer = WireWriter()
    delivery.message.encode(into: &writer)
    var bytes = writer.bytes
    let checksum = Self.checksum(bytes)
    let bit = choices.choose(.corruptedBit, key, ordinal, below: UInt64(max(1, bytes.count)) * 8)
    if !bytes.isEmpty { bytes[Int(bit / 8)] ^= 1 << UInt8(bit % 8) }
    // An empty message has no bits to flip.
    guard Self.checksum(bytes) != checksum else { return false }
    drop(.corrupted)
    faults.credit(.messagesCorrupted, from: from, to: to, kind: kind)
    if profile.transport == .stream { reset(number, .reset) }
    return true
  }

  /// Computes the checksum used to detect corruption of an encoded message.
  private static func checksum(_ bytes: [UInt8]) -> UInt64 {
    var digest = Digest()
    digest.fold(bytes: bytes)
    return digest.words.low
  }

  /// Queues `size` bytes on a link and returns the time when their transmission ends, or nil if the queue would
  /// exceed `limit` bytes.
  @inlinable
  mutating func endOfTransmission(
    of size: Int, over number: Int, from time: Instant, _ bandwidth: UInt64, limit: UInt64
  ) -> Instant? {
    let begins = max(time, links.links[number].freeAt)
    let (waiting, overflows) = (begins - time).amount(perSecond: bandwidth).addingReportingOverflow(UInt64(size))
    guard !overflows, waiting <= limit else { return nil }
    let duration = UInt64(size).multipliedFullWidth(by: 1_000_000_000)
    let nanoseconds = duration.high >= bandwidth ? UInt64.max : bandwidth.dividingFullWidth(duration).quotient
    let ends = begins + Nanoseconds(Int64(min(nanoseconds, UInt64(Distribution.longest.count))))
    links.links[number].freeAt = ends
    return ends
  }

  @usableFromInline func recoded(_ message: P.Message) -> P.Message? {
    var writer = WireWriter()
    message.encode(into: &writer)
    precondition(writer.bytes.count == message.wireSize, "wireSize must equal the encoded size")
    var reader = WireReader(writer.bytes)
    return try? P.Message.decode(from: &reader)
  }

  // MARK: Delivery

  @inlinable
  mutating func deliver(_ delivery: consuming Delivery<P.Message>) {
    let number = Int(delivery.link)
    if delivery.connection != links.links[number].connection {
      drop(links.links[number].closeReason, by: links.links[number].closedBy)
      faults.credit(.messagesCut, fault: links.links[number].closedBy)
      return
    }
    if links.links[number].isHeld {
      hold(delivery, wasInFlight: true)
      return
    }
    let target = Int(delivery.to)
    if companionSlot.isAttached, !companionSlot.admitted.contains(number, at: now),
      processes[target].state != .down,
      !companionAdmits(from: delivery.from, to: target, link: number)
    {
      dropUnauthenticated(on: number)
      if links.links[number].profile.transport == .stream { resetStream(of: delivery) }
      return
    }
    switch state(ofProcess: target) {
    case .up:
      counts.delivered &+= 1
      let from = Endpoint(links.links[number].from)
      let fingerprint = 2 | from.word << 8 &+ delivery.fingerprint
      let context = delivery.context
      step(.message(delivery.takeMessage(), from: from), target, context, fingerprint: fingerprint)
    case .paused, .slow:
      counts.delivered &+= 1
      let from = Endpoint(links.links[number].from)
      let context = delivery.context
      dispatch(.message(delivery.takeMessage(), from: from), to: target, context, fingerprint: 0)
    case .down: refuse(delivery)
    }
  }

  /// Records a dropped message. `fault` is the fault that closed its connection, or -1 for none.
  @inlinable
  mutating func drop(_ reason: DropReason, by fault: Int32 = -1) {
    counts.dropped[reason.rawValue] &+= 1
    if recorder.isOn { recordLoss(reason, by: fault) }
  }

  // MARK: Links

  /// Creates the link from one host to another and returns its index. Links are created lazily, on first use.
  @usableFromInline mutating func addLink(from: NodeID, to: NodeID) -> Int {
    links.insert(link(from: from, to: to))
  }

  /// Creates an unconnected link with the active faults applied.
  func link(from: NodeID, to: NodeID) -> Link {
    var link = Link(from: from, to: to, profile: plan.network.profile(from: from, to: to))
    if faults.hasActiveFaults {
      faults.cut(&link)
      faults.change(&link, plan.network)
    }
    return link
  }

  /// The index of the endpoint's process. Each host currently runs one process.
  @inlinable
  func index(of endpoint: Endpoint) -> Int {
    precondition(
      endpoint.host.index < processes.count && endpoint.process == 0, "the destination endpoint does not exist"
    )
    return endpoint.host.index
  }
}

// MARK: - Connections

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

// MARK: - Partitioned links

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
