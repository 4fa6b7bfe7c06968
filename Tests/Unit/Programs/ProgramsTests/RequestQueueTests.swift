import FaultlineMeshProgram
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Request queue")
struct RequestQueueTests {
  static func job(_ number: UInt64, at milliseconds: Int64 = 0) -> RequestQueue.Job {
    RequestQueue.Job(request: RequestID(number), source: NodeID(1), since: .zero + .milliseconds(milliseconds))
  }

  static func at(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(milliseconds) }

  @Test("Admitted requests get increasing work IDs, and no more are admitted than the capacity")
  func names() {
    var serving = RequestQueue(capacity: 3)
    let names = (1...3).map { serving.admit(Self.job($0)) }
    #expect(names == [WorkID(0), WorkID(1), WorkID(2)])
    #expect(serving.admit(Self.job(4)) == nil, "the queue already holds three requests")
    #expect(serving.finish(WorkID(0), at: Self.at(5), timeout: .seconds(1)) == Self.job(1))
    #expect(serving.admit(Self.job(5)) == WorkID(3))
    #expect(serving.jobs.map(\.request.rawValue) == [2, 3, 5])
  }

  @Test("Only the oldest work item can be finished")
  func unknownIDs() {
    var serving = RequestQueue(capacity: 3)
    #expect(serving.finish(WorkID(0), at: Self.at(1), timeout: .seconds(1)) == nil)
    _ = serving.admit(Self.job(1))
    _ = serving.admit(Self.job(2))
    #expect(serving.finish(WorkID(1), at: Self.at(1), timeout: .seconds(1)) == nil)
    _ = serving.finish(WorkID(0), at: Self.at(1), timeout: .seconds(1))
    #expect(serving.finish(WorkID(0), at: Self.at(1), timeout: .seconds(1)) == nil)
    #expect(serving.jobs.count == 1)
  }

  @Test("Throttling cuts the limit to an eighth, then halves it down to one; a release restores it")
  func throttle() {
    var serving = RequestQueue(capacity: 64)
    #expect(!serving.isThrottled)
    var limits: [Int] = []
    for _ in 0..<5 {
      serving.throttle()
      limits.append(serving.limit)
    }
    #expect(limits == [8, 4, 2, 1, 1] && serving.isThrottled)
    serving.release()
    #expect(serving.limit == 64 && !serving.isThrottled)
  }

  @Test("A throttled node finishes admitted requests, and admits no more until below its limit")
  func throttledAdmission() {
    var serving = RequestQueue(capacity: 16)
    for number: UInt64 in 1...3 { _ = serving.admit(Self.job(number)) }
    serving.throttle()
    #expect(serving.limit == 2 && serving.jobs.count == 3)
    #expect(serving.admit(Self.job(4)) == nil)
    _ = serving.finish(WorkID(0), at: Self.at(1), timeout: .seconds(1))
    #expect(serving.admit(Self.job(4)) == nil)
    _ = serving.finish(WorkID(1), at: Self.at(1), timeout: .seconds(1))
    #expect(serving.admit(Self.job(4)) == WorkID(3))
  }

  @Test("Throttling does not reduce a capacity of one")
  func smallest() {
    var serving = RequestQueue(capacity: 1)
    serving.throttle()
    #expect(serving.limit == 1 && serving.admit(Self.job(1)) == WorkID(0))
  }

  @Test("Statistics cover requests since the last reading, and late responses count as not served")
  func figures() {
    var serving = RequestQueue(capacity: 3)
    #expect(serving.takeStatistics().latency == nil && serving.takeStatistics().service == nil)
    for number: UInt64 in 1...5 { _ = serving.admit(Self.job(number)) }
    _ = serving.finish(WorkID(0), at: Self.at(10), timeout: .milliseconds(30))
    _ = serving.finish(WorkID(1), at: Self.at(20), timeout: .milliseconds(30))
    _ = serving.finish(WorkID(2), at: Self.at(30), timeout: .milliseconds(30))
    let figures = serving.takeStatistics()
    // Two in time, one late, two rejected.
    #expect(figures.latency == .milliseconds(20) && figures.service == 400_000)
    let nothing = serving.takeStatistics()
    #expect(nothing.latency == nil && nothing.service == nil)
    for number: UInt64 in 1...4 { _ = serving.admit(Self.job(number, at: 40)) }
    let refusals = serving.takeStatistics()
    #expect(refusals.latency == nil && refusals.service == 0)
  }
}
