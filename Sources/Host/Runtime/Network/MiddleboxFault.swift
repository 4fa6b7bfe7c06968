import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses

/// What a firewall, a NAT or a load balancer in front of a host does to its TCP connections.
package struct MiddleboxRule: Hashable, Sendable {
  enum Kind: String, Sendable {
    case forget, block, cut
    case loseRequest = "lose_request"
    case loseResponse = "lose_response"

    var resetsByDefault: Bool { self == .loseRequest || self == .loseResponse }
  }

  enum Direction: String, CaseIterable, Sendable { case responses, requests }

  enum Request: Hashable, Sendable {
    case matching(TextPattern)
    /// The request at this position since the fault began, and the later ones that look like it.
    case position(Int)

    fileprivate static let format = Format(
      read: { field throws(ScenarioError) in
        guard case .text(let text, plain: true) = field.value.content, Int(text) != nil else {
          return .matching(try Format.pattern.read(field))
        }
        return .position(Int(try field.integer(in: 1...1_000_000)))
      },
      write: { (request: Self) in
        switch request {
        case .matching(let pattern): Tree.string(pattern.text)
        case .position(let position): Tree.number(position)
        }
      }, schema: ["type": ["string", "integer"]])
  }

  let kind: Kind
  var port: UInt16?
  /// The nodes at the other end of the affected connections; empty for all hosts.
  var peers: [NodeID] = []
  /// Whether the peers get a reset instead of silence.
  var resets = false
  /// Whether the caller sees an orderly close in place of a lost response.
  var closes = false
  /// The HTTP status that the caller gets in place of a lost response.
  var status: Int?
  var idle: Nanoseconds?
  var bytes: UInt64 = 0
  var direction = Direction.responses
  var request: Request?
  var times = 1
}

/// A fault that the `Middlebox` of its hosts applies.
package protocol ConnectionFault: DependencyFault {
  var rule: MiddleboxRule { get }
}

/// Makes a middlebox forget the connections that are open.
package struct ForgetCommand: AdministratorCommand {
  package let action: FaultAction

  package var summary: String { "forget connections" }
  package func fold(into digest: inout Digest) { digest.fold(bytes: Array(summary.utf8)) }
}

/// The faults that need the network of real programs.
package enum NetworkFaults {
  package static let all: [any Fault.Type] = [
    MiddleboxFault<Forget>.self, MiddleboxFault<Block>.self, MiddleboxFault<Cut>.self,
    MiddleboxFault<LoseRequest>.self, MiddleboxFault<LoseResponse>.self, DNSFault.self, NewAddress.self,
  ]

  // Each fault kind needs its own type.
  fileprivate enum Forget: RuleName { static let kind = MiddleboxRule.Kind.forget }
  private enum Block: RuleName { static let kind = MiddleboxRule.Kind.block }
  private enum Cut: RuleName { static let kind = MiddleboxRule.Kind.cut }
  private enum LoseRequest: RuleName { static let kind = MiddleboxRule.Kind.loseRequest }
  private enum LoseResponse: RuleName { static let kind = MiddleboxRule.Kind.loseResponse }
}

private protocol RuleName: Sendable {
  static var kind: MiddleboxRule.Kind { get }
}

private struct MiddleboxFault<Name: RuleName>: ConnectionFault {
  static var key: String { Name.kind.rawValue }
  static var blank: Self {
    Self(hosts: .random, rule: MiddleboxRule(kind: Name.kind, resets: Name.kind.resetsByDefault))
  }
  var hosts: Selector
  var rule: MiddleboxRule

  static var showsSettings: Bool { true }
  var instantName: String? { Name.kind == .forget && rule.idle == nil ? "`forget` without `idle`" : nil }

  static func keys(_ context: FaultContext) -> [Key<Self>] {
    let (explanation, keys) = MiddleboxRule.keys(Name.kind, nodes: context.hosts.nodes)
    return settings(explanation) {
      Key("nodes", \.hosts, .selector(context), "The hosts whose connections are affected.").required
      keys.map { $0.within(\Self.rule) }
    }.map { $0.page("how-to/tests.md#faults-on-connections") }
  }

  package func name(_ hosts: Hosts) -> String {
    let port = rule.port.map { ":\($0)" } ?? ""
    let peers = rule.peers.isEmpty ? "" : " from \(hosts.name(rule.peers))"
    let request = rule.request.map { " for request \(MiddleboxRule.Request.format.write($0))" } ?? ""
    let status = rule.status.map { " with \($0)" } ?? ""
    return "\(Self.key) \(hosts.name(self.hosts))\(port)\(peers)\(request)\(status)"
  }

  func mapNamedHosts(_ transform: (NodeID) -> NodeID?) -> Self? {
    var fault = self
    fault.rule.peers = rule.peers.compactMap(transform)
    return fault.rule.peers.isEmpty == rule.peers.isEmpty ? fault : nil
  }

  func change(_ host: inout HostState) { host.networkFaults.append(FaultAction(self)) }

  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    guard instantName != nil else { return }
    for host in fault.hosts {
      simulation.dispatch(ForgetCommand(action: fault.action), to: host, by: fault, hasEffect: false)
    }
  }

  static func experiments(on target: ExperimentTarget, lasting length: Nanoseconds) -> [Experiment] {
    guard let dependency = target.dependency else { return [] }
    func fault(_ change: (inout MiddleboxRule) -> Void = { _ in }) -> FaultAction {
      FaultAction(Self(on: target, change))
    }
    switch Name.kind {
    case .forget:
      return [
        Experiment("forgotten connections", .common, fault()),
        Experiment("idle timeout", .variation, fault { $0.idle = .milliseconds(max(1, length.count / 8_000_000)) }),
        Experiment("repeatedly forgotten connections", .variation, fault(), course: .repeated),
        Experiment("repeated resets", .variation, fault { $0.resets = true }, course: .repeated),
      ]
    case .block:
      return [Experiment("closed port", .uncommon, fault { $0.resets = true })]
    case .cut:
      return MiddleboxRule.Direction.allCases.map { direction in
        let cut = fault { rule in
          rule.bytes = MiddleboxRule.truncatedSize
          rule.direction = direction
        }
        return Experiment("truncated \(direction)", direction == .responses ? .uncommon : .variation, cut)
      }
    case .loseRequest, .loseResponse:
      return dependency.calls.enumerated().flatMap { position, call in
        let lost = Self(on: target) { rule in
          rule.request = .position(call.nth)
          rule.times = Name.kind == .loseRequest ? MiddleboxRule.maxTimes : MiddleboxRule.huntedResponses
        }
        func row(_ name: String, _ rank: Experiment.Rank, _ change: (inout MiddleboxRule) -> Void) -> Experiment {
          var fault = lost
          change(&fault.rule)
          var experiment = Experiment("\(name): \(call.label)", rank, FaultAction(fault))
          experiment.start = .milliseconds(call.afterMS)
          return experiment
        }
        let rank = Experiment.Rank.singleCall(position: position)
        let status = MiddleboxRule.huntedStatus
        let (subject, order) = Name.kind == .loseRequest ? ("request", "before") : ("response", "after")
        return [row("lost \(subject)", rank) { _ in }]
          + (call.isHTTP ? [row("\(status) \(order)", rank) { $0.status = status }] : [])
          + (Name.kind == .loseResponse ? [row("closed after", .variation) { $0.closes = true }] : [])
          + (Name.kind == .loseResponse ? [row("silence after", .variation) { $0.resets = false }] : [])
      }
    }
  }

  var detectionTime: Nanoseconds {
    [.forget, .loseResponse].contains(Name.kind) && !rule.resets ? MiddleboxRule.detectionTime : .zero
  }

  var simplified: [Self] {
    var once = self
    once.rule.times = 1
    return once == self ? [] : [once]
  }
}

extension MiddleboxFault {
  /// Creates the fault for the connections of one dependency.
  init(on target: ExperimentTarget, _ change: (inout MiddleboxRule) -> Void) {
    self = .blank
    hosts = target.nodeSelector
    rule.port = target.dependency?.port
    rule.peers = target.dependency?.caller == nil ? [] : target.callers
    change(&rule)
  }
}

extension FaultAction {
  /// Returns a fault that resets the open connections of a dependency.
  static func resetConnections(of target: ExperimentTarget) -> FaultAction {
    FaultAction(MiddleboxFault<NetworkFaults.Forget>(on: target) { $0.resets = true })
  }
}

extension MiddleboxRule {
  fileprivate static let maxTimes = 1_000_000
  /// The number of responses that a hunt drops, because the first may be one that does not matter, such as an empty poll.
  fileprivate static let huntedResponses = 3
  fileprivate static let huntedStatus = 503
  /// A number of bytes that ends within the first response of any protocol.
  fileprivate static let truncatedSize: UInt64 = 3
  /// A program can notice a silent connection only by a timeout or a keepalive, which commonly take up to this long.
  fileprivate static let detectionTime = Nanoseconds.seconds(120)

  fileprivate static func keys(_ kind: Kind, nodes: [String]) -> (explanation: String, keys: [Key<Self>]) {
    let peers = Key<Self>("from", \.peers, .nodes(nodes), "The nodes at the other end of the connections.")
      .written { !$0.peers.isEmpty }.otherwise("all hosts")
    let port = Key<Self>("port", \.port, .integer(1...65_535), "The affected TCP port.")
    let reset = Key<Self>("reset", \.resets, .flag, "Whether the connection is reset instead of going silent.")
      .written { $0.resets != kind.resetsByDefault }
    switch kind {
    case .forget:
      let idle = Key<Self>(
        "idle", \.idle, .positiveDuration,
        "While the fault lasts, forgets each connection that is unused this long.")
      return (
        "Makes open TCP connections go silent for good, as a NAT or a load balancer does. New connections work.",
        [port.otherwise("all"), peers, idle.otherwise("all open connections, at once"), reset]
      )
    case .block: return ("Drops the packets of one TCP port.", [port.required, peers, reset])
    case .cut:
      return (
        "Resets each TCP connection that the hosts have accepted, after a number of bytes.",
        [
          port.otherwise("all"), peers,
          Key("after", \.bytes, .integer(0...1 << 40), "The number of bytes that still arrive.").required,
          Key("of", \.direction, .word, "Whether the bytes of `responses` or of `requests` are counted.")
            .written { $0.direction != .responses },
        ]
      )
    case .loseRequest, .loseResponse:
      let close = Key<Self>(
        "close", \.closes, .flag,
        "Whether the caller first reads the end of the stream, as after a proxy's timeout."
      ).written { $0.closes }
      let explanation =
        kind == .loseRequest
        ? "Drops a request before the server receives it."
        : "Lets a server receive and execute a request, but drops its response."
      return (
        explanation,
        [
          port.otherwise("all"), peers,
          Key(
            "request", \.request, Request.format,
            "A regular expression that the request must match, or its position since the fault began."
          ).otherwise("any"),
          Key("times", \.times, .integer(1...maxTimes), "The number of calls to fail.").written {
            $0.times != 1
          },
          Key(
            "status", \.status, .integer(400...599),
            "Answers with this HTTP status, such as 503 or 429. Only plain HTTP/1 requests are then affected."),
          reset,
        ] + (kind == .loseResponse ? [close] : [])
      )
    }
  }
}
