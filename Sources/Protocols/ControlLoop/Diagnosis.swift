import FaultlinePrimitives
import FaultlineTelemetry

/// The cause of an incident. Every cause except `recovered` and `idle` is a fault.
public struct Cause: Declaration, CustomStringConvertible {
  /// The name as a label of spans and metrics.
  package let label: StaticText
  public let rawValue: UInt8

  package init(_ rawValue: UInt8, _ name: StaticText) {
    self.rawValue = rawValue
    label = name
  }

  /// The snake_case name of the cause, for machine-readable input and output.
  public var word: String { label.description }
  public var description: String { word }
  public var isFault: Bool { self != .recovered && self != .idle }

  /// A human-readable description of the cause.
  public var summary: String {
    switch self {
    case .nodeDegraded: "degraded node"
    case .recovered: "recovery"
    default: word.split(separator: "_").joined(separator: " ")
    }
  }
}

/// A remediation action.
public struct Remediation: Declaration, CustomStringConvertible {
  package enum Kind: Sendable { case plain, revocable, workaround, disruptive }

  /// The name as a label of spans and metrics.
  package let label: StaticText
  public let rawValue: UInt8
  private let kind: Kind

  package init(_ rawValue: UInt8, _ name: StaticText, _ kind: Kind = .plain) {
    precondition(rawValue < RemediationSet.RawValue.bitWidth, "the identifier must fit into a RemediationSet")
    self.rawValue = rawValue
    label = name
    self.kind = kind
  }

  /// The name of the remediation in scenarios and reports.
  public var word: String { label.description }
  public var description: String { word }

  /// Whether the remediation stays in effect until it is revoked, which happens when its incident closes.
  public var isRevocable: Bool { isWorkaround || kind == .revocable }

  /// Whether the remediation steers requests around the fault without fixing it.
  public var isWorkaround: Bool { kind == .workaround }

  /// Whether the remediation takes a node out of service.
  public var isDisruptive: Bool { kind == .disruptive }
}

public struct RemediationSet: OptionSet, Hashable, Sendable {
  public let rawValue: UInt64

  public init(rawValue: UInt64) { self.rawValue = rawValue }
  public init(_ remediation: Remediation) { rawValue = 1 << remediation.rawValue }

  public static let restart = RemediationSet(.restart)
  public static let reroute = RemediationSet(.reroute)
  public static let throttle = RemediationSet(.throttle)
  public static let failover = RemediationSet(.failover)
  public static let quarantine = RemediationSet(.quarantine)
  public static let release = RemediationSet(.release)
  /// Every remediation of every system.
  public static let all = RemediationSet(rawValue: .max)
  /// The remediations that require an optional resource: a spare node or a cache.
  static let optional: RemediationSet = [RemediationSet(.scaleUp), RemediationSet(.clearCache)]

  public func contains(_ remediation: Remediation) -> Bool { contains(RemediationSet(remediation)) }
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
