import FaultlinePrimitives

/// Segment transmission and timeouts. The limits are the Linux defaults from tcp(7).
extension TCPConnection {
  /// The timeouts that correspond to `tcp_syn_retries`, `tcp_synack_retries` and `tcp_fin_timeout`.
  private static let connectTimeout = Nanoseconds.seconds(127)
  private static let acceptTimeout = Nanoseconds.seconds(63)
  private static let orphanTimeout = Nanoseconds.seconds(60)

  /// The earliest timer deadline, at which `transmit` must be called.
  var deadline: Instant { isClosed ? .never : min(min(ackAt, retransmitAt), min(giveUpAt, keepaliveAt)) }

  private var retransmissionTimeout: Nanoseconds {
    let first = roundTrip.map { $0.mean + max(.milliseconds(200), $0.variation * 4) } ?? .seconds(1)
    return min(min(first, .seconds(120)) * (1 << Int64(min(timeouts, 10))), .seconds(120))
  }

  /// The time that `tcp_retries2` retransmissions take if the timeout doubles from 200 ms up to 120 s.
  private var retransmissionLimit: Nanoseconds {
    let doublings = Int64(min(options.retries, 9))
    return .milliseconds(200) * ((2 << doublings) - 1) + .seconds(120) * (Int64(options.retries) - doublings)
  }

  private var giveUpAt: Instant {
    guard retransmitAt != .never else { return isOrphan ? lastReceivedAt + Self.orphanTimeout : .never }
    if let limit = options.userTimeout { return waitingSince + limit }
    guard isSynchronized else {
      return waitingSince + (state == .synSent ? Self.connectTimeout : Self.acceptTimeout)
    }
    // A peer may keep its window closed as long as it responds to probes.
    return (highest > acknowledged ? waitingSince : max(waitingSince, lastReceivedAt)) + retransmissionLimit
  }

  private var keepaliveAt: Instant {
    guard let keepalive = options.keepalive, retransmitAt == .never, isSynchronized else { return .never }
    return lastReceivedAt + keepalive.idle + keepalive.interval * Int64(keepalives)
  }

  /// Fires expired timers, and appends the packets that are ready to send to `packets`.
  mutating func transmit(at now: Instant, _ packets: inout [Packet]) {
    if deadline <= now { fireTimers(at: now, &packets) }
    guard !isClosed else { return }
    if isSynchronized {
      sendSegments(at: now, &packets)
    } else if mustResend {
      packets.append(packet(state == .synSent ? .syn : .synAck))
    }
    mustResend = false
    if ackAt <= now { packets.append(packet(.ack)) }
    if retransmitAt == .never, !isSynchronized || highest > acknowledged || !unacknowledged.isEmpty {
      retransmitAt = now + retransmissionTimeout
      waitingSince = now
    }
    if case .closing(let end) = state, acknowledged > end { finish(nil) }
  }

  private mutating func fireTimers(at now: Instant, _ packets: inout [Packet]) {
    precondition(!isClosed, "timers must not fire on a closed connection")
    guard giveUpAt > now else { return finish(.timedOut) }
    if keepaliveAt <= now, let keepalive = options.keepalive {
      let isExpired =
        options.userTimeout.map { keepalives > 0 && now - lastReceivedAt >= $0 } ?? (keepalives >= keepalive.count)
      guard !isExpired else { return abort(.timedOut, &packets) }
      // Keep the probe interval even if the first probe is late, as it is after a pause.
      if keepalives == 0 { lastReceivedAt = now - keepalive.idle }
      keepalives += 1
      packets.append(packet(.probe))
    }
    guard retransmitAt <= now else { return }
    timeouts += 1
    retransmitAt = now + retransmissionTimeout
    if isSynchronized, highest == acknowledged { return packets.append(packet(.probe)) }
    noteLoss()
    next = acknowledged
    congestionWindow = Self.segmentSize
    recoveryEnd = 0
    mustResend = !isSynchronized
  }

  private mutating func sendSegments(at now: Instant, _ packets: inout [Packet]) {
    precondition(acknowledged <= next, "the next byte to send must not be acknowledged already")
    if mustResend { _ = sendSegment(from: acknowledged, &packets) }
    while next - acknowledged < congestionWindow, let end = sendSegment(from: next, &packets) {
      if timedSegment == nil, next >= highest { timedSegment = (end, now) }
      next = end
      highest = max(highest, end)
    }
  }

  /// Sends one segment and returns the sequence number after it, or nil if there is nothing to send or the peer's
  /// window is full.
  private mutating func sendSegment(from position: Int64, _ packets: inout [Packet]) -> Int64? {
    let count = min(min(acknowledged + Int64(unacknowledged.count), peerWindowEnd) - position, Self.segmentSize)
    guard count > 0 || position == end else { return nil }
    var segment = packet(count > 0 ? .data : .fin)
    segment.sequence = position
    if count > 0 {
      segment.payload = Array(unacknowledged.dropFirst(Int(position - acknowledged)).prefix(Int(count)))
    }
    packets.append(segment)
    return position + max(count, 1)
  }

  /// Creates an outgoing packet that acknowledges all in-order data, and cancels the delayed ACK.
  mutating func packet(_ kind: Packet.Kind) -> Packet {
    advertised = (expected, windowEnd)
    ackAt = .never
    var packet = header
    packet.kind = kind
    packet.acknowledged = expected
    packet.windowEnd = windowEnd
    return packet
  }
}
