import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineSystem

/// The built-in client for etcd 3.4 and later. It uses the JSON gateway, in which keys and values are base64 strings
/// and 64-bit integers are decimal strings.
struct EtcdClient: Store, InProcessClient {
  private static let defaultPort: UInt16 = 2379
  private static let defaultLeaseSeconds: Int64 = 2
  /// How long the client waits for a lock or for the next event of a watch.
  private static let maxWait = Nanoseconds.milliseconds(500)
  /// One of this many watch operations resumes on a new stream. The others reuse the open stream.
  private static let newStreamInterval: Int64 = 4
  private static let compacted = "has been compacted"
  /// The errors that prove that a request had no effect. A proposal can still commit after a timeout or a leader change.
  private static let rejections = [
    "no leader", "too many requests", compacted, "future revision", "lease not found", "too many operations",
  ]

  let session: ClientSession
  private let port: UInt16
  private var connection: ClientSession.Connection
  private var token: String?
  private var lease = Value.null
  private var watchStream: ClientSession.Connection?
  /// The revision of the next event on `watchStream`.
  private var nextRevision: Int64 = 0

  init(_ session: ClientSession) throws {
    self.session = session
    port = session.options["port"].flatMap { UInt16($0) } ?? Self.defaultPort
    connection = try session.connect(to: session.server, port: port)
    guard let user = session.options["user"] else { return }
    let account: [String: Value] = ["name": .text(user), "password": .text(session.options["password"] ?? "")]
    token = try Self.field("token", of: call("auth/authenticate", account)).description
  }

  mutating func invoke(_ method: StoreMethod, _ arguments: [Value]) throws -> Value? {
    let key = arguments.first?.description ?? ""
    switch method {
    case .get: return try read(key)[0]
    case .read: return .list(try read(key))
    case .put: return try call("kv/put", Self.pair(key, arguments[1]))
    case .delete: return try call("kv/deleterange", ["key": Self.encoded(key)])
    case .writeIf: return .truth(try write(arguments[1], ifUnchanged: arguments[0]))
    case .acquire: return .integer(try acquire())
    case .renew: try renew()
    case .release: try release()
    case .change: return try change("w\(key)", to: arguments[1])
    case .compact: try compact(arguments[0])
    case .watch: return try watch(from: arguments[0].integer ?? 0)
    default: return nil
    }
    return .null
  }

  // MARK: Requests

  @discardableResult
  private func call(_ path: String, _ request: [String: Value]) throws -> Value {
    try send(path, request, on: connection)
    return try receiveReply()
  }

  private func send(_ path: String, _ request: [String: Value], on connection: ClientSession.Connection) throws {
    func message() -> String.UTF8View {
      let body = Value.map(request).json
      let authorization = token.map { ["Authorization: \($0)"] } ?? []
      let headers = ["Host: etcd"] + authorization + ["Content-Length: \(body.utf8.count)"]
      return HTTPMessage.bytes("POST /v3/\(path) HTTP/1.1", headers, body: body)
    }
    try session.send(message(), on: connection)
  }

  private func receiveReply() throws -> Value {
    let response = try session.receiveMessage(on: connection)
    guard response.status == 200 || response.body.first == UInt8(ascii: "{") else {
      throw ClientError.unknown(.init(quoting: errorSummary(response.start)))
    }
    // A pending operation runs again, and parsing is most of its work.
    let reply = try session.call { try Self.parse(response.text) }
    guard let error = reply["message"] ?? reply["error"] ?? reply["code"] else { return reply }
    // A streaming method wraps its error in an object.
    let reason = FailureReason(quoting: errorSummary((error["message"] ?? error).description))
    let isRejected = Self.rejections.contains { reason.description.contains($0) }
    throw isRejected ? ClientError.failed(reason) : ClientError.unknown(reason)
  }

  private static func parse(_ text: String) throws -> Value {
    guard let value = Value(line: text) else {
      throw ClientError.malformed(errorSummary("found '\(text.prefix(100))'; expected a JSON object"))
    }
    return value
  }

  private static func field(_ name: String, of value: Value) throws -> Value {
    guard let field = value[name] else {
      throw ClientError.unknown(.init("the response has no \(name)", [.kind("missing-field"), .name(name)]))
    }
    return field
  }

  private static func integer(_ name: String, of value: Value) throws -> Int64 {
    try parseInteger(field(name, of: value).description)
  }

  private static func encoded(_ text: String) -> Value { .text(text.base64Encoded) }

  private static func decoded(_ value: Value?) throws -> String {
    let text = value?.description ?? ""
    guard let decoded = String(base64Encoded: text) else {
      throw ClientError.malformed("found '\(text.prefix(100))'; expected base64")
    }
    return decoded
  }

  // MARK: Store

  /// Returns the value and its version.
  private func read(_ key: String) throws -> [Value] {
    let isLocal = session.options["reads"] == "local"
    let reply = try call("kv/range", ["key": Self.encoded(key), "serializable": .truth(isLocal)])
    guard let pair = reply["kvs"]?.elements.first else { return [.null, 0] }
    return [.text(try Self.decoded(pair["value"])), try Self.field("mod_revision", of: pair)]
  }

  private static func pair(_ key: String, _ value: Value) -> [String: Value] {
    ["key": encoded(key), "value": encoded(value.description)]
  }

  private func write(_ texts: Value, ifUnchanged versions: Value) throws -> Bool {
    let comparisons = versions.members.map {
      Value.map(["key": Self.encoded($0), "target": "MOD", "mod_revision": $1])
    }
    let writes = texts.members.map { Value.map(["request_put": .map(Self.pair($0, $1))]) }
    return try call("kv/txn", ["compare": .list(comparisons), "success": .list(writes)])["succeeded"]
      == .truth(true)
  }

  // MARK: Locks

  private mutating func acquire() throws -> Int64 {
    let seconds = session.options["lease"].flatMap { Int64($0) } ?? Self.defaultLeaseSeconds
    lease = try Self.field("ID", of: call("lease/grant", ["TTL": .integer(seconds)]))
    try send("lock/lock", ["name": Self.encoded("lock"), "lease": lease], on: connection)
    guard try session.waitForInput(on: connection, timeout: Self.maxWait) else {
      try session.close(connection)
      connection = try session.connect(to: session.server, port: port)
      try release()
      throw ClientError.lockIsTaken
    }
    let key = try Self.field("key", of: receiveReply())
    // Part of the lease has elapsed while the client waited for the lock.
    try renew()
    guard let pair = try call("kv/range", ["key": key])["kvs"]?.elements.first else {
      throw ClientError.leaseExpired
    }
    return try Self.integer("create_revision", of: pair)
  }

  private func renew() throws {
    let result = try Self.field("result", of: call("lease/keepalive", ["ID": lease]))
    if result["TTL"] == nil { throw ClientError.leaseExpired }
  }

  private func release() throws { try call("lease/revoke", ["ID": lease]) }

  // MARK: Watches

  /// Writes or deletes a key. Returns the new revision, or null if there was nothing to delete.
  private func change(_ key: String, to value: Value) throws -> Value {
    let reply =
      try value == .null
      ? call("kv/deleterange", ["key": Self.encoded(key)]) : call("kv/put", Self.pair(key, value))
    return value == .null && reply["deleted"] == nil ? .null : .integer(try Self.revision(of: reply))
  }

  private static func revision(of reply: Value) throws -> Int64 {
    try integer("revision", of: field("header", of: reply))
  }

  private func compact(_ revision: Value) throws {
    do {
      try call("kv/compaction", ["revision": revision, "physical": .truth(true)])
    } catch ClientError.failed(let reason) where reason.description.contains(Self.compacted) {}
  }

  private mutating func closeWatch() throws {
    if let stream = watchStream.take() { try session.close(stream) }
  }

  private mutating func openWatch(at revision: Int64) throws {
    try closeWatch()
    let stream = try session.connect(to: session.server, port: port)
    let range: [String: Value] = [
      "key": Self.encoded("w"), "range_end": Self.encoded("x"), "start_revision": .integer(revision),
    ]
    try send("watch", ["create_request": .map(range)], on: stream)
    _ = try session.receive(on: stream) { input, _ in HTTPMessage.parseHead(&input) }
    watchStream = stream
    nextRevision = revision
  }

  /// Returns the events from a revision up to the present one.
  private mutating func watch(from requested: Int64) throws -> Value {
    let latest = try Self.revision(of: call("kv/range", ["key": Self.encoded("w")]))
    if watchStream == nil || nextRevision != requested || latest.isMultiple(of: Self.newStreamInterval) {
      try openWatch(at: requested)
    }
    var start = requested
    var events: [Value] = []
    while let stream = watchStream, nextRevision <= latest {
      guard try session.waitForInput(on: stream, timeout: Self.maxWait) else {
        let detail = "the watch has stopped before revision \(nextRevision), and the store is at \(latest)"
        throw ClientError.failed(.init(detail, code: "watch-stalled"))
      }
      let result = try Self.field("result", of: session.receive(on: stream, Self.parseStreamedObject))
      if result["canceled"] == .truth(true) {
        guard events.isEmpty else {
          try closeWatch()
          break
        }
        start = try Self.integer("compact_revision", of: result)
        try openWatch(at: start)
      }
      for event in result["events"]?.elements ?? [] {
        let pair = try Self.field("kv", of: event)
        let revision = try Self.integer("mod_revision", of: pair)
        let key = try parseValue(.text(String(Self.decoded(pair["key"]).dropFirst())))
        let value = event["type"] == "DELETE" ? .null : try parseValue(.text(Self.decoded(pair["value"])))
        events.append(.list([.integer(revision), key, value]))
        nextRevision = revision &+ 1
      }
    }
    return .map(["from": .integer(start), "events": .list(events)])
  }

  /// Parses one line of a streamed response, which may span several chunks.
  private static func parseStreamedObject(_ input: inout BufferedSocket.Input, isComplete: Bool) throws -> Value? {
    var line: [UInt8] = []
    while line.last != UInt8(ascii: "\n") {
      guard let chunk = HTTPMessage.parseChunk(&input) else { return nil }
      if chunk.isEmpty { throw ClientError.unknown(.init("the server has ended the watch", code: "watch-ended")) }
      line += chunk
    }
    return try parse(String(decoding: line, as: UTF8.self))
  }
}
