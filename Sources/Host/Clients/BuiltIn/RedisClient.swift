import FaultlineNode
import FaultlinePrimitives
import FaultlineRuntime

/// The built-in client for Redis and Valkey. It resends a command only after MOVED. Its transactions use WATCH, MULTI and
/// EXEC.
struct RedisClient: Store, InProcessClient {
  private struct Moved: Error {
    let reply: ErrorReply
    let host: String
    let port: UInt16
  }

  private static let defaultPort: UInt16 = 6379
  private static let defaultSentinelPort: UInt16 = 26379
  private static let defaultLeaseSeconds = 2.0
  /// The operations that are one command, which leaves no state on the connection and has no partial effect.
  private static let singleCommands = ["get", "put", "delete", "cas"]
  private static let maxRedirects = 3
  private static let lockAttempts = 25
  private static let lockRetryDelay = Nanoseconds.milliseconds(20)
  private static let acquireScript =
    "return redis.call('set', KEYS[1], ARGV[1], 'nx', 'px', ARGV[2]) and redis.call('incr', KEYS[2])"
  private static let extendScript =
    "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('pexpire', KEYS[1], ARGV[2])"
  private static let swapScript =
    "return (redis.call('get', KEYS[1]) or 'absent') == ARGV[1] and redis.call('set', KEYS[1], ARGV[2])"

  let session: ClientSession
  /// The connection to the session's server if that is a sentinel.
  private var sentinel: RedisConnection?
  /// The connection that carries the commands, and the address that the sentinel gave for it.
  private var data: RedisConnection?
  private var primaryAddress = Value.null

  init(_ session: ClientSession) throws {
    self.session = session
    let port = session.options["port"].flatMap { UInt16($0) }
    if session.options["sentinel"] == nil {
      try connect(to: session.server, port: port ?? Self.defaultPort)
    } else {
      sentinel = try RedisConnection(session, to: session.server, port: port ?? Self.defaultSentinelPort)
    }
  }

  private var lockOwner: String { String(session.identity, radix: 16) }

  private var leaseMilliseconds: String {
    let seconds = session.options["lease"].flatMap { Double($0) } ?? Self.defaultLeaseSeconds
    return String(Int64(exactly: (seconds * 1_000).rounded()) ?? .max)
  }

  private mutating func connect(to host: String, port: UInt16) throws {
    if let data { try session.close(data.connection) }
    data = try RedisConnection(session, to: host, port: port)
    try data?.authenticate(user: session.options["user"], password: session.options["password"])
  }

  /// Asks the sentinel for the primary, and connects to it if it has changed.
  private mutating func findPrimary() throws {
    guard let sentinel, let name = session.options["sentinel"] else { return }
    let request = ["sentinel", "get-master-addr-by-name", name]
    var reply = try sentinel.reply(to: request)
    // A sentinel without a password rejects AUTH, so the client waits to be asked.
    if case .failure(let error) = reply, error.text.hasPrefix("NOAUTH") {
      let prefix = session.options["sentinel_password"] == nil ? "" : "sentinel_"
      try sentinel.authenticate(
        user: session.options[prefix + "user"], password: session.options[prefix + "password"])
      reply = try sentinel.reply(to: request)
    }
    let address = try reply.mapError { $0.error(keepingConnection: false) }.get()
    let parts = address.elements.compactMap(\.text)
    guard parts.count == 2, let port = UInt16(parts[1]) else {
      throw ClientError.failed(.init("the sentinel does not know the primary '\(name)'", code: "unknown-primary"))
    }
    if address != primaryAddress { try connect(to: parts[0], port: port) }
    primaryAddress = address
  }

  mutating func perform(_ request: ClientRequest) throws -> Value {
    try ClientError.failing { try findPrimary() }
    var redirects = 0
    while true {
      do { return try performOnStore(request) } catch let moved as Moved {
        guard redirects < Self.maxRedirects else { throw moved.reply.error(keepingConnection: true) }
        try ClientError.failing { try connect(to: moved.host, port: moved.port) }
        redirects += 1
      }
    }
  }

  @discardableResult
  private func call(_ words: String...) throws -> Value {
    guard let data else { preconditionFailure("a client connects before its first command") }
    switch try data.reply(to: words) {
    case .success(let value): return value
    case .failure(let reply):
      let isSingle = Self.singleCommands.contains(session.request.function)
      if isSingle, let (host, port) = reply.target { throw Moved(reply: reply, host: host, port: port) }
      throw reply.error(keepingConnection: isSingle)
    }
  }

  func invoke(_ method: StoreMethod, _ arguments: [Value]) throws -> Value? {
    let words = arguments.map { $0 == .null ? "absent" : $0.description }
    switch method {
    case .get: return try call("get", words[0])
    case .put: return try call("set", words[0], words[1])
    case .delete: return try call("del", words[0])
    case .cas: return .truth(try call("eval", Self.swapScript, "1", words[0], words[1], words[2]) != .null)
    case .append: return try call("append", words[0], ",\(words[1])")
    case .increment: return try parseValue(call("incrby", words[0], words[1]))
    case .enqueue: return try call("rpush", "queue", words[0])
    case .dequeue: return try parseValue(call("lpop", "queue"))
    case .drain: return .list(try call("lpop", "queue", "1000000000").elements.map(parseValue))
    case .read:
      try call("watch", words[0])
      return .list([try call("get", words[0]), .null])
    case .writeIf:
      try call("multi")
      for (key, text) in arguments[1].members { try call("set", key, text.description) }
      return .truth(try call("exec") != .null)
    case .acquire: return try acquire()
    case .renew:
      let extended = try call("eval", Self.extendScript, "1", "lock", lockOwner, leaseMilliseconds)
      if extended == .null || extended == 0 { throw ClientError.leaseExpired }
      return .null
    case .release: return try call("eval", Self.extendScript, "1", "lock", lockOwner, "0")
    default: return nil
    }
  }

  private func acquire() throws -> Value {
    for _ in 0..<Self.lockAttempts {
      let token = try call("eval", Self.acquireScript, "2", "lock", "token", lockOwner, leaseMilliseconds)
      if token != .null { return try parseValue(token) }
      try session.sleep(for: Self.lockRetryDelay)
    }
    throw ClientError.lockIsTaken
  }
}

/// An error that a server has sent instead of a result.
private struct ErrorReply: Error {
  /// The codes with which a server says that it is no longer the primary. Client libraries then connect again.
  private static let demotions = ["READONLY", "MASTERDOWN", "MOVED"]
  /// The codes with which a server rejects a command without executing it.
  private static let rejections = demotions + ["LOADING", "EXECABORT", "NOREPLICAS", "MISCONF", "CLUSTERDOWN"]

  let text: String
  /// An error within the reply to EXEC does not undo the transaction's other commands, and has more replies after it.
  let isNested: Bool

  /// The address in `MOVED 3999 10.0.0.2:6379`.
  var target: (host: String, port: UInt16)? {
    guard text.hasPrefix("MOVED "), let parts = text.split(separator: " ").last?.split(separator: ":"),
      parts.count == 2, let port = UInt16(parts[1])
    else { return nil }
    return (String(parts[0]), port)
  }

  func error(keepingConnection: Bool) -> ClientError {
    let summary = errorSummary(text)
    let isUnfollowed = text.hasPrefix("MOVED") && (target == nil || !keepingConnection)
    let reason = isUnfollowed ? FailureReason(redirect: summary) : FailureReason(quoting: summary)
    let isRejected = !isNested && Self.rejections.contains(where: text.hasPrefix)
    guard keepingConnection, !isNested, !Self.demotions.contains(where: text.hasPrefix) else {
      return isRejected ? .failed(reason) : .unknown(reason)
    }
    return .errorResponse(reason, mayHaveEffect: !isRejected)
  }
}

/// A connection that speaks version 2 of the Redis serialization protocol (RESP).
private struct RedisConnection {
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

  /// Sends a command, and returns the reply. An error reply ends the session.
  func call(_ words: [String]) throws -> Value {
    try reply(to: words).mapError { $0.error(keepingConnection: false) }.get()
  }

  func authenticate(user: String?, password: String?) throws {
    if user != nil || password != nil { _ = try call(["auth", user, password ?? ""].compactMap(\.self)) }
  }

  func reply(to words: [String]) throws -> Result<Value, ErrorReply> {
    func encoded() -> String { "*\(words.count)\r\n" + words.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined() }
    try session.send(encoded().utf8, on: connection)
    return try session.receive(on: connection) { input, _ in
      do { return try Self.parse(&input, depth: 0).map { .success($0) } } catch let reply as ErrorReply {
        return .failure(reply)
      }
    }
  }

  private static func parse(_ input: inout BufferedSocket.Input, depth: Int) throws -> Value? {
    guard let line = input.takeLine() else { return nil }
    let rest = String(decoding: line.utf8.dropFirst(), as: UTF8.self)
    switch line.unicodeScalars.first {
    case "+": return .text(rest)
    case ":": return .integer(try parseInteger(rest))
    case "-": throw ErrorReply(text: rest, isNested: depth > 0)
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
