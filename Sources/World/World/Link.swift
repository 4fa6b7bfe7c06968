import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC

/// One directed link between two hosts: its current behavior and the state of its connection.
@usableFromInline struct Link: Sendable {
  // Each datagram reads the properties up to `ordinals`. They come first, so that the others need not be prefetched.
  @inlinable static var bytesOfADatagram: Int { 96 }

  @usableFromInline let from: NodeID
  @usableFromInline let to: NodeID
  /// Most links have the same profile. They share it, so that more of them fit into the processor's caches.
  @usableFromInline var shared: Boxed<LinkProfile>
  /// The number of the connection. Messages that were sent over an earlier one never arrive.
  @usableFromInline var connection: UInt32 = 0
  /// Cached here, so that the profile is not read for every message.
  @usableFromInline var dropsOrCorrupts: Bool
  /// Whether active faults cut the link, hold its messages, or change its behavior.
  @usableFromInline var isCut = false
  @usableFromInline var isHeld = false
  @usableFromInline var isChanged = false
  /// Whether one of those changes affects only some kinds of messages.
  @usableFromInline var dependsOnKind = false
  /// The number of messages sent so far, by kind.
  @usableFromInline var ordinals = InlineArray<16, UInt32>(repeating: 0)
  @usableFromInline var state = ConnectionState.closed
  @usableFromInline var closeReason = DropReason.reset
  /// The fault that ended the last connection; -1 if none did.
  @usableFromInline var closedBy: Int32 = -1
  @usableFromInline var connectAttempts: UInt32 = 0
  @usableFromInline var resets: UInt32 = 0
  @usableFromInline var dialling = Dialling()
  /// When the transmission of everything sent so far ends.
  @usableFromInline var freeAt = Instant.zero
  /// The latest arrival so far. On a stream, no later message arrives before it.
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
      (shared, dropsOrCorrupts) = (Boxed(newValue), newValue.dropsOrCorrupts)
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

  /// Whether cuts, holds, changed behavior, drops or corruption must be checked for a message.
  @inlinable
  var isFaulty: Bool { isCut || isHeld || isChanged || dropsOrCorrupts }

  /// When a message arrives that leaves at `time`. On a stream, it arrives after all earlier ones.
  @inlinable
  mutating func arrival(leaving time: Instant, after latency: Nanoseconds) -> Instant {
    guard profile.transport == .stream else { return time + latency }
    lastArrival = max(time + latency, lastArrival)
    return lastArrival
  }

  /// Ends the connection. Messages in flight on it are lost.
  @inlinable
  mutating func end(_ reason: DropReason, by fault: Int32 = -1) {
    connection &+= 1
    closeReason = reason
    closedBy = fault
    freeAt = .zero
    lastArrival = .zero
    dialling.hangUp()
  }
}

@usableFromInline enum ConnectionState: UInt8, Sendable {
  case closed, open
  /// It has ended without the sender's knowledge. The next message opens another one.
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
    var slot = place(from, to)
    while slots[slot] != 0 {
      let index = Int(slots[slot]) - 1
      if links[index].from == from, links[index].to == to { return index }
      slot = (slot &+ 1) & (slots.count &- 1)
    }
    return nil
  }

  /// Starts to load the link that `find` looks at first.
  @inlinable
  func prefetch(from: NodeID, to: NodeID) {
    links.prefetch(Int(slots[place(from, to)]) &- 1, bytes: Link.bytesOfADatagram)
  }

  /// - Precondition: the link is not in the table.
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
    var slot = place(link.from, link.to)
    while slots[slot] != 0 { slot = (slot + 1) & (slots.count - 1) }
    slots[slot] = UInt32(index + 1)
  }

  @inlinable
  func place(_ from: NodeID, _ to: NodeID) -> Int {
    let key = UInt64(from.rawValue) << 32 | UInt64(to.rawValue)
    return Int(truncatingIfNeeded: (key &* 0x9E37_79B9_7F4A_7C15) &>> 32) & (slots.count &- 1)
  }
}
