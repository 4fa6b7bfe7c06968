import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// The append-only history of client operations. Generated requests are recomputed from their numbers instead of
/// being stored.
@usableFromInline struct OperationHistory<P: Program>: Sendable {
  /// `replaced` means that a client has chosen another request for a pending operation.
  @usableFromInline enum EntryKind: UInt8, Sendable { case invoked, replaced, completed, lost }

  @usableFromInline var entries = ChunkedArray<
    (number: UInt64, at: Instant, process: Int32, entryKind: EntryKind)
  >()
  /// The responses of completed operations, in history order.
  @usableFromInline var responses = ChunkedArray<P.Response>()
  /// The reasons why clients terminated, with one element for each operation that a termination interrupted, in
  /// history order.
  @usableFromInline var reasons: [StaticText] = []
  /// The pending operations in invocation order.
  @usableFromInline var open: ContiguousArray<(number: UInt64, process: Int32)> = []
  @usableFromInline var outcomes = (ok: UInt64(0), fail: UInt64(0), info: UInt64(0))
  /// The number of workload operations that became due so far, including operations skipped because no process was
  /// up.
  @usableFromInline var arrivals: UInt64 = 0
  /// The number of iterations of the closed-loop workload for each client. Index 0 is the first process that the
  /// workload targets.
  @usableFromInline var turns: [UInt64] = []
  /// The clients of the turns that were not taken, because the workload had stopped.
  @usableFromInline var stoppedTurns: [Int] = []
  @usableFromInline var isArrivalScheduled = false
  /// The client-generated operations, keyed by number.
  var chosen: [UInt64: Operation] = [:]

  @inlinable
  mutating func invoke(_ number: UInt64, by process: Int, at now: Instant) {
    let process = Int32(truncatingIfNeeded: process)
    entries.append((number, now, process, .invoked))
    open.append((number, process))
  }

  @inlinable
  mutating func complete(_ number: UInt64, _ response: P.Response, at now: Instant) {
    var position = 0
    while position < open.count, open[position].number != number { position += 1 }
    precondition(position < open.count, "an operation must complete only once, after its invocation")
    entries.append((number, now, open[position].process, .completed))
    open.remove(at: position)
    responses.append(response)
    switch response.kind {
    case .ok: outcomes.ok &+= 1
    case .fail: outcomes.fail &+= 1
    case .info: outcomes.info &+= 1
    }
  }

  /// Marks the pending operations of a terminated client process as having an unknown outcome.
  mutating func lose(of process: Int, _ reason: StaticText, at now: Instant) {
    for operation in open where Int(operation.process) == process {
      entries.append((operation.number, now, operation.process, .lost))
      reasons.append(reason)
      outcomes.info += 1
    }
    open.removeAll { Int($0.process) == process }
  }

  /// Builds the complete history. Operations still pending at `end` get an unknown outcome.
  func history(endingAt end: Instant, _ request: (UInt64) -> some RecordedOperation) -> [HistoryEvent] {
    var events: [HistoryEvent] = []
    events.reserveCapacity(entries.count + open.count)
    var responses = responses.all.makeIterator()
    var lost = 0
    var names: [UInt64: StaticText] = [:]
    for entry in entries.all where entry.entryKind != .replaced {
      var name = entry.entryKind == .invoked ? nil : names.removeValue(forKey: entry.number)
      var kind = HistoryEvent.Kind.invoke
      var fields: [(name: StaticText, value: Value)]
      var errorClues: [Clue]?
      switch entry.entryKind {
      case .invoked, .replaced:
        let request = request(entry.number)
        name = request.name
        fields = request.arguments
        names[entry.number] = name
      case .completed:
        guard let response = responses.next() else { preconditionFailure("a completed operation has no response") }
        kind = .outcome(response.kind)
        fields = response.results
        if response.kind != .ok { errorClues = (response as? Outcome)?.errorClues }
      case .lost:
        kind = .outcome(.info)
        fields = [("error", .text(reasons[lost].description))]
        errorClues = [.kind("client-lost")]
        lost += 1
      }
      events.append(
        HistoryEvent(
          operation: entry.number, kind: kind, at: entry.at, process: Int(entry.process),
          name: name ?? request(entry.number).name,
          fields: fields.map { .init(name: $0.name, value: $0.value) }))
      events[events.count - 1].errorClues = errorClues
    }
    for operation in open {
      events.append(
        HistoryEvent(
          operation: operation.number, kind: .outcome(.info), at: end, process: Int(operation.process),
          name: request(operation.number).name,
          fields: [.init(name: "error", value: .text(HistoryEvent.runEnded.description))]))
    }
    return events
  }
}

/// An append-only list stored in fixed-size chunks, so that growing never moves existing elements.
@usableFromInline struct ChunkedArray<Element: Sendable>: Sendable {
  @usableFromInline var full: ContiguousArray<ContiguousArray<Element>> = []
  @usableFromInline var last: ContiguousArray<Element> = []
  @inlinable static var size: Int { 4_096 }

  @inlinable
  var count: Int { full.count &* Self.size &+ last.count }

  @inlinable
  mutating func append(_ element: Element) {
    if last.count == Self.size {
      full.append(last)
      last = []
      last.reserveCapacity(Self.size)
    }
    last.append(element)
  }

  subscript(index: Int) -> Element {
    let (chunk, position) = index.quotientAndRemainder(dividingBy: Self.size)
    return chunk < full.count ? full[chunk][position] : last[position]
  }

  /// All elements copied into one array, which generic code iterates much faster than the chunks.
  var all: [Element] {
    var all: [Element] = []
    all.reserveCapacity(count)
    for chunk in full + [last] { all += chunk }
    return all
  }
}
