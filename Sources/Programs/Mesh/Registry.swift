import FaultlinePrimitives

/// Records which nodes of a mesh are in service and therefore own keys, as decided by the coordinator group.
/// Registries with the same version are equal.
public struct Registry: Hashable, Sendable {
  /// The service state that the coordinator group assigned to a node.
  public enum ServiceState: UInt8, Hashable, Sendable, CaseIterable {
    case serving
    /// The node's keys are reassigned to other nodes.
    case drained
    /// The node's keys are reassigned to other nodes, and routes avoid the node where possible.
    case quarantined
    /// The node is healthy but owns no keys until more capacity is needed.
    case spare

    /// A display label for the state; empty for a node in service.
    var label: String { self == .serving ? "" : self == .spare ? "spare" : "out of service" }
  }

  public struct Deviation: Hashable, Sendable {
    public let node: NodeID
    public let serviceState: ServiceState
  }

  /// A coordinator group decision that changes a node's service state.
  public struct Decision: Hashable, Sendable {
    public let node: NodeID
    public let serviceState: ServiceState

    public init(_ node: NodeID, _ serviceState: ServiceState) {
      self.node = node
      self.serviceState = serviceState
    }
  }

  /// The Raft log index of the last applied decision; 0 if there is none.
  public private(set) var version: UInt64 = 0
  /// All nodes that are out of service, sorted by ID.
  public private(set) var deviations: ContiguousArray<Deviation> = []
  /// The voters of the coordinator group, in ascending order; empty until the first replacement.
  public private(set) var coordinators: [NodeID] = []

  /// Creates a registry in which all nodes except `spares` are in service. `spares` must be sorted.
  public init(spares: [NodeID] = []) {
    deviations = ContiguousArray(spares.map { Deviation(node: $0, serviceState: .spare) })
  }

  public subscript(node: NodeID) -> ServiceState {
    let index = index(of: node)
    return holds(node, at: index) ? deviations[index].serviceState : .serving
  }

  /// Returns whether `decision` is allowed and would change the registry. More than half of the non-spare nodes
  /// must stay in service to handle the load.
  package func admits(_ decision: Decision, nodes: Int) -> Bool {
    let serviceState = self[decision.node]
    guard decision.node.index < nodes, serviceState != decision.serviceState else { return false }
    let unfit = deviations.count { $0.serviceState != .spare } + (decision.serviceState == .spare ? 0 : 1)
    return serviceState != .serving || nodes - deviations.count - 1 > unfit
  }

  /// Applies a decision and advances the registry to `version`.
  ///
  /// - Precondition: `admits` returns true for this decision.
  package mutating func apply(_ decision: Decision, version: UInt64) {
    let index = index(of: decision.node)
    let isListed = holds(decision.node, at: index)
    let deviation = Deviation(node: decision.node, serviceState: decision.serviceState)
    if decision.serviceState == .serving {
      deviations.remove(at: index)
    } else if isListed {
      deviations[index] = deviation
    } else {
      deviations.insert(deviation, at: index)
    }
    self.version = version
  }

  /// Records new voters, and advances the registry to `version`.
  package mutating func apply(coordinators: [NodeID], version: UInt64) {
    self.coordinators = coordinators
    self.version = version
  }

  /// Whether the registry already reflects a decision.
  func isApplied(_ decision: Decision) -> Bool {
    switch decision.serviceState {
    case .serving, .quarantined, .spare: self[decision.node] == decision.serviceState
    case .drained: self[decision.node] != .serving
    }
  }

  // MARK: Keys

  /// Returns the node that owns `key`. Keys are distributed evenly across all nodes. The keys of an out-of-service
  /// node are redistributed evenly across the nodes in service.
  ///
  /// - Parameter nodes: the number of nodes in the mesh. At least one of them is in service.
  public func owner(of key: UInt64, nodes: Int) -> NodeID {
    let home = Self.mapToNode(avalanche(key), nodes)
    guard !deviations.isEmpty, self[home] != .serving else { return home }
    var hash = avalanche(key)
    for _ in 0..<64 {
      hash = avalanche(hash &+ 0x9E37_79B9_7F4A_7C15)
      let other = Self.mapToNode(hash, nodes)
      if self[other] == .serving { return other }
    }
    // Fallback. If a quarter of the nodes are in service, only one in 10⁸ keys reaches this point.
    return (0..<nodes).lazy.map { NodeID(UInt32($0)) }.first { self[$0] == .serving } ?? home
  }

  private static func mapToNode(_ hash: UInt64, _ nodes: Int) -> NodeID {
    NodeID(UInt32(hash.multipliedFullWidth(by: UInt64(nodes)).high))
  }

  private func index(of node: NodeID) -> Int { deviations.firstIndex { $0.node >= node } ?? deviations.count }

  private func holds(_ node: NodeID, at index: Int) -> Bool {
    index < deviations.count && deviations[index].node == node
  }
}

/// The wire format of registries.
extension Registry {
  /// Set in the number of deviations if a list of coordinators follows them.
  private static let coordinatorsFlag: UInt32 = 1 << 31

  package var wireSize: Int { 12 + 5 * deviations.count + (coordinators.isEmpty ? 0 : 4 + 4 * coordinators.count) }

  package func encode(into writer: inout WireWriter) {
    writer.write(version)
    writer.write(UInt32(deviations.count) | (coordinators.isEmpty ? 0 : Self.coordinatorsFlag))
    for deviation in deviations {
      writer.write(deviation.node.rawValue)
      writer.write(deviation.serviceState.rawValue)
    }
    guard !coordinators.isEmpty else { return }
    writer.write(UInt32(coordinators.count))
    for node in coordinators { writer.write(node.rawValue) }
  }

  package static func decode(from reader: inout WireReader) throws(WireError) -> Registry {
    var registry = Registry()
    registry.version = try reader.word64()
    let count = try reader.word32()
    var last: NodeID?
    for _ in 0..<(count & ~coordinatorsFlag) {
      let position = reader.position
      let node = NodeID(try reader.word32())
      guard last.map({ $0 < node }) ?? true else {
        throw WireError(position: position, expected: "ascending nodes")
      }
      last = node
      guard let serviceState = ServiceState(rawValue: try reader.byte()), serviceState != .serving else {
        throw WireError(position: position + 4, expected: "1, 2 or 3")
      }
      registry.deviations.append(Deviation(node: node, serviceState: serviceState))
    }
    guard count & coordinatorsFlag != 0 else { return registry }
    let position = reader.position
    for _ in 0..<(try reader.word32()) { registry.coordinators.append(NodeID(try reader.word32())) }
    guard !registry.coordinators.isEmpty else { throw WireError(position: position, expected: "a coordinator") }
    return registry
  }

  func fold(into digest: inout Digest) {
    digest.fold(version, UInt64(deviations.count))
    for deviation in deviations {
      digest.fold(UInt64(deviation.node.rawValue), UInt64(deviation.serviceState.rawValue))
    }
    for node in coordinators { digest.fold(UInt64(node.rawValue)) }
  }

  package var summary: String {
    let names = deviations.map { "\($0.node.name) \($0.serviceState)" }
    let group = coordinators.isEmpty ? "" : "; coordinators " + coordinators.map(\.name).joined(separator: ", ")
    return "version \(version): " + (names.isEmpty ? "all serve" : names.joined(separator: ", ")) + group
  }
}

extension Registry.Decision {
  package static let wireSize = 5

  package func encode(into writer: inout WireWriter) {
    writer.write(node.rawValue)
    writer.write(serviceState.rawValue)
  }

  package static func decode(from reader: inout WireReader) throws(WireError) -> Registry.Decision {
    Registry.Decision(NodeID(try reader.word32()), try reader.value(expected: "0, 1, 2 or 3"))
  }

  package var bytes: [UInt8] {
    var writer = WireWriter(capacity: Self.wireSize)
    encode(into: &writer)
    return writer.bytes
  }

  /// Decodes a decision from a Raft log entry. Returns nil for a no-op entry or corrupted bytes.
  package init?(_ bytes: [UInt8]) {
    guard bytes.count == Self.wireSize else { return nil }
    var reader = WireReader(bytes)
    guard let decision = try? Registry.Decision.decode(from: &reader) else { return nil }
    self = decision
  }
}
