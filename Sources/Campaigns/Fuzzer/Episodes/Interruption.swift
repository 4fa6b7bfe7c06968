import FaultlineEngine
import FaultlinePrimitives

/// A reaction that keeps an election from producing a lasting leader. An election storm repeats such reactions, so that
/// no leader can bring the logs in line.
struct Interruption {
  fileprivate enum Kind: CaseIterable {
    /// The new leader is partitioned, and the previous one returns. Each of them keeps entries of its own term.
    case handover
    /// The new leader has any other outage.
    case outage
    /// A candidate or voter restarts during the election.
    case restart
    /// A candidate receives its votes in a later term.
    case lateVotes
    /// The new leader is partitioned, and all nodes lose what they have not synced.
    case powerLoss

    var weight: Double {
      switch self {
      case .handover: 6
      case .outage, .restart, .lateVotes, .powerLoss: 2
      }
    }
  }

  let event: FaultTrigger.Event
  let steps: [Step]
  /// A fault that must be active before the event.
  var background: Step?
  /// Whether the interruption needs the exact moment of the event. It also ends the storm, which would mask its effect.
  var isImmediate = false
  var isHandover = false
}

extension EpisodeParts {
  /// Draws an interruption. Returns nil if the scenario allows none.
  func interruption() -> Interruption? {
    let kinds = Interruption.Kind.allCases
    let weights = kinds.map { isPossible($0) ? $0.weight : 0 }
    guard weights.contains(where: { $0 > 0 }) else { return nil }
    let node = Selector.state(.eventNode)
    switch kinds[draws.index(weighted: weights)] {
    case .handover:
      return Interruption(event: .cluster(.elected), steps: [untilNextStep(isolation)], isHandover: true)
    case .outage:
      let step = outage(of: node)[0]
      let isBrief = step.action.stopsProcesses && draws.happens(.shortCrash)
      let lasting = step.action.isOutage ? untilNextStep(step.action) : step
      return Interruption(event: .cluster(.elected), steps: [isBrief ? brief(step.action) : lasting])
    case .restart:
      let crash = outage(of: node, preferring: [.crash, .power])[0]
      return Interruption(
        event: .value(ValueName.term), steps: [crash.action.isOutage ? brief(crash.action) : crash])
    case .lateVotes:
      let delay = draws.time(reactionTime * 5 / 4, reactionTime * 2)
      // The requests leave before the cut, which then lets the other nodes elect another leader.
      let cut = FaultAction.partition(.oneWay(from: .state(.previousTarget), to: .others))
      let steps = [
        Step(.latency(from: .others, to: node, add: delay), for: delay),
        Step(cut, for: delay + reactionTime, after: reactionTime / 10),
      ]
      return Interruption(event: .value(ValueName.term), steps: steps, isImmediate: true)
    case .powerLoss:
      let isolated = Step(isolation, for: draws.time(reactionTime * 2, reactionTime * 3))
      let power = brief(.power(.all, keeping: point.isReal ? .nothing : nil))
      // The syncs take different times, so that the candidate's can end before those of its voters.
      let longest = draws.time(reactionTime / 10, reactionTime / 3)
      let syncs = FaultAction.disk(.all, \.sync, .uniform(longest / 50, longest))
      var background = Step(syncs, for: patience)
      background.endTrigger = FaultTrigger(.cluster(.elected))
      return Interruption(
        event: .cluster(.elected), steps: [isolated, power], background: background, isImmediate: true)
    }
  }

  /// Returns the step that ends a series of handovers. It partitions a leader that has just committed an entry, for long
  /// enough that its successor could overwrite that entry (Figure 8 in the Raft paper).
  func lastHandover() -> Step {
    var step = Step(isolation, for: draws.time(reactionTime * 5 / 2, reactionTime * 4))
    let seesCommits = canObserve(.value(ValueName.commit))
    step.trigger = wait(for: seesCommits ? .value(ValueName.commit) : .cluster(.elected))
    step.trigger?.delay = seesCommits ? .zero : draws.time(reactionTime / 2_000, reactionTime / 50)
    return step
  }

  private func isPossible(_ kind: Interruption.Kind) -> Bool {
    let has = point.kinds.contains
    let seesTerms = canObserve(.value(ValueName.term))
    return switch kind {
    case .handover: has(.partition)
    case .outage: true
    case .restart: seesTerms && (has(.crash) || has(.power))
    case .lateVotes: seesTerms && has(.partition)
    case .powerLoss: has(.partition) && has(.power) && has(.disk)
    }
  }

  private var isolation: FaultAction { .partition(.isolate(.state(.eventNode))) }

  private func brief(_ action: FaultAction) -> Step {
    Step(action, for: draws.time(reactionTime / 500, reactionTime / 20))
  }

  private func untilNextStep(_ action: FaultAction) -> Step {
    var step = Step(action, for: patience)
    step.endTrigger = FaultTrigger(.cluster(.nextStep))
    return step
  }
}
