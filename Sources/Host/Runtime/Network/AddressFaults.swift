import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives

/// A fault that applies only to the `server` program.
package protocol ServerFault: HostFault {}

extension ServerFault {
  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    guard context.hosts.program.name != "server" else { return }
    throw field.keyError("this fault requires the program 'server'; remove the fault")
  }
}

/// A fault that hunts inject only into the dependencies of services.
package protocol DependencyFault: ServerFault, HuntedFault {
  /// See `HuntTraits.resembles`.
  static var resembles: HuntKind { get }
}

extension DependencyFault {
  package static var resembles: HuntKind { .partition }

  package static func traits(in space: FaultSpace) -> HuntTraits? {
    space.hasServices && !space.tracksMajority ? HuntTraits(weight: 1, resembles: resembles) : nil
  }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    source.randomExperiment(of: self, near: target, lasting: length)
  }
}

/// Crashes nodes, which come back with other addresses, as a container does that is replaced.
package struct NewAddress: DependencyFault {
  package static let key = "new_address"
  package static let blank = NewAddress(hosts: .random)
  package static var resembles: HuntKind { .crash }
  package var hosts: Selector

  package static func keys(_ context: FaultContext) -> [Key<Self>] {
    [
      Key(
        key, \.hosts, .selector(context).ofNodes(context),
        "Crashes the selected nodes, and restarts them with their disks and with new IP addresses when the fault ends."
      ).page("how-to/tests.md#faults-on-names-and-addresses")
    ]
  }

  package func name(_ hosts: Hosts) -> String { "new address for \(hosts.name(self.hosts))" }

  package func change(_ host: inout HostState) {
    host.isDown = true
    host.networkFaults.append(FaultAction(self))
  }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts { simulation.crash(host, by: fault) }
  }

  package static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    guard target.dependency?.canCalleeMove == true else { return [] }
    return [Experiment("new address", .common, FaultAction(NewAddress(hosts: target.nodeSelector)))]
  }
}

/// Makes the name servers of hosts misbehave.
package struct DNSFault: DependencyFault {
  package enum Lookups: String, CaseIterable, Sendable {
    case fail, slow, stale
    case notFound = "not_found"
    case timeOut = "time_out"
  }

  package static let key = "dns"
  package static let blank = DNSFault(hosts: .random)
  package static var showsSettings: Bool { true }
  package var hosts: Selector
  package var lookups = Lookups.fail
  package var delay = Nanoseconds.seconds(3)

  package static func keys(_ context: FaultContext) -> [Key<Self>] {
    settings("Disturbs the name lookups of hosts.") {
      Key("nodes", \.hosts, .selector(context), "The hosts whose lookups are affected.").required
      Key(
        "lookups", \.lookups, .word,
        "What lookups do: `fail` (SERVFAIL), `not_found` (NXDOMAIN), `time_out`, `slow`, or `stale`, which returns "
          + "the addresses from the start of the fault.")
      Key("delay", \.delay, .positiveDuration, "How long a `slow` lookup takes.").written { $0.lookups == .slow }
    } check: { fault, fields throws(ScenarioError) in
      guard fault.lookups != .slow, let delay = fields.optional("delay") else { return }
      throw delay.keyError("`delay` requires `lookups: slow`; remove this key")
    }.map { $0.page("how-to/tests.md#faults-on-names-and-addresses") }
  }

  package func name(_ hosts: Hosts) -> String { "dns \(lookups.rawValue) on \(hosts.name(self.hosts))" }
  package func change(_ host: inout HostState) { host.networkFaults.append(FaultAction(self)) }

  package static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    guard let dependency = target.dependency, dependency.usesName else { return [] }
    func fault(_ lookups: Lookups) -> FaultAction {
      FaultAction(DNSFault(hosts: target.callerSelector, lookups: lookups))
    }
    // A caller that keeps its connections looks up no names.
    let reset = FaultAction.resetConnections(of: target)
    var stale = Experiment("stale DNS", .variation, fault(.stale))
    stale.briefActions = [FaultAction(NewAddress(hosts: target.nodeSelector))]
    // Many programs resolve names only when they start.
    var restart = Experiment("restart while DNS fails", .variation, fault(.fail))
    restart.briefActions = [.crash(target.callerSelector)]
    return [
      Experiment("DNS fails", .uncommon, fault(.fail), reset),
      Experiment("long DNS outage", .variation, fault(.fail), reset, course: .long),
      Experiment("name not found", .variation, fault(.notFound), reset),
      Experiment("DNS times out", .variation, fault(.timeOut), reset),
      Experiment("slow DNS", .variation, fault(.slow), reset),
    ] + (dependency.canCalleeMove ? [stale] : []) + (dependency.caller == nil ? [] : [restart])
  }
}
