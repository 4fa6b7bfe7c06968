import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import Foundation

/// The scenario files in this repository.
enum Repository {
  static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    .deletingLastPathComponent()
    .deletingLastPathComponent().deletingLastPathComponent().path

  /// The directories of the scenarios that have golden digests.
  private static let directories =
    ["raft", "gossip", "crdt", "mesh", "identity", "healing"].map { "scenarios/\($0)" }
    + ["raft", "crdt", "mesh", "identity", "field", "hunt", "hunt-mesh", "hunt-identity"].map {
      "Tests/Fixtures/Scenarios/\($0)"
    } + ["Tests/Fixtures/Regressions"]

  static let paths: [String] = directories.flatMap { directory in
    let names = (try? FileManager.default.contentsOfDirectory(atPath: "\(root)/\(directory)")) ?? []
    return names.filter { $0.hasSuffix(".yaml") }.sorted().map { "\(directory)/\($0)" }
  }

  /// Reads a scenario, given its path from the root of the repository.
  static func read(_ path: String, _ settings: (String, String)...) throws -> Scenario {
    try ScenarioReader.read(path: "\(root)/\(path)", settings: settings.map { (key: $0.0, value: $0.1) })
  }
}

func scenario(_ text: String) throws -> Scenario { try ScenarioReader.read(text: text, file: "test.yaml") }
