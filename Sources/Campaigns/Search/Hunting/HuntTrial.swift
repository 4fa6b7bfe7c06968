import FaultlineEngine
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineRun

/// One hunt run in a form that can be stored and mutated. `HuntPoint.scenario(of:)` builds its scenario.
package struct HuntTrial: Codable, Sendable {
  struct Fault: Codable, Sendable {
    /// The fault ID. It determines the fault's random choices, so it must not change when other faults are added.
    var id: Int
    /// The action in scenario syntax, such as `crash: n1`.
    var action: String
    /// The fault's primary target: a node name or a selector.
    var subject: String
    @CodableDuration var at: Nanoseconds
    /// The fault's duration; zero if it is instantaneous.
    @CodableDuration var length: Nanoseconds
    /// The fault's trigger, written as the YAML value of the `when` key; nil if the fault starts at a fixed time.
    var trigger: String?
    /// The time at which the fault actually started, or is expected to start. For a fault that waits for a trigger,
    /// this is later than `at`.
    @CodableDuration var begins: Nanoseconds

    private enum CodingKeys: String, CodingKey {
      case id, action, subject, at, length
      case trigger = "place"
      case begins
    }

    var ends: Nanoseconds { begins + length }

    /// Returns the record of this fault's occurrence in `result`, or nil if the fault never started in that run.
    func occurrence(in result: RunResult) -> FaultRecord.Occurrence? {
      result.recording.faults.first { $0.id == id }?.occurrences.first
    }

    var text: String {
      let lasting = length > .zero ? "for: \(Units.text(length)), " : ""
      let waiting = trigger.map { "when: {\($0)}, " } ?? ""
      return "{id: \(id), at: \(Units.text(at)), \(lasting)\(waiting)\(action)}"
    }
  }

  /// The index of the sweep point (parameter combination) that the trial uses.
  package let point: Int
  /// A hash of the fault settings (`HuntPoint.rules`) under which the trial was generated.
  let rules: UInt64
  /// Determines the run's seed and its disk and network speeds; nil to use the scenario's values.
  var environmentSeed: UInt64?
  var workloadChanges: [WorkloadChange]?
  var faults: [Fault] = []
  /// The time after which clients issue only final reads; nil if they do not stop early.
  var clientsStop: CodableDuration?
  var usesHealingPattern: Bool?

  private enum CodingKeys: String, CodingKey {
    case point, rules
    case environmentSeed = "world"
    case workloadChanges, faults, clientsStop, usesHealingPattern
  }

  package var faultCount: Int { faults.count }

  /// Returns the faults that started in a run of this trial, with their actual start times.
  func faults(in result: RunResult) -> [Fault] {
    faults.compactMap { fault in
      guard let first = fault.occurrence(in: result) else { return nil }
      var fault = fault
      fault.begins = first.from - result.recording.readyAt
      return fault
    }
  }
}

/// A duration that is encoded as an integer number of nanoseconds.
@propertyWrapper struct CodableDuration: Codable, Sendable {
  var wrappedValue: Nanoseconds

  init(wrappedValue: Nanoseconds) { self.wrappedValue = wrappedValue }
  init(from decoder: any Decoder) throws { wrappedValue = Nanoseconds(try Int64(from: decoder)) }
  func encode(to encoder: any Encoder) throws { try wrappedValue.count.encode(to: encoder) }
}
