import FaultlineNode
import FaultlineTelemetry

/// The operations that a history may have.
package enum Vocabulary: Sendable {
  /// Those of a store.
  case store(Linearizability.Model)
  /// Those of any other workload.
  case functions([Function])
}

extension History {
  /// The history of a run.
  ///
  /// - Parameter processes: the names of the run's processes.
  /// - Throws: if clients have reported operations that no history of this vocabulary has. The place is the index of the event.
  package init(_ events: [HistoryEvent], processes: [String], _ vocabulary: Vocabulary) throws(Malformed) {
    var assembly = HistoryAssembly(vocabulary, initial: .null, order: .run, isKeyed: false)
    for (place, event) in events.enumerated() {
      try assembly.add(HistoryRecord(event, by: processes[event.process], at: place))
    }
    self = try assembly.finish()
  }

  /// The history in a file.
  ///
  /// - Parameter initial: the value of each object before the first operation.
  package init(_ reader: HistoryReader, _ vocabulary: Vocabulary, initial: Value = .null) throws(HistoryError) {
    let isKeyed = if case .store = vocabulary { try HistoryAssembly.isKeyed(reader) } else { false }
    var assembly = HistoryAssembly(vocabulary, initial: initial, order: reader.order, isKeyed: isKeyed)
    var reader = reader
    while let record = try reader.next() {
      do { try assembly.add(record) } catch { throw reader.scanner.error(error.message, at: error.place) }
    }
    do { self = try assembly.finish() } catch { throw reader.scanner.error(error.message, at: error.place) }
  }
}

/// Assembles a history from its records.
private struct HistoryAssembly {
  private struct Addition: Hashable {
    let key: Int32
    let element: Int32
  }

  private let vocabulary: Vocabulary
  /// nil unless the history is that of a store.
  private let model: Linearizability.Model?
  private var pairing: Pairing
  /// Whether values are pairs of a key and a value.
  private let isKeyed: Bool
  private var history: History
  /// For each process of `pairing`, its number in the history.
  private var processes: [Int32?] = []
  /// The elements that were added to sets, and those that every set contains from the beginning.
  private var added: Set<Addition> = []
  private var initialElements: Set<Int32> = []
  /// For each operation, the offset in the file of the record whose value counts.
  private var places: ContiguousArray<Int> = []

  private var order: Pairing.Order { pairing.order }

  init(_ vocabulary: Vocabulary, initial: Value, order: Pairing.Order, isKeyed: Bool) {
    self.vocabulary = vocabulary
    model = if case .store(let model) = vocabulary { model } else { nil }
    pairing = Pairing(order)
    self.isKeyed = isKeyed
    history = History(initial: model == .set ? Self.set(initial.elements) : initial)
    for element in initial.elements where model == .set { initialElements.insert(history.number(of: element)) }
  }

  /// Whether values are pairs of a key and a value. The first read decides, because it is invoked either with a key and
  /// nothing else, or with nothing. Without any read, values are keyed if all of them are pairs.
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

  mutating func add(_ record: HistoryRecord) throws(Malformed) {
    let process = try pairing.advance(to: record)
    guard case .outcome(let kind) = record.kind else {
      try pairing.open(record, by: process, as: history.operations.count)
      return try invoke(record, by: process, at: pairing.moment)
    }
    switch try pairing.close(record, by: process) {
    case .invoked(let place): try end(place, record, kind)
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

  private mutating func invoke(_ record: HistoryRecord, by process: Int, at moment: Int64) throws(Malformed) {
    let process = number(ofProcess: process)
    let function = try access(of: record)
    let (key, value, expected) = model == nil ? (record.key, nil, nil) : arguments(record, function)
    if key == nil, isKeyed || model == .kv {
      throw Malformed("this operation names no key; expected a pair of key and value", at: record.place)
    }
    if function == .cas, expected == nil, order == .position || record.key == nil {
      throw Malformed(
        "found the value \((value ?? .null)); expected a pair of the old and the new one", at: record.place)
    }
    var operation = History.Entry(
      process: process, function: function, key: history.number(of: key ?? .null),
      value: function == .read ? 0 : history.number(of: value ?? .null),
      expected: history.number(of: expected ?? .null), call: moment, number: record.number ?? UInt64(record.line))
    if function == .add, model != nil { try add(operation.value, to: operation.key, record) }
    if let consistency = record.consistency {
      operation.promise = consistency == "session" ? .session : consistency == "stale" ? .stale : .linearizable
    }
    let place = history.invoke(operation)
    var origin = History.Origin(line: record.line)
    if let time = record.time { origin.call = time }
    if let event = record.event { origin.index = event }
    if order != .run { history.origins.append(origin) }
    if let function = self.function(of: record) {
      var whole = Operation(function, key: record.key, value: record.value, expected: record.expected)
      whole.server = record.server
      let isCurrent = operation.promise == .linearizable
      let client = history.client(operation)
      history.calls.append(
        Call(
          place: place, number: operation.number, client: client, operation: whole, isCurrent: isCurrent,
          call: moment))
    }
    places.append(record.place)
    if record.number == nil { history.isNumbered = false }
  }

  private mutating func end(_ place: Int, _ record: HistoryRecord, _ kind: OutcomeKind) throws(Malformed) {
    let operation = history.operations[place]
    let begun = model == nil ? history.calls[place].operation.function : nil
    guard begun.map({ $0 == function(of: record) }) ?? (Self.function(named: record.function) == operation.function)
    else {
      throw Malformed(
        "\(record.name) ends with the operation '\(record.function)'; expected "
          + "'\(begun?.name.description ?? operation.function.name)', with which it began", at: record.place)
    }
    let outcome: History.Ending =
      switch kind {
      case .fail: .fail
      case .info: .unknown
      case .ok: record.result == "mismatch" ? .mismatch : .ok
      }
    let (value, expected) = try outcome == .ok && model != nil ? answer(record, to: operation) : (nil, nil)
    if model == nil {
      var whole = outcome == .mismatch ? .mismatch : Outcome(kind, value: record.value)
      whole.server = record.server
      whole.argument = record.argument
      history.calls[place].outcome = whole
      history.calls[place].stop = pairing.moment
    } else if operation.function == .add {
      // An element that was not added after all may be added again.
      if outcome == .fail || value != nil { added.remove(Addition(key: operation.key, element: operation.value)) }
      if let value { try add(value, to: operation.key, record) }
    }
    if value != nil { places[place] = record.place }
    history.end(place, outcome, value: value, expected: expected, index: record.index, at: pairing.moment)
    guard order != .run else { return }
    history.origins[place].endLine = Int32(truncatingIfNeeded: record.line)
    if let time = record.time { history.origins[place].end = time }
    if let event = record.event { history.origins[place].endIndex = event }
  }

  private mutating func add(
    _ element: Int32, to key: Int32, _ record: HistoryRecord
  ) throws(Malformed) {
    let isNew = added.insert(Addition(key: key, element: element)).inserted
    guard isNew, !initialElements.contains(element) else {
      throw Malformed(
        "\(history.text(element)) is added a second time; expected each element once", at: record.place)
    }
  }

  // MARK: Interpretation

  /// nil for a store, and for a function that the vocabulary does not have.
  private func function(of record: HistoryRecord) -> Function? {
    guard case .functions(let functions) = vocabulary else { return nil }
    // A history of one function need not name it.
    return functions.first {
      record.function.isEmpty ? $0.name == "txn" : $0.name.bytes.elementsEqual(record.function.utf8)
    }
  }

  private func access(of record: HistoryRecord) throws(Malformed) -> History.Access {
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
    throw Malformed("found \(found); expected one of \(expected)", at: record.place)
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

  /// The key, the value and the expected value, from separate fields or from Jepsen's single value; nil for what is
  /// missing.
  private func arguments(
    _ record: HistoryRecord, _ function: History.Access
  ) -> (key: Value?, value: Value?, expected: Value?) {
    func told(_ datum: Value?) -> Value? { if case .null? = datum { nil } else { datum } }
    var key = record.key
    var value = record.value
    if key == nil, isKeyed {
      if case .list(let pair)? = value, pair.count == 2 {
        (key, value) = (pair[0], pair[1])
      } else if function == .delete {
        key = told(value)
        value = nil
      }
    }
    if function == .cas, record.expected == nil, case .list(let pair)? = value, pair.count == 2 {
      return (key, pair[1], pair[0])
    }
    return (key, told(value), record.expected)
  }

  /// The value that an operation read or wrote. If the outcome has another value than the invocation, the outcome
  /// counts, as in Jepsen.
  private mutating func answer(
    _ record: HistoryRecord, to operation: History.Entry
  ) throws(Malformed) -> (value: Int32?, expected: Int32?) {
    let (key, value, expected) = arguments(record, operation.function)
    if let key, history.number(of: key) != operation.key {
      throw Malformed(
        "\(record.name) ends with the key \(key); expected \(history.text(operation.key)), with which it "
          + "began", at: record.place)
    }
    switch operation.function {
    case .read where model == .set:
      switch value {
      case .list(let elements)?, .set(let elements)?: return (history.number(of: Self.set(elements)), nil)
      // The read found no value, so the set is still empty.
      case nil where record.value != nil: return (history.number(of: Self.set([])), nil)
      default:
        throw Malformed(
          "found the value \((record.value ?? .null)); expected the elements of a set", at: record.place)
      }
    case .read: return (history.number(of: value ?? .null), nil)
    case .delete: return (nil, nil)
    case .write, .append, .add: return (value.map { history.number(of: $0) }, nil)
    case .cas:
      guard let value, let expected else { return (nil, nil) }
      return (history.number(of: value), history.number(of: expected))
    }
  }

  func finish() throws(Malformed) -> History {
    try checkAppends()
    return history
  }

  /// Checks that objects with appends hold only texts or only lists. Appends extend a text or a list, and are undefined
  /// for other values.
  private func checkAppends() throws(Malformed) {
    guard history.operations.contains(where: { $0.function == .append }) else { return }
    for object in Linearizability.objects(of: history) {
      let operations = object.places.map { history.operations[$0] }
      guard let first = operations.firstIndex(where: { $0.function == .append }) else { continue }
      let isList = history.appendsElements(object.places)
      func isRight(_ value: Int32) -> Bool {
        switch history.data[Int(value)] {
        case .null: true
        case .text: !isList
        case .list: isList
        default: false
        }
      }
      for (place, operation) in zip(object.places, operations) {
        let values = operation.function == .append ? [] : [operation.value, operation.expected]
        guard let wrong = values.first(where: { !isRight($0) }) else { continue }
        throw Malformed(
          "found the value \(history.text(wrong)) of \(history.text(object.key)), to which operations append; expected "
            + "texts alone or lists alone", at: places[place])
      }
      guard isRight(history.initial) else {
        throw Malformed(
          "found an append to the initial value \(history.text(history.initial)); expected a text or a list",
          at: places[object.places[first]])
      }
    }
  }
}
