import FaultlineExecutor

/// A unit of work in a sweep: one seed to run with one parameter combination.
package struct SeedJob: Hashable, Codable, Sendable {
  /// The index of the point, counted over all scenarios of the sweep.
  package let point: Int
  package let seed: UInt64

  package init(point: Int, seed: UInt64) {
    self.point = point
    self.seed = seed
  }
}

/// The jobs of a sweep, in order. Each seed runs at every point before the next seed starts, so a sweep that is stopped
/// early has covered the same seeds at all points. The jobs are distributed round-robin over the shards.
package struct SweepJobs: Sequence, IteratorProtocol, Sendable {
  package struct Point: Sendable {
    package let seeds: ClosedRange<UInt64>
    /// The seeds that already have a result.
    package let finished: Set<Int64>

    package init(seeds: ClosedRange<UInt64>, finished: Set<Int64>) {
      self.seeds = seeds
      self.finished = finished
    }
  }

  private let points: [Point]
  private let shard: Shard
  private let length: UInt64
  private var offset: UInt64 = 0
  private var point = 0
  /// The number of jobs enumerated so far, across all shards.
  private var number = 0

  package init(_ points: [Point], shard: Shard = .whole) {
    self.points = points
    self.shard = shard
    length = points.map { $0.seeds.upperBound - $0.seeds.lowerBound + 1 }.max() ?? 0
  }

  package mutating func next() -> SeedJob? {
    while offset < length {
      if point == points.count {
        point = 0
        offset += 1
        continue
      }
      let index = point
      point += 1
      let seeds = points[index].seeds
      guard offset <= seeds.upperBound - seeds.lowerBound else { continue }
      number += 1
      let seed = seeds.lowerBound + offset
      let isFinished = points[index].finished.contains(Int64(seed))
      if shard.has(number), !isFinished { return SeedJob(point: index, seed: seed) }
    }
    return nil
  }
}
