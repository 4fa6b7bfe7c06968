import ControlLoop
import Node
import Primitives

/// A loop's question to the node that chooses its remedies, or the answer.
public enum AdviceMessage: Hashable, Sendable {
  case question(Question)
  case answer(Advice, incident: Incident.ID, question: UInt8)
}

/// The node as one that asks for advice, and as one that gives it.
extension Mesh {
  mutating func ask(_ question: Question, _ context: inout StepContext, _ effects: inout Effects<Mesh>) {
    var question = question
    question.situation = healing.situation
    question.situation[.servingNodes] = Int64(settings.value.topology.nodes - registry.deviations.count)
    question.situation[.failures] =
      healing.loop.monitor.readings.first {
        $0.series.subject == question.subject && $0.series.metric.cause == question.cause
      }?.value ?? 0
    deliver(.question(question), to: advisor(for: question), &context, &effects)
  }

  /// The first node of the region or of the council that is not considered dead. If it stays silent, the next one is asked.
  private func advisor(for question: Question) -> NodeID {
    let healing = settings.value.healing!
    let start = id.index - id.index % healing.regionSize
    let region = (start..<min(start + healing.regionSize, settings.value.topology.nodes)).map { NodeID(UInt32($0)) }
    let turn = Int(question.number / Question.attempts)
    let (candidates, rank): ([NodeID], Int) =
      switch healing.loop.arrangement {
      case .node: ([id], 0)
      case .region: (region, turn)
      case .central: (healing.council, turn)
      case .hierarchy where !question.remedies.contains(where: \.isDisruptive): ([id], 0)
      case .hierarchy: turn == 0 ? (region, 0) : (healing.council, turn - 1)
      }
    let live = candidates.filter { members.status(of: $0) != .dead }
    return live.isEmpty ? candidates[0] : live[rank % live.count]
  }

  private mutating func deliver(
    _ message: AdviceMessage, to node: NodeID, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    if node == id {
      receive(message, from: id, &context, &effects)
    } else {
      send(.advice(message), to: node, &effects)
    }
  }

  mutating func receive(
    _ message: AdviceMessage, from source: NodeID, _ context: inout StepContext, _ effects: inout Effects<Mesh>
  ) {
    guard heals else { return }
    let now = context.monotonic
    switch message {
    case .question(let question):
      healing.take(question, at: now)
      setAdvisorTimer(at: now, &effects)
    case .answer(let advice, let incident, let question):
      healing.advised(advice, on: incident, question: question, at: now, loopContext(at: now))
    }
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

/// The wire format: the advice or, with 3, a question.
extension AdviceMessage {
  var bytes: [UInt8] {
    var writer = WireWriter()
    switch self {
    case .answer(let advice, let incident, let question):
      let (kind, time, number): (UInt8, Nanoseconds, Int) =
        switch advice {
        case .act(let remedy): (0, .zero, Int(remedy.rawValue))
        case .wait(let time): (1, time, 0)
        case .pause(let time, let nodes): (2, time, nodes)
        case .escalate: (4, .zero, 0)
        }
      writer.write(kind)
      writer.write(incident.rawValue)
      writer.write(question)
      writer.write(UInt64(time.count))
      writer.write(UInt32(number))
    case .question(let question):
      writer.write(UInt8(3))
      writer.write(question.incident.rawValue)
      writer.write(question.number)
      writer.write(question.cause.rawValue)
      writer.write(question.subject.rawValue)
      writer.write(question.remedies.map(\.rawValue))
      for quantity in Situation.Quantity.allCases { writer.write(UInt64(question.situation[quantity])) }
    }
    return writer.bytes
  }

  static func decode(of source: NodeID, from reader: inout WireReader) throws(WireError) -> AdviceMessage {
    let position = reader.position
    let (kind, incident, number) = (try reader.byte(), Incident.ID(try reader.word32()), try reader.byte())
    guard kind == 3 else {
      let (time, value) = (Nanoseconds(Int64(min(try reader.word64(), 1 << 60))), try reader.word32())
      let advice: Advice? =
        switch kind {
        case 0: UInt8(exactly: value).flatMap(Remedy.init).map(Advice.act)
        case 1: .wait(time)
        case 2: .pause(time, nodes: Int(value))
        case 4: .escalate
        default: nil
        }
      guard let advice else { throw WireError(position: position, expected: "a question or an advice") }
      return .answer(advice, incident: incident, question: number)
    }
    let (cause, subject): (Cause, NodeID) = (try reader.value(expected: "a cause"), NodeID(try reader.word32()))
    let numbers = try reader.string()
    let remedies = numbers.compactMap(Remedy.init)
    guard !remedies.isEmpty, remedies.count == numbers.count else {
      throw WireError(position: position, expected: "a question with remedies")
    }
    var question = Question(
      asker: source, incident: incident, number: number, cause: cause, subject: subject, remedies: remedies)
    for quantity in Situation.Quantity.allCases {
      question.situation[quantity] = Int64(clamping: try reader.word64())
    }
    return .question(question)
  }

  var summary: String {
    switch self {
    case .question(let question):
      "\(question.cause.summary) of \(question.subject.name): \(question.remedies.map(\.word).joined(separator: " or "))?"
    case .answer(.act(let remedy), _, _): remedy.word
    case .answer(.escalate, _, _): "ask the central node"
    case .answer(.wait(let time), _, _), .answer(.pause(let time, _), _, _):
      "wait \(HumanFormat.duration(time.count))"
    }
  }
}
