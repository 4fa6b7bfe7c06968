import FaultlineControlLoop
import FaultlinePrimitives
import Testing

@Suite("Policies and restraint")
struct AdviceTests {
  private func settings(_ change: (inout LoopSettings) -> Void) -> LoopSettings {
    var settings = LoopSettings.brisk
    change(&settings)
    return settings
  }

  private func ill(_ change: (inout LoopSettings) -> Void) -> StandardStage {
    var stage = StandardStage(settings(change))
    stage.levels = [cpu: 990_000]
    return stage
  }

  private func handOvers(_ stage: StandardStage) -> [HandOver] {
    stage.reports.compactMap { if case .handedOver(_, let reason) = $0 { reason } else { nil } }
  }

  private func question(_ node: UInt32, _ remedies: [Remedy] = [.restart, .failover], number: UInt8 = 0) -> Question
  {
    Question(
      asker: n(node), incident: Incident.ID(0), number: number, cause: .runaway, subject: n(node),
      remedies: remedies)
  }

  /// One of ten nodes, with requests of 10 ms.
  private func situation(requests: Int64, foreignLoad: Int64) -> Situation {
    var situation = Situation()
    (situation[.arrivals], situation[.work], situation[.foreignLoad]) = (requests * 1_000, 10_000, foreignLoad)
    (situation[.admitted], situation[.timeout], situation[.servingNodes]) = (256, 1_000_000, 10)
    situation[.restartTime] = 5_000_000
    situation[.latency] = 1_500_000
    return situation
  }

  @Test("Without a policy, a diagnosis goes to an operator")
  func none() {
    var stage = ill { $0.policy = .none }
    stage.run(for: s(300))
    #expect(stage.actions.isEmpty && handOvers(stage) == [.exhausted])
  }

  @Test("Experience prefers what has helped, and the rules ignore it", arguments: [Policy.rules, .experience])
  func experience(policy: Policy) {
    var stage = ill { ($0.policy, $0.exploration) = (policy, 0) }
    stage.context.experience[.runaway, .restart] = .init(tries: 100, successes: 50, milliseconds: 500_000)
    stage.context.experience[.runaway, .failover] = .init(tries: 5, successes: 5, milliseconds: 15_000)
    stage.run(for: s(3))
    #expect(stage.actions == [policy == .rules ? .restart : .failover])
  }

  @Test("A remedy that has always failed keeps a score, and is tried in a share of the decisions")
  func exploration() {
    var experience = Experience()
    experience[.runaway, .failover] = .init(tries: .max)
    #expect(experience[.runaway, .failover].chance(floor: 100_000) == 0.1)
    let settings = settings { $0.policy = .experience }
    var advisor = Advisor()
    var draws = Draws(1)
    for node in 0..<2_000 as Range<UInt32> { advisor.take(question(node), settings, at: .zero) }
    let answers = advisor.answer(at: .zero, experience, settings) { draws.draw(below: $0) }
    #expect((70...130).contains(answers.count { $0.advice == .act(.failover) }))
  }

  @Test(
    "A forecast moves keys only if the other nodes have room, and takes time if there is a choice",
    arguments: [(20, 970_000, Remedy.failover), (94, 50_000, .throttle)] as [(Int64, Int64, Remedy)])
  func forecast(requests: Int64, foreignLoad: Int64, best: Remedy) {
    var stage = ill { ($0.policy, $0.remedies) = (.whatIf, [.failover, .throttle]) }
    stage.situation = situation(requests: requests, foreignLoad: foreignLoad)
    stage.situation[.backlog] = 250
    stage.run(for: s(3))
    #expect(stage.actions == [best] && stage.tries.first?.at == t(1) + ms(best == .failover ? 60 : 0))
  }

  @Test(
    "A forecast restarts a leaking node that forwards packets, since a failover would not keep it from crashing",
    arguments: [(0, Remedy.failover), (20, .restart)] as [(Int64, Remedy)])
  func leak(forwarded: Int64, best: Remedy) {
    var question = Question(
      asker: n(0), incident: Incident.ID(0), number: 0, cause: .memoryPressure, subject: n(0),
      remedies: [.restart, .failover])
    question.situation = situation(requests: 2, foreignLoad: 0)
    (question.situation[.memory], question.situation[.idleMemory]) = (900_000, 250_000)
    question.situation[.memoryGrowth] = 10_000
    (question.situation[.forwarded], question.situation[.rerouteTime]) = (forwarded * 1_000, 600_000)
    let forecast = Forecast(question, Experience(), .brisk)
    let restart = forecast.loss(after: .restart)
    let failover = forecast.loss(after: .failover)
    #expect((restart + 0.01 < failover ? Remedy.restart : .failover) == best, "\(restart) \(failover)")
  }

  @Test("A forecast waits if each remedy would do harm")
  func harmless() {
    var stage = ill { ($0.policy, $0.remedies) = (.whatIf, [.restart, .failover]) }
    stage.situation = situation(requests: 94, foreignLoad: 50_000)
    stage.run(for: s(60))
    #expect(stage.actions.isEmpty && stage.causes == [.runaway] && handOvers(stage) == [.harmful])
  }

  @Test("A risky remedy is not applied because the usual ones have not helped")
  func lastResort() {
    var stage = ill { $0.policy = .whatIf }
    (stage.levels[ownCPU], stage.situation) = (990_000, situation(requests: 120, foreignLoad: 0))
    stage.run(for: s(100))
    #expect(stage.actions == [.throttle, .throttle] && handOvers(stage) == [.exhausted])
  }

  @Test(
    "The guarded policy restarts a node only if its requests suffer and the others have room",
    arguments: [(1_500_000, 500_000, Remedy.restart), (1_500_000, 950_000, .throttle), (20_000, 500_000, nil)]
      as [(Int64, Int64, Remedy?)])
  func guards(latency: Int64, peerLoad: Int64, expected: Remedy?) {
    var stage = ill { $0.policy = .guarded }
    stage.situation = situation(requests: 30, foreignLoad: 950_000)
    stage.situation[.latency] = latency
    stage.situation[.peerLoad] = peerLoad
    stage.run(for: s(3))
    #expect(stage.actions.first == expected)
  }

  @Test("A planner in Swift chooses the remedy, after the time that its thinking takes")
  func ownPlanner() {
    struct LastRemedy: RemedyPlanner {
      let name = "last_remedy"
      func plan(_ question: Question, _ context: inout PolicyContext) -> Advice { .act(question.remedies.last!) }
    }
    var stage = ill {
      $0.policy = Policy(LastRemedy())
      $0.thinkingTime = ms(700)
    }
    stage.run(for: s(3))
    #expect(stage.actions == [.throttle] && stage.tries.first?.at == t(1) + ms(700))
  }

  @Test("A loop whose advisor does not answer does nothing, and asks again")
  func lostQuestion() {
    var stage = ill { $0.arrangement = .hierarchy }
    stage.hasAdvisor = false
    stage.run(for: s(20))
    #expect(stage.actions.isEmpty && handOvers(stage) == [.unanswered])
    stage.hasAdvisor = true
    stage.run(for: s(2))
    #expect(stage.actions == [.restart])
  }

  @Test("The limit counts the restarts of earlier incarnations, until they are too old")
  func limit() {
    var limit = RemedyLimit()
    (limit.remedies, limit.window) = (2, s(1_000))
    var stage = ill { $0.limit = limit }
    stage.loop.remember(.restart, at: t(-500))
    stage.run(for: s(450))
    #expect(stage.actions == [.restart] && handOvers(stage) == [.limit])
    stage.run(for: s(200))
    #expect(stage.actions.count == 2)
  }

  @Test(
    "Three nodes at once pause disruptive remedies, which go ahead after the pause", arguments: [2, 3] as [UInt32])
  func storm(nodes: UInt32) {
    let settings = settings { $0.storm = StormRule() }
    var advisor = Advisor()
    func ask(from start: Int64) -> [Advice] {
      for node in 0..<nodes { advisor.take(question(node), settings, at: t(start + Int64(node))) }
      advisor.take(question(9, [.throttle]), settings, at: t(start + 3))
      return advisor.answer(at: t(start + 10), Experience(), settings) { _ in 0 }.map(\.advice)
    }
    let restarts = Array(repeating: Advice.act(.restart), count: Int(nodes)) + [.act(.throttle)]
    #expect(
      ask(from: 0)
        == (nodes == 2 ? restarts : Array(repeating: .pause(s(117), nodes: 3), count: 3) + [.act(.throttle)]))
    #expect(ask(from: 127) == restarts)
  }

  @Test(
    "A control chart notices a rise that stays below the threshold, and its end", arguments: ChangeDetector.allCases
  )
  func charts(detector: ChangeDetector) {
    var stage = StandardStage(settings { ($0.detector, $0.policy) = (detector, .none) })
    for (level, seconds) in [(200_000, 60), (220_000, 30), (600_000, 30), (200_000, 10)] as [(Int64, Int64)] {
      #expect(level != 600_000 || stage.causes.isEmpty)
      stage.levels = [cpu: level]
      stage.run(for: s(seconds))
    }
    #expect(stage.causes == (detector == .threshold ? [] : [.runaway]) && stage.closed == stage.causes)
  }
}
