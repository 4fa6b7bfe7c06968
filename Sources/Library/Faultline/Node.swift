/// A node of your protocol: a value that handles one event at a time.
///
/// A node talks to the world only through its `Context`. It has no threads, no clock and no randomness of its own.
/// Therefore a run with the same seed always takes the same course, and can be repeated, forked and shrunk.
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
  /// What nodes send to each other, and what clients send to nodes. An enumeration with a case for each kind is usual.
  associatedtype Message: Codable & Sendable
  /// What the node stores on its disk.
  associatedtype Stored: Codable & Sendable = Never

  /// Called when the process starts, at the beginning of the run and after each crash. Only what the node has stored
  /// survives a crash; it is in `context.saved` and `context.log`.
  mutating func start(_ context: inout Context<Self>)
  /// Called for each message from another node or from a client. Send the reply to a client to `peer`.
  mutating func receive(_ message: Message, from peer: Peer, _ context: inout Context<Self>)
  /// Called when a timer that the node has set fires.
  mutating func timerFired(_ timer: String, _ context: inout Context<Self>)

  /// The roles that nodes can have, such as `["leader"]`. Faults select nodes by them. At most 32.
  static var roles: [String] { get }
  /// The roles that this node has now.
  var roles: Set<String> { get }
  /// A number that grows with each leader, such as Raft's term. If two nodes have the role `leader`, the one with the
  /// higher epoch counts.
  var epoch: UInt64 { get }
  /// The names of the cases of `Message`, at most 14. With them, faults and counts can tell kinds of messages apart.
  static var messageKinds: [String] { get }
  /// What the page of a run and `replay` show of this node, in this order. By default, these are its stored properties.
  var shownState: [(name: String, value: String)] { get }
  /// How the operations of a `workload` reach the nodes; nil if they cannot.
  static var client: Client<Message>? { get }
}

extension Node {
  public mutating func start(_ context: inout Context<Self>) {}
  public mutating func timerFired(_ timer: String, _ context: inout Context<Self>) {
    context.host.blame("its timer '\(timer)' fired, and it has no method `timerFired(_:_:)` with these labels")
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
  /// The number of the node, from 0. For a client, the number of its request.
  public let number: Int
  /// Whether it is a client, and not a node.
  public let isClient: Bool

  /// The node with this number, from 0.
  public static func node(_ number: Int) -> Peer { Peer(number: number, isClient: false) }

  init(number: Int, isClient: Bool) {
    self.number = number
    self.isClient = isClient
  }

  /// `n1` for node 0; `request 7` for a client.
  public var description: String { isClient ? "request \(number)" : "n\(number + 1)" }
}
