import Faultline
import Testing

/// A register owned by node 0. The other nodes forward writes to it and serve reads from their local replica.
struct Register: Node {
  enum Message: Codable, Sendable { case write(Int), read, written, value(Int) }

  /// Whether every node accepts requests, rather than only node 0.
  let isReplicated: Bool
  var value = 0

  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
    guard isReplicated || context.id.number == 0 else { return }
    switch message {
    case .write(let new):
      value = new
      if peer.isClient {
        context.broadcast(message)
        context.send(.written, to: peer)
      }
    case .read: context.send(.value(value), to: peer)
    case .written, .value: break
    }
  }
}

struct Cell: SequentialModel {
  var value = 0
  mutating func reply(to request: Register.Message) -> Register.Message {
    guard case .write(let new) = request else { return .value(value) }
    value = new
    return .written
  }
}

@Suite("Linearizability of a user-defined cluster")
struct LinearizabilityTests {
  private static func run(isReplicated: Bool, seed: UInt64) async throws -> Cluster<Register> {
    let cluster = Cluster(nodes: 3) { _ in Register(isReplicated: isReplicated) }
    cluster.set("network.latency", "1ms..50ms")
    cluster.requests(every: .milliseconds(10), until: .seconds(5)) { $0 % 3 == 0 ? .write($0) : .read }
    try await Simulated(seed: seed, name: "register").run { try await cluster.run(for: .seconds(6)) }
    return cluster
  }

  @Test("A single serving node is linearizable, even though requests to other nodes get no response")
  func oneNode() async throws {
    for seed: UInt64 in 1...10 {
      let cluster = try await Self.run(isReplicated: false, seed: seed)
      #expect(cluster.operations.count { $0.reply == nil } > 200)
      try cluster.checkLinearizability(Cell())
    }
  }

  @Test("Reads from asynchronous replicas are not linearizable")
  func copies() async throws {
    let cluster = try await Self.run(isReplicated: true, seed: 1)
    let error = #expect(throws: ClusterError.self) { try cluster.checkLinearizability(Cell()) }
    #expect(error?.description.contains("no order of the requests explains why request") == true)
  }
}
