import FaultlinePrimitives
import FaultlineRun
import FaultlineSystem
import Foundation

/// Runs a sweep's seeds in worker processes. If a worker crashes or hangs, the pool records that outcome for the
/// current seed and starts a new worker for the remaining seeds.
package struct WorkerPool {
  /// The outcome of a job.
  package enum Outcome: Sendable {
    /// The worker completed the job and wrote this response line.
    case responded([UInt8])
    /// The worker terminated early. Carries the reason and the start of its standard error.
    case crashed(reason: String, errorOutput: String)
    case outOfMemory
    case hung
  }

  /// A failure to start a worker process, or an unexpected response from one.
  package struct WorkerError: Error, CustomStringConvertible {
    package let description: String

    package init(description: String) { self.description = description }
  }

  private let executable: String
  private let arguments: [String]
  private let workers: Int
  private let timeout: Duration
  private let scenario: (Int) -> String

  /// Creates a pool of up to `workers` processes, which are started on demand.
  ///
  /// - Parameters:
  ///   - arguments: the command-line arguments that make the executable a worker.
  ///   - timeout: the real time that one seed may take.
  ///   - scenario: returns the canonical text of the scenario at a point.
  package init(
    executable: String, arguments: [String], workers: Int, timeout: Duration, scenario: @escaping (Int) -> String
  ) {
    self.executable = executable
    self.arguments = arguments
    self.workers = workers
    self.timeout = timeout
    self.scenario = scenario
  }

  /// A worker process and its queue of assigned jobs.
  private struct Worker {
    var process: ChildProcess
    var jobs: ArraySlice<SweepJob> = []
    var knownPoints: Set<Int> = []
    /// The estimated start time of the first queued job.
    var since: ContinuousClock.Instant
    /// The moving average of the time per seed, in seconds.
    var secondsPerSeed: Double?
  }

  /// The target amount of queued work per worker, in seconds. It is large enough to keep the worker busy, and small
  /// enough that little is lost in a crash.
  private static let queuedSeconds = 0.25

  /// Distributes jobs to the workers until no jobs remain or a callback stops the pool.
  ///
  /// - Parameters:
  ///   - next: returns the next job; nil if there is none left.
  ///   - take: called once for each job, with its outcome; returns false to stop the pool.
  ///   - tick: called several times a second; returns false to stop the pool.
  /// - Returns: whether all jobs were completed.
  package func run(
    next: () -> SweepJob?, take: (SweepJob, Outcome) throws -> Bool, tick: () throws -> Bool
  ) throws -> Bool {
    // Otherwise, writing to a terminated worker would kill this process. The pool detects termination by end of
    // file on the worker's output.
    signal(SIGPIPE, SIG_IGN)
    var returned: [SweepJob] = []
    var isExhausted = false
    func nextJob() -> SweepJob? {
      if let job = returned.popLast() { return job }
      guard !isExhausted, let job = next() else {
        isExhausted = true
        return nil
      }
      return job
    }
    var running: [Worker] = []
    defer { for worker in running { worker.process.end() } }
    var idleExits = 0
    while true {
      while running.count < workers, let job = nextJob() {
        returned.append(job)
        running.append(try start())
      }
      for index in running.indices { assignJobs(&running[index], nextJob) }
      running.removeAll { worker in
        if worker.jobs.isEmpty { worker.process.end() }
        return worker.jobs.isEmpty
      }
      if running.isEmpty { return true }
      wait(running)
      for index in running.indices.reversed() {
        let before = running[index].jobs.count
        guard try readResponses(&running[index], take) else { return false }
        if running[index].jobs.count < before { idleExits = 0 }
        guard let (job, outcome) = ended(&running[index]) else { continue }
        returned += running[index].jobs.reversed()
        running.remove(at: index)
        guard let job else {
          idleExits += 1
          guard idleExits < 10 else {
            throw WorkerError(description: "worker processes keep exiting before they receive a job")
          }
          continue
        }
        guard try take(job, outcome) else { return false }
      }
      guard try tick() else { return false }
    }
  }

  private func start() throws -> Worker {
    do {
      // A backtrace takes seconds, and the same seed reproduces the crash at any time.
      let process = try ChildProcess(
        [executable] + arguments, errors: .kept, environment: ["SWIFT_BACKTRACE": "enable=no"])
      return Worker(process: process, since: ContinuousClock().now)
    } catch {
      throw WorkerError(description: "cannot start a worker process: \(error)")
    }
  }

  // MARK: Requests

  private func assignJobs(_ worker: inout Worker, _ nextJob: () -> SweepJob?) {
    let target = worker.secondsPerSeed.map { min(max(Int(Self.queuedSeconds / max($0, 1e-6)), 1), 1_000) } ?? 1
    guard worker.jobs.count <= target / 2 else { return }
    if worker.jobs.isEmpty { worker.since = ContinuousClock().now }
    var requests: [WorkerRequest] = []
    while worker.jobs.count < target, let job = nextJob() {
      worker.jobs.append(job)
      if requests.last?.point == job.point {
        requests[requests.count - 1].seeds.append(job.seed)
      } else {
        let isNew = worker.knownPoints.insert(job.point).inserted
        requests.append(
          WorkerRequest(point: job.point, scenario: isNew ? scenario(job.point) : nil, seeds: [job.seed]))
      }
    }
    for request in requests { worker.process.send(request.line) }
  }

  // MARK: Responses

  private func wait(_ running: [Worker]) {
    // If responses arrive quickly, waking up for each one would take CPU time from the workers.
    let isFast = running.allSatisfy { $0.secondsPerSeed ?? 1 < Self.queuedSeconds / 10 }
    if isFast { usleep(UInt32(Self.queuedSeconds / 10 * 1e6)) }
    var watched = running.flatMap { $0.process.watched }
    _ = poll(&watched, nfds_t(watched.count), isFast ? 0 : 50)
  }

  private func readResponses(_ worker: inout Worker, _ take: (SweepJob, Outcome) throws -> Bool) throws -> Bool {
    worker.process.flushInput()
    let lines = worker.process.readLines()
    guard !lines.isEmpty else { return true }
    let now = ContinuousClock().now
    let secondsPerSeed = (now - worker.since) / .seconds(1) / Double(lines.count)
    worker.secondsPerSeed = worker.secondsPerSeed.map { 0.7 * $0 + 0.3 * secondsPerSeed } ?? secondsPerSeed
    worker.since = now
    for line in lines {
      guard let job = worker.jobs.popFirst() else {
        throw WorkerError(description: "a worker process sent an unexpected response")
      }
      guard try take(job, .responded(line)) else { return false }
    }
    return true
  }

  // MARK: Termination

  /// Checks whether a worker terminated or timed out. If so, returns the job that it was running, if any, and the
  /// outcome. Returns nil if the worker is still running.
  private func ended(_ worker: inout Worker) -> (SweepJob?, Outcome)? {
    if ContinuousClock().now - worker.since > timeout, !worker.jobs.isEmpty {
      worker.process.end()
      return (worker.jobs.popFirst(), .hung)
    }
    guard worker.process.outputEnded else { return nil }
    // The output closes shortly before the process ends.
    var ending = worker.process.pollExitStatus()
    for _ in 0..<2_000 where ending == nil {
      usleep(1_000)
      ending = worker.process.pollExitStatus()
    }
    if ending == nil { worker.process.end() }
    let errorOutput = worker.process.errorOutput
    let reason =
      switch (ending?.status, ending?.signal) {
      case (let status?, _): "exited with status \(status)"
      case (nil, SIGKILL?): "killed by SIGKILL, possibly from the out-of-memory killer"
      case (nil, let number?): "terminated by signal \(number) (\(String(cString: strsignal(number))))"
      case (nil, nil): "closed its output but did not exit"
      }
    return (
      worker.jobs.popFirst(),
      Self.indicatesOutOfMemory(errorOutput) ? .outOfMemory : .crashed(reason: reason, errorOutput: errorOutput)
    )
  }

  /// Whether the error output contains a message of the Swift or C++ runtime about a failed allocation.
  private static func indicatesOutOfMemory(_ errorOutput: String) -> Bool {
    [
      "failed to allocate", "Could not allocate memory", "could not allocate memory", "std::bad_alloc",
      "out of memory",
    ]
    .contains { errorOutput.contains($0) }
  }
}
