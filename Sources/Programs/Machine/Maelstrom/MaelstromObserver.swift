import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// Watches the messages of nodes that speak Maelstrom's protocol: whether they form a storm, and how changes spread.
struct MaelstromObserver: Sendable {
  private let plan: MaelstromPlan
  private(set) var replicas: ReplicatedValue
  private var budget: MessageBudget
  /// The messages between nodes, and between nodes and services.
  private var serverMessages = 0
  /// For each node that is up, the request of the simulator that it has not answered, and since when.
  private var awaited: [(type: String, since: Instant)?]

  init(_ plan: MaelstromPlan) {
    self.plan = plan
    budget = MessageBudget(nodes: plan.nodes)
    awaited = Array(repeating: nil, count: plan.nodes)
    replicas = ReplicatedValue(nodes: plan.nodes, isCounter: plan.isCounter)
  }

  mutating func observe(
    _ input: Input<MachineProgram>, _ effects: borrowing Effects<MachineProgram>, _ host: MachineHost,
    at now: Instant,
    _ report: inout ProcessReport
  ) {
    if let node = host.role as? MaelstromNode, awaited[host.index]?.type != node.awaited?.type {
      awaited[host.index] = node.awaited.map { ($0.type, now) }
    }
    var isReaction = false
    switch input {
    case .message(.line(let message), let sender) where host.index < plan.nodes:
      isReaction = message.route != .request
      let node = sender.host.index < plan.nodes ? sender.host.index : nil
      for value in plan.isReplicated && !plan.isCounter ? message.values : [] {
        replicas.hear(value, on: host.index, from: node, at: now)
      }
    case .message(_, let sender):
      guard let client = host.role as? MaelstromClient else { break }
      let node = sender.host.index
      if let reading = client.reading {
        replicas.read(reading, on: node, at: now)
        Self.record(reading, of: host, at: now, in: &report.watchingReads)
      }
      if let problem = client.problem {
        report.violate("replies-are-valid", on: node, at: now, "\(plan.names[node]) \(problem)")
      }
    case .request(let number, let operation) where plan.isReplicated:
      if let value = operation.value?.integer { replicas.begin(number.rawValue, value, at: now) }
    default: break
    }
    var sent: [LineMessage] = []
    effects.items.lendEach { effect in
      if case .send(.line(let message), _, _, _) = effect { sent.append(message) }
      if case .reply(let number, let outcome) = effect { replicas.end(number.rawValue, outcome.kind, at: now) }
    }
    for message in sent {
      guard let storm = count(message, from: host.index, isReaction: isReaction, at: now) else { continue }
      report.violate(
        StaticText(stringLiteral: MessageBudget.invariant), on: host.index, at: now, "\(host.name) \(storm)")
    }
  }

  private static func record(
    _ reading: MaelstromClient.Reading, of client: MachineHost, at now: Instant, in events: inout [HistoryEvent]
  ) {
    guard let (operation, outcome) = reading.watching else { return }
    // The workload's own numbers are far below these.
    let number = UInt64.max - UInt64(events.count)
    let begunAt = max(.zero, now - (client.clock - reading.askedAt))
    for (kind, time, fields) in [
      (HistoryEvent.Kind.invoke, begunAt, operation.arguments), (.outcome(.ok), now, outcome.results),
    ] {
      events.append(
        HistoryEvent(
          operation: number, kind: kind, at: time, process: client.index, name: operation.name,
          fields: fields.map { .init(name: $0.name, value: $0.value) }))
    }
  }

  /// Returns a description of the storm if this message is one too many.
  private mutating func count(_ message: LineMessage, from process: Int, isReaction: Bool, at now: Instant)
    -> String?
  {
    if message.route == .request { budget.noteRequest() }
    guard message.route == .message || message.route == .service else { return nil }
    if now <= plan.end { serverMessages += 1 }
    guard process < plan.nodes else { return nil }
    return isReaction
      ? budget.noteReaction(ofType: message.type, at: now) : budget.noteOwnMessage(ofType: message.type, at: now)
  }

  mutating func observeCrash(of process: Int) { if process < plan.nodes { awaited[process] = nil } }

  func doubts(at end: Instant) -> [String] {
    // A node that has just started owes no answer yet.
    let patience = Nanoseconds.seconds(1)
    var doubts: [String] = []
    for case (let node, let request?) in awaited.enumerated() where end - request.since >= patience {
      doubts.append("\(plan.names[node]) had not answered `\(request.type)` when the run ended")
    }
    guard plan.isReplicated, end - .zero > patience, !replicas.unread.isEmpty else { return doubts }
    let names = replicas.unread.map { plan.names[$0] }
    return doubts + ["\(names.listed) answered none of the reads with which clients watch changes spread"]
  }

  func figures(live: [Int], _ history: [HistoryEvent], until end: Instant) -> [Figures] {
    let operations = history.count { $0.kind == .invoke && $0.at < plan.end }
    let perOperation = operations == 0 ? [] : [Double(serverMessages) / Double(operations)]
    return [Figures(.messagesPerOperation, perOperation)]
      + (plan.isReplicated ? [replicas.spreadTime(to: live, until: end)] : [])
  }
}
