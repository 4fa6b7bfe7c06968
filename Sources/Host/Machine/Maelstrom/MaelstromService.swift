import FaultlineNode
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineSystem

/// A simulated Maelstrom service that nodes can call
/// (https://github.com/jepsen-io/maelstrom/blob/main/doc/services.md).
final class MaelstromService {
  enum Kind: String, CaseIterable, Sendable {
    /// A linearizable store.
    case linearizable = "lin-kv"
    /// A sequentially consistent store. Reads may be stale, but each node's reads are monotonic.
    case sequential = "seq-kv"
    /// An eventually consistent store with two replicas, in which the last write to a key wins.
    case eventual = "lww-kv"
    /// A timestamp oracle that issues increasing numbers.
    case timestamps = "lin-tso"
  }

  /// A snapshot of the store. Each value carries the timestamp of its last write.
  private struct State: Sendable {
    var values: [Value: (value: Value, time: Int64)] = [:]
    /// A Lamport clock, incremented on each write and advanced when replicas merge.
    var clock: Int64 = 0

    mutating func write(_ value: Value, to key: Value) {
      clock += 1
      values[key] = (value, clock)
    }
  }

  private let kind: Kind
  private var nextTimestamp: Int64 = 0
  /// The most recent states of the store, or the replicas of an eventually consistent store.
  private var states: [State]
  /// The number of states discarded from the front of `states`.
  private var discardedCount = 0
  /// The sequence number of the latest state that each node has observed.
  private var seen: [NodeID: Int] = [:]

  private static let maxStates = 32

  init(_ kind: Kind) {
    self.kind = kind
    states = Array(repeating: State(), count: kind == .eventual ? 2 : 1)
  }

  func receive(_ line: LineMessage, from sender: Endpoint, on host: HostContext, _ context: inout StepContext) {
    var reply = reply(to: line.body, from: sender.host, &context)
    reply["in_reply_to"] = line.body["msg_id"]
    host.send(LineMessage(.service, from: host.name, to: host.cluster.names[sender.host.index], reply), to: sender)
  }

  private func reply(to body: Value, from node: NodeID, _ context: inout StepContext) -> [String: Value] {
    let state: Int
    switch kind {
    case .timestamps:
      guard body["type"] == "ts" else { return Self.error(10, "expected `ts`") }
      nextTimestamp += 1
      return ["type": "ts_ok", "ts": .integer(nextTimestamp - 1)]
    case .linearizable: state = 0
    case .sequential:
      guard body["type"] == "read" else {
        // A write applies to the latest state, which then counts as observed by the writer.
        states.append(states.last!)
        if states.count > Self.maxStates {
          states.removeFirst()
          discardedCount += 1
        }
        seen[node] = discardedCount + states.count - 1
        return Self.handle(body, &states[states.count - 1])
      }
      let first = max(discardedCount, seen[node] ?? 0)
      let count = UInt64(discardedCount + states.count - first)
      let chosen = first + Int(context.choose(.serviceState, slot: 1, below: count))
      seen[node] = chosen
      state = chosen - discardedCount
    case .eventual:
      let source = Int(context.choose(.serviceState, slot: 1, below: 4))
      if source < 2 {
        let other = states[1 - source]
        states[source].values.merge(other.values) { $0.time >= $1.time ? $0 : $1 }
        states[source].clock = max(states[source].clock, other.clock)
      }
      state = Int(context.choose(.serviceState, slot: 1, below: 2))
    }
    return Self.handle(body, &states[state])
  }

  private static func handle(_ body: Value, _ state: inout State) -> [String: Value] {
    guard let key = body["key"] else { return error(12, "expected a `key`") }
    switch body["type"]?.text {
    case "read":
      return state.values[key].map { ["type": "read_ok", "value": $0.value] } ?? error(20, "key does not exist")
    case "write":
      state.write(body["value"] ?? .null, to: key)
      return ["type": "write_ok"]
    case "cas":
      if let found = state.values[key]?.value {
        guard found == body["from"] ?? .null else {
          return error(22, "expected \((body["from"] ?? .null).json), found \(found.json)")
        }
      } else if body["create_if_not_exists"] != .truth(true) {
        return error(20, "key does not exist")
      }
      state.write(body["to"] ?? .null, to: key)
      return ["type": "cas_ok"]
    default: return error(10, "expected `read`, `write` or `cas`")
    }
  }

  private static func error(_ code: Int64, _ text: String) -> [String: Value] {
    ["type": "error", "code": .integer(code), "text": .text(text)]
  }
}

extension Purpose {
  static let serviceState = Purpose(82, "service-state")
}
