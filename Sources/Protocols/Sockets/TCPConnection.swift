import FaultlinePrimitives

/// One end of a TCP connection (RFC 9293), with Linux's timeouts.
///
/// Implements retransmission (RFC 6298), slow start and fast retransmit (RFC 5681, with the partial acknowledgments
/// of RFC 6582), flow control, delayed acknowledgments, keepalive and a user timeout. Omits Nagle's algorithm,
/// selective acknowledgments and TIME-WAIT. Segments are larger than on Ethernet, because each one is a simulation
/// event.
struct TCPConnection: Sendable {
  /// The connection states of RFC 9293, 3.3.2. `end` is the sequence number of the local FIN, which follows all
  /// written data.
  enum State: Equatable {
    case synSent, synReceived, established
    /// FIN-WAIT-1 and FIN-WAIT-2: the local program finished sending.
    case finWait(end: Int64)
    /// CLOSE-WAIT: the peer finished sending.
    case closeWait
    /// CLOSING and LAST-ACK: both sides finished sending.
    case closing(end: Int64)
    /// CLOSED: the connection ended. `error` is reported to the program once.
    case closed(error: SocketError?, hasReceivedFin: Bool)
  }

  static let segmentSize: Int64 = 16 << 10
  /// The capacity of the send buffer and of the receive buffer, in bytes.
  static let bufferSize = 256 << 10

  /// The template for outgoing packets, with the addresses and the connection ID.
  let header: Packet
  private(set) var state: State
  var options: SocketOptions

  // Sending
  /// The send buffer, which starts at sequence number `acknowledged`.
  var unacknowledged: ArraySlice<UInt8> = []
  var acknowledged: Int64 = 0
  /// The next sequence number to send. A retransmission timeout rewinds it.
  var next: Int64 = 0
  /// The sequence number just past all data sent so far.
  var highest: Int64 = 0
  var peerWindowEnd: Int64 = 0
  var congestionWindow = 2 * segmentSize
  var slowStartThreshold = Int64.max
  var duplicateAcks = 0
  /// The sequence number whose acknowledgment ends fast recovery.
  var recoveryEnd: Int64 = 0
  /// Whether the first unacknowledged segment, or the SYN, must be sent now.
  var mustResend = true

  // Receiving
  var unread: ArraySlice<UInt8> = []
  var expected: Int64 = 0
  /// The segments received out of order, sorted by sequence number.
  var outOfOrder: [Packet] = []
  var isReadShutDown = false
  /// The acknowledgment number and window end in the last outgoing packet.
  var advertised: (expected: Int64, windowEnd: Int64) = (0, 0)

  // Timers
  var ackAt = Instant.never
  var retransmitAt = Instant.never
  /// The number of consecutive retransmission timeouts.
  var timeouts = 0
  /// The time at which the connection began waiting for an acknowledgment.
  var waitingSince: Instant
  var lastReceivedAt: Instant
  var keepalives = 0
  var roundTrip: (mean: Nanoseconds, variation: Nanoseconds)?
  /// The segment whose round trip is being measured.
  var timedSegment: (end: Int64, sentAt: Instant)?

  init(_ state: State, _ header: Packet, _ options: SocketOptions, at now: Instant) {
    precondition(state == .synSent || state == .synReceived, "a connection must begin with a handshake")
    self.state = state
    self.header = header
    self.options = options
    waitingSince = now
    lastReceivedAt = now
    timedSegment = (0, now)
  }

  var isOpening: Bool { state == .synSent || state == .synReceived }
  var isClosed: Bool { if case .closed = state { true } else { false } }
  /// Whether the handshake is complete and the connection is not closed.
  var isSynchronized: Bool { !isOpening && !isClosed }
  var error: SocketError? { if case .closed(let error, _) = state { error } else { nil } }

  /// The sequence number of the local FIN, or nil if the local side has not started closing.
  var end: Int64? {
    switch state {
    case .finWait(let end), .closing(let end): end
    default: nil
    }
  }

  var hasReceivedFin: Bool {
    switch state {
    case .closeWait, .closing, .closed(_, hasReceivedFin: true): true
    default: false
    }
  }

  var windowEnd: Int64 { expected + Int64(Self.bufferSize - unread.count) }
  /// Whether the program shut down both reading and writing.
  var isOrphan: Bool { isReadShutDown && end != nil }

  var events: SocketEvents {
    guard !isOpening else { return [] }
    let endsInput = hasReceivedFin || isReadShutDown || isClosed
    let endsOutput = end != nil || isClosed
    var events: SocketEvents = endsInput ? [.readable, .readHangup] : unread.isEmpty ? [] : .readable
    if endsOutput || unacknowledged.count <= Self.bufferSize / 3 * 2 { events.insert(.writable) }
    if endsInput, endsOutput { events.insert(.hangup) }
    if error != nil { events.insert(.error) }
    return events
  }

  // MARK: Socket calls

  mutating func takeError() throws(SocketError) {
    guard let error else { return }
    state = .closed(error: nil, hasReceivedFin: hasReceivedFin)
    throw error
  }

  mutating func write(_ bytes: UnsafeRawBufferPointer) throws(SocketError) -> Int {
    try takeError()
    guard end == nil, !isClosed else { throw .brokenPipe }
    let count = min(bytes.count, Self.bufferSize - unacknowledged.count)
    guard isSynchronized, count > 0 || bytes.isEmpty else { throw .wouldBlock }
    unacknowledged += UnsafeRawBufferPointer(rebasing: bytes[..<count])
    return count
  }

  mutating func read(into buffer: UnsafeMutableRawBufferPointer, peeks: Bool) throws(SocketError) -> Int {
    if unread.isEmpty, !hasReceivedFin {
      try takeError()
      guard isClosed || isReadShutDown || buffer.isEmpty else { throw .wouldBlock }
    }
    let count = min(buffer.count, unread.count)
    unread.prefix(count).withUnsafeBytes { buffer.copyMemory(from: $0) }
    guard !peeks else { return count }
    unread = count == unread.count ? [] : unread.dropFirst(count)
    // Send a window update, because the peer may be blocked.
    if windowEnd - advertised.windowEnd >= Self.bufferSize / 2 { ackAt = .zero }
    return count
  }

  mutating func shutDown(reading: Bool, writing: Bool) {
    precondition(isSynchronized, "only an open connection can be shut down")
    if reading { isReadShutDown = true }
    guard writing, end == nil else { return }
    let position = acknowledged + Int64(unacknowledged.count)
    state = hasReceivedFin ? .closing(end: position) : .finWait(end: position)
  }

  /// Closes the connection. Resets it if there is unread data, so that the peer detects the loss (RFC 2525, 2.17).
  mutating func close(resets: Bool, at now: Instant, _ packets: inout [Packet]) {
    guard resets || options.resetsOnClose || !unread.isEmpty || !isSynchronized else {
      lastReceivedAt = now
      return shutDown(reading: true, writing: true)
    }
    transmit(at: now, &packets)
    abort(nil, &packets)
    unread = []
  }

  /// Terminates the connection immediately and sends a reset to the peer.
  mutating func abort(_ error: SocketError?, _ packets: inout [Packet]) {
    guard !isClosed else { return }
    if state != .synSent { packets.append(packet(.reset)) }
    finish(error)
  }

  mutating func finish(_ error: SocketError?) {
    precondition(!isClosed, "the connection must not be closed already")
    state = .closed(error: error, hasReceivedFin: hasReceivedFin)
    unacknowledged = []
    outOfOrder = []
  }

  // MARK: Incoming packets

  mutating func receive(_ packet: Packet, at now: Instant, _ packets: inout [Packet]) {
    precondition(packet.connection == header.connection, "the packet must belong to this connection")
    lastReceivedAt = now
    keepalives = 0
    guard !isClosed else { return }
    guard packet.kind != .reset else { return finish(resetError) }
    guard packet.kind != .syn else {
      // The peer did not receive the SYN-ACK.
      if state == .synReceived { mustResend = true }
      return
    }
    if isOpening {
      state = .established
      mustResend = false
      noteProgress(at: now)
    }
    handleAcknowledgment(packet, at: now)
    if packet.kind == .synAck || packet.kind == .probe { ackAt = now }
    if packet.kind == .data, isOrphan, packet.sequence + Int64(packet.payload.count) > expected {
      return abort(.connectionReset, &packets)
    }
    if packet.kind == .data || packet.kind == .fin { handleSegment(packet, at: now) }
  }

  /// The error that a reset produces in the current state, as on Linux.
  private var resetError: SocketError? {
    switch state {
    case .synSent: .connectionRefused
    case .closeWait: .brokenPipe
    case .closing: nil
    default: .connectionReset
    }
  }

  private mutating func handleSegment(_ packet: Packet, at now: Instant) {
    precondition(isSynchronized, "segments require a completed handshake")
    let isInOrder = packet.sequence == expected && outOfOrder.isEmpty
    outOfOrder.insert(packet, at: outOfOrder.firstIndex { $0.sequence > packet.sequence } ?? outOfOrder.count)
    while let first = outOfOrder.first, first.sequence <= expected {
      outOfOrder.removeFirst()
      let new = first.payload.dropFirst(Int(expected - first.sequence))
      unread += new
      expected += Int64(new.count)
      guard first.kind == .fin, !hasReceivedFin else { continue }
      state = end.map { .closing(end: $0) } ?? .closeWait
      expected += 1
    }
    let mayWait = isInOrder && !hasReceivedFin && expected - advertised.expected < Self.segmentSize
    ackAt = min(ackAt, mayWait ? now + .milliseconds(40) : now)
  }

  private mutating func handleAcknowledgment(_ packet: Packet, at now: Instant) {
    precondition(isSynchronized, "acknowledgments require a completed handshake")
    let new = packet.acknowledged - acknowledged
    if packet.windowEnd > peerWindowEnd {
      // The window opened, so stop zero-window probing.
      if highest == acknowledged {
        retransmitAt = .never
        timeouts = 0
      }
      peerWindowEnd = packet.windowEnd
    } else if new == 0, packet.kind == .ack, highest > acknowledged {
      duplicateAcks += 1
      if duplicateAcks == 3, acknowledged >= recoveryEnd {
        noteLoss()
        congestionWindow = slowStartThreshold
        recoveryEnd = highest
        mustResend = true
      }
    }
    guard new > 0 else { return }
    unacknowledged = new >= unacknowledged.count ? [] : unacknowledged.dropFirst(Int(new))
    acknowledged = packet.acknowledged
    next = max(next, acknowledged)
    mustResend = acknowledged < recoveryEnd
    let growth = congestionWindow < slowStartThreshold ? new : new * Self.segmentSize / congestionWindow
    congestionWindow = min(congestionWindow + growth, Int64(Self.bufferSize))
    noteProgress(at: now)
  }

  private mutating func noteProgress(at now: Instant) {
    retransmitAt = .never
    timeouts = 0
    duplicateAcks = 0
    guard let timedSegment, timedSegment.end <= acknowledged else { return }
    let sample = now - timedSegment.sentAt
    self.timedSegment = nil
    guard let (mean, variation) = roundTrip else {
      roundTrip = (sample, sample / 2)
      return
    }
    roundTrip = ((mean * 7 + sample) / 8, (variation * 3 + max(mean - sample, sample - mean)) / 4)
  }

  mutating func noteLoss() {
    slowStartThreshold = max((highest - acknowledged) / 2, 2 * Self.segmentSize)
    // An acknowledgment could belong to either transmission (Karn's algorithm).
    timedSegment = nil
  }
}

// MARK: - Transmission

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
