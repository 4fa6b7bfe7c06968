import FaultlineLanguage
import FaultlineScenarios
import FaultlineSystem

extension ScenarioReader {
  /// Reads the section, and the scenario of every point of its grid, so that errors are found before anything runs.
  ///
  /// - Parameters:
  ///   - tree: the whole scenario file.
  ///   - takePoint: called with the scenario of each point.
  static func sweep(
    _ field: Field?, of tree: Tree, _ takePoint: (Scenario) -> Void
  ) throws(ScenarioError) -> SweepPlan? {
    guard let field else { return nil }
    let fields = try FieldReader(field.value, name: field.name, keys: Grammar.sweep)
    let seeds = try fields.optional("seeds").map { field throws(ScenarioError) in try seedRange(field) }
    let variations =
      try fields.optional("vary").map { field throws(ScenarioError) in try self.variations(field) } ?? []
    try readPoints(variations, of: tree, takePoint)
    return SweepPlan(
      seeds: seeds,
      variations: variations.map { variation in
        SweepPlan.Variation(key: variation.key, alternatives: variation.alternatives.map { Spelling.flow($0) })
      })
  }

  private static func seedRange(_ field: Field) throws(ScenarioError) -> ClosedRange<UInt64> {
    let expected = "seeds such as 1..1000, both ends included, at most 100,000,000 of them and none above 2⁶³ − 1"
    let text = try field.text(expected)
    let ends = text.split(separator: ".", omittingEmptySubsequences: false)
    guard ends.count == 3, ends[1].isEmpty, let low = try? Units.integer(String(ends[0])),
      let high = try? Units.integer(String(ends[2])), low <= high, high <= SweepPlan.greatestSeed,
      high - low < SweepPlan.seedLimit
    else { throw field.mismatch(expected: expected) }
    return low...high
  }

  private struct Variation {
    let key: String
    let place: Place
    let alternatives: [Tree]
  }

  private static func variations(_ field: Field) throws(ScenarioError) -> [Variation] {
    guard case .map(let entries) = field.value.content, !entries.isEmpty else {
      throw field.mismatch(expected: "a map of keys and lists, such as {cluster.nodes: [3, 5, 7]}")
    }
    var variations: [Variation] = []
    var points = 1
    for entry in entries {
      let firsts = entry.key.split(separator: "+").map { String($0.prefix { $0 != "." }) }
      guard Set(firsts).isDisjoint(with: ["faultline", "name", "seed", "sweep"]) else {
        throw ScenarioError(
          at: entry.place, "\(field.name): \(quoted(entry.key)) is the same at every point of a sweep")
      }
      // The printed command has `--set KEY=VALUE`, which must not mean more than what is checked here.
      let changesMeaning = entry.key.utf8.contains(UInt8(ascii: "=")) || entry.key == Privileges.grantKey
      if changesMeaning, !TrustBoundary.current.trusts(entry.place) {
        throw ScenarioError(
          at: entry.place,
          "\(field.name): found \(quoted(entry.key)); expected a key that is no grant and has no '='")
      }
      let alternatives = Field(name: "\(field.name).\(entry.key)", keyPlace: entry.place, value: entry.value)
      let trees = try alternatives.oneOrMore("at least one alternative").map(\.value)
      guard case .list = entry.value.content else {
        throw alternatives.mismatch(expected: "a list of alternatives, such as [3, 5, 7]")
      }
      var seen: Set<String> = []
      for tree in trees where !seen.insert(Spelling.flow(tree)).inserted {
        throw ScenarioError(at: tree.place, "\(alternatives.name): found \(tree.found) twice; expected it once")
      }
      points *= trees.count
      guard points <= SweepPlan.pointLimit else {
        throw ScenarioError(
          at: entry.place, "\(field.name): found more than 1,000 points; a grid has at most 1,000")
      }
      variations.append(Variation(key: entry.key, place: entry.place, alternatives: trees))
    }
    return variations
  }

  /// A sweep prints commands with its alternatives as `--set` options, in which paths are grants and relative to the working
  /// directory. An untrusted alternative is therefore checked with its paths relative to that directory.
  private static func asSetting(_ alternative: Tree) throws(ScenarioError) -> Tree {
    guard !TrustBoundary.current.trusts(alternative.place) else { return alternative }
    return try YAMLTree.read(text: Spelling.flow(alternative), file: "<sweep.vary>") ?? alternative
  }

  private static func readPoints(
    _ variations: [Variation], of tree: Tree, _ takePoint: (Scenario) -> Void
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
          try tree.set(variation.key, at: variation.place, to: asSetting(alternative))
          next.append((tree, point.settings + ["\(variation.key)=\(Spelling.flow(alternative))"]))
        }
      }
      points = next
    }
    var known = KnownFaults()
    for point in points {
      do throws(ScenarioError) {
        takePoint(try scenario(point.tree, &known))
      } catch {
        let place = Place(file: error.file, line: error.line, column: error.column)
        throw ScenarioError(
          at: place, "\(error.message); so it is at the sweep's point \(point.settings.joined(separator: ", "))")
      }
    }
  }
}
