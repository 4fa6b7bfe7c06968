import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRun
import FaultlineScenarios

extension RunResult {
  /// The scenario with some of this run's random choices pinned: election timeouts, the unsynced writes that
  /// survived crashes, and the client of each operation.
  var withFixedChoices: Scenario {
    let program = scenario.cluster.program
    let distributions = program.drawn?.lengths(seed: seed) ?? []
    guard !distributions.isEmpty else { return scenario }
    let drawn = Choices(seed: seed, fixed: scenario.choices.map(\.fixed))
    var choices = ChoiceList(scenario.choices)
    for (index, draws) in recording.draws.enumerated().prefix(scenario.cluster.nodes.count) {
      let node = NodeID(UInt32(index))
      for ((purpose, distribution), count) in zip(zip(program.kind.lengths, distributions), draws.lengths) {
        let key = Entities(Endpoint(node).word)
        for number in 0..<count {
          choices.fix(
            .node(node), number, purpose, .length(drawn.choose(purpose, key, number, from: distribution)))
        }
      }
      for incarnation in 0..<draws.incarnations {
        choices.fix(
          .node(node), incarnation, .crashSurvival,
          .number(drawn.choose(.crashSurvival, Entities(Endpoint(node).word, incarnation + 1), 0, below: 4)))
      }
    }
    if let workload = scenario.workload, workload.clients > 1, case .rate = workload.pacing {
      for event in recording.history where event.kind == .invoke {
        // This assumes that all clients were up.
        let number = UInt64(event.operation)
        let client = drawn.choose(.arrivalTarget, Entities(number), 0, below: UInt64(workload.clients))
        choices.fix(.operation, number, .arrivalTarget, .number(client))
      }
    }
    return scenario.changed { $0.choices = choices.all }
  }

  /// Like `withFixedChoices`, but also pins the random choices for every message and sync, and disables all other
  /// link and disk randomness. If faults or overrides changed link or disk settings, the original choices cannot be
  /// reconstructed, so the new run may differ from the original.
  ///
  /// - Parameter isPlain: whether to replace the random durations that cannot be pinned with a constant 1 ms.
  func withFixedEnvironment(isPlain: Bool) -> Scenario {
    let drawn = Choices(seed: seed, fixed: scenario.choices.map(\.fixed))
    var choices = ChoiceList(withFixedChoices.choices)
    let profile = scenario.network.base
    for link in recording.links {
      for (kind, count) in link.messages.enumerated() {
        for number in 0..<count {
          let message = NamedChoice.Subject.message(kind: UInt8(kind), from: link.from, to: link.to)
          let key = Entities.message(
            from: Endpoint(link.from).word, to: Endpoint(link.to).word, kind: UInt8(kind), group: 0)
          func happens(_ purpose: Purpose, _ chance: Ratio) -> Bool {
            guard !chance.isZero, drawn.choose(purpose, key, number, chance: chance) else { return false }
            choices.fix(message, number, purpose, .truth(true))
            return true
          }
          if happens(.filter, profile.drop) || happens(.loss, profile.loss) { continue }
          choices.fix(
            message, number, .latency, .length(drawn.choose(.latency, key, number, from: profile.latency)))
          guard profile.transport == .datagram else { continue }
          if happens(.reordering, profile.reordering) {
            choices.fix(
              message, number, .reorderDelay,
              .length(drawn.choose(.reorderDelay, key, number, from: profile.reorderDelay)))
          }
          _ = happens(.duplication, profile.duplication)
        }
      }
    }
    for (index, draws) in recording.draws.enumerated().prefix(scenario.cluster.nodes.count) {
      let node = NodeID(UInt32(index))
      for number in 0..<draws.syncs {
        let time = drawn.choose(.diskSync, Entities(Endpoint(node).word), number, from: scenario.disks.base.sync)
        choices.fix(.node(node), number, .diskSync, .length(time))
      }
    }
    return scenario.changed {
      $0.choices = choices.all
      $0.network.base.loss = .zero
      $0.network.base.drop = .zero
      $0.network.base.reordering = .zero
      $0.network.base.duplication = .zero
      if $0.network.base.setup == .constant(.zero) { $0.network.base = $0.network.base.connectingInstantly }
      $0.network.base.setupFailure = .zero
      guard isPlain else { return }
      $0.network.base.latency = .constant(.milliseconds(1))
      $0.network.base = $0.network.base.connectingInstantly
      $0.disks.base.sync = .constant(.milliseconds(1))
    }
  }
}

/// A list of pinned choices without duplicates. Existing entries are never overwritten.
private struct ChoiceList {
  private(set) var all: [NamedChoice]
  private var known: Set<NamedChoice>

  init(_ choices: [NamedChoice]) {
    all = choices
    known = Set(choices.map(Self.identity))
  }

  mutating func fix(
    _ subject: NamedChoice.Subject, _ number: UInt64, _ purpose: Purpose, _ value: FixedChoice.Value
  ) {
    let choice = NamedChoice(subject, number: number, purpose, value)
    if known.insert(Self.identity(choice)).inserted { all.append(choice) }
  }

  private static func identity(_ choice: NamedChoice) -> NamedChoice {
    NamedChoice(choice.subject, number: choice.number, choice.purpose, .number(0))
  }
}

extension Scenario {
  /// A copy of the scenario with jitter disabled for client retries. Without jitter, clients always wait for the
  /// full backoff, so the copy also has a longer duration.
  var withoutRetryJitter: Scenario {
    changed {
      guard let backoff = $0.workload?.calls.backoff, !backoff.jitter.isZero else { return }
      $0.duration = $0.duration + backoff.longest
      $0.workload?.calls.backoff = Backoff(
        initial: backoff.initial, factorThousandths: backoff.factorThousandths, longest: backoff.longest,
        jitter: .zero)
    }
  }

  /// Returns the scenario with its operations renumbered from 0 and pinned to their arrival times in `run`.
  /// Renumbering may change what each operation does.
  func renumbered(_ run: RunResult) -> Scenario {
    guard var workload, case .rate = workload.pacing else { return self }
    let made = run.recording.history.filter { $0.kind == .invoke }.sorted {
      ($0.at, $0.operation) < ($1.at, $1.operation)
    }
    guard !made.isEmpty else { return self }
    workload.only = made.indices.map { UInt64($0) }
    var last = workload.start + (run.recording.readyAt - .zero)
    var fixed = choices.filter { $0.subject != .operation }
    for (number, event) in made.enumerated() {
      let client = choices.first {
        $0.subject == .operation && $0.number == UInt64(event.operation) && $0.purpose == .arrivalTarget
      }
      if var client {
        client.number = UInt64(number)
        fixed.append(client)
      }
      fixed.append(
        NamedChoice(
          .operation, number: UInt64(number), .arrivalInterval, .length(max(.zero, event.at - last))))
      last = event.at
    }
    return changed {
      $0.workload = workload
      $0.choices = fixed
    }
  }
}
