import FaultlineEngine
import FaultlinePrimitives
import FaultlineRaftKVProgram
import FaultlineScenarios
import Foundation

/// The probability of a split vote in closed form, from chapter 9 of Ongaro's dissertation. The formula assumes that
/// `up` of `servers` are running, that all their timers start together, and that every message takes the same time.
///
/// A vote is split if so many servers become candidates before they hear from the first one that no candidate can reach
/// a majority. This happens if the first and the c-th of `up` uniformly distributed timeouts differ by no more than the
/// latency, with c = up − ⌊servers / 2⌋ + 1.
package struct SplitVoteTheory: Hashable, Sendable {
  package let servers: Int
  package let up: Int
  /// The one-way latency, as a fraction of the width of the election timeout range.
  package let latency: Double

  /// Creates the model for a cluster of `servers` servers, of which `up` are running.
  ///
  /// - Precondition: a majority of the servers is up, and the latency is from 0 to 1.
  package init(servers: Int, up: Int, latency: Double) {
    precondition(up > servers / 2 && up <= servers && (0...1).contains(latency))
    self.servers = servers
    self.up = up
    self.latency = latency
  }

  /// Creates the model from a scenario. Returns nil if the scenario does not meet the formula's assumptions.
  package init?(_ scenario: Scenario) {
    guard let raft = scenario.cluster.raft, Self.meetsAssumptions(raft), Self.meetsAssumptions(scenario),
      case .constant(let latency) = scenario.network.base.latency
    else { return nil }
    var down: Set<NodeID> = []
    for fault in scenario.faults {
      guard case .once(.zero, let until, let action) = fault.schedule, until >= scenario.healAt,
        case .hosts(let hosts)? = (action.fault as? Crash)?.hosts
      else {
        return nil
      }
      down.formUnion(hosts)
    }
    let servers = scenario.cluster.nodes.count
    let timing = raft.rules.timing
    let share = Double(latency.count) / Double((timing.maxElectionTimeout - timing.minElectionTimeout).count)
    // The other servers must hear from a new leader before their next election timeout.
    guard servers - down.count > servers / 2, share <= 1, latency * 3 < timing.minElectionTimeout else {
      return nil
    }
    self.init(servers: servers, up: servers - down.count, latency: share)
  }

  /// Whether the Raft settings meet the assumptions of the split vote formula. In particular, the servers must
  /// start without stored state, and the election must be measured from the start of the run until the first leader
  /// is elected.
  private static func meetsAssumptions(_ raft: RaftSettings) -> Bool {
    guard case .uniform = raft.rules.timing.electionTimeout, raft.nodeOverrides.isEmpty else { return false }
    return raft.begin == .init() && raft.voters == nil && !raft.randomizes && !raft.rules.preVote
      && !raft.rules.backsOff
      && raft.rules.timing.candidate == nil && raft.election.from == .loss && raft.election.until == .elected
  }

  /// Whether the scenario has an ideal network, ideal disks and exact clocks, as the formula assumes.
  private static func meetsAssumptions(_ scenario: Scenario) -> Bool {
    let link = scenario.network.base
    let isReliable = link.loss.isZero && link.drop.isZero && link.corruption.isZero && link.duplication.isZero
    let disk = scenario.disks.base
    let never = Distribution.constant(.zero)
    return isReliable && link.reordering.isZero && link.bandwidth == nil && scenario.network.exceptions.isEmpty
      && disk.write == never && disk.sync == never && disk.failure.isZero && scenario.disks.exceptions.isEmpty
      && scenario.clocks == .init(base: .exact) && scenario.choices.isEmpty && scenario.schedule == .earliest
  }

  /// The probability of a split vote: Σ C(up, k) lᵏ (1 − l)^(up − k), where l is `latency` and k ranges from `up -
  /// servers / 2` to `up`.
  package var probability: Double {
    let least = up - servers / 2
    var sum = 0.0
    for k in least...up {
      let ways = lgamma(Double(up + 1)) - lgamma(Double(k + 1)) - lgamma(Double(up - k + 1))
      sum += exp(ways) * pow(latency, Double(k)) * pow(1 - latency, Double(up - k))
    }
    return sum
  }

  /// The expected number of terms until a leader is elected, if all timers start together in every term.
  package var terms: Double { 1 / (1 - probability) }
}
