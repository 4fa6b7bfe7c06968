import ArgumentParser
import FaultlineConfiguration
import FaultlineConsistency
import FaultlineHTML
import FaultlineHistories
import FaultlineHistoryChecking
import FaultlineNode
import FaultlinePrimitives
import FaultlineSystem
import FaultlineText
import FaultlineWorkloads

/// `faultline check`: checks the consistency of client histories recorded by Faultline or by other tools.
struct CheckCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "check",
    abstract: "Check client histories for linearizability, isolation, or a workload's invariants.",
    discussion: """
      Reads a run's history.jsonl, or a history from Jepsen, Elle, Maelstrom or Porcupine (EDN, JSON, Jepsen log). \
      Files may be compressed with gzip, and '-' is standard input. \
      Exit codes: 0 every history is correct · 1 a history is not correct · 2 the check exhausted its budget, or \
      there was nothing to check · 65 a history is missing or invalid · 74 cannot read.
      """)

  @Argument(
    help: "History files, or '-' for standard input.", completion: .file(extensions: ["jsonl", "json", "edn"]))
  var histories: [String]

  @Option(
    name: [.long, .customLong("workload")],
    help:
      "The model or workload: \(alternatives(HistorySubject.names)). By default, it is inferred from the operations."
  )
  var model: String?

  @Option(
    help: ArgumentHelp(
      "Value of each key before the first operation, such as 0, '[1 2]' or a string (default: unset).",
      valueName: "value"))
  var initial: String?

  @Option(
    help: ArgumentHelp(
      "The guarantee to check; may be repeated. For a store: \(alternatives(HistorySubject.store(.kv).guarantees)). For transactions: "
        + "\(alternatives(HistorySubject.transactions.guarantees)). The first is the default. For set-full: linearizable.",
      valueName: "guarantee"))
  var guarantee: [String] = []

  @Option(help: "The expected sum of all balances in the bank workload (default: the sum in the first read).")
  var total: Int64?

  @Flag(help: "Allow negative account balances in the bank workload.")
  var allowNegativeBalances = false

  @Option(help: "The maximum number of search steps. A check that needs more is inconclusive.")
  var maxSteps = Linearizability.defaultBudget

  @Option(help: ArgumentHelp("Write an HTML report of the violations.", valueName: "file"))
  var report: String?

  @Option(help: "The output format: text, or one line of JSON per history and guarantee.")
  var format: RunCommand.Format = .text

  @Flag(help: "Print only histories that do not pass.")
  var quiet = false

  private var guarantees: [String] {
    guarantee.flatMap { $0.split(separator: ",") }.map { String($0.map { $0 == "_" ? "-" : $0 }) }
  }

  func validate() throws {
    guard maxSteps >= 1 else { throw ValidationError("--max-steps must be at least 1; found \(maxSteps)") }
    if let model, HistorySubject(named: model) == nil {
      throw ValidationError("--model must be \(alternatives(HistorySubject.names)); found '\(model)'")
    }
    let known = HistorySubject.store(.kv).guarantees + HistorySubject.transactions.guarantees
    if let name = guarantees.first(where: { !known.contains($0) && IsolationModel(named: $0) == nil }) {
      throw ValidationError(
        "--guarantee: found '\(name)'; expected a guarantee listed by --help" + suggestion(for: name, among: known))
    }
    if let initial, Value(typed: initial) == nil {
      throw ValidationError("--initial must be EDN, JSON or a string; found '\(initial)', which is incomplete")
    }
    guard !histories.isEmpty else { throw ValidationError("expected a history file, or '-' for standard input") }
  }

  func run() throws {
    if let report { try OutputFile(report, .report).prepare() }
    var codes = Set<ExitStatus>()
    var results = [(path: String, result: HistoryCheck.Result)]()
    for path in histories {
      do {
        for result in try check(path) {
          try printResult(result, for: path)
          codes.insert(ExitStatus(result.finding.outcome.verdict.exitCode))
          results.append((path, result))
        }
      } catch let error as HistoryError {
        Terminal.logError("\(error)")
        codes.insert(.badInput)
      } catch let error as HistoryFile.Unreadable {
        Terminal.logError("\(path): \(error.reason)")
        codes.insert(error.cause == .badInput ? .badInput : .inputOutput)
      }
    }
    if let report, !results.isEmpty { try OutputFile(report, .report).write(Self.page(results)) }
    // Exit codes in order of precedence.
    for code in [.inputOutput, .badInput, ExitStatus(1), ExitStatus(2)] where codes.contains(code) { throw code }
  }

  private func check(_ path: String) throws -> [HistoryCheck.Result] {
    let name = path == "-" ? "<stdin>" : path
    let line = StatusLine(isOn: !quiet)
    defer { line.clear() }
    let file = try HistoryFile(path)
    defer { withExtendedLifetime(file) {} }
    var reader = try HistoryReader(file.bytes, file: name) { position in
      line.show("\(name): \(position * 100 / file.bytes.count) %")
      file.release(upTo: position)
    }
    var skipped = HistoryReader.Skipped()
    reader.didEnd = { skipped = $0 }
    guard var subject = try model.flatMap(HistorySubject.init) ?? HistorySubject(guessedFrom: reader) else {
      throw ValidationError(
        "cannot infer the model of \(name); set --model to \(alternatives(HistorySubject.names))"
      )
    }
    if let other = guarantees.first(where: { !subject.guarantees.contains(IsolationModel(named: $0)?.name ?? $0) })
    {
      throw ValidationError("--guarantee \(other) does not apply to \(subject.description)")
    }
    if initial != nil, case .workload = subject {
      throw ValidationError("--initial applies to a store or registers, not to \(subject.description)")
    }
    if total != nil || allowNegativeBalances, !subject.isBank {
      let option = total != nil ? "--total" : "--allow-negative-balances"
      throw ValidationError("\(option) applies to the bank workload, not to \(subject.description)")
    }
    subject.adjust(total: total, allowsNegativeBalances: allowNegativeBalances, isLinearizable: !guarantees.isEmpty)
    let check = HistoryCheck(reader: reader, budget: maxSteps) { line.show("checking \(name): \($0) %") }
    let results = try check.results(subject, guarantees, initial: initial.flatMap(Value.init(typed:)) ?? .null)
    line.clear()
    report(skipped, in: name)
    return results
  }

  private func report(_ skipped: HistoryReader.Skipped, in name: String) {
    let amounts = [(skipped.nemesisEvents, "nemesis event"), (skipped.lines, "other log line")]
    let parts = amounts.filter { $0.0 > 0 }.map { HumanFormat.count(UInt64($0), $1) }
    if !quiet, !parts.isEmpty { Terminal.log("\(name): skipped \(parts.joined(separator: " and "))\n") }
  }

  private func printResult(_ result: HistoryCheck.Result, for path: String) throws {
    let finding = result.finding
    if format == .json {
      try Terminal.write(
        JSONText.document { json in
          json.member("history", path)
          json.member("guarantee", finding.name)
          json.member("verdict", finding.outcome.rawValue)
          json.member("operations", result.operations)
          json.member("detail", result.proofs.first?.brief ?? finding.detail)
          json.key("explanation")
          if let explanation = result.explanation {
            LinearizabilityJSON.write(explanation, into: &json)
          } else {
            json.null()
          }
          json.member("anomalies", encoding: result.proofs)
          json.member("ruled_out", encoding: result.ruledOut)
        })
    } else if !quiet || finding.outcome != .passed {
      try Terminal.print("\(path): \(finding.detail)\n")
    }
  }

  private static func page(_ results: [(path: String, result: HistoryCheck.Result)]) -> [UInt8] {
    PageFrame.page(results[0].path, ["check"]) { html in
      for (path, result) in results {
        let headline = "\(path): \(result.finding.detail.prefix { $0 != "\n" })"
        PageFrame.verdict(&html, result.finding.outcome.verdict.rawValue, headline)
        for proof in result.proofs { ProofDrawing(proof).write(into: &html) }
      }
    }
  }
}
