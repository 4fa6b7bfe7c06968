import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

/// The abstract states that a run passes through, each as one hash. An abstract state leaves out names, terms and
/// indices, and keeps only how the nodes relate to each other. Two runs that reach the same states have tested the same
/// situations, however different their histories.
struct AbstractStates {
  private let nodes: Int
  private var seen: Set<UInt64> = []
  /// The most recent abstract state, cached to avoid rehashing when an event does not change it.
  private var last: [UInt64] = []
  private var eventsToNext = 0

  init(nodes: Int) { self.nodes = nodes }

  /// The hashes of all states seen so far, in ascending order.
  var hashes: [UInt64] { seen.sorted() }

  /// Runs the simulation event by event, and records the state every `J.abstractionInterval` events.
  mutating func run<P, J: ProgramChecker>(
    _ simulation: inout Simulation<P, J>, until end: Instant, budget: UInt64
  ) -> StopReason where J.Watched == P {
    for _ in 0..<budget {
      let stop = J.run(&simulation, until: end, budget: 1)
      if eventsToNext == 0 {
        eventsToNext = J.abstractionInterval(nodes: nodes)
        let programs = (0..<nodes).map { simulation.program($0) }
        let conditions = (0..<nodes).map { simulation.state(ofProcess: $0) }
        note(simulation.checker.abstraction(programs, conditions))
      }
      eventsToNext -= 1
      guard stop == .budget else { return stop }
    }
    return .budget
  }

  private mutating func note(_ codes: [UInt64]) {
    guard codes != last else { return }
    last = codes
    var digest = Digest()
    for code in codes.sorted() { digest.fold(code) }
    seen.insert(digest.words.low)
  }
}
