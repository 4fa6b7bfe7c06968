import FaultlineControlLoop
import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// The configuration shared by all simulated SPIRE processes. Each host of the scenario's program runs an agent;
/// servers and responders run on additional hosts numbered after them.
final class Deployment: Sendable {
  /// The initial wall-clock time of a simulation: the start of the year 2000.
  static let start: UnixTime = 946_684_800
  private static let trustDomain = try! TrustDomain("faultline.test")

  let settings: IdentitySettings
  let agents: Int
  let servers, responders: [NodeID]
  /// The agents' SPIFFE IDs, indexed by host.
  let agentIDs: [SPIFFEID]
  let initialRoots: RootSchedule
  let loop: Boxed<LoopSettings>
  /// The selectors that workload attestation reports for the scenario's program.
  let selectors = [WorkloadSelector(type: "unix", value: "uid:1000")]

  init(_ settings: IdentitySettings, agents: Int) {
    self.settings = settings
    self.agents = agents
    servers = (0..<IdentitySettings.servers).map { NodeID(UInt32(agents + $0)) }
    responders = (0..<settings.responders).map { NodeID(UInt32(agents + IdentitySettings.servers + $0)) }
    agentIDs = (0..<agents).map { try! settings.attestation.agentID("\($0)", in: Self.trustDomain) }
    initialRoots = RootSchedule(
      lifetime: settings.rootLifetime.wholeSeconds, backdate: settings.backdate.wholeSeconds, at: Self.start)
    var loop = LoopSettings.standard
    loop.system = .agent
    self.loop = Boxed(loop)
  }

  func entry(of host: Int, lifetime: Int64) -> RegistrationEntry {
    var entry = RegistrationEntry(
      id: try! SPIFFEID(Self.trustDomain, path: "/host/\(host)"), parent: agentIDs[host], selectors: selectors)
    entry.name = "\(host)"
    entry.x509Lifetime = Int32(lifetime)
    return entry
  }

  /// The initial state of all processes, with every workload registered and any join tokens created.
  var programs: [Spire] {
    var registry = IdentityRegistry(Self.trustDomain)
    for host in 0..<agents {
      try! registry.create(entry(of: host, lifetime: settings.svidLifetime.wholeSeconds))
      if settings.attestation == .joinToken { try! registry.addToken("\(host)", until: .max) }
    }
    var authority = Authority(self, registry)
    let initialReplies = (0..<UInt32(agents)).map { settings.startsCold ? [] : authority.provision($0) }
    return initialReplies.enumerated().map { Spire(agent: Agent(NodeID(UInt32($0)), self, initialReplies: $1)) }
      + servers.map { Spire(server: Server($0, authority)) }
      + responders.map { _ in Spire(responder: Responder(deployment: self)) }
  }
}

/// A simulated SPIRE process, which is an agent, a server or a revocation responder. This type is not an enum,
/// because an enum's payload would be copied on every step.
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

  /// The process status. Its epoch changes whenever cached authentication decisions may have become stale.
  var status: Status {
    let versions = agent?.versions ?? (presented: 0, trusted: 0)
    return Status(
      tags: 0, epoch: versions.presented << 32 + versions.trusted + UInt64(server?.authority.changes.count ?? 0))
  }

  var details: [(name: StaticText, value: Detail)] { agent?.details ?? server?.details ?? [] }

  func measure(_ gauges: inout Gauges, at now: Instant) {
    guard let persisted = agent?.persisted else { return }
    gauges.set(.svidExpiry, to: Nanoseconds.seconds(persisted.workload?.svid.validity.notAfter ?? 0).count)
    gauges.set(.bundleSequence, to: persisted.sequence)
  }
}

/// A simulated OCSP responder and CRL distribution point. Responses are based on the latest CRL signed by the SPIRE
/// servers.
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
  /// Returns true if this CRL or OCSP response should replace `other`, because it is newer or covers a different
  /// SVID.
  func replaces(_ other: RevocationStatement?) -> Bool {
    other.map { $0.serial != serial || $0.validity.notBefore < validity.notBefore } ?? true
  }

  /// The time at which this CRL or OCSP response is due for a refresh, halfway through its validity period.
  var refreshAt: UnixTime { validity.notBefore + validity.lifetime / 2 }
}

/// An empty request source, because the SPIRE simulation has no client workload.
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
