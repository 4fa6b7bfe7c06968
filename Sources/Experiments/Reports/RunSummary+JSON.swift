import FaultlineOutcomes
import Foundation

extension RunSummary {
  /// The content of `summary.json`, indented by two spaces per level, with a newline at the end.
  package func summaryJSON() -> [UInt8] {
    var summary = self
    summary.file = nil
    summary.artifacts = nil
    return JSONText.document(summary, .indented)
  }

  /// The same object on one line, newline included, for `--format json`. It also has the paths of the scenario and of
  /// the run's files.
  package func summaryLine() -> [UInt8] { JSONText.document(self) }

  /// Reads `summary.json`.
  ///
  /// - Throws: `Unreadable` if the file is no summary, or has an unknown verdict.
  package init(json bytes: [UInt8]) throws(RunRecord.Unreadable) {
    do {
      self = try JSONDecoder().decode(RunSummary.self, from: Data(bytes))
    } catch DecodingError.dataCorrupted(let found) where found.codingPath.last?.stringValue == "verdict" {
      throw RunRecord.Unreadable("summary.json has \(found.debugDescription), which this version does not know")
    } catch {
      throw RunRecord.Unreadable("summary.json is damaged, or no summary of a run")
    }
    if !replay.isOwnCommand { replay = "" }
    virtualNS = RunRecord.moment(virtualNS)
    for place in violations.indices { violations[place].atNS = RunRecord.moment(violations[place].atNS) }
    for place in incidents.indices {
      incidents[place].atNS = RunRecord.moment(incidents[place].atNS)
      incidents[place].endNS = incidents[place].endNS.map(RunRecord.moment)
      for action in incidents[place].actions.indices {
        incidents[place].actions[action].atNS = RunRecord.moment(incidents[place].actions[action].atNS)
      }
    }
  }
}
