import Foundation
import Synchronization

/// Performs jobs on threads of this process, for jobs or results that cannot be sent to another process.
package final class WorkerThreads<Job: Sendable, Output: Sendable>: Workers, @unchecked Sendable {
  /// Performs a job. The second argument returns false once the job is canceled.
  package typealias Work = @Sendable (Job, _ shouldContinue: @escaping @Sendable () -> Bool) throws -> Output

  private static var stackSize: Int { 8 << 20 }
  private static var maxWaitSeconds: Double { 0.02 }

  private let count: Int
  private let work: Work
  private let isStopped = Atomic(false)
  /// Guards all of the following properties.
  private let condition = NSCondition()
  private var queued: [(ticket: Int, job: Job)] = []
  private var finished: [(ticket: Int, result: Result<Output, any Error>)] = []
  private var unfinished = 0
  private var threads = 0

  /// Creates up to `count` threads, which are started on demand.
  package init(count: Int, _ work: @escaping Work) {
    precondition(count > 0, "jobs need a thread")
    self.count = count
    self.work = work
  }

  package func fill(from next: () throws -> (ticket: Int, job: Job)?) throws {
    // A second job for each thread keeps it busy while the strategy observes a result.
    while condition.withLock({ unfinished < 2 * count }), let job = try next() {
      condition.withLock {
        queued.append(job)
        unfinished += 1
        if threads < min(count, unfinished) { startThread() }
        condition.broadcast()
      }
    }
  }

  package func wait() -> [(ticket: Int, result: Result<Output, any Error>)] {
    condition.withLock {
      if finished.isEmpty { _ = condition.wait(until: Date(timeIntervalSinceNow: Self.maxWaitSeconds)) }
      defer { finished = [] }
      return finished
    }
  }

  package func stop() {
    condition.withLock {
      isStopped.store(true, ordering: .relaxed)
      condition.broadcast()
      while threads > 0 { condition.wait() }
    }
  }

  private func startThread() {
    threads += 1
    let thread = Thread { self.serve() }
    thread.stackSize = Self.stackSize
    thread.start()
  }

  private func serve() {
    let shouldContinue: @Sendable () -> Bool = { !self.isStopped.load(ordering: .relaxed) }
    condition.lock()
    defer { condition.unlock() }
    while shouldContinue() {
      guard !queued.isEmpty else {
        condition.wait()
        continue
      }
      let (ticket, job) = queued.removeFirst()
      condition.unlock()
      let result = Result { try work(job, shouldContinue) }
      condition.lock()
      finished.append((ticket, result))
      unfinished -= 1
      condition.broadcast()
    }
    threads -= 1
    condition.broadcast()
  }
}
