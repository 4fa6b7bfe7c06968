import FaultlineArtifacts
import FaultlineConfiguration
import FaultlineConsole
import FaultlineHTML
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

/// An `UntestableScenario` in a store, so that `results` and `merge` do not pass without it.
struct FailedBaseline: Codable {
  static let category = "baseline"
  /// The category of the notes that stand for a scenario until it has results or a failed baseline.
  static let plannedCategory = "planned"

  let scenario, path: String
  let verdict: Verdict
  let reason: String

  var report: HuntReport.Scenario {
    var report = HuntReport.Scenario(name: scenario, path: path)
    report.verdict = verdict
    report.inconclusiveReasons = [reason]
    return report
  }
}

/// The part that `hunt` and `crashes` share: their store, the findings file, and the report.
final class TrialCampaign {
  let store: CampaignStore
  let findingOptions: FindingOptions
  /// The entries of the findings file.
  let listed: [KnownFinding]
  var written = WrittenFiles()
  private let listPath: String
  private let files: [ScenarioFile]
  /// The names of the scenarios that have no runs.
  private var untested: [String] = []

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
    listed = try Self.readList(listPath, for: files)
    if findingOptions.updatesFile { try OutputFile.prepare(listPath) }
    var options = options
    options.workers.retriesCrashes = true
    // A damaged store does not say which files are its own, so they are kept.
    let discarded =
      options.isFresh ? try? ResultSet.open(options.directory).notes(KnownFinding.self, "finding", of: nil) : []
    store = try CampaignStore(kind, options)
    store.removeReports([HTMLReportFile.name, HuntReport.jsonName, HuntReport.markdownName])
    for file in files {
      let planned = FailedBaseline(
        scenario: file.scenario.name, path: file.path, verdict: .inconclusive,
        reason: "The scenario has not run. Rerun the command to continue.")
      try store.results.store(notes: [(FailedBaseline.plannedCategory, "", planned)], of: file.scenario.name)
    }
    for name in (discarded ?? []).flatMap({ [$0.fileName, $0.fileName + ".yaml"] })
    where FileManager.default.fileExists(atPath: "\(options.directory)/\(name)") {
      try FileManager.default.removeItem(atPath: "\(options.directory)/\(name)")
    }
  }

  /// Whether a file beside the scenarios may be read. In an untrusted project, a symlink can lead to any host file.
  private static func mayRead(_ path: String, for files: [ScenarioFile]) -> Bool {
    !HostFile(path).isSymlink || files.allSatisfy { $0.scenario.privileges == nil }
  }

  private static func readList(_ path: String, for files: [ScenarioFile]) throws -> [KnownFinding] {
    guard mayRead(path, for: files) else {
      throw CommandError(
        .badInput, "\(path): found a symlink; expected a findings file, so pass its target with --findings")
    }
    var status = stat()
    guard lstat(path, &status) == 0 || errno != ENOENT else { return [] }
    guard let contents = try? Data(contentsOf: URL(fileURLWithPath: path)), !path.isDirectory else {
      throw CommandError(.badInput, "\(path): cannot be read; expected a findings file")
    }
    return try FindingsFile.read(String(decoding: contents, as: UTF8.self), path: path)
  }

  /// Waits until no other command is updating the findings file. Closing the returned descriptor releases the lock.
  private func lockList() throws -> Int32 {
    while true {
      let descriptor = open(listPath, O_RDONLY | O_CREAT | O_CLOEXEC, 0o666)
      guard descriptor >= 0 else { throw CommandError(.inputOutput, "\(listPath): cannot write the file") }
      // Some network file systems have no locks.
      guard flock(descriptor, LOCK_EX) == 0 else { return descriptor }
      var locked = stat()
      var current = stat()
      fstat(descriptor, &locked)
      stat(listPath, &current)
      // If the previous holder has replaced the file, the lock does not cover the new one.
      if locked.st_ino == current.st_ino { return descriptor }
      close(descriptor)
    }
  }

  /// Returns the deadline for one of several scenarios, which share the remaining time equally.
  func deadline(scenariosLeft: Int) -> ContinuousClock.Instant? {
    options.deadline.map { .now + ($0 - .now) / scenariosLeft }
  }

  /// Returns the result of `prepare`, or nil if the scenario cannot be tested and the campaign has others.
  func prepare<Search>(_ file: ScenarioFile, _ prepare: () throws -> Search) throws -> Search? {
    func record(_ baseline: FailedBaseline?) throws {
      try store.results.store(notes: [(FailedBaseline.category, "", baseline)], of: file.scenario.name)
    }
    do {
      let search = try prepare()
      try record(nil)
      return search
    } catch let error as UntestableScenario {
      try record(
        FailedBaseline(
          scenario: file.scenario.name, path: file.path, verdict: error.verdict, reason: error.description))
      guard files.count > 1 else { throw error }
      untested.append(file.scenario.name)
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
    let known = try results.notes(KnownFinding.self, "finding", of: nil).filter { scenarios.contains($0.scenario) }
    let lock = findingOptions.updatesFile ? try lockList() : nil
    defer { if let lock { close(lock) } }
    // A hunt in another scenario may have updated the file meanwhile.
    let others = try Self.readList(listPath, for: files).filter { entry in
      !known.contains { $0.id == entry.id && $0.scenario == entry.scenario }
    }
    let list = FindingsFile.text(known + others)
    let copy = "\(options.directory)/\(ScenarioFiles.findingsName)"
    if findingOptions.updatesFile { try OutputFile.write(list.utf8, to: listPath) }
    if resolvedPath(copy) != resolvedPath(listPath) { try OutputFile.write(list.utf8, to: copy) }
    let all = try HuntReport(results, written)
    var report = HuntReport(
      command: all.command, version: all.version,
      scenarios: all.scenarios.filter { (scenarios + untested).contains($0.name) } + orphans)
    let isRecorded = known.allSatisfy { finding in
      listed.contains { $0.id == finding.id && $0.scenario == finding.scenario && $0.status == finding.status }
    }
    if !findingOptions.updatesFile, !isRecorded {
      report.reminder =
        FileManager.default.fileExists(atPath: listPath)
        ? "\(listPath) is out of date. Replace it with \(copy), or pass --update-findings."
        : "To track the findings across versions, copy \(copy) to \(listPath), or pass --update-findings."
    }
    try report.write(to: options.directory)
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

extension HuntReport {
  fileprivate static let jsonName = "report.json"
  fileprivate static let markdownName = "summary.md"

  /// Writes the report as HTML, JSON and Markdown.
  package func write(to directory: String) throws {
    try OutputFile.write(HuntPage(self).bytes, to: "\(directory)/\(HTMLReportFile.name)")
    try OutputFile.write(snakeCaseJSON, to: "\(directory)/\(Self.jsonName)")
    try OutputFile.write(markdown.utf8, to: "\(directory)/\(Self.markdownName)")
  }
}
