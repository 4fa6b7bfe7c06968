import FaultlineEngine
import FaultlineHistories
import FaultlineOutcomes
import FaultlinePrimitives
import Foundation

/// A run loaded from its files, plus its event trace if it could be replayed. Reports are rendered from this
/// record. Missing or corrupt parts are listed in `omissions`.
package struct RunRecord: Sendable {
  /// A client's operation.
  package struct Operation: Hashable, Sendable {
    package enum Outcome: UInt8, Sendable {
      case ok, fail, info
      /// The operation had no response when the run ended.
      case open
    }

    package var number: UInt64
    package var process: String
    /// The operation and its arguments, such as `put key k3, value 12`.
    package var text: String
    /// The result, such as `value 12`, or the failure reason. Empty if there is neither.
    package var response = ""
    /// The invocation time, in nanoseconds of virtual time.
    package var call: Int64
    package var end: Int64?
    package var outcome = Outcome.open
  }

  /// The explanation of a linearizability violation, decoded from `linearizability.json`.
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

    fileprivate mutating func clampTimes() {
      func bound(_ line: inout Line) {
        line.call_ns = RunRecord.moment(line.call_ns)
        line.end_ns = line.end_ns.map(RunRecord.moment)
      }
      bound(&operation)
      for position in order.indices { bound(&order[position]) }
      for position in around.indices { bound(&around[position]) }
    }
  }

  /// An occurrence of a fault.
  package struct FaultInterval: Hashable, Sendable {
    /// The index of the fault in `faults`.
    package let fault: Int
    /// A description of the fault action. Falls back to the fault's name if `ledger.json` has no description.
    package let action: String
    /// The affected hosts, as indices into `processes`.
    package let hosts: [Int]
    package let from: Int64
    /// The end time in nanoseconds, or nil if the fault lasted until the end of the run.
    package let until: Int64?
  }

  package var summary: RunSummary
  package var faults: [FaultRecord] = []
  /// All fault occurrences, ordered by fault index.
  package private(set) var faultIntervals: [FaultInterval] = []
  package var operations: [Operation] = []
  package var explanation: Explanation?
  /// The evidence for a workload or transaction anomaly, if any.
  package var proof: Proof?
  /// The text of the scenario as it was run; empty if the file is missing.
  package var scenario = ""
  /// The YAML of the minimized scenario written by `faultline shrink`, or nil if the run was not shrunk.
  package var smallest: String?
  package var trace: EventTrace?
  /// The alerts that fired, or nil if no alerting rules were evaluated on the run.
  package var alerts: [FiringAlert]?
  package var output = ProcessOutput()
  /// The names of all processes: nodes first, then clients.
  package var processes: [String] = []
  /// Messages that tell the reader which parts of the report cannot be shown, one message per part.
  package private(set) var omissions: [String] = []

  /// The name of the file that `shrink` writes into the directory of a run.
  package static let smallestName = "smallest.yaml"

  /// Reads a file from the directory of a run, or returns the reason why it cannot be read.
  package typealias Files = (_ name: String) -> Result<[UInt8], Unreadable>

  package struct Unreadable: Error {
    package let reason: String

    package init(_ reason: String) { self.reason = reason }
  }

  /// Clamps a timestamp read from a file to the valid range of zero to ten years.
  package static func moment(_ ns: Int64) -> Int64 { min(max(0, ns), 315_576_000_000_000_000) }

  /// Loads a run from its files.
  ///
  /// - Parameter trace: the trace of the replayed run, or the reason why the replay failed.
  /// - Throws: `Unreadable` if the summary cannot be read. All other files are optional.
  package init(files: Files, trace: Result<EventTrace, Unreadable>) throws(Unreadable) {
    summary = try RunSummary(json: files("summary.json").get())
    if case .success(let trace) = trace {
      self.trace = trace
      processes = trace.processes
    }
    if case .failure(let error) = trace {
      omissions.append("The run could not be replayed, so messages and states are not shown: \(error.reason).")
    }
    if let bytes = take("scenario.yaml", files) { scenario = String(decoding: bytes, as: UTF8.self) }
    if let bytes = take("history.jsonl", files) {
      let (operations, damage) = Self.operations(bytes)
      self.operations = operations
      if let damage { omissions.append("history.jsonl: \(damage); only earlier operations are shown.") }
    }
    var ledger: Ledger?
    if let bytes = take("ledger.json", files) {
      do throws(Unreadable) {
        ledger = try Ledger(json: bytes)
      } catch {
        omissions.append("ledger.json: \(error.reason).")
      }
    }
    if self.trace == nil { processes = Self.processes(ledger?.hosts ?? [], operations, summary) }
    faults = ledger?.faults(hosts: processes) ?? []
    faultIntervals = zip(faults.indices, ledger?.descriptions ?? []).flatMap { position, descriptions in
      zip(faults[position].occurrences, descriptions).map { occurrence, description in
        FaultInterval(
          fault: position, action: description ?? faults[position].name, hosts: occurrence.hosts.map(\.index),
          from: occurrence.from.nanoseconds, until: occurrence.until?.nanoseconds)
      }
    }
    if case .success(let bytes) = files("linearizability.json") {
      explanation = try? JSONDecoder().decode(Explanation.self, from: Data(bytes))
      explanation?.clampTimes()
      if explanation == nil { omissions.append("linearizability.json is damaged: no explanation is shown.") }
    }
    if case .success(let bytes) = files("anomaly.json") {
      proof = try? JSONDecoder().decode(Proof.self, from: Data(bytes))
      if let positions = proof?.operations.indices,
        proof?.edges.allSatisfy({ positions ~= $0.from && positions ~= $0.to }) != true
      {
        proof = nil
      }
      if proof == nil { omissions.append("anomaly.json is damaged: no explanation is shown.") }
    }
    if case .success(let bytes) = files(Self.smallestName) { smallest = String(decoding: bytes, as: UTF8.self) }
    if case .success(let bytes) = files(OutputLog.name) { output = OutputLog.read(bytes, processes: processes) }
    if case .success(let bytes) = files(FiringAlert.file) {
      alerts = try? JSONDecoder().decode([FiringAlert].self, from: Data(bytes))
      if alerts == nil { omissions.append("\(FiringAlert.file) is damaged: no alert is shown.") }
    }
    summary.faults = faults.isEmpty ? summary.faults : faults
  }

  private mutating func take(_ name: String, _ files: Files) -> [UInt8]? {
    do throws(Unreadable) {
      return try files(name).get()
    } catch {
      omissions.append("\(name): \(error.reason).")
      return nil
    }
  }

  /// Returns the process names in natural order (`n2` before `n10`), nodes before clients.
  private static func processes(_ hosts: [String], _ operations: [Operation], _ summary: RunSummary) -> [String] {
    let members = summary.group?.memberships.flatMap { $0.voters + $0.learners } ?? []
    let nodes = Set(hosts + members).union(summary.violations.compactMap(\.node)).union(
      summary.incidents.map(\.node))
    let clients = Set(operations.map(\.process)).subtracting(nodes)
    func sorted(_ names: Set<String>) -> [String] {
      names.sorted { ($0.utf8.count, $0) < ($1.utf8.count, $1) }
    }
    return sorted(nodes) + sorted(clients)
  }

  // MARK: History

  /// Parses a history. Returns the operations in invocation order, and describes the first malformed line, if any.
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
            number: operation, process: process, text: fields.isEmpty ? name : "\(name) \(fields)", call: time))
      } else if let position = open.removeValue(forKey: operation) {
        operations[position].end = time
        operations[position].response = fields
        operations[position].outcome = type == "ok" ? .ok : type == "fail" ? .fail : .info
      }
    }
    return (operations, nil)
  }

  /// Formats an event's arguments or results in the order in which they appear in the line.
  private static func fields(of line: ArraySlice<UInt8>, _ object: [String: Any]) -> String {
    let names = object.keys.filter { !HistoryLines.reserved.contains($0) }
    guard !names.isEmpty else { return "" }
    let placed = names.map { name in (name, offset(of: "\"\(name)\":", in: line)) }
    return placed.sorted { ($0.1, $0.0) < ($1.1, $1.0) }.map { name, _ in
      object[name] is NSNull ? "\(name) nothing" : "\(name) \(object[name]!)"
    }.joined(separator: ", ")
  }

  /// Returns the byte offset of the first occurrence of `key` in `line`, or the line's length if it is not found.
  private static func offset(of key: String, in line: ArraySlice<UInt8>) -> Int {
    Data(line).range(of: Data(key.utf8))?.lowerBound ?? line.count
  }
}
