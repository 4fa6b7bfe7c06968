import FaultlineNode

extension Transactions {
  /// Builds a transaction history from the `txn` operations of a run.
  ///
  /// - Parameter processes: the names of the run's processes.
  /// - Throws: if a client reported a malformed transaction. The error's position is the event index.
  package init(_ events: [HistoryEvent], processes: [String]) throws(MalformedHistory) {
    var assembly = TransactionAssembly(.run)
    for (position, event) in events.enumerated() where event.name == "txn" {
      var record = HistoryRecord(event, by: processes[event.process], at: position)
      // A client's threads are not ordered relative to each other.
      if let thread = event.fields.first(where: { $0.name == "thread" }) {
        record.process = .text("process \(thread.value) of \(record.process)")
      }
      try assembly.add(record, hasMicroOps: false)
    }
    self = try assembly.finish()
  }

  /// Reads a transaction history from a file.
  ///
  /// - Parameter initial: the value of each register before the first write, which no transaction may write.
  package init(_ reader: HistoryReader, initial: Value = .null) throws(HistoryError) {
    var reader = reader
    var assembly = TransactionAssembly(reader.order, initial: initial)
    // The end offset of the last value parsed as micro-ops, which may belong to a nemesis event.
    var position = -1
    while let record = try reader.next(parseValue: { scanner throws(HistoryError) in
      guard try assembly.readMicroOps(from: &scanner) else { return false }
      position = scanner.position
      return true
    }) {
      do { try assembly.add(record, hasMicroOps: position > record.position) } catch {
        throw reader.scanner.error(error.message, at: error.position)
      }
    }
    do { self = try assembly.finish() } catch { throw reader.scanner.error(error.message, at: error.position) }
  }
}

/// Assembles transactions from their records.
private struct TransactionAssembly {
  private struct Invocation {
    var microOps = ParsedTransaction()
    var call: Int64 = 0
    var process = 0
    var number: UInt64 = 0
    var ordinal = 0
    var position = 0
    var line = 0
  }

  private var history = Transactions()
  private var pairing: Pairing
  /// The micro-ops of the current record.
  private var microOps = ParsedTransaction()
  /// The pending transactions, plus free slots whose storage is reused.
  private var invocations: [Invocation] = []
  private var free: [Int] = []
  /// For each process, its last transaction that did not fail and the event index of that transaction's outcome.
  private var tails: [(transaction: Int32, ordinal: Int)] = []
  /// The last micro-op that accessed each key, and the last version written to it.
  private var last: ContiguousArray<(microOp: Int32, version: Int32)> = []
  /// The transactions that reported read results but whose outcome is unknown. Their reads are checked only if the
  /// transaction turns out to have committed.
  private var uncertain: [(transaction: Int, microOps: ParsedTransaction)] = []
  private var hasRegisters = false
  private var recent = ParsedTransaction.RecentLists()

  private let initial: Int64

  init(_ order: Pairing.EventOrdering, initial: Value = .null) {
    var codes = ValueCodes()
    self.initial = codes.code(of: initial)
    history.codes = codes
    pairing = Pairing(order)
    history.hasTimes = order == .run
  }

  mutating func readMicroOps(from scanner: inout HistoryScanner) throws(HistoryError) -> Bool {
    try microOps.read(from: &scanner, &history.codes, recent)
  }

  /// Adds a record to the history. `hasMicroOps` is true if `readMicroOps` already parsed the record's value.
  mutating func add(_ record: borrowing HistoryRecord, hasMicroOps: Bool) throws(MalformedHistory) {
    let process = try pairing.advance(to: record)
    let wrong = hasMicroOps ? nil : microOps.set(to: record.value ?? .null, &history.codes)
    if initial != ValueCodes.null { microOps.erase(initial) }
    var isImplied = false
    let slot: Int
    if case .outcome = record.kind {
      switch try pairing.close(record, by: process) {
      case .invoked(let known): slot = known
      case .implied(let call):
        slot = begin(record, by: process, at: call)
        isImplied = true
      }
    } else {
      slot = begin(record, by: process, at: pairing.moment)
      try pairing.open(record, by: process, as: slot)
      history.hasInvocations = true
    }
    // An unsuccessful outcome need not repeat the micro-ops.
    if let wrong, record.kind == .invoke || record.kind == .outcome(.ok) || isImplied {
      throw MalformedHistory(
        "found \(wrong.brief) in a transaction; expected a list of micro-operations such as [r, x, [1, 2]], [append, x, 3] or [w, x, 3]",
        at: record.position)
    }
    guard case .outcome(let outcome) = record.kind else { return swap(&microOps, &invocations[slot].microOps) }
    if outcome != .ok, !isImplied, wrong != nil || !microOps.hasSameWrites(as: invocations[slot].microOps) {
      swap(&microOps, &invocations[slot].microOps)
    }
    if record.number == nil { invocations[slot].number = UInt64(clamping: record.event ?? Int64(record.ordinal)) }
    invocations[slot].position = record.position
    try end(slot, outcome, ordinal: record.ordinal)
  }

  private mutating func begin(_ record: borrowing HistoryRecord, by process: Int, at call: Int64) -> Int {
    if free.isEmpty {
      free.append(invocations.count)
      invocations.append(Invocation())
    }
    let slot = free.removeLast()
    invocations[slot].call = call
    invocations[slot].process = process
    invocations[slot].number = record.number ?? UInt64(clamping: record.event ?? Int64(record.ordinal))
    invocations[slot].ordinal = record.ordinal
    invocations[slot].position = record.position
    invocations[slot].line = record.line
    return slot
  }

  /// Completes the transaction in `slot` and adds it to the history with the current `microOps`.
  private mutating func end(_ slot: Int, _ outcome: OutcomeKind, ordinal: Int) throws(MalformedHistory) {
    let process = invocations[slot].process
    let position = invocations[slot].position
    guard history.microOps.count + microOps.microOps.count < 1 << 30, history.count < 1 << 29 else {
      throw MalformedHistory("found more than 500 million transactions; expected fewer", at: position)
    }
    let index = Int32(history.count)
    var transaction = Transactions.Transaction(
      call: invocations[slot].call, end: outcome == .ok ? pairing.moment : .max, number: invocations[slot].number,
      line: Int32(truncatingIfNeeded: invocations[slot].line), firstMicroOp: Int32(history.microOps.count),
      process: Int32(process), outcome: outcome, isCommitted: outcome == .ok)
    while tails.count <= process { tails.append((-1, 0)) }
    if process > 0, outcome != .fail {
      if tails[process].ordinal < invocations[slot].ordinal { transaction.previous = tails[process].transaction }
      tails[process] = (outcome == .ok ? index : -1, ordinal)
    }
    history.transactions.append(transaction)
    free.append(slot)
    for microOp in microOps.microOps { try add(microOp, to: index, at: position) }
    if outcome == .ok {
      Self.recordReads(microOps, of: Int(index), in: &history)
      for (offset, microOp) in microOps.microOps.enumerated() where !microOp.text.isEmpty {
        recent[microOp.key] = (
          microOp.key, microOp.text, history.microOps[Int(transaction.firstMicroOp) + offset].target
        )
      }
    } else if outcome == .info, microOps.microOps.contains(where: \.hasResult) {
      uncertain.append((Int(index), microOps))
    }
  }

  @inline(__always)
  private mutating func add(_ microOp: ParsedTransaction.MicroOp, to transaction: Int32, at position: Int)
    throws(MalformedHistory)
  {
    if microOp.kind == .append || microOp.list != nil {
      history.hasLists = true
    } else if microOp.kind == .write || microOp.value != ValueCodes.null {
      hasRegisters = true
    }
    guard !history.hasLists || !hasRegisters else {
      throw MalformedHistory(
        "found both lists and single values; expected either appends and lists, or writes and values", at: position)
    }
    let key = history.keys.number(of: microOp.key)
    if key == last.count {
      last.append((-1, -1))
      history.roots.append(-1)
    }
    let previous = exchange(&last[Int(key)].microOp, with: Int32(history.microOps.count))
    let isOwn = previous >= history.transactions[Int(transaction)].firstMicroOp
    let version = microOp.kind == .read ? -1 : try write(microOp.value, to: key, by: transaction, at: position)
    history.microOps.append(
      .init(
        key: key, target: version, previous: isOwn ? previous : -1,
        kind: microOp.kind == .read ? .unknownRead : .write
      ))
  }

  private mutating func write(_ value: Int64, to key: Int32, by transaction: Int32, at position: Int)
    throws(MalformedHistory)
    -> Int32
  {
    let version = history.version(value, of: key)
    let other = Int(history.versions[Int(version)].writer)
    // A client may retry a failed transaction.
    if other >= 0, history.transactions[Int(transaction)].outcome == .fail { return version }
    guard value != ValueCodes.null, other < 0 || history.transactions[other].outcome == .fail else {
      let what = "\(history.codes.value(of: value).brief) is written to \(history.name(ofKey: key))"
      throw MalformedHistory(
        "\(what)\(other < 0 ? "" : " a second time"); each write must use a unique value", at: position)
    }
    var earlier = exchange(&last[Int(key)].version, with: version)
    if earlier >= 0, history.versions[Int(earlier)].writer != transaction { earlier = -1 }
    if earlier >= 0 { history.versions[Int(earlier)].isLast = false }
    history.versions[Int(version)].writer = transaction
    history.versions[Int(version)].earlier = earlier
    history.versions[Int(version)].isLast = true
    return version
  }

  private static func recordReads(
    _ written: borrowing ParsedTransaction, of reader: Int, in history: inout Transactions
  ) {
    let first = Int(history.transactions[reader].firstMicroOp)
    let isComplete = history.transactions[reader].outcome == .ok
    for offset in written.microOps.indices {
      let microOp = written.microOps[offset]
      guard microOp.kind == .read, isComplete || microOp.hasResult else { continue }
      let key = history.microOps[first + offset].key
      var target = microOp.known
      if let list = microOp.list {
        for position in list {
          target = history.node(written.elements[position], after: target, key: key, reader: reader)
        }
      } else if microOp.value != ValueCodes.null {
        target = history.version(microOp.value, of: key)
        history.versions[Int(target)].node = 0
      }
      history.microOps[first + offset].target = target
      history.microOps[first + offset].kind = .read
    }
  }

  mutating func finish() throws(MalformedHistory) -> Transactions {
    for slot in Set(invocations.indices).subtracting(free).sorted(by: {
      invocations[$0].ordinal < invocations[$1].ordinal
    }) {
      microOps = invocations[slot].microOps
      try end(slot, .info, ordinal: .max)
    }
    history.processes = pairing.processes.values
    var unknown = history.transactions.indices.filter { history.transactions[$0].outcome == .info }
    var isGrowing = true
    while isGrowing {
      for transaction in unknown {
        history.transactions[transaction].isCommitted = history.microOps[history.microOps(of: transaction)].contains
        {
          $0.kind == .write && history.versions[Int($0.target)].node >= 0
        }
      }
      unknown.removeAll { history.transactions[$0].isCommitted }
      let committed = uncertain.filter { history.transactions[$0.transaction].isCommitted }
      uncertain.removeAll { history.transactions[$0.transaction].isCommitted }
      for (transaction, microOps) in committed { Self.recordReads(microOps, of: transaction, in: &history) }
      isGrowing = !committed.isEmpty
    }
    return history
  }
}

extension ParsedTransaction.MicroOp {
  fileprivate var hasResult: Bool { kind == .read && (list != nil || value != ValueCodes.null) }
}

extension Transactions {
  @inline(__always)
  fileprivate mutating func version(_ value: Int64, of key: Int32) -> Int32 {
    let version = values.number(of: value, in: key)
    if version == versions.count { versions.append(Version()) }
    return version
  }

  /// Finds or creates the prefix tree node for the list that extends `parent` by `element`.
  @inline(__always)
  fileprivate mutating func node(_ element: Int64, after parent: Int32, key: Int32, reader: Int) -> Int32 {
    let first = child(of: parent, key: key)
    guard first < 0 || nodes[Int(first)].element != element else { return first }
    let version = version(element, of: key)
    // A store that loses updates can have thousands of siblings, but few versions are in more than one node.
    var node = versions[Int(version)].node
    if node >= 0, nodes[Int(node)].parent != parent { node = first }
    while node >= 0, nodes[Int(node)].element != element { node = nodes[Int(node)].sibling }
    guard node < 0 else { return node }
    node = Int32(nodes.count)
    nodes.append(Node(element: element, version: version, parent: parent, sibling: first, reader: Int32(reader)))
    if parent < 0 { roots[Int(key)] = node } else { nodes[Int(parent)].child = node }
    if versions[Int(version)].node < 0 { versions[Int(version)].node = node }
    return node
  }
}
