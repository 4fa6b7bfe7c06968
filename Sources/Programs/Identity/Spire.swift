import FaultlineControlLoop
import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// What all processes of the simulated SPIRE are configured with. Each host of the scenario's program has an agent, and the
/// servers and responders follow on hosts of their own.
final class Deployment: Sendable {
  /// The wall clock of a simulation begins with the year 2000.
  static let start: UnixTime = 946_684_800
  private static let trustDomain = try! TrustDomain("faultline.test")

  let settings: IdentitySettings
  let agents: Int
  let servers, responders: [NodeID]
  /// By host.
  let agentIDs: [SPIFFEID]
  let firstRoots: RootSchedule
  let loop: Boxed<LoopSettings>
  /// What workload attestation finds about the scenario's program.
  let selectors = [WorkloadSelector(type: "unix", value: "uid:1000")]

  init(_ settings: IdentitySettings, agents: Int) {
    self.settings = settings
    self.agents = agents
    servers = (0..<settings.servers).map { NodeID(UInt32(agents + $0)) }
    responders = (0..<settings.responders).map { NodeID(UInt32(agents + settings.servers + $0)) }
    agentIDs = (0..<agents).map { try! settings.attestation.agentID("\($0)", in: Self.trustDomain) }
    firstRoots = RootSchedule(
      lifetime: settings.rootLifetime.wholeSeconds, backdate: settings.backdate.wholeSeconds, at: Self.start)
    var loop = LoopSettings.standard
    loop.remedies = .identity
    self.loop = Boxed(loop)
  }

  func entry(of host: Int, lifetime: Int64) -> RegistrationEntry {
    var entry = RegistrationEntry(
      id: try! SPIFFEID(Self.trustDomain, path: "/host/\(host)"), parent: agentIDs[host], selectors: selectors)
    (entry.name, entry.x509Lifetime) = ("\(host)", Int32(lifetime))
    return entry
  }

  /// The processes before their first start. An administrator has registered each workload, and created the join tokens.
  var programs: [Spire] {
    var registry = IdentityRegistry(Self.trustDomain)
    for host in 0..<agents {
      try! registry.create(entry(of: host, lifetime: settings.svidLifetime.wholeSeconds))
      if settings.attestation == .joinToken { try! registry.addToken("\(host)", until: .max) }
    }
    var authority = Authority(self, registry)
    let firstReplies = (0..<UInt32(agents)).map { settings.startsCold ? [] : authority.provision($0) }
    return firstReplies.enumerated().map { Spire(agent: Agent(NodeID(UInt32($0)), self, firstReplies: $1)) }
      + servers.map { Spire(server: Server($0, authority)) }
      + responders.map { _ in Spire(responder: Responder(deployment: self)) }
  }
}

/// A process of the simulated SPIRE. Exactly one of its parts is set; the payload of an enum would be copied in each step.
struct Spire: Program {
  typealias Message = SpireMessage
  typealias Record = SpireRecord
  typealias Requests = NoRequests

  var agent: Agent?
  var server: Server?
  var responder: Responder?

  mutating func step(_ input: Input<Spire>, context: inout StepContext, effects: inout Effects<Spire>) {
    agent?.step(input, &context, &effects)
    server?.step(input, &context, &effects)
    responder?.step(input, &effects)
  }

  /// The epoch changes with everything that decisions about links depend on.
  var status: Status {
    let versions = agent?.versions ?? (shown: 0, trusted: 0)
    return Status(
      tags: 0, epoch: versions.shown << 32 + versions.trusted + UInt64(server?.authority.changes.count ?? 0))
  }

  var details: [(name: StaticText, value: Detail)] { agent?.details ?? server?.details ?? [] }

  func measure(_ gauges: inout Gauges, at now: Instant) {
    guard let held = agent?.held else { return }
    gauges.set(.svidExpiry, to: Nanoseconds.seconds(held.workload?.svid.validity.notAfter ?? 0).count)
    gauges.set(.bundleSequence, to: held.sequence)
  }
}

/// An OCSP responder and a distribution point. It serves what the servers have signed last.
struct Responder {
  let deployment: Deployment
  var list: RevocationStatement?

  mutating func step(_ input: Input<Spire>, _ effects: inout Effects<Spire>) {
    switch input {
    case .started, .timerFired:
      for server in deployment.servers { effects.send(.fetch(serial: nil), to: Endpoint(server)) }
      effects.append(
        .setTimer(TimerID(0), after: list == nil ? .seconds(1) : deployment.settings.revocation.interval))
    case .message(.statement(let newer), _): if newer.replaces(list) { list = newer }
    case .message(.fetch(let serial), let agent):
      if let list { effects.send(.statement(serial.map(list.response) ?? list), to: agent) }
    default: break
    }
  }
}

extension RevocationStatement {
  /// Whether this statement is newer than another one, or about another SVID.
  func replaces(_ other: RevocationStatement?) -> Bool {
    other.map { $0.serial != serial || $0.validity.notBefore < validity.notBefore } ?? true
  }

  /// When it should be fetched again.
  var refreshAt: UnixTime { validity.notBefore + validity.lifetime / 2 }
}

/// The simulated SPIRE has no workload of clients.
struct NoRequests: RequestSource {
  typealias Response = Request

  struct Request: RecordedOperation, RecordedOutcome {
    var name: StaticText { "" }
    var kind: OutcomeKind { .ok }
    var arguments: [(name: StaticText, value: Value)] { [] }
    var results: [(name: StaticText, value: Value)] { [] }
    func fold(into digest: inout Digest) {}
  }

  func request(number: UInt64, choices: Choices) -> Request { Request() }
}

extension Purpose {
  static let renewalJitter = Purpose(170, "renewal-jitter")
  static let agentPause = Purpose(171, "agent-pause")
  static let attestationSecret = Purpose(172, "attestation-secret")
}
