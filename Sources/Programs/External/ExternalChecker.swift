import Node
import Primitives
import Processes
import Scenarios
import Telemetry
import World

/// Checks external nodes: that each process runs and speaks the protocol, and that the answers fit the workload. The
/// workload `lin-kv` is judged by the history of its operations, as every key-value store is.
package struct ExternalChecker: ProgramChecker {
  package typealias Watched = External

  private let plan: ExternalPlan
  private var requests: [UInt64: (operation: ExternalOperation, at: Instant)] = [:]
  /// The identifiers that were generated, with their nodes.
  private var identifiers: [JSON: Int] = [:]
  private var replicas: ReplicatedValue
  private var logs = ExternalLogs()
  private var output = ProcessOutput()
  package private(set) var notRepeatable: String?
  package private(set) var violations: [Violation] = []
  package var isViolated: Bool { !violations.isEmpty }

  init(_ plan: ExternalPlan) {
    self.plan = plan
    replicas = ReplicatedValue(nodes: plan.nodes, isCounter: plan.workload.isCounter)
  }

  package mutating func observe(
    _ input: Input<External>, effects: borrowing Effects<External>, program: borrowing External, process: Int,
    at now: Instant
  ) {
    if notRepeatable == nil { notRepeatable = program.notRepeatable }
    for line in program.newErrors { output.append(line, of: process, at: now) }
    if let problem = program.problem { record(problem.invariant, problem.node, now, problem.detail) }
    if let reading = program.reading {
      judge(
        plan.workload == .kafka
          ? poll(reading.value, of: reading.node, from: reading.offsets, begunAt: reading.askedAt, now)
          : replicas.read(reading, at: now), reading.node, now)
    }
    if case .request(let number, let operation) = input {
      requests[number.rawValue] = (operation, now)
      if case .add(let value) = operation { replicas.begin(number.rawValue, value, at: now) }
      if case .send(let key, let message) = operation {
        logs.send(message, to: key)
        replicas.begin(number.rawValue, message, at: now)
      }
      if case .commit = operation { logs.commit() }
    }
    guard !requests.isEmpty else { return }
    var replies: [(UInt64, ExternalOutcome)] = []
    effects.items.lendEach {
      if case .reply(let number, let outcome) = $0 { replies.append((number.rawValue, outcome)) }
    }
    for (number, outcome) in replies {
      guard let request = requests.removeValue(forKey: number) else { continue }
      take(outcome, of: request.operation, number, begunAt: request.at, process, now)
    }
  }

  private mutating func take(
    _ outcome: ExternalOutcome, of operation: ExternalOperation, _ number: UInt64, begunAt: Instant, _ client: Int,
    _ now: Instant
  ) {
    let node = outcome.node
    replicas.end(number, outcome.kind, at: now)
    guard outcome.kind == .ok else { return }
    switch operation {
    case .echo(let text) where outcome.value != .text(text):
      record(
        "echo-returns-the-text", node, now,
        "\(plan.names[client]) sent '\(text)' and got \(outcome.value.description)")
    case .generate:
      let identifier = outcome.value
      if let other = identifiers.updateValue(client, forKey: identifier) {
        record(
          "identifiers-are-unique", node, now,
          "\(plan.names[client]) got the identifier \(outcome.value.description), which \(plan.names[other]) had got before"
        )
      }
    case .send(let key, let message):
      judge(logs.acknowledge(message, in: key, at: outcome.value.integer ?? 0, now), node, now)
    case .poll: judge(poll(outcome.value, of: node, from: outcome.offsets, begunAt: begunAt, now), node, now)
    case .listCommitted: judge(logs.checkCommitted(outcome.value), node, now)
    default: break
    }
  }

  private mutating func poll(
    _ answer: JSON, of node: Int, from offsets: [String: Int64], begunAt: Instant, _ now: Instant
  ) -> ReplicatedValue.Problem? {
    var seen: [Int64] = []
    defer { for message in seen { replicas.see(message, on: node, at: now) } }
    return logs.poll(answer, from: offsets, begunAt: begunAt) { seen.append($0) }
  }

  /// Records what is wrong with an answer; nothing if it is nil.
  private mutating func judge(_ problem: (invariant: StaticText, detail: String)?, _ node: Int, _ now: Instant) {
    if let problem { record(problem.invariant, node, now, "\(plan.names[node]) \(problem.detail)") }
  }

  private mutating func record(_ rule: StaticText, _ process: Int, _ now: Instant, _ detail: String) {
    guard violations.count < Violation.most else { return }
    violations.append(Violation(invariant: rule, at: now, process: process, detail: detail))
  }

  package mutating func observeCrash(process: Int, at now: Instant) {}
  package mutating func observeForgetting(process: Int) {}

  // MARK: ProgramChecker

  package static func run(
    _ simulation: inout Simulation<External, ExternalChecker>, until end: Instant, budget: UInt64
  ) -> StopReason {
    simulation.run(until: end, budget: budget)
  }

  package func complete(_ recording: inout Recording) { recording.output = output }
  package var spreads: [Spread] { replicas.spreads }
  /// An element that was acknowledged must reach every node, even if no node returns it.
  package static func isOwed(_ spread: Spread, to nodes: [Int], core: [Int]?) -> Bool {
    spread.isAcknowledged || nodes.contains { spread.knownAt[$0] != nil }
  }
  package static var spreadWords: SpreadWords {
    SpreadWords(item: "change", everything: "every change") { spread, _ in
      spread.number == ReplicatedValue.sumNumber ? "the final value" : "\(spread.number)"
    }
  }

  package func figures(live: [Int], _ history: [HistoryEvent], until end: Instant) -> [Figures] {
    plan.workload.isReplicated ? [.spreadTime(spreads, live, until: end)] : []
  }
  package func abstraction(_ programs: [External], _ conditions: [ProcessState]) -> [UInt64] {
    Spread.abstraction(spreads, conditions)
  }
}
