import FaultlineSystem
import Foundation

/// The number of worker processes, and their limits.
package struct WorkerLimits: Sendable {
  package var count: Int
  /// The wall-clock time that one job may take.
  package var timeout: Duration
  /// The maximum address space of a worker in bytes; nil for no limit.
  package var memory: UInt64?
  /// Whether a job is tried a second time if its worker terminates. Only a crash that the job causes repeats.
  package var retriesCrashes = false
  /// The maximum number of jobs that a worker receives in advance.
  package var maxQueuedJobs = 1_000
  /// Whether the standard error of the workers is passed on.
  package var showsErrors = false

  package init(count: Int, timeout: Duration = .seconds(3_600), memory: UInt64? = nil) {
    self.count = count
    self.timeout = timeout
    self.memory = memory
  }
}

/// A failure to start a worker process, or an unexpected response from one.
package struct WorkerError: Error, CustomStringConvertible {
  package let description: String
}

/// Performs jobs in copies of this executable. If a worker crashes or hangs, its current job gets the result
/// `WorkerJob.output(after:)`, and other workers take over the rest of its queue.
package final class WorkerProcesses<Job: WorkerJob>: Workers {
  private typealias Entry = (ticket: Int, job: Job)
  package typealias Finished = (ticket: Int, result: Result<Job.Output, any Error>)

  private final class Worker {
    let process: ChildProcess
    var queue: ArraySlice<Entry> = []
    var unsent = WorkerRequest<Job>()
    var knownSubjects: Set<Int> = []
    /// The estimated start time of the first queued job.
    var since = ContinuousClock.now
    /// The moving average of the time per job, in seconds.
    var secondsPerJob: Double?

    init(_ process: ChildProcess) { self.process = process }

    func queueLimit(_ limits: WorkerLimits) -> Int {
      secondsPerJob.map { min(max(Int(queuedSeconds / max($0, 1e-6)), 1), limits.maxQueuedJobs) } ?? 1
    }
  }

  /// The target amount of queued work per worker. It keeps the worker busy while results are stored.
  private static var queuedSeconds: Double { 0.25 }
  /// How long a canceled job may take to remove its unfinished files.
  private static var cancellationSeconds: Double { 1 }
  private static var maxIdleExits: Int { 10 }

  private let limits: WorkerLimits
  private let subject: (Int) -> String
  private var workers: [Worker] = []
  /// The jobs of lost workers.
  private var returned: [Entry] = []
  private var retried: Set<Int> = []
  private var idleExits = 0

  /// Creates a pool whose workers are started on demand. `subject` returns the text of the subject with a number.
  package init(_ limits: WorkerLimits, subject: @escaping (Int) -> String = { _ in "" }) {
    self.limits = limits
    self.subject = subject
    // Otherwise, writing to a terminated worker would kill this process.
    signal(SIGPIPE, SIG_IGN)
  }

  deinit {
    for worker in workers { worker.process.signal(SIGKILL) }
    for worker in workers { worker.process.end() }
  }

  /// Performs one job. Returns nil after Ctrl-C.
  package func perform(_ job: Job) throws -> Job.Output? {
    var result: Job.Output?
    try Executor().run([job], on: self) { output, _ in
      result = output
      return true
    }
    return result
  }

  // MARK: Requests

  package func fill(from next: () throws -> (ticket: Int, job: Job)?) throws {
    // Refilling only half-empty queues makes requests larger and fewer.
    var hungry = workers.filter { $0.queue.count <= $0.queueLimit(limits) / 2 }
    while true {
      hungry.removeAll { $0.queue.count >= $0.queueLimit(limits) }
      var worker = hungry.min { $0.queue.count < $1.queue.count }
      let canStart = workers.count < limits.count
      guard worker != nil || canStart, let entry = try returned.popLast() ?? next() else { break }
      if canStart, worker?.queue.isEmpty != true { worker = try start() }
      worker.map { assign(entry, to: $0) }
    }
    for worker in workers where !worker.unsent.jobs.isEmpty {
      worker.process.send(Array(try jsonLine(worker.unsent)))
      worker.unsent = WorkerRequest()
    }
  }

  private func assign(_ entry: Entry, to worker: Worker) {
    if worker.queue.isEmpty { worker.since = .now }
    worker.queue.append(entry)
    worker.unsent.jobs.append(entry.job)
    let number = entry.job.subject
    if worker.knownSubjects.insert(number).inserted { worker.unsent.subjects[number] = subject(number) }
  }

  private func start() throws -> Worker {
    let command = ["/proc/self/exe", "worker", Job.name] + (limits.memory.map { ["--memory", "\($0)"] } ?? [])
    do {
      // A backtrace takes seconds, and the same job reproduces the crash at any time. Each worker gets its own hash
      // seeds, which exposes results that depend on the order of a hash table.
      let environment = ["SWIFT_BACKTRACE": "enable=no", "SWIFT_DETERMINISTIC_HASHING": nil]
      let worker = Worker(
        try ChildProcess(command, errors: limits.showsErrors ? .copied : .kept, environment: environment))
      workers.append(worker)
      return worker
    } catch {
      throw WorkerError(description: "cannot start a worker process: \(error)")
    }
  }

  // MARK: Responses

  package func wait() throws -> [Finished] {
    // If responses arrive quickly, waking up for each one would take CPU time from the workers.
    let pause = Self.queuedSeconds / 10
    let isFast = workers.allSatisfy {
      $0.queue.count > 4 && Double($0.queue.count) * ($0.secondsPerJob ?? 0) > 2 * pause
    }
    if isFast { usleep(UInt32(pause * 1e6)) }
    var watched = workers.flatMap(\.process.watched)
    _ = poll(&watched, nfds_t(watched.count), isFast ? 0 : 50)
    var finished: [Finished] = []
    for worker in workers {
      finished += try responses(of: worker)
      guard let loss = loss(of: worker) else { continue }
      workers.removeAll { $0 === worker }
      finished += try reassignJobs(of: worker, after: loss)
    }
    return finished
  }

  private func responses(of worker: Worker) throws -> [Finished] {
    worker.process.flushInput()
    let lines = worker.process.readLines()
    guard !lines.isEmpty else { return [] }
    idleExits = 0
    let seconds = (ContinuousClock.now - worker.since) / .seconds(1) / Double(lines.count)
    worker.secondsPerJob = worker.secondsPerJob.map { 0.7 * $0 + 0.3 * seconds } ?? seconds
    worker.since = .now
    let decoder = JSONDecoder()
    return try lines.map { line in
      guard let entry = worker.queue.popFirst(), let output = try? decoder.decode(Job.Output.self, from: Data(line))
      else {
        let text = String(decoding: line.prefix(80), as: UTF8.self)
        throw WorkerError(description: "a worker process returned '\(text)'; expected a run result")
      }
      return (entry.ticket, .success(output))
    }
  }

  // MARK: Termination

  package func stop() {
    let cancellation: Cancellation = Interruption.isRequested ? .interrupt : .cancel
    for worker in workers where !worker.queue.isEmpty { worker.process.send(Array("\(cancellation)\n".utf8)) }
    let deadline = ContinuousClock.now + .seconds(Self.cancellationSeconds)
    while ContinuousClock.now < deadline {
      var watched = workers.filter { !$0.queue.isEmpty && !$0.process.outputEnded }.flatMap(\.process.watched)
      guard !watched.isEmpty else { break }
      _ = poll(&watched, nfds_t(watched.count), 50)
      for worker in workers {
        worker.process.flushInput()
        worker.queue = worker.queue.dropFirst(worker.process.readLines().count)
      }
    }
    for worker in workers where !worker.queue.isEmpty { worker.process.end() }
    workers.removeAll { !$0.queue.isEmpty }
    returned = []
    retried = []
  }

  private func reassignJobs(of worker: Worker, after loss: WorkerLoss) throws -> [Finished] {
    guard let current = worker.queue.first else {
      idleExits += 1
      if idleExits < Self.maxIdleExits { return [] }
      throw WorkerError(description: "worker processes keep exiting before they receive a job")
    }
    returned += worker.queue.dropFirst().reversed()
    guard case .crashed = loss, limits.retriesCrashes, retried.insert(current.ticket).inserted else {
      return [(current.ticket, .success(current.job.output(after: loss)))]
    }
    returned.append(current)
    return []
  }

  /// Returns how the worker has ended, or nil if it is still running. Kills a worker that has timed out.
  private func loss(of worker: Worker) -> WorkerLoss? {
    if ContinuousClock.now - worker.since > limits.timeout, !worker.queue.isEmpty {
      worker.process.end()
      return .hung(after: limits.timeout)
    }
    guard worker.process.outputEnded else { return nil }
    // The output closes shortly before the process ends.
    let exit = worker.process.wait(within: 2)
    let errors = worker.process.errorOutput
    let allocationErrors = ["failed to allocate", "ould not allocate memory", "std::bad_alloc", "out of memory"]
    if allocationErrors.contains(where: errors.contains) { return .outOfMemory(limit: limits.memory) }
    let lines = errors.split(whereSeparator: \.isNewline).map { $0.trimmingCharacters(in: .whitespaces) }
    let cause = lines.first { $0.contains("atal error") } ?? lines.first { $0.contains("error") } ?? lines.first
    return .crashed(status: exit.status, signal: exit.signal, cause: cause.map { String($0.prefix(300)) })
  }
}
