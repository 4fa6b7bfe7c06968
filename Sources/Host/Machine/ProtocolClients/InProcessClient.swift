import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses

/// Translates workload operations into the requests of one protocol, for one server.
///
/// A client is a value, because its `ClientSession` runs an operation several times. Only the changes of the last
/// time are kept.
protocol ProtocolClient {
  /// Connects to the session's server. `options` holds the validated client options of the scenario.
  init(_ session: ClientSession, options: [String: String]) throws
  /// Performs an operation and returns its result. Throws `ClientError`.
  mutating func perform(_ request: ClientRequest) throws -> Value
}

/// An operation, as docs/reference/client-protocol.md describes it.
struct ClientRequest {
  let fields: Value

  var workload: String { fields["workload"]?.text ?? "" }
  var function: String { fields["f"]?.text ?? "" }
  var server: String { fields["server"]?.text ?? "" }
  var key: String { fields["key"]?.description ?? "" }
  var value: Value { fields["value"] ?? .null }
  var expected: Value { fields["expected"] ?? .null }
  var traceparent: String? { fields["traceparent"]?.text }
  /// The timeout of a probe, which replaces that of the workload.
  var timeout: Nanoseconds? { fields["probe"]?["timeout_ns"]?.integer.map { Nanoseconds($0) } }
  var reconnects: Bool { fields["probe"]?["reconnect"] == .truth(true) }
}

/// A built-in client that needs neither a process nor a sandbox. It takes the place of a client program: it reads
/// and writes the same JSON lines, and treats errors as `serve` in faultline_client.py does.
final class InProcessClient: HostedProcess {
  private struct Peer {
    let session: ClientSession
    /// Nil until the connection is established.
    var client: (any ProtocolClient)?
  }

  private let kind: any ProtocolClient.Type
  private let setup: ClientSetup
  private let timeout: Nanoseconds
  private unowned let host: MachineHost
  private var identity: UInt64
  /// The servers that the client is connected or connecting to, in the order of first use.
  private var peers: [Peer] = []
  /// The server to which the client connects before its first operation; nil once that attempt has ended.
  private var firstServer: String?
  private var current: (request: ClientRequest, deadline: Instant)?
  /// Whether the current operation is a probe that has yet to close the connections.
  private var mustReconnect = false
  /// Why the last operation did not succeed. Its JSON line has only the description.
  private(set) var lastError: FailureReason?

  init(
    _ kind: any ProtocolClient.Type, _ setup: ClientSetup, timeout: Nanoseconds, firstServer: String, seed: UInt64,
    on host: MachineHost
  ) {
    self.kind = kind
    self.setup = setup
    self.timeout = timeout
    self.firstServer = firstServer
    self.host = host
    identity = seed
  }

  deinit { disconnectAll() }

  /// The time at which `takeLines` must be called even if no packet arrives.
  var deadline: Instant { peers.reduce(.never) { min($0, $1.session.deadline) } }

  var end: ProcessEnd? { nil }
  var rejectedCall: RejectedCall? { nil }
  func takeCrashes() -> [ProcessCrash] { [] }
  func takeErrors() -> [String] { [] }

  func write(_ line: [UInt8]) {
    guard current == nil, let fields = Value(line: String(decoding: line, as: UTF8.self)) else {
      preconditionFailure("a client gets one operation at a time, as a JSON object")
    }
    let request = ClientRequest(fields: fields)
    current = (request, host.clock + (request.timeout ?? timeout))
    mustReconnect = request.reconnects
    lastError = nil
  }

  /// Continues the current operation, and returns its outcome if it has ended.
  func takeLines() -> [[UInt8]] {
    guard let outcome = advance() ?? expire() else { return [] }
    current = nil
    return [Array(Value.map(outcome).json.utf8)]
  }

  private func advance() -> [String: Value]? {
    if exchange(&mustReconnect, with: false) { disconnectAll() }
    if let server = firstServer {
      guard let result = run(nil, on: server) else { return nil }
      if case .failure = result { disconnectAll() }
      firstServer = nil
    }
    guard let request = current?.request, let result = run(request, on: request.server) else { return nil }
    func disconnecting(_ type: Value, _ error: FailureReason) -> [String: Value] {
      peers.removeAll { $0.session.server == request.server }
      return outcome(type, error)
    }
    switch result {
    case .success(let value): return ["type": "ok", "value": value]
    case .failure(ClientError.conflict(let reason)):
      return outcome("fail", FailureReason("conflict: \(reason)", reason.clues))
    case .failure(ClientError.failed(let reason)): return disconnecting("fail", reason)
    case .failure(ClientError.unknown(let reason)): return disconnecting("info", reason)
    case .failure(ClientError.malformed(let reason)): return disconnecting("malformed", FailureReason(reason, []))
    case .failure(let error): preconditionFailure("a protocol client threw \(error)")
    }
  }

  private func expire() -> [String: Value]? {
    guard let current, current.deadline <= host.clock else { return nil }
    disconnectAll()
    return outcome("info", .timeout)
  }

  private func outcome(_ type: Value, _ error: FailureReason) -> [String: Value] {
    lastError = error
    return ["type": type, "error": .text(error.description)]
  }

  /// Connects to a server if necessary, and performs the request if there is one. Returns nil while that is pending.
  private func run(_ request: ClientRequest?, on server: String) -> Result<Value, any Error>? {
    let index = peers.firstIndex { $0.session.server == server } ?? addPeer(server)
    let session = peers[index].session
    var client = peers[index].client
    let result = session.run { () -> Value in
      if client == nil {
        client = try ClientError.failing { try kind.init(session, options: setup.client.options) }
      }
      guard let request else { return .null }
      return try client?.perform(request) ?? .null
    }
    if result != nil { peers[index].client = client }
    return result
  }

  private func addPeer(_ server: String) -> Int {
    identity = avalanche(identity &+ 1)
    let session = ClientSession(server: server, identity: identity, host.network) { [unowned host, setup] name in
      let owners = setup.hosts.filter { $0.name == name }.compactMap { host.cluster.owner(of: $0.ip) }
      return setup.usesNameServer ? host.lookUp(owners) : .found(owners.map(host.cluster.ip(of:)), after: .zero)
    }
    peers.append(Peer(session: session))
    return peers.count - 1
  }

  private func disconnectAll() {
    firstServer = nil
    // A session closes its sockets when it is released. The order affects the digest.
    while !peers.isEmpty { peers.removeLast() }
  }
}

/// Parses a stored value, which is an integer in every workload.
func parseInteger(_ text: String) throws -> Int64 {
  guard let number = Int64(text[...].trimmingWhitespace) else {
    throw ClientError.malformed("found '\(text.prefix(100))'; expected an integer")
  }
  return number
}

/// Parses a stored value. A missing value is null.
func parseValue(_ text: String?) throws -> Value { try text.map { .integer(try parseInteger($0)) } ?? .null }

/// Shortens a server's error message to one line for the history.
func errorSummary(_ text: String) -> String {
  String(text.prefix(1_000).split(whereSeparator: \.isWhitespace).joined(separator: " ").prefix(200))
}
