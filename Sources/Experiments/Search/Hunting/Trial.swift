import FaultlineExperiments
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineWorld

/// One run of a hunt, in a form that can be stored and varied. `HuntPoint.scenario(of:)` makes its scenario.
package struct Trial: Codable, Sendable {
  struct Fault: Codable, Sendable {
    /// It decides the fault's random choices, and so has to stay when others are added.
    var id: Int
    /// As in a scenario: `crash: n1`.
    var action: String
    /// The node that it is mainly about, or a selector.
    var subject: String
    @Stored var at: Nanoseconds
    /// Zero if it is over at once.
    @Stored var length: Nanoseconds
    /// The keys of `when`; nil if it begins at its time.
    var place: String?
    /// When it has begun or is expected to, which with a place is later than `at`.
    @Stored var begins: Nanoseconds

    var ends: Nanoseconds { begins + length }

    /// nil if it has not begun in this run of its trial.
    func occurrence(in result: RunResult) -> FaultRecord.Occurrence? {
      result.recording.faults.first { $0.id == id }?.occurrences.first
    }

    var text: String {
      let lasting = length > .zero ? "for: \(Units.text(length)), " : ""
      let waiting = place.map { "when: {\($0)}, " } ?? ""
      return "{id: \(id), at: \(Units.text(at)), \(lasting)\(waiting)\(action)}"
    }
  }

  /// The index of the sweep's point.
  package let point: Int
  /// `HuntPoint.rules` when it was drawn.
  let rules: UInt64
  /// It decides the seed and the speeds of the run; nil for those of the scenario.
  var world: UInt64?
  var workloadChanges: [WorkloadChange]?
  var faults: [Fault] = []
  /// When the clients begin no further operation but their final reads; nil if they go on.
  var clientsStop: Stored?

  package var faultCount: Int { faults.count }

  /// The faults that have begun in this run of the trial, with their real times.
  func faults(in result: RunResult) -> [Fault] {
    faults.compactMap { fault in
      guard let first = fault.occurrence(in: result) else { return nil }
      var fault = fault
      fault.begins = first.from - result.recording.readyAt
      return fault
    }
  }
}

/// A time that is written as a number of nanoseconds.
@propertyWrapper struct Stored: Codable, Sendable {
  var wrappedValue: Nanoseconds

  init(wrappedValue: Nanoseconds) { self.wrappedValue = wrappedValue }
  init(from decoder: any Decoder) throws { wrappedValue = Nanoseconds(try Int64(from: decoder)) }
  func encode(to encoder: any Encoder) throws { try wrappedValue.count.encode(to: encoder) }
}
