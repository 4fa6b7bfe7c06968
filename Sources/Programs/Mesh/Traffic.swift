import FaultlineLanguage
import FaultlinePrimitives
import FaultlineSystem
import FaultlineWorld

/// A factor by which the rate of requests varies over time. The factors of several shapes are multiplied.
package struct TrafficShape: Hashable, Sendable {
  enum Kind: String, CaseIterable, Sendable { case daily, ramp, burst, random, trace }

  /// A line of a trace: from this many seconds after its first line on, requests have this rate.
  struct Row: Hashable, Sendable {
    let second: Double
    let rate: Double
  }

  let kind: Kind
  var start = Nanoseconds.zero
  /// The length of a cycle, a ramp, a burst, or a random level.
  var length = Nanoseconds.seconds(1)
  /// In thousandths. `high` is the factor of a ramp or a burst.
  var low: UInt64 = 500, high: UInt64 = 1_000
  /// In thousandths: the seconds of a trace that pass in one second of the run.
  var speed: UInt64 = 1_000
  var file: DataFile?
  var rows: [Row] = []
  /// The highest rate of a trace, in requests per second.
  var peak = 0.0

  var highestFactor: Double { Double(max(low, high, 1_000)) / 1e3 }

  /// Smooth shapes are approximated by this many steps in their `length`.
  private static let smoothSteps: Int64 = 64
  /// The most steps of one shape in a run.
  private static let mostSteps: Int64 = 100_000

  /// The times at which the factor changes.
  fileprivate func changes(within duration: Nanoseconds) -> [Nanoseconds] {
    func every(_ step: Nanoseconds, from first: Nanoseconds = .zero, until last: Nanoseconds) -> [Nanoseconds] {
      let step = max(step, (last - first) / Self.mostSteps, Nanoseconds(1))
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

  /// - Parameter number: the shape's place in the list, so that two random ones differ.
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
      return low + (high - low) * Elementary.unit(word)
    case .trace: return rows[rows.indices.partitioningIndex { self.time(of: rows[$0]) > time } - 1].rate / peak
    }
  }
}

extension [TrafficShape] {
  /// nil if there are no shapes.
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
    Section("A factor of the rate of requests.", TrafficShape(kind: kind)) {
      if kind == .ramp || kind == .burst {
        Key("at", \.start, .duration, "When it begins.").required
        Key("for", \.length, .positiveDuration, "How long it lasts.").required
        Key("factor", \.high, factor, "The factor during a burst, or from the end of a ramp on.").required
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
          line: line.line, "found the time \(line.cells[0]); expected a later one than in the line before")
      }
      origin = origin ?? time
      rows.append(Row(second: second, rate: rate))
      peak = Swift.max(peak, rate)
    }
    guard peak > 0 else { throw data.error(line: 1, "found no requests; expected lines with seconds and a rate") }
  }

  private var written: String {
    let pairs = file.map { $0.written + [("speed", Self.speed.write(speed))] } ?? Self.keys(kind).write(self)
    return Spelling.map([(kind.rawValue, Spelling.map(pairs))])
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
    write: { Spelling.list($0.map(\.written)) }, schema: ["anyOf": [schema, ["type": "array", "items": schema]]])

  private static var schema: SchemaValue {
    let trace = DataFile.schema("A CSV file with seconds and rates.", [("speed", speed.schema)])
    return ScenarioSchema.map(
      "One shape.", Kind.allCases.map { ($0.rawValue, $0 == .trace ? trace : keys($0).schema) })
  }
}
