import FaultlineNode
import FaultlinePrimitives

/// The requests that a node is serving as the owner of their keys, in the order in which its host processes them, and
/// statistics about them.
package struct Serving: Sendable {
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
  /// The number of the first job's `WorkID`.
  private var first: UInt64 = 0
  /// How many requests the node accepts at the same time. This is less than `capacity` while the node is throttled.
  package private(set) var limit: Int
  private let capacity: Int

  /// Statistics since the last call of `takeFigures`: how many requests were served, how many of these too late, how
  /// many were refused, and the total time of those that were served.
  private(set) var served: UInt64 = 0
  private(set) var late: UInt64 = 0
  private(set) var refused: UInt64 = 0
  private(set) var time = Nanoseconds.zero

  package init(capacity: Int) {
    self.capacity = capacity
    limit = capacity
  }

  package var isThrottled: Bool { limit < capacity }

  /// Reduces the limit to an eighth of the capacity, and halves it with each further call.
  package mutating func throttle() { limit = max(1, isThrottled ? limit / 2 : capacity / 8) }

  package mutating func release() { limit = capacity }

  /// - Returns: the identifier of the job's work; nil if the node has too many requests already.
  package mutating func admit(_ job: Job) -> WorkID? {
    guard jobs.count < limit else {
      refused += 1
      return nil
    }
    jobs.append(job)
    return WorkID(first + UInt64(jobs.count) - 1)
  }

  /// - Parameter patience: the time after which the client no longer waits for the answer.
  package mutating func finish(_ work: WorkID, at now: Instant, timeout: Nanoseconds) -> Job? {
    guard work.rawValue == first, !jobs.isEmpty else { return nil }
    let job = jobs.removeFirst()
    first += 1
    served += 1
    time = time + (now - job.since)
    if now - job.since >= timeout { late += 1 }
    return job
  }

  /// A request has failed because of a dependency, before it was admitted or after its work.
  mutating func noteFailure(wasServed: Bool) {
    if wasServed { late += 1 } else { refused += 1 }
  }

  /// Returns the statistics since the last call: the mean time of a request, and the share of requests that were served
  /// in time, in millionths. Each is nil if there were no such requests.
  package mutating func takeFigures() -> (latency: Nanoseconds?, service: UInt64?) {
    defer { (served, late, refused, time) = (0, 0, 0, .zero) }
    let asked = served + refused
    return (
      served > 0 ? time / Int64(served) : nil, asked > 0 ? (served - min(late, served)) * 1_000_000 / asked : nil
    )
  }
}
