/// One of several equal parts of a campaign. For example, `3/16` is the third of 16 shards.
package struct Shard: Hashable, Codable, Sendable {
  package static let whole = Shard(number: 1, count: 1)!
  package static let limit = 100_000

  /// The 1-based shard number.
  package let number: Int
  package let count: Int

  package init?(number: Int, count: Int) {
    guard (1...Self.limit).contains(count), (1...count).contains(number) else { return nil }
    self.number = number
    self.count = count
  }

  /// Whether the run with this 1-based number belongs to the shard. Runs are assigned round-robin.
  package func has(_ run: Int) -> Bool { run % count == number % count }

  /// Returns how many of the first `runs` runs belong to the shard.
  package func share(of runs: Int) -> Int { runs / count + (number <= runs % count ? 1 : 0) }
}
