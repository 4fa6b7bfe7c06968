import FaultlineConfiguration
import FaultlineOutcomes
import FaultlineScenarioLanguage
import FaultlineSystem
import Foundation

/// The version of a run's directory, and the migration of older ones.
package enum RunFormat {
  /// The fields that declare the version. Not every run has a tape.
  private struct Declaration: Decodable {
    let format, tape: Int?
  }

  private static let format: StoredFormat = StoredFormat("run", current: RunSummary.format)
  /// The scenario of a run lists every default. These are the keys that are gone, by section, with those defaults.
  private static let formerKeys: [String: [String: String]] = [
    "cluster.crdt": ["catch_up": "digest", "compress": "false", "collect": "true"],
    "cluster.mesh": ["routes": "latency", "missed_hellos": "3", "indirect_probes": "3"],
    "cluster.mesh.healing": [
      "election_timeout": "1s..2s", "heartbeat": "250ms", "detector": "threshold", "exploration": "10%",
      "simulation_time": "20ms", "arrangement": "node", "region_size": "10", "cooldown": "30s",
      "remediation_timeout": "15s",
    ],
    "cluster.raft.healing": ["decision_latency": "0s"],
    "identity": ["servers": "3", "call_timeout": "5s", "max_backoff": "1m", "store_svids": "true"],
  ]

  /// Throws if a newer Faultline wrote the run. A missing or damaged file is left for its reader to report.
  package static func check(_ directory: String) throws(StoredFormat.TooNew) {
    let summary = try? StoredRun.file("summary.json", of: directory).bytes
    let header = try? StoredRun.file(TapeFile.name, of: directory).bytes.prefix { $0 != UInt8(ascii: "\n") }
    for json in [summary.map { Data($0) }, header.map { Data($0) }] {
      guard let json, let found = try? JSONDecoder().decode(Declaration.self, from: json) else { continue }
      try format.version(declared: found.format ?? found.tape, at: directory)
    }
  }

  /// Returns the `scenario.yaml` of a run without the keys that have become constants. A key with another value stays,
  /// and is then rejected, because this version cannot make that run.
  static func migrated(scenario text: String) -> String {
    guard let checked = try? SourceText.checked(bytes: text.utf8, file: ""),
      let tree = try? YAMLTree.read(text: checked, file: "")
    else { return text }
    let migrated = withoutFormerKeys(tree, at: "")
    return migrated == tree ? text : CanonicalYAML.document(migrated.block)
  }

  private static func withoutFormerKeys(_ tree: Tree, at path: String) -> Tree {
    guard case .map(let entries) = tree.content else { return tree }
    var result = tree
    result.content = .map(
      entries.filter { formerKeys[path]?[$0.key] != $0.value.description }.map {
        var entry = $0
        entry.value = withoutFormerKeys(entry.value, at: path.isEmpty ? entry.key : "\(path).\(entry.key)")
        return entry
      })
    return result
  }
}
