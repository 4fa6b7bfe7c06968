import FaultlinePrimitives

/// An expectation about the named values that real servers report, such as their term or commit index.
package struct NodeInvariant: Hashable, Sendable {
  package enum Kind: String, Sendable {
    /// The invariants of a consensus protocol with terms and a log, such as Raft.
    case consensus
    /// All nodes report the same `value` for the same `keys`.
    case agree
    /// A node's `value` never decreases.
    case monotonic
    /// After the faults have healed, every node reaches the `value` of the most advanced node.
    case converges
  }

  package var kind: Kind
  package var value = ""
  package var keys: [String] = []
  /// Whether a monotonic value must not decrease across restarts either.
  package var isDurable = false
  /// The values of `consensus` that must not decrease across restarts.
  package var durableValues: [String] = []
  /// How long to wait for lagging nodes after the final reads; nil for the limit of the settle phase.
  package var within: Nanoseconds?
  /// The values that must not keep changing on a node while its `value` makes no progress.
  package var work: [String] = []

  package init(_ kind: Kind) { self.kind = kind }
}

extension Scenario {
  package var nodeInvariants: [NodeInvariant] {
    expectations.compactMap { if case .invariant(let invariant) = $0 { invariant } else { nil } }
  }

  /// Whether faults can select the leader. Servers that are checked for consensus report their roles.
  package var findsLeader: Bool {
    cluster.program.settings.findsLeader || nodeInvariants.contains { $0.kind == .consensus }
  }
}
