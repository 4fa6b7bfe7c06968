import FaultlineConfiguration
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSystem
import Foundation

/// Reads and writes `tape.jsonl`: a header line, one line per pinned choice, one line per checkpoint, and an end
/// line.
package enum TapeFile {
  package static let name = "tape.jsonl"

  /// Serializes a tape as JSON Lines.
  ///
  /// - Parameter choices: the pinned choices, each in the syntax of a scenario's `choices`.
  package static func lines(_ tape: Tape, choices: [String]) -> [UInt8] {
    var text =
      "{\"tape\":\(RunSummary.format),\"version\":\(quoted(tape.version)),\"scenario\":\(quoted(tape.scenario)),"
      + "\"seed\":\(tape.seed),\"fingerprint\":\(quoted(tape.fingerprint))}\n"
    for choice in choices { text += "{\"choice\":\(quoted(choice))}\n" }
    for checkpoint in tape.checkpoints { text += line(checkpoint, "") }
    text += line(tape.end, "\"end\":true,")
    return Array(text.utf8)
  }

  private static func line(_ checkpoint: Checkpoint, _ more: String) -> String {
    "{\(more)\"events\":\(checkpoint.events),\"at_ns\":\(checkpoint.at.nanoseconds),"
      + "\"digest\":\"\(checkpoint.digest.hexadecimal)\"}\n"
  }

  private static func quoted(_ text: String) -> String { Value.text(text).json }

  // MARK: Reading

  private struct Line: Decodable {
    var tape: Int?
    var version: String?
    var scenario: String?
    var seed: UInt64?
    var fingerprint: String?
    var choice: String?
    var events: UInt64?
    var at_ns: Int64?
    var digest: String?
    var end: Bool?

    var checkpoint: Checkpoint? {
      guard let events, let at_ns, at_ns >= 0, let digest = digest.flatMap(Digest.init(hexadecimal:)) else {
        return nil
      }
      return Checkpoint(events: events, at: Instant(nanoseconds: at_ns), digest: digest)
    }
  }

  /// Parses a tape and its pinned choices from JSON Lines.
  ///
  /// - Parameter file: the file's name, for error messages.
  /// - Throws: `ScenarioError` with the line number if the text is not a valid tape.
  package static func read(_ bytes: [UInt8], file: String) throws(ScenarioError) -> (tape: Tape, choices: [String])
  {
    var header: Line?
    var choices: [String] = []
    var checkpoints: [Checkpoint] = []
    var end: Checkpoint?
    for (number, text) in bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).enumerated()
    {
      guard !text.isEmpty else { continue }
      let place = FileLocation(file: file, line: number + 1)
      func damaged(_ expected: String) -> ScenarioError {
        ScenarioError(at: place, "the tape is corrupt; expected \(expected)")
      }
      guard end == nil else { throw damaged("no data after the end line") }
      guard let line = try? JSONDecoder().decode(Line.self, from: Data(text)) else {
        throw damaged("a JSON object")
      }
      if header == nil {
        guard line.tape != nil, line.version != nil, line.scenario != nil, line.seed != nil,
          line.fingerprint != nil
        else { throw damaged("a header line with tape, version, scenario, seed and fingerprint") }
        header = line
      } else if let choice = line.choice {
        choices.append(choice)
      } else {
        guard let checkpoint = line.checkpoint else {
          throw damaged("events, at_ns and a digest of 32 hexadecimal digits")
        }
        guard checkpoint.events >= checkpoints.last?.events ?? 0 else {
          throw damaged("checkpoints in ascending order")
        }
        if line.end == true { end = checkpoint } else { checkpoints.append(checkpoint) }
      }
    }
    guard let header, let version = header.version, let scenario = header.scenario, let seed = header.seed,
      let fingerprint = header.fingerprint
    else { throw ScenarioError(at: FileLocation(file: file), "the file is empty; expected a tape") }
    guard let end else {
      throw ScenarioError(
        at: FileLocation(file: file), "the tape is truncated; expected a last line with \"end\":true")
    }
    let tape = Tape(
      version: version, scenario: scenario, seed: seed, fingerprint: fingerprint, checkpoints: checkpoints, end: end
    )
    return (tape, choices)
  }
}

extension RunResult {
  /// Returns the tape for verifying replays of this run, labeled with the given Faultline version.
  package func tape(version: String) -> Tape {
    Tape(
      version: version, scenario: scenario.name, seed: seed, fingerprint: scenario.fingerprint(seed: seed),
      checkpoints: checkpoints, end: Checkpoint(events: events, at: end, digest: digest))
  }
}

extension Scenario {
  /// A hash of everything that determines a run of the scenario with this seed.
  package func fingerprint(seed: UInt64) -> String {
    Self.fingerprint(text: Array(ScenarioWriter.yaml(self).utf8), seed: seed)
  }

  /// Returns a hash of a scenario's canonical YAML text and a seed.
  package static func fingerprint(text: [UInt8], seed: UInt64) -> String {
    var digest = Digest()
    digest.fold(bytes: text)
    digest.fold(seed)
    return digest.hexadecimal
  }
}
