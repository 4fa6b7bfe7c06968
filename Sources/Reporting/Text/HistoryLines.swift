import FaultlineEngine
import FaultlineNode

/// Serializes the client history as JSON Lines, with one event per line in virtual time order. The output contains
/// everything that an external checker needs.
///
/// `time_ns` counts from the start of the run. `type` is `invoke`, `ok`, `fail` or `info`, as in Jepsen. Arguments and
/// results follow as members with their own names.
package enum HistoryLines {
  package static func write(_ recording: Recording, to emit: ([UInt8]) -> Void) {
    for event in recording.history {
      let line = JSONText.document { json in
        json.member("time_ns", event.at.nanoseconds)
        json.member("process", recording.processes[event.process])
        json.member("type", type(event.kind))
        json.member("op", event.name)
        json.member("operation", event.operation)
        for field in event.fields { write(&json, field) }
      }
      emit(line)
    }
  }

  private static func type(_ kind: HistoryEvent.Kind) -> String {
    switch kind {
    case .invoke: "invoke"
    case .outcome(let outcome): outcome.rawValue
    }
  }

  private static func write(_ json: inout JSONText, _ field: HistoryEvent.Field) {
    let name = field.name.description
    precondition(!reserved.contains(name), "the operation field name \(name) is reserved")
    json.key(text: name)
    write(&json, field.value)
  }

  private static func write(_ json: inout JSONText, _ value: Value) {
    switch value {
    case .text(let text): json.value(text)
    case .integer(let integer): json.value(integer)
    case .truth(let truth): json.value(truth)
    case .number(let digits):
      guard let number = DecimalNumber(digits) else { return json.value(digits) }
      json.elements { $0.append(text: number.description) }
    case .list(let elements), .set(let elements): json.array { json in for each in elements { write(&json, each) } }
    case .null: json.null()
    case .map:
      json.object { json in
        for member in value.members {
          json.key(text: member.key)
          write(&json, member.value)
        }
      }
    }
  }

  /// The JSON keys present on every line, which operations must not use as field names.
  static let reserved = ["time_ns", "process", "type", "op", "operation"]
}
