import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineWorkloads

extension Scenario {
  /// Builds the program-independent parts of a simulation plan.
  package func plan<P: Program>(
    seed: UInt64, programs: [P], workload: Arrivals<P.Requests>?,
    _ telemetry: TelemetryPlan
  ) -> SimulationPlan<P> {
    let nodes = cluster.nodes.count
    var plan = SimulationPlan(
      seed: seed, programs: programs, nodes: nodes,
      names: processNames, network: network, disks: disks.profiles(programs.count),
      clocks: clocks.profiles(programs.count), faults: faults.relinked,
      workload: workload, restartAfter: cluster.restartAfter, shufflesTies: ties == .seeded,
      duration: duration, telemetry: telemetry)
    plan.services = cluster.program.about.services.count
    plan.resources = resources
    plan.diskBudget = diskBudget
    plan.clockStart = clockStart
    plan.choices = choices
    plan.recordsFaultTimeline = evaluatesGroup
    plan.stopsAtViolation = onViolation == .stop
    plan.healing = heals == .core ? .core(at: healAt) : .all
    plan.healAt = healAt
    plan.domains = FailureDomains(
      zones: cluster.zones.map(\.hosts), racks: cluster.racks.map(\.hosts))
    plan.schedule = self.schedule
    return plan
  }
}

extension Scenario.WorkloadPlan {
  /// Returns the arrival schedule of client requests.
  ///
  /// - Parameters:
  ///   - nodes: the number of nodes. Client indices start at this number.
  ///   - servers: the nodes to which a request can be directed; empty if clients choose their own server.
  ///   - source: creates the source of the program's requests.
  package func arrivals<Source: RequestSource>(nodes: Int, servers: [String] = [], _ source: (Generator) -> Source)
    -> Arrivals<Source>
  {
    let generator = Generator(
      operations.base, readsAfter: finalReads == nil ? nil : maxOperations, through: servers)
    let pacing: Arrivals<Source>.Pacing =
      switch pacing {
      case .rate(let rate): .rate(milliPerSecond: rate)
      case .think(let time, let inFlight): .think(time, inFlight: inFlight)
      }
    var workload = Arrivals(
      source: source(generator), pacing: pacing, start: start, stop: stop, targets: nodes..<(nodes + clients))
    workload.only = only
    // Clients that spawn a process per operation cannot start all final reads at once.
    let interval = finalReadPeriod.map { $0 / Int64(max(1, generator.finalReads.count)) } ?? Self.finalReadInterval
    workload.finalReads = generator.finalReads.indices.map { (finalReads ?? stop) + interval * Int64($0) }
    return workload
  }

  private static let finalReadInterval = Nanoseconds.milliseconds(10)

  /// Returns the maximum duration of the final reads for the given number of servers, at the default read interval.
  package func maxFinalReadDuration(through servers: Int) -> Nanoseconds {
    Self.finalReadInterval * Int64(maxFinalReads(through: servers)) + timeout
  }

  /// Returns an upper bound on the number of final reads for the given number of servers.
  package func maxFinalReads(through servers: Int) -> Int {
    operations.base.finalReads(after: maxOperations).count * (servers + 1)
  }

  /// An upper bound on operation numbers, assuming that a client issues at most one operation per millisecond.
  private var maxOperations: UInt64 {
    let seconds = (stop - start).seconds
    let expected =
      switch pacing {
      case .rate(let rate): Double(rate) / 1_000 * seconds
      case .think(let time, let inFlight): Double(clients * inFlight) * (seconds / max(time.seconds, 0.001) + 1)
      }
    return UInt64(min(expected + 5 * expected.squareRoot() + 10, 10_000_000))
  }
}
