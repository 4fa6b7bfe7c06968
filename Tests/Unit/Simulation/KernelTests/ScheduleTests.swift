import FaultlineKernel
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

/// An event with or without a lane.
private struct Job: Schedulable, Hashable {
  var number: Int
  var lane: Lane?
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

  static func priorities(_ seed: UInt64, depth: Int = 4) -> Scheduler {
    .priorities(
      PriorityScheduling(depth: depth, window: window, over: span, Choices(seed: seed)))
  }

  static func strategies(_ seed: UInt64) -> [Scheduler] {
    [.seededTies(Choices(seed: seed)), priorities(seed)]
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
    let orders = (0..<20).map { order(Self.priorities(UInt64($0))) }
    #expect(Set(orders).count == 20)
    #expect(orders == (0..<20).map { order(Self.priorities(UInt64($0))) })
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
  }

  @Test("The priority of a lane changes only at change points")
  func changePoints() {
    /// How often the two lanes swap their order during the run.
    func changes(_ depth: Int, _ seed: UInt64) -> Int {
      var scheduler = Scheduler.priorities(
        PriorityScheduling(
          depth: depth, window: Self.window, over: .milliseconds(500), Choices(seed: seed)))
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
}
