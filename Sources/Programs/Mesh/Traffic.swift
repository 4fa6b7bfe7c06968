import FaultlineEngine
import FaultlineLanguage
import FaultlinePrimitives
import FaultlineSystem

/// A time-varying multiplier for the request rate. The factors of several shapes are multiplied.
package struct TrafficShape: Hashable, Sendable {
  enum Kind: String, CaseIterable, Sendable { case daily, ramp, burst, random, trace }

  /// A row of a traffic trace. The request rate changes to `rate` at time `second`, which is measured in seconds
  /// since the first row.
  struct Row: Hashable, Sendable {
    let second: Double
    let rate: Double
  }

  let kind: Kind
  var start = Nanoseconds.zero
  /// The duration of a ramp or burst, or the period of a `daily` or `random` shape.
  var length = Nanoseconds.seconds(1)
  /// The minimum and maximum request rate multipliers, in thousandths. A ramp or burst uses only `high`.
  var low: UInt64 = 500, high: UInt64 = 1_000
  /// The playback speed of a trace, in thousandths of a trace second per simulated second.
  var speed: UInt64 = 1_000
  var file: DataFile?
  var rows: [Row] = []
  /// The peak rate in the recorded traffic trace, in requests per second.
  var peak = 0.0

  var highestFactor: Double { Double(max(low, high, 1_000)) / 1e3 }

  /// The number of constant-rate steps into which `length` is divided to approximate a smooth traffic curve.
  private static let smoothSteps: Int64 = 64
  /// The maximum number of rate changes that one traffic shape produces in a run.
  private static let maxSteps: Int64 = 100_000

  /// Returns the times at which the request rate multiplier changes.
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
  /// - Parameter number: this shape's index among the traffic shapes. It is mixed into random choices, so that
  ///   shapes vary independently of each other.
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
  /// Multiplies the factors of all traffic shapes into one request rate curve. Returns nil if there are no shapes.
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
        Key("factor", \.high, factor, "The request rate multiplier during a burst or at the end of a ramp.")
          .required
      }
      if kind == .daily || kind == .random {
        Key(
          "every", \.length, .positiveDuration,
          "The period of the traffic shape. `daily` repeats after this time, and `random` draws a new rate."
        ).required
        Key("low", \.low, factor, "The minimum request rate multiplier.")
        Key("high", \.high, factor, "The maximum request rate multiplier.")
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
    let trace = DataFile.schema(
      "A traffic trace to replay: a CSV file whose rows contain a time in seconds and a request rate.",
      [("speed", speed.schema)])
    return ScenarioSchema.map(
      "A traffic shape.", Kind.allCases.map { ($0.rawValue, $0 == .trace ? trace : keys($0).schema) })
  }
}
