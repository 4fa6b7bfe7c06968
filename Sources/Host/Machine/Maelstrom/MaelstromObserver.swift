import FaultlineNode
import FaultlinePrimitives
import FaultlineRuntime
import FaultlineScenarios
import FaultlineTelemetry

/// Observes Maelstrom messages to detect message storms and to track how changes propagate.
struct MaelstromObserver: Sendable {
  private let plan: MaelstromPlan
  private(set) var replicas: ReplicatedValue
  private var budget: MessageBudget
  /// The number of node-to-node and node-to-service messages, in either direction.
  private var serverMessages = 0
  /// The type and send time of each running node's pending `init` or `topology` request.
  private var pendingRequest: [(type: String, since: Instant)?]

  init(_ plan: MaelstromPlan) {
    self.plan = plan
    budget = MessageBudget(nodes: plan.nodes)
    pendingRequest = Array(repeating: nil, count: plan.nodes)
    replicas = ReplicatedValue(nodes: plan.nodes, isCounter: plan.isCounter)
  }

  mutating func observe(
    _ input: Input<MachineProgram>, _ effects: borrowing Effects<MachineProgram>, _ host: ClusterHost,
    at now: Instant,
    _ report: inout ProcessReport
  ) {
    if case .maelstromNode(let node) = host.role, pendingRequest[host.index]?.type != node.pendingRequest?.type {
      pendingRequest[host.index] = node.pendingRequest.map { ($0.type, now) }
    }
    var isReaction = false
    switch input {
    case .message(.line(let message), let sender) where host.index < plan.nodes:
      isReaction = message.route != .request
      let node = sender.host.index < plan.nodes ? sender.host.index : nil
      for value in plan.isReplicated && !plan.isCounter ? message.values : [] {
        replicas.recordReceipt(value, on: host.index, from: node, at: now)
      }
    case .message(_, let sender):
      guard case .maelstromClient(let client) = host.role else { break }
      let node = sender.host.index
      if let reading = client.reading {
        replicas.read(reading, on: node, at: now)
        Self.record(reading, of: host, at: now, in: &report.monitoringReads)
      }
      if let problem = client.problem {
        report.violate("replies-are-valid", on: node, at: now, "\(plan.names[node]) \(problem)")
      }
    case .request(let number, let operation) where plan.isReplicated:
      if let value = operation.value?.integer { replicas.begin(number.rawValue, value, at: now) }
    default: break
    }
    var sent: [LineMessage] = []
    effects.items.forEachBorrowed { effect in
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
    _ reading: MaelstromClient.ReplicaRead, of client: ClusterHost, at now: Instant, in events: inout [HistoryEvent]
  ) {
    guard let (operation, outcome) = reading.monitoringRead else { return }
    // Count down from the maximum to avoid the workload's operation numbers.
    let number = UInt64.max - UInt64(events.count)
    let begunAt = max(.zero, now - (client.context.clock - reading.requestedAt))
    for (kind, time, fields) in [
      (HistoryEvent.Kind.invoke, begunAt, operation.arguments), (.outcome(.ok), now, outcome.results),
    ] {
      events.append(
        HistoryEvent(
          operation: number, kind: kind, at: time, process: client.index, name: operation.name,
          fields: fields.map { .init(name: $0.name, value: $0.value) }))
    }
  }

  /// Counts a message against the budget that is used to detect message storms. Returns a description of the storm
  /// if the budget is exhausted, and otherwise nil.
  private mutating func count(_ message: LineMessage, from process: Int, isReaction: Bool, at now: Instant)
    -> String?
  {
    if message.route == .request { budget.noteRequest() }
    guard message.route == .message || message.route == .service else { return nil }
    if now <= plan.end { serverMessages += 1 }
    guard process < plan.nodes else { return nil }
    return isReaction
      ? budget.noteReaction(ofType: message.type, at: now)
      : budget.noteUnsolicitedMessage(ofType: message.type, at: now)
  }

  mutating func observeCrash(of process: Int) { if process < plan.nodes { pendingRequest[process] = nil } }

  func inconclusiveReasons(at end: Instant) -> [String] {
    // A node that just started is not expected to have responded yet.
    let gracePeriod = Nanoseconds.seconds(1)
    var inconclusiveReasons: [String] = []
    for case (let node, let request?) in pendingRequest.enumerated() where end - request.since >= gracePeriod {
      inconclusiveReasons.append("\(plan.names[node]) had not responded to `\(request.type)` when the run ended")
    }
    guard plan.isReplicated, end - .zero > gracePeriod, !replicas.unread.isEmpty else { return inconclusiveReasons }
    let names = replicas.unread.map { plan.names[$0] }
    return inconclusiveReasons + ["\(names.listed) never responded to the reads that monitor propagation"]
  }

  func figures(live: [Int], _ history: [HistoryEvent], until end: Instant) -> [Figures] {
    let operations = history.count { $0.kind == .invoke && $0.at < plan.end }
    let perOperation = operations == 0 ? [] : [Double(serverMessages) / Double(operations)]
    return [Figures(.messagesPerOperation, perOperation)]
      + (plan.isReplicated ? [replicas.spreadTime(to: live, until: end)] : [])
  }
}
