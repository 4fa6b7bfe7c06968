import FaultlineNode

/// Reads the events of a history file one by one. docs/how-to/histories.md describes the formats.
///
/// An event is a map in EDN or JSON, or a line of Jepsen's log. The maps stand alone, or all in one list. Events of Jepsen's nemesis
/// are skipped.
package struct HistoryReader {
  private(set) var scanner: HistoryScanner
  private(set) var order = Pairing.Order.position
  private var isLog = false
  /// The bracket that opens the outer list; nil if there is none, or once it is closed.
  private var opening: Int?
  /// The number of events so far, including those of the nemesis.
  private var count = 0
  private let progress: (Int) -> Void

  /// - Parameters:
  ///   - bytes: must stay valid as long as the reader is used.
  ///   - progress: called from time to time with the number of bytes read so far.
  package init(_ bytes: UnsafeBufferPointer<UInt8>, file: String, progress: @escaping (Int) -> Void = { _ in })
    throws(HistoryError)
  {
    scanner = HistoryScanner(file: file, bytes: bytes)
    self.progress = progress
    try scanner.blank()
    if scanner.byte == UInt8(ascii: "[") || scanner.byte == UInt8(ascii: "(") {
      opening = scanner.position
      scanner.position += 1
      try scanner.blank()
    }
    isLog =
      opening == nil && !scanner.isAtEnd && scanner.byte != UInt8(ascii: "{") && scanner.byte != UInt8(ascii: "#")
    scanner.isJSON =
      scanner.byte == UInt8(ascii: "{")
      && bytes[(scanner.position + 1)...].first { $0 > 0x20 } == UInt8(ascii: "\"")
    // Jepsen gives each event an `index`, and its times are those for which it had scheduled the events. In Faultline's own lines,
    // only an outcome has an `index`.
    guard scanner.isJSON, opening == nil else { return }
    var ahead = self
    if let first = try ahead.next(), first.kind != .invoke || first.event == nil { order = .time }
  }

  /// Whether the file has the form of Faultline's own histories.
  package var isJSONLines: Bool { order == .time }

  /// The function and the value of each of the first events.
  package func sample() throws(HistoryError) -> [(function: String, value: Value)] {
    var ahead = self
    var events = [(function: String, value: Value)]()
    while events.count < 200, let record = try ahead.next() {
      events.append((record.function, record.value ?? .null))
    }
    return events
  }

  /// - Parameter takesValue: may consume the `value` of an event instead of the reader, and returns whether it has.
  @inline(__always)
  mutating func next(takesValue: (inout HistoryScanner) throws(HistoryError) -> Bool = { _ in false })
    throws(HistoryError) -> HistoryRecord?
  {
    while try hasEvent() {
      var record = HistoryRecord(place: scanner.position, line: scanner.line(at: scanner.position), ordinal: count)
      if isLog {
        guard try readLine(into: &record) else { continue }
      } else {
        try readMap(into: &record, takesValue)
      }
      count += 1
      if count & 0xFFFF == 0 { progress(scanner.position) }
      // Jepsen's clients have numbers.
      guard case .text(let name) = record.process, !scanner.isJSON || name == "nemesis" else { return record }
    }
    return nil
  }

  private mutating func hasEvent() throws(HistoryError) -> Bool {
    if let opening {
      let end: Unicode.Scalar = scanner.bytes[opening] == UInt8(ascii: "[") ? "]" : ")"
      if try scanner.hasMore(before: end, since: opening) { return true }
      self.opening = nil
      try scanner.blank()
      guard scanner.isAtEnd else { throw scanner.error("found \(scanner.found); expected the end of the file") }
    }
    if !isLog { try scanner.blank() }
    guard scanner.isAtEnd, count == 0 else { return !scanner.isAtEnd }
    throw scanner.error("the file has no event; expected a history in EDN or JSON, or Jepsen's log", at: 0)
  }

  // MARK: Maps

  @inline(__always)
  private mutating func readMap(
    into record: inout HistoryRecord, _ takesValue: (inout HistoryScanner) throws(HistoryError) -> Bool
  ) throws(HistoryError) {
    if scanner.byte == UInt8(ascii: "#") {
      scanner.skip { !HistoryScanner.isDelimiter($0) }
      try scanner.blank()
    }
    guard scanner.byte == UInt8(ascii: "{") else {
      throw scanner.error("found \(scanner.found); expected an event such as {:type :invoke, :f :read, …}")
    }
    scanner.position += 1
    var hasKind = false
    while try scanner.hasMore(before: "}", since: record.place) {
      let key = scanner.position
      let name = try scanner.name()
      try scanner.beginValue(ofKeyAt: key)
      switch name {
      case "type":
        record.kind = try kind()
        hasKind = true
      case "f", "op": record.function = try text()
      case "value": if try !takesValue(&scanner) { record.value = try scanner.value() }
      case "process": record.process = try scanner.value()
      case "time", "time_ns": record.time = try integer(key)
      case "index":
        let index = try integer(key)
        if order == .time { record.index = UInt64(clamping: index) } else { record.event = index }
      default: try read(name, at: key, into: &record)
      }
    }
    guard hasKind else { throw scanner.error("this event has no 'type'; it is required", at: record.place) }
  }

  private mutating func read(_ name: HistoryScanner.Word, at key: Int, into record: inout HistoryRecord)
    throws(HistoryError)
  {
    switch name {
    case "key": record.key = try scanner.value()
    // Jepsen's tests add keys of their own, with any meaning.
    case _ where !scanner.isJSON: _ = try scanner.value()
    case "operation": record.number = UInt64(bitPattern: try integer(key))
    case "expected": record.expected = try scanner.value()
    case "argument": record.argument = try scanner.value()
    case "result": record.result = try text()
    case "consistency": record.consistency = try text()
    case "server": record.server = try text()
    default: _ = try scanner.value()
    }
  }

  @inline(__always)
  private mutating func kind() throws(HistoryError) -> HistoryEvent.Kind {
    let place = scanner.position
    guard let kind = Self.kind(try scanner.name()) else {
      throw scanner.error(
        "found the type \(scanner.description(at: place)); expected invoke, ok, fail or info", at: place)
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
    if let letters = scanner.letters() { return try scanner.text(letters) }
    return try scanner.value().description
  }

  @inline(__always)
  private mutating func integer(_ key: Int) throws(HistoryError) -> Int64 {
    if let integer = scanner.plainInteger() { return integer }
    let place = scanner.position
    let value = try scanner.value()
    // Jepsen writes -1 if it has no time.
    if let integer = value.integer, integer >= 0 || !scanner.isJSON || opening != nil { return integer }
    throw scanner.error(
      "\(scanner.description(at: key)): found \(value); expected a whole number from 0", at: place)
  }

  // MARK: Jepsen's log

  /// Reads a line such as `INFO  jepsen.util - 3 :ok :cas [1 2]`, and returns false if it has no event of a client.
  private mutating func readLine(into record: inout HistoryRecord) throws(HistoryError) -> Bool {
    let whole = scanner.word { $0 != UInt8(ascii: "\n") }
    scanner.position = min(whole.upperBound + 1, scanner.bytes.count)
    var line = HistoryScanner(
      file: scanner.file, bytes: UnsafeBufferPointer(rebasing: scanner.bytes[..<whole.upperBound]))
    line.position = whole.lowerBound
    while !line.isAtEnd {
      let process = line.plainInteger()
      line.skip { $0 > 0x20 }
      line.skip { $0 <= 0x20 }
      guard let process, let kind = line.letters().flatMap({ Self.kind(.init(line.bytes[$0])) }) else { continue }
      record.process = .integer(process)
      record.kind = kind
      record.function = try line.value().description
      record.value = try line.value()
      return true
    }
    return false
  }
}
