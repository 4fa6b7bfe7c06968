@_exported import FaultlinePrimitives

/// A replacement for phases of the control loop. A type adopts `RemedyPlanner`, `FaultAnalyzer`, both, or `LoopController`.
///
/// Each node on which a loop runs has its own copy of the value, and gets a fresh one when it restarts. A run repeats only if
/// the answers depend on nothing but the arguments and the value's own state. An error that it throws ends the run with a
/// violation.
///
/// ```swift
/// struct MoveKeysFirst: RemedyPlanner {
///   let name = "move_keys_first"
///
///   func plan(_ question: Question, _ context: inout PolicyContext) -> Advice {
///     .act(question.remedies.contains(.failover) ? .failover : question.remedies[0])
///   }
/// }
/// ```
public protocol HealingPolicy: Sendable {
  /// The value of `healing.policy` that selects it.
  var name: String { get }
}

/// Replaces the Plan phase. The loop still diagnoses, carries remedies out, verifies them, and returns healthy nodes to service.
public protocol RemedyPlanner: HealingPolicy {
  /// Chooses what to do about an incident.
  ///
  /// - Returns: `.act` with one of `question.remedies`, or `.wait` with a positive time, after which the loop asks again.
  mutating func plan(_ question: Question, _ context: inout PolicyContext) throws -> Advice
  /// The virtual time that this answer takes besides `thinking_time`. The default is none.
  func time(toAnswer question: Question, _ settings: LoopSettings) -> Nanoseconds
}

extension RemedyPlanner {
  public func time(toAnswer question: Question, _ settings: LoopSettings) -> Nanoseconds { .zero }
}

/// Replaces the Analyze phase.
public protocol FaultAnalyzer: HealingPolicy {
  /// Called in each cycle of each node. Returns all faults that are present. An incident lasts as long as its fault is returned.
  mutating func analyze(_ observation: NodeObservation, _ context: inout PolicyContext) throws -> [Diagnosis]
}

/// Replaces everything between the measurements and the actions. A node that it has taken out of service, or restarted, stays
/// out until it orders `release`.
public protocol LoopController: HealingPolicy {
  /// Called in each cycle of each node. A command whose remedy is running or in force already is ignored.
  mutating func control(_ observation: NodeObservation, _ context: inout PolicyContext) throws -> [Command]
}

/// What a policy is given with each call.
public struct PolicyContext: Sendable {
  /// The time on the monotonic clock of the node that runs the policy.
  public let time: Instant
  /// What the group has learned from earlier incidents.
  public let experience: Experience
  /// The settings of the loops.
  public let settings: LoopSettings
  var randomState: UInt64

  /// A random number in `0..<bound` that follows from the run's seed.
  public mutating func choose(below bound: UInt64) -> UInt64 {
    randomState &+= 1
    return avalanche(randomState).multipliedFullWidth(by: bound).high
  }
}

/// What a loop knows about one node in one cycle.
public struct NodeObservation: Hashable, Sendable {
  /// The observed node.
  public let node: NodeID
  /// The measurements of the node itself.
  public var situation = Situation()
  /// All fresh measurements, which include those of the node's links and dependencies, and the liveness of dead peers.
  public let readings: [Reading]
  /// Whether the node is failed over or quarantined.
  public let isOutOfService: Bool
  /// The remedies that are running, or stay in force until they are revoked.
  public let active: [Command]
}

/// An order of a `LoopController`.
public struct Command: Hashable, Sendable {
  /// What is applied or revoked.
  public let remedy: Remedy
  /// The observed node, a peer, the other end of a link, or a dependency.
  public let subject: NodeID
  /// Whether a remedy that is in force is to end.
  public let revokes: Bool

  /// An order to apply the remedy, or with `revokes` to end it.
  public init(_ remedy: Remedy, _ subject: NodeID, revokes: Bool = false) {
    self.remedy = remedy
    self.subject = subject
    self.revokes = revokes
  }
}

/// A policy's answer to a `NodeObservation`.
public enum Decision: Hashable, Sendable {
  case diagnoses([Diagnosis])
  case commands([Command])
}

/// A policy's answer cannot be used.
public struct PolicyError: Error, CustomStringConvertible {
  /// Follows the name of the policy: "chose restart, which was not offered".
  public let description: String

  /// An error with this description.
  public init(_ description: String) { self.description = description }
}

/// A `HealingPolicy` with the phases that it replaces. Policies with the same name are equal.
public struct Policy: Hashable, Sendable {
  public enum Phase: String, Sendable, CaseIterable { case plan, analysis, loop }

  public let name: String
  package let phases: [Phase]
  package private(set) var base: any HealingPolicy

  /// - Parameter phases: by default, all for which the policy adopts the protocol.
  package init(_ base: any HealingPolicy, phases: [Phase]? = nil) {
    let adopts = [base is any RemedyPlanner, base is any FaultAnalyzer, base is any LoopController]
    self.phases = phases ?? zip(Phase.allCases, adopts).filter(\.1).map(\.0)
    self.base = base
    name = base.name
  }

  public static func == (left: Policy, right: Policy) -> Bool { left.name == right.name }
  public func hash(into hasher: inout Hasher) { hasher.combine(name) }

  /// Whether it is given the observations of each cycle.
  var observes: Bool { phases != [.plan] }
  var controls: Bool { phases.contains(.loop) }
  var planner: any RemedyPlanner { (phases.contains(.plan) ? base as? any RemedyPlanner : nil) ?? Guarded() }

  mutating func plan(_ question: Question, _ context: inout PolicyContext) throws -> Advice {
    var planner = planner
    let advice = try planner.plan(question, &context)
    if phases.contains(.plan) { base = planner }
    switch advice {
    case .act(let remedy) where question.remedies.contains(remedy): return advice
    case .wait(let time) where time > .zero: return .wait(min(time, Distribution.longest))
    case .act(let remedy):
      throw PolicyError(
        "chose \(remedy.word) against \(question.cause.summary); expected one of "
          + question.remedies.map(\.word).joined(separator: ", "))
    case .wait, .escalate, .pause: throw PolicyError("chose no remedy; expected one, or a time to wait above 0")
    }
  }

  mutating func decide(_ observation: NodeObservation, _ context: inout PolicyContext) throws -> Decision {
    if controls, var controller = base as? any LoopController {
      let commands = try controller.control(observation, &context)
      base = controller
      for command in commands { try Self.check(command, at: observation.node, context.settings) }
      return .commands(commands)
    }
    guard var analyzer = base as? any FaultAnalyzer else { preconditionFailure("only such policies observe") }
    let diagnoses = try analyzer.analyze(observation, &context)
    base = analyzer
    for diagnosis in diagnoses { try Self.check(diagnosis, at: observation.node, context.settings) }
    return .diagnoses(diagnoses)
  }

  private static func check(_ command: Command, at node: NodeID, _ settings: LoopSettings) throws {
    let remedy = command.remedy
    let subject = command.subject
    guard settings.remedies.contains(remedy) else {
      throw PolicyError("ordered \(remedy.word); expected one of the scenario's `remedies`")
    }
    guard remedy.isRevocable || !command.revokes else {
      throw PolicyError("revoked \(remedy.word); expected throttle, reroute, reweight or degrade")
    }
    let isOwn = [.throttle, .clearCache, .scaleUp, .scaleDown].contains(remedy)
    try check(subject, of: "ordered \(remedy.word)", mustBe: isOwn ? node : nil, settings)
  }

  private static func check(_ diagnosis: Diagnosis, at node: NodeID, _ settings: LoopSettings) throws {
    let cause = diagnosis.cause
    guard Cause.faultsOfMesh.contains(cause) else {
      throw PolicyError("diagnosed \(cause.summary); expected a fault of a mesh")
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
      throw PolicyError("\(what) for another node; expected the observed one")
    }
  }
}
