import FaultlineEngine
import FaultlineHosted
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry
import FaultlineWorkloads

/// An adapter that runs user-defined nodes in the simulation: `NodeHosting` or `ProgramHosting`.
protocol Hosting: Sendable {
  /// The user's node type.
  associatedtype Guest: Sendable
  associatedtype Checker: ProgramChecker
  typealias Member = Checker.Watched

  static var interface: ProgramInterface { get }
  static func member(_ id: Int, of nodes: Int, _ make: @escaping @Sendable (Int) -> Guest) -> Member
  static func guest(in member: Member) -> Guest?
  static func checker(_ rules: RuleChecker<Member>) -> Checker
  /// The client capabilities; nil if the nodes do not support a `workload`.
  static var client: ClientDescription? { get }
  /// Builds the simulation plan for a run in which clients perform the scenario's `workload`. Returns nil if there
  /// is no workload to run.
  static func plan(_ scenario: Scenario, seed: UInt64, nodes: [Member], _ telemetry: TelemetryPlan)
    -> SimulationPlan<Member>?
}

/// An adapter that runs a user-defined `Node` in the simulation by wrapping it in the `Hosted` program.
enum NodeHosting<Guest: Node>: Hosting {
  typealias Checker = HostedChecker

  static var interface: ProgramInterface {
    var interface = ProgramInterface(of: Hosted.self)
    if !Guest.messageKinds.isEmpty {
      interface.messageKinds = Guest.messageKinds.prefix(GuestHost<Guest>.maxKinds) + ["other"]
    }
    if Guest.client != nil { interface.messageKinds.append("client") }
    interface.tags = Guest.roles.prefix(32).enumerated().map {
      Tag(InternedNames.intern($0.element), bit: UInt8($0.offset))
    }
    return interface
  }

  static func member(_ id: Int, of nodes: Int, _ make: @escaping @Sendable (Int) -> Guest) -> Hosted {
    Hosted(GuestNode(id: id, of: nodes, tags: interface.tags, make: make))
  }
  static func guest(in member: Hosted) -> Guest? { (member.node as? GuestNode<Guest>)?.node }
  static func checker(_ rules: RuleChecker<Hosted>) -> HostedChecker { HostedChecker(rules) }

  static var client: ClientDescription? { Guest.client.map { ClientDescription($0.functions) } }

  static func plan(_ scenario: Scenario, seed: UInt64, nodes: [Hosted], _ telemetry: TelemetryPlan)
    -> SimulationPlan<Hosted>?
  {
    guard let workload = scenario.workload, let client = Guest.client else { return nil }
    let names = scenario.cluster.nodes
    let clients = (0..<workload.clients).map {
      Hosted(
        GuestClient<Guest>(
          client, number: $0, nodes: names, timeout: workload.timeout, ClientMemory(workload.operations.base)))
    }
    let arrivals = workload.arrivals(nodes: nodes.count, servers: names) { generator in
      HostedRequests { .operation(generator.request(number: $0, choices: $1)) }
    }
    var plan = scenario.plan(seed: seed, programs: nodes + clients, workload: arrivals, telemetry)
    // A node cannot distinguish a duplicated message from a new request.
    plan.neverDuplicatedKinds = [GuestHost<Guest>.clientKind]
    return plan
  }

  /// Creates a source of client requests.
  ///
  /// - Parameter message: creates the request with a given number. Must be deterministic.
  static func requests(
    expectsReply: Bool, _ message: @escaping @Sendable (Int) -> Guest.Message
  ) -> HostedRequests {
    HostedRequests { number, _ in
      var host = GuestHost<Guest>()
      let message = message(Int(number))
      guard let content = host.encode(message) else {
        preconditionFailure("request \(number), \(message): \(host.usageError ?? "cannot be encoded")")
      }
      return .message(content, expectsReply: expectsReply)
    }
  }
}

/// The settings of a user-defined program.
protocol GuestSettings: ProgramSettings where Checker == Host.Checker {
  associatedtype Host: Hosting
  var nodes: Int { get }
  func guests(over duration: Nanoseconds) -> GuestPlan<Host>
}

/// The rate and time window of client requests.
struct RequestSchedule {
  let milliPerSecond: UInt64
  let window: Range<Instant>
}

/// The user-defined parts of a run: the nodes, the requests and the rules.
final class GuestPlan<Host: Hosting>: Sendable {
  /// Creates the initial state of the node with a given index.
  let make: @Sendable (Int) -> Host.Guest
  let source: Host.Member.Requests?
  let requests: RequestSchedule?
  let rules: [Rule<Host.Guest>]

  init(
    make: @escaping @Sendable (Int) -> Host.Guest, source: Host.Member.Requests?, requests: RequestSchedule?,
    rules: [Rule<Host.Guest>]
  ) {
    self.make = make
    self.source = source
    self.requests = requests
    self.rules = rules
  }
}

extension GuestSettings {
  static var about: ProgramDescription {
    let interface = Host.interface
    return ProgramDescription(
      typeName, roles: interface.tags.map { .init("\($0.name)", tag: "\($0.name)") },
      messageKinds: interface.messageKinds,
      client: Host.client)
  }

  /// The type name in kebab case, such as `lease-lock` for `LeaseLock`.
  private static var typeName: String {
    var name = ""
    for letter in "\(Host.Guest.self)".prefix(while: { $0 != "<" }) {
      if letter.isUppercase, !name.isEmpty, name.last != "-" { name += "-" }
      name += letter.isLetter || letter.isNumber ? letter.lowercased() : "-"
    }
    return name
  }

  func requestWindow(in duration: Nanoseconds) -> Range<Instant>? { guests(over: duration).requests?.window }

  func plan(_ scenario: Scenario, seed: UInt64, _ telemetry: TelemetryPlan) -> SimulationPlan<Host.Member> {
    let guests = guests(over: scenario.duration)
    var workload: Arrivals<Host.Member.Requests>?
    if let source = guests.source, let requests = guests.requests {
      workload = Arrivals(
        source: source, pacing: .rate(milliPerSecond: requests.milliPerSecond), start: requests.window.lowerBound,
        stop: requests.window.upperBound, targets: 0..<nodes)
    }
    let programs = (0..<nodes).map { Host.member($0, of: nodes, guests.make) }
    var plan =
      Host.plan(scenario, seed: seed, nodes: programs, telemetry)
      ?? scenario.plan(seed: seed, programs: programs, workload: workload, telemetry)
    plan.interface = Host.interface
    return plan
  }

  func checker(_ scenario: Scenario, seed: UInt64) -> Host.Checker {
    let healed = scenario.faults.map { $0.hasOpenStart ? scenario.healAt : $0.schedule.end }.max() ?? .zero
    let rules = guests(over: scenario.duration).rules.map { rule in
      let period = rule.deadline.map { healed...(healed + max(.zero, Nanoseconds($0))) }
      return RuleChecker<Host.Member>.Rule(rule.name, within: period) { rule.holds($0.compactMap(Host.guest)) }
    }
    return Host.checker(RuleChecker(nodes: nodes, rules))
  }
}

extension PlannedFault.Schedule {
  /// The latest time at which the fault can be active.
  fileprivate var end: Instant {
    switch self {
    case .once(_, let until, _): until
    case .repeating(let nemesis): nemesis.to + (nemesis.branches.map(\.duration).max() ?? .zero)
    }
  }
}

/// A safety or liveness property that a cluster must satisfy.
public struct Rule<N: Sendable>: Sendable {
  let name: StaticText
  /// How soon after the last fault the rule must hold at least once. Nil if the rule is an invariant, which must
  /// hold after every event.
  let deadline: Duration?
  let holds: @Sendable ([N]) -> Bool

  private init(_ name: String, _ deadline: Duration?, _ holds: @escaping @Sendable ([N]) -> Bool) {
    self.name = InternedNames.intern("“\(name)”")
    self.deadline = deadline
    self.holds = holds
  }

  /// An invariant that must hold after every event. `holds` receives the nodes that are up.
  public static func always(_ name: String, _ holds: @escaping @Sendable ([N]) -> Bool) -> Rule {
    Rule(name, nil, holds)
  }

  /// A rule that must hold at least once within this time after the last fault ends.
  public static func eventually(
    _ name: String, within time: Duration, _ holds: @escaping @Sendable ([N]) -> Bool
  ) -> Rule {
    Rule(name, time, holds)
  }
}
