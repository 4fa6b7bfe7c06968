import Faultline
import FaultlineCompression
import Foundation
import Testing

/// A node that assigns sequence numbers to requests, starting at 1. It must never reuse a number.
struct Counter: Node {
  enum Message: Codable { case next, number(Int) }
  typealias Stored = Int

  /// Whether the node stores each number before it replies.
  let isDurable: Bool
  var last = 0

  mutating func start(_ context: inout Context<Self>) { last = context.saved ?? 0 }

  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
    guard case .next = message else { return }
    last += 1
    if isDurable { context.save(last) }
    context.send(.number(last), to: peer)
  }
}

/// A simple failover protocol. Node 0 starts as the leader, and the next node takes over after a heartbeat timeout.
struct FailoverNode: Node {
  enum Message: Codable { case alive(epoch: Int) }
  static let roles = ["leader"]
  static let messageKinds = ["alive"]

  let number: Int
  var leads: Bool
  var term = 0
  var roles: Set<String> { leads ? ["leader"] : [] }
  var epoch: UInt64 { UInt64(term) }
  var shownState: [(name: String, value: String)] { [("duty", leads ? "watch \(term)" : "asleep")] }

  init(_ number: Int) {
    self.number = number
    leads = number == 0
  }

  mutating func start(_ context: inout Context<Self>) {
    context.setTimer("turn", after: leads ? .milliseconds(50) : .milliseconds(500 + 200 * number))
  }

  mutating func timerFired(_ timer: String, _ context: inout Context<Self>) {
    if !leads {
      leads = true
      term += 1
    }
    context.broadcast(.alive(epoch: term))
    context.setTimer("turn", after: .milliseconds(50))
  }

  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
    guard case .alive(let epoch) = message, epoch >= term, !leads || epoch > term else { return }
    (leads, term) = (false, epoch)
    context.setTimer("turn", after: .milliseconds(500 + 200 * number))
  }
}

@Suite("Clusters of user-defined nodes")
struct ClusterTests {
  private static func run<N: Node>(_ cluster: Cluster<N>, seed: UInt64 = 1) async -> String? {
    do {
      try await Simulated(seed: seed, name: "cluster test").run { try await cluster.run(for: .seconds(10)) }
      return nil
    } catch {
      return "\(error)"
    }
  }

  @Test("A node keeps only its persisted state after a crash", arguments: [true, false])
  func storage(isDurable: Bool) async throws {
    let cluster = Cluster(nodes: 1) { _ in Counter(isDurable: isDurable) }
    cluster.requests(every: .milliseconds(20), until: .seconds(9)) { _ in .next }
    cluster.inject(.crash(.node(0)), at: .seconds(5), for: .milliseconds(100))
    #expect(await Self.run(cluster) == nil)
    let last = try #require(cluster.nodes.first).last
    #expect(isDurable ? last > 350 : last < 300)
  }

  @Test("Faults select nodes by role")
  func roles() async throws {
    let cluster = Cluster(nodes: 3, make: FailoverNode.init)
    cluster.inject(.crash(.role("leader")), at: .seconds(2), for: .seconds(3))
    cluster.always("one leader of each term") { nodes in
      let leaders = nodes.filter(\.leads).map(\.term)
      return Set(leaders).count == leaders.count
    }
    cluster.eventually("one leader", within: .seconds(3)) { $0.filter(\.leads).count == 1 }
    #expect(await Self.run(cluster) == nil)
    #expect(cluster.nodes.count == 3 && cluster.nodes[1].term == 1)
  }

  @Test("Faults select messages by kind")
  func kinds() async {
    let cluster = Cluster(nodes: 3, make: FailoverNode.init)
    cluster.inject(
      Fault("link: {from: n1, to: others, kinds: alive, drop: 100%}"), at: .seconds(2), for: .seconds(3))
    #expect(await Self.run(cluster) == nil)
    #expect(cluster.nodes.allSatisfy { $0.term == 1 })
  }

  @Test("A violated rule ends the run, and the error names it")
  func rules() async {
    let cluster = Cluster(nodes: 3, make: FailoverNode.init)
    cluster.always("nobody takes over") { !$0.contains { $0.term > 0 } }
    #expect(await Self.run(cluster) == nil)
    cluster.inject(.pause(.node(0)), at: .seconds(2), for: .seconds(3))
    #expect(await Self.run(cluster)?.hasPrefix("“nobody takes over” was violated at 2.") == true)
  }

  @Test("A rule that is not satisfied by its deadline is violated")
  func deadlines() async {
    let cluster = Cluster(nodes: 3, make: FailoverNode.init)
    cluster.inject(.pause(.node(2)), at: .seconds(2), for: .seconds(1))
    cluster.eventually("two leaders", within: .seconds(2)) { $0.filter(\.leads).count == 2 }
    #expect(await Self.run(cluster)?.hasPrefix("“two leaders” was violated at 5") == true)
  }

  @Test("The digest depends only on the seed")
  func digests() async {
    func digest(_ seed: UInt64) async -> String {
      let cluster = Cluster(nodes: 4, make: FailoverNode.init)
      cluster.inject(
        oneOf: [.crash(), .restart()], every: .seconds(1)..<(.seconds(2)), between: .seconds(1)..<(.seconds(8)),
        for: .seconds(1))
      #expect(await Self.run(cluster, seed: seed) == nil)
      return cluster.digest
    }
    let first = await digest(1)
    let second = await digest(1)
    let other = await digest(2)
    #expect(first == second && first != other)
  }

  @Test("An invalid fault or setting is reported with its location in the scenario")
  func badFaults() async throws {
    let cluster = Cluster(nodes: 3, make: FailoverNode.init)
    cluster.inject("crsh: n1", at: .seconds(2), for: .seconds(3))
    let error = try #require(await Self.run(cluster))
    #expect(error.contains("did you mean 'crash'?") && error.contains("crsh: n1"))
  }

  @Test("A run's artifacts and HTML report can be saved")
  func files() async throws {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent("guest-\(UUID().uuidString)").path
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let run = Simulated(seed: 3, name: "Keeps its Files!")
    let cluster = Cluster(nodes: 3, make: FailoverNode.init)
    cluster.inject(.partition(.isolate(.role("leader"))), at: .seconds(2), for: .seconds(3))
    try await run.run { try await cluster.run(for: .seconds(10)) }
    let page = try #require(try run.keep(in: directory, replay: "swift test"))
    #expect(page == "\(directory)/keeps-its-files/3-\(cluster.digest.prefix(8))/report.html")
    let text = try String(contentsOfFile: page, encoding: .utf8)
    #expect(text.contains("alive"))
    // The node states are in the report's compressed data.
    let packed = try #require(text.firstMatch(of: /id="data">([^<]*)</)?.1)
    let bytes = try #require(Data(base64Encoded: String(packed)))
    let data = try #require(Gzip.decompressed(Array(bytes)))
    #expect(String(decoding: data, as: UTF8.self).contains("asleep"))
  }
}
