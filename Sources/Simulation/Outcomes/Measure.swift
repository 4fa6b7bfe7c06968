import FaultlinePrimitives

/// The statistics computed for each measure, in the order used by files and tables.
package enum Statistic: String, Sendable, CaseIterable {
  case mean, p50, p90, p95, p99, max

  package var index: Int { Self.allCases.firstIndex(of: self)! }

  /// The percentile: 50 for the median, 100 for the maximum, and nil for the mean.
  package var percent: Int? { self == .max ? 100 : Int(rawValue.dropFirst()) }

  /// Computes this statistic over a non-empty list of observations in ascending order.
  package func value(of sorted: [Double]) -> Double {
    percent.map(sorted.percentile) ?? sorted.reduce(0, +) / Double(sorted.count)
  }
}

extension [Double] {
  /// Returns the nearest-rank percentile. The array must be sorted in ascending order.
  package func percentile(_ percent: Int) -> Double {
    // ⌈n × percent ÷ 100⌉ in integers, because a rounding error could change the rank.
    self[(count * percent + 99) / 100 - 1]
  }
}

/// The statistics of one measure in a run.
package struct Measure: Hashable, Sendable, Named {
  package var name: String
  /// The unit: `ns` for durations, `%` for percentages (0...100) and `1` for counts.
  package var unit: String
  /// The number of observations.
  package var count: UInt64
  /// The value of each statistic, indexed by `Statistic.index`.
  package var values: [Double]
  /// The maximum measurement error caused by infrequent client requests; nil if it is negligible.
  package var resolution: Double?

  package init(name: String, unit: String, count: UInt64, values: [Double]) {
    self.name = name
    self.unit = unit
    self.count = count
    self.values = values
  }

  package subscript(statistic: Statistic) -> Double { values[statistic.index] }

  package init(from decoder: any Decoder) throws {
    let json = try decoder.container(keyedBy: NameKey.self)
    name = decoder.name
    unit = try json.decode(String.self, forKey: "unit")
    count = try json.decode(UInt64.self, forKey: "count")
    values = try Statistic.allCases.map { try json.decode(Double.self, forKey: NameKey(stringValue: $0.rawValue)) }
    resolution = try json.decodeIfPresent(Double.self, forKey: "resolution")
  }

  package func encode(to encoder: any Encoder) throws {
    var json = encoder.container(keyedBy: NameKey.self)
    try json.encode(count, forKey: "count")
    for statistic in Statistic.allCases {
      try json.encode(self[statistic], forKey: NameKey(stringValue: statistic.rawValue))
    }
    try json.encodeIfPresent(resolution, forKey: "resolution")
    try json.encode(unit, forKey: "unit")
  }
}

/// The number of times that a rare event or a fault effect occurred in a run.
package struct MarkCount: Hashable, Sendable, Named {
  /// Whether `name` identifies an assertion in a real program, such as `sometimes: a leader is elected`.
  package static func isProperty(_ name: String) -> Bool { name.contains(":") }

  package var name: String
  package var count: UInt64

  package init(name: String, count: UInt64) {
    self.name = name
    self.count = count
  }

  package init(from decoder: any Decoder) throws {
    name = decoder.name
    count = try decoder.singleValueContainer().decode(UInt64.self)
  }

  package func encode(to encoder: any Encoder) throws {
    var json = encoder.singleValueContainer()
    try json.encode(count)
  }
}
