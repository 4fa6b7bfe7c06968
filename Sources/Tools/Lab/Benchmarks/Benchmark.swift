/// A benchmark result: the measured value and the reference value.
struct Benchmark: Encodable {
  let name: String
  /// The median of the runs.
  let value: Double
  let unit: String
  /// The median of the reference's runs, in the same unit; nil if there is no reference, or if it could not be built.
  var reference: Double?

  /// Whether the value is a speed and not a cost.
  var moreIsBetter = false

  /// The speed relative to the reference: above 1 is faster.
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

/// The middle value, or the mean of the two middle ones if their number is even.
func median(_ values: [Double]) -> Double {
  precondition(!values.isEmpty, "the median requires at least one value")
  let sorted = values.sorted()
  let middle = sorted.count / 2
  return sorted.count % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2
}
