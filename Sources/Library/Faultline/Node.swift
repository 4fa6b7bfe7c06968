/// A node of your protocol: a value that handles one event at a time.
///
/// A node interacts with its environment only through its `Context`, and has no threads, clock or randomness of its
/// own. Runs are therefore deterministic for a given seed, and can be reproduced, forked and shrunk.
///
/// ```swift
/// /// Keeps the highest value that anyone has reported.
/// struct Gauge: Node {
///   enum Message: Codable { case highest(Int) }
///   var highest = 0
///
///   mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>) {
///     guard case .highest(let value) = message, value > highest else { return }
///     highest = value
///     context.broadcast(message)
///   }
/// }
/// ```
public protocol Node: Sendable {
  /// The type of messages between nodes and from clients, typically an enum with one case per kind.
  associatedtype Message: Codable & Sendable
  /// The type of the values that the node stores on disk.
  associatedtype Stored: Codable & Sendable = Never

  /// Called when the process starts, at the beginning of the run and after each crash. Only what the node has stored
  /// survives a crash; it is in `context.saved` and `context.log`.
  mutating func start(_ context: inout Context<Self>)
  /// Called for each message from another node or a client. To reply to a client, send to `peer`.
  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>)
  /// Called when a timer that the node has set fires.
  mutating func timerFired(_ timer: String, _ context: inout Context<Self>)

  /// The roles that nodes can have, such as `["leader"]`. Faults can select nodes by role. At most 32 roles are
  /// supported.
  static var roles: [String] { get }
  /// The roles that this node has now.
  var roles: Set<String> { get }
  /// A number that increases with each leader, such as Raft's term. If two nodes have the role `leader`, the one
  /// with the higher epoch is selected.
  var epoch: UInt64 { get }
  /// The case names of `Message`, at most 15. They let faults and statistics distinguish message kinds.
  static var messageKinds: [String] { get }
  /// The node state shown in the HTML report and by `replay`, in display order. Defaults to the stored properties.
  var shownState: [(name: String, value: String)] { get }
  /// The client that sends `workload` operations to the nodes; nil if workloads are not supported.
  static var client: Client<Message>? { get }
}

extension Node {
  public mutating func start(_ context: inout Context<Self>) {}
  public mutating func timerFired(_ timer: String, _ context: inout Context<Self>) {
    context.host.reportUsageError("the timer '\(timer)' fired, but the node does not implement `timerFired(_:_:)`")
  }
  public static var client: Client<Message>? { nil }
  public static var roles: [String] { [] }
  public var roles: Set<String> { [] }
  public var epoch: UInt64 { 0 }
  public static var messageKinds: [String] { [] }
  public var shownState: [(name: String, value: String)] {
    Mirror(reflecting: self).children.map { ($0.label ?? "state", "\($0.value)") }
  }
}

/// A sender or receiver of messages: a node, or a client that waits for the reply to one request.
public struct Peer: Hashable, Codable, Sendable, CustomStringConvertible {
  /// The zero-based node index or, for a client, the request number.
  public let number: Int
  /// Whether the peer is a client rather than a node.
  public let isClient: Bool

  /// The node with this zero-based index.
  public static func node(_ number: Int) -> Peer { Peer(number: number, isClient: false) }

  init(number: Int, isClient: Bool) {
    self.number = number
    self.isClient = isClient
  }

  /// The display name: `n1` for node 0, or `request 7` for a client.
  public var description: String { isClient ? "request \(number)" : "n\(number + 1)" }
}
