import FaultlineHistories
import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives

extension Function {
  /// Gives a node a message, an integer, which it passes on to all others.
  public static let broadcast = Function("add", of: "broadcast")
  /// Returns the messages that a node has, as a list.
  public static let readMessages = Function("read", of: "broadcast")
}

/// A growing set whose nodes are told their neighbors.
package struct Broadcast: Workload {
  package var topology = BroadcastTopology.grid
  private let set = GrowingSet(add: .broadcast, read: .readMessages)

  package var name: String { "broadcast" }
  package var keys: [Key<Self>] {
    [Key("topology", \.topology, .word, "For the workload `broadcast`: which neighbors each node is given.")]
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

/// The neighbors that the nodes of a broadcast are told to use. The names and shapes are those of Maelstrom's option
/// `--topology`.
package enum BroadcastTopology: String, CaseIterable, Sendable {
  /// The smallest square that has room for all nodes, filled row by row.
  case grid
  case line
  /// Every node is a neighbor of every other.
  case total
  /// Trees in which each node has up to two, three or four children. `tree` is `tree2`.
  case tree, tree2, tree3, tree4

  /// The numbers of a node's neighbors, from 0 and in ascending order.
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
