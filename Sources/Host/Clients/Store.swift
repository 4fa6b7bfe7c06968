import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses

/// The methods that a store can have. docs/how-to/clients.md describes their arguments and results.
enum StoreMethod: String {
  case get, put, delete, cas
  /// Transactions that the server keeps open.
  case begin, commit, rollback
  /// Transactions that validate their reads when they commit.
  case read
  case writeIf = "write_if"
  case acquire, renew, release
  case change, compact, watch
  /// Without these methods, their operations are built from the others.
  case append, increment, txn, enqueue, dequeue, drain, send, poll
  case getList = "get_list"
}

/// A store of strings. All workloads are built on its methods here, for built-in clients and for programs alike.
protocol Store: ProtocolClient {
  var session: ClientSession { get }
  /// Calls a method, and returns its result. Returns nil if the store does not have the method.
  mutating func invoke(_ method: StoreMethod, _ arguments: [Value]) throws -> Value?
}

private let queueKey: Value = "queue"
private let maxUpdateAttempts = 20

/// Parses a stored integer. A missing value is null.
func parseValue(_ stored: Value) throws -> Value {
  stored == .null ? .null : .integer(try parseInteger(stored.description))
}

/// Parses a stored list such as `1,2,3`.
private func parseList(_ stored: Value) throws -> [Value] {
  guard stored != .null else { return [] }
  return try stored.description.utf8.split(separator: UInt8(ascii: ",")).map {
    .integer(try parseInteger(String(decoding: $0, as: UTF8.self)))
  }
}

private func listText(_ elements: some Collection<Value>) -> Value {
  .text(elements.isEmpty ? "," : elements.map(\.description).joined(separator: ","))
}

/// Returns a key or a value as a store keeps it.
private func text(_ value: Value?) -> Value {
  value == nil || value == .null ? .null : .text(value?.description ?? "")
}

/// Interprets the result of a conditional write, which may be a count of rows.
private func truth(of result: Value) throws -> Bool {
  if result == .truth(true) || result == 1 { return true }
  if result == .truth(false) || result == 0 { return false }
  throw ProcessFailure(
    brokenClient: "returned \(result.json.prefix(100)) from a conditional write; expected true or false")
}

extension Store {
  mutating func perform(_ request: ClientRequest) throws -> Value { try performOnStore(request) }

  mutating func performOnStore(_ request: ClientRequest) throws -> Value {
    let key = text(request.key)
    let value = request.value ?? .null
    switch (request.workload, request.function) {
    case ("watch", "watch"): return try require(.watch, value)
    case ("watch", "compact"): if value != .null { try require(.compact, value) }
    case ("watch", _): return try require(.change, request.key ?? .null, request.function == "put" ? value : .null)
    case (let name, "read") where name.hasSuffix("counter"):
      return .integer(try parseValue(require(.get, "counter")).integer ?? 0)
    case (let name, _) where name.hasSuffix("counter"): return try increment("counter", by: value)
    case ("bank", "read"): return try balances(value)
    case (_, "read"): return try list("set")
    case (_, "get"): return try parseValue(require(.get, key))
    case (_, "get_list"): return try list(key)
    case (_, "put"): try require(.put, key, text(value))
    case (_, "delete"): try require(.delete, key)
    case (_, "cas"): return .truth(try compareAndSet(key, from: text(request.expected), to: text(value)))
    case (_, "append"), (_, "add"): try append(value, to: key == .null ? "set" : key)
    case (let name, "txn"): return try performTransaction(value, hasLists: name == "list-append")
    case (_, "transfer"): return .truth(try transfer(value))
    case (_, "generate"): return try increment("ids", by: 1)
    case (_, "enqueue"): if try invoke(.enqueue, [value]) == nil { try append(value, to: queueKey) }
    case (_, "dequeue"):
      return try invoke(.dequeue, []) ?? parseList(update(queueKey) { listText(try parseList($0).dropFirst()) })
        .first ?? .null
    case (_, "drain"): return try invoke(.drain, []) ?? .list(parseList(update(queueKey) { _ in listText([]) }))
    case (_, "acquire") where value == .null: return try require(.acquire)
    case (_, "acquire"):
      try require(.renew)
      return value
    case (_, "release"): if value != .null { try require(.release) }
    default: return try performOnLog(request.function, key, value)
    }
    return .null
  }

  @discardableResult
  fileprivate mutating func require(_ method: StoreMethod, _ arguments: Value...) throws -> Value {
    guard let result = try invoke(method, arguments) else { throw lacks(method) }
    return result
  }

  fileprivate func lacks(_ method: StoreMethod) -> ProcessFailure {
    ProcessFailure(
      brokenClient: "has no method `\(method.rawValue)`, which the workload `\(session.request.workload)` needs")
  }

  private mutating func compareAndSet(_ key: Value, from old: Value, to new: Value) throws -> Bool {
    if let result = try invoke(.cas, [key, old, new]) { return try truth(of: result) }
    while true {
      guard let found = try invoke(.read, [key])?.elements, found.count == 2 else { throw lacks(.cas) }
      guard text(found[0]) == old else { return false }
      let written = try require(.writeIf, .map([key.description: found[1]]), .map([key.description: new]))
      if try truth(of: written) { return true }
    }
  }

  /// Atomically replaces a key's value, and returns the old value.
  @discardableResult
  private mutating func update(_ key: Value, _ change: (Value) throws -> Value) throws -> Value {
    for _ in 0..<maxUpdateAttempts {
      let old = text(try require(.get, key))
      // The operation runs again at each packet, and would parse a long list each time.
      let new: Value = try session.call { try change(old) }
      if try compareAndSet(key, from: old, to: new) { return old }
    }
    throw ClientError.conflict(.init("the key keeps changing", code: "conflict"))
  }

  private mutating func list(_ key: Value) throws -> Value {
    try invoke(.getList, [key]) ?? .list(parseList(require(.get, key)))
  }

  private mutating func append(_ element: Value, to key: Value) throws {
    if try invoke(.append, [key, element]) == nil { try update(key) { listText(try parseList($0) + [element]) } }
  }

  /// Returns the new value.
  private mutating func increment(_ key: Value, by amount: Value) throws -> Value {
    func sum(_ old: Value) throws -> Value { .integer(try (parseValue(old).integer ?? 0) &+ (amount.integer ?? 0)) }
    return try invoke(.increment, [key, amount]) ?? sum(update(key) { text(try sum($0)) })
  }

  private mutating func performOnLog(_ function: String, _ key: Value, _ value: Value) throws -> Value {
    var results: [String: Value] = [:]
    switch function {
    case "send":
      if let offset = try invoke(.send, [key, value]) { return offset }
      return .integer(Int64(try parseList(update(key) { listText(try parseList($0) + [value]) }).count))
    case "poll":
      for (log, offset) in value.members {
        results[log] = try invoke(.poll, [.text(log), offset]) ?? messages(in: log, from: offset)
      }
    case "list_committed_offsets":
      for log in value.elements { results[log.description] = try parseValue(require(.get, .text("offset-\(log)"))) }
    case "commit_offsets":
      do {
        for (log, offset) in value.members { try require(.put, .text("offset-\(log)"), text(offset)) }
      } catch ClientError.failed(let reason) {
        // Earlier offsets may already be committed.
        throw ClientError.unknown(reason)
      }
      return .null
    default:
      throw ProcessFailure(brokenClient: "cannot perform `\(function)`, which is not an operation on a store")
    }
    return .map(results)
  }

  private mutating func messages(in log: String, from offset: Value) throws -> Value {
    let messages = try list(.text(log)).elements.enumerated().dropFirst(Int(offset.integer ?? 0))
    return .list(messages.map { .list([.integer(Int64($0.offset)), $0.element]) })
  }

  // MARK: Transactions

  private mutating func transaction<Result>(_ body: (inout Transaction<Self>) throws -> Result) throws -> Result {
    var transaction = Transaction(store: self)
    // The transaction cannot commit after an error, because it is then rolled back or its connection is closed.
    let result = try ClientError.failing {
      try transaction.begin()
      return try body(&transaction)
    }
    try transaction.commit()
    self = transaction.store
    return result
  }

  private mutating func performTransaction(_ microOperations: Value, hasLists: Bool) throws -> Value {
    if let result = try invoke(.txn, [microOperations, .truth(hasLists)]) { return result }
    // The decision depends only on this transaction, so removing other transactions does not change it.
    var digest = Digest()
    digest.fold(bytes: Array(microOperations.json.utf8))
    let period = session.options["rollback_every"].flatMap { UInt64($0) }
    let rollsBack = !session.request.isProbe && period.map(digest.words.low.isMultiple(of:)) == true
    return try transaction { transaction in
      var results: [Value] = []
      for var part in microOperations.elements.map(\.elements) {
        let key = text(part[1])
        switch part[0].description {
        case "r": part[2] = try hasLists ? transaction.list(key) : parseValue(transaction.get(key))
        case "w": try transaction.put(key, text(part[2]))
        default: try transaction.append(part[2], to: key)
        }
        results.append(.list(part))
      }
      guard rollsBack else { return .list(results) }
      _ = try transaction.store.invoke(.rollback, [])
      throw ClientError.conflict(.init("the client has rolled back on purpose", code: "conflict"))
    }
  }

  private mutating func transfer(_ order: Value) throws -> Bool {
    let (source, target) = (text(order["from"]), text(order["to"]))
    let amount = order["amount"]?.integer ?? 0
    return try transaction { transaction in
      let own = try transaction.balance(source, in: order)
      let other = try transaction.balance(target, in: order)
      guard own >= amount else { return false }
      try transaction.put(source, text(.integer(own &- amount)))
      try transaction.put(target, text(.integer(other &+ amount)))
      return true
    }
  }

  private mutating func balances(_ bank: Value) throws -> Value {
    try transaction { transaction in
      .list(
        try (0..<(bank["accounts"]?.integer ?? 0)).map {
          .integer(try transaction.balance(text(.integer($0)), in: bank))
        })
    }
  }
}

/// A transaction that the server keeps open, or whose writes are buffered if the store cannot begin one.
private struct Transaction<Base: Store> {
  var store: Base
  private var isBuffered = false
  private var versions: [String: Value] = [:]
  private var texts: [String: Value] = [:]
  private var writes: [String: Value] = [:]

  init(store: Base) { self.store = store }

  mutating func begin() throws { isBuffered = try store.invoke(.begin, []) == nil }

  mutating func get(_ key: Value) throws -> Value {
    guard isBuffered else { return try store.require(.get, key) }
    if let text = texts[key.description] { return text }
    guard let found = try store.invoke(.read, [key])?.elements, found.count == 2 else { throw store.lacks(.begin) }
    texts[key.description] = found[0]
    versions[key.description] = found[1]
    return found[0]
  }

  mutating func put(_ key: Value, _ text: Value) throws {
    guard isBuffered else { return _ = try store.require(.put, key, text) }
    texts[key.description] = text
    writes[key.description] = text
  }

  mutating func list(_ key: Value) throws -> Value {
    try (isBuffered ? nil : store.invoke(.getList, [key])) ?? .list(parseList(get(key)))
  }

  mutating func append(_ element: Value, to key: Value) throws {
    guard try isBuffered || store.invoke(.append, [key, element]) == nil else { return }
    try put(key, listText(parseList(get(key)) + [element]))
  }

  mutating func balance(_ account: Value, in bank: Value) throws -> Int64 {
    try parseValue(get(account)).integer ?? bank["initial"]?.integer ?? 0
  }

  mutating func commit() throws {
    guard isBuffered else { return _ = try store.require(.commit) }
    guard let written = try store.invoke(.writeIf, [.map(versions), .map(writes)]) else {
      throw store.lacks(.begin)
    }
    if try !truth(of: written) {
      throw ClientError.conflict(.init("a key has changed since it was read", code: "conflict"))
    }
  }
}
