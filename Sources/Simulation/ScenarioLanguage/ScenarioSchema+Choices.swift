import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineScenarios

extension ScenarioSchema {
  /// The schema of an entry that pins the outcome of one or more random choices for the same message, node, fault
  /// or operation.
  static var choice: SchemaValue {
    let host: SchemaValue = ["type": "string"]
    let number = integer(0...Int.max, "Which occurrence of the choice to pin, counted from 0. The default is 0.")
    let kinds: SchemaValue = ["enum": .words(Scenario.programs.flatMap { $0.messageKinds })]
    func about(
      _ what: String, _ keys: [(key: String, value: SchemaValue)], _ purposes: [Purpose]
    ) -> SchemaValue {
      map(
        "A random choice for \(what).", required: keys.map(\.key).filter { $0 != "number" }, keys + words(purposes))
    }
    return [
      "anyOf": [
        about(
          "a message", [("message", kinds), ("from", host), ("to", host), ("number", number)],
          NamedChoice.Purposes.message),
        about(
          "a process or its disk", [("node", host), ("number", number)],
          Scenario.programs.flatMap { $0.lengths } + NamedChoice.Purposes.node),
        about(
          "a fault", [("fault", integer(1...4_000_000_000, "The ID of the fault.")), ("number", number)],
          NamedChoice.Purposes.fault),
        about(
          "an operation of the workload",
          [("operation", integer(0...Int.max, "The sequence number of the operation."))],
          NamedChoice.Purposes.operation),
      ]
    ]
  }

  private static func words(_ purposes: [Purpose]) -> [(key: String, value: SchemaValue)] {
    purposes.map { purpose in
      let value: SchemaValue =
        switch NamedChoice.Purposes.sample(purpose) {
        case .truth: ["type": "boolean"]
        case .number: ["type": "integer", "minimum": 0]
        case .length: reference("duration")
        }
      return (NamedChoice.Purposes.word(purpose), value)
    }
  }
}
