import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSockets

/// The reason why an operation of an in-process client has no result.
enum ClientError: Error {
  /// The operation waits for the network or for a time. See `ClientSession`.
  case pending
  /// The operation did not take effect, and never will.
  case failed(FailureReason)
  /// The server rejected the operation in favor of another one. The connection is still usable.
  case conflict(FailureReason)
  /// The operation may have taken effect.
  case unknown(FailureReason)
  /// The server responded with an error. The connection is still usable, and a client library would keep it.
  case errorResponse(FailureReason, mayHaveEffect: Bool)
  /// The server reported success, but its response cannot be parsed.
  case malformed(String)

  static let lockIsTaken = conflict(.init("the lock is taken", code: "lock-is-taken"))
  static let leaseExpired = failed(.init("the lease has expired", code: "lease-expired"))

  /// Runs `body`, which cannot change the server's data, so that any error in it is a definite failure.
  static func failing<Result>(_ body: () throws -> Result) throws -> Result {
    do {
      return try body()
    } catch ClientError.unknown(let reason), ClientError.errorResponse(let reason, _) {
      throw ClientError.failed(reason)
    }
  }
}

/// The connections of an in-process client to one server, with calls that appear to block.
///
/// A step of the simulation cannot block, so a call that has to wait throws `ClientError.pending`. The operation is
/// run again from its beginning when the host next wakes. The session records the result of each completed call, and
/// returns that result again without repeating the call. An operation must therefore depend on nothing else.
final class ClientSession {
  typealias Connection = Int

  private static let nameNotFound = FailureReason("name not found", code: "name-not-found")
  private static let connectionClosed = FailureReason(
    "the server has closed the connection", code: "connection-closed")

  /// The name of the node that the session belongs to.
  let server: String
  /// The validated client options of the scenario.
  package let options: [String: String]
  /// A random number that no other session has.
  let identity: UInt64
  /// The operation that is running, or that ran last.
  var request = ClientRequest()
  /// The time at which a pending operation can continue even without a packet.
  private(set) var deadline = Instant.never

  private let network: MachineNetwork
  private let resolve: (String) -> NameLookup
  private var sockets: [Connection: BufferedSocket] = [:]
  private var results: [Result<Any, any Error>] = []
  private var position = 0

  init(
    server: String, options: [String: String], identity: UInt64, _ network: MachineNetwork,
    resolve: @escaping (String) -> NameLookup
  ) {
    self.server = server
    self.options = options
    self.identity = identity
    self.network = network
    self.resolve = resolve
  }

  deinit { for socket in sockets.keys.sorted() { network.stack.close(socket) } }

  /// Runs an operation, or continues the pending one. Returns nil while it is pending.
  func run<Output>(_ operation: () throws -> Output) -> Result<Output, any Error>? {
    position = 0
    deadline = .never
    let result = Result(catching: operation)
    if case .failure(ClientError.pending) = result { return nil }
    results = []
    return result
  }

  /// Performs a call once for each operation. `attempt` returns nil if it has to wait.
  func call<Output>(_ attempt: () throws -> Output?) throws -> Output {
    if position == results.count {
      let attempted = Result(catching: attempt)
      if case .success(nil) = attempted { throw ClientError.pending }
      results.append(attempted.map { $0! })
    }
    defer { position += 1 }
    guard let output = try results[position].get() as? Output else {
      preconditionFailure("an operation must make the same calls each time that it runs")
    }
    return output
  }

  // MARK: Calls

  /// Opens a connection to a host name or an IPv4 address.
  func connect(to host: String, port: UInt16) throws -> Connection {
    let address = SocketAddress(ip: try address(of: host), port: port)
    let socket: Connection = try call {
      let socket = network.stack.open(isStream: true)
      sockets[socket] = BufferedSocket(socket)
      return socket
    }
    return try call { () -> Connection? in
      do throws(SocketError) {
        try network.stack.connect(socket, to: address)
        return socket
      } catch {
        guard error != .inProgress, error != .alreadyInProgress else { return nil }
        throw ClientError.unknown(Self.describe(error))
      }
    }
  }

  /// Whether a host is an IPv4 address, or has a name that the client knows.
  func canResolve(_ host: String) throws -> Bool {
    guard SocketAddress.parseIP(host) == nil else { return true }
    switch try call({ resolve(host) }) as NameLookup {
    case .found(let addresses, _): return !addresses.isEmpty
    case .notFound: return false
    case .serverFailure, .dropped: return true
    }
  }

  private func address(of host: String) throws -> UInt32 {
    if let ip = SocketAddress.parseIP(host) { return ip }
    switch try call({ resolve(host) }) as NameLookup {
    case .found(let addresses, let delay):
      try sleep(for: delay)
      guard let first = addresses.first else { throw ClientError.unknown(Self.nameNotFound) }
      return first
    case .notFound: throw ClientError.unknown(Self.nameNotFound)
    case .serverFailure:
      throw ClientError.unknown(.init("temporary failure in name resolution", code: "lookup-failed"))
    case .dropped: throw ClientError.pending
    }
  }

  func close(_ connection: Connection) throws {
    _ = try call { () -> Bool? in
      sockets[connection] = nil
      network.stack.close(connection)
      return true
    }
  }

  /// Queues bytes, which are sent while the operation waits on the same connection.
  func send(_ bytes: @autoclosure () -> some Sequence<UInt8>, on connection: Connection) throws {
    _ = try call { () -> Bool? in
      sockets[connection]?.write(bytes())
      return true
    }
  }

  /// Waits for one item. See `BufferedSocket.take` for `parse`.
  func receive<Item>(on connection: Connection, _ parse: (inout BufferedSocket.Input, Bool) throws -> Item?) throws
    -> Item
  {
    try receive(on: connection) { (socket: inout BufferedSocket) in try socket.take(parse) }
  }

  func receiveMessage(on connection: Connection) throws -> HTTPMessage {
    try receive(on: connection) { (socket: inout BufferedSocket) in socket.takeMessage() }
  }

  private func receive<Item>(on connection: Connection, taking take: (inout BufferedSocket) throws -> Item?) throws
    -> Item
  {
    try call { () -> Item? in
      guard var socket = sockets.removeValue(forKey: connection) else {
        preconditionFailure("a closed connection cannot be used")
      }
      defer { sockets[connection] = socket }
      socket.transfer(on: &network.stack)
      if let item = try take(&socket) { return item }
      guard socket.isAtEnd else { return nil }
      try socket.checkLimit()
      throw ClientError.unknown(socket.error.map(Self.describe) ?? Self.connectionClosed)
    }
  }

  /// Waits until a connection has input or is closed. Returns false if `timeout` passes first.
  func waitForInput(on connection: Connection, timeout: Nanoseconds) throws -> Bool {
    try wait(timeout) {
      sockets[connection]?.transfer(on: &network.stack)
      return sockets[connection].map { $0.hasInput || $0.isAtEnd } ?? true
    }
  }

  func sleep(for duration: Nanoseconds) throws { _ = try wait(duration) { false } }

  private func wait(_ timeout: Nanoseconds, until isDone: () -> Bool) throws -> Bool {
    let end: Instant = try call { network.stack.clock + timeout }
    return try call { () -> Bool? in
      if isDone() { return true }
      guard network.stack.clock < end else { return false }
      deadline = end
      return nil
    }
  }

  private static func describe(_ error: SocketError) -> FailureReason {
    switch error {
    case .connectionRefused: .init("connection refused", code: "connection-refused")
    case .connectionReset: .init("connection reset", code: "connection-reset")
    case .hostUnreachable, .networkUnreachable: .init("no route to host", code: "no-route-to-host")
    case .timedOut: .init("connection timed out", code: "connection-timed-out")
    default: .init("socket error \(error.rawValue)", [.kind("socket-error"), .name("\(error.rawValue)")])
    }
  }
}
