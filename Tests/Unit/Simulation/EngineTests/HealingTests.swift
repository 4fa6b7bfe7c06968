import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Healing only a core of the nodes")
struct HealingTests {
  static let heal = Nanoseconds.milliseconds(200)

  /// Five nodes and a client that each send to all others at 300 ms. The core heals at 200 ms.
  static func harness(_ faults: [PlannedFault], seed: UInt64 = 1, ties: Bool = false, ready: Int? = nil)
    -> ProbeHarness
  {
    var probes = (0..<6).map { index in
      Probe((0..<6).filter { $0 != index }.map { (.milliseconds(300), .send(UInt64(index), to: UInt32($0))) })
    }
    if let ready { probes[ready].readyAt = .milliseconds(250) }
    var harness = ProbeHarness(
      probes, seed: seed, faults: faults, clients: 1, healing: .core(at: .zero + heal), ties: ties)
    harness.run(for: .milliseconds(199))
    #expect(harness.simulation.healedCore == nil)
    harness.run(for: .seconds(1))
    return harness
  }

  static func fault(_ action: FaultAction, _ id: UInt32 = 1, until end: Nanoseconds = heal) -> PlannedFault {
    .once(id, at: .milliseconds(100), for: end - .milliseconds(100), action)
  }

  /// The pairs of sender and receiver whose messages arrived.
  static func heard(_ harness: ProbeHarness) -> Set<[Int]> {
    Set((0..<6).flatMap { to in harness[to].numbers.map { [Int($0), to] } })
  }

  @Test("The core is a random majority that excludes at least one node, and is determined by the seed")
  func randomized() {
    let cores = (1...40).map { Self.harness([], seed: $0).simulation.healedCore ?? [] }
    #expect(Set(cores.map(\.count)) == [3, 4])
    #expect(Set(cores).count > 8)
    #expect(cores[0] == Self.harness([], seed: 1).simulation.healedCore)
  }

  @Test(
    "Crashed nodes restart if they are in the core, and stay down otherwise",
    arguments: [(heal, false), (heal, true), (.milliseconds(500), false)])
  func crashed(until end: Nanoseconds, ties: Bool) throws {
    for seed: UInt64 in 1...10 {
      let harness = Self.harness([Self.fault(.crash(.all), until: end)], seed: seed, ties: ties)
      let core = try #require(harness.simulation.healedCore)
      #expect((0..<5).filter { harness.simulation.isUp($0) } == core)
      #expect(harness.record(0).occurrences[0].until == nil)
      let down = try #require((0..<5).first { !core.contains($0) })
      #expect(harness.simulation.state(ofProcess: down) == .down)
    }
  }

  @Test("A partition heals within the core and still separates the other nodes")
  func partition() throws {
    for seed: UInt64 in 1...10 {
      let harness = Self.harness([Self.fault(.partition(.oneWay(from: .all, to: .all), hold: false))], seed: seed)
      let core = try #require(harness.simulation.healedCore)
      let all = Set((0..<6).flatMap { from in (0..<6).filter { $0 != from }.map { [from, $0] } })
      // The partition never affected clients.
      #expect(Self.heard(harness) == all.filter { pair in pair.contains(5) || pair.allSatisfy(core.contains) })
    }
  }

  @Test("Link faults end within the core and continue for the other nodes")
  func links() throws {
    var lossy = LinkChange()
    lossy.drop = .one
    let harness = Self.harness([Self.fault(.link(from: .all, to: .all, lossy))])
    let core = try #require(harness.simulation.healedCore)
    let inside = core[0]
    let outside = try #require((0..<5).first { !core.contains($0) })
    #expect(harness.simulation.connects(core[0], core[1]) && !harness.simulation.connects(inside, outside))
    #expect(Self.heard(harness).contains([core[1], core[0]]) && !Self.heard(harness).contains([outside, inside]))
  }

  @Test("Paused, slow and stalled hosts recover if they are in the core, and stay faulty otherwise")
  func hosts() throws {
    let slow = FaultAction.slow(.all, each: .constant(.seconds(5)))
    let harness = Self.harness([
      Self.fault(.pause(.all), 1), Self.fault(slow, 2), Self.fault(.disk(.all, DiskChange(stalls: true)), 3),
      Self.fault(.clock(.all, .freeze), 4),
    ])
    let core = try #require(harness.simulation.healedCore)
    for node in 0..<5 {
      #expect(harness.simulation.problem(of: node) == (core.contains(node) ? nil : "is paused"))
      #expect(harness.simulation.state(ofProcess: node) == (core.contains(node) ? .up : .paused))
    }
    #expect(
      harness.simulation.largestConnectedGroup(among: Array(0..<harness.simulation.plan.nodes)).members == core)
  }

  @Test("After healing, neither a waiting fault nor a later one is injected")
  func later() {
    let waiting = Self.fault(.crash(.tagged("ready")), 1, until: .milliseconds(600))
    let late = PlannedFault.once(2, at: .milliseconds(300), for: .milliseconds(10), .crash(.all))
    let harness = Self.harness([waiting, late], ready: 2)
    #expect((0..<5).allSatisfy { harness.simulation.isUp($0) })
    #expect(harness.record(0).withoutTarget == 1 && harness.record(1).occurrences.isEmpty)
  }

  @Test("Healing stops a rolling restart, whose current node restarts only if it is in the core")
  func rolling() throws {
    for seed: UInt64 in 1...10 {
      let roll = FaultAction.roll(.all, each: .milliseconds(90), between: .milliseconds(20))
      let harness = Self.harness([Self.fault(roll, until: .seconds(1))], seed: seed)
      // The first node is up from 190 ms on, and the second would go down at 210: none is down at 200.
      #expect((0..<5).allSatisfy { harness.simulation.isUp($0) })
      let longer = FaultAction.roll(.all, each: .milliseconds(150), between: .milliseconds(20))
      let held = Self.harness([Self.fault(longer, until: .seconds(1))], seed: seed)
      let core = try #require(held.simulation.healedCore)
      #expect(held.simulation.isUp(0) == core.contains(0))
      #expect((1..<5).allSatisfy { held.simulation.isUp($0) })
    }
  }
}
