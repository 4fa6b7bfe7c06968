import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineScenarios

extension Format<[VariedSetting]> {
  /// The sections whose settings a hunt can vary. The others decide which faults and checks a run has.
  private static let sections = ["cluster", "workload", "network", "disks", "clocks"]

  static let variedSettings = Format(
    read: { field throws(ScenarioError) in
      guard let entries = field.entries else {
        throw field.mismatch(expected: "a map of keys and ranges, such as {workload.keys: 1..20}")
      }
      return try entries.map { key, entry throws(ScenarioError) in
        guard sections.contains(where: { key.hasPrefix("\($0).") }), !key.contains("+") else {
          throw entry.keyError("a hunt cannot vary this key; expected one key in \(alternatives(sections))")
        }
        return VariedSetting(key: key, values: try values(entry))
      }
    },
    write: { settings in
      let pairs: Tree.Pairs = settings.map { setting in
        if case .list(let alternatives) = setting.values { return (setting.key, .list(alternatives)) }
        return (setting.key, .plain("\(setting.extremes[0])..\(setting.extremes[1])"))
      }
      return .map(pairs, quoting: { _ in true })
    }, schema: ["type": "object", "additionalProperties": ["type": ["string", "array"]]])

  private static func values(_ field: Field) throws(ScenarioError) -> VariedSetting.Values {
    let expected = "a list of values, or an ascending range such as 1..64 or 100ms..1s"
    if case .list = field.value.content {
      return .list(try field.oneOrMore(expected).map { $0.value.canonical() })
    }
    let ends = try field.text(expected).split(separator: "..").map(String.init)
    guard ends.count == 2 else { throw field.mismatch(expected: expected) }
    if let low = UInt32(ends[0]), let high = UInt32(ends[1]), low < high { return .integers(Int(low)...Int(high)) }
    guard let low = try? Units.duration(ends[0]), let high = try? Units.duration(ends[1]), low < high else {
      throw field.mismatch(expected: expected)
    }
    return .durations(low...high)
  }
}

extension Scenario {
  /// Returns the scenario with other values for some keys.
  ///
  /// - Throws: the reader's error if a key is unknown or a value is invalid.
  package func setting(_ settings: Tree.Pairs) throws(ScenarioError) -> Scenario {
    var tree = ScenarioWriter.tree(self)
    for (key, value) in settings { try tree.set(key, at: Tree.unlocated, to: value) }
    return try ScenarioReader.read(written: tree)
  }

  /// Why a hunt cannot vary one of the settings in `hunt.vary`; nil if it can vary all of them.
  package var variedSettingsProblem: String? {
    hunt?.variedSettings.lazy.compactMap(problem).first.map { "hunt.vary: \($0)" }
  }

  private func problem(withVarying setting: VariedSetting) -> String? {
    let path = setting.key.split(separator: ".").map(String.init)
    if let program = cluster.program.varied, path.count > 2, path[1] == cluster.program.about.section {
      let overrides = cluster.nodes.indices.map { program.written(ofNode: NodeID(UInt32($0))).map(\.key) }
      if overrides.allSatisfy({ $0.contains(path[2]) }) {
        return "\(setting.key) has no effect, because every node has its own '\(path[2])'; vary the key of a role"
      }
    }
    for value in setting.extremes {
      do {
        let changed = try self.setting([(setting.key, value)])
        let keepsHosts = changed.cluster.nodes == cluster.nodes && changed.operationWindow == operationWindow
        guard keepsHosts, changed.workload?.operations.base.name == workload?.operations.base.name else {
          return
            "\(setting.key)=\(value) changes the nodes, or the type or period of the workload; use `sweep.vary`"
        }
      } catch {
        return "\(setting.key)=\(value) is invalid: \(error.message)"
      }
    }
    return nil
  }
}
