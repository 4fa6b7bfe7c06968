import FaultlineNode
import FaultlinePrimitives

/// The built-in client for Redis and Valkey. It never resends a command. Its transactions use WATCH, MULTI and EXEC.
struct RedisClient: OptimisticStore {
  private static let defaultPort: UInt16 = 6379
  private static let defaultSentinelPort: UInt16 = 26379
  private static let defaultLeaseSeconds = 2.0
  private static let lockAttempts = 25
  private static let lockRetryDelay = Nanoseconds.milliseconds(20)
  private static let acquireScript =
    "return redis.call('set', KEYS[1], ARGV[1], 'nx', 'px', ARGV[2]) and redis.call('incr', KEYS[2])"
  private static let extendScript =
    "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('pexpire', KEYS[1], ARGV[2])"
  private static let swapScript =
    "return (redis.call('get', KEYS[1]) or 'absent') == ARGV[1] and redis.call('set', KEYS[1], ARGV[2])"

  private let session: ClientSession
  private let options: [String: String]
  /// The connection to the session's server if that is a sentinel.
  private var sentinel: RedisConnection?
  /// The connection that carries the commands, and the address that the sentinel gave for it.
  private var data: RedisConnection?
  private var primaryAddress = Value.null

  init(_ session: ClientSession, options: [String: String]) throws {
    self.session = session
    self.options = options
    let port = options["port"].flatMap { UInt16($0) }
    if options["sentinel"] == nil {
      try connect(to: session.server, port: port ?? Self.defaultPort)
    } else {
      sentinel = try RedisConnection(session, to: session.server, port: port ?? Self.defaultSentinelPort)
    }
  }

  private var lockOwner: String { String(session.identity, radix: 16) }

  private var leaseMilliseconds: String {
    let seconds = options["lease"].flatMap { Double($0) } ?? Self.defaultLeaseSeconds
    return String(Int64(exactly: (seconds * 1_000).rounded()) ?? .max)
  }

  private mutating func connect(to host: String, port: UInt16) throws {
    if let data { try session.close(data.connection) }
    data = try RedisConnection(session, to: host, port: port)
    guard options["user"] != nil || options["password"] != nil else { return }
    _ = try data?.call(["auth", options["user"], options["password"] ?? ""].compactMap(\.self))
  }

  /// Asks the sentinel for the primary, and connects to it if it has changed.
  private mutating func findPrimary() throws {
    guard let sentinel, let name = options["sentinel"] else { return }
    let address = try sentinel.call(["sentinel", "get-master-addr-by-name", name])
    let parts = address.elements.compactMap(\.text)
    guard parts.count == 2, let port = UInt16(parts[1]) else {
      throw ClientError.failed(.init("the sentinel does not know the primary '\(name)'", code: "unknown-primary"))
    }
    if address != primaryAddress { try connect(to: parts[0], port: port) }
    primaryAddress = address
  }

  mutating func perform(_ request: ClientRequest) throws -> Value {
    try ClientError.failing { try findPrimary() }
    return try performOnStore(request)
  }

  @discardableResult
  private func call(_ words: String...) throws -> Value {
    guard let data else { preconditionFailure("a client connects before its first command") }
    return try data.call(words)
  }

  private static func text(_ reply: Value) -> String? { reply == .null ? nil : reply.description }

  // MARK: Store

  func read(_ key: String, inTransaction: Bool) throws -> (text: String?, version: Value) {
    if inTransaction { try call("watch", key) }
    return (Self.text(try call("get", key)), .null)
  }

  func write(_ key: String, _ text: String) throws { try call("set", key, text) }

  func write(_ texts: [(key: String, text: String)], ifUnchanged versions: [(key: String, version: Value)]) throws
    -> Bool
  {
    try call("multi")
    for (key, text) in texts { try call("set", key, text) }
    return try call("exec") != .null
  }

  func delete(_ key: String) throws { try call("del", key) }

  func compareAndSet(_ key: String, from old: String?, to new: String) throws -> Bool {
    try call("eval", Self.swapScript, "1", key, old ?? "absent", new) != .null
  }

  func append(_ element: Value, to key: String) throws { try call("append", key, ",\(element)") }

  func increment(_ key: String, by amount: Int64) throws -> Int64 {
    try parseInteger(call("incrby", key, String(amount)).description)
  }

  func enqueue(_ element: Value) throws { try call("rpush", "queue", element.description) }

  func dequeue(all: Bool) throws -> [Value] {
    let elements = try all ? call("lpop", "queue", "1000000000").elements : [call("lpop", "queue")]
    return try elements.compactMap(Self.text).map(parseValue)
  }

  // MARK: Locks

  func acquire() throws -> Int64 {
    for _ in 0..<Self.lockAttempts {
      let token = try call("eval", Self.acquireScript, "2", "lock", "token", lockOwner, leaseMilliseconds)
      if let text = Self.text(token) { return try parseInteger(text) }
      try session.sleep(for: Self.lockRetryDelay)
    }
    throw ClientError.lockIsTaken
  }

  func renew() throws {
    let extended = try call("eval", Self.extendScript, "1", "lock", lockOwner, leaseMilliseconds)
    if extended == .null || extended == 0 { throw ClientError.leaseExpired }
  }

  func release() throws { try call("eval", Self.extendScript, "1", "lock", lockOwner, "0") }
}

/// A connection that speaks version 2 of the Redis serialization protocol (RESP).
private struct RedisConnection {
  /// The error codes with which a server rejects a command without executing it.
  private static let rejections = [
    "READONLY", "LOADING", "EXECABORT", "MASTERDOWN", "NOREPLICAS", "MISCONF", "MOVED", "CLUSTERDOWN",
  ]
  /// No reply to a command of the client has more levels of arrays.
  private static let maxDepth = 4
  /// The size of an empty simple string in bytes.
  private static let minReplySize = 3

  private let session: ClientSession
  let connection: ClientSession.Connection

  init(_ session: ClientSession, to host: String, port: UInt16) throws {
    self.session = session
    connection = try session.connect(to: host, port: port)
  }

  /// Sends a command, and returns the reply. An error reply is thrown.
  func call(_ words: [String]) throws -> Value {
    func encoded() -> String { "*\(words.count)\r\n" + words.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined() }
    try session.send(encoded().utf8, on: connection)
    return try session.receive(on: connection) { input, _ in try Self.parse(&input, depth: 0) }
  }

  private static func parse(_ input: inout BufferedSocket.Input, depth: Int) throws -> Value? {
    guard let line = input.takeLine() else { return nil }
    let rest = String(decoding: line.utf8.dropFirst(), as: UTF8.self)
    switch line.unicodeScalars.first {
    case "+": return .text(rest)
    case ":": return .integer(try parseInteger(rest))
    case "-":
      // An error within the reply to EXEC does not undo the transaction's other commands.
      let isRejected = depth == 0 && rejections.contains(where: rest.hasPrefix)
      let reason = FailureReason(quoting: errorSummary(rest))
      throw isRejected ? ClientError.failed(reason) : ClientError.unknown(reason)
    case "$":
      guard case let length = Int(try parseInteger(rest)), length >= 0 else { return .null }
      guard let bytes = input.takeBytes(length), input.takeLine() != nil else { return nil }
      return .text(String(decoding: bytes, as: UTF8.self))
    case "*" where depth < maxDepth:
      guard case let count = try parseInteger(rest), count >= 0 else { return .null }
      // Otherwise, a long reply would be parsed again for each of its packets.
      guard count <= input.count / minReplySize else { return nil }
      var elements: [Value] = []
      while elements.count < count {
        guard let element = try parse(&input, depth: depth + 1) else { return nil }
        elements.append(element)
      }
      return .list(elements)
    default:
      let detail = errorSummary("found '\(line)'; expected a Redis reply")
      throw ClientError.unknown(.init(detail, code: "invalid-reply"))
    }
  }
}
