import FaultlinePrimitives
import FaultlineRPC

/// One directed link between two hosts: its current behavior and the state of its connection.
@usableFromInline struct Link: Sendable {
  // Each datagram reads the properties up to `ordinals`. They come first, so that the others need not be prefetched.
  @inlinable static var datagramPrefetchBytes: Int { 96 }

  @usableFromInline let from: NodeID
  @usableFromInline let to: NodeID
  /// The link's profile. Links with equal profiles share one allocation, so that more links fit in the CPU cache.
  @usableFromInline var shared: Boxed<LinkProfile>
  /// The connection's generation number. Messages sent on an earlier connection never arrive.
  @usableFromInline var connection: UInt32 = 0
  /// Whether the profile drops or corrupts messages, cached to avoid reading the profile for every message.
  @usableFromInline var dropsOrCorrupts: Bool
  /// Whether an active partition drops all messages on the link.
  @usableFromInline var isCut = false
  @usableFromInline var isHeld = false
  @usableFromInline var isChanged = false
  /// Whether an active fault changes the link for only some message kinds.
  @usableFromInline var dependsOnKind = false
  /// The number of messages sent over this link so far, indexed by message kind.
  @usableFromInline var ordinals = InlineArray<17, UInt32>(repeating: 0)
  @usableFromInline var state = ConnectionState.closed
  @usableFromInline var closeReason = DropReason.reset
  /// The index of the fault that closed the last connection; -1 if no fault closed it.
  @usableFromInline var closedBy: Int32 = -1
  @usableFromInline var connectAttempts: UInt32 = 0
  @usableFromInline var resets: UInt32 = 0
  @usableFromInline var dialState = DialState()
  /// The time at which the link finishes transmitting all data sent so far.
  @usableFromInline var freeAt = Instant.zero
  /// The latest scheduled arrival time. On a stream, later messages cannot arrive before it.
  @usableFromInline var lastArrival = Instant.zero

  @inlinable
  init(from: NodeID, to: NodeID, profile: LinkProfile) {
    self.from = from
    self.to = to
    shared = Boxed(profile)
    dropsOrCorrupts = profile.dropsOrCorrupts
  }

  @inlinable var profile: LinkProfile {
    _read { yield shared.value }
    set {
      guard newValue != shared.value else { return }
      shared = Boxed(newValue)
      dropsOrCorrupts = newValue.dropsOrCorrupts
    }
  }

  @inlinable
  mutating func nextOrdinal(_ kind: UInt8) -> UInt64 {
    let ordinal = ordinals[Int(kind)]
    ordinals[Int(kind)] = ordinal &+ 1
    return UInt64(ordinal)
  }

  /// Whether a message can be sent without opening a connection first.
  @inlinable
  var isConnected: Bool { state == .open }

  /// Whether messages on this link need fault handling, because a fault is active or the profile drops or corrupts
  /// messages.
  @inlinable
  var isFaulty: Bool { isCut || isHeld || isChanged || dropsOrCorrupts }

  /// Returns the arrival time of a message sent at `time`. On a stream, messages arrive in order.
  @inlinable
  mutating func arrival(leaving time: Instant, after latency: Nanoseconds) -> Instant {
    guard profile.transport == .stream else { return time + latency }
    lastArrival = max(time + latency, lastArrival)
    return lastArrival
  }

  /// Terminates the connection, dropping its in-flight messages.
  @inlinable
  mutating func end(_ reason: DropReason, by fault: Int32 = -1) {
    connection &+= 1
    closeReason = reason
    closedBy = fault
    freeAt = .zero
    lastArrival = .zero
    dialState.hangUp()
  }
}

@usableFromInline enum ConnectionState: UInt8, Sendable {
  case closed, open
  /// The connection closed without the sender's knowledge. The next message reconnects.
  case halfOpen
}

/// All links that have been used. The table is sparse, since most hosts talk to few others.
@usableFromInline struct LinkTable: Sendable {
  @usableFromInline var links: ContiguousArray<Link> = []
  /// A hash table with open addressing and linear probing. A slot holds a link's index plus one, or 0 if it is free.
  /// The size is a power of two, and at most a quarter of the slots are used, because each collision reads another link.
  @usableFromInline var slots = ContiguousArray<UInt32>(repeating: 0, count: 64)

  @inlinable
  func find(from: NodeID, to: NodeID) -> Int? {
    var slot = homeSlot(from, to)
    while slots[slot] != 0 {
      let index = Int(slots[slot]) - 1
      if links[index].from == from, links[index].to == to { return index }
      slot = (slot &+ 1) & (slots.count &- 1)
    }
    return nil
  }

  /// Prefetches into the CPU cache the first table entry that `find` will examine.
  @inlinable
  func prefetch(from: NodeID, to: NodeID) {
    links.prefetch(Int(slots[homeSlot(from, to)]) &- 1, bytes: Link.datagramPrefetchBytes)
  }

  /// Inserts a link, which must not be in the table yet, and returns its index.
  @usableFromInline mutating func insert(_ link: Link) -> Int {
    if (links.count + 1) * 4 > slots.count {
      slots = ContiguousArray(repeating: 0, count: slots.count * 2)
      for index in links.indices { occupy(index, links[index]) }
    }
    var link = link
    if let like = [links.first, links.last].first(where: { $0?.profile == link.profile }) ?? nil {
      link.shared = like.shared
    }
    links.append(link)
    occupy(links.count - 1, link)
    return links.count - 1
  }

  private mutating func occupy(_ index: Int, _ link: Link) {
    var slot = homeSlot(link.from, link.to)
    while slots[slot] != 0 { slot = (slot + 1) & (slots.count - 1) }
    slots[slot] = UInt32(index + 1)
  }

  @inlinable
  func homeSlot(_ from: NodeID, _ to: NodeID) -> Int {
    let key = UInt64(from.rawValue) << 32 | UInt64(to.rawValue)
    return Int(truncatingIfNeeded: (key &* 0x9E37_79B9_7F4A_7C15) &>> 32) & (slots.count &- 1)
  }
}
