import FaultlineLanguage
import FaultlinePrimitives
import FaultlineSystem
import FaultlineWorld

/// A time-varying multiplier for the request rate. The factors of several shapes are multiplied.
package struct TrafficShape: Hashable, Sendable {
  enum Kind: String, CaseIterable, Sendable { case daily, ramp, burst, random, trace }

  /// A row of a traffic trace: the request rate that applies from `second`, measured from the first row.
  struct Row: Hashable, Sendable {
    let second: Double
    let rate: Double
  }

  let kind: Kind
  var start = Nanoseconds.zero
  /// The length of a cycle, a ramp, a burst, or a random level.
  var length = Nanoseconds.seconds(1)
  /// The lowest and highest factors, in thousandths. A ramp or burst uses only `high`.
  var low: UInt64 = 500, high: UInt64 = 1_000
  /// The playback speed of a trace, in thousandths of a trace second per simulated second.
  var speed: UInt64 = 1_000
  var file: DataFile?
  var rows: [Row] = []
  /// The highest rate of a trace, in requests per second.
  var peak = 0.0

  var highestFactor: Double { Double(max(low, high, 1_000)) / 1e3 }

  /// The number of steps per `length` used to approximate a smooth shape.
  private static let smoothSteps: Int64 = 64
  /// The maximum number of steps for one shape in a run.
  private static let maxSteps: Int64 = 100_000

  /// The times at which the factor changes.
  fileprivate func changes(within duration: Nanoseconds) -> [Nanoseconds] {
    func every(_ step: Nanoseconds, from first: Nanoseconds = .zero, until last: Nanoseconds) -> [Nanoseconds] {
      let step = max(step, (last - first) / Self.maxSteps, Nanoseconds(1))
      return stride(from: first.count, to: last.count, by: Int(step.count)).map(Nanoseconds.init) + [last]
    }
    switch kind {
    case .daily: return every(length / Self.smoothSteps, until: duration)
    case .ramp: return every(length / Self.smoothSteps, from: start, until: start + length)
    case .burst: return [start, start + length]
    case .random: return every(length, until: duration)
    case .trace: return rows.map(time)
    }
  }

  private func time(of row: Row) -> Nanoseconds {
    Nanoseconds(Int64(min(row.second * 1e12 / Double(speed), Double(Distribution.longest.count))))
  }

  /// Returns the rate multiplier at `time`.
  ///
  /// - Parameter number: the shape's index in the list, which makes random shapes independent of each other.
  fileprivate func factor(at time: Nanoseconds, number: Int, _ choices: Choices) -> Double {
    let low = Double(low) / 1e3
    let high = Double(high) / 1e3
    switch kind {
    case .daily:
      let phase = Double(time.count % length.count) / Double(length.count)
      let height = 1 - abs(2 * phase - 1)
      // This polynomial is within 0.01 of (1 − cos(πx)) / 2, and the same on every machine.
      return low + (high - low) * height * height * (3 - 2 * height)
    case .ramp: return 1 + (high - 1) * min(max((time - start).seconds / length.seconds, 0), 1)
    case .burst: return (start..<start + length).contains(time) ? high : 1
    case .random:
      let word = choices.word(.meshTraffic, Entities(UInt64(number)), UInt64(time.count / length.count))
      return low + (high - low) * PortableMath.unit(word)
    case .trace: return rows[rows.indices.partitioningIndex { self.time(of: rows[$0]) > time } - 1].rate / peak
    }
  }
}

extension [TrafficShape] {
  /// Returns the product of all shapes as a rate curve, or nil if there are no shapes.
  func curve(within duration: Nanoseconds, seed: UInt64) -> RateCurve? {
    guard !isEmpty else { return nil }
    let choices = Choices(seed: seed)
    let times = Set(flatMap { $0.changes(within: duration) } + [.zero]).filter { $0 < duration }.sorted()
    return RateCurve(
      times.map { time in
        (.zero + time, enumerated().reduce(1) { $0 * $1.element.factor(at: time, number: $1.offset, choices) })
      })
  }
}

// MARK: - Keys

extension TrafficShape {
  private static let factor = Format<UInt64>.thousandths(0, 1_000_000, "a number from 0 to 1000")
  private static let speed = Format<UInt64>.thousandths(1, 1_000_000_000, "a number from 0.001 to 1000000")

  private static func keys(_ kind: Kind) -> Section<TrafficShape> {
    Section("A multiplier for the request rate.", TrafficShape(kind: kind)) {
      if kind == .ramp || kind == .burst {
        Key("at", \.start, .duration, "The start time of the ramp or burst.").required
        Key("for", \.length, .positiveDuration, "The duration of the ramp or burst.").required
        Key("factor", \.high, factor, "The factor during a burst, or the final factor of a ramp.").required
      }
      if kind == .daily || kind == .random {
        Key("every", \.length, .positiveDuration, "The length of a day, or of one random level.").required
        Key("low", \.low, factor, "The lowest factor.")
        Key("high", \.high, factor, "The highest factor.")
      }
    }
  }

  private init(trace field: Field) throws(ScenarioError) {
    let fields = try FieldReader(field.value, name: field.name, keys: DataFile.keys + ["speed"])
    let data = try DataText(fields)
    self.init(kind: .trace, file: data.file)
    if let speed = fields.optional("speed") { self.speed = try Self.speed.read(speed) }
    var lines = data.rows[...]
    if lines.first?.cells.allSatisfy({ Double($0) == nil }) == true { lines.removeFirst() }
    var origin: Double?
    for line in lines {
      guard line.cells.count == 2 else {
        throw data.error(
          line: line.line, "found \(line.cells.count) columns; expected seconds and requests per second")
      }
      let time = try data.number(line.cells[0], in: 0...1e15, line: line.line, "a time in seconds")
      let rate = try data.number(line.cells[1], in: 0...1e15, line: line.line, "requests per second, 0 or more")
      let second = time - (origin ?? time)
      guard rows.last.map({ $0.second < second }) ?? true else {
        throw data.error(
          line: line.line, "found the time \(line.cells[0]); expected a time later than the previous line's")
      }
      origin = origin ?? time
      rows.append(Row(second: second, rate: rate))
      peak = Swift.max(peak, rate)
    }
    guard peak > 0 else { throw data.error(line: 1, "found no requests; expected lines with seconds and a rate") }
  }

  private var written: String {
    let pairs = file.map { $0.written + [("speed", Self.speed.write(speed))] } ?? Self.keys(kind).write(self)
    return CanonicalYAML.map([(kind.rawValue, CanonicalYAML.map(pairs))])
  }

  static let list = Format<[TrafficShape]>(
    read: { field throws(ScenarioError) in
      let names = Kind.allCases.map(\.rawValue)
      return try field.oneOrMore("shapes such as {burst: {at: 30s, for: 10s, factor: 3}}").map {
        element throws(ScenarioError) in
        let (name, inner) = try FieldReader(element.value, name: element.name, keys: names).exactlyOne(of: names)
        guard let kind = Kind(rawValue: name), kind != .trace else { return try TrafficShape(trace: inner) }
        return try keys(kind).read(inner)
      }
    },
    write: { CanonicalYAML.list($0.map(\.written)) },
    schema: ["anyOf": [schema, ["type": "array", "items": schema]]])

  private static var schema: SchemaValue {
    let trace = DataFile.schema("A CSV file with seconds and rates.", [("speed", speed.schema)])
    return ScenarioSchema.map(
      "A traffic shape.", Kind.allCases.map { ($0.rawValue, $0 == .trace ? trace : keys($0).schema) })
  }
}
