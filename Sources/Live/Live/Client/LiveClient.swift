#if Live
import FaultlineLiveHost
import FaultlineLiveProtocol
import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRaftKVProgram
import FaultlineWorkloads
import Foundation
import SwiftProtobuf
import Synchronization

/// A client for a live cluster. It discovers the leader, retries until the timeout, and uses a session so that each
/// write is applied at most once. Share one client between tasks so that their operations are batched.
///
/// ```swift
/// let client = try LiveClient(configuration: "cluster/client.yaml")
/// try await client.put(Array("color".utf8), Array("blue".utf8))
/// ```
///
/// All methods throw `LiveError`. Key-value operations ignore task cancellation and run until they complete or time
/// out.
public final class LiveClient: Sendable {
  /// The consistency level of a read.
  public enum Consistency: String, CaseIterable, Sendable {
    /// Reads the latest write. The leader confirms its leadership with a majority first.
    case linearizable
    /// Reads the latest write without contacting a majority, provided that clock error is within
    /// `raft.clock_error`.
    case lease
    /// Reads the latest write from any node. The node requests the read index from the leader.
    case follower
    /// Reads from any node, but never returns state older than this client has already seen.
    case session
    /// Reads the applied state of any node, which may be out of date.
    case stale

    fileprivate var mode: ReadMode { ReadMode.allCases.first { "\($0.name)" == rawValue } ?? .readIndex }
  }

  /// One node's view of the cluster.
  public struct Status: Sendable {
    /// The node's name and its role: `leader`, `follower`, `candidate` or `pre-candidate`.
    public let name, role: String
    /// The leader's name, or nil if the node has no known leader.
    public let leader: String?
    /// The node's current Raft term and the index of the last log entry that it applied.
    public let term, applied: UInt64
    /// The cluster members according to the latest configuration in the node's log.
    public let voters, learners: [String]
    /// Whether a membership change is in progress, and whether the node has lost data.
    public let isChanging, isImpaired: Bool

    fileprivate init(_ status: StatusResponse) {
      name = status.name
      role = status.role
      leader = status.leader.isEmpty ? nil : status.leader
      term = status.term
      applied = status.applied
      voters = status.voters
      learners = status.learners
      isChanging = status.changing
      isImpaired = status.impaired
    }
  }

  private final class Operations: Sendable {
    let state = Mutex<(last: UInt64, waiting: [RequestID: CheckedContinuation<KVOutcome, Never>])>((0, [:]))
  }

  private let access: ClusterAccess
  private let credentials: Credentials
  private let timeout: Nanoseconds
  private let policy: CallPolicy
  private let program: ClientHost
  private let reloading: Task<Void, any Error>
  private let operations = Operations()
  private let connections = Mutex<[NodeID: any Connection]>([:])

  /// Creates a client from a configuration file.
  ///
  /// - Parameters:
  ///   - configuration: the path of a client or node configuration file.
  ///   - timeout: the timeout for each call, including retries. Clamped to between 1 ms and 1 hour.
  /// - Throws: if the configuration file or the credentials it refers to are invalid.
  public convenience init(configuration: String, timeout: Duration = .seconds(5)) throws {
    try self.init(ClusterAccess(path: configuration), timeout: timeout)
  }

  package init(_ access: ClusterAccess, timeout: Duration = .seconds(5)) throws {
    let credentials = try Credentials(access)
    self.access = access
    self.credentials = credentials
    self.timeout = Nanoseconds(timeout: timeout)
    policy = CallPolicy(attemptTimeout: min(self.timeout / 4, .seconds(1)))
    let settings = RaftKVSettings(servers: access.members.count, timeout: self.timeout, calls: policy)
    let host = RealHost(
      RaftKV(client: NodeID(.random(in: 0 ... .max)), settings: settings), seed: .random(in: 0 ... .max))
    program = ClientHost(host, access, credentials, attemptTimeout: policy.attemptTimeout) {
      [operations] request, outcome in
      operations.state.withLock { $0.waiting.removeValue(forKey: request) }?.resume(returning: outcome)
    }
    reloading = Task {
      while true {
        try await Task.sleep(for: .seconds(1))
        _ = try? credentials.reload()
        _ = await credentials.closeUntrustedConnections()
      }
    }
  }

  deinit {
    program.stop()
    reloading.cancel()
    for connection in connections.withLock({ $0.values }) { connection.close() }
  }

  /// The names of all nodes in the configuration.
  public var nodes: [String] { access.names }

  // MARK: Keys and values

  /// Returns the value for a key, or nil if the key does not exist. Keys are 1 to 4,096 bytes long.
  public func get(_ key: [UInt8], _ consistency: Consistency = .linearizable) async throws(LiveError) -> [UInt8]? {
    if case .value(let value) = try await perform(.get(KVKey(key), consistency.mode)) { value } else { nil }
  }

  /// Sets the value of a key. The value must not exceed the `max_value` size in the configuration.
  public func put(_ key: [UInt8], _ value: [UInt8]) async throws(LiveError) {
    _ = try await perform(.put(KVKey(key), value))
  }

  /// Deletes a key if it exists.
  public func delete(_ key: [UInt8]) async throws(LiveError) { _ = try await perform(.delete(KVKey(key))) }

  /// Stores `new` if the current value equals `expected`, where nil means that the key does not exist. Returns true
  /// if the value was stored.
  public func compareAndSet(_ key: [UInt8], expected: [UInt8]?, new: [UInt8]) async throws(LiveError) -> Bool {
    try await perform(.compareAndSet(KVKey(key), expected: expected, new: new)) == .done
  }

  /// Performs a linearizable prefix scan. Returns one page of key-value pairs, sorted bytewise by key, and whether
  /// more pages follow.
  ///
  /// - Parameters:
  ///   - after: the last key of the previous page.
  ///   - limit: the maximum number of pairs, from 1 to 10,000.
  public func scan(
    prefix: [UInt8] = [], after: [UInt8]? = nil, limit: Int = 100
  ) async throws(LiveError) -> (pairs: [(key: [UInt8], value: [UInt8])], hasMore: Bool) {
    var request = ScanRequest.with {
      $0.prefix = Data(prefix)
      $0.limit = UInt32(clamping: limit)
    }
    if let after { request.after = Data(after) }
    let response: ScanResponse = try await callLeader(.scan, request, .readOnly)
    return (response.pairs.map { (Array($0.key), Array($0.value)) }, response.more)
  }

  private func perform(_ operation: KVOperation) async throws(LiveError) -> KVOutcome.Result {
    // Validate locally, because one invalid request makes the node reject the whole batch.
    guard !operation.key.bytes.isEmpty else { throw LiveError(.invalidArgument, "the key is empty") }
    if let problem = operation.sizeLimitError(maxValue: access.maxValue) { throw LiveError(.tooLarge, problem) }
    let outcome = await withCheckedContinuation { continuation in
      // Submit under the lock so that the program receives requests in ID order.
      operations.state.withLock { state in
        state.last += 1
        state.waiting[RequestID(state.last)] = continuation
        program.host.submit(.request(RequestID(state.last), operation))
      }
    }
    if outcome.kind == .ok { return outcome.result }
    if outcome.result == .overloaded { throw LiveError(.overloaded, "the leader is overloaded") }
    throw failure(isUncertain: outcome.result == .unknown && operation.kind != .get, program.links.map(\.failure))
  }

  private func failure(isUncertain: Bool, _ failures: [LiveError?]) -> LiveError {
    let reasons = zip(nodes, failures).compactMap { name, failure in failure.map { "; \(name): \($0)" } }.joined()
    let time = HumanFormat.duration(timeout.count)
    if isUncertain {
      return LiveError(
        .deadlineExceeded, "the request timed out after \(time); the change may still be applied" + reasons)
    }
    return failures.compactMap(\.self).first { $0.code == .unauthenticated || $0.code == .permissionDenied }
      ?? LiveError(.unavailable, "no leader responded within \(time)" + reasons)
  }

  // MARK: Cluster administration

  /// Requests the status of one node, without retries.
  public func status(of node: String) async throws(LiveError) -> Status {
    Status(try await call(.status, StatusRequest(), at: access.node(named: node), timeout: policy.attemptTimeout))
  }

  /// Adds voters, adds learners or removes members, and returns once the change is committed. New voters must be
  /// running.
  public func changeMembership(add: [String] = [], learn: [String] = [], remove: [String] = [])
    async throws(LiveError) -> Status
  {
    Status(
      try await callLeader(
        .membership,
        MembershipRequest.with {
          $0.add = add
          $0.learn = learn
          $0.remove = remove
        }, .nonIdempotent))
  }

  /// Abandons a membership change that is waiting for new voters to catch up. Those nodes remain learners.
  public func abandonMembershipChange() async throws(LiveError) -> Status {
    Status(try await callLeader(.membership, MembershipRequest.with { $0.abandon = true }, .nonIdempotent))
  }

  /// Transfers leadership to another node, by default the voter with the longest log.
  public func transferLeadership(to node: String? = nil) async throws(LiveError) -> Status {
    Status(try await callLeader(.transfer, TransferRequest.with { $0.to = node ?? "" }, .nonIdempotent))
  }

  private func callLeader<Response: Message>(
    _ method: Method, _ request: some Message, _ idempotency: Call.Idempotency
  ) async throws(LiveError) -> Response {
    var attempts = Call(deadline: .monotonic + timeout)
    var node = NodeID(0)
    var failures = nodes.map { _ in LiveError?.none }
    while .monotonic < attempts.deadline, !Task.isCancelled {
      attempts.beginAttempt(at: .monotonic, policy)
      var kind = Call.Failure.unreachable
      do {
        // Probe the node first, because a command can be slow and is not retried once it may have been delivered.
        _ = try await status(of: nodes[node.index])
        kind = .closed
        return try await call(
          method, request, at: node, timeout: max(.milliseconds(1), attempts.deadline - .monotonic))
      } catch {
        guard [.notLeader, .unavailable, .overloaded, .connectionLost].contains(error.code) else { throw error }
        failures[node.index] = error
        let leader = error.leader.flatMap { try? access.node(named: $0) }
        node = leader ?? NodeID((node.rawValue + 1) % UInt32(nodes.count))
        let next = attempts.fail(
          error.code == .connectionLost ? kind : .refused, idempotency, canRetryNow: leader != nil, policy)
        if next == .giveUp { break }
        if next == .backOff {
          try? await Task.sleep(for: attempts.pause(policy).sample().duration)
          attempts.backOff(until: .monotonic)
        }
      }
    }
    throw failure(isUncertain: attempts.isUncertain, failures)
  }

  func call<Response: Message>(
    _ method: Method, _ request: some Message, at node: NodeID, timeout: Nanoseconds
  ) async throws(LiveError) -> Response {
    do {
      let connection = try connections.withLock { connections in
        let connection = try connections[node] ?? access.connect(to: node, credentials)
        connections[node] = connection
        return connection
      }
      return try await connection.call(method, request, timeout: timeout)
    } catch {
      let error = LiveError(error)
      if error.code == .connectionLost || error.code == .unauthenticated {
        connections.withLock { $0.removeValue(forKey: node) }?.close()
      }
      throw error
    }
  }
}

extension Nanoseconds {
  /// Converts a caller's timeout, clamping it to between 1 ms and 1 hour.
  init(timeout: Duration) {
    self.init(Int64(min(max(timeout, .milliseconds(1)), .seconds(3_600)) / .nanoseconds(1)))
  }
}
#endif
