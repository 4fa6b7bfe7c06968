import Node
import Primitives
import Processes
import Telemetry
import World

/// The operations that clients report themselves, as JSON lines with the fields of Jepsen's histories:
///
///     {"type": "invoke", "f": "write", "key": "x", "value": 3, "server": "n1", "process": 0}
///     {"type": "ok", "process": 0}
///
/// Each line takes effect at the virtual time at which it is written.
struct ReportedHistory: Sendable {
  private static let names: [String: StaticText] = [
    "read": "get", "write": "put", "cas": "cas", "delete": "delete", "append": "append",
  ]

  private(set) var events: [HistoryEvent] = []
  /// The invocations without an outcome, each with the client's own name for the thread that waits for it.
  private var open: [(thread: JSON?, event: HistoryEvent)] = []
  private var count: UInt64 = 0

  /// Takes a line of a client. Returns what was expected instead; nil if the line is valid.
  mutating func take(_ line: String, of client: Int, at now: Instant) -> String? {
    guard let json = try? JSON(Array(line.utf8)), let type = json["type"]?.text else {
      return "a JSON object with a `type`"
    }
    let place = open.firstIndex { $0.event.process == client && $0.thread == json["process"] }
    guard type != "invoke" else {
      return place == nil
        ? invoke(json, client, now) : "the outcome of the last operation first, or another `process`"
    }
    guard let outcome = OutcomeKind(rawValue: type) else { return "the type invoke, ok, fail or info" }
    guard let place else { return "a line of the type invoke before it" }
    let field: StaticText? = outcome != .ok ? "error" : open[place].event.name == "get" ? "value" : nil
    guard field != "value" || json["value"] != nil else { return "the `value` that was read, or null" }
    end(
      place, outcome, field.flatMap { name in json["\(name)"].map { .init(name: name, value: Self.value($0)) } },
      now)
    return nil
  }

  /// A list to which nothing was appended is an absent key.
  private static func value(_ json: JSON) -> HistoryValue { json == .list([]) ? .none : HistoryValue(json) }

  private mutating func invoke(_ json: JSON, _ client: Int, _ now: Instant) -> String? {
    guard let name = json["f"]?.text.flatMap({ Self.names[$0] }) else {
      return "read, write, cas, delete or append in `f`"
    }
    var fields: [(StaticText, JSON)] = [("key", json["key"] ?? .null)]
    if name == "cas" {
      guard let pair = json["value"]?.list, pair.count == 2 else {
        return "the old and the new value in `value`: [1, 2]"
      }
      fields += [("expected", pair[0]), ("value", pair[1])]
    } else if name == "put" || name == "append" {
      guard let value = json["value"] else { return "a `value`" }
      fields.append(("value", value))
    }
    if let server = json["server"] { fields.append(("server", server)) }
    if let thread = json["process"] { fields.append(("thread", thread)) }
    let event = HistoryEvent(
      operation: count, kind: .invoke, at: now, process: client, name: name,
      fields: fields.map { .init(name: $0, value: Self.value($1)) })
    count += 1
    events.append(event)
    open.append((json["process"], event))
    return nil
  }

  private mutating func end(_ place: Int, _ outcome: OutcomeKind, _ field: HistoryEvent.Field?, _ now: Instant) {
    var event = open.remove(at: place).event
    (event.kind, event.at, event.fields) = (.outcome(outcome), now, field.map { [$0] } ?? [])
    events.append(event)
  }

  /// Ends the open operations of a client, or of all clients, with an unknown outcome.
  mutating func abandon(of client: Int?, _ reason: StaticText, at now: Instant) {
    while let place = open.firstIndex(where: { $0.event.process == client ?? $0.event.process }) {
      end(place, .info, .init(name: "error", value: .text("\(reason)")), now)
    }
  }
}
