import FaultlineNode

/// The set of operations that a history may contain.
package enum Vocabulary: Sendable {
  /// The operations of a key-value store model.
  case store(StoreModel)
  /// The functions of a workload that is not a key-value store.
  case functions([Function])
}

extension History {
  /// Builds a history from the events of a simulation run.
  ///
  /// - Parameter processes: the names of the run's processes.
  /// - Throws: if clients reported operations that are invalid in this vocabulary. The error's position is the
  ///   event index.
  package init(_ events: [HistoryEvent], processes: [String], _ vocabulary: Vocabulary) throws(MalformedHistory) {
    var assembly = HistoryAssembly(vocabulary, initial: .null, order: .run, isKeyed: false)
    for (position, event) in events.enumerated() {
      try assembly.add(HistoryRecord(event, by: processes[event.process], at: position))
    }
    self = try assembly.finish()
  }

  /// Reads a history from a file.
  ///
  /// - Parameter initial: the value of each object before the first operation.
  package init(_ reader: HistoryReader, _ vocabulary: Vocabulary, initial: Value = .null) throws(HistoryError) {
    let isKeyed = if case .store = vocabulary { try HistoryAssembly.isKeyed(reader) } else { false }
    var assembly = HistoryAssembly(vocabulary, initial: initial, order: reader.order, isKeyed: isKeyed)
    var reader = reader
    while let record = try reader.next() {
      do { try assembly.add(record) } catch { throw reader.scanner.error(error.message, at: error.position) }
    }
    do { self = try assembly.finish() } catch { throw reader.scanner.error(error.message, at: error.position) }
  }
}

/// Assembles a history from its records.
private struct HistoryAssembly {
  private struct Addition: Hashable {
    let key: Int32
    let element: Int32
  }

  private let vocabulary: Vocabulary
  /// The key-value store model, or nil for histories of other workloads.
  private let model: StoreModel?
  private var pairing: Pairing
  /// Whether each `value` field is a key-value pair.
  private let isKeyed: Bool
  private var history: History
  /// Maps each process index in `pairing` to the corresponding process number in the history.
  private var processes: [Int32?] = []
  /// The elements added to each set so far, excluding `initialElements`.
  private var added: Set<Addition> = []
  private var initialElements: Set<Int32> = []
  /// The file offset of the record that supplied each operation's value.
  private var positions: ContiguousArray<Int> = []

  private var order: Pairing.EventOrdering { pairing.order }

  init(_ vocabulary: Vocabulary, initial: Value, order: Pairing.EventOrdering, isKeyed: Bool) {
    self.vocabulary = vocabulary
    model = if case .store(let model) = vocabulary { model } else { nil }
    pairing = Pairing(order)
    self.isKeyed = isKeyed
    history = History(initial: model == .set ? Self.set(initial.elements) : initial)
    for element in initial.elements where model == .set { initialElements.insert(history.number(of: element)) }
  }

  /// Detects whether the history's `value` fields are `[key, value]` pairs. The first read settles this, because
  /// its invocation carries a key in a keyed history and no argument otherwise. A history without reads is
  /// considered keyed if all of its values are pairs.
  static func isKeyed(_ reader: HistoryReader) throws(HistoryError) -> Bool {
    var reader = reader
    var hasInvocations = false
    while let record = try reader.next() {
      if record.kind == .invoke { hasInvocations = true }
      guard record.kind == .invoke || !hasInvocations && record.kind == .outcome(.ok) else { continue }
      if record.key != nil { return false }
      guard case .list(let pair)? = record.value, pair.count == 2 else {
        // A delete may have only the key as its value.
        if record.function == "delete" { continue }
        return false
      }
      if function(named: record.function) == .read { return true }
      // Without a key, the value of a compare-and-set is a pair too: the old and the new value.
      if record.function == "cas", pair[1].elements.count != 2 { return false }
    }
    return true
  }

  mutating func add(_ record: HistoryRecord) throws(MalformedHistory) {
    let process = try pairing.advance(to: record)
    guard case .outcome(let kind) = record.kind else {
      try pairing.open(record, by: process, as: history.operations.count)
      return try invoke(record, by: process, at: pairing.moment)
    }
    switch try pairing.close(record, by: process) {
    case .invoked(let position): try end(position, record, kind)
    case .implied(let call):
      try invoke(record, by: process, at: call)
      try end(history.operations.count - 1, record, kind)
    }
  }

  private mutating func number(ofProcess process: Int) -> Int32 {
    while processes.count <= process { processes.append(nil) }
    if let known = processes[process] { return known }
    let number = history.process(named: process == 0 ? "a client" : pairing.processes.values[process].description)
    processes[process] = number
    return number
  }

  private mutating func invoke(_ record: HistoryRecord, by process: Int, at moment: Int64) throws(MalformedHistory)
  {
    let process = number(ofProcess: process)
    let function = try access(of: record)
    let (key, value, expected) = model == nil ? (record.key, nil, nil) : arguments(record, function)
    if key == nil, isKeyed || model == .kv {
      throw MalformedHistory("this operation has no key; expected a key-value pair", at: record.position)
    }
    if function == .cas, expected == nil, order == .position || record.key == nil {
      throw MalformedHistory(
        "found the value \((value ?? .null)); expected a pair of old and new values", at: record.position)
    }
    var operation = History.Entry(
      process: process, function: function, key: history.number(of: key ?? .null),
      value: function == .read ? 0 : history.number(of: value ?? .null),
      expected: history.number(of: expected ?? .null), call: moment, number: record.number ?? UInt64(record.line))
    if function == .add, model != nil { try add(operation.value, to: operation.key, record) }
    if let consistency = record.consistency {
      operation.consistency = consistency == "session" ? .session : consistency == "stale" ? .stale : .linearizable
    }
    let position = history.invoke(operation)
    var origin = History.Origin(line: record.line)
    if let time = record.time { origin.call = time }
    if let event = record.event { origin.index = event }
    if order != .run { history.origins.append(origin) }
    if let function = self.function(of: record) {
      var whole = Operation(function, key: record.key, value: record.value, expected: record.expected)
      whole.server = record.server
      let isCurrent = operation.consistency == .linearizable
      let client = history.client(operation)
      history.calls.append(
        Call(
          position: position, number: operation.number, client: client, operation: whole, isCurrent: isCurrent,
          call: moment))
    }
    positions.append(record.position)
    if record.number == nil { history.isNumbered = false }
  }

  private mutating func end(_ position: Int, _ record: HistoryRecord, _ kind: OutcomeKind) throws(MalformedHistory)
  {
    let operation = history.operations[position]
    let begun = model == nil ? history.calls[position].operation.function : nil
    guard begun.map({ $0 == function(of: record) }) ?? (Self.function(named: record.function) == operation.function)
    else {
      throw MalformedHistory(
        "\(record.name) ends with the operation '\(record.function)'; expected "
          + "'\(begun?.name.description ?? operation.function.name)' to match its invocation", at: record.position)
    }
    let outcome: History.Completion =
      switch kind {
      case .fail: .fail
      case .info: .unknown
      case .ok: record.result == "mismatch" ? .mismatch : .ok
      }
    let (value, expected) = try outcome == .ok && model != nil ? response(record, to: operation) : (nil, nil)
    if model == nil {
      var whole = outcome == .mismatch ? .mismatch : Outcome(kind, value: record.value, error: record.error)
      whole.server = record.server
      whole.argument = record.argument
      history.calls[position].outcome = whole
      history.calls[position].stop = pairing.moment
    } else if operation.function == .add {
      // An element whose addition did not take effect may be added again.
      if outcome == .fail || value != nil { added.remove(Addition(key: operation.key, element: operation.value)) }
      if let value { try add(value, to: operation.key, record) }
    }
    if value != nil { positions[position] = record.position }
    history.end(position, outcome, value: value, expected: expected, index: record.index, at: pairing.moment)
    guard order != .run else { return }
    history.origins[position].endLine = Int32(truncatingIfNeeded: record.line)
    if let time = record.time { history.origins[position].end = time }
    if let event = record.event { history.origins[position].endIndex = event }
  }

  private mutating func add(
    _ element: Int32, to key: Int32, _ record: HistoryRecord
  ) throws(MalformedHistory) {
    let isNew = added.insert(Addition(key: key, element: element)).inserted
    guard isNew, !initialElements.contains(element) else {
      throw MalformedHistory(
        "\(history.text(element)) is added a second time; elements must be unique", at: record.position)
    }
  }

  // MARK: Interpretation

  /// Returns the record's function, or nil for a key-value history or a function outside the vocabulary.
  private func function(of record: HistoryRecord) -> Function? {
    guard case .functions(let functions) = vocabulary else { return nil }
    // Transaction histories may omit the function name.
    return functions.first {
      record.function.isEmpty ? $0.name == "txn" : $0.name.bytes.elementsEqual(record.function.utf8)
    }
  }

  private func access(of record: HistoryRecord) throws(MalformedHistory) -> History.Access {
    let access = Self.function(named: record.function)
    let expected: String
    switch vocabulary {
    case .store(let model):
      if let access, model.has(access) { return access }
      expected = model.functions.map(\.name).joined(separator: ", ") + " for the model \(model.rawValue)"
    case .functions(let functions):
      if function(of: record) != nil { return access == .read ? .read : .add }
      expected = functions.map(\.name.description).joined(separator: ", ")
    }
    let found = record.function.isEmpty ? "no operation in 'f'" : "the operation '\(record.function)'"
    throw MalformedHistory("found \(found); expected one of \(expected)", at: record.position)
  }

  private static func function(named name: String) -> History.Access? {
    var name = name
    return switch name.withUTF8({ HistoryScanner.Word($0) }) {
    case "read", "get": .read
    case "write", "put": .write
    case "cas": .cas
    case "delete": .delete
    case "append": .append
    case "add": .add
    default: nil
    }
  }

  private static func set(_ elements: [Value]) -> Value {
    var known: Set<Value> = []
    return .set(elements.filter { known.insert($0).inserted })
  }

  /// Extracts the key, value and expected value from separate fields or from Jepsen's combined value. Missing parts
  /// are nil.
  private func arguments(
    _ record: HistoryRecord, _ function: History.Access
  ) -> (key: Value?, value: Value?, expected: Value?) {
    func nonNull(_ datum: Value?) -> Value? { if case .null? = datum { nil } else { datum } }
    var key = record.key
    var value = record.value
    if key == nil, isKeyed {
      if case .list(let pair)? = value, pair.count == 2 {
        key = pair[0]
        value = pair[1]
      } else if function == .delete {
        key = nonNull(value)
        value = nil
      }
    }
    if function == .cas, record.expected == nil, case .list(let pair)? = value, pair.count == 2 {
      return (key, pair[1], pair[0])
    }
    return (key, nonNull(value), record.expected)
  }

  /// Returns the value that an operation read or wrote. As in Jepsen, the outcome's value takes precedence over the
  /// invocation's.
  private mutating func response(
    _ record: HistoryRecord, to operation: History.Entry
  ) throws(MalformedHistory) -> (value: Int32?, expected: Int32?) {
    let (key, value, expected) = arguments(record, operation.function)
    if let key, history.number(of: key) != operation.key {
      throw MalformedHistory(
        "\(record.name) ends with the key \(key); expected \(history.text(operation.key)) to match its "
          + "invocation", at: record.position)
    }
    switch operation.function {
    case .read where model == .set:
      switch value {
      case .list(let elements)?, .set(let elements)?: return (history.number(of: Self.set(elements)), nil)
      // The read found no value, so the set is still empty.
      case nil where record.value != nil: return (history.number(of: Self.set([])), nil)
      default:
        throw MalformedHistory(
          "found the value \((record.value ?? .null)); expected the elements of a set", at: record.position)
      }
    case .read: return (history.number(of: value ?? .null), nil)
    case .delete: return (nil, nil)
    case .write, .append, .add: return (value.map { history.number(of: $0) }, nil)
    case .cas:
      guard let value, let expected else { return (nil, nil) }
      return (history.number(of: value), history.number(of: expected))
    }
  }

  func finish() throws(MalformedHistory) -> History {
    try checkAppends()
    return history
  }

  /// Checks that every object that is appended to holds either only strings or only lists. Appending is undefined
  /// for other values.
  private func checkAppends() throws(MalformedHistory) {
    guard history.operations.contains(where: { $0.function == .append }) else { return }
    for object in history.objects {
      let operations = object.positions.map { history.operations[$0] }
      guard let first = operations.firstIndex(where: { $0.function == .append }) else { continue }
      let isList = history.appendsElements(object.positions)
      func isRight(_ value: Int32) -> Bool {
        switch history.data[Int(value)] {
        case .null: true
        case .text: !isList
        case .list: isList
        default: false
        }
      }
      for (position, operation) in zip(object.positions, operations) {
        let values = operation.function == .append ? [] : [operation.value, operation.expected]
        guard let wrong = values.first(where: { !isRight($0) }) else { continue }
        throw MalformedHistory(
          "found the value \(history.text(wrong)) of \(history.text(object.key)), to which operations append; expected "
            + "only strings or only lists", at: positions[position])
      }
      guard isRight(history.initial) else {
        throw MalformedHistory(
          "found an append to the initial value \(history.text(history.initial)); expected a string or a list",
          at: positions[object.positions[first]])
      }
    }
  }
}
