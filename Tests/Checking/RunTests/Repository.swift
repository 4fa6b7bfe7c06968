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
    .deletingLastPathComponent().deletingLastPathComponent().path

  static let paths: [String] = [
    "raft", "gossip", "crdt", "mesh", "regressions", "hunt", "hunt-mesh", "hunt-identity", "field", "identity",
    "healing",
  ]
  .flatMap {
    directory in
    let names = (try? FileManager.default.contentsOfDirectory(atPath: "\(root)/scenarios/\(directory)")) ?? []
    return names.filter { $0.hasSuffix(".yaml") }.sorted().map { "\(directory)/\($0)" }
  }

  static func read(_ path: String, _ settings: (String, String)...) throws -> Scenario {
    try ScenarioReader.read(
      path: "\(root)/scenarios/\(path)", settings: settings.map { (key: $0.0, value: $0.1) })
  }
}

func scenario(_ text: String) throws -> Scenario { try ScenarioReader.read(text: text, file: "test.yaml") }
