/// The statistics that are computed of observations, in the order in which files and tables list them.
package enum Statistic: String, Sendable, CaseIterable {
  case mean, p50, p90, p95, p99, max

  package var index: Int { Self.allCases.firstIndex(of: self)! }

  /// 50 for the median and 100 for the maximum; nil for the mean.
  package var percent: Int? { self == .max ? 100 : Int(rawValue.dropFirst()) }

  /// - Parameter sorted: ascending, at least one.
  package func value(of sorted: [Double]) -> Double {
    percent.map(sorted.percentile) ?? sorted.reduce(0, +) / Double(sorted.count)
  }
}

extension [Double] {
  /// A percentile of ascending values, by nearest rank.
  package func percentile(_ percent: Int) -> Double {
    // ⌈n × percent ÷ 100⌉ in integers, because a rounding error could change the rank.
    self[(count * percent + 99) / 100 - 1]
  }
}

/// The statistics of one measure in a run.
package struct Measure: Hashable, Sendable, Named {
  package var name: String
  /// `ns` for durations, `%` for shares (0...100) and `1` for counts.
  package var unit: String
  /// The number of observations.
  package var count: UInt64
  /// By `Statistic.index`.
  package var values: [Double]
  /// By how much an observation may be wrong because clients asked too rarely; nil if that does not matter.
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

/// How often something happened in a run: a rare event, or an effect of a fault.
package struct MarkCount: Hashable, Sendable, Named {
  /// Whether this is the name of an assertion of a real program, such as `sometimes: a leader is elected`.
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
