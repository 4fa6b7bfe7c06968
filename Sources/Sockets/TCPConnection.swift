import Primitives

/// One end of a TCP connection (RFC 9293), with the timeouts of Linux.
///
/// It has retransmission (RFC 6298), slow start and fast retransmit (RFC 5681, with the partial acknowledgments of RFC
/// 6582), flow control, delayed acknowledgments, keepalive and a user timeout. It has no Nagle algorithm, selective
/// acknowledgments or TIME-WAIT. Segments are larger than on Ethernet, because each one is an event of a simulation.
struct TCPConnection: Sendable {
  enum State { case connecting, accepting, established, closed }

  static let segmentSize: Int64 = 16 << 10
  /// The size of the send buffer, and that of the receive buffer.
  static let bufferSize = 256 << 10

  /// The addresses and the number that all outgoing packets have.
  let header: Packet
  var state: State
  var error: SocketError?
  var options: SocketOptions

  // Sending
  /// The bytes from position `acknowledged` on.
  var unacknowledged: ArraySlice<UInt8> = []
  var acknowledged: Int64 = 0
  /// The position that is sent next, which goes back after a timeout, and the highest that it has been.
  var next: Int64 = 0
  var highest: Int64 = 0
  var peerWindowEnd: Int64 = 0
  /// The position of the FIN, once the program has closed the stream.
  var end: Int64?
  var congestionWindow = 2 * segmentSize
  var slowStartThreshold = Int64.max
  var duplicateAcks = 0
  /// Fast recovery lasts until this position is acknowledged.
  var recoveryEnd: Int64 = 0
  /// Whether the first unacknowledged segment, or the SYN, is to be sent now.
  var mustResend = true

  // Receiving
  var unread: ArraySlice<UInt8> = []
  var expected: Int64 = 0
  /// The segments after a gap, ordered by position.
  var early: [Packet] = []
  var hasReceivedFin = false
  var isReadShutDown = false
  /// What the last outgoing packet has said.
  var told: (expected: Int64, windowEnd: Int64) = (0, 0)

  // Timers
  var ackAt = Instant.never
  var retransmitAt = Instant.never
  /// The number of timeouts, and the moment since which the peer owes an acknowledgment.
  var timeouts = 0
  var waitingSince: Instant
  var heardAt: Instant
  var keepalives = 0
  var roundTrip: (mean: Nanoseconds, variation: Nanoseconds)?
  /// The segment whose round trip is being measured.
  var timed: (end: Int64, sentAt: Instant)?

  init(_ state: State, _ header: Packet, _ options: SocketOptions, at now: Instant) {
    self.state = state
    self.header = header
    self.options = options
    (waitingSince, heardAt, timed) = (now, now, (0, now))
  }

  var windowEnd: Int64 { expected + Int64(Self.bufferSize - unread.count) }
  /// Whether the program will neither read nor write any more.
  var isOrphan: Bool { isReadShutDown && end != nil }

  var events: SocketEvents {
    guard state == .established || state == .closed else { return [] }
    let endsInput = hasReceivedFin || isReadShutDown || state == .closed
    let endsOutput = end != nil || state == .closed
    var events: SocketEvents = endsInput ? [.readable, .readHangup] : unread.isEmpty ? [] : .readable
    if endsOutput || unacknowledged.count <= Self.bufferSize / 3 * 2 { events.insert(.writable) }
    if endsInput, endsOutput { events.insert(.hangup) }
    if error != nil { events.insert(.error) }
    return events
  }

  // MARK: Calls of the program

  mutating func write(_ bytes: UnsafeRawBufferPointer) throws(SocketError) -> Int {
    if let error = error.take() { throw error }
    guard end == nil, state != .closed else { throw .brokenPipe }
    let count = min(bytes.count, Self.bufferSize - unacknowledged.count)
    guard state == .established, count > 0 || bytes.isEmpty else { throw .wouldBlock }
    unacknowledged += UnsafeRawBufferPointer(rebasing: bytes[..<count])
    return count
  }

  mutating func read(into room: UnsafeMutableRawBufferPointer, peeks: Bool) throws(SocketError) -> Int {
    if unread.isEmpty, !hasReceivedFin {
      if let error = error.take() { throw error }
      guard state == .closed || isReadShutDown || room.isEmpty else { throw .wouldBlock }
    }
    let count = min(room.count, unread.count)
    unread.prefix(count).withUnsafeBytes { room.copyMemory(from: $0) }
    guard !peeks else { return count }
    unread = count == unread.count ? [] : unread.dropFirst(count)
    // The peer may be waiting for room.
    if windowEnd - told.windowEnd >= Self.bufferSize / 2 { ackAt = .zero }
    return count
  }

  mutating func shutDown(reading: Bool, writing: Bool) {
    if reading { isReadShutDown = true }
    if writing, end == nil { end = acknowledged + Int64(unacknowledged.count) }
  }

  /// A peer must learn that its data was not read, so unread data resets the connection (RFC 2525, 2.17).
  mutating func close(resets: Bool, at now: Instant, _ packets: inout [Packet]) {
    guard resets || options.resetsOnClose || !unread.isEmpty || state != .established else {
      heardAt = now
      return shutDown(reading: true, writing: true)
    }
    transmit(at: now, &packets)
    abort(nil, &packets)
    unread = []
  }

  /// Ends the connection at once, and tells the peer.
  mutating func abort(_ error: SocketError?, _ packets: inout [Packet]) {
    guard state != .closed else { return }
    if state != .connecting { packets.append(packet(.reset)) }
    finish(error)
  }

  mutating func finish(_ error: SocketError?) {
    (state, self.error) = (.closed, error)
    (unacknowledged, early) = ([], [])
  }

  // MARK: Arrivals

  mutating func receive(_ packet: Packet, at now: Instant, _ packets: inout [Packet]) {
    (heardAt, keepalives) = (now, 0)
    switch (packet.kind, state) {
    case (_, .closed): return
    case (.reset, .connecting): return finish(.connectionRefused)
    case (.reset, _): return finish(!hasReceivedFin ? .connectionReset : end == nil ? .brokenPipe : nil)
    case (.syn, _): return mustResend = mustResend || state == .accepting
    case (_, .connecting), (_, .accepting):
      (state, mustResend) = (.established, false)
      noteProgress(at: now)
    default: break
    }
    takeAcknowledgment(packet, at: now)
    if packet.kind == .synAck || packet.kind == .probe { ackAt = now }
    if packet.kind == .data, isOrphan, packet.sequence + Int64(packet.payload.count) > expected {
      return abort(.connectionReset, &packets)
    }
    if packet.kind == .data || packet.kind == .fin { takeSegment(packet, at: now) }
  }

  private mutating func takeSegment(_ packet: Packet, at now: Instant) {
    let isInOrder = packet.sequence == expected && early.isEmpty
    early.insert(packet, at: early.firstIndex { $0.sequence > packet.sequence } ?? early.count)
    while let first = early.first, first.sequence <= expected {
      early.removeFirst()
      let new = first.payload.dropFirst(Int(expected - first.sequence))
      unread += new
      expected += Int64(new.count)
      if first.kind == .fin, !hasReceivedFin { (hasReceivedFin, expected) = (true, expected + 1) }
    }
    let mayWait = isInOrder && !hasReceivedFin && expected - told.expected < Self.segmentSize
    ackAt = min(ackAt, mayWait ? now + .milliseconds(40) : now)
  }

  private mutating func takeAcknowledgment(_ packet: Packet, at now: Instant) {
    let new = packet.acknowledged - acknowledged
    if packet.windowEnd > peerWindowEnd {
      // Probes of a closed window end.
      if highest == acknowledged { (retransmitAt, timeouts) = (.never, 0) }
      peerWindowEnd = packet.windowEnd
    } else if new == 0, packet.kind == .ack, highest > acknowledged {
      duplicateAcks += 1
      if duplicateAcks == 3, acknowledged >= recoveryEnd {
        noteLoss()
        (congestionWindow, recoveryEnd, mustResend) = (slowStartThreshold, highest, true)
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
    (retransmitAt, timeouts, duplicateAcks) = (.never, 0, 0)
    guard let timed, timed.end <= acknowledged else { return }
    let sample = now - timed.sentAt
    self.timed = nil
    guard let (mean, variation) = roundTrip else { return roundTrip = (sample, sample / 2) }
    roundTrip = ((mean * 7 + sample) / 8, (variation * 3 + max(mean - sample, sample - mean)) / 4)
  }

  mutating func noteLoss() {
    slowStartThreshold = max((highest - acknowledged) / 2, 2 * Self.segmentSize)
    // An acknowledgment could be that of either transmission (Karn's algorithm).
    timed = nil
  }
}
