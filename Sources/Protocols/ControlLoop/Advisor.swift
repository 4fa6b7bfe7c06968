import FaultlinePrimitives

/// Where the loops run (Weyns et al., "On patterns for decentralized control in self-adaptive systems", 2013).
public enum Arrangement: String, Hashable, Sendable, CaseIterable {
  /// Each node has its own loop.
  case node
  /// One node of each region is the `Supervisor` of all of it.
  case region
  /// Each node has its own loop, which asks its region before a disruptive remedy. The central node takes over if the region does not
  /// answer, or sees a storm.
  case hierarchy
  /// One node is the `Supervisor` of all.
  case central

  public var hasSupervisors: Bool { self == .region || self == .central }
}

/// A loop applies at most `remedies` disruptive remedies to one node within `window`.
public struct RemedyLimit: Hashable, Sendable {
  public package(set) var remedies = 3
  public package(set) var window = Nanoseconds.seconds(6 * 3_600)

  package init() {}
}

/// If `nodes` nodes need a disruptive remedy within `window`, they probably have one cause that such remedies do not remove. An operator
/// is told, and has `pause` to act before the loops do. Each disruptive remedy waits for `window`, so that a storm is seen in time.
public struct StormRule: Hashable, Sendable {
  public package(set) var nodes = 3
  public package(set) var window = Nanoseconds.seconds(5)
  public package(set) var pause = Nanoseconds.seconds(120)

  package init() {}
}

/// Asks which remedy to apply.
public struct Question: Hashable, Sendable {
  /// How often one advisor is asked before the next one. The next one does not know of a storm, so a lost message must not be enough.
  public static let attempts: UInt8 = 3

  public let asker: NodeID
  public let incident: Incident.ID
  /// The number of earlier questions about this choice that were not answered.
  public let number: UInt8
  public let cause: Cause
  public let subject: NodeID
  /// At least one, in the order of the rules.
  public let remedies: [Remedy]
  /// The host fills this in.
  public var situation = Situation()

  public init(
    asker: NodeID, incident: Incident.ID, number: UInt8, cause: Cause, subject: NodeID, remedies: [Remedy]
  ) {
    precondition(!remedies.isEmpty, "there is something to choose")
    self.asker = asker
    self.incident = incident
    self.number = number
    self.cause = cause
    self.subject = subject
    self.remedies = remedies
  }
}

/// The answer to a `Question`.
public enum Advice: Hashable, Sendable {
  case act(Remedy)
  /// Ask the next advisor.
  case escalate
  /// Each remedy would do harm. Ask again after this time.
  case wait(Nanoseconds)
  /// The same, because of a storm on this many nodes.
  case pause(Nanoseconds, nodes: Int)
}

extension LoopSettings {
  func needsAdvice(on remedies: [Remedy], against cause: Cause) -> Bool {
    arrangement == .hierarchy || mayCauseStorm(remedies) || policy != .rules && cause.isFault
  }

  /// The time that an advisor takes for a question.
  func time(toAnswer question: Question) -> Nanoseconds {
    let thinking = thinkingTime + policy.planner.time(toAnswer: question, self)
    return max(thinking, mayCauseStorm(question.remedies) ? storm?.window ?? .zero : .zero)
  }

  /// The rules choose the first remedy, and other policies any.
  func mayCauseStorm(_ remedies: [Remedy]) -> Bool {
    storm != nil && remedies.prefix(policy == .rules ? 1 : .max).contains(where: \.isDisruptive)
  }
}

/// Runs the policy of the settings for one loop or for many. A state machine: the host calls `answer` and `decide` at `nextWake`.
public struct Advisor: Sendable {
  private struct Pending: Hashable, Sendable {
    let question: Question
    let due: Instant
  }

  /// A node that needs a disruptive remedy.
  private struct Patient: Hashable, Sendable {
    let node: NodeID
    var until: Instant
    /// Whether it belongs to a storm of which an operator was told.
    var isReported = false
  }

  private var pending: ContiguousArray<Pending> = []
  private var patients: ContiguousArray<Patient> = []
  private var pausedUntil = Instant(nanoseconds: .min)

  /// In the order in which they are due.
  private var observations: ContiguousArray<(observation: NodeObservation, due: Instant)> = []
  /// With its state; nil until it is first asked.
  private var policy: Policy?
  /// The first error of the policy, which is not asked again after it.
  public private(set) var failure: String?

  public init() {}

  public var nextWake: Instant? { (pending.map(\.due) + observations.prefix(1).map(\.due)).min() }

  public mutating func take(_ observation: NodeObservation, _ settings: LoopSettings, at now: Instant) {
    observations.append((observation, now + settings.thinkingTime))
  }

  public mutating func take(_ question: Question, _ settings: LoopSettings, at now: Instant) {
    pending.append(Pending(question: question, due: now + settings.time(toAnswer: question)))
    guard let storm = settings.storm, settings.mayCauseStorm(question.remedies) else { return }
    patients.removeAll { $0.until < now }
    guard !patients.contains(where: { $0.node == question.subject }) else { return }
    patients.append(Patient(node: question.subject, until: now + storm.window))
    guard now < pausedUntil || patients.count(where: { !$0.isReported }) >= storm.nodes else { return }
    if now >= pausedUntil { pausedUntil = now + storm.window + storm.pause }
    // These nodes ask again when the pause is over, which is not a new storm.
    for place in patients.indices {
      (patients[place].until, patients[place].isReported) = (pausedUntil + storm.pause, true)
    }
  }

  /// Answers the questions that are due.
  ///
  /// - Parameter draw: returns a random number below its argument.
  public mutating func answer(
    at now: Instant, _ experience: Experience, _ settings: LoopSettings, draw: (UInt64) -> UInt64
  ) -> [(question: Question, advice: Advice)] {
    let due = pending.filter { $0.due <= now }.map(\.question)
    pending.removeAll { $0.due <= now }
    return due.compactMap { question in
      // A node that has recovered returns under every policy.
      let advice =
        question.cause.isFault
        ? ask(at: now, experience, settings, draw) { try $0.plan(question, &$1) } : .act(question.remedies[0])
      guard let advice else { return nil }
      guard now < pausedUntil, case .act(let remedy) = advice, remedy.isDisruptive else {
        return (question, advice)
      }
      if settings.arrangement == .hierarchy, question.number < Question.attempts { return (question, .escalate) }
      return (question, .pause(pausedUntil - now, nodes: patients.count))
    }
  }

  /// Answers the observations that are due.
  public mutating func decide(
    at now: Instant, _ experience: Experience, _ settings: LoopSettings, draw: (UInt64) -> UInt64
  ) -> [(node: NodeID, decision: Decision)] {
    let due = observations.prefix { $0.due <= now }.map(\.observation)
    observations.removeFirst(due.count)
    return due.compactMap { observation in
      ask(at: now, experience, settings, draw) { (observation.node, try $0.decide(observation, &$1)) }
    }
  }

  /// nil if the policy has failed.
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
