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
  private var budget: MessageBudget
  /// The messages between nodes, and between nodes and services.
  private var serverMessages = 0
  /// For each node that is up, the request of the simulator that it has not answered, and since when.
  private var awaited: [(type: String, since: Instant)?]
  private var report = ProcessReport()
  package var processes: ProcessReport? { report }
  package var violations: [Violation] { report.violations }
  package var isViolated: Bool { report.endsRun }

  init(_ plan: ExternalPlan) {
    self.plan = plan
    budget = MessageBudget(nodes: plan.nodes)
    awaited = Array(repeating: nil, count: plan.nodes)
    replicas = ReplicatedValue(nodes: plan.nodes, isCounter: plan.workload.isCounter)
  }

  package mutating func observe(
    _ input: Input<External>, effects: borrowing Effects<External>, program: borrowing External, process: Int,
    at now: Instant
  ) {
    observeProcess(program, process, now)
    observeMessages(input, effects, process, now)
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

  private mutating func observeProcess(_ program: borrowing External, _ process: Int, _ now: Instant) {
    if report.notRepeatable == nil { report.notRepeatable = program.notRepeatable }
    for line in program.newErrors { report.output.append(line, of: process, at: now) }
    report.startedFiles.formUnion(program.startedFiles)
    if process < plan.nodes, awaited[process]?.type != program.awaited {
      awaited[process] = program.awaited.map { ($0, now) }
    }
    guard let problem = program.problem else { return }
    let detail = "\(plan.names[problem.node]) \(problem.failure.detail)"
    switch problem.failure.cause {
    case .program(let invariant): record(StaticText(stringLiteral: invariant), problem.node, now, detail)
    case .limit(let limit): report.meet(limit: limit, at: now, detail)
    }
  }

  private mutating func observeMessages(
    _ input: Input<External>, _ effects: borrowing Effects<External>, _ process: Int, _ now: Instant
  ) {
    var isReaction = false
    if case .message(let message, let sender) = input, process < plan.nodes {
      isReaction = message.kind != ExternalMessage.Kind.request.rawValue
      if plan.workload.isReplicated, !plan.workload.isCounter {
        let node = sender.host.index < plan.nodes ? sender.host.index : nil
        for value in message.values {
          replicas.hear(value, on: process, from: node, at: now)
        }
      }
    }
    var sent: [ExternalMessage] = []
    effects.items.lendEach { if case .send(let message, _, _, _) = $0 { sent.append(message) } }
    for message in sent {
      switch ExternalMessage.Kind(rawValue: message.kind) {
      case .service where process >= plan.nodes: serverMessages += 1
      case .message, .service:
        serverMessages += 1
        let storm =
          isReaction
          ? budget.noteReaction(ofType: message.type, at: now)
          : budget.noteOwnMessage(ofType: message.type, at: now)
        judge(storm.map { (StaticText(stringLiteral: MessageBudget.invariant), $0) }, process, now)
      case .request:
        budget.noteRequest()
        if message.type == "commit_offsets" { logs.commit(message.body["offsets"]) }
      case .reply, nil: break
      }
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
    replicas.notePoll(of: node, askedAt: begunAt)
    var seen: [Int64] = []
    defer { for message in seen { replicas.see(message, on: node, at: now) } }
    return logs.poll(answer, from: offsets, begunAt: begunAt) { seen.append($0) }
  }

  /// Records what is wrong with an answer; nothing if it is nil.
  private mutating func judge(_ problem: (invariant: StaticText, detail: String)?, _ node: Int, _ now: Instant) {
    if let problem { record(problem.invariant, node, now, "\(plan.names[node]) \(problem.detail)") }
  }

  private mutating func record(_ rule: StaticText, _ process: Int, _ now: Instant, _ detail: String) {
    report.violate(rule, on: process, at: now, detail)
  }

  package mutating func observeCrash(process: Int, at now: Instant) {
    if process < plan.nodes { awaited[process] = nil }
  }
  package mutating func observeForgetting(process: Int) {}

  // MARK: ProgramChecker

  package static func run(
    _ simulation: inout Simulation<External, ExternalChecker>, until end: Instant, budget: UInt64
  ) -> StopReason {
    simulation.run(until: end, budget: budget)
  }

  package mutating func finish(at end: Instant) {
    // A node that has just started owes no answer yet.
    let patience = Nanoseconds.seconds(1)
    for case (let node, let request?) in awaited.enumerated() where end - request.since >= patience {
      report.doubts.append("\(plan.names[node]) had not answered `\(request.type)` when the run ended")
    }
    guard plan.workload.isReplicated, plan.clients > 0, end - .zero > patience, !replicas.unread.isEmpty else {
      return
    }
    let names = replicas.unread.map { plan.names[$0] }
    report.doubts.append("\(names.listed) answered none of the reads with which clients watch changes spread")
  }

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
    let operations = history.count { $0.kind == .invoke }
    let perOperation = operations == 0 ? [] : [Double(serverMessages) / Double(operations)]
    return [Figures(.messagesPerOperation, perOperation)]
      + (plan.workload.isReplicated ? [replicas.spreadTime(to: live, until: end)] : [])
  }
  package func abstraction(_ programs: [External], _ conditions: [ProcessState]) -> [UInt64] {
    Spread.abstraction(spreads, conditions)
  }
}
