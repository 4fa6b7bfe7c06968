import FaultlineConfiguration
import FaultlineFuzzer
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineSystem
import FaultlineText
import Foundation

/// The file that users commit, which lists findings as open, accepted or fixed. See `docs/how-to/findings.md`.
package enum FindingsFile {
  private static let header = """
    # The findings of Faultline. To keep a finding from failing the job, set `status: accepted` and add a `reason`.
    # The keys after `summary` let Faultline check whether the finding is fixed.

    """
  package static let maxMiB: Int = 64
  private static let maxSummaryLength = 200
  /// Version 2 added `evidence` and `long_watch`.
  static let format: StoredFormat = StoredFormat("findings file", current: 2)

  /// Parses the file. Comments and reasons need not be UTF-8.
  ///
  /// - Throws: `ScenarioError` with the location of the first mistake, or `StoredFormat.TooNew`.
  package static func read(_ bytes: Data, path: String) throws -> [KnownFinding] {
    try tree(of: bytes, path: path).map(findings(in:)) ?? []
  }

  /// Returns the YAML of a file whose version can be read; nil if it has none.
  static func tree(of bytes: Data, path: String) throws -> Tree? {
    guard let tree = try YAMLTree.read(text: String(decoding: bytes, as: UTF8.self), file: path) else { return nil }
    if case .map(let entries) = tree.content, let entry = entries.first(where: { $0.key == "format" }) {
      let field = Field(name: entry.key, keyLocation: entry.location, value: entry.value)
      try format.version(declared: Format<Int>.integer(1...Int.max).read(field), at: path)
    }
    return tree
  }

  static func findings(in tree: Tree) throws(ScenarioError) -> [KnownFinding] {
    let fields = try FieldReader(tree, name: "", keys: ["format", "findings"])
    var findings: [KnownFinding] = []
    for element in try fields.required("findings").list("a list of findings") {
      var finding = try keys.read(element)
      guard !findings.contains(where: { $0.id == finding.id && $0.scenario == finding.scenario }) else {
        throw element.error("'\(finding.id)' is listed twice for '\(finding.scenario)'; expected one entry")
      }
      finding.isShrunk = true
      findings.append(finding)
    }
    return findings
  }

  /// Returns a new file.
  package static func text(_ findings: [KnownFinding]) -> String {
    let entries = findings.sorted { ($0.scenario, $0.id) < ($1.scenario, $1.id) }.map { finding in
      "  - " + pairs(of: finding).map(\.text).joined(separator: "\n    ") + "\n"
    }
    return "\(header)format: \(format.current)\nfindings:\(findings.isEmpty ? " []" : "")\n\(entries.joined())"
  }

  /// A key of an entry, and its value on one line.
  struct Pair: Hashable {
    let key: String
    let value: String

    var text: String { "\(key): \(value)" }
  }

  static func pairs(of known: KnownFinding) -> [Pair] {
    var finding = known
    finding.summary = String(finding.summary.replacing("\u{A0}", with: " ").prefix(maxSummaryLength))
    finding.schedules = Array(finding.schedules.prefix(1))
    return keys.write(finding).map { Pair(key: $0.key, value: $0.value.description) }
  }

  private static let keys = Section("A finding.", KnownFinding()) {
    Key("id", \.id, .text, "The ID of the finding.").required
    Key("scenario", \.scenario, .text, "The name of the scenario.").required
    Key("status", \.status, .word, "`open`, `accepted` or `fixed`.").required
    Key("reason", \.reason, .text, "Why the finding is accepted.")
    Key("under", \.causes, .list("faults such as `crash db`"), "The faults that a run must have to be accepted.")
      .written { !$0.causes.isEmpty }
    Key("rows", \.rows, .list("names of rows"), "The rows of the survey that have failed, and may be accepted.")
      .written { !$0.rows.isEmpty }
    Key<KnownFinding>(
      "evidence", .list("lines of output"), "What a failure must have written to be accepted.",
      get: { $0.evidence.isEmpty ? nil : $0.evidence.variants }, set: { $0.evidence = FailureEvidence($1) })
    Key("summary", \.summary, .text, "How the run failed.")
    Key("check", \.check, .text, "The check that a run must make to confirm a fix.")
    Key("found_by", \.command, .word(["hunt": "hunt", "crashes": "crashes"]), "The command that found it.")
      .written { $0.command != "hunt" }
    Key("options", \.options, .text, "The options with which `crashes` found it.").written { !$0.options.isEmpty }
    Key("nearby", \.nearby, rate.format, rate.explanation)
    Key("in_search", \.inSearch, rate.format, "How often the runs of the search failed.").written {
      $0.nearby == nil
    }
    Key<KnownFinding>(
      "schedule", schedule.format, schedule.explanation, get: { $0.schedules.first }, set: { $0.schedules = [$1] })
  } check: { finding, fields throws(ScenarioError) in
    guard finding.status == .accepted else { return }
    if finding.reason?.allSatisfy(\.isWhitespace) != false {
      throw try fields.required("status").error("an accepted finding needs a 'reason'")
    }
    if let rows = fields.optional("rows"), finding.rows.isEmpty {
      throw rows.mismatch(expected: "at least one row to accept, or the status `open`")
    }
    guard finding.causes.isEmpty, finding.schedules.allSatisfy(\.faults.isEmpty) else { return }
    throw try fields.required("status").error(
      "an accepted finding needs the faults 'under' which it occurs; a failure without faults cannot be accepted")
  }

  private static let rate = Section("How often nearby schedules fail.", HuntReport.Rate()) {
    Key("runs", \.runs, .integer(1...1_000_000_000), "The number of runs.").required
    Key("failures", \.failures, .integer(0...1_000_000_000), "The number of runs that failed.").required
  } check: { rate, fields throws(ScenarioError) in
    if rate.failures > rate.runs {
      throw try fields.required("failures").mismatch(expected: "at most the number of runs")
    }
  }

  private static let schedule = Section("A schedule that has failed.", StoredTrial()) {
    Key("faults", \.faults, .list("faults"), "The faults, each as a string.").written { !$0.faults.isEmpty }
    Key("at", \.settings, .text, "The settings of the sweep point.").written { !$0.settings.isEmpty }
    Key("environment", \.setup.environment, .integer(0...UInt64.max), "Selects the disk and network speeds.")
    Key("seed", \.setup.seed, .integer(0...UInt64.max), "The seed of the run.")
    Key("workload", \.setup.workloadChanges, .words("workload changes"), "The changes to the workload.")
      .written { !$0.setup.workloadChanges.isEmpty }
    Key<StoredTrial>(
      "clients_stop", .duration, "The time at which the clients stop.", get: { $0.setup.clientsStop },
      set: { $0.setup.clientsStop = $1 })
    Key<StoredTrial>(
      "faults_end", .duration, "The end of a fault window that is longer than the scenario's.",
      get: { $0.setup.windowEnd }, set: { $0.setup.windowEnd = $1 })
    Key("durable_start", \.setup.isStartDurable, .flag, "Whether the first start is synced.")
      .written { $0.setup.isStartDurable }
    Key("long_watch", \.setup.hasLongWatch, .flag, "Whether the recovery is watched for as long as in `run`.")
      .written { $0.setup.hasLongWatch }
    Key("allow_exits", \.setup.allowedExits, .list("finding IDs"), "The exits after which the run continues.")
      .written { !$0.setup.allowedExits.isEmpty }
  }
}
