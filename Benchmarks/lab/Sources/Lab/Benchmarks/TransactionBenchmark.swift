import FaultlineConsistency
import FaultlineHistories
import FaultlinePrimitives

/// Measures the cost of parsing and checking a list-append history in Jepsen's format, like one that Elle generates
/// for a strictly serializable database with ten clients.
struct TransactionBenchmark: BenchmarkGroup {
  let name = "transactions"
  let rows = ["transactions/1m", "transactions/long-lists"]
  let longRows = ["transactions/10m"]

  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    let count = row == "transactions/10m" ? 10_000_000 : 1_000_000
    let text = Self.history(count, writesPerKey: row == "transactions/long-lists" ? 256 : 32)
    var costs: [Double] = []
    for _ in 0..<min(3, options.runs) {
      var isolation: Isolation?
      let cost = ProcessClock.nanoseconds {
        isolation = text.withUnsafeBufferPointer { try? Isolation(Transactions(HistoryReader($0, file: row))) }
      }
      guard isolation?.anomalies.isEmpty == true else {
        throw ReferenceError(
          message: "\(row): the history is strictly serializable, but the checker did not confirm it")
      }
      costs.append(cost / 1e9)
    }
    printDiagnostic("\(row): \(text.count >> 20) MiB of text")
    return Benchmark(name: row, value: median(costs), unit: "CPU s")
  }

  private static func history(_ count: Int, writesPerKey: Int) -> [UInt8] {
    var state: UInt64 = 0
    func draw(_ bound: Int) -> Int {
      state += 1
      return Int(avalanche(state) % UInt64(bound))
    }
    var keys = Array(0..<10)
    var writes = keys.map { _ in 0 }
    var lists = keys.map { _ in "" }
    var open = [[(key: Int, element: Int?)]?](repeating: nil, count: 10)
    var text: [UInt8] = []
    for index in 0..<2 * count {
      let process = draw(open.count)
      let type = open[process] == nil ? "invoke" : "ok"
      let steps =
        open[process]
        ?? (0...draw(4)).map { _ in
          let slot = 63 - (draw(1_023) + 1).leadingZeroBitCount
          let key = keys[slot]
          guard draw(2) == 0 else { return (key, nil) }
          writes[key] += 1
          if writes[key] == writesPerKey {
            keys[slot] = writes.count
            writes.append(0)
            lists.append("")
          }
          return (key, writes[key])
        }
      open[process] = type == "ok" ? nil : steps
      let value = steps.map { key, element in
        guard let element else { return "[:r \(key) \(type == "ok" ? "[\(lists[key].dropFirst())]" : "nil")]" }
        if type == "ok" { lists[key] += " \(element)" }
        return "[:append \(key) \(element)]"
      }
      text += "{:type :\(type), :f :txn, :value [\(value.joined(separator: " "))], ".utf8
      text += ":process \(process), :time \(index * 50_000), :index \(index)}\n".utf8
    }
    return text
  }
}
