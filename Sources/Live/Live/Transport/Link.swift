#if Live
import FaultlineLiveHost
import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRaftKVProgram
import Synchronization

/// Sends the messages of one traffic class (`Batch.Lane`) to one node, connecting on demand. Reports failures in
/// the same way as the simulated network: `undelivered` if a message was definitely not sent, and
/// `connectionClosed` if messages may have been lost.
final class Link: Sendable {
  private enum Phase { case idle, connecting, open, backingOff }

  private struct State {
    var header: Batch.Header
    var phase = Phase.idle
    var queue: [Batch.Item] = []
    var queuedBytes = 0
    var needsEmptyBatch = false
    var unacknowledged = 0
    /// The time of the last acknowledgment, or the time the link started waiting for one.
    var progressAt = Instant.zero
    var sentAt = Instant.zero
    var wakeUp: AsyncStream<Void>.Continuation?
    var failure: LiveError?
  }

  private static let queueLimit = 32 << 20
  private static let batchSize = 1 << 20
  /// How often a link requests an acknowledgment, by sending an empty batch, while it is busy carrying log entries.
  /// Other links use the `keepAlive` interval.
  private static let probeInterval = Nanoseconds.milliseconds(20)
  private static let keepAlive = Nanoseconds.seconds(1)

  private let state: Mutex<State>
  private let demand = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
  private let host: RealHost<RaftKV>
  private let access: ClusterAccess
  private let credentials: Credentials
  private let peer: Endpoint
  private let attemptTimeout: Nanoseconds?
  private let compresses: Bool

  /// Creates a link to the node and lane given in `header`.
  ///
  /// - Parameter attemptTimeout: the response timeout for a client link, or nil for a peer link. See
  ///   `Connection.exchange`.
  init(
    _ header: Batch.Header, _ host: RealHost<RaftKV>, _ access: ClusterAccess, _ credentials: Credentials,
    attemptTimeout: Nanoseconds? = nil, compresses: Bool = false
  ) {
    state = Mutex(State(header: header))
    self.host = host
    self.access = access
    self.credentials = credentials
    peer = Endpoint(header.to)
    self.attemptTimeout = attemptTimeout
    self.compresses = compresses
  }

  /// The error that ended the last connection, or nil if the link has reconnected since.
  var failure: LiveError? { state.withLock { $0.failure } }

  /// Returns true if messages are queued or in flight and the link made progress within `time`.
  func isFlowing(within time: Nanoseconds) -> Bool {
    state.withLock {
      $0.unacknowledged > 0 ? .monotonic - $0.progressAt < time : !$0.queue.isEmpty || .monotonic - $0.sentAt < time
    }
  }

  /// Queues a message to be sent after the next `flush`.
  func add(_ item: Batch.Item) {
    let isQueued = state.withLock { state in
      guard state.phase != .backingOff, state.queuedBytes < Self.queueLimit else { return false }
      state.queue.append(item)
      state.queuedBytes += item.message.wireSize
      return true
    }
    if !isQueued { host.submit(.undelivered(item.message, to: peer)) }
  }

  /// Starts sending the queued messages, connecting first if necessary.
  ///
  /// - Parameter connects: whether to connect even if there is nothing to send.
  func flush(connects: Bool = false) {
    state.withLock { $0.queue.isEmpty && !connects ? nil : $0.phase == .idle ? demand.continuation : $0.wakeUp }?
      .yield()
  }

  /// Sends queued messages until the task is canceled, connecting and reconnecting as needed.
  func run() async {
    let backoff = Backoff(
      initial: .milliseconds(10), factorThousandths: 2_000, longest: access.maxBackoff, jitter: Ratio(1, 2))
    var failures: UInt32 = 0
    for await _ in demand.stream {
      var failure = LiveError(.connectionLost, "the node closed the connection")
      do { try await connect() } catch { failure = LiveError(error) }
      let (wasOpen, unsent) = state.withLock { state in
        // Reconnect without backoff if the connection had been established.
        let wasOpen = state.phase == .open
        state.phase = wasOpen ? .idle : .backingOff
        state.failure = failure
        state.wakeUp = nil
        state.queuedBytes = 0
        state.unacknowledged = 0
        return (wasOpen, exchange(&state.queue, with: []))
      }
      host.submit(
        unsent.map { (.undelivered($0.message, to: peer), $0.context) }
          + (wasOpen ? [(.connectionClosed(peer), nil)] : []))
      failures = wasOpen ? 0 : min(failures + 1, 64)
      guard failures > 0 else { continue }
      try? await Task.sleep(for: backoff.pause(after: failures - 1).sample().duration)
      state.withLock { $0.phase = .idle }
    }
  }

  private func connect() async throws {
    let (signals, wakeUp) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    // Send no messages until an empty batch is acknowledged, so that an earlier failure guarantees that none was
    // delivered.
    state.withLock {
      $0.phase = .connecting
      $0.needsEmptyBatch = true
      $0.progressAt = .monotonic
      $0.wakeUp = wakeUp
    }
    wakeUp.yield()
    let connection = try access.connect(to: peer.host, credentials)
    let produce: Connection.Producer = { [self] write in
      for await _ in signals {
        while !Task.isCancelled, let batch = nextBatch() { try await write(batch.encoded(compresses: compresses)) }
      }
    }
    defer { connection.close() }
    try await race(
      { [self] in try await connection.exchange(attemptTimeout: attemptTimeout, produce, receive: receive) }, watch)
  }

  private func nextBatch() -> Batch? {
    state.withLock { state in
      var items: [Batch.Item] = []
      if !exchange(&state.needsEmptyBatch, with: false) {
        guard state.phase == .open, !state.queue.isEmpty else { return nil }
        let rest = state.queuedBytes - Self.batchSize
        for item in state.queue.prefix(Batch.maxItems) where state.queuedBytes > rest {
          items.append(item)
          state.queuedBytes -= item.message.wireSize
        }
        state.queue.removeFirst(items.count)
        state.sentAt = .monotonic
        state.needsEmptyBatch =
          access.transport == .grpc && state.header.lane == .entries && state.unacknowledged == 0
          && state.sentAt - state.progressAt > Self.probeInterval
      }
      // On a peer link, every HTTP response counts as an acknowledgment.
      if items.isEmpty || attemptTimeout == nil && access.transport != .grpc {
        if state.unacknowledged == 0 { state.progressAt = .monotonic }
        state.unacknowledged += 1
      }
      state.header.sequence += 1
      return Batch(state.header, items)
    }
  }

  private func receive(_ bytes: [UInt8]) throws {
    let items = try Batch(bytes, limit: NodeConfiguration.batchLimit).items
    if attemptTimeout != nil, !items.isEmpty {
      return host.submit(items.map { (.message($0.message, from: peer), nil) })
    }
    let hasOpened = state.withLock { state in
      state.unacknowledged = max(0, state.unacknowledged - 1)
      state.progressAt = .monotonic
      state.failure = nil
      return exchange(&state.phase, with: .open) != .open
    }
    if hasOpened { flush() }
  }

  /// Sends keepalives to detect a remote end that disappeared without resetting the connection.
  private func watch() async throws {
    while true {
      try await Task.sleep(for: min(.milliseconds(500), access.connectionTimeout / 4).duration)
      try state.withLock { state in
        let silence = .monotonic - state.progressAt
        let isWaiting = state.unacknowledged > 0 || state.needsEmptyBatch
        if isWaiting, silence > access.connectionTimeout {
          throw LiveError(
            .connectionLost, "no response within \(HumanFormat.duration(access.connectionTimeout.count))")
        }
        guard !isWaiting, silence > Self.keepAlive else { return }
        state.needsEmptyBatch = true
        state.progressAt = .monotonic
        state.wakeUp?.yield()
      }
    }
  }
}

extension Distribution {
  /// Draws a nondeterministic random sample. Must not be used in code that is simulated or replayed.
  func sample() -> Nanoseconds {
    Choices(seed: .random(in: 0 ... .max)).choose(Purpose(0, "live"), Entities(0), 0, from: self)
  }
}
#endif
