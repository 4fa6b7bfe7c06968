import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// The growing history of client operations. Requests are not stored, but computed from their numbers.
@usableFromInline struct OperationHistory<P: Program>: Sendable {
  @usableFromInline enum Fact: UInt8, Sendable { case invoked, answered, lost }

  @usableFromInline var lines = Chunks<(number: UInt64, at: Instant, process: Int32, fact: Fact)>()
  /// In the order of their lines.
  @usableFromInline var responses = Chunks<P.Response>()
  /// The reasons for which operations were lost, in the order of their lines.
  @usableFromInline var reasons: [StaticText] = []
  /// In order of invocation.
  @usableFromInline var open: ContiguousArray<(number: UInt64, process: Int32)> = []
  @usableFromInline var outcomes = (ok: UInt64(0), fail: UInt64(0), info: UInt64(0))
  /// The number of operations that were due so far, whether or not a process was up to take them.
  @usableFromInline var arrivals: UInt64 = 0
  /// The number of turns that each client has taken, by process index minus that of the first target.
  @usableFromInline var turns: [UInt64] = []
  /// The operations that clients have chosen themselves, by number.
  var chosen: [UInt64: Operation] = [:]

  @inlinable
  mutating func invoke(_ number: UInt64, by process: Int, at now: Instant) {
    let process = Int32(truncatingIfNeeded: process)
    lines.append((number, now, process, .invoked))
    open.append((number, process))
  }

  @inlinable
  mutating func answer(_ number: UInt64, _ response: P.Response, at now: Instant) {
    var place = 0
    while place < open.count, open[place].number != number { place += 1 }
    precondition(place < open.count, "an operation is answered once, after it was invoked")
    lines.append((number, now, open[place].process, .answered))
    open.remove(at: place)
    responses.append(response)
    switch response.kind {
    case .ok: outcomes.ok &+= 1
    case .fail: outcomes.fail &+= 1
    case .info: outcomes.info &+= 1
    }
  }

  /// The client's process has ended, so its open operations will never get an answer.
  mutating func lose(of process: Int, _ reason: StaticText, at now: Instant) {
    for operation in open where Int(operation.process) == process {
      lines.append((operation.number, now, operation.process, .lost))
      reasons.append(reason)
      outcomes.info += 1
    }
    open.removeAll { Int($0.process) == process }
  }

  /// The complete history. Operations that are still open at the end get an unknown outcome.
  func history(endingAt end: Instant, _ request: (UInt64) -> some RecordedOperation) -> [HistoryEvent] {
    var events: [HistoryEvent] = []
    events.reserveCapacity(lines.count + open.count)
    var responses = responses.all.makeIterator()
    var lost = 0
    var names: [UInt64: StaticText] = [:]
    for line in lines.all {
      var name = line.fact == .invoked ? nil : names.removeValue(forKey: line.number)
      var kind = HistoryEvent.Kind.invoke
      var fields: [(name: StaticText, value: Value)]
      switch line.fact {
      case .invoked:
        let request = request(line.number)
        (name, fields) = (request.name, request.arguments)
        names[line.number] = name
      case .answered:
        guard let response = responses.next() else { preconditionFailure("each answered operation has a response") }
        (kind, fields) = (.outcome(response.kind), response.results)
      case .lost:
        kind = .outcome(.info)
        fields = [("error", .text(reasons[lost].description))]
        lost += 1
      }
      events.append(
        HistoryEvent(
          operation: line.number, kind: kind, at: line.at, process: Int(line.process),
          name: name ?? request(line.number).name,
          fields: fields.map { .init(name: $0.name, value: $0.value) }))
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

/// An append-only list that is stored in chunks of one size, so that growing never moves existing elements.
@usableFromInline struct Chunks<Element: Sendable>: Sendable {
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

  /// A copy of all elements. Generic code reads it much faster than the chunks.
  var all: [Element] {
    var all: [Element] = []
    all.reserveCapacity(count)
    for chunk in full + [last] { all += chunk }
    return all
  }
}
