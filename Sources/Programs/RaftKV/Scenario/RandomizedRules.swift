import FaultlinePrimitives
import FaultlineRaft
import FaultlineScenarios
import FaultlineWorkloads

/// Randomizes the Raft settings for each seed. Small random limits exercise code that only runs when a limit is
/// reached.
extension RaftSettings {
  private static let purpose = Purpose(160, "randomised-rules")

  /// Returns the Raft rules for a run, drawn at random from `seed` if randomization is enabled.
  ///
  /// - Parameter keepsLeaders: whether `checkQuorum` and `leaderStickiness` stay unchanged because the scenario needs
  ///   them.
  package func rules(seed: UInt64, keepsLeaders: Bool = true) -> Rules {
    guard randomizes else { return rules }
    var draw = Sampler(choices: Choices(seed: seed))
    var drawn = rules
    let low = rules.timing.minElectionTimeout
    let high = rules.timing.maxElectionTimeout
    // Timeouts vary around the configured values. The heartbeat interval stays below the election timeout.
    let shortest = draw.length(low, low * 2)
    let longest = shortest + draw.length((high - low) / 2 + Nanoseconds(1), (high - low) * 2 + Nanoseconds(2))
    let heartbeat = draw.length(
      rules.timing.heartbeat / 2 + Nanoseconds(1), rules.timing.heartbeat + Nanoseconds(2))
    if case .uniform = rules.timing.electionTimeout {
      let timing = try? Timing(
        election: .uniform(shortest, longest), candidate: rules.timing.candidate,
        heartbeat: min(heartbeat, shortest - Nanoseconds(1)))
      drawn.timing = timing ?? rules.timing
    }
    drawn.limits = Limits(
      entriesPerMessage: draw.size(upTo: 256), bytesPerMessage: draw.size(upTo: 1 << 20),
      entriesInFlight: draw.size(upTo: 1_024), bytesInFlight: draw.size(upTo: 4 << 20),
      entriesUncommitted: draw.size(upTo: 10_000), bytesUncommitted: draw.size(upTo: 64 << 20),
      reads: draw.size(upTo: 10_000), segment: draw.size(upTo: 4_096))
    if randomizesSnapshots {
      // At least 64 bytes, so that a snapshot of a few kilobytes needs at most about a hundred chunks.
      drawn.limits.snapshotChunkBytes = 63 + draw.size(upTo: 1 << 16)
      drawn.limits.snapshotBytesInFlight = 63 + draw.size(upTo: 1 << 20)
      drawn.limits.trailing = draw.size(upTo: 1_000) - 1
    } else {
      drawn.limits.snapshotChunkBytes = rules.limits.snapshotChunkBytes
      drawn.limits.snapshotBytesInFlight = rules.limits.snapshotBytesInFlight
      drawn.limits.trailing = rules.limits.trailing
    }
    // Rules are only switched off at random, never on.
    var switches = Sampler(choices: Choices(seed: seed), from: 200)
    for rule in [\Rules.preVote, \.checkQuorum, \.leaderStickiness] {
      let isOff = switches.isOne(in: 4)
      if isOff, rule == \Rules.preVote || !keepsLeaders { drawn[keyPath: rule] = false }
    }
    return drawn
  }

  /// Returns the snapshot settings for a run with this seed. When settings are randomized, snapshots are enabled
  /// for nearly every seed.
  package func snapshots(seed: UInt64) -> SnapshotSettings? {
    guard randomizes, randomizesSnapshots else { return snapshots }
    var draw = Sampler(choices: Choices(seed: seed), from: 100)
    return SnapshotSettings(entries: draw.size(upTo: 1_000), level: draw.size(upTo: 2) - 1)
  }

  private struct Sampler {
    let choices: Choices
    private var number: UInt64 = 0

    /// Creates a sampler that draws from `choices`.
    ///
    /// - Parameter first: the offset for numbering the sampler's random choices, which start at `first + 1`.
    ///   Samplers with the same seed need different offsets to be independent.
    init(choices: Choices, from first: UInt64 = 0) {
      self.choices = choices
      number = first
    }

    /// Returns a uniformly random duration in `low..<high`.
    mutating func length(_ low: Nanoseconds, _ high: Nanoseconds) -> Nanoseconds {
      guard low < high else { return low }
      number += 1
      let offset = choices.choose(purpose, Entities(number), 0, below: UInt64((high - low).count))
      return low + Nanoseconds(Int64(offset))
    }

    mutating func isOne(in count: UInt64) -> Bool {
      number += 1
      return choices.choose(purpose, Entities(number), 0, below: count) == 0
    }

    /// Returns a random size from 1 to `limit`, distributed evenly over the powers of two. This favors small sizes,
    /// which affect behavior the most when used as limits.
    mutating func size(upTo limit: Int) -> Int {
      number += 1
      let bits = UInt64(Int.bitWidth - limit.leadingZeroBitCount)
      let exponent = choices.choose(purpose, Entities(number), 0, below: bits)
      let offset = choices.choose(purpose, Entities(number), 1, below: 1 << exponent)
      return min(limit, Int(1 << exponent + offset))
    }
  }
}

extension Scenario {
  /// Whether `checkQuorum` and `leaderStickiness` must stay enabled when the Raft rules are randomized. Three
  /// features need them:
  /// - Lease reads depend on them for correctness.
  /// - With membership changes, a server that is unaware of its removal would otherwise keep deposing leaders.
  /// - With `heal: core`, a leader that remains isolated would otherwise never step down.
  /// - A control loop needs a leader that steps down when it loses its majority.
  package var keepsLeaders: Bool {
    let leases = workload?.reads[Int(ReadMode.lease.rawValue)] ?? 0
    return leases > 0 || changesMembership || heals == .core || cluster.raft?.mix.healing != nil
  }
}
