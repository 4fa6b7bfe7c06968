import FaultlineNode

/// Reads the events of a history file one by one. docs/how-to/histories.md describes the formats.
///
/// An event is an EDN or JSON map, or a line of a Jepsen log. Maps appear either at the top level or in a single
/// outer list.
package struct HistoryReader {
  /// The parts of a file that are not events of clients.
  package struct Skipped: Hashable, Sendable {
    package var nemesisEvents: Int = 0
    /// The lines of a Jepsen log that have other content.
    package var lines: Int = 0

    package init() {}
  }

  /// Called each time that the end of the file is reached.
  package var didEnd: (Skipped) -> Void = { _ in }
  private var skipped = Skipped()
  private(set) var scanner: HistoryScanner
  private(set) var order = Pairing.EventOrdering.position
  private var isLog = false
  /// The offset of the outer list's opening bracket, or nil if there is no such list or it was closed.
  private var opening: Int?
  /// The number of events read so far, including nemesis events.
  private var count = 0
  private let progress: (Int) -> Void

  /// Creates a reader and detects the file format.
  ///
  /// - Parameters:
  ///   - bytes: the file contents, which must stay valid while the reader is in use.
  ///   - progress: called periodically with the number of bytes read so far.
  package init(_ bytes: UnsafeBufferPointer<UInt8>, file: String, progress: @escaping (Int) -> Void = { _ in })
    throws(HistoryError)
  {
    scanner = HistoryScanner(file: file, bytes: bytes)
    self.progress = progress
    try scanner.skipWhitespace()
    if scanner.byte == UInt8(ascii: "[") || scanner.byte == UInt8(ascii: "(") {
      opening = scanner.position
      scanner.position += 1
      try scanner.skipWhitespace()
    }
    isLog =
      opening == nil && !scanner.isAtEnd && scanner.byte != UInt8(ascii: "{") && scanner.byte != UInt8(ascii: "#")
    scanner.isJSON =
      scanner.byte == UInt8(ascii: "{")
      && bytes[(scanner.position + 1)...].first { $0 > 0x20 } == UInt8(ascii: "\"")
    // Jepsen gives every event an `index`, and its timestamps are scheduled times. In Faultline's format, only
    // outcomes have an `index`.
    guard scanner.isJSON, opening == nil else { return }
    var ahead = self
    if let first = try ahead.next(), first.kind != .invoke || first.event == nil { order = .time }
  }

  /// Whether the file uses Faultline's own JSON Lines format.
  package var isJSONLines: Bool { order == .time }

  /// Returns the function and value of the next 200 events, without advancing the reader.
  package func sample() throws(HistoryError) -> [(function: String, value: Value)] {
    var ahead = self
    var events = [(function: String, value: Value)]()
    while events.count < 200, let record = try ahead.next() {
      events.append((record.function, record.value ?? .null))
    }
    return events
  }

  /// Returns the next client event, or nil at the end of the file.
  ///
  /// - Parameter parseValue: a custom parser for an event's `value`. It returns true if it consumed the value, or
  ///   false to let the reader parse it.
  @inline(__always)
  mutating func next(parseValue: (inout HistoryScanner) throws(HistoryError) -> Bool = { _ in false })
    throws(HistoryError) -> HistoryRecord?
  {
    while try hasEvent() {
      var record = HistoryRecord(
        position: scanner.position, line: scanner.line(at: scanner.position), ordinal: count)
      if isLog {
        guard try readLine(into: &record) else { continue }
      } else {
        try readMap(into: &record, parseValue)
      }
      count += 1
      if count & 0xFFFF == 0 { progress(scanner.position) }
      guard case .text("nemesis") = record.process else { return record }
      skipped.nemesisEvents += 1
    }
    didEnd(skipped)
    return nil
  }

  private mutating func hasEvent() throws(HistoryError) -> Bool {
    if let opening {
      let end: Unicode.Scalar = scanner.bytes[opening] == UInt8(ascii: "[") ? "]" : ")"
      if try scanner.hasMore(before: end, since: opening) { return true }
      self.opening = nil
      try scanner.skipWhitespace()
      guard scanner.isAtEnd else { throw scanner.error("found \(scanner.found); expected the end of the file") }
    }
    if !isLog { try scanner.skipWhitespace() }
    guard scanner.isAtEnd, count == 0 else { return !scanner.isAtEnd }
    throw scanner.error("the file has no events; expected a history in EDN or JSON, or Jepsen's log", at: 0)
  }

  // MARK: Maps

  @inline(__always)
  private mutating func readMap(
    into record: inout HistoryRecord, _ parseValue: (inout HistoryScanner) throws(HistoryError) -> Bool
  ) throws(HistoryError) {
    if scanner.byte == UInt8(ascii: "#") {
      scanner.skip { !HistoryScanner.isDelimiter($0) }
      try scanner.skipWhitespace()
    }
    guard scanner.byte == UInt8(ascii: "{") else {
      throw scanner.error("found \(scanner.found); expected an event such as {:type :invoke, :f :read, …}")
    }
    scanner.position += 1
    var hasKind = false
    while try scanner.hasMore(before: "}", since: record.position) {
      let key = scanner.position
      let name = try scanner.name()
      try scanner.beginValue(ofKeyAt: key)
      switch name {
      case "type":
        record.kind = try kind()
        hasKind = true
      case "f", "op": record.function = try text()
      case "value": if try !parseValue(&scanner) { record.value = try scanner.value() }
      case "process": record.process = try scanner.value()
      case "time", "time_ns": record.time = try integer(key)
      case "index":
        let index = try integer(key)
        if order == .time { record.index = UInt64(clamping: index) } else { record.event = index }
      default: try read(name, at: key, into: &record)
      }
    }
    guard hasKind else { throw scanner.error("this event has no 'type'; it is required", at: record.position) }
  }

  private mutating func read(_ name: HistoryScanner.Word, at key: Int, into record: inout HistoryRecord)
    throws(HistoryError)
  {
    switch name {
    case "key": record.key = try scanner.value()
    // Jepsen tests add custom keys with arbitrary meanings.
    case _ where !scanner.isJSON: _ = try scanner.value()
    case "operation": record.number = UInt64(bitPattern: try integer(key))
    case "expected": record.expected = try scanner.value()
    case "argument": record.argument = try scanner.value()
    case "result": record.result = try text()
    case "consistency": record.consistency = try text()
    case "server": record.server = try text()
    case "error": record.error = try scanner.value().text
    default: _ = try scanner.value()
    }
  }

  @inline(__always)
  private mutating func kind() throws(HistoryError) -> HistoryEvent.Kind {
    let position = scanner.position
    guard let kind = Self.kind(try scanner.name()) else {
      throw scanner.error(
        "found the type \(scanner.description(at: position)); expected invoke, ok, fail or info", at: position)
    }
    return kind
  }

  @inline(__always)
  private static func kind(_ word: HistoryScanner.Word) -> HistoryEvent.Kind? {
    switch word {
    case "invoke": .invoke
    case "ok": .outcome(.ok)
    case "fail": .outcome(.fail)
    case "info": .outcome(.info)
    default: nil
    }
  }

  private mutating func text() throws(HistoryError) -> String {
    if let plainToken = scanner.plainToken() { return try scanner.text(plainToken) }
    return try scanner.value().description
  }

  @inline(__always)
  private mutating func integer(_ key: Int) throws(HistoryError) -> Int64 {
    if let integer = scanner.plainInteger() { return integer }
    let position = scanner.position
    let value = try scanner.value()
    // Jepsen writes -1 for a missing timestamp.
    if let integer = value.integer, integer >= 0 || !scanner.isJSON || opening != nil { return integer }
    throw scanner.error(
      "\(scanner.description(at: key)): found \(value); expected a nonnegative integer", at: position)
  }

  // MARK: Jepsen's log

  /// Parses a log line such as `INFO  jepsen.util - 3 :ok :cas [1 2]`. Returns false if it is not an event.
  private mutating func readLine(into record: inout HistoryRecord) throws(HistoryError) -> Bool {
    let whole = scanner.word { $0 != UInt8(ascii: "\n") }
    scanner.position = min(whole.upperBound + 1, scanner.bytes.count)
    var line = HistoryScanner(
      file: scanner.file, bytes: UnsafeBufferPointer(rebasing: scanner.bytes[..<whole.upperBound]))
    line.position = whole.lowerBound
    var isBlank = true
    // A process with a name counts only at the start of the message, because the log also has maps with keywords.
    var mayBeNamed = true
    while !line.isAtEnd {
      let start = line.position
      var process = line.plainInteger().map(Value.integer)
      if process == nil, mayBeNamed, line.byte == UInt8(ascii: ":") { process = try? line.value() }
      line.skip { $0 > 0x20 }
      isBlank = isBlank && line.position == start
      mayBeNamed = line.position > start && "-:".utf8.contains(line.bytes[line.position - 1])
      line.skip { $0 <= 0x20 }
      guard let process, let kind = line.plainToken().flatMap({ Self.kind(.init(line.bytes[$0])) }) else {
        continue
      }
      record.process = process
      record.kind = kind
      guard process != "nemesis" else { return true }
      record.function = try line.value().description
      record.value = try line.value()
      return true
    }
    if !isBlank { skipped.lines += 1 }
    return false
  }
}
