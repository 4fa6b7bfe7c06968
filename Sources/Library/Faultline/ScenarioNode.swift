import FaultlineConfiguration
import FaultlineEngine
import FaultlineHosted
import FaultlinePrimitives
import FaultlineScenarioLanguage

/// A node that the command line can run like a built-in program, for example in scenario files and sweeps.
///
/// In a scenario, the program is named after the type, such as `lease-lock` for `LeaseLock`. Its section accepts
/// the keys in `settings` and, if the node defines requests, the request rate `requests`:
///
/// ```yaml
/// cluster:
///   nodes: 5
///   program: lease-lock
///   lease-lock: {margin: 200ms}
/// ```
public protocol ScenarioNode: Node {
  /// Creates a node with the default settings.
  init()
  /// The properties that scenarios can set.
  static var settings: [Setting<Self>] { get }
  /// The rules that every cluster of these nodes must satisfy.
  static var rules: [Rule<Self>] { get }
  /// Returns the request with a given zero-based number, or nil if there are no requests. Must be deterministic.
  static func request(_ number: Int) -> Message?
  /// Whether clients wait for replies to their requests.
  static var repliesToRequests: Bool { get }
}

extension ScenarioNode {
  public static var settings: [Setting<Self>] { [] }
  public static func request(_ number: Int) -> Message? { nil }
  public static var repliesToRequests: Bool { true }

  /// Registers this program for use in scenarios. Must be called before any scenario is parsed.
  ///
  /// - Returns: false if another program has this name.
  package static func addToPrograms() -> Bool { Catalog.add(NodeSettings<NodeHosting<Self>>.self) }
}

/// A property of a node that scenarios can set.
public struct Setting<N: Sendable>: Sendable {
  fileprivate let key: Key<N>
  /// Copies this setting's value from the node in the first argument to the node in the second.
  fileprivate let copy: @Sendable (N, inout N) -> Void

  private init<Value>(
    _ name: String, _ path: any WritableKeyPath<N, Value> & Sendable, as format: Format<Value>,
    _ explanation: String
  ) {
    key = Key(name, path, format, explanation)
    copy = { $1[keyPath: path] = $0[keyPath: path] }
  }

  /// Creates a setting whose value is a duration, such as `200ms`.
  ///
  /// - Parameter explanation: a sentence for documentation and editors.
  public init(_ name: String, _ path: any WritableKeyPath<N, Duration> & Sendable, _ explanation: String) {
    let format = Format<Nanoseconds>.duration
    self.init(
      name, path,
      as: Format(
        read: { field throws(ScenarioError) in .nanoseconds(try format.read(field).count) },
        write: { format.write(Nanoseconds($0)) }, schema: format.schema), explanation)
  }

  /// Creates a Boolean setting.
  ///
  /// - Parameter explanation: a sentence for documentation and editors.
  public init(_ name: String, _ path: any WritableKeyPath<N, Bool> & Sendable, _ explanation: String) {
    self.init(name, path, as: .flag, explanation)
  }

  /// Creates an integer setting.
  ///
  /// - Parameter range: the accepted values, which must be nonnegative.
  public init(
    _ name: String, _ path: any WritableKeyPath<N, Int> & Sendable, in range: ClosedRange<Int> = 0...1_000_000_000,
    _ explanation: String
  ) {
    self.init(name, path, as: .integer(range), explanation)
  }
}

/// The information needed to run user-defined nodes from scenario files.
protocol ScenarioHosting: Hosting {
  static var settings: [Setting<Guest>] { get }
  static var rules: [Rule<Guest>] { get }
  static var source: Member.Requests? { get }
  /// A node with the default settings.
  static func make(_ id: Int, of nodes: Int) -> Guest
}

extension NodeHosting: ScenarioHosting where Guest: ScenarioNode {
  static var settings: [Setting<Guest>] { Guest.settings }
  static var rules: [Rule<Guest>] { Guest.rules }
  static func make(_ id: Int, of nodes: Int) -> Guest { Guest() }

  static var source: HostedRequests? {
    guard Guest.request(0) != nil else { return nil }
    return requests(expectsReply: Guest.repliesToRequests) { number in
      guard let request = Guest.request(number) else {
        preconditionFailure("\(Guest.self) has no request \(number)")
      }
      return request
    }
  }
}

/// The settings of a `ScenarioNode` or a `FastProgram` in a scenario.
struct NodeSettings<Host: ScenarioHosting>: GuestSettings {
  typealias Member = Host.Member
  typealias Checker = Host.Checker

  let nodes: Int
  /// A template node that holds the configured setting values.
  var prototype: Host.Guest
  /// The request rate in thousandths of a request per second; nil for no requests.
  var rate: UInt64?

  init(nodes: Int) {
    self.nodes = nodes
    prototype = Host.make(0, of: max(1, nodes))
    if Host.source != nil { rate = 10_000 }
  }

  /// The settings as a scenario has them, used for equality and hashing.
  private var written: Tree { .map(Self.keys([]).write(self)) }
  static func == (left: Self, right: Self) -> Bool { left.nodes == right.nodes && left.written == right.written }
  func hash(into hasher: inout Hasher) { hasher.combine(written) }

  static func keys(_ nodes: [String]) -> Section<Self> {
    Section("The settings of the program `\(name)`.", Self(nodes: nodes.count)) {
      if Host.source != nil {
        [
          Key<Self>(
            "requests", \.rate, .rate, "The rate of client requests. Each request goes to a random live node.")
        ]
      }
      Host.settings.map { $0.key.within(\.prototype) }
    }
  }

  func without(node: Int) -> Self? {
    var settings = Self(nodes: nodes - 1)
    settings.prototype = prototype
    settings.rate = rate
    return settings
  }

  func guests(over duration: Nanoseconds) -> GuestPlan<Host> {
    GuestPlan(
      make: { id in Host.settings.reduce(into: Host.make(id, of: nodes)) { $1.copy(prototype, &$0) } },
      source: Host.source, requests: rate.map { .init(milliPerSecond: $0, window: .zero..<(.zero + duration)) },
      rules: Host.rules)
  }
}
