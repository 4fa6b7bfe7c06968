import FaultlineNode

/// A store of strings whose transactions validate their reads at commit time. The workloads are built on these
/// methods in the same way as in `OptimisticClient` of faultline_client.py.
protocol OptimisticStore: ProtocolClient {
  /// Returns a key's value, or nil if the key is missing, and the version for `write(_:ifUnchanged:)`.
  mutating func read(_ key: String, inTransaction: Bool) throws -> (text: String?, version: Value)
  mutating func write(_ key: String, _ text: String) throws
  /// Writes only if all keys that were read still have their versions. Returns whether it wrote.
  mutating func write(_ texts: [(key: String, text: String)], ifUnchanged versions: [(key: String, version: Value)])
    throws -> Bool
  mutating func delete(_ key: String) throws

  /// Takes the lock, and returns its fencing token.
  mutating func acquire() throws -> Int64
  mutating func renew() throws
  mutating func release() throws

  // A store can replace the default implementations of these operations by its own commands.

  /// Returns whether the key had the value `old`.
  mutating func compareAndSet(_ key: String, from old: String?, to new: String) throws -> Bool
  mutating func append(_ element: Value, to key: String) throws
  /// Returns the new value.
  mutating func increment(_ key: String, by amount: Int64) throws -> Int64
  mutating func enqueue(_ element: Value) throws
  /// Removes and returns the first element of the queue, or all elements.
  mutating func dequeue(all: Bool) throws -> [Value]
}

private let queueKey = "queue"
private let maxUpdateAttempts = 20

/// Parses a stored list such as `1,2,3`.
private func parseList(_ text: String?) throws -> [Value] {
  try (text ?? "").utf8.split(separator: UInt8(ascii: ",")).map {
    .integer(try parseInteger(String(decoding: $0, as: UTF8.self)))
  }
}

private func listText(_ elements: some Sequence<Value>) -> String {
  elements.map(\.description).joined(separator: ",")
}

extension OptimisticStore {
  mutating func compareAndSet(_ key: String, from old: String?, to new: String) throws -> Bool {
    while true {
      let (text, version) = try read(key, inTransaction: false)
      guard text == old else { return false }
      if try write([(key, new)], ifUnchanged: [(key, version)]) { return true }
    }
  }

  mutating func append(_ element: Value, to key: String) throws {
    try update(key) { listText(try parseList($0) + [element]) }
  }

  mutating func increment(_ key: String, by amount: Int64) throws -> Int64 {
    func sum(_ old: String?) throws -> Int64 { try parseInteger(old ?? "0") &+ amount }
    return try sum(update(key) { String(try sum($0)) })
  }

  mutating func enqueue(_ element: Value) throws { try append(element, to: queueKey) }

  mutating func dequeue(all: Bool) throws -> [Value] {
    let old = try parseList(update(queueKey) { all ? "" : listText(try parseList($0).dropFirst()) })
    return all ? old : Array(old.prefix(1))
  }

  private mutating func get(_ key: String) throws -> String? { try read(key, inTransaction: false).text }

  /// Atomically replaces a key's value, and returns the old value.
  @discardableResult
  private mutating func update(_ key: String, _ change: (String?) throws -> String) throws -> String? {
    for _ in 0..<maxUpdateAttempts {
      let old = try get(key)
      if try compareAndSet(key, from: old, to: change(old)) { return old }
    }
    throw ClientError.conflict(.init("the key keeps changing", code: "conflict"))
  }

  // MARK: Workloads

  /// Performs an operation of any workload that needs only the methods of `OptimisticStore`.
  mutating func performOnStore(_ request: ClientRequest) throws -> Value {
    let value = request.value
    switch (request.workload, request.function) {
    case ("register", _), ("lin-kv", _): return try performOnRegister(request)
    case (let name, "read") where name.hasSuffix("counter"): return try parseValue(get("counter") ?? "0")
    case (let name, _) where name.hasSuffix("counter"):
      return .integer(try increment("counter", by: value.integer ?? 0))
    case ("set-full", "read"), ("g-set", "read"): return .list(try parseList(get("set")))
    case ("set-full", _), ("g-set", _): try append(value, to: "set")
    case (let name, "txn"): return try performTransaction(value.elements, hasLists: name == "list-append")
    case (_, "transfer"): return .truth(try transfer(value))
    case (_, "read"): return .list(try balances(value))
    case (_, "generate"): return .integer(try increment("ids", by: 1))
    case (_, "enqueue"): try enqueue(value)
    case (_, "dequeue"): return try dequeue(all: false).first ?? .null
    case (_, "drain"): return .list(try dequeue(all: true))
    case (_, "acquire") where value == .null: return .integer(try acquire())
    case (_, "acquire"):
      try renew()
      return value
    case (_, "release"): if value != .null { try release() }
    default: return try performOnLog(request)
    }
    return .null
  }

  private mutating func performOnRegister(_ request: ClientRequest) throws -> Value {
    let key = request.key
    switch request.function {
    case "get": return try parseValue(get(key))
    case "get_list": return .list(try parseList(get(key)))
    case "cas":
      let old = request.expected == .null ? nil : request.expected.description
      return .truth(try compareAndSet(key, from: old, to: request.value.description))
    case "put": try write(key, request.value.description)
    case "append", "add": try append(request.value, to: key)
    case "delete": try delete(key)
    default: preconditionFailure("a register has no function \(request.function)")
    }
    return .null
  }

  private mutating func performOnLog(_ request: ClientRequest) throws -> Value {
    var results: [String: Value] = [:]
    switch request.function {
    case "send":
      let old = try update(request.key) { listText(try parseList($0) + [request.value]) }
      return .integer(Int64(try parseList(old).count))
    case "poll":
      for (log, offset) in request.value.members {
        let messages = try parseList(get(log)).enumerated().dropFirst(Int(offset.integer ?? 0))
        results[log] = .list(messages.map { .list([.integer(Int64($0.offset)), $0.element]) })
      }
    case "list_committed_offsets":
      for log in request.value.elements { results[log.description] = try parseValue(get("offset-\(log)")) }
    case "commit_offsets":
      do {
        for (log, offset) in request.value.members { try write("offset-\(log)", offset.description) }
      } catch ClientError.failed(let reason) {
        // Earlier offsets may already be committed.
        throw ClientError.unknown(reason)
      }
      return .null
    default: preconditionFailure("the scenario was accepted, but no client can perform \(request.function)")
    }
    return .map(results)
  }

  // MARK: Transactions

  private mutating func transaction<Result>(_ body: (inout Transaction<Self>) throws -> Result) throws -> Result {
    var transaction = Transaction(store: self)
    // The transaction cannot commit after an error, because its connection is then closed.
    let result = try ClientError.failing { try body(&transaction) }
    self = transaction.store
    guard try write(transaction.writes, ifUnchanged: transaction.versions) else {
      throw ClientError.conflict(.init("a key has changed since it was read", code: "conflict"))
    }
    return result
  }

  private mutating func performTransaction(_ microOperations: [Value], hasLists: Bool) throws -> Value {
    try transaction { transaction in
      var results: [Value] = []
      for var part in microOperations.map(\.elements) {
        let key = part[1].description
        switch part[0].description {
        case "r" where hasLists: part[2] = .list(try parseList(transaction.get(key)))
        case "r": part[2] = try parseValue(transaction.get(key))
        case "w": transaction.put(key, part[2].description)
        default:
          let old = try parseList(transaction.get(key))
          transaction.put(key, listText(old + [part[2]]))
        }
        results.append(.list(part))
      }
      return .list(results)
    }
  }

  private mutating func transfer(_ order: Value) throws -> Bool {
    let source = order["from"]?.description ?? ""
    let target = order["to"]?.description ?? ""
    let amount = order["amount"]?.integer ?? 0
    let initial = order["initial"]?.description ?? ""
    return try transaction { transaction in
      let own = try parseInteger(transaction.get(source) ?? initial)
      let other = try parseInteger(transaction.get(target) ?? initial)
      guard own >= amount else { return false }
      transaction.put(source, String(own &- amount))
      transaction.put(target, String(other &+ amount))
      return true
    }
  }

  private mutating func balances(_ bank: Value) throws -> [Value] {
    try transaction { transaction in
      try (0..<(bank["accounts"]?.integer ?? 0)).map {
        try parseValue(transaction.get(String($0)) ?? bank["initial"]?.description)
      }
    }
  }
}

/// The reads and the buffered writes of a transaction, in the order in which it made them.
private struct Transaction<Store: OptimisticStore> {
  var store: Store
  var versions: [(key: String, version: Value)] = []
  var writes: [(key: String, text: String)] = []
  var texts: [String: String?] = [:]

  mutating func get(_ key: String) throws -> String? {
    if let text = texts[key] { return text }
    let (text, version) = try store.read(key, inTransaction: true)
    texts[key] = .some(text)
    versions.append((key, version))
    return text
  }

  mutating func put(_ key: String, _ text: String) {
    texts[key] = text
    if let index = writes.firstIndex(where: { $0.key == key }) {
      writes[index].text = text
    } else {
      writes.append((key, text))
    }
  }
}
