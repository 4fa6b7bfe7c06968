import FaultlineConfiguration
import FaultlineScenarios

extension ScenarioReader {
  /// Parses the `sweep` section and the scenario of every grid point, so that errors are found before anything
  /// runs.
  ///
  /// - Parameters:
  ///   - tree: the whole scenario file.
  ///   - onPoint: called with the scenario of each point.
  static func sweep(
    _ field: Field?, of tree: Tree, _ onPoint: (Scenario) -> Void
  ) throws(ScenarioError) -> SweepPlan? {
    guard let field else { return nil }
    let fields = try FieldReader(field.value, name: field.name, keys: Grammar.sweep)
    let seeds = try fields.optional("seeds").map { field throws(ScenarioError) in try seedRange(field) }
    let variations =
      try fields.optional("vary").map { field throws(ScenarioError) in try self.variations(field) } ?? []
    try readPoints(variations, of: tree, onPoint)
    return SweepPlan(
      seeds: seeds,
      variations: variations.map { variation in
        SweepPlan.Variation(key: variation.key, alternatives: variation.alternatives.map { $0.canonical() })
      })
  }

  /// Returns the scenario file of the grid point that `sweep.point` selects, or nil if that key is not set.
  static func selectedPoint(of tree: Tree) throws(ScenarioError) -> Tree? {
    let section = tree.whole.inner("sweep").map {
      Field(name: "sweep", keyLocation: $0.keyLocation, value: $0.value)
    }
    guard let sweep = section, let field = sweep.inner("point") else { return nil }
    let variations = try sweep.inner("vary").map { field throws(ScenarioError) in try self.variations(field) }
    let points = try points(variations ?? [], of: tree)
    var point = try points[Int(field.integer(in: 0...UInt64(points.count - 1)))].tree
    try point.set("sweep", at: sweep.keyLocation, to: sweep.value.without("vary", "point"))
    return point
  }

  static func seedRange(_ field: Field) throws(ScenarioError) -> ClosedRange<UInt64> {
    let expected = "an inclusive range such as 1..1000, with at most 100,000,000 seeds and none above 2⁶³ − 1"
    let text = try field.text(expected)
    let ends = text.split(separator: ".", omittingEmptySubsequences: false)
    guard ends.count == 3, ends[1].isEmpty, let low = try? Units.integer(String(ends[0])),
      let high = try? Units.integer(String(ends[2])), low <= high, high <= SweepPlan.maxSeed,
      high - low < SweepPlan.seedLimit
    else { throw field.mismatch(expected: expected) }
    return low...high
  }

  private struct Variation {
    let key: String
    let location: FileLocation
    let alternatives: [Tree]
  }

  private static func variations(_ field: Field) throws(ScenarioError) -> [Variation] {
    guard case .map(let entries) = field.value.content, !entries.isEmpty else {
      throw field.mismatch(expected: "a map of keys and lists, such as {cluster.nodes: [3, 5, 7]}")
    }
    var variations: [Variation] = []
    var points = 1
    for entry in entries {
      let paths = entry.key.split(separator: "+").map { $0.split(separator: ".") }
      guard Set(paths.compactMap(\.first)).isDisjoint(with: ["faultline", "name", "seed", "sweep"]) else {
        throw ScenarioError(
          at: entry.location, "\(field.name): \(quoted(entry.key)) cannot be varied in a sweep")
      }
      let alternatives = Field(name: "\(field.name).\(entry.key)", keyLocation: entry.location, value: entry.value)
      let trees = try alternatives.oneOrMore("at least one alternative").map(\.value)
      guard case .list = entry.value.content else {
        throw alternatives.mismatch(expected: "a list of alternatives, such as [3, 5, 7]")
      }
      var seen: Set<String> = []
      for tree in trees where !seen.insert(CanonicalYAML.flow(tree)).inserted {
        throw ScenarioError(at: tree.location, "\(alternatives.name): found \(tree.found) twice; expected it once")
      }
      points *= trees.count
      guard points <= SweepPlan.pointLimit else {
        throw ScenarioError(
          at: entry.location, "\(field.name): found more than 1,000 points; expected at most 1,000 in a sweep")
      }
      variations.append(Variation(key: entry.key, location: entry.location, alternatives: trees))
    }
    return variations
  }

  /// Returns the scenario file of each grid point, in the order of `SweepPlan.points`.
  private static func points(
    _ variations: [Variation], of tree: Tree
  ) throws(ScenarioError) -> [(tree: Tree, settings: [String])] {
    var points: [(tree: Tree, settings: [String])] = [(tree.without("sweep"), [])]
    for variation in variations {
      var next: [(Tree, [String])] = []
      for point in points {
        for alternative in variation.alternatives {
          var tree = point.tree
          try tree.set(variation.key, at: variation.location, to: alternative)
          next.append((tree, point.settings + ["\(variation.key)=\(CanonicalYAML.flow(alternative))"]))
        }
      }
      points = next
    }
    return points
  }

  private static func readPoints(
    _ variations: [Variation], of tree: Tree, _ onPoint: (Scenario) -> Void
  ) throws(ScenarioError) {
    guard !variations.isEmpty else { return }
    var known = FaultCache()
    for point in try points(variations, of: tree) {
      do throws(ScenarioError) {
        onPoint(try scenario(point.tree, &known))
      } catch {
        let location = FileLocation(file: error.file, line: error.line, column: error.column)
        throw ScenarioError(
          at: location, "\(error.message); at sweep point \(point.settings.joined(separator: ", "))")
      }
    }
  }
}
