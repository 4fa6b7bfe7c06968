extension Policy {
  /// Loops diagnose, and hand each incident over to an operator.
  public static let none = Policy(FirstRemedy(name: "none"))
  /// The mildest untried remedy.
  public static let rules = Policy(FirstRemedy(name: "rules"))
  /// The mildest untried remedy that the measurements justify.
  public static let guarded = Policy(Guarded())
  /// Of the justified remedies, the one that has helped most often and soonest, and sometimes a random one.
  public static let experience = Policy(ByExperience())
  /// Of the justified remedies, the one that loses the fewest requests in a `Forecast`.
  public static let whatIf = Policy(WhatIf())

  package static let included = [none, rules, guarded, experience, whatIf]
}

private struct FirstRemedy: RemedyPlanner {
  let name: String

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice { .act(question.remedies[0]) }
}

struct Guarded: RemedyPlanner {
  let name = "guarded"

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice {
    // The keys of a node that is full of its own work would fill the next one.
    let remedy = question.justifiedRemedies.first { $0 != .failover || question.cause != .cpuSaturation }
    return remedy.map(Advice.act) ?? .wait(context.settings.criticalInterval)
  }
}

private struct ByExperience: RemedyPlanner {
  let name = "experience"

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice {
    let remedies = question.justifiedRemedies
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

private struct WhatIf: RemedyPlanner {
  let name = "what_if"

  /// Doing nothing is simulated too.
  func time(toAnswer question: Question, _ settings: LoopSettings) -> Nanoseconds {
    let count = question.justifiedRemedies.count
    return count > 1 ? settings.simulationTime * Int64(count + 1) : .zero
  }

  func plan(_ question: Question, _ context: inout PolicyContext) -> Advice {
    let remedies = question.justifiedRemedies
    guard remedies.count > 1 else {
      return remedies.first.map(Advice.act) ?? .wait(context.settings.criticalInterval)
    }
    let forecast = Forecast(question, context.experience, context.settings)
    let losses = remedies.map(forecast.loss)
    let least = losses.min() ?? 0
    // The model is not exact, so a small gain justifies neither a more drastic remedy nor doing nothing.
    guard least <= forecast.loss(after: nil) + Forecast.tolerance else {
      return .wait(context.settings.remedyTimeout)
    }
    return .act(remedies[losses.firstIndex { $0 <= least + Forecast.tolerance } ?? 0])
  }
}

extension Question {
  /// The offered remedies that cannot cost much more than the fault does, in their order.
  ///
  /// A symptom alone justifies none that has a price. Requests must suffer, and a node leaves only if the others have room for its
  /// keys. Envoy's outlier detection and the disruption budgets of Kubernetes limit their remedies for the same reason.
  public var justifiedRemedies: [Remedy] {
    guard situation.isMeasured else { return remedies }
    return remedies.filter { remedy in
      switch remedy {
      case .restart where cause == .nodeDown: true
      // It would partition the mesh. After a failover the node still forwards.
      case .restart where cause == .runaway && situation[.cutVertex] > 0: false
      case .restart, .failover, .quarantine: mustLeave && situation.value(.peerLoad) <= mostPeerLoad
      // A shorter queue rejects more requests, which pays only if those in the long one are too late.
      case .throttle: situation.value(.latency) > situation.value(.timeout) || situation.value(.unserved) > 0.2
      case .scaleUp: suffers
      default: true
      }
    }
  }

  private var suffers: Bool {
    situation.value(.latency) > situation.value(.timeout) / 2 || situation.value(.unserved) > 0.05
  }

  /// Whether the processor that is left to the node suffices for less than half of its requests.
  private var isStarved: Bool {
    2 * (1 - situation.value(.foreignLoad)) < situation.value(.arrivals) * situation.value(.work)
  }

  private var mustLeave: Bool {
    switch cause {
    // Memory that is full but does not grow ends no process.
    case .memoryPressure: situation[.memoryGrowth] > 0
    case .nodeDown: true
    // If all links of the mesh are bad, the keys are no better off elsewhere.
    case .nodeDegraded: situation.value(.linkExcess) > 0.04
    // A node that can still serve many of its requests sheds the rest first. A short stall is over before it would have returned.
    case .runaway, .cpuSaturation: suffers && (isStarved || !remedies.contains(.throttle))
    default: suffers
    }
  }

  /// The highest load of the other nodes at which they take over a node's keys. The less the fault costs, and the more nodes are
  /// absent already, the more room is left for further traffic and faults.
  private var mostPeerLoad: Double {
    switch cause {
    case .nodeDown: 0.9
    case .memoryPressure, .nodeDegraded: 0.6 - situation.value(.absentShare)
    default: 0.8
    }
  }
}
