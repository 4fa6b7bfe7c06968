/// A fault to inject into a cluster. Common faults have factory methods. Any other fault can be written in scenario
/// syntax, such as `"slow: {nodes: n2, each: 1ms..3ms}"`; see `docs/reference/scenarios.md`.
public struct Fault: ExpressibleByStringLiteral, Sendable, CustomStringConvertible {
  /// The fault in scenario syntax.
  public let description: String
  /// Whether the fault is instantaneous, like a restart.
  let isInstant: Bool

  public init(stringLiteral text: String) { self.init(text) }
  /// Creates a fault from scenario syntax, such as `slow: {nodes: n2, each: 1ms..3ms}`.
  public init(_ text: String) {
    description = text
    isInstant = ["restart", "damage", "reconfigure"].contains { text.hasPrefix("\($0):") }
  }

  /// Crashes the nodes and restarts them when the fault ends. Data that was not durable is lost.
  public static func crash(_ nodes: NodeSelector = .random) -> Fault { Fault("crash: \(nodes)") }
  /// Crashes the nodes and restarts them immediately.
  public static func restart(_ nodes: NodeSelector = .random) -> Fault { Fault("restart: \(nodes)") }
  /// Pauses the nodes until the fault ends.
  public static func pause(_ nodes: NodeSelector = .random) -> Fault { Fault("pause: \(nodes)") }
  /// Cuts links between nodes.
  public static func partition(_ shape: Partition) -> Fault { Fault("partition: \(shape.text)") }
  /// Cuts power to the nodes simultaneously. All data that is not durable is lost.
  public static func powerLoss(_ nodes: NodeSelector = .all) -> Fault { Fault("power: \(nodes)") }
  /// Restarts the nodes with empty disks.
  public static func wipe(_ nodes: NodeSelector = .random) -> Fault { Fault("wipe: \(nodes)") }
  /// Makes the nodes' clocks run fast by a fraction, such as `0.1` for 10 %. A negative value makes them run slow.
  public static func clockDrift(_ nodes: NodeSelector = .random, by share: Double) -> Fault {
    Fault("clock: {nodes: \(nodes), \(share < 0 ? "slow" : "fast"): \(abs(share).percent)}")
  }
  /// Freezes the nodes' clocks, so that no timer fires.
  public static func frozenClock(_ nodes: NodeSelector = .random) -> Fault {
    Fault("clock: {nodes: \(nodes), freeze: true}")
  }
  /// Drops messages with the given probability, from 0 to 1. Connections stay open.
  public static func loss(_ share: Double, from: NodeSelector = .all, to: NodeSelector = .all) -> Fault {
    Fault("link: {from: \(from), to: \(to), drop: \(share.percent)}")
  }

  /// The shape of a network partition.
  public struct Partition: Sendable {
    let text: String

    /// Splits the nodes into two random halves.
    public static var halves: Partition { Partition(text: "halves") }
    /// Splits the nodes into two random halves, with one bridge node that both halves can reach.
    public static var bridge: Partition { Partition(text: "bridge") }
    /// Arranges the nodes in a random ring, in which each node can reach only its two neighbors.
    public static var ring: Partition { Partition(text: "ring") }
    /// Partitions the given nodes from all others.
    public static func isolate(_ nodes: NodeSelector) -> Partition { Partition(text: "{isolate: \(nodes)}") }
    /// Blocks messages in one direction, from `from` to `to`.
    public static func oneWay(from: NodeSelector, to: NodeSelector) -> Partition {
      Partition(text: "{from: \(from), to: \(to)}")
    }
  }
}

/// Selects nodes when a fault begins.
public struct NodeSelector: ExpressibleByStringLiteral, Sendable, CustomStringConvertible {
  /// The selector in scenario syntax.
  public let description: String

  public init(stringLiteral text: String) { description = text }
  private init(_ text: String) { description = text }

  /// Selects one live node at random.
  public static var random: NodeSelector { NodeSelector("random") }
  /// All nodes.
  public static var all: NodeSelector { NodeSelector("all") }
  /// A random majority of the nodes.
  public static var majority: NodeSelector { NodeSelector("majority") }
  /// Selects a random minority of the nodes.
  public static var minority: NodeSelector { NodeSelector("minority") }
  /// Selects every node that is not on the opposite side of a partition or link fault.
  public static var others: NodeSelector { NodeSelector("others") }
  /// Selects the node that has the given role when the fault begins. If several nodes have the role, selects the
  /// one with the highest epoch.
  public static func role(_ name: String) -> NodeSelector { NodeSelector(name) }
  /// The node with this zero-based index.
  public static func node(_ number: Int) -> NodeSelector { NodeSelector("n\(number + 1)") }
}

extension Double {
  /// This fraction as a percentage in scenario syntax, rounded to one part per million.
  fileprivate var percent: String {
    let parts = Int((self * 1_000_000).rounded())
    let decimals = String(parts % 10_000 + 10_000).dropFirst()
    return "\(parts / 10_000).\(decimals)%"
  }
}
