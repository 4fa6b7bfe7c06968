import FaultlineArtifacts
import FaultlineConsole
import FaultlineHTML
import FaultlineRun
import FaultlineSystem
import FaultlineText
import Foundation

/// The files that `hunt` and `crashes` write beside their store.
package struct CampaignFiles {
  private let directory: String

  package init(in directory: String) { self.directory = directory }

  subscript(name: String) -> OutputFile { OutputFile("\(directory)/\(name)", .campaign) }

  private var page: OutputFile { OutputFile("\(directory)/\(HTMLReportFile.name)", .report) }
  private var json: OutputFile { self["report.json"] }
  private var markdown: OutputFile { self["summary.md"] }

  /// The names of the existing entries that findings would have, such as `finding-2.yaml` and `finding-2`.
  private var findingNames: [String] { names(in: "").filter { $0.contains(/^finding-\d+(\.yaml)?$/) } }

  private func names(in subdirectory: String) -> [String] {
    ((try? FileManager.default.contentsOfDirectory(atPath: "\(directory)/\(subdirectory)")) ?? []).sorted()
  }

  package func claimReports() throws { for file in [page, json, markdown] { try file.claim() } }

  /// Throws if any file that a campaign in these scenarios may write is not Faultline's to replace.
  ///
  /// - Parameter writesScenarios: whether the campaign writes the scenarios of its findings and of its survey.
  func claim(for scenarios: [String], writesScenarios: Bool) throws {
    try claimReports()
    var claimed = scenarios.flatMap { [Self.inconclusiveName(of: $0), Self.unreachedName(of: $0)] }
    if writesScenarios {
      claimed += findingNames.filter { $0.hasSuffix(".yaml") }
      claimed += names(in: "survey").filter { name in
        name.wholeMatch(of: /(.*)-\d+\.yaml/).map { scenarios.contains(String($0.1)) } ?? false
      }.map { "survey/\($0)" }
    }
    for name in claimed { try self[name].claim() }
  }

  static func inconclusiveName(of scenario: String) -> String { "inconclusive-\(scenario).yaml" }
  static func unreachedName(of scenario: String) -> String { "unreached-\(scenario).txt" }
  static func surveyName(of scenario: String, run: Int) -> String { "survey/\(scenario)-\(run).yaml" }

  /// Writes the report as HTML, JSON and Markdown.
  package func write(_ report: HuntReport) throws {
    try page.write(HuntPage(report).bytes)
    try json.write(report.snakeCaseJSON)
    try markdown.write(report.markdown.utf8)
  }

  /// Removes the reports of the stored results, which are about to change.
  func removeReports() throws { for file in [page, json, markdown] { try file.remove() } }

  /// Removes the scenarios and the runs of all findings, as far as nobody has changed them.
  func removeFindings() throws {
    for name in findingNames {
      if name.hasSuffix(".yaml") { try self[name].remove() } else { try removeRuns(of: name) }
    }
  }

  func runs(of finding: String) -> RunStore { RunStore(root: "\(directory)/\(finding)") }

  /// Removes the runs in a finding's directory. Its number may once have belonged to another scenario.
  func removeRuns(of finding: String, except kept: String? = nil) throws {
    for scenario in names(in: finding) { try runs(of: finding).removeRuns(of: scenario, except: kept) }
  }
}
