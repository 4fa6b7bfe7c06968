import FaultlineLanguage
import FaultlineScenarios
import FaultlineSystem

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
        SweepPlan.Variation(key: variation.key, alternatives: variation.alternatives.map { CanonicalYAML.flow($0) })
      })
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
    guard case .map(let entries) = try field.value.renamingKeys().content, !entries.isEmpty else {
      throw field.mismatch(expected: "a map of keys and lists, such as {cluster.nodes: [3, 5, 7]}")
    }
    var variations: [Variation] = []
    var points = 1
    var earlierPaths: [[Substring]] = []
    for entry in entries {
      let paths = entry.key.split(separator: "+").map { $0.split(separator: ".") }
      guard Set(paths.compactMap(\.first)).isDisjoint(with: ["faultline", "name", "seed", "sweep"]) else {
        throw ScenarioError(
          at: entry.location, "\(field.name): \(quoted(entry.key)) cannot be varied in a sweep")
      }
      // Printed commands use `--set KEY=VALUE`, which must not have more effect than what is validated here.
      let changesMeaning = entry.key.utf8.contains(UInt8(ascii: "=")) || entry.key == Privileges.grantKey
      if changesMeaning, !TrustBoundary.current.trusts(entry.location) {
        throw ScenarioError(
          at: entry.location,
          "\(field.name): found \(quoted(entry.key)); expected a key that grants no privileges and has no '='")
      }
      // Nor may their effect depend on their order, which differs for a Compose file.
      let overlaps = paths.contains { path in
        earlierPaths.contains { path.starts(with: $0) || $0.starts(with: path) }
      }
      if overlaps, !TrustBoundary.current.trusts(entry.location) {
        throw ScenarioError(
          at: entry.location, "\(field.name): found \(quoted(entry.key)); expected a key that overlaps no other")
      }
      earlierPaths += paths
      let alternatives = Field(name: "\(field.name).\(entry.key)", keyLocation: entry.location, value: entry.value)
      let trees = try alternatives.oneOrMore("at least one alternative").map { field throws(ScenarioError) in
        try Tree.Entry(key: entry.key, location: entry.location, value: field.value).renamingKeys().value
      }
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

  /// Reparses an untrusted `sweep.vary` value so that its paths are resolved against the working directory. This is
  /// needed because a sweep prints the value as a `--set` option. Paths in such options are resolved that way and
  /// are trusted, so they must be validated in the same form.
  private static func asSetting(_ alternative: Tree) throws(ScenarioError) -> Tree {
    guard !TrustBoundary.current.trusts(alternative.location) else { return alternative }
    return try YAMLTree.read(text: CanonicalYAML.flow(alternative), file: "<sweep.vary>") ?? alternative
  }

  private static func readPoints(
    _ variations: [Variation], of tree: Tree, _ onPoint: (Scenario) -> Void
  ) throws(ScenarioError) {
    guard !variations.isEmpty, case .map(let entries) = tree.content else { return }
    var base = tree
    base.content = .map(entries.filter { $0.key != "sweep" })
    var points: [(tree: Tree, settings: [String])] = [(base, [])]
    for variation in variations {
      var next: [(Tree, [String])] = []
      for point in points {
        for alternative in variation.alternatives {
          var tree = point.tree
          try tree.set(variation.key, at: variation.location, to: asSetting(alternative))
          next.append((tree, point.settings + ["\(variation.key)=\(CanonicalYAML.flow(alternative))"]))
        }
      }
      points = next
    }
    var known = FaultCache()
    for point in points {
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
