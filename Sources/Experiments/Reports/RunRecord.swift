import FaultlineHistories
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineWorld
import Foundation

/// A run as read from its files, with the trace of a repetition if the run could be repeated. Reports are drawn from
/// it. Missing and damaged parts are listed in `lacking`; everything else is available.
package struct RunRecord: Sendable {
  /// A client's operation.
  package struct Operation: Hashable, Sendable {
    package enum Outcome: UInt8, Sendable {
      case ok, fail, info
      /// The operation had no answer when the run ended.
      case open
    }

    package var number: UInt64
    package var process: String
    /// `put key k3, value 12`
    package var text: String
    /// `value 12`, or the reason for the failure; empty if there is neither.
    package var answer = ""
    /// In nanoseconds of virtual time, like `end`.
    package var call: Int64
    package var end: Int64?
    package var outcome = Outcome.open
    /// The key of the operation; empty if it has none.
    package var key: String
  }

  /// Why the history is not linearizable.
  package struct Explanation: Sendable, Decodable {
    package struct Line: Sendable, Decodable {
      package var number: UInt64
      package var process: String
      package var text: String
      package var call_ns: Int64
      package var end_ns: Int64?
    }

    package var key: String
    package var sentence: String
    package var operation: Line
    package var states: [String]
    package var order: [Line]
    package var around: [Line]

    fileprivate mutating func keepTimesInBounds() {
      func bound(_ line: inout Line) {
        line.call_ns = RunRecord.moment(line.call_ns)
        line.end_ns = line.end_ns.map(RunRecord.moment)
      }
      bound(&operation)
      for place in order.indices { bound(&order[place]) }
      for place in around.indices { bound(&around[place]) }
    }
  }

  /// An occurrence of a fault.
  package struct Strike: Hashable, Sendable {
    /// The index of the fault in `faults`.
    package let fault: Int
    /// What it did, or the name of the fault if `ledger.json` does not say.
    package let words: String
    /// The hosts that it affected, as indices into `processes`.
    package let hosts: [Int]
    package let from: Int64
    /// nil if it lasted until the end of the run.
    package let until: Int64?
  }

  package var summary: RunSummary
  package var faults: [FaultRecord] = []
  /// In the order of the faults.
  package private(set) var strikes: [Strike] = []
  package var operations: [Operation] = []
  package var explanation: Explanation?
  /// What shows an anomaly of the workload or of its transactions.
  package var proof: Proof?
  /// The text of the scenario as it was run; empty if the file is missing.
  package var scenario = ""
  /// The smallest scenario that fails in the same way, as `shrink` writes it; nil if there is none.
  package var smallest: String?
  package var trace: EventTrace?
  /// The alerts that fired, if rules were rehearsed on the run.
  package var alerts: [FiringAlert]?
  package var output = ProcessOutput()
  /// The names of the nodes, followed by those of the clients.
  package var processes: [String] = []
  /// What cannot be shown, with one sentence for each part.
  package private(set) var lacking: [String] = []

  /// The name of the file that `shrink` writes into the directory of a run.
  package static let smallestName = "smallest.yaml"

  /// Reads a file from the directory of a run, or returns the reason why it cannot be read.
  package typealias Files = (_ name: String) -> Result<[UInt8], Unreadable>

  package struct Unreadable: Error {
    package let reason: String

    package init(_ reason: String) { self.reason = reason }
  }

  /// Limits a time from a file to the possible range of a run, from zero to ten years.
  package static func moment(_ ns: Int64) -> Int64 { min(max(0, ns), 315_576_000_000_000_000) }

  /// - Parameter trace: the trace of the repeated run, or the reason why the run could not be repeated.
  /// - Throws: `Unreadable` if the summary cannot be read. Without it nothing can be shown.
  package init(files: Files, trace: Result<EventTrace, Unreadable>) throws(Unreadable) {
    summary = try RunSummary(json: files("summary.json").get())
    if case .success(let trace) = trace { (self.trace, processes) = (trace, trace.processes) }
    if case .failure(let error) = trace {
      lacking.append("The run could not be repeated, so that no message and no state is shown: \(error.reason).")
    }
    if let bytes = take("scenario.yaml", files) { scenario = String(decoding: bytes, as: UTF8.self) }
    if let bytes = take("history.jsonl", files) {
      let (operations, damage) = Self.operations(bytes)
      self.operations = operations
      if let damage { lacking.append("history.jsonl: \(damage); operations up to there are shown.") }
    }
    var ledger: Ledger?
    if let bytes = take("ledger.json", files) {
      do throws(Unreadable) {
        ledger = try Ledger(json: bytes)
      } catch {
        lacking.append("ledger.json: \(error.reason).")
      }
    }
    if self.trace == nil { processes = Self.processes(ledger?.hosts ?? [], operations, summary) }
    faults = ledger?.faults(hosts: processes) ?? []
    strikes = zip(faults.indices, ledger?.words ?? []).flatMap { place, words in
      zip(faults[place].occurrences, words).map { occurrence, words in
        Strike(
          fault: place, words: words ?? faults[place].name, hosts: occurrence.hosts.map(\.index),
          from: occurrence.from.nanoseconds, until: occurrence.until?.nanoseconds)
      }
    }
    if case .success(let bytes) = files("linearizability.json") {
      explanation = try? JSONDecoder().decode(Explanation.self, from: Data(bytes))
      explanation?.keepTimesInBounds()
      if explanation == nil { lacking.append("linearizability.json is damaged: no explanation of it is shown.") }
    }
    if case .success(let bytes) = files("anomaly.json") {
      proof = try? JSONDecoder().decode(Proof.self, from: Data(bytes))
      if let places = proof?.operations.indices,
        proof?.edges.allSatisfy({ places ~= $0.from && places ~= $0.to }) != true
      {
        proof = nil
      }
      if proof == nil { lacking.append("anomaly.json is damaged: no explanation of it is shown.") }
    }
    if case .success(let bytes) = files(Self.smallestName) { smallest = String(decoding: bytes, as: UTF8.self) }
    if case .success(let bytes) = files(OutputLog.name) { output = OutputLog.read(bytes, processes: processes) }
    if case .success(let bytes) = files(FiringAlert.file) {
      alerts = try? JSONDecoder().decode([FiringAlert].self, from: Data(bytes))
      if alerts == nil { lacking.append("\(FiringAlert.file) is damaged: no alert is shown.") }
    }
    summary.faults = faults.isEmpty ? summary.faults : faults
  }

  private mutating func take(_ name: String, _ files: Files) -> [UInt8]? {
    do throws(Unreadable) {
      return try files(name).get()
    } catch {
      lacking.append("\(name): \(error.reason).")
      return nil
    }
  }

  /// The names in natural order (`n2` before `n10`), nodes before clients.
  private static func processes(_ hosts: [String], _ operations: [Operation], _ summary: RunSummary) -> [String] {
    let nodes = Set(hosts).union(summary.violations.compactMap(\.node)).union(summary.incidents.map(\.node))
    let clients = Set(operations.map(\.process)).subtracting(nodes)
    func sorted(_ names: Set<String>) -> [String] {
      names.sorted { ($0.utf8.count, $0) < ($1.utf8.count, $1) }
    }
    return sorted(nodes) + sorted(clients)
  }

  // MARK: History

  /// - Returns: the operations that could be read, in the order of their calls, and a description of the first damaged
  ///   line, if there is one.
  private static func operations(_ bytes: [UInt8]) -> ([Operation], damage: String?) {
    var operations: [Operation] = []
    var open: [UInt64: Int] = [:]
    for (number, line) in bytes.split(separator: UInt8(ascii: "\n")).enumerated() {
      guard let object = try? JSONSerialization.jsonObject(with: Data(line)) as? [String: Any],
        let time = (object["time_ns"] as? NSNumber).map({ Self.moment($0.int64Value) }),
        let type = object["type"] as? String,
        let operation = (object["operation"] as? NSNumber)?.uint64Value,
        let process = object["process"] as? String, let name = object["op"] as? String
      else { return (operations, "line \(number + 1) is damaged") }
      let fields = fields(of: line, object)
      if type == "invoke" {
        open[operation] = operations.count
        operations.append(
          Operation(
            number: operation, process: process, text: fields.isEmpty ? name : "\(name) \(fields)", call: time,
            key: object["key"].map { "\($0)" } ?? ""))
      } else if let place = open.removeValue(forKey: operation) {
        operations[place].end = time
        operations[place].answer = fields
        operations[place].outcome = type == "ok" ? .ok : type == "fail" ? .fail : .info
      }
    }
    return (operations, nil)
  }

  /// The arguments or results, in the order in which they stand in the line.
  private static func fields(of line: ArraySlice<UInt8>, _ object: [String: Any]) -> String {
    let names = object.keys.filter { !HistoryLines.reserved.contains($0) }
    guard !names.isEmpty else { return "" }
    let placed = names.map { name in (name, place(of: "\"\(name)\":", in: line)) }
    return placed.sorted { ($0.1, $0.0) < ($1.1, $1.0) }.map { name, _ in
      object[name] is NSNull ? "\(name) nothing" : "\(name) \(object[name]!)"
    }.joined(separator: ", ")
  }

  /// The offset of the first occurrence of a key in a line; the line's length if there is none.
  private static func place(of key: String, in line: ArraySlice<UInt8>) -> Int {
    let key = Array(key.utf8)
    return line.withUnsafeBufferPointer { line in
      guard line.count >= key.count else { return line.count }
      return (0...(line.count - key.count)).first { start in
        key.indices.allSatisfy { line[start + $0] == key[$0] }
      } ?? line.count
    }
  }
}
