import FaultlineSystem

/// Decides which runs a campaign makes: it proposes jobs and observes their results.
package protocol Strategy {
  associatedtype Job: Sendable
  associatedtype Output: Sendable

  /// Whether results are observed in the order of their jobs, so that the number of workers does not matter.
  static var observesInOrder: Bool { get }
  /// Returns the next job, or nil if there is none until another result has been observed. The campaign is complete
  /// when this is nil and all results have been observed.
  mutating func next() throws -> Job?
  /// Takes the result of a job. Returns false to stop the campaign, which cancels the unfinished jobs.
  mutating func observe(_ output: Output, of job: Job) throws -> Bool
  /// After an interrupt, takes a result that was waiting for that of an earlier job.
  mutating func salvage(_ output: Output, of job: Job)
}

extension Strategy {
  package static var observesInOrder: Bool { true }
  package mutating func salvage(_ output: Output, of job: Job) {}
}

/// The threads or processes that perform jobs. Each job has a ticket, a number that identifies it.
package protocol Workers<Job, Output>: AnyObject {
  associatedtype Job
  associatedtype Output

  /// Takes jobs from `next` until all workers are busy or it returns nil.
  func fill(from next: () throws -> (ticket: Int, job: Job)?) throws
  /// Waits for a fraction of a second at most, and returns the jobs that have finished.
  func wait() throws -> [(ticket: Int, result: Result<Output, any Error>)]
  /// Cancels the unfinished jobs, and waits until the workers are idle.
  func stop()
}

/// Runs the jobs of a strategy in parallel. Every command that makes more than one run uses this loop.
package struct Executor {
  /// Why a campaign ended.
  package enum Stop: Sendable { case complete, stopped, outOfTime, interrupted }

  private let deadline: ContinuousClock.Instant?
  private let isInterrupted: () -> Bool
  private let tick: () throws -> Bool

  /// Creates an executor.
  ///
  /// - Parameter tick: called several times a second; returns false to end the campaign as out of time.
  package init(
    until deadline: ContinuousClock.Instant? = nil,
    isInterrupted: @escaping () -> Bool = { Interruption.isRequested },
    tick: @escaping () throws -> Bool = { true }
  ) {
    self.deadline = deadline
    self.isInterrupted = isInterrupted
    self.tick = tick
  }

  /// Runs the campaign until it ends. Rethrows the errors of the strategy and of its jobs.
  @discardableResult
  package func run<S: Strategy>(_ strategy: inout S, on workers: some Workers<S.Job, S.Output>) throws -> Stop {
    defer { workers.stop() }
    var jobs: [Int: S.Job] = [:]
    var results: [Int: Result<S.Output, any Error>] = [:]
    var issued = 0
    var observed = 0
    while true {
      try workers.fill {
        guard let job = try strategy.next() else { return nil }
        jobs[issued] = job
        issued += 1
        return (issued - 1, job)
      }
      guard observed < issued else { return .complete }
      let finished = try workers.wait()
      // An interrupt also reaches the processes of a run, which then seem to fail.
      guard !isInterrupted() else {
        for (ticket, job) in jobs.sorted(by: { $0.key < $1.key }) {
          if case .success(let output)? = results[ticket] { strategy.salvage(output, of: job) }
        }
        return .interrupted
      }
      for (ticket, result) in finished {
        results[ticket] = result
        while case let due = S.observesInOrder ? observed : ticket, let result = results.removeValue(forKey: due) {
          guard let job = jobs.removeValue(forKey: due) else { preconditionFailure("a job has only one result") }
          observed += 1
          guard try strategy.observe(result.get(), of: job) else { return .stopped }
        }
      }
      let isLate = deadline.map { ContinuousClock.now >= $0 } ?? false
      guard try !tick() || isLate else { continue }
      return try observed == issued && strategy.next() == nil ? .complete : .outOfTime
    }
  }

  /// Performs a list of jobs, and passes their results to `observe` in order, until it returns false.
  @discardableResult
  package func run<Job: Sendable, Output: Sendable>(
    _ jobs: some Sequence<Job>, on workers: some Workers<Job, Output>, observe: (Output, Job) throws -> Bool
  ) throws -> Stop {
    try withoutActuallyEscaping(observe) { observe in
      var strategy = ListedJobs(jobs: jobs.makeIterator(), observer: observe)
      return try run(&strategy, on: workers)
    }
  }

  /// Does the same on threads. `work` receives a job, and a function that returns false once the job is canceled.
  @discardableResult
  package func run<Job: Sendable, Output: Sendable>(
    _ jobs: some Sequence<Job>, threads: Int, _ work: @escaping WorkerThreads<Job, Output>.Work,
    observe: (Output, Job) throws -> Bool
  ) throws -> Stop {
    try run(jobs, on: WorkerThreads(count: threads, work), observe: observe)
  }
}

/// The strategy whose jobs are known in advance.
private struct ListedJobs<Jobs: IteratorProtocol, Output: Sendable>: Strategy where Jobs.Element: Sendable {
  var jobs: Jobs
  let observer: (Output, Jobs.Element) throws -> Bool

  mutating func next() -> Jobs.Element? { jobs.next() }
  func observe(_ output: Output, of job: Jobs.Element) throws -> Bool { try observer(output, job) }
}
