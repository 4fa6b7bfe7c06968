import FaultlineConfiguration

/// The seeds and the settings with which a sweep runs a scenario.
package struct SweepPlan: Hashable, Sendable {
  /// The inclusive seed range; nil if it must be given on the command line.
  package var seeds: ClosedRange<UInt64>?
  package var variations: [Variation]

  package init(seeds: ClosedRange<UInt64>? = nil, variations: [Variation] = []) {
    self.seeds = seeds
    self.variations = variations
  }

  /// A scenario key, given as a dotted path, with the values that the sweep tries for it.
  package struct Variation: Hashable, Sendable {
    package var key: String
    package var alternatives: [Tree]

    package init(key: String, alternatives: [Tree]) {
      self.key = key
      self.alternatives = alternatives
    }
  }

  /// A scenario override, equivalent to `--set key=value` on the command line.
  package struct Setting: Hashable, Sendable {
    package let key: String
    package let value: String

    package var text: String { "\(key)=\(value)" }
  }

  /// The maximum number of grid points. A limit is needed because the scenarios of all points are parsed before the
  /// first run.
  package static let pointLimit = 1_000
  /// The maximum number of seeds in a sweep.
  package static let seedLimit: UInt64 = 100_000_000
  /// The largest allowed seed. Results store seeds as signed SQLite integers.
  package static let maxSeed = UInt64(Int64.max)

  /// The points of the sweep's grid, one for each combination of the varied settings. The last setting varies
  /// fastest. If nothing is varied, there is a single point with no settings.
  package var points: [[Setting]] {
    variations.reduce([[]]) { points, variation in
      points.flatMap { point in
        variation.alternatives.map { point + [Setting(key: variation.key, value: $0.description)] }
      }
    }
  }
}
