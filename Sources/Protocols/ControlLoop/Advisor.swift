import FaultlinePrimitives

/// A rate limit: a loop applies at most `remediations` disruptive remediations to one node within `window`.
public struct RemediationLimit: Hashable, Sendable {
  public package(set) var remediations = 3
  public let window = Nanoseconds.seconds(6 * 3_600)

  package init() {}
}

/// A request to an `Advisor` to choose a remediation for an incident.
public struct Question: Hashable, Sendable {
  public let asker: NodeID
  public let incident: Incident.ID
  public let cause: Cause
  public let subject: NodeID
  /// The candidate remediations, in the order in which `RulePlanner` lists them. Never empty.
  public let remediations: [Remediation]
  /// The measurements of the requesting node, set by the program that runs the loop.
  public var situation = Situation()
  /// The state of the consensus cluster that has the incident; nil in a mesh.
  public var cluster: ClusterView? { assessment?.value.cluster }
  /// For each of `remediations` that a safeguard of the cluster would refuse, the reason.
  public var unsafeRemediations: [Remediation: String] { assessment?.value.unsafeRemediations ?? [:] }

  private struct Assessment: Hashable, Sendable {
    let cluster: ClusterView
    let unsafeRemediations: [Remediation: String]
  }
  private var assessment: Boxed<Assessment>?

  /// Returns the question with the state of a cluster, and only the remediations that are possible in it.
  package func assessed(in cluster: ClusterView, possible: [Remediation], unsafeRemediations: [Remediation: String])
    -> Question
  {
    var question = Question(
      asker: asker, incident: incident, cause: cause, subject: subject, remediations: possible)
    question.assessment = Boxed(Assessment(cluster: cluster, unsafeRemediations: unsafeRemediations))
    return question
  }

  public init(
    asker: NodeID, incident: Incident.ID, cause: Cause, subject: NodeID, remediations: [Remediation]
  ) {
    precondition(!remediations.isEmpty, "a question must offer at least one remediation")
    self.asker = asker
    self.incident = incident
    self.cause = cause
    self.subject = subject
    self.remediations = remediations
  }
}

/// An advisor's response to a `Question`.
public enum Advice: Hashable, Sendable {
  case act(Remediation)
  /// Every candidate remediation would be harmful. Retry after the given delay.
  case wait(Nanoseconds)
  /// Remediation is paused because an incident storm affects `nodes` nodes. Retry after the given delay.
  case pause(Nanoseconds, nodes: Int)
}

extension LoopSettings {
  func needsAdvice(on remediations: [Remediation], against cause: Cause) -> Bool {
    mayCauseStorm(remediations) || policy != .playbook && cause.isFault
  }

  /// Returns how long an advisor takes to respond to `question`.
  func time(toAnswer question: Question) -> Nanoseconds {
    max(decisionLatency, mayCauseStorm(question.remediations) ? stormWindow ?? .zero : .zero)
  }

  /// Returns whether storm detection is enabled and the policy could choose a disruptive remediation.
  func mayCauseStorm(_ remediations: [Remediation]) -> Bool {
    stormWindow != nil && remediations.contains(where: \.isDisruptive)
  }
}

/// A state machine that runs the configured policy for a loop. The caller must call `answer` and
/// `decide` at `nextWake`.
public struct Advisor: Sendable {
  private struct Pending: Hashable, Sendable {
    let question: Question
    let due: Instant
  }

  /// A node that needs a disruptive remediation.
  private struct AffectedNode: Hashable, Sendable {
    let node: NodeID
    var until: Instant
    /// Whether the node is part of an incident storm that was reported to an operator.
    var isReported = false
  }

  private var pending: ContiguousArray<Pending> = []
  private var affectedNodes: ContiguousArray<AffectedNode> = []
  private var pausedUntil = Instant(nanoseconds: .min)

  /// The pending observations, sorted by due time.
  private var observations: ContiguousArray<(observation: NodeObservation, due: Instant)> = []
  /// The policy instance, including its state; nil until the policy is first called.
  private var policy: Policy?
  /// The first error that the policy threw. The policy is not called again after an error.
  public private(set) var failure: String?

  public init() {}

  public var nextWake: Instant? { (pending.map(\.due) + observations.prefix(1).map(\.due)).min() }

  public mutating func take(_ observation: NodeObservation, _ settings: LoopSettings, at now: Instant) {
    observations.append((observation, now + settings.decisionLatency))
  }

  public mutating func take(_ question: Question, _ settings: LoopSettings, at now: Instant) {
    pending.append(Pending(question: question, due: now + settings.time(toAnswer: question)))
    guard let window = settings.stormWindow, settings.mayCauseStorm(question.remediations) else { return }
    affectedNodes.removeAll { $0.until < now }
    guard !affectedNodes.contains(where: { $0.node == question.subject }) else { return }
    affectedNodes.append(AffectedNode(node: question.subject, until: now + window))
    guard now < pausedUntil || affectedNodes.count(where: { !$0.isReported }) >= settings.stormNodes else { return }
    if now >= pausedUntil { pausedUntil = now + window + settings.stormPause }
    // These nodes retry when the pause ends, which must not count as a new storm.
    for index in affectedNodes.indices {
      affectedNodes[index].until = pausedUntil + settings.stormPause
      affectedNodes[index].isReported = true
    }
  }

  /// Returns the advice for each pending question that is due.
  ///
  /// - Parameter draw: returns a random number below its argument.
  public mutating func answer(
    at now: Instant, _ experience: Experience, _ settings: LoopSettings, draw: (UInt64) -> UInt64
  ) -> [(question: Question, advice: Advice)] {
    let due = pending.filter { $0.due <= now }.map(\.question)
    pending.removeAll { $0.due <= now }
    return due.compactMap { question in
      // A recovered node returns to service regardless of the policy.
      let advice =
        question.cause.isFault
        ? ask(at: now, experience, settings, draw) { try $0.plan(question, &$1) } : .act(question.remediations[0])
      guard let advice else { return nil }
      guard now < pausedUntil, case .act(let remediation) = advice, remediation.isDisruptive else {
        return (question, advice)
      }
      return (question, .pause(pausedUntil - now, nodes: affectedNodes.count))
    }
  }

  /// Returns the policy's decision for each pending observation that is due.
  public mutating func decide(
    at now: Instant, _ experience: Experience, _ settings: LoopSettings, draw: (UInt64) -> UInt64
  ) -> [(node: NodeID, decision: Decision)] {
    let due = observations.prefix { $0.due <= now }.map(\.observation)
    observations.removeFirst(due.count)
    return due.compactMap { observation in
      ask(at: now, experience, settings, draw) { (observation.node, try $0.decide(observation, &$1)) }
    }
  }

  /// Calls the policy. Returns nil if this or an earlier call threw an error.
  private mutating func ask<Answer>(
    at now: Instant, _ experience: Experience, _ settings: LoopSettings, _ draw: (UInt64) -> UInt64,
    _ call: (inout Policy, inout PolicyContext) throws -> Answer
  ) -> Answer? {
    guard failure == nil else { return nil }
    var current = policy.take() ?? settings.policy
    var context = PolicyContext(time: now, experience: experience, settings: settings, randomState: draw(1 << 62))
    defer { policy = current }
    do {
      return try call(&current, &context)
    } catch {
      failure = "The policy \(current.name) \(error is PolicyError ? "" : "threw an error: ")\(error)"
      return nil
    }
  }
}
