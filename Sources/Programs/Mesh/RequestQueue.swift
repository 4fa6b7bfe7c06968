import FaultlineNode
import FaultlinePrimitives

/// A node's FIFO queue of requests for the keys that it owns. The queue also performs admission control and
/// collects statistics.
package struct RequestQueue: Sendable {
  package struct Job: Hashable, Sendable {
    package let request: RequestID
    /// The node that sent the request; this node if it received the request from a client.
    package let source: NodeID
    package let since: Instant

    package init(request: RequestID, source: NodeID, since: Instant) {
      self.request = request
      self.source = source
      self.since = since
    }
  }

  package private(set) var jobs: ContiguousArray<Job> = []
  /// The raw `WorkID` of the job at the head of the queue.
  private var first: UInt64 = 0
  /// The admission limit: the maximum number of concurrent requests. Less than `capacity` while the node is
  /// throttled.
  package private(set) var limit: Int
  private let capacity: Int

  /// The numbers of served, late and rejected requests, and the total latency of the served requests, since the
  /// last call to `takeStatistics`.
  private(set) var served: UInt64 = 0
  private(set) var late: UInt64 = 0
  private(set) var rejected: UInt64 = 0
  private(set) var time = Nanoseconds.zero

  package init(capacity: Int) {
    self.capacity = capacity
    limit = capacity
  }

  package var isThrottled: Bool { limit < capacity }

  /// Reduces the admission limit to an eighth of the capacity. Each further call halves the limit.
  package mutating func throttle() { limit = max(1, isThrottled ? limit / 2 : capacity / 8) }

  package mutating func release() { limit = capacity }

  /// Enqueues a job. Returns its work ID, or nil if the job is rejected because the queue is full.
  package mutating func admit(_ job: Job) -> WorkID? {
    guard jobs.count < limit else {
      rejected += 1
      return nil
    }
    jobs.append(job)
    return WorkID(first + UInt64(jobs.count) - 1)
  }

  /// Dequeues the job whose work completed. Returns nil if `work` does not belong to the first job.
  ///
  /// - Parameter timeout: the client timeout. A job that took at least this long counts as late.
  package mutating func finish(_ work: WorkID, at now: Instant, timeout: Nanoseconds) -> Job? {
    guard work.rawValue == first, !jobs.isEmpty else { return nil }
    let job = jobs.removeFirst()
    first += 1
    served += 1
    time = time + (now - job.since)
    if now - job.since >= timeout { late += 1 }
    return job
  }

  /// Counts a request that failed because of a dependency, either before admission or after its work completed.
  mutating func noteFailure(wasServed: Bool) {
    if wasServed { late += 1 } else { rejected += 1 }
  }

  /// Returns the request statistics and resets them. `latency` is the mean request latency, and `service` is the
  /// fraction of requests served in time, in ppm. Each is nil if there were no requests to compute it from.
  package mutating func takeStatistics() -> (latency: Nanoseconds?, service: UInt64?) {
    defer {
      served = 0
      late = 0
      rejected = 0
      time = .zero
    }
    let total = served + rejected
    return (
      served > 0 ? time / Int64(served) : nil, total > 0 ? (served - min(late, served)) * 1_000_000 / total : nil
    )
  }
}
