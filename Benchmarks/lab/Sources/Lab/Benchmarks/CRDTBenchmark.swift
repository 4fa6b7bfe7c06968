import FaultlineCompression
import FaultlineReplication
import Foundation

/// Benchmarks CRDT sets and maps, and the text CRDT with the keystrokes of a real document.
struct CRDTBenchmark: BenchmarkGroup {
  let name = "crdt"
  let rows = ["crdt/set-merge", "crdt/set-churn", "crdt/map-churn"]
  let longRows = ["crdt/text-time-loro", "crdt/text-time-yjs", "crdt/text-size-loro", "crdt/text-size-yjs"]

  private let a = ReplicaID(NodeID(0)), b = ReplicaID(NodeID(1))
  private let elements: UInt64 = 10_000

  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    let growth = "times the size of the live elements"
    return switch row {
    case rows[0]: Benchmark(name: row, value: median((0..<options.runs).map { _ in merge() }), unit: "CPU ms")
    case rows[1]:
      Benchmark(
        name: row,
        value: churn { (set: inout ORSet<UInt64>, key, adds, at) in
          adds ? set.add(key, by: at.replica) : set.remove(key)
        },
        unit: growth)
    case rows[2]:
      Benchmark(
        name: row,
        value: churn { (map: inout LWWMap<UInt64, UInt64>, key, adds, at) in
          map.write(adds ? key : nil, under: key, at: at)
        },
        unit: growth)
    default: try text(row, options: options)
    }
  }

  /// Measures the CPU time, in milliseconds, to merge two replicas of a 10,000-element set. Before the merge, each
  /// replica replaces a different quarter of the elements.
  private func merge() -> Double {
    var left = ORSet<UInt64>()
    for element in 0..<elements { left.add(avalanche(element), by: a) }
    var right = left
    for element in 0..<elements / 4 {
      left.remove(avalanche(element))
      left.add(avalanche(elements + element), by: a)
      right.remove(avalanche(elements / 2 + element))
      right.add(avalanche(2 * elements + element), by: b)
    }
    let cost = ProcessClock.nanoseconds { left.merge(right) }
    precondition(left.count == elements)
    return cost / 1e6
  }

  /// Performs a million additions and removals of unique keys, with 1,000 live at a time. Two replicas synchronize
  /// and collect garbage every 200 changes. Returns the peak ratio of the state's size to that of a fresh state
  /// with only the live keys.
  private func churn<State: CRDT>(_ change: (inout State, UInt64, _ adds: Bool, HybridTimestamp) -> State) -> Double
  {
    let live: UInt64 = 1_000
    var replicas = [a, b].map { Replicator<State>($0, members: [a.node, b.node]) }
    var fresh = 0
    var largest = 0
    for key in 0..<500_000 + live / 2 {
      replicas[0].change(at: .zero) { change(&$0, key, true, $1) }
      if key >= live { replicas[0].change(at: .zero) { change(&$0, key - live, false, $1) } }
      guard key % 100 == 99 else { continue }
      if key + 1 == live { fresh = replicas[0].snapshot.wireSize }
      largest = max(largest, replicas[0].snapshot.wireSize)
      var message: SyncMessage? = replicas[0].message(for: b.node)
      while let next = message { message = replicas[next.sender == a ? 1 : 0].receive(next).reply }
      replicas[0].collect(at: .zero)
    }
    return Double(largest) / Double(fresh)
  }

  private func text(_ row: String, options: BenchCommand) throws -> Benchmark {
    guard let path = options.editingTrace else { throw ReferenceError(message: "\(row) needs --editing-trace") }
    let trace = try EditingTrace(path)
    let library = row.hasSuffix("loro") ? "loro" : "yjs"
    let isTime = row.contains("time")
    var own: [Double] = []
    var others: [Double] = []
    for _ in 0..<(isTime ? options.runs : 1) {
      var text = Text()
      let cost = ProcessClock.nanoseconds { text = trace.replay(by: a) }
      guard text.description == trace.endContent, try Text(bytes: text.bytes) == text else {
        throw ReferenceError(message: "\(row): the replayed text differs from the trace's final text")
      }
      // Loro compresses its snapshots, and Yjs does not.
      let size = library == "loro" ? Frame.wrap(text.bytes, as: "SYNC", level: 6).count : text.wireSize
      own.append(isTime ? cost / 1e6 : Double(size) / 1e3)
      let result = try ReferenceProgram.python("editing_trace.py", [library, path])
      others.append(isTime ? result[0] * 1e3 : result[1] / 1e3)
    }
    return Benchmark(name: row, value: median(own), unit: isTime ? "CPU ms" : "kB", reference: median(others))
  }
}

/// A sequential trace in the format of josephg/editing-traces.
private struct EditingTrace: Decodable {
  struct Transaction: Decodable { let patches: [Edit] }

  struct Edit: Decodable {
    let index: Int, removed: Int, inserted: String

    init(from decoder: any Decoder) throws {
      var values = try decoder.unkeyedContainer()
      index = try values.decode(Int.self)
      removed = try values.decode(Int.self)
      inserted = try values.decode(String.self)
    }
  }

  let endContent: String
  let txns: [Transaction]

  init(_ path: String) throws {
    do {
      let bytes = Array(try Data(contentsOf: URL(fileURLWithPath: path)))
      self = try JSONDecoder().decode(Self.self, from: Data(Gzip.decompressed(bytes) ?? bytes))
    } catch { throw ReferenceError(message: "\(path) cannot be read as a sequential editing trace") }
  }

  /// Applies the trace's edits to an empty text. Stops at the first edit that is out of bounds.
  func replay(by replica: ReplicaID) -> Text {
    var text = Text()
    for transaction in txns {
      for edit in transaction.patches {
        guard (0...text.count).contains(edit.index), (0...text.count - edit.index).contains(edit.removed) else {
          return text
        }
        if edit.removed > 0 { text.remove(edit.index..<edit.index + edit.removed) }
        text.insert(edit.inserted, at: edit.index, by: replica)
      }
    }
    return text
  }
}
