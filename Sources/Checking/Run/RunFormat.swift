import FaultlineConfiguration
import FaultlineOutcomes
import FaultlineSystem
import Foundation

/// The version of a run's directory, and the migration of older ones.
package enum RunFormat {
  /// The fields that declare the version. Not every run has a tape.
  private struct Declaration: Decodable {
    let format, tape: Int?
  }

  private static let format: StoredFormat = StoredFormat("run", current: RunSummary.format)

  /// Throws if a newer Faultline wrote the run. A missing or damaged file is left for its reader to report.
  package static func check(_ directory: String) throws(StoredFormat.TooNew) {
    let summary = try? StoredRun.file("summary.json", of: directory).bytes
    let header = try? StoredRun.file(TapeFile.name, of: directory).bytes.prefix { $0 != UInt8(ascii: "\n") }
    for json in [summary.map { Data($0) }, header.map { Data($0) }] {
      guard let json, let found = try? JSONDecoder().decode(Declaration.self, from: json) else { continue }
      try format.version(declared: found.format ?? found.tape, at: directory)
    }
  }

  /// Returns the `scenario.yaml` of a run as this version would write it.
  static func migrated(scenario text: String) -> String {
    text
  }
}
