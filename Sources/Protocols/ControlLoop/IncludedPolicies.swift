extension Policy {
  /// Diagnoses faults but applies no remediation. Every incident is handed over to an operator.
  public static let none = Policy(FirstRemedy(name: "none"))
  /// Applies the playbook in order without asking an advisor, for loops that have none, such as that of a SPIRE agent.
  /// Scenarios cannot select it, because it ignores the measurements that make a remediation harmful.
  package static let playbook = Policy(FirstRemedy(name: "playbook"))
  /// Chooses the mildest untried remediation that the measurements justify.
  public static let guarded = Policy(Guarded())
  /// Chooses the justified remediation with the best past success rate and speed.
  /// Occasionally chooses at random, to explore alternatives.
  public static let experience = Policy(ByExperience())

  package static let included = [none, guarded, experience]

  /// Returns a fixed configuration: a policy that keeps `remedies` in effect on every node, whatever it observes.
  ///
  /// - Parameter remedies: any of `throttle`, `degrade` and `scale_up`.
  package static func always(_ remedies: [Remedy]) -> Policy { Policy(Always(remedies: remedies)) }

  /// Nil unless the policy is a fixed configuration.
  package var permanentRemedies: [Remedy]? { (base as? Always)?.remedies }
}

private struct Always: LoopController {
  let remedies: [Remedy]

  var name: String { "{always: [\(remedies.map(\.word).joined(separator: ", "))]}" }

  func control(_ observation: NodeObservation, _ context: inout PolicyContext) -> [Command] {
    let dependencies = observation.readings.map(\.series).filter {
      [.upstream, .nameService, .disk].contains($0.metric)
    }
    let isSpare = observation.situation[.keyShare] == 0
    return remedies.filter { $0 != .scaleUp || isSpare }.flatMap { remedy in
      (remedy == .degrade ? dependencies.map(\.subject) : [observation.node]).map { Command(remedy, $0) }
    }
  }
}

private struct FirstRemedy: RemedyPlanner {
  let name: String

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice { .act(question.remedies[0]) }
}

struct Guarded: RemedyPlanner {
  let name = "guarded"

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice {
    let remedies = Justification(question, context.settings).remedies
    // Another node serves the keys fully, whereas skipping the log degrades every response.
    if question.cause == .diskPressure, remedies.contains(.failover) { return .act(.failover) }
    // Failing over a saturated node would only saturate the node that takes over its keys.
    let remedy = remedies.first { $0 != .failover || question.cause != .cpuSaturation }
    return remedy.map(Advice.act) ?? .wait(context.settings.criticalInterval)
  }
}

private struct ByExperience: RemedyPlanner {
  let name = "experience"

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice {
    let remedies = Justification(question, context.settings).remedies
    let settings = context.settings
    let experience = context.experience
    guard !remedies.isEmpty else { return .wait(settings.criticalInterval) }
    if Int64(context.choose(below: 1_000_000)) < settings.exploration {
      return .act(remedies[Int(context.choose(below: UInt64(remedies.count)))])
    }
    let scores = remedies.map {
      experience[question.cause, $0].score(floor: settings.chanceFloor, expected: settings.remedyTimeout)
    }
    return .act(remedies[scores.firstIndex { $0 == scores.max() } ?? 0])
  }
}
