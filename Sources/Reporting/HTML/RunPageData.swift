import FaultlineEngine
import FaultlineText
import Foundation

/// Serializes the data embedded in a run's HTML report: a JSON header followed by columns of varints.
///
/// Each column has one of three encodings: `v` (plain numbers below 2³²), `d` (zigzag deltas from the previous
/// row), or `t` (the numbers in a string column, as deltas from the same position in the previous string with the
/// same template). Layout: the header length as a varint, the header, then the columns in header order.
struct RunPageData {
  private let record: RunRecord
  private let story: RunStory
  private let lanes: Lanes
  private var texts = TraceStrings()
  /// The name, the encoding, the number of values and the size in bytes of each column.
  private var columns: [[Any]] = []
  private var content: [UInt8] = []

  init(_ record: RunRecord, _ story: RunStory, _ lanes: Lanes) {
    self.record = record
    self.story = story
    self.lanes = lanes
    if let trace = record.trace {
      texts = trace.texts
      add(trace)
    }
    addLanes()
    addOperations()
  }

  var bytes: [UInt8] {
    let header = header
    var bytes: [UInt8] = []
    Self.append(UInt64(header.count), to: &bytes)
    return bytes + header + content
  }

  // MARK: Columns

  private mutating func add(_ trace: EventTrace) {
    let messages = trace.messages
    let changes = trace.changes
    let operations = trace.operations
    let tick = tick
    deltas("at", trace.events.lazy.map { $0.at / tick })
    plain("event", trace.events.lazy.map(\.kind.rawValue))
    // The process, message and cause of an arrival are stored with the message that ended in this event.
    let events = trace.events
    let isArrival = events.indices.map { index in
      let event = events[index]
      return event.kind == .message && event.detail > 0 && Int(messages[Int(event.detail) - 1].endIn) == index + 1
    }
    plain("process", events.indices.lazy.map { isArrival[$0] ? 0 : events[$0].process + 1 })
    plain("detail", events.indices.lazy.map { isArrival[$0] ? 0 : events[$0].detail })
    // Causes are stored as distances, which are mostly small.
    plain(
      "cause",
      events.indices.lazy.map { index -> Int in
        isArrival[index] || events[index].cause == 0 ? 0 : index + 2 - Int(events[index].cause)
      })
    deltas("sentIn", messages.lazy.map(\.sentIn))
    plain("took", messages.lazy.map { $0.endIn == 0 ? 0 : $0.endIn - $0.sentIn + 1 })
    plain("from", messages.lazy.map(\.from))
    plain("to", messages.lazy.map(\.to))
    plain("kind", messages.lazy.map(\.kind))
    plain("fate", messages.lazy.map(Self.fate))
    plain("fault", messages.lazy.map { $0.fault + 1 })
    text("words", trace.summaries)
    deltas("changeIn", changes.lazy.map(\.event))
    plain("changeOf", changes.lazy.map(\.process))
    plain("changeName", changes.lazy.map(\.name))
    text("value", trace.values)
    deltas("openSyncIn", trace.openSyncs.lazy.map(\.event))
    plain("openSyncOf", trace.openSyncs.lazy.map(\.process))
    deltas("opNumber", operations.lazy.map(\.number))
    deltas("askedIn", operations.lazy.map(\.invokedIn))
    plain("answered", operations.lazy.map { $0.completedIn == 0 ? 0 : $0.completedIn - $0.invokedIn + 1 })
  }

  /// Encodes a message's outcome as a byte. The flag 32 marks a duplicate, and the flag 64 marks a held-back
  /// message.
  private static func fate(of message: EventTrace.Message) -> UInt8 {
    let outcome: UInt8 =
      switch message.outcome {
      case .inFlight: 0
      case .delivered: 1
      case .waited: 2
      case .lost(let reason): 3 + UInt8(reason.rawValue)
      }
    return outcome + (message.isCopy ? 32 : 0) + (message.isHeld ? 64 : 0)
  }

  private mutating func addLanes() {
    let segments = lanes.all.enumerated().flatMap { process, lane in
      [("role", lane.role), ("clock", lane.clock), ("disk", lane.disk), ("output", lane.output)].flatMap {
        strip, segments in
        segments.map { (process: process, strip: strip, segment: $0) }
      }
    }
    let tick = tick
    plain("laneOf", segments.map { $0.process })
    text("strip", segments.map { $0.strip })
    deltas("pieceFrom", segments.map { $0.segment.from / tick })
    deltas("pieceUntil", segments.map { $0.segment.until / tick })
    text("pieceKind", segments.map { $0.segment.kind })
    text("pieceLabel", segments.map { $0.segment.label })
  }

  private mutating func addOperations() {
    let positions = Dictionary(record.processes.enumerated().map { ($1, $0) }) { first, _ in first }
    let operations = record.operations
    deltas("number", operations.lazy.map(\.number))
    plain("client", operations.lazy.map { positions[$0.process] ?? 0 })
    deltas("call", operations.lazy.map(\.call))
    deltas("length", operations.lazy.map { max(0, ($0.end ?? $0.call - 1) - $0.call + 1) })
    plain("outcome", operations.lazy.map(\.outcome.rawValue))
    text("asked", operations.map(\.text))
    text("answer", operations.map(\.response))
  }

  private mutating func plain<Values: Sequence>(_ name: String, _ values: Values)
  where Values.Element: BinaryInteger { add(name, "v", values.lazy.map { UInt64($0) }) }

  private mutating func deltas<Values: Sequence>(_ name: String, _ values: Values)
  where Values.Element: BinaryInteger {
    var last: Int64 = 0
    let deltas = values.lazy.map { value -> UInt64 in
      defer { last = Int64(truncatingIfNeeded: value) }
      return Self.zigzag(Int64(truncatingIfNeeded: value) &- last)
    }
    add(name, "d", deltas)
  }

  private mutating func text(_ name: String, _ values: [String]) {
    var column = TraceStrings.Column()
    for value in values { texts.append(value, to: &column) }
    text(name, column)
  }

  private mutating func text(_ name: String, _ column: TraceStrings.Column) {
    plain(name, column.templates)
    var last = texts.templates.map { template in
      [Int64](repeating: 0, count: template.utf8.count { $0 == TraceStrings.number || $0 == TraceStrings.hash })
    }
    var numbers = column.numbers.makeIterator()
    var deltas: [UInt64] = []
    deltas.reserveCapacity(column.numbers.count)
    for template in column.templates.lazy.map({ Int($0) }) {
      for slot in last[template].indices {
        let number = numbers.next()!
        deltas.append(Self.zigzag(number &- last[template][slot]))
        last[template][slot] = number
      }
    }
    add(name + "#", "t", deltas)
  }

  private mutating func add(_ name: String, _ form: String, _ values: some Sequence<UInt64>) {
    let start = content.count
    var count = 0
    for value in values {
      Self.append(value, to: &content)
      count += 1
    }
    columns.append([name, form, count, content.count - start])
  }

  private static func zigzag(_ value: Int64) -> UInt64 { UInt64(bitPattern: value << 1 ^ value >> 63) }

  private static func append(_ value: UInt64, to bytes: inout [UInt8]) {
    var value = value
    while value >= 128 {
      bytes.append(UInt8(value & 127) | 128)
      value >>= 7
    }
    bytes.append(UInt8(value))
  }

  // MARK: Header

  /// The resolution of event timestamps in nanoseconds: 1 for runs shorter than ten seconds, and 1,000 for longer
  /// runs.
  private var tick: Int64 { (record.trace?.end.nanoseconds ?? 0) < 10_000_000_000 ? 1 : 1_000 }

  private var header: [UInt8] {
    let summary = record.summary
    let trace = record.trace
    let focus = story.focus
    var header: [String: Any] = [
      "end": trace?.end.nanoseconds ?? summary.virtualNS, "tick": tick, "hasTrace": trace != nil,
      "nodes": trace?.nodes ?? record.processes.count, "processes": record.processes, "rows": lanes.rows,
      "kinds": trace?.kinds ?? [], "names": trace?.names ?? [], "templates": texts.templates,
      "reasons": DropReason.allCases.map(\.name.description), "focus": [focus.lowerBound, focus.upperBound],
      // The initial selection: the state of this process at this time.
      "subject": story.subject, "moment": story.moment ?? -1, "columns": columns,
    ]
    header["faults"] = record.faults.enumerated().map { index, fault in
      let faultIntervals = record.faultIntervals.filter { $0.fault == index }.map { interval -> [String: Any] in
        [
          "from": interval.from, "until": interval.until ?? summary.virtualNS, "what": interval.action,
          "hosts": interval.hosts,
        ]
      }
      return ["name": fault.name, "words": fault.inWords, "strikes": faultIntervals] as [String: Any]
    }
    header["incidentRows"] = lanes.incidents.count
    header["incidents"] = lanes.incidents.bars.map { bar -> [String: Any] in
      let marks = bar.marks.map {
        ["at": $0.at, "kind": $0.kind.rawValue, "symbol": $0.symbol, "title": $0.title] as [String: Any]
      }
      return [
        "from": bar.from, "until": bar.until, "row": bar.row, "kind": bar.kind, "label": bar.label,
        "title": bar.title, "marks": marks,
      ]
    }
    header["alerts"] = record.alerts?.map {
      ["name": $0.name, "instance": $0.instance ?? "", "from": $0.from, "until": $0.until] as [String: Any]
    }
    header["violations"] = summary.violations.map {
      ["name": $0.invariant, "at": $0.atNS, "node": $0.node ?? "", "detail": $0.detail] as [String: Any]
    }
    if let explanation = record.explanation {
      header["explanation"] = [
        "operation": Self.line(explanation.operation), "order": explanation.order.map(Self.line),
        "around": explanation.around.map(Self.line),
      ]
    }
    // All values above are valid JSON. Sorted keys make the output deterministic.
    return Array(try! JSONSerialization.data(withJSONObject: header, options: .sortedKeys))
  }

  private static func line(_ line: RunRecord.Explanation.Line) -> [String: Any] {
    [
      "number": line.number, "process": line.process, "text": line.text, "call": line.call_ns,
      "end": line.end_ns as Any? ?? NSNull(),
    ]
  }
}
