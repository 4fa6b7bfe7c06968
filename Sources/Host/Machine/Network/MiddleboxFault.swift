import FaultlineEngine
import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses

/// What a firewall, a NAT or a load balancer in front of a host does to its TCP connections.
struct MiddleboxRule: Hashable, Sendable {
  enum Kind: String, Sendable {
    case forget, block, cut
    case loseResponse = "lose_response"
  }

  enum Direction: String, CaseIterable, Sendable { case responses, requests }

  let kind: Kind
  var port: UInt16?
  /// Whether the peers get a reset instead of silence.
  var resets = false
  var idle: Nanoseconds?
  var bytes: UInt64 = 0
  var direction = Direction.responses
  var request: TextPattern?
  var times = 1
}

/// A fault that the `Middlebox` of its hosts applies.
protocol ConnectionFault: HostFault {
  var rule: MiddleboxRule { get }
}

/// Makes a middlebox forget the connections that are open.
struct ForgetCommand: AdministratorCommand {
  let action: FaultAction

  var summary: String { "forget connections" }
  func fold(into digest: inout Digest) { digest.fold(bytes: Array(summary.utf8)) }
}

extension ServerSettings {
  static let middleboxFaults: [any Fault.Type] = [
    MiddleboxFault<Forget>.self, MiddleboxFault<Block>.self, MiddleboxFault<Cut>.self,
    MiddleboxFault<LoseResponse>.self,
  ]

  // Each fault kind needs its own type.
  private enum Forget: RuleName { static let kind = MiddleboxRule.Kind.forget }
  private enum Block: RuleName { static let kind = MiddleboxRule.Kind.block }
  private enum Cut: RuleName { static let kind = MiddleboxRule.Kind.cut }
  private enum LoseResponse: RuleName { static let kind = MiddleboxRule.Kind.loseResponse }
}

private protocol RuleName: Sendable {
  static var kind: MiddleboxRule.Kind { get }
}

private struct MiddleboxFault<Name: RuleName>: ConnectionFault {
  static var key: String { Name.kind.rawValue }
  static var blank: Self {
    Self(hosts: .random, rule: MiddleboxRule(kind: Name.kind, resets: Name.kind == .loseResponse))
  }
  var hosts: Selector
  var rule: MiddleboxRule

  static var showsSettings: Bool { true }
  var instantName: String? { Name.kind == .forget && rule.idle == nil ? "`forget` without `idle`" : nil }

  static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    guard context.hosts.program.name != ServerSettings.name else { return }
    throw field.keyError("this fault requires the program 'server'; remove the fault")
  }

  static func keys(_ context: FaultContext) -> [Key<Self>] {
    let (explanation, keys) = MiddleboxRule.keys(Name.kind)
    return settings(explanation) {
      Key("nodes", \.hosts, .selector(context), "The hosts whose connections are affected.").required
      keys.map { $0.within(\Self.rule) }
    }.map { $0.page("how-to/fault-tests.md#faults-on-connections") }
  }

  func change(_ host: inout HostState) { host.connectionFaults.append(FaultAction(self)) }

  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    guard instantName != nil else { return }
    for host in fault.hosts {
      simulation.dispatch(ForgetCommand(action: fault.action), to: host, by: fault, hasEffect: false)
    }
  }
}

extension MiddleboxRule {
  fileprivate static func keys(_ kind: Kind) -> (explanation: String, keys: [Key<Self>]) {
    let port = Key<Self>("port", \.port, .integer(1...65_535), "The affected TCP port.")
    let reset = Key<Self>("reset", \.resets, .flag, "Whether the connection is reset instead of going silent.")
      .written { $0.resets != (kind == .loseResponse) }
    switch kind {
    case .forget:
      let idle = Key<Self>(
        "idle", \.idle, .positiveDuration,
        "While the fault lasts, forgets each connection that is unused this long.")
      return (
        "Makes open TCP connections go silent for good, as a NAT or a load balancer does. New connections work.",
        [port.otherwise("all"), idle.otherwise("all open connections, at once"), reset]
      )
    case .block: return ("Drops the packets of one TCP port.", [port.required, reset])
    case .cut:
      return (
        "Resets each TCP connection that the hosts have accepted, after a number of bytes.",
        [
          port.otherwise("all"),
          Key("after", \.bytes, .integer(0...1 << 40), "The number of bytes that still arrive.").required,
          Key("of", \.direction, .word, "Whether the bytes of `responses` or of `requests` are counted.")
            .written { $0.direction != .responses },
        ]
      )
    case .loseResponse:
      return (
        "Lets a server receive and execute a request, but drops its response.",
        [
          port.otherwise("all"),
          Key("request", \.request, .pattern, "A regular expression that the request must match.").otherwise("any"),
          Key("times", \.times, .integer(1...1_000_000), "The number of responses to drop.").written {
            $0.times != 1
          },
          reset,
        ]
      )
    }
  }
}
