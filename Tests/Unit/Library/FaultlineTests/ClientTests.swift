import Faultline
import Testing

/// A node that generates IDs from a counter and its node number.
struct IDGenerator: Node {
  enum Message: Codable, Sendable { case next, id(Int64) }
  typealias Stored = Int64

  /// Whether the count survives a crash.
  let isDurable: Bool
  var count: Int64 = 0

  static var client: Client<Message>? {
    Client([.generate], request: { _ in .next }) { reply in
      if case .id(let id) = reply { .ok(.integer(id)) } else { .unknown("no identifier") }
    }
  }

  mutating func start(_ context: inout Context<Self>) { count = context.saved ?? 0 }

  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
    count += 1
    if isDurable { context.save(count) }
    context.send(.id(count * 10 + Int64(context.id.number)), to: peer)
  }
}

/// A key-value store that replicates writes after acknowledging them.
struct Store: Node {
  enum Message: Codable, Sendable { case put(Int64, Int64), get(Int64), done, value(Int64?) }

  var values: [Int64: Int64] = [:]

  static var client: Client<Message>? {
    Client([.get, .put]) { operation in
      let key = operation.key?.integer ?? 0
      return operation.function == .get ? .get(key) : .put(key, operation.value?.integer ?? 0)
    } outcome: { reply in
      if case .value(let value) = reply { .ok(value.map { .integer($0) } ?? .null) } else { .ok() }
    }
  }

  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
    switch message {
    case .put(let key, let value):
      values[key] = value
      guard peer.isClient else { return }
      context.broadcast(message)
      context.send(.done, to: peer)
    case .get(let key): context.send(.value(values[key]), to: peer)
    case .done, .value: break
    }
  }
}

/// A server for a single lock, with a fencing token that increases for each holder.
struct LockServer: Node {
  enum Message: Codable, Sendable { case acquire(Int64?), release(Int64?), granted(Int64), refused, released }

  /// Whether a release without a token also frees the lock.
  let releasesWithoutToken: Bool
  var token: Int64 = 0
  var isHeld = false

  static var client: Client<Message>? {
    Client([.acquire, .release]) { operation in
      operation.function == .acquire ? .acquire(operation.value?.integer) : .release(operation.value?.integer)
    } outcome: { reply in
      if case .granted(let token) = reply {
        .ok(.integer(token))
      } else if case .refused = reply {
        .failed("taken")
      } else {
        .ok()
      }
    }
  }

  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
    switch message {
    case .acquire(let own) where isHeld: context.send(own == token ? .granted(token) : .refused, to: peer)
    case .acquire:
      token += 1
      isHeld = true
      context.send(.granted(token), to: peer)
    case .release(let own):
      if own == token || releasesWithoutToken { isHeld = false }
      context.send(.released, to: peer)
    default: break
    }
  }
}

@Suite("Workloads for user-defined nodes")
struct ClientTests {
  /// Runs the cluster and returns its failure message, or nil if it passed.
  private static func failure<N: Node>(of cluster: Cluster<N>) async -> String? {
    do {
      try await Simulated(seed: 1, name: "client").run { try await cluster.run(for: .seconds(5)) }
      return nil
    } catch {
      return "\(error)"
    }
  }

  @Test("IDs are duplicated after a crash unless the counter is persisted", arguments: [true, false])
  func identifiers(isDurable: Bool) async {
    let cluster = Cluster(nodes: 3) { _ in IDGenerator(isDurable: isDurable) }
    cluster.set("workload", "{type: unique-ids, clients: 2, rate: 50/s, stop: 4s}")
    cluster.set("faults", "[{at: 2s, for: 500ms, crash: n2}]")
    let failure = await Self.failure(of: cluster)
    #expect(isDurable ? failure == nil : failure?.contains("identifiers-are-unique") == true, "\(failure ?? "")")
  }

  @Test(
    "A client remembers its token, so a lock that anyone can release has two holders", arguments: [true, false])
  func lock(releasesWithoutToken: Bool) async {
    let cluster = Cluster(nodes: 1) { _ in LockServer(releasesWithoutToken: releasesWithoutToken) }
    cluster.set("workload", "{type: lock, clients: 3, think: 20ms}")
    let failure = await Self.failure(of: cluster)
    #expect(
      releasesWithoutToken ? failure?.contains("one-holder-at-a-time") == true : failure == nil, "\(failure ?? "")")
  }

  @Test("One node is linearizable, and three asynchronous replicas are not", arguments: [1, 3])
  func register(nodes: Int) async {
    let cluster = Cluster(nodes: nodes) { _ in Store() }
    cluster.set("network.latency", "1ms..50ms")
    cluster.set("workload", "{type: register, keys: 2, clients: 3, rate: 100/s, stop: 4s, final_reads: 4500ms}")
    cluster.set("expect", "[safety, linearizable]")
    let failure = await Self.failure(of: cluster)
    #expect(nodes == 1 ? failure == nil : failure?.contains("linearizability violated") == true, "\(failure ?? "")")
  }

  @Test("A workload with operations that the client does not support is rejected")
  func rejected() async {
    let cluster = Cluster(nodes: 1) { _ in Store() }
    cluster.set("workload", "{type: unique-ids, rate: 1/s}")
    let failure = await Self.failure(of: cluster)
    #expect(failure?.contains("unique-ids") == true && failure?.contains("register") == true, "\(failure ?? "")")
  }
}
