import FaultlineExecutor
import FaultlineStrategies
import Testing

@Suite("Jobs of a sweep")
struct SweepJobsTests {
  private static let points: [SweepJobs.Point] = [
    .init(seeds: 1...10, finished: []), .init(seeds: 5...7, finished: []), .init(seeds: 1...10, finished: []),
  ]

  @Test("Jobs take the first seed of every point, then the second, and so on")
  func order() {
    let jobs = Array(SweepJobs(Self.points))
    #expect(jobs.count == 23)
    #expect(
      Array(jobs.prefix(6)) == [
        SeedJob(point: 0, seed: 1), SeedJob(point: 1, seed: 5), SeedJob(point: 2, seed: 1),
        SeedJob(point: 0, seed: 2), SeedJob(point: 1, seed: 6), SeedJob(point: 2, seed: 2),
      ])
    #expect(jobs.last == SeedJob(point: 2, seed: 10))
  }

  @Test("Shards are disjoint, nearly equal in size, and together cover all jobs", arguments: [1, 2, 3, 7, 23, 40])
  func shards(count: Int) throws {
    var seen: Set<SeedJob> = []
    for number in 1...count {
      let jobs = Array(SweepJobs(Self.points, shard: try #require(Shard(number: number, count: count))))
      #expect(jobs.count == 23 / count + (number <= 23 % count ? 1 : 0))
      for job in jobs { #expect(seen.insert(job).inserted) }
    }
    #expect(seen == Set(SweepJobs(Self.points)))
  }

  @Test("Finished jobs are skipped, and the other jobs stay in their shard")
  func finished() throws {
    let shard = try #require(Shard(number: 2, count: 3))
    let whole = Array(SweepJobs(Self.points, shard: shard))
    let resumed = SweepJobs(
      Self.points.map { .init(seeds: $0.seeds, finished: [2, 6]) }, shard: shard)
    #expect(Array(resumed) == whole.filter { $0.seed != 2 && $0.seed != 6 })
  }

  @Test("A shard number below 1 or above the shard count is rejected")
  func bounds() {
    #expect(
      Shard(number: 0, count: 3) == nil && Shard(number: 4, count: 3) == nil && Shard(number: 1, count: 0) == nil)
    #expect(Shard(number: 1, count: 1) == .whole)
    #expect(Array(SweepJobs([])).isEmpty)
  }

  @Test("A sweep can include the greatest possible seed")
  func greatest() {
    let last = UInt64(Int64.max)
    let jobs = SweepJobs([.init(seeds: last - 1...last, finished: [])])
    #expect(jobs.map(\.seed) == [last - 1, last])
  }
}
