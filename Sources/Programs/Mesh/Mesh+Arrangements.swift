import FaultlineControlLoop
import FaultlineNode
import FaultlinePrimitives

/// Implements the node's roles in an `Arrangement`: as a client of an advisor or supervisor, and as the advisor or
/// supervisor for other nodes.
extension Mesh {
  // MARK: Advisor selection

  private var region: [NodeID] {
    let size = healing.settings.regionSize
    let start = id.index - id.index % size
    return (start..<min(start + size, settings.value.topology.nodes)).map { NodeID(UInt32($0)) }
  }

  /// Returns the node whose `Advisor` handles `question`, which is normally this node. In the `hierarchy`
  /// arrangement, questions about disruptive remediations go to the first live node in the region. If that node
  /// does not respond, they go to each live coordinator in turn.
  private func advisor(for question: Question) -> NodeID {
    guard healing.settings.loop.arrangement == .hierarchy, question.remedies.contains(where: \.isDisruptive) else {
      return id
    }
    let turn = Int(question.number / Question.attempts)
    let (candidates, rank) = turn == 0 ? (region, 0) : (coordinators, turn - 1)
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
      send(.loop(message), to: node, under: span(ofRemediationOf: node), &effects)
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
    case .failures(let report): receive(report, from: source, at: now)
    case .status(let status):
      supervise(&context, &effects) { $0.receive(status, from: source, $1, at: now, &$3) }
    case .directive(let directive):
      let before = healing.interval
      healing.receive(directive, from: source)
      if healing.interval < before { scheduleCycle(after: cycleInterval, from: now, &effects) }
    }
  }

  // MARK: Supervision

  /// Sends a status report to the supervisor if anything changed. Returns whether a report was sent.
  mutating func sendStatus(_ context: inout StepContext, _ effects: inout Effects<Mesh>) -> Bool {
    guard healing.agent != nil else { return false }
    let candidates = healing.settings.loop.arrangement == .region ? region : coordinators
    // Routes show a failure much sooner than probes. This matters most after a restart, when the node considers all others alive.
    let supervisor =
      candidates.first { $0 == id || members.status(of: $0) != .dead && routes.nextHop(to: $0) != nil }
      ?? candidates[0]
    guard var status = healing.agent?.value.nextStatus(for: supervisor, at: context.monotonic) else { return false }
    status.version = registry.version
    if healing.settings.loop.policy != .none { status.situation = situation }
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
    let experience = healing.experienceReplica.experience
    body(&healing.supervisor!.value, experience, &context, &outputs)
    while let output = outputs.popFirst() {
      switch output {
      case .send(let directive, let node): deliver(.directive(directive), to: node, &context, &effects)
      case .report(let report, let node): note(report, of: node, &context, &effects)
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

  mutating func consult(_ observation: NodeObservation, at now: Instant, _ effects: inout Effects<Mesh>) {
    var observation = observation
    observation.situation = situation
    observation.failedCalls = healing.failedCalls
    healing.take(observation, at: now)
    setAdvisorTimer(at: now, &effects)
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
    healing.decide(at: now, loopContext(at: now)) { context.choose(.meshExploration, slot: 7, below: $0) }
    setAdvisorTimer(at: now, &effects)
  }

  private func setAdvisorTimer(at now: Instant, _ effects: inout Effects<Mesh>) {
    if let next = healing.advisor.nextWake {
      effects.append(.setTimer(Self.advisorTimer, after: max(next - now, .zero)))
    }
  }
}
