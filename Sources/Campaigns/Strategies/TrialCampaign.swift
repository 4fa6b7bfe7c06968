import FaultlineArtifacts
import FaultlineConfiguration
import FaultlineConsole
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineStore
import FaultlineSystem
import FaultlineText
import FaultlineTriage
import Foundation

/// The options of the campaigns that have findings.
package struct FindingOptions {
  /// The time limit for shrinking one finding.
  package var shrinkTime: Duration
  /// The path of the findings file; nil for the one beside the scenarios.
  package var file: String?
  /// Whether the findings file is rewritten.
  package var updatesFile: Bool

  package init(shrinkTime: Duration, file: String?, updatesFile: Bool) {
    self.shrinkTime = shrinkTime
    self.file = file
    self.updatesFile = updatesFile
  }
}

/// The run without added faults shows that a scenario cannot be tested.
struct UntestableScenario: ErrorWithExitCode, CustomStringConvertible {
  let verdict: Verdict
  let description: String

  var code: ExitStatus { ExitStatus(verdict) }
}

/// The part that `hunt` and `crashes` share: their store, the findings file, and the report.
final class TrialCampaign {
  let store: CampaignStore
  let findingOptions: FindingOptions
  /// The entries of the findings file.
  let listed: [KnownFinding]
  var written = WrittenFiles()
  let outputFiles: CampaignFiles
  private let listPath: String
  /// The copy of the findings file in the output directory; nil if the file itself is there.
  private let listCopy: OutputFile?
  private let files: [ScenarioFile]
  /// The names of the scenarios that have no runs.
  private var untested: [String] = []
  /// The reports of the scenarios whose stored runs do not count, but were not dropped either.
  private var outdated: [HuntReport.Scenario] = []

  var options: CampaignOptions { store.options }
  /// The paths that are not inputs of the programs under test.
  var outputs: [String] { options.outputs + [listPath] }

  init(
    _ kind: ResultSet.Kind, _ files: [ScenarioFile], _ options: CampaignOptions, _ findingOptions: FindingOptions
  )
    throws
  {
    self.files = files
    self.findingOptions = findingOptions
    let home = (files[0].path as NSString).deletingLastPathComponent
    listPath = findingOptions.file ?? (home as NSString).appendingPathComponent(ScenarioFiles.findingsName)
    guard
      FileManager.default.isReadableFile(atPath: listPath) || findingOptions.file == nil
        || findingOptions.updatesFile
    else {
      throw CommandError(.badInput, "\(listPath): cannot read the findings file; create it with --update-findings")
    }
    listed = try FindingsFile.read(Self.contents(ofList: listPath, for: files), path: listPath)
    if findingOptions.updatesFile { try UserDocument(listPath).prepare(createsDirectory: true) { $0 } }
    outputFiles = CampaignFiles(in: options.directory)
    let copy = outputFiles[ScenarioFiles.findingsName]
    listCopy = resolvedPath(copy.path) == resolvedPath(listPath) ? nil : copy
    // A store of another command or of a newer version explains a collision better than its files do.
    try ResultSet.check(kind, in: options.directory)
    try listCopy?.claim()
    try outputFiles.claim(for: files.map(\.scenario.name), writesScenarios: options.writesReports)

    var options = options
    options.workers.retriesCrashes = true
    store = try CampaignStore(kind, options)
    guard !options.onlyReports else { return }
    try outputFiles.removeReports()
    if options.isFresh { try outputFiles.removeFindings() }
    for file in files {
      let planned = BaselineEntry(
        scenario: file.scenario.name, path: file.path, verdict: Verdict.inconclusive.rawValue,
        reason: "The scenario has not run. Rerun the command to continue.")
      try store.results.store(notes: [(BaselineEntry.plannedCategory, "", planned)], of: file.scenario.name)
    }
  }

  /// Whether a file beside the scenarios may be read. In an untrusted project, a symlink can lead to any host file.
  private static func mayRead(_ path: String, for files: [ScenarioFile]) -> Bool {
    !HostFile(path).isSymlink || files.allSatisfy { $0.scenario.privileges == nil }
  }

  private static func contents(ofList path: String, for files: [ScenarioFile]) throws -> Data {
    guard mayRead(path, for: files) else {
      throw CommandError(
        .badInput, "\(path): found a symlink; expected a findings file, so pass its target with --findings")
    }
    var status = stat()
    guard lstat(path, &status) == 0 || errno != ENOENT else { return Data() }
    return Data(try TextFile(path: path, maxMiB: FindingsFile.maxMiB).bytes)
  }

  /// Returns the deadline for one of several scenarios, which share the remaining time equally.
  func deadline(scenariosLeft: Int) -> ContinuousClock.Instant? {
    options.deadline.map { .now + ($0 - .now) / scenariosLeft }
  }

  /// Returns the result of `prepare`, or nil if the scenario cannot be tested and the campaign has others.
  func prepare<Search>(_ file: ScenarioFile, _ prepare: () throws -> Search) throws -> Search? {
    func record(_ baseline: BaselineEntry?) throws {
      try store.results.store(notes: [(BaselineEntry.category, "", baseline)], of: file.scenario.name)
    }
    do {
      let search = try prepare()
      try record(nil)
      return search
    } catch let error as UntestableScenario {
      try record(
        BaselineEntry(
          scenario: file.scenario.name, path: file.path, verdict: error.verdict.rawValue, reason: error.description)
      )
      guard files.count > 1 else { throw error }
      untested.append(file.scenario.name)
      return nil
    } catch let error as OutdatedRuns {
      var stored = try StoredTrials(of: file.scenario.name, in: store.results, listed: listed)
      stored.ledger.beginVersion()
      var report = try stored.report(path: file.path, in: store.results, written)
      report.inconclusiveReasons.insert(
        "\(error.change), so the stored runs do not count. `results` shows them, and nothing was changed.", at: 0)
      outdated.append(report)
      return nil
    }
  }

  /// Reports the open findings whose scenario seems to have been renamed, because nothing would recheck them.
  private var orphans: [HuntReport.Scenario] {
    let open = listed.filter { entry in
      entry.status == .open && !files.contains { $0.scenario.name == entry.scenario }
    }
    // The scenarios of a file that was named explicitly can be anywhere.
    guard findingOptions.file == nil, !open.isEmpty else { return [] }
    let home = URL(fileURLWithPath: listPath).deletingLastPathComponent()
    let others = ((try? FileManager.default.contentsOfDirectory(atPath: home.path)) ?? []).filter { name in
      name.contains(/\.ya?ml$/) && name != ScenarioFiles.findingsName
        && !files.contains { $0.path.pathParts.last == name }
    }
    let paths = others.map { home.appendingPathComponent($0).path }.filter { Self.mayRead($0, for: files) }
    let texts = paths.compactMap { try? String(contentsOfFile: $0, encoding: .utf8) }
    // A Compose project is named after its directory.
    let mayExist = { (name: String) in texts.contains { $0.contains(name) || $0.contains("x-faultline") } }
    return open.grouped(by: \.scenario).filter { !mayExist($0.key) }.map { name, findings in
      var report = HuntReport.Scenario(name: name, path: listPath)
      report.inconclusiveReasons = [
        "\(listPath) lists \(findings.map(\.id).listed) as open, but no scenario beside it is named \(quoted(name)). "
          + "Update the `scenario` of the entries, or remove them."
      ]
      return report
    }
  }

  /// Writes the reports and the findings file. The report covers only `scenarios`, although the store may have others.
  func finish(_ scenarios: [String]) throws -> HuntReport {
    let results = store.results
    let all = try HuntReport(results, written)
    var report = HuntReport(
      command: all.command, version: all.version,
      scenarios: all.scenarios.filter { (scenarios + untested).contains($0.name) } + outdated + orphans)
    // The files describe the stored runs, which a report without them must not replace.
    guard outdated.isEmpty else { return report }

    // The store leaves out the evidence that has yet to be confirmed, so that comes from the runs.
    let unconfirmed = try scenarios.flatMap {
      try StoredTrials(of: $0, in: results).ledger.findings.filter(\.needsConfirmation)
    }
    let known = try results.findings(of: nil).filter { scenarios.contains($0.scenario) }.map { finding in
      unconfirmed.first { $0.id == finding.id && $0.scenario == finding.scenario } ?? finding
    }
    // The user, or a hunt in another scenario, may have changed the file meanwhile.
    let update = FindingsUpdate(known, since: listed, path: listPath)
    let copy = outputFiles[ScenarioFiles.findingsName].path
    try listCopy?.write(update.copy(of: Self.contents(ofList: listPath, for: files)))
    let isRecorded = known.allSatisfy { finding in
      listed.contains { $0.id == finding.id && $0.scenario == finding.scenario && $0.status == finding.status }
    }
    if !findingOptions.updatesFile, !isRecorded {
      report.reminder =
        FileManager.default.fileExists(atPath: listPath)
        ? "\(listPath) is out of date. Replace it with \(copy), or pass --update-findings."
        : "To track the findings across versions, copy \(copy) to \(listPath), or pass --update-findings."
    }
    try outputFiles.write(report)
    if findingOptions.updatesFile { try UserDocument(listPath).apply(update.applied) }
    for scenario in report.scenarios {
      guard let advice = scenario.profile?.advice else { continue }
      options.log((report.scenarios.count > 1 ? "\(scenario.name): " : "") + advice)
    }
    options.log("The report is \(options.directory)/\(HTMLReportFile.name).")
    if let reminder = report.reminder { options.log(reminder) }
    return report
  }
}

extension Encodable {
  /// The value as one line of JSON, with the property names in snake case.
  package var snakeCaseJSON: Data {
    get throws {
      let encoder = JSONEncoder()
      encoder.keyEncodingStrategy = .convertToSnakeCase
      encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
      // Scripts search the text, and expect ordinary spaces.
      return Data(
        (String(decoding: try encoder.encode(self), as: UTF8.self).replacing("\u{A0}", with: " ") + "\n").utf8)
    }
  }
}
