import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineSystem
import FaultlineWorkloads

/// A client that is one program. It chooses its operations, and reports them as JSON lines with the fields of Jepsen's
/// histories:
///
///     {"type": "invoke", "f": "write", "key": "x", "value": 3, "server": "n1", "process": 0}
///     {"type": "ok", "process": 0}
///
/// Each line takes effect at the virtual time at which it is written.
final class ReportingClient: HostRole {
  private struct Unexpected: Error { let expected: String }

  private static let functions: [String: Function] = [
    "read": .get, "write": .put, "cas": .cas, "delete": .delete, "append": .append, "txn": .listTransaction,
  ]

  private let settings: ClientSetup
  private let stop: Instant
  private var process: (any HostedProcess)?
  private(set) var deadline: Instant
  /// The operations without an outcome, by the client's own name for the thread that waits for each.
  private var open: [Value?: (request: RequestID, function: Function)] = [:]

  var program: ServerSettings.Program? { settings.program }

  init(_ settings: ClientSetup, _ workload: Scenario.WorkloadPlan) {
    self.settings = settings
    stop = workload.stop
    deadline = workload.start
  }

  func advance(on host: MachineHost) throws {
    guard host.clock < stop else {
      process = nil
      deadline = .never
      return
    }
    if deadline <= host.clock {
      deadline = stop
      process = try settings.client.command.map {
        try settings.program.launch($0, number: 0, mergesOutput: false, on: host)
      }
    }
    guard let process else { return }
    try host.readClient(process) { line, json in
      do throws(Unexpected) { try take(json, on: host) } catch {
        throw ProcessFailure(
          violating: "history-is-valid", "wrote '\(line.prefix(200))'; expected \(error.expected)")
      }
    }
    guard let end = process.end, end != .exited(0) else { return }
    throw host.failure(after: end, of: process)
  }

  private func take(_ json: Value?, on host: MachineHost) throws(Unexpected) {
    guard let json, let type = json["type"]?.text else {
      throw Unexpected(expected: "a JSON object with a `type`")
    }
    let thread = json["process"]
    guard type != "invoke" else {
      guard open[thread] == nil else {
        throw Unexpected(expected: "the outcome of the last operation first, or another `process`")
      }
      let operation = try Self.operation(json)
      open[thread] = (host.begin(operation), operation.function)
      return
    }
    guard let kind = OutcomeKind(rawValue: type) else {
      throw Unexpected(expected: "the type invoke, ok, fail or info")
    }
    guard let (request, function) = open.removeValue(forKey: thread) else {
      throw Unexpected(expected: "a line of the type invoke before it")
    }
    let hasResult = kind == .ok && (function == .get || function == .listTransaction)
    guard !hasResult || json["value"] != nil else {
      throw Unexpected(expected: "the `value` that was read, or null")
    }
    let outcome = Outcome(
      kind, value: hasResult ? json["value"].map(Self.value) : nil,
      error: kind == .ok ? nil : json["error"]?.description)
    host.effects.append(.reply(request, host.secrets.masked(outcome)))
  }

  /// A list to which nothing was appended is an absent key.
  private static func value(_ json: Value) -> Value { json == .list([]) ? .null : json }

  private static func operation(_ json: Value) throws(Unexpected) -> Operation {
    guard let function = json["f"]?.text.flatMap({ functions[$0] }) else {
      throw Unexpected(expected: "read, write, cas, delete, append or txn in `f`")
    }
    var operation = Operation(function, key: function == .listTransaction ? nil : json["key"] ?? .null)
    operation.server = json["server"]?.description
    operation.thread = json["process"]
    if function == .cas {
      guard let pair = json["value"]?.list, pair.count == 2 else {
        throw Unexpected(expected: "the old and the new value in `value`: [1, 2]")
      }
      operation.expected = value(pair[0])
      operation.value = value(pair[1])
    } else if function != .get, function != .delete {
      guard let written = json["value"] else { throw Unexpected(expected: "a `value`") }
      operation.value = value(written)
    }
    return operation
  }
}
