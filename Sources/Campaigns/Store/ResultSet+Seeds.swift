import FaultlineSQL
import FaultlineText

/// A set of seeds, serialized as disjoint, non-adjacent ranges such as `1..10 51..60`.
struct SeedRanges: Hashable {
  /// The seeds, stored unsigned so that an exclusive upper bound can exceed `Int64.max`.
  private var seeds = RangeSet<UInt64>()

  /// The seed ranges in ascending order.
  var ranges: [ClosedRange<Int64>] { seeds.ranges.map { Int64($0.lowerBound)...Int64($0.upperBound - 1) } }

  var text: String { ranges.map { "\($0.lowerBound)..\($0.upperBound)" }.joined(separator: " ") }

  /// The number of seeds, or `Int.max` if it is larger.
  var count: Int { ranges.flatMap { [Int($0.upperBound - $0.lowerBound), 1] }.clampedSum }

  init(_ range: ClosedRange<Int64>) { insert(range) }

  init?(text: String) {
    for part in text.split(separator: " ") {
      let ends = part.split(separator: ".").compactMap { Int64($0) }
      guard ends.count == 2, 0 <= ends[0], ends[0] <= ends[1] else { return nil }
      insert(ends[0]...ends[1])
    }
    if seeds.isEmpty { return nil }
  }

  mutating func insert(_ range: ClosedRange<Int64>) {
    seeds.insert(contentsOf: UInt64(range.lowerBound)..<UInt64(range.upperBound) + 1)
  }
}

extension ResultSet {
  static func key(_ scenario: String) -> String { "seeds of \(scenario)" }

  /// Returns the seeds that were requested for a scenario. Falls back to `set.seeds` if no seed list is stored, as
  /// in older result sets.
  static func seeds(of set: PlannedSet, _ database: Database) throws -> SeedRanges {
    let text = try database.first(String.self, "SELECT value FROM info WHERE name = ?", [key(set.scenario)])
    guard let text else { return SeedRanges(set.seeds) }
    guard let seeds = SeedRanges(text: text) else {
      throw DatabaseError(damage: "found the invalid seed list '\(text)'")
    }
    return seeds
  }

  static func keep(_ seeds: SeedRanges, of id: Int64, _ scenario: String, _ database: Database) throws {
    try database.execute(
      "UPDATE sets SET first_seed = ?, last_seed = ? WHERE id = ?",
      [seeds.ranges[0].lowerBound, seeds.ranges[seeds.ranges.count - 1].upperBound, id])
    try database.execute("INSERT OR REPLACE INTO info VALUES (?, ?)", [key(scenario), seeds.text])
  }
}
