import FaultlineNode
import FaultlinePrimitives

/// A random choice that a scenario fixes to a value, identified by subject, purpose and occurrence number.
@usableFromInline package struct NamedChoice: Hashable, Sendable {
  @usableFromInline package enum Subject: Hashable, Sendable {
    /// Messages of one kind over one directed link.
    case message(kind: UInt8, from: NodeID, to: NodeID)
    /// A process, including its disk.
    case node(NodeID)
    case fault(UInt32)
    case operation
  }

  @usableFromInline package var subject: Subject
  /// The number of earlier choices with the same subject and purpose.
  @usableFromInline package var number: UInt64
  @usableFromInline package var purpose: Purpose
  @usableFromInline package var value: FixedChoice.Value

  @usableFromInline package init(
    _ subject: Subject, number: UInt64, _ purpose: Purpose, _ value: FixedChoice.Value
  ) {
    self.subject = subject
    self.number = number
    self.purpose = purpose
    self.value = value
  }

  /// This choice converted to the `FixedChoice` that the simulator looks up.
  @usableFromInline package var fixed: FixedChoice {
    switch subject {
    case .message(let kind, let from, let to):
      let key = Entities.message(from: Endpoint(from).word, to: Endpoint(to).word, kind: kind, group: 0)
      return FixedChoice(purpose, key, number, value)
    case .node(let node) where purpose == .crashSurvival:
      // Crash survival is keyed by the next incarnation, which is 1 after the first crash.
      return FixedChoice(purpose, Entities(Endpoint(node).word, number &+ 1), 0, value)
    case .node(let node): return FixedChoice(purpose, Entities(Endpoint(node).word), number, value)
    case .fault(let id): return FixedChoice(purpose, Entities(UInt64(id)), number, value)
    case .operation: return FixedChoice(purpose, Entities(number), 0, value)
    }
  }

  /// The kinds of random choices whose outcome a scenario can pin by name. A program can define additional kinds in
  /// `Program.lengths`.
  package enum Purposes {
    package static let message: [Purpose] = [
      .latency, .loss, .filter, .corruption, .duplication, .reordering, .reorderDelay,
    ]
    package static let node: [Purpose] = [
      .diskWrite, .diskSync, .diskFailure, .diskLoss, .crashSurvival, .serviceTime,
    ]
    package static let fault: [Purpose] = [.faultInterval, .faultBranch]
    package static let operation: [Purpose] = [.arrivalInterval, .arrivalTarget]

    /// Returns the name that scenario files use for a kind of random choice. If the choice is governed by a link or
    /// disk setting, the name is that setting's key.
    package static func word(_ purpose: Purpose) -> String {
      switch purpose {
      case .filter: "drop"
      case .diskWrite: "write"
      case .diskSync: "sync"
      case .diskFailure: "failure"
      case .diskLoss: "lost"
      case .crashSurvival: "survival"
      case .serviceTime: "service"
      case .faultInterval, .arrivalInterval: "interval"
      case .faultBranch: "branch"
      case .arrivalTarget: "client"
      default: String("\(purpose.name)".map { $0 == "-" ? "_" : $0 })
      }
    }

    /// Returns an example value that indicates the choice's type: a duration, a number or a Boolean.
    package static func sample(_ purpose: Purpose) -> FixedChoice.Value {
      switch purpose {
      case .loss, .filter, .corruption, .duplication, .reordering, .diskFailure, .diskLoss: .truth(true)
      case .faultBranch, .crashSurvival, .arrivalTarget: .number(0)
      default: .length(.zero)
      }
    }
  }
}

extension Simulation {
  /// The indices in `plan.choices` of the fixed choices that were never used. Any unused choice makes the run
  /// inconclusive.
  var unreachedChoices: [Int] { plan.choices.indices.filter { !wasMade(plan.choices[$0]) } }

  private func wasMade(_ choice: NamedChoice) -> Bool {
    switch choice.subject {
    case .message(let kind, let from, let to):
      guard let link = links.find(from: from, to: to) else { return false }
      return UInt64(links.links[link].ordinals[Int(kind)]) > choice.number
    case .node(let node):
      let disk = processes[node.index].disk
      switch choice.purpose {
      case .diskWrite: return disk.written > choice.number
      case .diskSync, .diskFailure, .diskLoss: return disk.synced > choice.number
      case .serviceTime: return processes[node.index].served > choice.number
      case .crashSurvival: return UInt64(processes[node.index].incarnation) > choice.number
      default:
        guard let slot = plan.interface.lengths.firstIndex(of: choice.purpose) else { return false }
        return UInt64(draws[node.index].counts[slot]) > choice.number
      }
    case .fault(let id):
      guard let fault = faults.records.firstIndex(where: { $0.id == id }) else { return false }
      return faults.begun[fault] > choice.number
    case .operation: return operations.arrivals > choice.number
    }
  }
}
