import FaultlinePrimitives

/// A metric, cause or remediation that a program or a scenario declares.
public protocol Declaration: Hashable, Sendable {
  /// The identifier in messages and digests, from 0 to 63. Declarations with the same identifier are equal. Programs
  /// use disjoint identifiers below 40, so that one planner can manage all of them. Scenarios use the others.
  var rawValue: UInt8 { get }
}

extension Declaration {
  @inlinable
  public static func == (left: Self, right: Self) -> Bool { left.rawValue == right.rawValue }

  public func hash(into hasher: inout Hasher) { hasher.combine(rawValue) }
}

/// A named metric, and what an abnormal value of it means.
public struct Sensor: Hashable, Sendable {
  public let metric: Metric
  /// The name in scenarios, reports and planner requests.
  public let name: String
  /// The unit of a `quantity` metric, such as `s`; empty for a plain number.
  public let unit: String
  /// The value above which a `quantity` metric is a symptom; nil if it never is.
  public package(set) var limit: Double?
  /// The cause that a symptom directly indicates; nil if further analysis is required.
  public let cause: Cause?
  /// The sample value from which a symptom needs no confirmation; nil if it always does.
  package let severe: Int64?

  package init(
    _ metric: Metric, _ name: String, unit: String = "", above limit: Double? = nil, severe: Int64? = nil,
    _ cause: Cause? = nil
  ) {
    self.severe = severe
    self.metric = metric
    self.name = name
    self.unit = unit
    self.limit = limit
    self.cause = cause
  }
}

/// What a control loop knows about the system that it manages: the sensors, the remediations, and a playbook that
/// says which remediations apply to which cause.
public struct ManagedSystem: Hashable, Sendable {
  /// The playbook entry of one cause.
  public struct Entry: Hashable, Sendable {
    public let cause: Cause
    /// The remediations, in the order in which they are tried.
    public package(set) var remediations: [Remediation]
    /// Remediations that help in some situations and are harmful in others. They are offered only to policies that
    /// evaluate the situation.
    public let risky: [Remediation]

    package init(_ cause: Cause, _ remediations: [Remediation], risky: [Remediation] = []) {
      self.cause = cause
      self.remediations = remediations
      self.risky = risky
    }
  }

  /// The identifiers that a scenario can give to its own declarations.
  package static let scenarioIdentifiers: Range<UInt8> = 40..<64

  public package(set) var sensors: [Sensor]
  public package(set) var remediations: [Remediation]
  public package(set) var playbook: [Entry]
  /// The number of passes through an incident's remediations before the loop gives up. Nil suits a system whose
  /// safeguards decide when a remediation may be repeated.
  package var rounds: Int? = 2

  package init(sensors: [Sensor], remediations: [Remediation], playbook: [Entry]) {
    self.sensors = sensors
    self.remediations = remediations
    self.playbook = playbook
  }

  public var metrics: [Metric] { sensors.map(\.metric) }
  public var causes: [Cause] { playbook.map(\.cause) + [.policyDecision] }
  /// The causes that a `FaultAnalyzer` may diagnose.
  public var faults: [Cause] { playbook.map(\.cause).filter(\.isFault) }

  public subscript(metric: Metric) -> Sensor? { sensors.first { $0.metric == metric } }
  public subscript(cause: Cause) -> Entry { playbook.first { $0.cause == cause } ?? Entry(cause, []) }
}

extension Sequence where Element: Declaration {
  package func first(numbered rawValue: UInt8) -> Element? { first { $0.rawValue == rawValue } }
}

extension WireReader {
  /// Reads the identifier of one of `declarations`.
  package mutating func one<Member: Declaration>(of declarations: [Member]) throws(WireError) -> Member {
    guard let member = declarations.first(numbered: try byte()) else {
      throw WireError(position: position - 1, expected: "a declared metric, cause or remediation")
    }
    return member
  }
}
