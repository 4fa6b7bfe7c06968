import FaultlinePrimitives

/// One end of a TCP connection (RFC 9293), with the timeouts of Linux.
///
/// It has retransmission (RFC 6298), slow start and fast retransmit (RFC 5681, with the partial acknowledgments of RFC
/// 6582), flow control, delayed acknowledgments, keepalive and a user timeout. It has no Nagle algorithm, selective
/// acknowledgments or TIME-WAIT. Segments are larger than on Ethernet, because each one is an event of a simulation.
struct TCPConnection: Sendable {
  /// The states of RFC 9293, 3.3.2. `end` is the position of this side's FIN, which follows all that the program has written.
  enum State: Equatable {
    case synSent, synReceived, established
    /// FIN-WAIT-1 and FIN-WAIT-2: the program has closed its direction.
    case finWait(end: Int64)
    /// The peer has closed its direction.
    case closeWait
    /// CLOSING and LAST-ACK: both have.
    case closing(end: Int64)
    /// The program gets the error once.
    case closed(error: SocketError?, hasReceivedFin: Bool)
  }

  static let segmentSize: Int64 = 16 << 10
  /// The size of the send buffer, and that of the receive buffer.
  static let bufferSize = 256 << 10

  /// The addresses and the number that all outgoing packets have.
  let header: Packet
  private(set) var state: State
  var options: SocketOptions

  // Sending
  /// The bytes from position `acknowledged` on.
  var unacknowledged: ArraySlice<UInt8> = []
  var acknowledged: Int64 = 0
  /// The position that is sent next, which goes back after a timeout, and the highest that it has been.
  var next: Int64 = 0
  var highest: Int64 = 0
  var peerWindowEnd: Int64 = 0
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
    precondition(state == .synSent || state == .synReceived, "a connection begins with a handshake")
    self.state = state
    self.header = header
    self.options = options
    waitingSince = now
    heardAt = now
    timed = (0, now)
  }

  var isOpening: Bool { state == .synSent || state == .synReceived }
  var isClosed: Bool { if case .closed = state { true } else { false } }
  /// Whether the handshake is over and the connection is not.
  var isSynchronized: Bool { !isOpening && !isClosed }
  var error: SocketError? { if case .closed(let error, _) = state { error } else { nil } }

  /// The position of the FIN; nil unless it is to be delivered.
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
  /// Whether the program will neither read nor write any more.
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

  // MARK: Calls of the program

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

  mutating func read(into room: UnsafeMutableRawBufferPointer, peeks: Bool) throws(SocketError) -> Int {
    if unread.isEmpty, !hasReceivedFin {
      try takeError()
      guard isClosed || isReadShutDown || room.isEmpty else { throw .wouldBlock }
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
    precondition(isSynchronized, "only an open connection is shut down")
    if reading { isReadShutDown = true }
    guard writing, end == nil else { return }
    let position = acknowledged + Int64(unacknowledged.count)
    state = hasReceivedFin ? .closing(end: position) : .finWait(end: position)
  }

  /// A peer must learn that its data was not read, so unread data resets the connection (RFC 2525, 2.17).
  mutating func close(resets: Bool, at now: Instant, _ packets: inout [Packet]) {
    guard resets || options.resetsOnClose || !unread.isEmpty || !isSynchronized else {
      heardAt = now
      return shutDown(reading: true, writing: true)
    }
    transmit(at: now, &packets)
    abort(nil, &packets)
    unread = []
  }

  /// Ends the connection at once, and tells the peer.
  mutating func abort(_ error: SocketError?, _ packets: inout [Packet]) {
    guard !isClosed else { return }
    if state != .synSent { packets.append(packet(.reset)) }
    finish(error)
  }

  mutating func finish(_ error: SocketError?) {
    precondition(!isClosed, "a connection ends once")
    state = .closed(error: error, hasReceivedFin: hasReceivedFin)
    unacknowledged = []
    early = []
  }

  // MARK: Arrivals

  mutating func receive(_ packet: Packet, at now: Instant, _ packets: inout [Packet]) {
    precondition(packet.connection == header.connection, "the stack passes a packet to its own connection")
    heardAt = now
    keepalives = 0
    guard !isClosed else { return }
    guard packet.kind != .reset else { return finish(errorOfReset) }
    guard packet.kind != .syn else {
      // The peer has not got the answer to its first SYN.
      if state == .synReceived { mustResend = true }
      return
    }
    if isOpening {
      state = .established
      mustResend = false
      noteProgress(at: now)
    }
    takeAcknowledgment(packet, at: now)
    if packet.kind == .synAck || packet.kind == .probe { ackAt = now }
    if packet.kind == .data, isOrphan, packet.sequence + Int64(packet.payload.count) > expected {
      return abort(.connectionReset, &packets)
    }
    if packet.kind == .data || packet.kind == .fin { takeSegment(packet, at: now) }
  }

  /// What the program learns of a reset, as in Linux.
  private var errorOfReset: SocketError? {
    switch state {
    case .synSent: .connectionRefused
    case .closeWait: .brokenPipe
    case .closing: nil
    default: .connectionReset
    }
  }

  private mutating func takeSegment(_ packet: Packet, at now: Instant) {
    precondition(isSynchronized, "segments are taken after the handshake")
    let isInOrder = packet.sequence == expected && early.isEmpty
    early.insert(packet, at: early.firstIndex { $0.sequence > packet.sequence } ?? early.count)
    while let first = early.first, first.sequence <= expected {
      early.removeFirst()
      let new = first.payload.dropFirst(Int(expected - first.sequence))
      unread += new
      expected += Int64(new.count)
      guard first.kind == .fin, !hasReceivedFin else { continue }
      state = end.map { .closing(end: $0) } ?? .closeWait
      expected += 1
    }
    let mayWait = isInOrder && !hasReceivedFin && expected - told.expected < Self.segmentSize
    ackAt = min(ackAt, mayWait ? now + .milliseconds(40) : now)
  }

  private mutating func takeAcknowledgment(_ packet: Packet, at now: Instant) {
    precondition(isSynchronized, "acknowledgments are taken after the handshake")
    let new = packet.acknowledged - acknowledged
    if packet.windowEnd > peerWindowEnd {
      // Probes of a closed window end.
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
    guard let timed, timed.end <= acknowledged else { return }
    let sample = now - timed.sentAt
    self.timed = nil
    guard let (mean, variation) = roundTrip else {
      roundTrip = (sample, sample / 2)
      return
    }
    roundTrip = ((mean * 7 + sample) / 8, (variation * 3 + max(mean - sample, sample - mean)) / 4)
  }

  mutating func noteLoss() {
    slowStartThreshold = max((highest - acknowledged) / 2, 2 * Self.segmentSize)
    // An acknowledgment could be that of either transmission (Karn's algorithm).
    timed = nil
  }
}
