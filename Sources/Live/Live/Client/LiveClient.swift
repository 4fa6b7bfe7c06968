#if Live
import Foundation
import FaultlineWorkloads
import FaultlineLiveHost
import FaultlineLiveProtocol
import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRaftKVProgram
import SwiftProtobuf
import Synchronization

/// A client of a live cluster. It finds the leader, retries until its timeout, and writes in a session, so that each write is
/// applied at most once. Tasks should share one client: their operations then share batches.
///
/// ```swift
/// let client = try LiveClient(configuration: "cluster/client.yaml")
/// try await client.put(Array("color".utf8), Array("blue".utf8))
/// ```
///
/// All methods throw `LiveError`. An operation on keys ends with its outcome or its timeout, even if its task is canceled.
public final class LiveClient: Sendable {
  /// What a read may return.
  public enum Consistency: String, CaseIterable, Sendable {
    /// The latest write. The leader confirms with a majority that it still leads.
    case linearizable
    /// The same without the confirmation, if clocks err by no more than `raft.clock_error`.
    case lease
    /// The latest write, from any node, which asks the leader.
    case follower
    /// From any node, and nothing older than this client has seen.
    case session
    /// Whatever any node has applied.
    case stale

    fileprivate var mode: ReadMode { ReadMode.allCases.first { "\($0.name)" == rawValue } ?? .readIndex }
  }

  /// One node's view of the cluster.
  public struct Status: Sendable {
    /// The node's name, and `leader`, `follower`, `candidate` or `pre-candidate`.
    public let name, role: String
    /// nil if the node knows no leader.
    public let leader: String?
    /// Its term, and the index of the last entry that it has applied.
    public let term, applied: UInt64
    /// The members, by the latest configuration in its log.
    public let voters, learners: [String]
    /// Whether a membership change is in progress, and whether the node has lost data.
    public let isChanging, isImpaired: Bool

    fileprivate init(_ status: StatusResponse) {
      (name, role, leader) = (status.name, status.role, status.leader.isEmpty ? nil : status.leader)
      (term, applied, voters, learners) = (status.term, status.applied, status.voters, status.learners)
      (isChanging, isImpaired) = (status.changing, status.impaired)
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

  /// - Parameters:
  ///   - configuration: the path of a client's or a node's file.
  ///   - timeout: the time for each call with all its attempts, from a millisecond to an hour.
  /// - Throws: if the file or the credentials that it names are invalid.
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
    program = ClientHost(host, access, credentials, patience: policy.attemptTimeout) {
      [operations] request, outcome in
      operations.state.withLock { $0.waiting.removeValue(forKey: request) }?.resume(returning: outcome)
    }
    reloading = Task {
      while true {
        try await Task.sleep(for: .seconds(1))
        _ = try? credentials.reload()
        _ = await credentials.closeDistrustedConnections()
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

  /// Returns the value of a key of 1 to 4,096 bytes; nil if it is absent.
  public func get(_ key: [UInt8], _ consistency: Consistency = .linearizable) async throws(LiveError) -> [UInt8]? {
    if case .value(let value) = try await perform(.get(KVKey(key), consistency.mode)) { value } else { nil }
  }

  /// Stores a value of at most `max_value` bytes.
  public func put(_ key: [UInt8], _ value: [UInt8]) async throws(LiveError) {
    _ = try await perform(.put(KVKey(key), value))
  }

  /// Removes a key if it is there.
  public func delete(_ key: [UInt8]) async throws(LiveError) { _ = try await perform(.delete(KVKey(key))) }

  /// Stores a value if the key has the expected one, where nil means that it is absent. Returns whether it had.
  public func compareAndSet(_ key: [UInt8], expected: [UInt8]?, new: [UInt8]) async throws(LiveError) -> Bool {
    try await perform(.compareAndSet(KVKey(key), expected: expected, new: new)) == .done
  }

  /// Returns one linearizable page of the keys with a prefix, in the order of their bytes, and whether more follow.
  ///
  /// - Parameters:
  ///   - after: the last key of the previous page.
  ///   - limit: from 1 to 10,000.
  public func scan(
    prefix: [UInt8] = [], after: [UInt8]? = nil, limit: Int = 100
  ) async throws(LiveError) -> (pairs: [(key: [UInt8], value: [UInt8])], hasMore: Bool) {
    var request = ScanRequest.with { ($0.prefix, $0.limit) = (Data(prefix), UInt32(clamping: limit)) }
    if let after { request.after = Data(after) }
    let response: ScanResponse = try await callLeader(.scan, request, .harmless)
    return (response.pairs.map { (Array($0.key), Array($0.value)) }, response.more)
  }

  private func perform(_ operation: KVOperation) async throws(LiveError) -> KVOutcome.Result {
    // A node would refuse the whole batch.
    guard !operation.key.bytes.isEmpty else { throw LiveError(.invalidArgument, "the key is empty") }
    if let problem = operation.excess(maxValue: access.maxValue) { throw LiveError(.tooLarge, problem) }
    let outcome = await withCheckedContinuation { continuation in
      // The program gets its requests in the order of their numbers.
      operations.state.withLock { state in
        state.last += 1
        state.waiting[RequestID(state.last)] = continuation
        program.host.give(.request(RequestID(state.last), operation))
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
        .deadlineExceeded, "no outcome within \(time), and the change may still be applied" + reasons)
    }
    return failures.compactMap(\.self).first { $0.code == .unauthenticated || $0.code == .permissionDenied }
      ?? LiveError(.unavailable, "no leader has answered within \(time)" + reasons)
  }

  // MARK: The cluster

  /// Asks one node, once.
  public func status(of node: String) async throws(LiveError) -> Status {
    Status(try await call(.status, StatusRequest(), at: access.node(named: node), timeout: policy.attemptTimeout))
  }

  /// Makes nodes voters, makes them learners or removes them, and returns when that is committed. New voters must run.
  public func changeMembership(add: [String] = [], learn: [String] = [], remove: [String] = [])
    async throws(LiveError) -> Status
  {
    Status(
      try await callLeader(
        .membership, MembershipRequest.with { ($0.add, $0.learn, $0.remove) = (add, learn, remove) }, .risky))
  }

  /// Abandons a change that waits for new voters. They stay learners.
  public func abandonMembershipChange() async throws(LiveError) -> Status {
    Status(try await callLeader(.membership, MembershipRequest.with { $0.abandon = true }, .risky))
  }

  /// Makes another node the leader: by default the voter with the longest log.
  public func transferLeadership(to node: String? = nil) async throws(LiveError) -> Status {
    Status(try await callLeader(.transfer, TransferRequest.with { $0.to = node ?? "" }, .risky))
  }

  private func callLeader<Response: Message>(
    _ method: Method, _ request: some Message, _ nature: Call.Nature
  ) async throws(LiveError) -> Response {
    var (attempts, node, failures) = (
      Call(deadline: .monotonic + timeout), NodeID(0), nodes.map { _ in LiveError?.none }
    )
    while .monotonic < attempts.deadline, !Task.isCancelled {
      attempts.ask(at: .monotonic, policy)
      var kind = Call.Failure.unreachable
      do {
        // A command may take long, and is not repeated once it may have arrived. So it only goes to a node that answers.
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
          error.code == .connectionLost ? kind : .refused, nature, elsewhere: leader != nil, policy)
        if next == .giveUp { break }
        if next == .rest {
          try? await Task.sleep(for: attempts.pause(policy).sample().duration)
          attempts.rest(until: .monotonic)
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
  /// Limits a caller's timeout to the range from a millisecond to an hour.
  init(timeout: Duration) {
    self.init(Int64(min(max(timeout, .milliseconds(1)), .seconds(3_600)) / .nanoseconds(1)))
  }
}
#endif
