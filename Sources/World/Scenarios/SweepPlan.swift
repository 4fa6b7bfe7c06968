import FaultlineLanguage

/// The seeds and the settings with which a sweep runs a scenario.
package struct SweepPlan: Hashable, Sendable {
  /// The inclusive seed range; nil if it must be given on the command line.
  package var seeds: ClosedRange<UInt64>?
  package var variations: [Variation]

  package init(seeds: ClosedRange<UInt64>? = nil, variations: [Variation] = []) {
    self.seeds = seeds
    self.variations = variations
  }

  /// The dotted path of a value in the scenario, with alternatives for it.
  package struct Variation: Hashable, Sendable {
    package var key: String
    /// The alternatives as canonical YAML, each on one line.
    package var alternatives: [String]

    package init(key: String, alternatives: [String]) {
      self.key = key
      self.alternatives = alternatives
    }
  }

  /// A setting as on the command line: `--set key=value`.
  package struct Setting: Hashable, Sendable {
    package let key: String
    package let value: String

    package var text: String { "\(key)=\(value)" }
  }

  /// The maximum number of grid points. All points are parsed before the first run.
  package static let pointLimit = 1_000
  /// The maximum number of seeds. `maxSeed` is the largest seed value, because results store seeds as signed
  /// SQLite integers.
  package static let seedLimit: UInt64 = 100_000_000
  package static let maxSeed = UInt64(Int64.max)

  /// All combinations of the alternatives, with the last variation changing fastest. Without variations, there is
  /// one empty point.
  package var points: [[Setting]] {
    variations.reduce([[]]) { points, variation in
      points.flatMap { point in variation.alternatives.map { point + [Setting(key: variation.key, value: $0)] } }
    }
  }
}
