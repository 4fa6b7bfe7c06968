import Faultline
import Testing

/// A node that calls `act` when it starts.
private struct FaultyNode: Node {
  struct Message: Codable, Equatable {
    var number = 0
    /// Whether the number is left out when the message is encoded.
    var forgets = false

    enum Key: CodingKey { case number }
    init(number: Int = 0, forgets: Bool = false) { (self.number, self.forgets) = (number, forgets) }
    init(from decoder: any Decoder) throws {
      number = try decoder.container(keyedBy: Key.self).decodeIfPresent(Int.self, forKey: .number) ?? 0
    }
    func encode(to encoder: any Encoder) throws {
      var container = encoder.container(keyedBy: Key.self)
      try container.encode(forgets ? -number : number, forKey: .number)
    }
  }

  let act: @Sendable (inout Context<FaultyNode>) -> Void
  mutating func start(_ context: inout Context<Self>) { act(&context) }
  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {}
}

@Suite("Programming errors in user-defined nodes")
struct MistakeTests {
  private static func error(_ act: @escaping @Sendable (inout Context<FaultyNode>) -> Void) async -> String {
    let cluster = Cluster(nodes: 2) { _ in FaultyNode(act: act) }
    do {
      try await cluster.run(for: .seconds(1))
      return ""
    } catch {
      return "\(error)"
    }
  }

  @Test("A correct node passes")
  func none() async {
    #expect(await Self.error { $0.broadcast(FaultyNode.Message(number: 3)) } == "")
  }

  @Test("A message that does not round-trip is reported")
  func decoding() async {
    let error = await Self.error { $0.broadcast(FaultyNode.Message(number: 3, forgets: true)) }
    #expect(error.contains("correct-node was violated") && error.contains("after encoding and decoding"))
  }

  @Test("A timer in the past, too many timers and a nonexistent node are reported")
  func others() async {
    #expect(
      await Self.error { $0.setTimer("tick", after: .seconds(-1)) }.contains("the timer 'tick' for -1.0 seconds"))
    #expect(
      await Self.error { for number in 0..<17 { $0.setTimer("t\(number)", after: .seconds(1)) } }
        .contains("more than 16 different timers, the last one 't16'"))
    #expect(
      await Self.error { $0.send(FaultyNode.Message(), to: .node(2)) }.contains("to n3, but there are only 2 nodes")
    )
  }
}

/// A node that uses the system's random number generator.
private struct NondeterministicNode: Node {
  struct Message: Codable { let number: Int }

  mutating func start(_ context: inout Context<Self>) { context.setTimer("play", after: .seconds(1)) }
  mutating func timerFired(_ timer: String, _ context: inout Context<Self>) {
    context.broadcast(Message(number: .random(in: 0..<(1 << 60))))
  }
  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {}
}

@Suite("Nondeterministic runs")
struct RepetitionTests {
  @Test("The first diverging event is reported with its node and effects")
  func difference() async throws {
    func run(keepsLog: Bool) async throws -> Simulated {
      let run = Simulated(seed: 1, name: "gamble", keepsLog: keepsLog)
      try await run.run { try await Cluster(nodes: 2) { _ in NondeterministicNode() }.run(for: .seconds(3)) }
      return run
    }
    #expect(!(try await run(keepsLog: false).isEqual(to: run(keepsLog: false))))
    let difference = try #require(try await run(keepsLog: true).firstDifference(from: run(keepsLog: true)))
    #expect(difference.split(separator: "\n").count == 2)
    #expect(difference.split(separator: "\n").allSatisfy { $0.contains("n1") && $0.contains("Message(number: ") })
  }
}
