import FaultlineSystem

/// The scenario generator of `faultline score`. Each seed gives one new scenario of each family.
struct Suite {
  enum System: String, CaseIterable { case mesh, cluster }

  /// The two sets have the same families and no scenario in common.
  enum Part: String, CaseIterable { case train, test }

  /// A topology file of the user.
  struct Topology {
    /// The path, as a YAML string.
    let path: String
    let nodes: Int
  }

  struct Scenario {
    let name: String
    let family: String
    let yaml: String
  }

  /// Scores are comparable only within one version. It must change whenever a generated scenario does.
  var version: Int { system == .mesh ? 2 : 3 }
  /// The length of every scenario, in seconds.
  static let seconds = 90

  /// The mesh sizes that each seed distributes among the families. One more comes from `largeSizes`.
  private static let sizes = [10, 10, 10, 10, 10, 12, 12, 12, 14, 14, 16, 16, 20, 20, 24, 30, 40]
  /// Indexed by the seed. The first two seeds avoid the largest size, to keep a quick score short.
  private static let largeSizes = [200, 60, 100, 80]

  var system = System.mesh
  var part = Part.train
  /// If not empty, these replace the generated topologies.
  var topologies: [Topology] = []
  /// The paths of traffic traces, as YAML strings. If not empty, they replace the generated traffic patterns.
  var traces: [String] = []

  /// A description for the report, such as `suite 1, mesh, train set`.
  var title: String {
    let own = (topologies.isEmpty ? [] : ["custom topologies"]) + (traces.isEmpty ? [] : ["custom traces"])
    return (["suite \(version)", system.rawValue, "\(part) set"] + own).joined(separator: ", ")
  }

  func scenarios(seed: UInt64) -> [Scenario] {
    guard system == .mesh else {
      return ClusterFamily.allCases.map { family in
        var draft = ClusterDraft(dice(family.rawValue, seed))
        family.apply(to: &draft)
        return scenario(family.rawValue, family.summary, seed, draft.yaml)
      }
    }
    var order = dice("sizes", seed)
    let sizes = order.shuffle(Self.sizes + [Self.largeSizes[Int(seed % UInt64(Self.largeSizes.count))]])
    precondition(sizes.count == MeshFamily.allCases.count, "each family needs a size")
    return zip(MeshFamily.allCases, sizes).map { family, size in
      var dice = dice(family.rawValue, seed)
      let topology = topologies.isEmpty ? nil : dice.pick(topologies)
      let trace = traces.isEmpty ? nil : dice.pick(traces)
      var draft = MeshDraft(dice, nodes: topology?.nodes ?? size, topology: topology?.path, trace: trace)
      family.apply(to: &draft)
      return scenario(family.rawValue, family.summary, seed, draft.yaml)
    }
  }

  private func dice(_ purpose: String, _ seed: UInt64) -> Dice { Dice("\(system) \(part) \(purpose) \(seed)") }

  private func scenario(_ family: String, _ summary: String, _ seed: UInt64, _ body: String) -> Scenario {
    let name = "\(family)-\(seed)"
    // The seed of the run differs between the sets too.
    var runSeed = dice("run of \(family)", seed)
    let yaml = """
      \(OutputKind.generatedMarker): \(title).
      faultline: 1
      name: \(name)
      description: \(summary)
      seed: \(runSeed.roll(1...1_000_000))
      duration: \(Self.seconds)s
      \(body)
      expect: [safety]

      """
    return Scenario(name: name, family: family, yaml: yaml)
  }
}
