import FaultlinePrimitives
import FaultlineRPC

/// The delivery semantics of a link.
@usableFromInline package enum Transport: String, Sendable, CaseIterable {
  /// Messages arrive in order. A lost message or a partition resets the connection, dropping all in-flight
  /// messages.
  case stream
  /// Messages are independent of each other: they may be lost, duplicated and reordered.
  case datagram
}

/// The behavior of one directed link. `LinkChange.keys` explains the properties.
@usableFromInline package struct LinkProfile: Hashable, Sendable {
  @usableFromInline package var transport = Transport.stream
  @usableFromInline package var latency = Distribution.constant(.milliseconds(1))
  /// The probability that a message is lost. On a stream, the loss resets the connection.
  @usableFromInline package var loss = Ratio.zero
  /// The probability that a message is lost silently: the connection stays open.
  @usableFromInline package var drop = Ratio.zero
  @usableFromInline package var corruption = Ratio.zero
  @usableFromInline package var duplication = Ratio.zero
  @usableFromInline package var reordering = Ratio.zero
  @usableFromInline package var reorderDelay = Distribution.uniform(.milliseconds(1), .milliseconds(10))
  /// The bandwidth in bytes per second; nil for unlimited.
  @usableFromInline package var bandwidth: UInt64?
  /// The capacity of the send queue in bytes.
  @usableFromInline package var queueLimit: UInt64 = 1 << 20
  @usableFromInline package var setup = Distribution.constant(.zero)
  @usableFromInline package var setupTimeout = Nanoseconds.seconds(1)
  @usableFromInline package var setupFailure = Ratio.zero
  @usableFromInline package var reconnect = Backoff.connectionDefault

  /// Whether stream connections open instantly and never fail at random.
  @usableFromInline package var connectsInstantly: Bool { setup == .constant(.zero) && setupFailure.isZero }

  /// A copy of the profile in which stream connections open instantly.
  package var connectingInstantly: LinkProfile {
    var profile = self
    profile.setup = Self.standard.setup
    profile.setupFailure = Self.standard.setupFailure
    profile.setupTimeout = Self.standard.setupTimeout
    profile.reconnect = Self.standard.reconnect
    return profile
  }

  @usableFromInline var dropsOrCorrupts: Bool { !drop.isZero || !corruption.isZero }

  @usableFromInline package static let standard = LinkProfile()
}

/// A partial override of a `LinkProfile`. A nil property leaves the value unchanged.
@usableFromInline package struct LinkChange: Hashable, Sendable {
  @usableFromInline package var transport: Transport?
  @usableFromInline package var latency: Distribution?
  @usableFromInline package var loss: Ratio?
  @usableFromInline package var drop: Ratio?
  @usableFromInline package var corruption: Ratio?
  @usableFromInline package var duplication: Ratio?
  @usableFromInline package var reordering: Ratio?
  @usableFromInline package var reorderDelay: Distribution?
  @usableFromInline package var bandwidth: UInt64?
  @usableFromInline package var queueLimit: UInt64?
  @usableFromInline package var setup: Distribution?
  @usableFromInline package var setupTimeout: Nanoseconds?
  @usableFromInline package var setupFailure: Ratio?
  @usableFromInline package var reconnect: Backoff?
  /// A bit mask of the message kinds that the change affects; all by default.
  @usableFromInline package var kinds: UInt32 = .max

  @usableFromInline package func applied(to profile: LinkProfile) -> LinkProfile {
    LinkProfile(
      transport: transport ?? profile.transport, latency: latency ?? profile.latency, loss: loss ?? profile.loss,
      drop: drop ?? profile.drop, corruption: corruption ?? profile.corruption,
      duplication: duplication ?? profile.duplication, reordering: reordering ?? profile.reordering,
      reorderDelay: reorderDelay ?? profile.reorderDelay, bandwidth: bandwidth ?? profile.bandwidth,
      queueLimit: queueLimit ?? profile.queueLimit, setup: setup ?? profile.setup,
      setupTimeout: setupTimeout ?? profile.setupTimeout, setupFailure: setupFailure ?? profile.setupFailure,
      reconnect: reconnect ?? profile.reconnect)
  }
}

extension LinkChange {
  // The synthesized initializers are internal, so other modules need this one.
  package init(affecting kinds: UInt32 = .max) {
    self.init()
    self.kinds = kinds
  }
}

/// A run's network configuration: a default link profile, and overrides that are applied in order.
@usableFromInline package struct NetworkPlan: Hashable, Sendable {
  @usableFromInline package struct Exception: Hashable, Sendable {
    @usableFromInline package var from: [NodeID]
    @usableFromInline package var to: [NodeID]
    @usableFromInline package var change: LinkChange

    @usableFromInline package init(from: [NodeID], to: [NodeID], change: LinkChange) {
      self.from = from
      self.to = to
      self.change = change
    }
  }

  @usableFromInline package var base: LinkProfile
  @usableFromInline package var exceptions: [Exception]
  /// Whether every message is encoded and decoded in flight. This is slower, and does not change the outcome of a run.
  @usableFromInline package var encodesMessages: Bool

  @usableFromInline package init(
    base: LinkProfile = .standard, exceptions: [Exception] = [], encodesMessages: Bool = false
  ) {
    self.base = base
    self.exceptions = exceptions
    self.encodesMessages = encodesMessages
  }

  @usableFromInline package func profile(from: NodeID, to: NodeID) -> LinkProfile {
    var profile = base
    for exception in exceptions where exception.from.contains(from) && exception.to.contains(to) {
      profile = exception.change.applied(to: profile)
    }
    return profile
  }
}
