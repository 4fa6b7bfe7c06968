import FaultlineCompression
import FaultlineConfiguration
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSystem
import Foundation

/// An earlier run, read from the files in its directory.
package struct StoredRun: Sendable {
  package let path: String
  package let scenario: Scenario
  package let tape: Tape
  /// Whether pinned random choices were changed or added after the run was recorded. If so, a replay produces a
  /// different run and cannot be verified against the recorded checkpoints.
  package let hasOtherChoices: Bool

  /// Loads the scenario and the tape from the run directory at `path`.
  ///
  /// - Parameter choices: additional pinned choices, each in the syntax of a scenario's `choices`.
  /// - Throws: `ScenarioError` if a file is missing, unreadable or corrupt, or if the scenario is not the one that was run.
  ///   `StoredFormat.TooNew` if a newer Faultline wrote the run.
  package init(path: String, choices: [String] = []) throws {
    self.path = path
    try RunFormat.check(path)
    let tapeFile = try Self.file(TapeFile.name, of: path)
    let scenarioFile = try Self.file("scenario.yaml", of: path)
    let recorded = try TapeFile.read(tapeFile.bytes, file: tapeFile.path)
    tape = recorded.tape
    guard let text = String(validating: scenarioFile.bytes, as: UTF8.self).map(RunFormat.migrated(scenario:)) else {
      throw ScenarioError(at: FileLocation(file: scenarioFile.path), "the scenario file is not valid UTF-8")
    }
    let plain = try ScenarioReader.read(text: text, file: scenarioFile.path)
    // The text of the file is accepted too, because another version may write the same scenario differently.
    let fingerprints = [
      Scenario.fingerprint(text: scenarioFile.bytes, seed: tape.seed), plain.fingerprint(seed: tape.seed),
    ]
    guard fingerprints.contains(tape.fingerprint) else {
      throw ScenarioError(
        at: FileLocation(file: scenarioFile.path),
        "this is not the scenario that was run: the scenario or the tape was edited; restore the original files "
          + "('faultline run' runs an edited scenario)")
    }
    // The choices in the tape replace those in the scenario, because the tape is where users edit them.
    let all = recorded.choices + choices
    scenario =
      all == ScenarioWriter.choices(plain)
      ? plain
      : try ScenarioReader.read(
        text: text, file: scenarioFile.path, settings: [("choices", "[" + all.joined(separator: ", ") + "]")])
    hasOtherChoices = scenario.choices != plain.choices
  }

  /// The seed that was run.
  package var seed: UInt64 { tape.seed }

  /// Reads a file of a run, either plain or compressed (`.gz`).
  package static func file(_ name: String, of directory: String) throws(ScenarioError) -> (
    path: String, bytes: [UInt8]
  ) {
    var isDirectory: ObjCBool = false
    guard FileManager.default.fileExists(atPath: directory, isDirectory: &isDirectory) else {
      throw ScenarioError(at: FileLocation(file: directory), "there is no such directory; expected a run directory")
    }
    guard isDirectory.boolValue else {
      throw ScenarioError(at: FileLocation(file: directory), "found a file; expected a run directory with \(name)")
    }
    // A stored run is trusted, so a project must not be able to pass one off as its Compose file.
    guard !directory.hasComposeName else {
      throw ScenarioError(
        at: FileLocation(file: directory),
        "this is a directory with the name of a Compose file; expected a run directory with another name")
    }
    let path = directory.hasSuffix("/") ? directory + name : "\(directory)/\(name)"
    if let data = ConfinedPath(name, below: directory).contents() { return (path, Array(data)) }
    guard let data = ConfinedPath(name + ".gz", below: directory).contents() else {
      throw ScenarioError(
        at: FileLocation(file: directory), "found no \(name); expected a run directory with \(name) or \(name).gz")
    }
    guard let bytes = Gzip.decompressed(Array(data)) else {
      throw ScenarioError(at: FileLocation(file: path + ".gz"), "the file is corrupt; expected gzip")
    }
    return (path + ".gz", bytes)
  }
}
