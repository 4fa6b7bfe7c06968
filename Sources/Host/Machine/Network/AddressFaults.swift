import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives

/// A fault that applies only to the `server` program.
protocol ServerFault: HostFault {}

extension ServerFault {
  static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    guard context.hosts.program.name != ServerSettings.name else { return }
    throw field.keyError("this fault requires the program 'server'; remove the fault")
  }
}

/// A fault that hunts inject only into the dependencies of services.
protocol DependencyFault: ServerFault, HuntedFault {
  /// See `HuntTraits.resembles`.
  static var resembles: HuntKind { get }
}

extension DependencyFault {
  static var resembles: HuntKind { .partition }

  static func traits(in space: FaultSpace) -> HuntTraits? {
    space.hasServices && !space.tracksMajority ? HuntTraits(weight: 1, resembles: resembles) : nil
  }

  static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource) -> [FaultAction] {
    source.randomExperiment(of: self, near: target, lasting: length)
  }
}

/// Crashes nodes, which come back with other addresses, as a container does that is replaced.
struct NewAddress: DependencyFault {
  static let key = "new_address"
  static let blank = NewAddress(hosts: .random)
  static var resembles: HuntKind { .crash }
  var hosts: Selector

  static func keys(_ context: FaultContext) -> [Key<Self>] {
    [
      Key(
        key, \.hosts, .selector(context).ofNodes(context),
        "Crashes the selected nodes, and restarts them with their disks and with new IP addresses when the fault ends."
      ).page("how-to/fault-tests.md#faults-on-names-and-addresses")
    ]
  }

  func name(_ hosts: Hosts) -> String { "new address for \(hosts.name(self.hosts))" }

  func change(_ host: inout HostState) {
    host.isDown = true
    host.networkFaults.append(FaultAction(self))
  }

  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts { simulation.crash(host, by: fault) }
  }

  static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    guard target.testsRecovery, target.dependency?.canCalleeMove == true else { return [] }
    return [Experiment("new address", .common, FaultAction(NewAddress(hosts: target.nodeSelector)))]
  }
}

/// Makes the name servers of hosts misbehave.
struct DNSFault: DependencyFault {
  enum Lookups: String, CaseIterable, Sendable {
    case fail, slow, stale
    case notFound = "not_found"
    case timeOut = "time_out"
  }

  static let key = "dns"
  static let blank = DNSFault(hosts: .random)
  static var showsSettings: Bool { true }
  var hosts: Selector
  var lookups = Lookups.fail
  var delay = Nanoseconds.seconds(3)

  static func keys(_ context: FaultContext) -> [Key<Self>] {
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
    }.map { $0.page("how-to/fault-tests.md#faults-on-names-and-addresses") }
  }

  func name(_ hosts: Hosts) -> String { "dns \(lookups.rawValue) on \(hosts.name(self.hosts))" }
  func change(_ host: inout HostState) { host.networkFaults.append(FaultAction(self)) }

  static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    guard target.testsRecovery, let dependency = target.dependency, dependency.usesName else { return [] }
    func fault(_ lookups: Lookups) -> FaultAction {
      FaultAction(DNSFault(hosts: target.callerSelector, lookups: lookups))
    }
    // A caller that keeps its connections looks up no names.
    let reset = FaultAction.resetConnections(of: target)
    var stale = Experiment("stale DNS", .variation, fault(.stale))
    stale.briefActions = [FaultAction(NewAddress(hosts: target.nodeSelector))]
    return [
      Experiment("DNS fails", .uncommon, fault(.fail), reset),
      Experiment("long DNS outage", .variation, fault(.fail), reset, course: .long),
      Experiment("name not found", .variation, fault(.notFound), reset),
      Experiment("slow DNS", .variation, fault(.slow), reset),
    ] + (dependency.canCalleeMove ? [stale] : [])
  }
}
