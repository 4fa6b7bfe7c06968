@_exported import FaultlinePrimitives

/// A custom policy that replaces one or more phases of the control loop. Adopt `RemediationPlanner` to replace planning,
/// `FaultAnalyzer` to replace analysis, or both. Adopt `LoopController` to replace the entire loop.
///
/// Each node that runs a loop has its own copy of the policy, and gets a fresh copy when it restarts. A run is
/// deterministic only if the policy's results depend solely on its arguments and its own state. If the policy
/// throws an error, the run ends with a violation.
///
/// ```swift
/// struct MoveKeysFirst: RemediationPlanner {
///   let name = "move_keys_first"
///
///   func plan(_ question: Question, _ context: inout PolicyContext) -> Advice {
///     .act(question.remediations.contains(.failover) ? .failover : question.remediations[0])
///   }
/// }
/// ```
public protocol HealingPolicy: Sendable {
  /// The value of `healing.policy` that selects this policy.
  var name: String { get }
}

/// A policy that replaces the Plan phase. The loop still diagnoses faults, executes and verifies remediations, and
/// returns healthy nodes to service.
public protocol RemediationPlanner: HealingPolicy {
  /// Chooses what to do about an incident.
  ///
  /// - Returns: `.act` with one of `question.remediations`, or `.wait` with a positive time, after which the loop asks again.
  mutating func plan(_ question: Question, _ context: inout PolicyContext) throws -> Advice
}

/// A policy that replaces the Analyze phase.
public protocol FaultAnalyzer: HealingPolicy {
  /// Diagnoses the faults that are currently present. Called once per cycle for each node. An incident stays open
  /// as long as this method keeps returning its diagnosis.
  mutating func analyze(_ observation: NodeObservation, _ context: inout PolicyContext) throws -> [Diagnosis]
}

/// A policy that replaces all phases between monitoring and execution. A node that the controller restarts or takes
/// out of service stays out of service until the controller issues `release`.
public protocol LoopController: HealingPolicy {
  /// Returns the commands to execute. Called once per cycle for each node. A command is ignored if its remediation
  /// is already running or in effect.
  mutating func control(_ observation: NodeObservation, _ context: inout PolicyContext) throws -> [Command]
}

/// The context passed to every policy call.
public struct PolicyContext: Sendable {
  /// The time on the monotonic clock of the node that runs the policy.
  public let time: Instant
  /// The statistics and thresholds that the group learned from earlier incidents.
  public let experience: Experience
  /// The control loop settings.
  public let settings: LoopSettings
  var randomState: UInt64

  /// Returns a random number in `0..<bound`, derived from the run's seed.
  public mutating func choose(below bound: UInt64) -> UInt64 {
    randomState &+= 1
    return avalanche(randomState).multipliedFullWidth(by: bound).high
  }
}

/// The state of one node as observed in one cycle of the loop.
public struct NodeObservation: Hashable, Sendable {
  /// The observed node.
  public let node: NodeID
  /// The node's own load and resource measurements.
  public var situation = Situation()
  /// The state of the managed consensus cluster; nil in a mesh.
  public var cluster: ClusterView?
  /// The key owners that did not respond to this node's requests in the last cycle. Empty in a consensus cluster.
  public var failedCalls: [FailedCalls] = []
  /// All current readings, including link metrics, dependency metrics and the liveness of dead peers.
  public let readings: [Reading]
  /// Whether the node is failed over or quarantined.
  public let isOutOfService: Bool
  /// The remediations that are currently running or still in effect.
  public let active: [Command]
}

/// The requests of one node that one key owner did not respond to.
public struct FailedCalls: Hashable, Sendable {
  public let owner: NodeID
  /// The failures, in ppm of the requests that the node sends to an average owner. Exceeds 100 % if this owner got
  /// more than the average.
  package let share: UInt32

  package init(owner: NodeID, share: UInt32) {
    self.owner = owner
    self.share = share
  }

  /// The estimated fraction of the requests to the owner that failed, from 0 to 1.
  public var fraction: Double { min(Double(share) / 1e6, 1) }
}

/// An instruction from a `LoopController` to apply or revoke a remediation.
public struct Command: Hashable, Sendable {
  /// The remediation to apply or revoke.
  public let remediation: Remediation
  /// The target of the remediation. May be the observed node itself, a peer, a link's remote end or a dependency.
  public let subject: NodeID
  /// Whether the command revokes the remediation instead of applying it.
  public let revokes: Bool

  /// Creates a command that applies the remediation, or revokes it if `revokes` is true.
  public init(_ remediation: Remediation, _ subject: NodeID, revokes: Bool = false) {
    self.remediation = remediation
    self.subject = subject
    self.revokes = revokes
  }
}

/// A policy's response to a `NodeObservation`.
public enum Decision: Hashable, Sendable {
  case diagnoses([Diagnosis])
  case commands([Command])
}

/// An error indicating that a policy did not return a valid response.
public struct PolicyError: Error, CustomStringConvertible {
  /// The error message, printed after the policy name. For example: "chose restart, which was not offered".
  public let description: String

  /// Creates an error with the given message.
  public init(_ description: String) { self.description = description }
}

/// A `HealingPolicy`, together with the control loop phases whose built-in logic it replaces. Policies with the
/// same name are equal.
public struct Policy: Hashable, Sendable {
  public enum Phase: String, Sendable, CaseIterable { case plan, analysis, loop }

  public let name: String
  package let phases: [Phase]
  package private(set) var base: any HealingPolicy

  /// Wraps a policy.
  ///
  /// - Parameter phases: the phases to replace. Defaults to every phase whose protocol `base` adopts.
  package init(_ base: any HealingPolicy, phases: [Phase]? = nil) {
    let adopts = [base is any RemediationPlanner, base is any FaultAnalyzer, base is any LoopController]
    self.phases = phases ?? zip(Phase.allCases, adopts).filter(\.1).map(\.0)
    self.base = base
    name = base.name
  }

  public static func == (left: Policy, right: Policy) -> Bool { left.name == right.name }
  public func hash(into hasher: inout Hasher) { hasher.combine(name) }

  /// Whether the policy receives a `NodeObservation` in each cycle.
  var observes: Bool { phases != [.plan] }
  var controls: Bool { phases.contains(.loop) }
  var planner: any RemediationPlanner {
    (phases.contains(.plan) ? base as? any RemediationPlanner : nil) ?? Guarded()
  }

  mutating func plan(_ question: Question, _ context: inout PolicyContext) throws -> Advice {
    var planner = planner
    let advice = try planner.plan(question, &context)
    if phases.contains(.plan) { base = planner }
    switch advice {
    case .act(let remediation) where question.remediations.contains(remediation): return advice
    // A cluster refuses and reports a remediation that it did not offer.
    case .act(let remediation)
    where question.cluster != nil && context.settings.system.remediations.contains(remediation):
      return advice
    case .wait(let time) where time > .zero: return .wait(min(time, Distribution.longest))
    case .act(let remediation):
      throw PolicyError(
        "chose \(remediation.word) for \(question.cause.summary); expected one of "
          + question.remediations.map(\.word).joined(separator: ", "))
    case .wait, .pause:
      throw PolicyError("chose no action; expected a remediation or a positive wait time")
    }
  }

  mutating func decide(_ observation: NodeObservation, _ context: inout PolicyContext) throws -> Decision {
    if controls, var controller = base as? any LoopController {
      let commands = try controller.control(observation, &context)
      base = controller
      for command in commands { try Self.check(command, at: observation.node, context.settings) }
      return .commands(commands)
    }
    guard var analyzer = base as? any FaultAnalyzer else {
      preconditionFailure("the policy must be a FaultAnalyzer")
    }
    let diagnoses = try analyzer.analyze(observation, &context)
    base = analyzer
    for diagnosis in diagnoses { try Self.check(diagnosis, at: observation.node, context.settings) }
    return .diagnoses(diagnoses)
  }

  private static func check(_ command: Command, at node: NodeID, _ settings: LoopSettings) throws {
    let remediation = command.remediation
    let subject = command.subject
    guard settings.system.remediations.contains(remediation), settings.remediations.contains(remediation) else {
      throw PolicyError("requested \(remediation.word); expected one of the scenario's `remediations`")
    }
    guard remediation.isRevocable || !command.revokes else {
      throw PolicyError("revoked \(remediation.word); expected throttle, reroute, reweight or degrade")
    }
    let isOwn = [.throttle, .clearCache, .scaleUp, .scaleDown].contains(remediation)
    try check(subject, of: "requested \(remediation.word)", mustBe: isOwn ? node : nil, settings)
  }

  private static func check(_ diagnosis: Diagnosis, at node: NodeID, _ settings: LoopSettings) throws {
    let cause = diagnosis.cause
    guard settings.system.faults.contains(cause) else {
      throw PolicyError("diagnosed \(cause.summary); expected a fault that can occur in this system")
    }
    let isOwn = [.cpuSaturation, .runaway, .memoryPressure, .nodeDegraded, .diskPressure].contains(cause)
    try check(diagnosis.subject, of: "diagnosed \(cause.summary)", mustBe: isOwn ? node : nil, settings)
  }

  private static func check(_ subject: NodeID, of what: String, mustBe node: NodeID?, _ settings: LoopSettings)
    throws
  {
    guard subject.index < settings.nodes else {
      throw PolicyError("\(what) for node number \(subject.index); expected a number below \(settings.nodes)")
    }
    guard subject == node ?? subject else {
      throw PolicyError("\(what) for another node; expected the observed node")
    }
  }
}
