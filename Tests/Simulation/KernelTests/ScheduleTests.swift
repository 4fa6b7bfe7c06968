import FaultlineKernel
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

/// An event with or without a lane.
private struct Job: Schedulable, Hashable {
  var number: Int
  var lane: Lane?
}

/// An event that counts how often a scheduler reads the lane of any event.
private struct Watched: Schedulable {
  final class AccessCounter { var count = 0 }
  let number: Int
  let accesses: AccessCounter

  var lane: Lane? {
    accesses.count += 1
    return Lane(of: UInt32(number % 50))
  }
}

/// A queue workload in which jobs push, cancel and rearm other jobs.
private struct QueueDriver {
  struct Done: Hashable {
    let job: Job
    let due: Instant
    let sequence: UInt64
    let at: Instant
  }

  var queue = EventQueue<Job>()
  var scheduler: Scheduler
  /// The due time and sequence number of each pending job, which the test tracks independently of the queue.
  private var due: [Int: (time: Instant, sequence: UInt64)] = [:]
  private var handles: [Int: EventHandle] = [:]
  private var pushed = 0
  private var sequence: UInt64 = 0
  private(set) var done: [Done] = []
  private(set) var canceledCount = 0

  init(_ scheduler: Scheduler, jobs: Int = 120) {
    self.scheduler = scheduler
    for number in 0..<jobs { push(Instant(nanoseconds: Int64(avalanche(UInt64(number)) % 4_000_000))) }
  }

  /// Pushes a job into one of several lanes. About one in eleven jobs has no lane.
  private mutating func push(_ time: Instant) {
    let word = avalanche(UInt64(pushed) &* 77)
    let lane = word % 11 == 0 ? nil : Lane(from: UInt32(word % 3), to: UInt32(word / 3 % 3))
    handles[pushed] = queue.push(Job(number: pushed, lane: lane), at: time)
    due[pushed] = (time, sequence)
    pushed += 1
    sequence += 1
  }

  mutating func run(until limit: Instant = Instant(nanoseconds: .max)) {
    while let event = scheduler.next(from: &queue, notAfter: limit) {
      let job = event.payload
      guard let planned = due.removeValue(forKey: job.number) else {
        Issue.record("job \(job.number) went twice, or was taken back")
        return
      }
      done.append(Done(job: job, due: planned.time, sequence: planned.sequence, at: event.time))
      let word = avalanche(UInt64(job.number) &* 31)
      let followers: UInt64 = pushed < 1_200 ? word % 8 % 3 : 0
      for follower in 0..<followers {
        push(event.time + Nanoseconds(Int64(avalanche(word &+ follower) % 900_000)))
      }
      if word % 5 == 0, let other = handles[job.number + 7] {
        if queue.cancel(other) != nil {
          due[job.number + 7] = nil
          canceledCount += 1
        }
      }
      if word % 7 == 1, let other = handles[job.number + 3] {
        let time = event.time + Nanoseconds(Int64(word % 500_000))
        if queue.rearm(other, at: time) != nil {
          due[job.number + 3] = (time, sequence)
          sequence += 1
        }
      }
    }
  }

  var isDrained: Bool { due.isEmpty && queue.count == 0 && done.count + canceledCount == pushed }
}

@Suite("Scheduling strategies")
struct ScheduleTests {
  static let span = Nanoseconds.milliseconds(8)
  static let window = Nanoseconds.microseconds(400)

  static func priorities(_ seed: UInt64, depth: Int = 4, byProcess: Bool = false) -> Scheduler {
    .priorities(
      PriorityScheduling(depth: depth, window: window, byProcess: byProcess, over: span, Choices(seed: seed)))
  }

  static func delays(_ seed: UInt64, bound: Int = 6, shuffles: Bool = false) -> Scheduler {
    .delays(
      DelayScheduling(bound: bound, by: window, shufflesTies: shuffles, over: span, Choices(seed: seed)))
  }

  static func strategies(_ seed: UInt64) -> [Scheduler] {
    [
      .seededTies(Choices(seed: seed)), priorities(seed), priorities(seed, byProcess: true), delays(seed),
      delays(seed, shuffles: true),
    ]
  }

  @Test(
    "Every event runs exactly once and never early, and time never decreases", .slow,
    arguments: 0..<30 as Range<UInt64>)
  func wellBehaved(seed: UInt64) {
    for strategy in Self.strategies(seed) {
      var driver = QueueDriver(strategy)
      driver.run()
      #expect(driver.isDrained && driver.done.count > 500 && driver.canceledCount > 10)
      #expect(driver.done.allSatisfy { $0.at >= $0.due })
      #expect(zip(driver.done, driver.done.dropFirst()).allSatisfy { $0.at <= $1.at })
    }
  }

  @Test("Events without a lane run exactly on time", arguments: 0..<30 as Range<UInt64>)
  func fixed(seed: UInt64) {
    for strategy in Self.strategies(seed) {
      var driver = QueueDriver(strategy)
      driver.run()
      let fixed = driver.done.filter { $0.job.lane == nil }
      #expect(fixed.count > 30 && fixed.allSatisfy { $0.at == $0.due })
    }
  }

  @Test("The events of one lane keep their order", .slow, arguments: 0..<30 as Range<UInt64>)
  func lanes(seed: UInt64) {
    for strategy in Self.strategies(seed) {
      var driver = QueueDriver(strategy)
      driver.run()
      // An event that is pushed or rearmed later may be due earlier. Only events that were pending count.
      for (index, event) in driver.done.enumerated() {
        let overtaken = driver.done[(index + 1)...].prefix(200).first {
          $0.job.lane == event.job.lane && $0.sequence < event.sequence && $0.due <= event.due
        }
        #expect(event.job.lane == nil || overtaken == nil)
      }
    }
  }

  @Test("With priorities, no event is delayed by more than the window", arguments: 0..<30 as Range<UInt64>)
  func window(seed: UInt64) {
    var driver = QueueDriver(Self.priorities(seed))
    driver.run()
    let late = driver.done.map { $0.at - $0.due }
    #expect(late.max()! <= Self.window && late.max()! > Self.window / 2)
    #expect(late.count { $0 > .zero } > driver.done.count / 10)
  }

  @Test(
    "With delays, only a few events are late, and none if the bound is zero", arguments: 0..<30 as Range<UInt64>)
  func few(seed: UInt64) {
    var driver = QueueDriver(Self.delays(seed))
    driver.run()
    let late = driver.done.filter { $0.at > $0.due }
    #expect(!late.isEmpty && late.count < driver.done.count / 5)
    var none = QueueDriver(Self.delays(seed, bound: 0))
    none.run()
    var usual = QueueDriver(.earliest)
    usual.run()
    #expect(none.done == usual.done)
  }

  @Test("Running in slices of time does not change the order of events", arguments: 0..<20 as Range<UInt64>)
  func slices(seed: UInt64) {
    for strategy in Self.strategies(seed) {
      var whole = QueueDriver(strategy)
      whole.run()
      var sliced = QueueDriver(strategy)
      for slice in 1...400 as ClosedRange<Int64> { sliced.run(until: Instant(nanoseconds: slice * 33_333)) }
      sliced.run()
      #expect(sliced.done == whole.done)
    }
  }

  @Test("A fork continues like the original", arguments: 0..<20 as Range<UInt64>)
  func forks(seed: UInt64) {
    for strategy in Self.strategies(seed) {
      var original = QueueDriver(strategy)
      original.run(until: Instant(nanoseconds: 2_000_000))
      var fork = original
      fork.run()
      let before = original.done
      original.run()
      #expect(original.done == fork.done && before.count < original.done.count)
    }
  }

  @Test("Different seeds give different orders, and the same seed gives the same order")
  func seeds() {
    func order(_ scheduler: Scheduler) -> [Int] {
      var driver = QueueDriver(scheduler)
      driver.run()
      return driver.done.map(\.job.number)
    }
    for make in [{ Self.priorities($0) }, { Self.delays($0) }] as [(UInt64) -> Scheduler] {
      let orders = (0..<20).map { order(make(UInt64($0))) }
      #expect(Set(orders).count == 20)
      #expect(orders == (0..<20).map { order(make(UInt64($0))) })
    }
  }

  /// Whether the later of two events in different lanes, 0.3 ms apart, runs first.
  private func overtakes(_ scheduler: Scheduler) -> Bool {
    var scheduler = scheduler
    var queue = EventQueue<Job>()
    queue.push(Job(number: 0, lane: Lane(from: 0, to: 2)), at: Instant(nanoseconds: 1_000_000))
    queue.push(Job(number: 1, lane: Lane(from: 1, to: 2)), at: Instant(nanoseconds: 1_300_000))
    return scheduler.next(from: &queue)?.payload.number == 1
  }

  @Test("Each of two events within the window runs first under about half of the seeds")
  func either() {
    let first = (0..<1_000).count { overtakes(Self.priorities(UInt64($0), depth: 1)) }
    // 500 are expected; six standard deviations are 95.
    #expect((405...595).contains(first))
    let shared = (0..<1_000).count { overtakes(Self.priorities(UInt64($0), depth: 1, byProcess: true)) }
    #expect(shared == 0)
  }

  @Test("The priority of a lane changes only at change points")
  func changePoints() {
    /// How often the two lanes swap their order during the run.
    func changes(_ depth: Int, _ seed: UInt64) -> Int {
      var scheduler = Scheduler.priorities(
        PriorityScheduling(
          depth: depth, window: Self.window, byProcess: false, over: .milliseconds(500), Choices(seed: seed)))
      var queue = EventQueue<Job>()
      for number in 0..<1_000 {
        let time = Instant(nanoseconds: Int64(number / 2) * 1_000_000 + Int64(number % 2) * 1_000)
        queue.push(Job(number: number, lane: Lane(of: UInt32(number % 2))), at: time)
      }
      var firsts: [Int] = []
      var position = 0
      while let event = scheduler.next(from: &queue) {
        if position % 2 == 0 { firsts.append(event.payload.number % 2) }
        position += 1
      }
      return zip(firsts, firsts.dropFirst()).count { $0 != $1 }
    }
    // A change point may have no effect, for example if its lane already has the lowest priority.
    #expect((0..<50).allSatisfy { changes(1, $0) == 0 })
    #expect((0..<50).allSatisfy { changes(9, $0) <= 8 })
    #expect((0..<50).count { changes(9, $0) >= 1 } > 40)
    #expect((0..<50).count { changes(2, $0) == 1 } > 10)
  }

  @Test("While a lane is delayed, the scheduler does not examine all pending events each time")
  func polling() {
    let accesses = Watched.AccessCounter()
    var queue = EventQueue<Watched>()
    for number in 0..<4_000 {
      queue.push(Watched(number: number, accesses: accesses), at: Instant(nanoseconds: Int64(number) * 2_000))
    }
    var scheduler = Self.delays(1, bound: 20)
    while scheduler.next(from: &queue) != nil {}
    #expect(accesses.count < 10 * 4_000)
  }

  @Test(
    "A delayed event does not cause a search of the queue for each later event", .slow, .timeLimit(.minutes(10)))
  func manyInFlight() {
    var queue = EventQueue<Job>()
    for number in 0..<40 { queue.push(Job(number: number, lane: Lane(of: UInt32(number))), at: .zero) }
    // With a search for each event, these would take 10^11 steps.
    for number in 40..<300_040 {
      queue.push(Job(number: number, lane: Lane(of: 99)), at: .zero + .seconds(5) + Nanoseconds(Int64(number)))
    }
    var scheduler = Scheduler.delays(
      DelayScheduling(bound: 1, by: .seconds(10), shufflesTies: false, over: Nanoseconds(1), Choices(seed: 1)))
    var last: (number: Int, time: Instant)?
    while let event = scheduler.next(from: &queue) { last = (event.payload.number, event.time) }
    #expect(queue.count == 0 && last!.number < 40 && last!.time == .zero + .seconds(10))
  }
}
