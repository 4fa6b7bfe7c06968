import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineScenarios

/// Parses reference experiment files and the scenarios that they refer to.
package enum ReferenceExperimentReader {
  private static let top = [
    "reference_experiment", "name", "title", "source", "notes", "scenario", "elections", "runs", "total", "gate",
    "cases",
    "order",
  ]
  private static let caseKeys = ["name", "scenario", "set", "published", "gate", "holds"]
  private static let publishedKeys = ["mean", "quantiles", "split_vote", "of", "share"]

  /// Reads a reference experiment. If the file is a plain scenario, the experiment compares its split vote rate
  /// with the closed-form probability.
  ///
  /// - Parameter settings: overrides to apply to every scenario. They take precedence over the settings in the
  ///   file.
  /// - Throws: the first problem with the file, or with a scenario that it names.
  package static func read(
    path: String, settings: [(key: String, value: String)] = []
  ) throws(ScenarioError) -> ReferenceExperiment {
    let text = try SourceText.read(path: path)
    guard let tree = try YAMLTree.read(text: text, file: path) else {
      throw ScenarioError(
        at: FileLocation(file: path),
        "the file is empty; expected a reference experiment, starting with 'reference_experiment: 1'")
    }
    if case .map(let entries) = tree.content, entries.contains(where: { $0.key == "faultline" }) {
      return try ofScenario(ScenarioReader.read(path: path, settings: settings), path, settings)
    }
    let fields = try FieldReader(
      tree, name: "", keys: top, whole: "the reference experiment")
    _ = try fields.required("reference_experiment").integer(in: 1...1)
    let shared =
      try fields.optional("gate").map { field throws(ScenarioError) in try ReferenceExperiment.Gate.keys.read(field)
      }
      ?? .init()
    var cases: [ReferenceExperiment.Case] = []
    let baseDirectory = directory(of: path)
    for element in try fields.required("cases").list("a list of cases") {
      let next = try read(element, of: fields, in: baseDirectory, shared, settings)
      guard !cases.contains(where: { $0.name == next.name }) else {
        throw ScenarioError(
          at: element.value.location, "cases: \(quoted(next.name)) appears twice; expected it once")
      }
      cases.append(next)
    }
    guard !cases.isEmpty else { throw try fields.required("cases").mismatch(expected: "at least one case") }
    let name = try fields.required("name")
    guard ScenarioReader.isName(try name.text("a name"), limit: 64) else {
      throw name.mismatch(expected: "a name that contains only a to z, 0 to 9 and '-'")
    }
    let trials = try trials(fields)
    let orders = try orders(fields.optional("order"), cases)
    try validateCases(cases, trials, orders, fields)
    return ReferenceExperiment(
      name: try name.text("a name"), title: try fields.required("title").text("a title"),
      source: try fields.required("source").text("where it was published"),
      notes: try fields.optional("notes")?.text("a string") ?? "", trials: trials, cases: cases, orders: orders)
  }

  private static func ofScenario(
    _ scenario: Scenario, _ path: String, _ settings: [(key: String, value: String)]
  ) throws(ScenarioError) -> ReferenceExperiment {
    guard scenario.cluster.raft != nil else {
      throw ScenarioError(
        at: FileLocation(file: path),
        "the scenario uses the program '\(scenario.cluster.program.name)'; expected 'raft-kv', or a reference experiment"
      )
    }
    var only = ReferenceExperiment.Case(name: scenario.name, path: path, settings: settings, scenario: scenario)
    only.gate = ReferenceExperiment.Gate(splitVote: .closedForm)
    return ReferenceExperiment(
      name: scenario.name, title: scenario.name, source: "Ongaro's formula for split votes", notes: "",
      trials: .elections(100_000), cases: [only], orders: [])
  }

  private static func directory(of path: String) -> String {
    path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
  }

  private static func trials(_ fields: FieldReader) throws(ScenarioError) -> ReferenceExperiment.Trials {
    let (key, field) = try fields.exactlyOne(of: ["elections", "runs"])
    let count = Int(try field.integer(in: 1...UInt64(ReferenceExperiment.maxTrials)))
    if let total = fields.optional("total") {
      guard key == "runs" else { throw total.keyError("expected 'runs' together with this key") }
      return .totals(count, measure: try total.text("the name of a measure"))
    }
    return key == "elections" ? .elections(count) : .runs(count)
  }

  // MARK: Cases

  private static func read(
    _ field: Field, of experiment: FieldReader, in baseDirectory: String, _ shared: ReferenceExperiment.Gate,
    _ extra: [(key: String, value: String)]
  ) throws(ScenarioError) -> ReferenceExperiment.Case {
    let fields = try FieldReader(field.value, name: "cases", keys: caseKeys)
    let label = try fields.required("name")
    let name = try label.text("a name")
    guard !name.isEmpty, !name.contains("|") else { throw label.mismatch(expected: "a name without '|'") }
    guard let file = fields.optional("scenario") ?? experiment.optional("scenario") else {
      throw ScenarioError(
        at: field.value.location, "cases: \(quoted(name)) has no scenario; set `scenario` here or at the top level")
    }
    let named = try file.text("the path of a scenario")
    let path = named.hasPrefix("/") ? named : baseDirectory + named
    var settings: [(key: String, value: String)] = []
    if let set = fields.optional("set") {
      guard case .map(let entries) = set.value.content else {
        throw set.mismatch(expected: "settings, such as {cluster.nodes: 7}")
      }
      settings = entries.map { ($0.key, CanonicalYAML.flow($0.value)) }
    }
    // Report errors in the file's own settings at their source location, not at `--set`.
    var scenario: Scenario
    do {
      scenario = try ScenarioReader.read(path: path, settings: settings)
    } catch  where error.file == "--set" {
      throw ScenarioError(
        at: (fields.optional("set") ?? field).value.location, "cases: \(quoted(name)): \(error.message)")
    }
    if !extra.isEmpty { scenario = try ScenarioReader.read(path: path, settings: settings + extra) }
    if let total = experiment.optional("total") {
      _ = try total.word(of: scenario.cluster.program.kind.measures(operations: true).map(\.name))
    } else if scenario.cluster.raft == nil {
      throw ScenarioError(
        at: field.value.location,
        "cases: \(quoted(name)): \(path) uses the program '\(scenario.cluster.program.name)'; expected 'raft-kv'")
    }
    var read = ReferenceExperiment.Case(
      name: name, path: normalizedPath(path), settings: settings + extra, scenario: scenario)
    read.published = try fields.optional("published").map(published) ?? .init()
    read.gate =
      try fields.optional("gate").map { field throws(ScenarioError) in try ReferenceExperiment.Gate.keys.read(field)
      }
      ?? shared
    if let passes = fields.optional("holds") {
      let word = try passes.word(of: ["true", "false", "reported"])
      read.passes = word == "reported" ? nil : word == "true"
      read.isReportedOnly = word == "reported"
    }
    try validateGates(read, field)
    return read
  }

  /// Rejects a tolerance that has no published value to compare with, because its check could never fail.
  private static func validateGates(_ read: ReferenceExperiment.Case, _ field: Field) throws(ScenarioError) {
    let gate = read.gate
    let published = read.published
    let missing: String? =
      if gate.distance != nil, published.quantiles.isEmpty {
        "'ks' needs quantiles"
      } else if gate.mean != nil, published.mean == nil {
        "'mean' needs a mean"
      } else if gate.median != nil, published.median == nil {
        "'median' needs the 50% quantile"
      } else if gate.boundsTotal, published.share == nil {
        "'\(gate.factor == nil ? "max_share" : "factor")' needs a share"
      } else if gate.splitVote == .published, published.splitVote == nil || published.count == nil {
        "'split_vote: published' needs a published 'split_vote' and its sample size 'of'"
      } else {
        nil
      }
    if let missing {
      throw ScenarioError(at: field.value.location, "cases: \(quoted(read.name)): the gate \(missing)")
    }
  }

  private static func published(_ field: Field) throws(ScenarioError) -> ReferenceExperiment.Published {
    let fields = try FieldReader(field.value, name: field.name, keys: publishedKeys)
    var published = ReferenceExperiment.Published()
    published.mean = try fields.optional("mean")?.positiveDuration()
    if let share = fields.optional("split_vote") {
      published.splitVote = try share.percentage()
      let places = try share.text("a percentage").drop { $0 != "." }.count { $0.isNumber }
      published.digit = (0..<places).reduce(0.01) { digit, _ in digit / 10 }
    }
    published.share = try fields.optional("share")?.percentage()
    published.count = try fields.optional("of")?.integer(in: 1...1_000_000_000)
    guard let quantiles = fields.optional("quantiles") else { return published }
    guard case .map(let entries) = quantiles.value.content else {
      throw quantiles.mismatch(expected: "durations by percentile, such as {50%: 120ms}")
    }
    for entry in entries {
      let value = Field(name: quantiles.name, keyLocation: entry.location, value: entry.value)
      guard let share = try? Units.percentage(entry.key) else {
        throw ScenarioError(
          at: entry.location, "\(quantiles.name): found \(quoted(entry.key)); expected a percentage such as 50%")
      }
      let next = ReferenceExperiment.Quantile(share: share, value: try value.positiveDuration())
      if let last = published.quantiles.last, last.share.double >= share.double || last.value > next.value {
        throw ScenarioError(
          at: entry.location,
          "\(quantiles.name): \(quoted(entry.key)) is out of order; expected ascending quantiles")
      }
      published.quantiles.append(next)
    }
    return published
  }

  /// Rejects an experiment case that has no checks, because it would always pass. Also rejects checks that do not
  /// apply to the experiment's kind of trial.
  private static func validateCases(
    _ cases: [ReferenceExperiment.Case], _ trials: ReferenceExperiment.Trials,
    _ orders: [ReferenceExperiment.CaseOrdering], _ fields: FieldReader
  ) throws(ScenarioError) {
    let field = try fields.required("cases")
    let elements = try field.list("a list of cases")
    for (index, each) in cases.enumerated() {
      func reject(_ reason: String) -> ScenarioError {
        ScenarioError(at: elements[index].value.location, "cases: \(quoted(each.name)) \(reason)")
      }
      switch trials {
      case .runs:
        guard each.gate == .init(), each.published == .init() else {
          throw reject("uses 'runs', which does not support 'gate' or 'published'; use only 'holds'")
        }
        guard each.passes != nil || each.isReportedOnly else {
          throw reject("has no 'holds'; expected true, false or reported")
        }
      case .totals:
        guard each.passes == nil, (each.gate.boundsTotal || each.isReportedOnly) == (index > 0) else {
          throw reject(
            index == 0
              ? "is the baseline for the other cases; remove its gate"
              : "has no gate; expected a 'factor', a 'max_share', or 'holds: reported'")
        }
      case .elections:
        guard !each.gate.boundsTotal else {
          throw reject("uses 'elections', which has no total; expected no 'factor' or 'max_share'")
        }
        guard each.passes == nil, !each.isReportedOnly else {
          throw reject("uses 'elections', which does not support 'holds'; use a gate instead")
        }
        guard each.gate != .init() || orders.contains(where: { $0.cases.contains(index) }) else {
          throw reject("has no gate and is not listed in 'order'; add a gate or list it there")
        }
      }
    }
    if fields.optional("runs") != nil, let order = fields.optional("order") {
      throw ScenarioError(
        at: order.keyLocation, "order: requires election times, which 'runs' does not measure; use 'elections'")
    }
  }

  private static func orders(_ field: Field?, _ cases: [ReferenceExperiment.Case]) throws(ScenarioError)
    -> [ReferenceExperiment.CaseOrdering]
  {
    var orders: [ReferenceExperiment.CaseOrdering] = []
    for element in try field?.list("a list of orders") ?? [] {
      let fields = try FieldReader(element.value, name: "order", keys: ["cases", "factor"])
      var indices: [Int] = []
      for name in try fields.required("cases").list("the names of cases, the fastest first") {
        let text = try name.text("the name of a case")
        guard let index = cases.firstIndex(where: { $0.name == text }) else {
          throw name.mismatch(expected: "the name of a case" + suggestion(for: text, among: cases.map(\.name)))
        }
        guard !indices.contains(index) else {
          throw ScenarioError(
            at: name.value.location, "order.cases: \(quoted(text)) appears twice; expected it once")
        }
        indices.append(index)
      }
      guard indices.count > 1 else { throw try fields.required("cases").mismatch(expected: "at least two cases") }
      orders.append(
        ReferenceExperiment.CaseOrdering(
          cases: indices, factor: try fields.optional("factor")?.integer(in: 1...1_000_000) ?? 1))
    }
    return orders
  }

  // MARK: Paths

  /// Normalizes a path for display by removing `.` components and resolving `..` where possible.
  private static func normalizedPath(_ path: String) -> String {
    var parts: [Substring] = []
    for part in path.split(separator: "/", omittingEmptySubsequences: false) where part != "." {
      if part == "..", let last = parts.last, last != "..", !last.isEmpty {
        parts.removeLast()
      } else {
        parts.append(part)
      }
    }
    return parts.joined(separator: "/")
  }
}

extension ReferenceExperiment.Published {
  package var median: Nanoseconds? { quantiles.first { $0.share == Ratio(1, 2) }?.value }
}
