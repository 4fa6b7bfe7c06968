/// A benchmark result: the measured value and the reference value.
struct Benchmark: Encodable {
  let name: String
  /// The median measurement across all runs.
  let value: Double
  let unit: String
  /// The median measurement of the reference implementation, in `unit`. Nil if there is no reference or it could
  /// not be built.
  var reference: Double?

  /// Whether higher values are better, as for throughput.
  var moreIsBetter = false

  /// The measured speed divided by the reference speed, or nil if there is no reference. A ratio above 1 means
  /// faster than the reference.
  var ratio: Double? { reference.map { moreIsBetter ? value / $0 : $0 / value } }

  private enum CodingKeys: String, CodingKey { case name, value, unit, reference, ratio }

  func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: CodingKeys.self)
    try container.encode(name, forKey: .name)
    try container.encode(value, forKey: .value)
    try container.encode(unit, forKey: .unit)
    // Absent values are written as null: every row has the same keys.
    try container.encode(reference, forKey: .reference)
    try container.encode(ratio, forKey: .ratio)
  }
}

/// Benchmarks that are measured together.
protocol BenchmarkGroup {
  /// The group's name, which is the prefix of its benchmark names.
  var name: String { get }

  /// The names of the group's benchmarks, in order.
  var rows: [String] { get }

  /// The names of additional benchmarks that take minutes and run only if selected by their exact name.
  var longRows: [String] { get }

  /// Runs the benchmark named `row`.
  func measure(_ row: String, options: BenchCommand) throws -> Benchmark
}

extension BenchmarkGroup {
  var longRows: [String] { [] }
}

/// Returns the median of `values`. For an even count, this is the mean of the two middle values.
func median(_ values: [Double]) -> Double {
  precondition(!values.isEmpty, "the median requires at least one value")
  let sorted = values.sorted()
  let middle = sorted.count / 2
  return sorted.count % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2
}
