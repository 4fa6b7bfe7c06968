import FaultlineOutcomes
import FaultlineSQL
import FaultlineStatistics

/// Queries the runs at one grid point of a scenario.
struct PointRuns {
  let database: Database
  let set: Int64
  let point: Int

  /// Selects columns of this point's runs, and maps each row with `read`.
  ///
  /// - Parameters:
  ///   - table: a child table of `runs` to join.
  ///   - rest: the clauses after `WHERE`.
  @discardableResult
  func select<Value>(_ columns: String, joining table: String? = nil, _ rest: String, _ read: (Row) throws -> Value)
    throws -> [Value]
  {
    let join = table.map { " JOIN \($0) ON run = id" } ?? ""
    return try database.map(
      "SELECT \(columns) FROM runs\(join) WHERE set_id = ? AND point = ? \(rest)", [set, point], read)
  }

  // MARK: Measures

  /// The values of one measure, indexed by statistic and then by seed.
  struct Observed {
    var unit = ""
    var seeds: [Int64] = []
    var values: [[Double]] = Array(repeating: [], count: Statistic.allCases.count)
  }

  /// Returns the observed values of every measure at this grid point, sorted by measure name.
  func observations() throws -> [(name: String, observed: Observed)] {
    var observed: [String: Observed] = [:]
    let columns = "seed, name, unit, \(ResultSchema.statistics)"
    try select(columns, joining: "measures", "ORDER BY seed") { row in
      let name: String = row[1]
      observed[name, default: Observed()].seeds.append(row[0])
      observed[name]!.unit = row[2]
      for index in Statistic.allCases.indices { observed[name]!.values[index].append(row[3 + index]) }
    }
    return observed.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
  }

  /// - Parameter distributions: the measures that a run at any point has observed more than once.
  func figures(distributions: Set<String>) throws -> [SweepSummary.MeasureStatistics] {
    try observations().flatMap { name, observed in
      let isDistribution = distributions.contains(name)
      return (isDistribution ? Statistic.allCases : [.mean]).map { statistic in
        let values = observed.values[statistic.index]
        let sorted = values.sorted()
        return SweepSummary.MeasureStatistics(
          measure: name, statistic: isDistribution ? statistic.rawValue : "value", unit: observed.unit,
          runs: values.count,
          values: Statistic.allCases.map { statistic in
            switch statistic {
            case .mean: Intervals.mean(values)
            case .max: Estimate(value: sorted.percentile(100), low: nil, high: nil)
            default: Intervals.percentile(statistic.percent!, sorted: sorted)
            }
          })
      }
    }
  }

  // MARK: Expectations, faults, marks

  func expectations() throws -> [SweepSummary.Expectation] {
    let counts = ["held", "violated", "inconclusive"].map { "sum(expectations.verdict = '\($0)')" }
    let columns = "name, \(counts.joined(separator: ", "))"
    return try select(columns, joining: "expectations", "GROUP BY place, name ORDER BY place, name") { row in
      let passed: Int = row[1]
      let violated: Int = row[2]
      return SweepSummary.Expectation(
        name: row[0], passed: passed, violated: violated, inconclusive: row[3],
        violatedShare: .share(violated, of: passed + violated))
    }
  }

  func faults() throws -> [SeedTally.Fault] {
    let columns = "name, sum(bit), count(*), max(timed)"
    return try select(columns, joining: "faults", "GROUP BY place, name ORDER BY place, name") {
      SeedTally.Fault(name: $0[0], timed: $0[3], bit: $0[1], runs: $0[2])
    }
  }

  func marks(runs: Int) throws -> [SeedTally.Mark] {
    return try select("name, sum(count > 0), sum(count)", joining: "marks", "GROUP BY name ORDER BY name") {
      SeedTally.Mark(name: $0[0], seen: $0[1], runs: runs, times: $0[2])
    }
  }
}
