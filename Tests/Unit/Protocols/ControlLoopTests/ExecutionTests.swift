import FaultlineControlLoop
import FaultlinePrimitives
import Testing

/// An executor without the rest of the control loop.
private struct ExecutorHarness {
  var executor = Executor()
  let settings: LoopSettings
  var now = Instant.zero
  var loopEffects = Outbox<LoopEffect>()
  var actionResults: [ActionResult] = []
  private var next: UInt32 = 0

  init(tries: Int = LoopSettings.standard.tries, rateLimit: Int = LoopSettings.standard.rateLimit) {
    var settings = LoopSettings.standard
    (settings.tries, settings.rateLimit) = (tries, rateLimit)
    self.settings = settings
  }

  @discardableResult
  mutating func begin(_ remediation: Remediation, _ subject: UInt32) -> Ticket {
    let ticket = Ticket(next)
    next += 1
    executor.take(ticket, remediation, n(subject), for: Incident.ID(0))
    advance()
    return ticket
  }

  mutating func advance() { actionResults += executor.advance(at: now, settings, &loopEffects) }

  mutating func answer(_ ticket: Ticket, _ outcome: ActionOutcome, attempt: Int = 1) {
    if let ending = executor.completed(ticket, attempt: attempt, outcome, at: now, settings, &loopEffects) {
      actionResults.append(ending)
    }
    advance()
  }

  /// The tickets of all attempts since the last call.
  mutating func tried() -> [Ticket] {
    defer { loopEffects.removeAll() }
    return loopEffects.compactMap { order in
      guard case .perform(let ticket, _, _, _) = order else { return nil }
      return ticket
    }
  }
}

@Suite("Execution of actions")
struct ExecutionTests {
  @Test("A failing action is attempted three times, after waits of 1 s and 2 s")
  func retries() {
    var harness = DefaultHarness()
    harness.levels = [memory: 990_000]
    harness.answer = { _, _, _ in .failed }
    harness.run(for: s(10))
    #expect(harness.tries.map(\.attempt) == [1, 2, 3])
    let waits = [harness.tries[1].at - harness.tries[0].at, harness.tries[2].at - harness.tries[1].at]
    #expect(waits == [ms(1_010), ms(2_010)])
    #expect(harness.count { if case .ended(_, .restart, me, .failed, _) = $0 { true } else { false } } == 1)
  }

  @Test("An action whose second attempt succeeds counts as successful")
  func secondTry() {
    var harness = DefaultHarness()
    harness.levels = [memory: 990_000]
    harness.answer = { _, _, attempt in attempt == 1 ? .failed : .done }
    harness.effect = { harness, _, _ in harness.levels[memory] = 100_000 }
    harness.run(for: s(10))
    #expect(harness.tries.count == 2 && harness.closed == [.memoryPressure])
  }

  @Test("An action is not retried if its symptom is gone before the next attempt")
  func retryCanceled() {
    var harness = DefaultHarness()
    harness.levels = [memory: 990_000]
    harness.answer = { _, _, _ in ActionResponse(outcome: .failed, after: ms(1_900)) }
    harness.run(for: ms(1_100))
    harness.levels[memory] = 100_000
    harness.run(for: s(20))
    #expect(harness.tries.count == 1 && harness.closed == [.memoryPressure])
    #expect(harness.count { if case .ended = $0 { true } else { false } } == 1)
  }

  @Test("An action without a response is abandoned after 30 s and counts as failed")
  func timeout() {
    var harness = DefaultHarness()
    harness.levels = [cpu: 990_000]
    harness.answer = { remediation, _, _ in remediation == .restart ? nil : .done }
    harness.run(for: s(40))
    let abandoned = harness.log.filter { $0.order == .abandon(Ticket(0)) }
    #expect(abandoned.map(\.at) == [harness.tries[0].at + s(30)])
    #expect(harness.actions == [.restart, .failover] && harness.tries[1].at == abandoned[0].at)
    // The action's late response is ignored.
    let count = harness.log.count
    harness.complete(Ticket(0), 1, .done)
    #expect(harness.log.count == count)
  }

  @Test("An action is not retried if the retry would come after its time limit")
  func noTimeLeft() {
    var bench = ExecutorHarness()
    let ticket = bench.begin(.restart, 1)
    bench.now = t(29)
    bench.answer(ticket, .failed)
    #expect(bench.actionResults.map(\.outcome) == [.failed] && bench.executor.isIdle)
  }

  @Test("Duplicate responses and responses to earlier attempts are ignored")
  func duplicateResponse() {
    var bench = ExecutorHarness()
    let ticket = bench.begin(.restart, 1)
    bench.answer(ticket, .failed)
    bench.answer(ticket, .failed)
    bench.answer(ticket, .done)
    bench.now = t(1)
    bench.advance()
    #expect(bench.tried() == [ticket, ticket] && bench.actionResults.isEmpty)
    bench.answer(ticket, .failed, attempt: 1)
    bench.answer(ticket, .done, attempt: 3)
    bench.answer(Ticket(9), .done)
    #expect(bench.actionResults.isEmpty)
    bench.answer(ticket, .done, attempt: 2)
    bench.answer(ticket, .failed, attempt: 2)
    #expect(bench.actionResults.map(\.outcome) == [.done] && bench.executor.isIdle)
  }

  @Test("The same remediation does not run twice at the same time on one subject")
  func idempotent() {
    var bench = ExecutorHarness()
    bench.begin(.restart, 1)
    bench.begin(.restart, 1)
    bench.begin(.restart, 2)
    bench.begin(.failover, 1)
    #expect(bench.tried().count == 3)
  }

  @Test("At most ten actions start within 60 s, and further ones start later")
  func rateLimit() {
    var bench = ExecutorHarness()
    for subject in UInt32(0)..<12 {
      bench.now = t(Int64(subject))
      bench.answer(bench.begin(.failover, subject), .done)
    }
    #expect(bench.actionResults.count == 10 && bench.tried().count == 10 && bench.executor.nextWake == t(60))
    bench.now = t(59)
    bench.advance()
    #expect(bench.tried().isEmpty)
    bench.now = t(60)
    bench.advance()
    #expect(bench.tried() == [Ticket(10)])
    bench.answer(Ticket(10), .done)
    #expect(bench.executor.nextWake == t(61))
    bench.now = t(61)
    bench.advance()
    #expect(bench.tried() == [Ticket(11)])
  }

  @Test("A circuit breaker opens after 5 failures, half-opens after 60 s, closes after 2 successes")
  func breaker() {
    var bench = ExecutorHarness(tries: 1, rateLimit: 100)
    for subject in UInt32(0)..<5 { bench.answer(bench.begin(.restart, subject), .failed) }
    _ = bench.tried()
    let first = bench.begin(.restart, 5)
    let second = bench.begin(.restart, 6)
    let third = bench.begin(.restart, 7)
    #expect(bench.tried().isEmpty && bench.executor.nextWake == t(60))
    // Each remediation has its own circuit breaker.
    let other = bench.begin(.failover, 5)
    #expect(bench.tried() == [other])
    bench.answer(other, .done)
    bench.now = t(60)
    bench.advance()
    // While half-open it allows one action at a time.
    #expect(bench.tried() == [first])
    bench.answer(first, .done)
    #expect(bench.tried() == [second])
    bench.answer(second, .done)
    #expect(bench.tried() == [third])
    let fourth = bench.begin(.restart, 8)
    #expect(bench.tried() == [fourth])
    bench.answer(third, .failed)
    bench.answer(fourth, .done)
    let fifth = bench.begin(.restart, 9)
    #expect(bench.tried() == [fifth])
  }

  @Test("A failure reopens a half-open circuit breaker; rejected actions do not count as failures")
  func breakerReopens() {
    var bench = ExecutorHarness(tries: 1, rateLimit: 100)
    for subject in UInt32(0)..<4 { bench.answer(bench.begin(.restart, subject), .failed) }
    for subject in UInt32(4)..<9 { bench.answer(bench.begin(.restart, subject), .refused) }
    bench.answer(bench.begin(.restart, 9), .failed)
    _ = bench.tried()
    let held = bench.begin(.restart, 10)
    bench.now = t(60)
    bench.advance()
    #expect(bench.tried() == [held])
    bench.answer(held, .failed)
    let next = bench.begin(.restart, 11)
    #expect(bench.tried().isEmpty && bench.executor.nextWake == t(120))
    bench.now = t(120)
    bench.advance()
    #expect(bench.tried() == [next])
  }

  @Test("A success resets the circuit breaker's failure count")
  func breakerResets() {
    var bench = ExecutorHarness(tries: 1, rateLimit: 100)
    for round in UInt32(0)..<3 {
      for subject in UInt32(0)..<4 { bench.answer(bench.begin(.restart, round * 10 + subject), .failed) }
      bench.answer(bench.begin(.restart, round * 10 + 9), .done)
    }
    #expect(bench.actionResults.count == 15)
  }

  @Test("An action can be canceled only while no attempt is in progress")
  func cancel() {
    var bench = ExecutorHarness()
    let ticket = bench.begin(.restart, 1)
    #expect(!bench.executor.cancel(ticket, &bench.loopEffects))
    bench.answer(ticket, .failed)
    #expect(bench.executor.cancel(ticket, &bench.loopEffects) && bench.executor.isIdle)
    #expect(!bench.executor.cancel(ticket, &bench.loopEffects))
    bench.now = t(5)
    bench.advance()
    #expect(bench.tried() == [ticket])
  }
}
