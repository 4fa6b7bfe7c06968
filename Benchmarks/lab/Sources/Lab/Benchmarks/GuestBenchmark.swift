import Faultline
import FaultlineRun
import FaultlineScenarioLanguage

/// Compares nodes written against the public `Node` API with the equivalent built-in program.
struct GuestBenchmark: BenchmarkGroup {
  let name = "guests"
  let rows = ["guests/gossip"]

  private static let nodes = 50
  private static let seconds: Int64 = 200

  private static let builtIn = """
    faultline: 1
    name: gossip
    duration: \(seconds)s
    cluster: {nodes: \(nodes), program: gossip, gossip: {interval: 100ms, fanout: 2, rumors: 10}}
    expect: [safety]
    """

  /// Measures events per second of CPU time, for user-defined nodes and for built-in nodes.
  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    var speeds: (own: [Double], reference: [Double]) = ([], [])
    for _ in 0..<options.runs {
      speeds.own.append(try guests())
      let run = Run(try ScenarioReader.read(text: Self.builtIn, file: "benchmark.yaml"), telemetry: .off)
      var events: UInt64 = 0
      let cost = ProcessClock.nanoseconds { events = (try? run.perform())?.events ?? 0 }
      speeds.reference.append(Double(events) / (cost / 1e9))
    }
    return Benchmark(
      name: row, value: median(speeds.own), unit: "events/CPU s", reference: median(speeds.reference),
      moreIsBetter: true)
  }

  private func guests() throws -> Double {
    let cluster = Cluster(nodes: Self.nodes) { _ in GossipNode() }
    cluster.recordsTelemetry = false
    cluster.messages(every: .seconds(10), until: .seconds(Self.seconds / 2)) { .begin($0) }
    var failure: (any Error)?
    let cost = ProcessClock.nanoseconds {
      do { try cluster.runNow(for: .seconds(Self.seconds)) } catch { failure = error }
    }
    if let failure { throw ReferenceError(message: "\(failure)") }
    return Double(cluster.eventCount) / (cost / 1e9)
  }
}

/// A reimplementation of the `gossip` program with the public `Node` API.
private struct GossipNode: Node {
  enum Message: Codable {
    case begin(Int)
    case rumors([Int])
  }
  typealias Stored = [Int]

  var known: [Int] = []

  mutating func start(_ context: inout Context<Self>) {
    known = context.saved ?? []
    context.setTimer("round", within: .microseconds(87_500)..<(.microseconds(112_500)))
  }

  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
    let before = known.count
    switch message {
    case .begin(let rumor): learn(rumor)
    case .rumors(let rumors): for rumor in rumors { learn(rumor) }
    }
    if known.count > before { context.save(known) }
  }

  private mutating func learn(_ rumor: Int) {
    let index = known.firstIndex { $0 >= rumor } ?? known.count
    if index == known.count || known[index] != rumor { known.insert(rumor, at: index) }
  }

  mutating func timerFired(_ timer: String, _ context: inout Context<Self>) {
    for _ in 0..<2 where !known.isEmpty {
      let other = context.random(in: 0..<(context.nodeCount - 1), for: "peer")
      context.send(.rumors(known), to: .node(other < context.id.number ? other : other + 1))
    }
    context.setTimer("round", within: .microseconds(87_500)..<(.microseconds(112_500)))
  }
}
