import FaultlinePrimitives

/// The cause of an incident. Every cause except `recovered` and `idle` is a fault.
public enum Cause: UInt8, Hashable, Sendable, CaseIterable {
  /// This node's own work saturates its CPU or queue: demand exceeds capacity.
  case cpuSaturation
  /// This node's CPU is busy with something other than the node's own work.
  case runaway
  case memoryPressure
  /// The link from a neighbor drops messages. The neighbor is the subject of the diagnosis.
  case linkLoss
  /// The link to a neighbor is slow. The neighbor is the subject of the diagnosis.
  case linkLatency
  /// At least half of this node's links, and at least two, are lossy or slow. The fault is therefore in the node and
  /// not in the links.
  case nodeDegraded
  /// A peer is dead, and this node is responsible for the remediation.
  case nodeDown
  /// This node is out of service, and has been healthy for long enough to return.
  case recovered
  /// The renewal of this node's SVID is long overdue.
  case expiryNear
  /// This node's identity is revoked.
  case revocation
  /// A peer presented a forged identity or another node's identity. That peer is the subject of the diagnosis.
  case trustViolation
  /// Calls to an upstream node (the subject) fail or are too slow.
  case upstreamFailure
  /// Name service lookups fail or are too slow.
  case nameServiceFailure
  /// This node's disk is too slow.
  case diskPressure
  /// This node was added by a scale-up and is no longer needed.
  case idle
  /// A `LoopController` requested a remediation without giving a cause.
  case policyDecision

  /// The faults that can occur in a mesh node.
  public static let meshFaults: [Cause] = [
    .cpuSaturation, .runaway, .memoryPressure, .linkLoss, .linkLatency, .nodeDegraded, .nodeDown, .upstreamFailure,
    .nameServiceFailure, .diskPressure,
  ]

  /// The snake_case name of the cause, for machine-readable input and output.
  public var word: String {
    switch self {
    case .nodeDegraded: "node_degraded"
    case .recovered: "recovered"
    default: summary.split(separator: " ").joined(separator: "_")
    }
  }

  public var isFault: Bool { self != .recovered && self != .idle }

  /// A human-readable description of the cause.
  public var summary: String {
    switch self {
    case .cpuSaturation: "cpu saturation"
    case .runaway: "runaway"
    case .memoryPressure: "memory pressure"
    case .linkLoss: "link loss"
    case .linkLatency: "link latency"
    case .nodeDegraded: "degraded node"
    case .nodeDown: "node down"
    case .recovered: "recovery"
    case .expiryNear: "expiry near"
    case .revocation: "revocation"
    case .trustViolation: "trust violation"
    case .upstreamFailure: "upstream failure"
    case .nameServiceFailure: "name service failure"
    case .diskPressure: "disk pressure"
    case .idle: "idle"
    case .policyDecision: "policy decision"
    }
  }
}

public enum Remedy: UInt8, Hashable, Sendable, CaseIterable {
  case restart
  case reroute
  case throttle
  case failover
  case quarantine
  case release
  /// Identity remediations: renew this node's SVID, re-attest this node, or revoke the SVID that a peer presented.
  case renew, reattest, revoke
  /// Scaling remediations: `scaleUp` puts a spare node into service, and `scaleDown` turns this node back into a
  /// spare.
  case scaleUp, scaleDown
  case clearCache
  /// Degrades gracefully: this node stops waiting for the failing dependency (the subject).
  case degrade
  /// Redirects this node's calls from a failing upstream node to the other upstream nodes.
  case reweight

  /// The name of the remediation in scenarios and reports.
  public var word: String {
    switch self {
    case .scaleUp: "scale_up"
    case .scaleDown: "scale_down"
    case .clearCache: "clear_cache"
    default: "\(self)"
    }
  }

  /// Whether the remediation stays in effect until it is revoked, which happens when its incident closes.
  public var isRevocable: Bool { isWorkaround || self == .throttle }

  /// Whether the remediation steers requests around the fault without fixing it.
  public var isWorkaround: Bool { self == .reroute || self == .degrade || self == .reweight }

  /// Whether the remediation takes a node out of service.
  public var isDisruptive: Bool { self == .restart || self == .failover || self == .quarantine }
}

public struct RemedySet: OptionSet, Hashable, Sendable {
  public let rawValue: UInt16

  public init(rawValue: UInt16) { self.rawValue = rawValue }
  public init(_ remedy: Remedy) { rawValue = 1 << remedy.rawValue }

  public static let restart = RemedySet(.restart)
  public static let reroute = RemedySet(.reroute)
  public static let throttle = RemedySet(.throttle)
  public static let failover = RemedySet(.failover)
  public static let quarantine = RemedySet(.quarantine)
  public static let release = RemedySet(.release)
  public static let identity: RemedySet = [
    RemedySet(.renew), RemedySet(.reattest), RemedySet(.revoke), .quarantine,
  ]
  /// All remediations available in a mesh.
  public static let all = RemedySet(Remedy.allCases.filter { !identity.contains($0) }.map(RemedySet.init)).union(
    .quarantine)
  /// The remediations that require an optional resource: a spare node or a cache.
  static let optional: RemedySet = [RemedySet(.scaleUp), RemedySet(.clearCache)]

  public func contains(_ remedy: Remedy) -> Bool { contains(RemedySet(remedy)) }
}

/// A cause found by the Analyze phase, and the node that it concerns.
public struct Diagnosis: Hashable, Sendable {
  public let cause: Cause
  /// The node that the diagnosis concerns. May be the observed node itself, a peer, a link's remote end or a
  /// dependency.
  public let subject: NodeID
  /// The severity, from 1 to 1,000,000 ppm. It measures how far the worst symptom has moved from its limit toward
  /// its worst possible value. For `nodeDegraded`, the severity is at least the fraction of links that are
  /// affected.
  let severity: Int64
  /// The series that led to the diagnosis, in ascending order; empty for `recovered`.
  let symptoms: [Series]

  /// Orders diagnoses by descending severity. Ties are broken by cause, then by subject.
  static func ranks(_ left: Diagnosis, before right: Diagnosis) -> Bool {
    if left.severity != right.severity { return left.severity > right.severity }
    if left.cause != right.cause { return left.cause.rawValue < right.cause.rawValue }
    return left.subject < right.subject
  }
}

extension Diagnosis {
  /// Creates a diagnosis for a `FaultAnalyzer` to return.
  public init(_ cause: Cause, _ subject: NodeID) {
    self.init(cause: cause, subject: subject, severity: 1, symptoms: [])
  }
}

/// The health of a node, derived from its incidents.
public enum Mode: UInt8, Hashable, Sendable, CaseIterable {
  /// The node has no open incidents.
  case healthy
  case degraded
  /// At least one uncontained incident is severe: its severity is 500,000 ppm or more, or its cause is `nodeDown`,
  /// `nodeDegraded` or `memoryPressure`.
  case critical
  /// The remediations are applied, and only their verification remains.
  case recovering
}
