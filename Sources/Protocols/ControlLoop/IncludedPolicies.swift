extension Policy {
  /// Diagnoses faults but applies no remediation. An operator is alerted to every incident.
  public static let none = Policy(FirstRemediation(name: "none"))
  /// Applies the playbook in order without asking an advisor, for loops that have none, such as that of a SPIRE agent.
  /// Scenarios cannot select it, because it ignores the measurements that make a remediation harmful.
  package static let playbook = Policy(FirstRemediation(name: "playbook"))
  /// Chooses the mildest untried remediation that the measurements justify.
  public static let guarded = Policy(Guarded())
  /// Chooses the justified remediation with the best past success rate and speed.
  /// Occasionally chooses at random, to explore alternatives.
  public static let experience = Policy(ByExperience())

  package static let included = [none, guarded, experience]

  /// Returns a fixed configuration: a policy that keeps `remediations` in effect on every node, whatever it observes.
  ///
  /// - Parameter remediations: any of `throttle`, `degrade` and `scale_up`.
  package static func always(_ remediations: [Remediation]) -> Policy { Policy(Always(remediations: remediations)) }

  /// Nil unless the policy is a fixed configuration.
  package var permanentRemediations: [Remediation]? { (base as? Always)?.remediations }
}

private struct Always: LoopController {
  let remediations: [Remediation]

  var name: String { "{always: [\(remediations.map(\.word).joined(separator: ", "))]}" }

  func control(_ observation: NodeObservation, _ context: inout PolicyContext) -> [Command] {
    let dependencies = observation.readings.map(\.series).filter {
      [.upstream, .nameService, .disk].contains($0.metric)
    }
    let isSpare = observation.situation[.keyShare] == 0
    return remediations.filter { $0 != .scaleUp || isSpare }.flatMap { remediation in
      (remediation == .degrade ? dependencies.map(\.subject) : [observation.node]).map { Command(remediation, $0) }
    }
  }
}

private struct FirstRemediation: RemediationPlanner {
  let name: String

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice { .act(question.remediations[0]) }
}

struct Guarded: RemediationPlanner {
  let name = "guarded"

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice {
    let remediations = Justification(question, context.settings).remediations
    // Another node serves the keys fully, whereas skipping the log degrades every response.
    if question.cause == .diskPressure, remediations.contains(.failover) { return .act(.failover) }
    // Failing over a saturated node would only saturate the node that takes over its keys.
    let remediation = remediations.first { $0 != .failover || question.cause != .cpuSaturation }
    return remediation.map(Advice.act) ?? .wait(context.settings.criticalInterval)
  }
}

private struct ByExperience: RemediationPlanner {
  let name = "experience"

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice {
    let remediations = Justification(question, context.settings).remediations
    let settings = context.settings
    let experience = context.experience
    guard !remediations.isEmpty else { return .wait(settings.criticalInterval) }
    if Int64(context.choose(below: 1_000_000)) < settings.exploration {
      return .act(remediations[Int(context.choose(below: UInt64(remediations.count)))])
    }
    let scores = remediations.map {
      experience[question.cause, $0].score(floor: settings.chanceFloor, expected: settings.remediationTimeout)
    }
    return .act(remediations[scores.firstIndex { $0 == scores.max() } ?? 0])
  }
}
