import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineSystem

/// The built-in client for etcd 3.4 and later. It uses the JSON gateway, in which keys and values are base64 strings
/// and 64-bit integers are decimal strings.
struct EtcdClient: OptimisticStore {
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

  private let session: ClientSession
  private let options: [String: String]
  private let port: UInt16
  private var connection: ClientSession.Connection
  private var token: String?
  private var lease = Value.null
  private var watchStream: ClientSession.Connection?
  /// The revision of the next event on `watchStream`.
  private var nextRevision: Int64 = 0

  init(_ session: ClientSession, options: [String: String]) throws {
    self.session = session
    self.options = options
    port = options["port"].flatMap { UInt16($0) } ?? Self.defaultPort
    connection = try session.connect(to: session.server, port: port)
    guard let user = options["user"] else { return }
    let account: [String: Value] = ["name": .text(user), "password": .text(options["password"] ?? "")]
    token = try Self.field("token", of: call("auth/authenticate", account)).description
  }

  mutating func perform(_ request: ClientRequest) throws -> Value {
    guard request.workload == "watch" else { return try performOnStore(request) }
    switch request.function {
    case "watch": return try watch(from: request.value.integer ?? 0)
    case "compact":
      if request.value != .null { try compact(request.value) }
      return .null
    default: return try change("w\(request.key)", to: request.function == "put" ? request.value : nil)
    }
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
    // A parser that throws consumes nothing, and the next request would get this response again.
    let reply = try session.receive(on: connection) { (input, isComplete) -> Value? in
      guard let response = HTTPMessage.parse(&input, isComplete: isComplete) else { return nil }
      guard response.status == 200 || response.body.first == UInt8(ascii: "{") else {
        throw ClientError.unknown(.init(quoting: errorSummary(response.start)))
      }
      return try Self.parse(response.text)
    }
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

  func read(_ key: String, inTransaction: Bool) throws -> (text: String?, version: Value) {
    let isLocal = options["reads"] == "local"
    let reply = try call("kv/range", ["key": Self.encoded(key), "serializable": .truth(isLocal)])
    guard let pair = reply["kvs"]?.elements.first else { return (nil, 0) }
    return (try Self.decoded(pair["value"]), try Self.field("mod_revision", of: pair))
  }

  func write(_ key: String, _ text: String) throws { try call("kv/put", Self.pair(key, text)) }

  private static func pair(_ key: String, _ text: String) -> [String: Value] {
    ["key": encoded(key), "value": encoded(text)]
  }

  func write(_ texts: [(key: String, text: String)], ifUnchanged versions: [(key: String, version: Value)]) throws
    -> Bool
  {
    let comparisons = versions.map {
      Value.map(["key": Self.encoded($0.key), "target": "MOD", "mod_revision": $0.version])
    }
    let writes = texts.map { Value.map(["request_put": .map(Self.pair($0.key, $0.text))]) }
    return try call("kv/txn", ["compare": .list(comparisons), "success": .list(writes)])["succeeded"]
      == .truth(true)
  }

  func delete(_ key: String) throws { try call("kv/deleterange", ["key": Self.encoded(key)]) }

  // MARK: Locks

  mutating func acquire() throws -> Int64 {
    let seconds = options["lease"].flatMap { Int64($0) } ?? Self.defaultLeaseSeconds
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

  func renew() throws {
    let result = try Self.field("result", of: call("lease/keepalive", ["ID": lease]))
    if result["TTL"] == nil { throw ClientError.leaseExpired }
  }

  func release() throws { try call("lease/revoke", ["ID": lease]) }

  // MARK: Watches

  /// Writes or deletes a key. Returns the new revision, or null if there was nothing to delete.
  private func change(_ key: String, to value: Value?) throws -> Value {
    let reply =
      try value.map { try call("kv/put", Self.pair(key, $0.description)) }
      ?? call("kv/deleterange", ["key": Self.encoded(key)])
    return value == nil && reply["deleted"] == nil ? .null : .integer(try Self.revision(of: reply))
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
        let key = try parseValue(String(Self.decoded(pair["key"]).dropFirst()))
        let value = event["type"] == "DELETE" ? .null : try parseValue(Self.decoded(pair["value"]))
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
