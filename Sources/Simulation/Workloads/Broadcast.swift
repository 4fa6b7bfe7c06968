import FaultlineConfiguration
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives

extension Function {
  /// Sends an integer message to a node, which must propagate it to all other nodes.
  public static let broadcast = Function("add", of: "broadcast")
  /// Returns the list of messages that a node has received.
  public static let readMessages = Function("read", of: "broadcast")
}

/// A grow-only set workload in which each node is assigned a list of neighbors.
package struct Broadcast: Workload {
  package var topology = BroadcastTopology.grid
  private let set = GrowingSet(add: .broadcast, read: .readMessages)

  package var name: String { "broadcast" }
  package var keys: [Key<Self>] {
    [Key("topology", \.topology, .word, "The neighbor topology of the nodes in the `broadcast` workload.")]
  }
  package var functions: [Function] { self.set.functions }
  package var otherFunctions: [Function] { self.set.otherFunctions }
  package func finalReads(after operations: UInt64) -> [Operation] { self.set.finalReads }

  package func operation(number: UInt64, choices: Choices) -> Operation {
    set.operation(number: number, choices: choices)
  }

  package func missingData(in history: History) -> Anomaly? { self.set.missingData(in: history) }
  package func check(_ history: History) -> WorkloadVerdict { set.check(history) }
}

/// The neighbor topology of the broadcast workload. Names and shapes match Maelstrom's `--topology` option.
package enum BroadcastTopology: String, CaseIterable, Sendable {
  /// The smallest square grid that fits all nodes, filled row by row.
  case grid
  case line
  /// Every node is a neighbor of every other.
  case total
  /// Trees in which each node has up to two, three or four children. `tree` is `tree2`.
  case tree, tree2, tree3, tree4

  /// Returns the zero-based indices of a node's neighbors, in ascending order.
  package func neighbors(of node: Int, among count: Int) -> [Int] {
    func tree(_ width: Int) -> [Int] {
      let children = (1...width).map { node * width + $0 }
      return node == 0 ? children : [(node - 1) / width] + children
    }
    let candidates: [Int]
    switch self {
    case .grid:
      let side = (1...count).first { $0 * $0 >= count } ?? count
      let row = [node - 1, node + 1].filter { $0 >= 0 && $0 / side == node / side }
      candidates = [node - side] + row + [node + side]
    case .line: candidates = [node - 1, node + 1]
    case .total: candidates = Array(0..<count)
    case .tree, .tree2: candidates = tree(2)
    case .tree3: candidates = tree(3)
    case .tree4: candidates = tree(4)
    }
    return candidates.filter { (0..<count).contains($0) && $0 != node }
  }
}
