import FaultlineMeshProgram
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("The mesh registry")
struct RegistryTests {
  static func registry(_ decisions: [(UInt32, Registry.ServiceState)]) -> Registry {
    var registry = Registry()
    for (position, decision) in decisions.enumerated() {
      registry.apply(Registry.Decision(NodeID(decision.0), decision.1), version: UInt64(position) + 1)
    }
    return registry
  }

  static func owners(_ registry: Registry, nodes: Int, keys: Int = 20_000) -> [NodeID] {
    (0..<UInt64(keys)).map { registry.owner(of: $0, nodes: nodes) }
  }

  static func encoded(_ registry: Registry) -> [UInt8] {
    var writer = WireWriter()
    registry.encode(into: &writer)
    return writer.bytes
  }

  @Test("A node out of service owns no keys, and only its keys move", .slow, arguments: 3...9)
  func moves(nodes: Int) {
    let before = Self.owners(Registry(), nodes: nodes)
    var decisions: [(UInt32, Registry.ServiceState)] = []
    for out in 0..<UInt32((nodes - 1) / 2) {
      decisions.append((out * 2, out % 2 == 0 ? .drained : .quarantined))
      let registry = Self.registry(decisions)
      let after = Self.owners(registry, nodes: nodes)
      for (old, new) in zip(before, after) {
        #expect(registry[new] == .serving)
        if registry[old] == .serving { #expect(new == old) }
      }
    }
  }

  @Test("The keys of a node out of service are spread evenly over the others")
  func balance() {
    let registry = Self.registry([(2, .drained), (5, .quarantined)])
    var counts = Array(repeating: 0, count: 6)
    for (old, new) in zip(Self.owners(Registry(), nodes: 6), Self.owners(registry, nodes: 6)) where old != new {
      counts[new.index] += 1
    }
    // A third of the 20,000 keys moves, to four nodes.
    #expect(counts[2] == 0 && counts[5] == 0)
    #expect([0, 1, 3, 4].allSatisfy { (1_500...1_850).contains(counts[$0]) }, "\(counts)")
  }

  @Test("Keys return to a node that serves again, regardless of the order of earlier changes")
  func back() {
    let one = Self.registry([(1, .drained), (3, .quarantined), (1, .quarantined), (1, .serving), (0, .drained)])
    let other = Self.registry([(0, .drained), (3, .quarantined)])
    #expect(one.deviations == other.deviations && one.version == 5 && one != other)
    #expect(Self.owners(one, nodes: 8) == Self.owners(other, nodes: 8))
    let none = Self.registry([(3, .drained), (3, .serving)])
    #expect(Self.owners(none, nodes: 8) == Self.owners(Registry(), nodes: 8))
  }

  @Test("The description of a registry names nodes n1, n2 and so on")
  func descriptions() {
    #expect(Registry().summary == "version 0: all serve")
    let registry = Self.registry([(3, .quarantined), (0, .drained)])
    #expect(registry.summary == "version 2: n1 drained, n4 quarantined")
  }

  @Test("Fewer than half of the nodes may be out of service", arguments: 1...9)
  func cap(nodes: Int) {
    var registry = Registry()
    var out = 0
    for node in 0..<UInt32(nodes) {
      let decision = Registry.Decision(NodeID(node), .drained)
      guard registry.admits(decision, nodes: nodes) else { continue }
      registry.apply(decision, version: UInt64(node) + 1)
      out += 1
    }
    #expect(out == (nodes - 1) / 2)
    // A node out of service can always change its service state or return to service.
    for deviation in registry.deviations {
      #expect(registry.admits(Registry.Decision(deviation.node, .quarantined), nodes: nodes))
      #expect(registry.admits(Registry.Decision(deviation.node, .serving), nodes: nodes))
    }
  }

  @Test("A decision that changes nothing or names an unknown node is rejected")
  func noChange() {
    let registry = Self.registry([(1, .drained)])
    #expect(!registry.admits(Registry.Decision(NodeID(1), .drained), nodes: 5))
    #expect(!registry.admits(Registry.Decision(NodeID(0), .serving), nodes: 5))
    #expect(!registry.admits(Registry.Decision(NodeID(5), .drained), nodes: 5))
    #expect(registry.admits(Registry.Decision(NodeID(4), .drained), nodes: 5))
  }

  // MARK: Encoding

  static let registries = [
    registry([]), registry([(7, .drained)]), registry([(0, .quarantined), (.max, .drained), (3, .quarantined)]),
    registry([(1, .drained), (1, .serving)]), withCoordinators,
  ]

  static var withCoordinators: Registry {
    var replaced = registry([(2, .drained)])
    replaced.apply(coordinators: [NodeID(0), NodeID(3)], version: 9)
    return replaced
  }

  @Test("A registry round-trips through encoding, and has the declared size", arguments: registries)
  func roundTrip(registry: Registry) throws {
    let bytes = Self.encoded(registry)
    #expect(bytes.count == registry.wireSize)
    var reader = WireReader(bytes)
    #expect(try Registry.decode(from: &reader) == registry && reader.remaining == 0)
    for length in 0..<bytes.count {
      var reader = WireReader(Array(bytes.prefix(length)))
      #expect(throws: WireError.self) { try Registry.decode(from: &reader) }
    }
  }

  @Test("Unsorted nodes, unknown service states and an excessive count are rejected")
  func damaged() {
    func refused(_ change: (inout [UInt8]) -> Void) -> Bool {
      var bytes = Self.encoded(Self.registry([(1, .drained), (2, .quarantined)]))
      change(&bytes)
      var reader = WireReader(bytes)
      return (try? Registry.decode(from: &reader)) == nil
    }
    #expect(!refused { _ in })
    // The layout is the version, the count, and five bytes per entry: the node ID and its service state.
    let nodes = [12..<16, 17..<21]
    #expect(refused { bytes in for byte in nodes[1] { bytes[byte] = bytes[byte - 5] } }, "duplicate node")
    #expect(
      refused { bytes in for (one, other) in zip(nodes[0], nodes[1]) { bytes.swapAt(one, other) } }, "descending")
    for serviceState: UInt8 in [0, 4, 255] { #expect(refused { $0[16] = serviceState }) }
    #expect(!refused { $0[16] = 2 })
    for byte in 8..<12 { #expect(refused { $0[byte] = 0xFF }, "the count exceeds the message size") }
  }

  @Test("Spares do not count as nodes that are out of service")
  func spares() {
    var registry = Registry(spares: (5..<9).map { NodeID($0) })
    for node in 0..<3 as Range<UInt32> {
      let decision = Registry.Decision(NodeID(node), .drained)
      #expect(registry.admits(decision, nodes: 9) == (node < 2))
      if node < 2 { registry.apply(decision, version: UInt64(node + 1)) }
    }
  }

  @Test("A decision is five bytes long; other lengths and unknown service states are invalid")
  func decisions() {
    for serviceState in Registry.ServiceState.allCases {
      let decision = Registry.Decision(NodeID(.max), serviceState)
      #expect(decision.bytes.count == Registry.Decision.wireSize)
      #expect(Registry.Decision(decision.bytes) == decision)
      for length in 0..<5 { #expect(Registry.Decision(Array(decision.bytes.prefix(length))) == nil) }
      #expect(Registry.Decision(decision.bytes + [0]) == nil)
      #expect(Registry.Decision(decision.bytes.dropLast() + [4]) == nil)
    }
  }
}
