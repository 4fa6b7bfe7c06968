import FaultlinePrimitives

extension RaftSettings {
  /// The servers' stored state at the start of a run, used to reproduce the setup of published experiments.
  package struct Begin: Hashable, Sendable {
    package enum Logs: Hashable, Sendable {
      /// Every server starts with the given number of log entries.
      case same(Int)
      /// Each server has its own log length, listed in server order.
      case each([Int])
      /// The servers have 1, 2, 3, … entries. Each seed assigns these lengths to servers at random.
      case shuffled
    }

    /// The initial term of every server. All initial log entries also have this term.
    package var term: UInt64 = 0
    package var logs = Logs.same(0)
    /// The server that campaigns when it starts, as if a leader had transferred leadership to it.
    package var leader: NodeID?

    /// The maximum number of entries that one server may begin with.
    package static let maxEntries = 1_000_000
    /// The maximum number of initial entries across all servers, which limits memory use.
    package static let maxTotalEntries = 10_000_000

    private static let purpose = Purpose(162, "first-logs")

    package init() {}

    /// Returns the number of entries that each server begins with.
    package func lengths(servers: Int, seed: UInt64) -> [Int] {
      switch logs {
      case .same(let count): return Array(repeating: count, count: servers)
      case .each(let counts): return counts
      case .shuffled:
        let choices = Choices(seed: seed)
        var lengths = Array(1...servers)
        for index in lengths.indices.dropFirst() {
          let other = choices.choose(Self.purpose, Entities(UInt64(index)), 0, below: UInt64(index) + 1)
          lengths.swapAt(index, Int(other))
        }
        return lengths
      }
    }
  }
}
