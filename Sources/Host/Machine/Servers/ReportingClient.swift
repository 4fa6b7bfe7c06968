import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios
import FaultlineSystem
import FaultlineTelemetry
import FaultlineWorkloads

/// A client backed by a program that chooses its own operations and reports them as JSON lines in Jepsen's history
/// format:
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
  /// The time at which the client stops, or `never` if the settle phase stops it.
  private let stopsAt: Instant
  private var isStopped = false
  private var process: (any HostedProcess)?
  private(set) var deadline: Instant
  /// The pending operations, keyed by the thread identifier in the `process` field.
  private var open: [Value?: (request: RequestID, function: Function, since: Instant)] = [:]

  var program: ServerSettings.Program? { settings.program }

  var isRunning: Bool { !isStopped && process?.end == nil }

  /// Creates a client. `stopsEarly` is true if the workload ends before the planned duration.
  init(_ settings: ClientSetup, _ workload: Scenario.WorkloadPlan, stopsEarly: Bool) {
    self.settings = settings
    stopsAt = stopsEarly ? workload.stop : .never
    deadline = workload.start
  }

  /// Requests that the client program be killed during the host's next step.
  func stop() {
    isStopped = true
    deadline = .zero
  }

  func advance(on host: MachineHost) throws {
    if !isStopped { try poll(on: host) }
    guard isStopped || host.clock >= stopsAt else { return }
    deadline = .never
    // Killing the client during an operation would hide a server that never responds.
    guard isStopped || !open.values.contains(where: { $0.since < stopsAt }) else { return }
    isStopped = true
    process = nil
    for request in exchange(&open, with: [:]).values.map(\.request.rawValue).sorted() {
      host.effects.append(.reply(RequestID(request), .unknown(HistoryEvent.runEnded.description)))
    }
  }

  private func poll(on host: MachineHost) throws {
    if deadline <= host.clock, host.clock < stopsAt {
      deadline = stopsAt
      process = try settings.client.command.map {
        try settings.program.launch($0, number: 0, mergesOutput: false, on: host)
      }
    }
    guard let process else { return }
    try host.readClient(process) { line, json in
      do throws(Unexpected) { try take(json, on: host) } catch {
        throw ProcessFailure(
          brokenClient: "wrote '\(line.prefix(200))'; expected \(error.expected)")
      }
    }
    guard let end = process.end, end != .exited(0) else { return }
    throw host.failure(after: end, of: process).attributedToClient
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
      open[thread] = (host.begin(operation), operation.function, host.clock)
      return
    }
    guard let kind = OutcomeKind(rawValue: type) else {
      throw Unexpected(expected: "the type invoke, ok, fail or info")
    }
    guard let (request, function, _) = open.removeValue(forKey: thread) else {
      throw Unexpected(expected: "a preceding line of type invoke")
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

  /// Converts an empty list to null, because a key with an empty list is equivalent to an absent key. Other values
  /// are returned unchanged.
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
