import FaultlineLanguage
import Synchronization

/// The deprecated names of keys. They are replaced directly after parsing, so other code only sees current names.
package enum RenamedKeys {
  /// The renamed scenario keys. Each entry has the paths of the maps that contain the keys, and a dictionary from
  /// old name to new name. In a path, `*` matches any name or list index.
  private static let table: [(parents: [[Substring]], names: [Substring: Substring])] = [
    (paths(of: "server"), ["folder": "directory"]),
    // Compose projects have `client` at the top level.
    (paths(of: "server.client") + [["client"]], ["ready": "builtin"]),
    (paths(of: "server.ready"), ["any_port_or": "any_port_timeout"]),
    (paths(of: "raft"), ["randomise": "randomize", "begin": "initial_state"]),
    (paths(of: "raft.snapshots"), ["piece": "chunk_size"]),
    (paths(of: "gossip"), ["rumours": "rumors"]),
    (paths(of: "mesh"), ["proxies": "indirect_probes"]),
    (
      paths(of: "mesh.healing"),
      [
        "council": "coordinators", "well_for": "healthy_period", "thinking_time": "decision_latency",
        "remedies": "remediations", "remedy_timeout": "remediation_timeout",
      ]
    ),
    (paths(of: "mesh.healing.limit"), ["remedies": "remediations"]),
    // Reference experiments are not scenarios, so their reader passes a root of its own.
    ([["experiment"]], ["yardstick": "reference_experiment"]),
  ]

  /// Receives a warning each time a deprecated key is read. By default, warnings are discarded.
  package static let warningHandler = Mutex<(@Sendable (String) -> Void)?>(nil)

  /// Returns every path at which a section of a program's settings can appear.
  private static func paths(of section: String) -> [[Substring]] {
    ["cluster", "cluster.nodes.*", "cluster.roles.*", "cluster.variants.*"].map {
      "\($0).\(section)".split(separator: ".")
    }
  }

  private static func matches(_ pattern: Substring, _ key: Substring) -> Bool { pattern == "*" || pattern == key }

  fileprivate static func canOccur(below path: [Substring]) -> Bool {
    table.contains { $0.parents.contains { $0.starts(with: path, by: matches) } }
  }

  /// Returns the current name of `key`, and emits a deprecation warning if the key has been renamed.
  fileprivate static func currentName(of key: Substring, in parent: [Substring], at location: FileLocation)
    -> Substring
  {
    let row = table.first { $0.parents.contains { $0.elementsEqual(parent, by: matches) } }
    guard let name = row?.names[key] else { return key }
    let warning = ScenarioError(at: location, "the key '\(key)' is deprecated; use '\(name)'")
    warningHandler.withLock { $0?(warning.description) }
    return name
  }
}

extension Tree {
  /// Returns the tree with all deprecated keys renamed. Source locations are preserved, because a value's
  /// privileges depend on where it was defined.
  ///
  /// - Parameter path: the key path of this tree within a scenario.
  /// - Throws: if a map contains both the deprecated name and the current name of a key.
  package func renamingKeys(at path: [Substring] = []) throws(ScenarioError) -> Tree {
    guard RenamedKeys.canOccur(below: path) else { return self }
    var tree = self
    switch content {
    case .text: break
    case .list(let elements):
      tree.content = .list(
        try elements.map { element throws(ScenarioError) in try element.renamingKeys(at: path + ["*"]) })
    case .map(let entries):
      var spellings: [String: String] = [:]
      tree.content = .map(
        try entries.map { entry throws(ScenarioError) in
          let renamed = try entry.renamingKeys(in: path)
          guard let other = spellings.updateValue(entry.key, forKey: renamed.key) else { return renamed }
          throw ScenarioError(
            at: entry.location,
            "found both \(quoted(other)) and \(quoted(entry.key)); expected only \(quoted(renamed.key, limit: 200))"
          )
        })
    }
    return tree
  }
}

extension Tree.Entry {
  /// Returns this entry with deprecated key names replaced by current ones, both in its own key and within its
  /// value. The entry's key may be a dotted path, or several paths joined by `+`.
  func renamingKeys(in parent: [Substring] = []) throws(ScenarioError) -> Self {
    var paths: [[Substring]] = []
    for dotted in key.split(separator: "+", omittingEmptySubsequences: false) {
      var path = parent
      for name in dotted.split(separator: ".", omittingEmptySubsequences: false) {
        path.append(RenamedKeys.currentName(of: name, in: path, at: location))
      }
      paths.append(path)
    }
    var value = value
    if paths.count == 1 {
      value = try value.renamingKeys(at: paths[0])
    } else if case .list(var values) = value.content {
      for (index, path) in zip(values.indices, paths) { values[index] = try values[index].renamingKeys(at: path) }
      value.content = .list(values)
    }
    let key = paths.map { $0.dropFirst(parent.count).joined(separator: ".") }.joined(separator: "+")
    return Self(key: key, location: location, value: value)
  }
}
