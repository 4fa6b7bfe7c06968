#if Live
import FaultlineLiveHost
import FaultlineLiveProtocol
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftKVProgram
import FaultlineTelemetry
import FaultlineWorkloads
import Foundation
import SwiftProtobuf

struct APICall: Sendable {
  let deadline: Instant
  var context: TraceContext?
}

/// An API method and its handler.
struct Route: Sendable {
  let method: Method
  let request: any SwiftProtobuf.Message.Type
  let handle: @Sendable (any SwiftProtobuf.Message, APICall) async throws -> any SwiftProtobuf.Message

  init<Request: SwiftProtobuf.Message>(
    _ method: Method, _ handle: @escaping @Sendable (Request, APICall) async throws -> any SwiftProtobuf.Message
  ) {
    self.method = method
    request = Request.self
    self.handle = { try await handle($0 as? Request ?? Request(), $1) }
  }
}

/// Handlers for the methods in `LiveProtocol/api/kv.proto`.
extension LiveNode {
  var routes: [Route] {
    [
      Route(.get, get), Route(.put, put), Route(.delete, delete), Route(.compareAndSet, compareAndSet),
      Route(.scan, scan),
      Route(.openSession, openSession), Route(.status) { (_: StatusRequest, _) in await self.status() },
      Route(.membership, changeMembership), Route(.transfer, transfer),
    ]
  }

  // MARK: Keys and values

  private func get(_ request: GetRequest, _ call: APICall) async throws -> GetResponse {
    let mode: ReadMode =
      switch request.consistency {
      case .linearizable: .readIndex
      case .lease: .lease
      case .follower: .follower
      case .session: .session
      case .stale: .stale
      case .UNRECOGNIZED(let number): throw LiveError(.invalidArgument, "unknown consistency level \(number)")
      }
    // Wait here, because the program would retain the read until its index is applied, even after the caller
    // disconnects.
    if mode == .session {
      try await poll(call, "the node has not applied its log up to min_index") { $0.applied >= request.minIndex }
    }
    let outcome = try await perform(.get(KVKey(Array(request.key)), mode), Session(), call)
    return .with { response in
      if case .value(let value?) = outcome.result { response.value = Data(value) }
      response.index = outcome.index
    }
  }

  private func put(_ request: PutRequest, _ call: APICall) async throws -> WriteResponse {
    let outcome = try await perform(.put(KVKey(Array(request.key)), Array(request.value)), request.session, call)
    return .with { $0.index = outcome.index }
  }

  private func delete(_ request: DeleteRequest, _ call: APICall) async throws -> WriteResponse {
    let outcome = try await perform(.delete(KVKey(Array(request.key))), request.session, call)
    return .with { $0.index = outcome.index }
  }

  private func compareAndSet(_ request: CompareAndSetRequest, _ call: APICall) async throws -> CompareAndSetResponse
  {
    let expected = request.hasExpected ? Array(request.expected) : nil
    let outcome = try await perform(
      .compareAndSet(KVKey(Array(request.key)), expected: expected, new: Array(request.value)), request.session,
      call)
    return .with {
      $0.swapped = outcome.result == .done
      $0.index = outcome.index
    }
  }

  /// Returns one page of a prefix scan. Performs a linearizable read first, so that the result reflects every write
  /// acknowledged before the call.
  private func scan(_ request: ScanRequest, _ call: APICall) async throws -> ScanResponse {
    guard request.limit <= 10_000 else {
      throw LiveError(.invalidArgument, "the scan limit is \(request.limit); expected at most 10000")
    }
    _ = try await perform(.get(KVKey([0]), .readIndex), Session(), call)
    let server = await withServer { $0 }
    let limit = request.limit == 0 ? 100 : Int(request.limit)
    return await inBackground { Self.page(request, limit: limit, of: server) }
  }

  private static func page(_ request: ScanRequest, limit: Int, of server: KVServer) -> ScanResponse {
    var response = ScanResponse.with { $0.index = server.applied }
    var size = 0
    let after = request.hasAfter ? Array(request.after) : nil
    for (key, value) in server.scan(prefix: Array(request.prefix), after: after, limit: limit + 1) {
      response.more = response.pairs.count == limit || size >= 2 << 20
      if response.more { break }
      response.pairs.append(
        .with {
          $0.key = Data(key)
          $0.value = Data(value)
        })
      size += key.count + value.count
    }
    return response
  }

  private func openSession(_: OpenSessionRequest, _ call: APICall) async throws -> Session {
    guard
      case .sessionOpened(let answer)? = try await sendToProgram(
        .openSession(SessionRequest(requestID: RequestID(0))), call)
    else {
      throw LiveError(.deadlineExceeded, "timed out opening a session")
    }
    guard answer.session != 0 else { throw redirection(to: answer.leader) }
    return .with { $0.id = answer.session }
  }

  private func perform(_ operation: KVOperation, _ session: Session, _ call: APICall) async throws -> KVOutcome {
    try check(operation)
    guard (session.id == 0) == (session.request == 0), session.oldestOpen <= session.request,
      !session.hasOldestOpen || session.request - session.oldestOpen <= 10_000
    else {
      throw LiveError(
        .invalidArgument,
        "invalid session; expected a nonzero `id` and `request`, and `oldest_open` 0 to 10000 below `request`")
    }
    let request = KVRequest(
      // The request ID also distinguishes the spans of concurrent reads.
      request: RequestID(session.id == 0 ? call.context?.span ?? 0 : session.request), attempt: 1,
      session: session.id,
      oldestOpen: RequestID(session.hasOldestOpen ? session.oldestOpen : session.request), operation: operation)
    guard case .response(let response)? = try await sendToProgram(.request(request), call) else {
      throw LiveError(.deadlineExceeded, "the request timed out; a write may still be applied")
    }
    switch response.answer {
    case .outcome(let outcome) where outcome.kind == .ok: return outcome
    case .outcome: throw LiveError(.overloaded, "too many requests are waiting for a quorum")
    case .refused(let leader): throw redirection(to: leader)
    case .expired: throw LiveError(.sessionExpired, "session \(session.id) is not open")
    case .conflict:
      throw LiveError(
        .conflict, "session \(session.id) already used request number \(session.request) for another request")
    }
  }

  /// Sends a message to the key-value server and returns its response, or nil if the call's deadline passes first.
  private func sendToProgram(_ message: KVMessage, _ call: APICall) async throws -> KVMessage? {
    guard !host.isBacklogged else { throw reject("overloaded", .overloaded, "the node's request queue is full") }
    return try await callers.withCaller(until: call.deadline) { caller in
      host.submit([(.message(message, from: caller.endpoint), call.context)], bytes: message.wireSize)
      return await caller.responses.first { _ in true }?.first
    }
  }

  private func redirection(to leader: NodeID?) -> LiveError {
    guard let leader, leader != config.id else {
      return LiveError(.unavailable, "\(config.name) has no known leader or is not a member")
    }
    return LiveError(.notLeader, "\(name(leader)) is the leader", leader: name(leader))
  }

  // MARK: Cluster administration

  func status() async -> StatusResponse {
    await withServer { [self] server in
      let raft = server.raft
      return .with { status in
        status.name = config.name
        status.version = version
        status.role = "\(raft.role.name)"
        status.term = raft.term
        status.applied = server.applied
        status.leader = raft.leader.map(name) ?? ""
        status.voters = raft.configuration.voters.map(name)
        status.learners = raft.configuration.learners.map(name)
        status.changing = !raft.isMembershipSettled
        status.impaired = raft.state.lost != .nothing
      }
    }
  }

  private func changeMembership(_ request: MembershipRequest, _ call: APICall) async throws -> StatusResponse {
    try await requireLeadership()
    let adding = try request.add.map(config.access.node)
    let learning = try request.learn.map(config.access.node)
    let removing = try request.remove.map(config.access.node)
    guard request.abandon == (adding + learning + removing).isEmpty else {
      throw LiveError(.invalidArgument, "a membership request must either list nodes or set `abandon`")
    }
    // The program silently drops invalid commands, so do a dry run on a copy to get the reason.
    try await poll(call, "another membership change is in progress; wait for it or abandon it") { [self] server in
      var raft = server.raft
      var actions = Outbox<Action>()
      do throws(MembershipRefusal) {
        try raft.change(
          request.abandon ? .abandon : .become(adding: adding, learning: learning, removing: removing), &actions)
        return true
      } catch .tooEarly, .underWay {
        return false
      } catch {
        throw error == .notLeader ? redirection(to: raft.leader) : conflict(error.summary)
      }
    }
    host.submit(
      .admin(
        request.abandon
          ? AdminCommand.abandon : .membership(adding: adding, learning: learning, removing: removing, turning: []))
    )
    try await poll(call, "the membership change is still in progress; check that the new nodes are running") {
      server in
      let group = server.raft.configuration
      return server.raft.isMembershipSettled && adding.allSatisfy(group.voters.contains)
        && learning.allSatisfy(group.learners.contains) && !removing.contains(where: group.members.contains)
    }
    return await status()
  }

  func transfer(_ request: TransferRequest, _ call: APICall) async throws -> StatusResponse {
    try await requireLeadership()
    let successor = request.to.isEmpty ? nil : try config.access.node(named: request.to)
    var raft = await withServer { $0.raft }
    var actions = Outbox<Action>()
    do { try raft.transferLeadership(to: successor, at: .monotonic, &actions) } catch {
      throw error == .notLeader ? redirection(to: raft.leader) : conflict(error.summary)
    }
    host.submit(.admin(AdminCommand.transferLeadership(to: successor.map { [$0] } ?? [])))
    try await poll(call, "the leadership transfer timed out") { server in
      server.raft.leader.map { leader in successor.map { $0 == leader } ?? (leader != server.raft.id) } ?? false
    }
    return await status()
  }

  /// Throws an error that redirects the client to the leader, unless this node is the leader. Other nodes cannot
  /// validate admin commands, because their member list may be stale.
  private func requireLeadership() async throws {
    let leader = await withServer { $0.raft.leader }
    guard leader == config.id else { throw redirection(to: leader) }
  }

  private func poll(_ call: APICall, _ problem: String, until isDone: @escaping @Sendable (KVServer) throws -> Bool)
    async throws
  {
    while try await !withServer({ server in Result { try isDone(server) } }).get() {
      guard .monotonic < call.deadline, (try? await Task.sleep(for: .milliseconds(5))) != nil else {
        throw LiveError(.deadlineExceeded, problem)
      }
    }
  }

  private func withServer<Value: Sendable>(_ body: @escaping @Sendable (KVServer) -> Value) async -> Value {
    await host.inspect { program in
      guard let server = program.server else { preconditionFailure("a node must run the server program") }
      return body(server)
    }
  }

  /// Returns a node's name, or `#N` for a node that appears in the log but not yet in the configuration file.
  private func name(_ node: NodeID) -> String {
    node.index < config.access.members.count ? config.access.members[node.index].name : "#\(node.index + 1)"
  }

  /// Creates a conflict error, replacing Raft's node names (n1, n2, …) in `reason` with the configured names.
  private func conflict(_ reason: String) -> LiveError {
    LiveError(.conflict, reason.replacing(/\bn([1-9][0-9]*)/) { name(NodeID((UInt32($0.output.1) ?? 1) - 1)) })
  }
}
#endif
