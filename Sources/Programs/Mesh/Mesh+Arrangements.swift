import FaultlineControlLoop
import FaultlineNode
import FaultlinePrimitives

/// The node's part in an `Arrangement`: its messages to its advisor or supervisor, and its work as one of these for other nodes.
extension Mesh {
  // MARK: The responsible node

  private var region: [NodeID] {
    let size = healing.settings.regionSize
    let start = id.index - id.index % size
    return (start..<min(start + size, settings.value.topology.nodes)).map { NodeID(UInt32($0)) }
  }

  /// The first node of the region or of the council that is not considered dead. If it stays silent, the next one is asked.
  private func advisor(for question: Question) -> NodeID {
    guard healing.settings.loop.arrangement == .hierarchy, question.remedies.contains(where: \.isDisruptive) else {
      return id
    }
    let turn = Int(question.number / Question.attempts)
    let (candidates, rank) = turn == 0 ? (region, 0) : (healing.settings.council, turn - 1)
    let live = candidates.filter { members.status(of: $0) != .dead }
    return live.isEmpty ? candidates[0] : live[rank % live.count]
  }

  // MARK: Messages

  private mutating func deliver(
    _ message: LoopMessage, to node: NodeID, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    if node == id {
      receive(message, from: id, &context, &effects)
    } else {
      send(.loop(message), to: node, &effects)
    }
  }

  mutating func receive(
    _ message: LoopMessage, from source: NodeID, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    guard heals else { return }
    let now = context.monotonic
    switch message {
    case .question(let question):
      healing.take(question, at: now)
      setAdvisorTimer(at: now, &effects)
    case .answer(let advice, let incident, let question):
      healing.advised(advice, on: incident, question: question, at: now, loopContext(at: now))
    case .status(let status):
      supervise(&context, &effects) { $0.receive(status, from: source, $1, at: now, &$3) }
    case .directive(let directive):
      let before = healing.interval
      healing.receive(directive, from: source)
      if healing.interval < before { scheduleCycle(after: cycleInterval, from: now, &effects) }
    }
  }

  // MARK: Supervision

  /// Sends the agent's status if it has something new. Returns whether it did.
  mutating func sendStatus(_ context: inout StepContext, _ effects: inout Effects<Mesh>) -> Bool {
    guard healing.agent != nil else { return false }
    let candidates = healing.settings.loop.arrangement == .region ? region : healing.settings.council
    // Routes show a failure much sooner than probes. This matters most after a restart, when the node considers all others alive.
    let supervisor =
      candidates.first { $0 == id || members.status(of: $0) != .dead && routes.nextHop(to: $0) != nil }
      ?? candidates[0]
    guard var status = healing.agent?.value.nextStatus(for: supervisor, at: context.monotonic) else { return false }
    status.version = registry.version
    if healing.settings.loop.policy == .whatIf { status.situation = situation }
    deliver(.status(status), to: supervisor, &context, &effects)
    return true
  }

  mutating func wakeSupervisor(_ context: inout StepContext, _ effects: inout Effects<Mesh>) {
    let now = context.monotonic
    healing.supervisorDue = nil
    supervise(&context, &effects) { supervisor, experience, context, outputs in
      supervisor.wake(at: now, experience, draw: { context.choose(.meshExploration, slot: 7, below: $0) }, &outputs)
    }
  }

  private mutating func supervise(
    _ context: inout StepContext, _ effects: inout Effects<Mesh>,
    _ body: (inout Supervisor, Experience, inout StepContext, inout Outbox<Supervisor.Output>) -> Void
  ) {
    guard healing.supervisor != nil else { return }
    var outputs = Outbox<Supervisor.Output>()
    let experience = healing.learning.experience
    body(&healing.supervisor!.value, experience, &context, &outputs)
    while let output = outputs.popFirst() {
      switch output {
      case .send(let directive, let node): deliver(.directive(directive), to: node, &context, &effects)
      case .report(let report, let node): healing.note(report, of: node, at: context.wall)
      }
    }
    guard let next = healing.supervisor?.value.nextWake, next != healing.supervisorDue else { return }
    healing.supervisorDue = next
    effects.append(.setTimer(Self.supervisorTimer, after: max(next - context.monotonic, .zero)))
  }

  // MARK: Advice

  mutating func ask(_ question: Question, _ context: inout StepContext, _ effects: inout Effects<Mesh>) {
    deliver(
      .question(healing.loop.question(question, in: situation)), to: advisor(for: question), &context, &effects)
  }

  mutating func answerQuestions(_ context: inout StepContext, _ effects: inout Effects<Mesh>) {
    let now = context.monotonic
    for (question, advice) in healing.answer(
      at: now, draw: { context.choose(.meshExploration, slot: 7, below: $0) })
    {
      deliver(
        .answer(advice, incident: question.incident, question: question.number), to: question.asker, &context,
        &effects)
    }
    setAdvisorTimer(at: now, &effects)
  }

  private func setAdvisorTimer(at now: Instant, _ effects: inout Effects<Mesh>) {
    if let next = healing.advisor.nextWake {
      effects.append(.setTimer(Self.advisorTimer, after: max(next - now, .zero)))
    }
  }

  private var situation: Situation {
    var situation = healing.situation
    situation[.servingNodes] = Int64(settings.value.topology.nodes - registry.deviations.count)
    return situation
  }

  /// Updates what a forecast starts from, with the measurements of one cycle.
  mutating func measureSituation(_ reading: ResourceReading, at now: Instant) {
    let elapsed = max((now - healing.measuredAt).seconds, 1e-3)
    func share(_ bytes: UInt64) -> Int64 {
      reading.limit.map { Int64(min(Double(bytes) / Double($0), 1) * 1e6) } ?? 0
    }
    func whole(_ value: Double) -> Int64 { Int64(min(value, 1e15)) }
    func lasting(_ situation: Situation) -> Int64 {
      situation[.memory] - situation[.backlog] * situation[.requestMemory]
    }
    let before = healing.situation
    var next = before
    next[.arrivals] = whole(
      Double(Int64(serving.served + serving.refused) + Int64(serving.jobs.count) - before[.backlog]) * 1e3 / elapsed
    )
    if serving.served > 0 { next[.work] = whole(Double(reading.own) * elapsed / Double(serving.served)) }
    next[.foreignLoad] = Int64(reading.busy) - Int64(reading.own)
    (next[.backlog], next[.admitted]) = (Int64(serving.jobs.count), Int64(serving.limit))
    (next[.memory], next[.requestMemory]) = (share(reading.memory), share(settings.value.memory))
    next[.cacheMemory] = share(dependencies?.value.cacheBytes ?? 0)
    next[.forwarded] = whole(Double(exchange(&forwarded, with: 0)) * 1e3 / elapsed)
    next[.rerouteTime] = (settings.value.hello ?? .zero).count / 1_000 * Int64(settings.value.missedHellos)
    next[.timeout] = settings.value.timeout.count / 1_000
    if before[.timeout] == 0 {
      next[.idleMemory] = lasting(next) - next[.cacheMemory]
    } else {
      next[.memoryGrowth] = whole(
        Double(lasting(next) - next[.cacheMemory] - lasting(before) + before[.cacheMemory]) / elapsed)
    }
    (healing.situation, healing.measuredAt) = (next, now)
  }
}
