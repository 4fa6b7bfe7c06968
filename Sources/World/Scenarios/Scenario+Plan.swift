import FaultlineNode
import FaultlinePrimitives
import FaultlineWorkloads
import FaultlineWorld

extension Scenario {
  /// The parts of a plan that do not depend on the program.
  package func plan<P: Program>(
    seed: UInt64, programs: [P], workload: Arrivals<P.Requests>?,
    _ telemetry: TelemetryPlan
  ) -> SimulationPlan<P> {
    let nodes = cluster.nodes.count
    var plan = SimulationPlan(
      seed: seed, programs: programs, nodes: nodes,
      names: processNames, network: network, disks: disks.profiles(programs.count),
      clocks: clocks.profiles(programs.count), faults: faults,
      workload: workload, restartAfter: cluster.restartAfter, shufflesTies: ties == .seeded,
      duration: duration, telemetry: telemetry)
    plan.services = cluster.program.about.services.count
    plan.resources = resources
    plan.diskBudget = diskBudget
    plan.clockStart = clockStart
    plan.choices = choices
    plan.stopsAtViolation = onViolation == .stop
    plan.healing = heals == .core ? .core(at: healAt) : .all
    plan.domains = FailureDomains(
      zones: cluster.zones.map(\.hosts), racks: cluster.racks.map(\.hosts))
    plan.schedule = self.schedule.plan(seed: seed)
    return plan
  }
}

extension Scenario.WorkloadPlan {
  /// When the clients send their requests.
  ///
  /// - Parameters:
  ///   - nodes: the number of nodes, which the clients follow.
  ///   - servers: the nodes that a client can be told to ask; empty if it finds its server itself.
  ///   - source: makes the source of the program's requests.
  package func arrivals<Source: RequestSource>(nodes: Int, servers: [String] = [], _ source: (Generator) -> Source)
    -> Arrivals<Source>
  {
    let generator = Generator(
      operations.base, readsAfter: finalReads == nil ? nil : mostOperations, through: servers)
    let pacing: Arrivals<Source>.Pacing =
      switch pacing {
      case .rate(let rate): .rate(milliPerSecond: rate)
      case .think(let time, let inFlight): .think(time, inFlight: inFlight)
      }
    var workload = Arrivals(
      source: source(generator), pacing: pacing, start: start, stop: stop, targets: nodes..<(nodes + clients))
    workload.only = only
    // Clients that run a process for each operation cannot begin all of them at once.
    let interval = readingTime.map { $0 / Int64(max(1, generator.finalReads.count)) } ?? Self.readingInterval
    workload.finalReads = generator.finalReads.indices.map { (finalReads ?? stop) + interval * Int64($0) }
    return workload
  }

  private static let readingInterval = Nanoseconds.milliseconds(10)

  /// How long the final reads through this many servers can take, if they are not spread.
  package func longestReading(through servers: Int) -> Nanoseconds {
    Self.readingInterval * Int64(mostFinalReads(through: servers)) + timeout
  }

  /// A bound for the number of final reads through this many servers.
  package func mostFinalReads(through servers: Int) -> Int {
    operations.base.finalReads(after: mostOperations).count * (servers + 1)
  }

  /// A bound for the numbers of the operations. It assumes that a client does not make more than one in a millisecond.
  private var mostOperations: UInt64 {
    let seconds = (stop - start).seconds
    let expected =
      switch pacing {
      case .rate(let rate): Double(rate) / 1_000 * seconds
      case .think(let time, let inFlight): Double(clients * inFlight) * (seconds / max(time.seconds, 0.001) + 1)
      }
    return UInt64(min(expected + 5 * expected.squareRoot() + 10, 10_000_000))
  }
}
