import FaultlineOutcomes
import Foundation

extension RunSummary {
  /// Returns the contents of `summary.json`, indented by two spaces per level and ending in a newline.
  package func summaryJSON() -> [UInt8] {
    var summary = self
    summary.file = nil
    summary.artifacts = nil
    return JSONText.document(summary, .indented)
  }

  /// Returns the summary as one JSON line for `--format json`, including the scenario and artifact paths.
  package func summaryLine() -> [UInt8] { JSONText.document(self) }

  /// Reads `summary.json`.
  ///
  /// - Throws: `Unreadable` if the file is not a summary, or has an unknown verdict.
  package init(json bytes: [UInt8]) throws(RunRecord.Unreadable) {
    do {
      self = try JSONDecoder().decode(RunSummary.self, from: Data(bytes))
    } catch DecodingError.dataCorrupted(let found) where found.codingPath.last?.stringValue == "verdict" {
      throw RunRecord.Unreadable("summary.json has \(found.debugDescription), which this version does not support")
    } catch {
      throw RunRecord.Unreadable("summary.json is damaged or not a run summary")
    }
    replay = replay.asOwnCommand ?? ""
    virtualNS = RunRecord.moment(virtualNS)
    for index in violations.indices { violations[index].atNS = RunRecord.moment(violations[index].atNS) }
    for index in incidents.indices {
      incidents[index].atNS = RunRecord.moment(incidents[index].atNS)
      incidents[index].endNS = incidents[index].endNS.map(RunRecord.moment)
      for action in incidents[index].actions.indices {
        incidents[index].actions[action].atNS = RunRecord.moment(incidents[index].actions[action].atNS)
      }
    }
  }
}
