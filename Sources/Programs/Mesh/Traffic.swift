import FaultlineConfiguration
import FaultlineDataFiles
import FaultlineEngine
import FaultlinePrimitives
import FaultlineSystem

/// A time-varying multiplier for the request rate. The factors of several shapes are multiplied.
package struct TrafficShape: Hashable, Sendable {
  enum Kind: String, CaseIterable, Sendable { case daily, ramp, burst, random, trace }

  let kind: Kind
  var start = Nanoseconds.zero
  /// The duration of a ramp or burst, or the period of a `daily` or `random` shape.
  var length = Nanoseconds.seconds(1)
  /// The time from the start of one burst to the next; nil for a single burst.
  var period: Nanoseconds?
  /// The minimum and maximum request rate multipliers, in thousandths. A ramp or burst uses only `high`.
  var low: UInt64 = 500, high: UInt64 = 1_000
  /// The playback speed of a trace, in thousandths of a trace second per simulated second.
  var speed: UInt64 = 1_000
  var trace: TrafficTrace?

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
    case .burst:
      let starts = period.map { every($0, from: start, until: max(duration, start)) } ?? [start]
      return starts.flatMap { [$0, $0 + length] }
    case .random: return every(length, until: duration)
    case .trace: return trace?.rows.map(time) ?? []
    }
  }

  private func time(of row: TrafficTrace.Row) -> Nanoseconds {
    Nanoseconds(Int64(min(row.second * 1e12 / Double(speed), Double(Distribution.longest.count))))
  }

  /// Warnings about the parts of a trace that a run of this duration does not use.
  func notes(lasting duration: Nanoseconds) -> [String] {
    guard let trace, let last = trace.rows.last else { return [] }
    // `for` rounds the speed, so a fitted trace may be slightly too long.
    guard time(of: last) - duration > duration / 100 else { return trace.file.notes }
    let name = trace.file.path.pathParts.last ?? ""
    let (length, share) = (
      HumanFormat.duration(time(of: last).count), 100 * duration.seconds / time(of: last).seconds
    )
    return trace.file.notes + [
      "\(name): the run uses only the first \(HumanFormat.percent(share)) of the trace, which takes \(length); "
        + "set `speed` or `for` to replay all of it"
    ]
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
    case .burst: return time >= start && (time - start).count % (period?.count ?? .max) < length.count ? high : 1
    case .random:
      let word = choices.word(.meshTraffic, Entities(UInt64(number)), UInt64(time.count / length.count))
      return low + (high - low) * PortableMath.unit(word)
    case .trace:
      guard let trace else { preconditionFailure("a trace shape must have a trace") }
      let next = trace.rows.indices.partitioningIndex { self.time(of: trace.rows[$0]) > time }
      return trace.rows[next - 1].rate / trace.peak
    }
  }
}

extension [TrafficShape] {
  /// The arrival times of a trace of inter-arrival times; empty if there is none, or if its speed or another shape
  /// changes it.
  var recordedTimes: [Instant] { count == 1 && self[0].speed == 1_000 ? self[0].trace?.arrivals ?? [] : [] }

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
  private static let maxSpeed: UInt64 = 1_000_000_000
  private static let speed = Format<UInt64>.thousandths(1, maxSpeed, "a number from 0.001 to 1000000")

  private static func keys(_ kind: Kind) -> Section<TrafficShape> {
    Section("A multiplier for the request rate.", TrafficShape(kind: kind)) {
      if kind == .ramp || kind == .burst {
        Key("at", \.start, .duration, "The start time of the ramp or burst.").required
        Key("for", \.length, .positiveDuration, "The duration of the ramp or burst.").required
        Key("factor", \.high, factor, "The request rate multiplier during a burst or at the end of a ramp.")
          .required
      }
      if kind == .burst {
        Key(
          "every", \.period, .duration(.milliseconds(100) ... .seconds(86_400)),
          "The period at which the burst repeats.")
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
    let fields = try FieldReader(field.value, name: field.name, keys: DataFile.keys + ["speed", "for"])
    let trace = try TrafficTrace(DataText(fields))
    self.init(kind: .trace, trace: trace)
    if let speed = fields.optional("speed") { self.speed = try Self.speed.read(speed) }
    guard let length = fields.optional("for") else { return }
    guard fields.optional("speed") == nil else {
      throw length.keyError("'speed' is also set; remove one of the two keys")
    }
    let fitting = try trace.length / length.positiveDuration().seconds * 1e3
    guard (1...Double(Self.maxSpeed)).contains(fitting) else {
      throw length.error(
        "the trace lasts \(trace.length) s; expected from 0.001 to 1000000 times as long as this time")
    }
    speed = UInt64(fitting.rounded())
  }

  private var written: Tree {
    let pairs = trace.map { $0.file.written + [("speed", Self.speed.write(speed))] } ?? Self.keys(kind).write(self)
    return .map(kind.rawValue, .map(pairs))
  }

  static let list = Format<[TrafficShape]>(
    read: { field throws(ScenarioError) in
      let names = Kind.allCases.map(\.rawValue)
      return try field.oneOrMore("shapes such as {burst: {at: 30s, for: 10s, factor: 3}}").map {
        element throws(ScenarioError) in
        let (name, inner) = try FieldReader(element.value, name: element.name, keys: names).exactlyOne(of: names)
        guard let kind = Kind(rawValue: name), kind != .trace else { return try TrafficShape(trace: inner) }
        let shape = try keys(kind).read(inner)
        if let period = shape.period, period <= shape.length, let every = inner.inner("every") {
          throw every.mismatch(expected: "a time longer than the burst")
        }
        return shape
      }
    },
    write: { Tree.list($0.map(\.written)) },
    schema: ["anyOf": [schema, ["type": "array", "items": schema]]])

  private static var schema: SchemaValue {
    let trace = DataFile.schema(
      "A traffic trace to replay: each line has a time in seconds and a request rate, or one inter-arrival time.",
      [("speed", speed.schema), ("for", Format<Nanoseconds>.positiveDuration.schema)])
    return ScenarioSchema.map(
      "A traffic shape.", Kind.allCases.map { ($0.rawValue, $0 == .trace ? trace : keys($0).schema) })
  }
}
