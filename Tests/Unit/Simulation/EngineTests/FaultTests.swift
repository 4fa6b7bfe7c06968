import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("Faults")
struct FaultTests {
  static func ready(after time: Nanoseconds?) -> Probe {
    var probe = Probe()
    probe.readyAt = time
    return probe
  }

  @Test("A fault without a target is injected once a target exists, and then keeps that target")
  func waits() {
    let fault = PlannedFault.once(at: .milliseconds(10), for: .milliseconds(90), .crash(.tagged("ready")))
    var harness = ProbeHarness([Self.ready(after: nil), Self.ready(after: .milliseconds(50))], faults: [fault])
    harness.run(for: .milliseconds(60))
    #expect(harness.simulation.isUp(0))
    #expect(!harness.simulation.isUp(1))
    #expect(harness.record(0).occurrences.map(\.from) == [.zero + .milliseconds(50)])
    harness.run(for: .milliseconds(41))
    #expect(harness.simulation.isUp(1))
    #expect(harness.record(0).withoutTarget == 0)
  }

  @Test("A fault that finds no target before its end has no effect, and the fault record says so")
  func withoutTarget() {
    let fault = PlannedFault.once(at: .milliseconds(10), for: .milliseconds(30), .crash(.tagged("ready")))
    var harness = ProbeHarness([Self.ready(after: .milliseconds(50)), Probe()], faults: [fault])
    harness.run(for: .milliseconds(200))
    #expect(harness.simulation.isUp(0))
    #expect(harness.record(0).withoutTarget == 1)
    #expect(!harness.record(0).hadEffect)
  }

  @Test("The selectors for majority, minority, random and all select the right number of nodes", arguments: 1...7)
  func sizes(nodes: Int) {
    func targetedNodes(_ selector: Selector) -> Int {
      let fault = PlannedFault.once(at: .milliseconds(1), for: .milliseconds(10), .crash(selector))
      var harness = ProbeHarness((0..<nodes).map { _ in Probe() }, seed: UInt64(nodes), faults: [fault])
      harness.run(for: .milliseconds(5))
      return (0..<nodes).count { !harness.simulation.isUp($0) }
    }
    #expect(targetedNodes(.majority) == nodes / 2 + 1)
    #expect(targetedNodes(.minority) == (nodes - 1) / 2)
    #expect(targetedNodes(.random) == 1)
    #expect(targetedNodes(.all) == nodes)
  }

  @Test("A fault on clients affects no nodes")
  func clients() {
    let fault = PlannedFault.once(at: .milliseconds(1), for: .milliseconds(10), .crash(.clients))
    var harness = ProbeHarness([Probe(), Probe(), Probe()], faults: [fault], clients: 1)
    harness.run(for: .milliseconds(5))
    #expect([0, 1, 2].map { harness.simulation.isUp($0) } == [true, true, false])
  }

  @Test("A repeating fault begins only within its window, and each occurrence ends")
  func repeating() {
    let fault = PlannedFault(
      id: 1, name: "again",
      schedule: .repeating(
        .init(
          every: .uniform(.milliseconds(50), .milliseconds(150)), from: .zero + .seconds(1),
          to: .zero + .seconds(3),
          branches: [
            .init(action: .crash(.random), duration: .milliseconds(20)),
            .init(action: .pause(.random), duration: .milliseconds(10)),
          ])))
    var harness = ProbeHarness([Probe(), Probe(), Probe()], faults: [fault])
    harness.run(for: .seconds(5))
    let occurrences = harness.record(0).occurrences
    #expect((12...40).contains(occurrences.count))
    #expect(occurrences.allSatisfy { $0.from >= .zero + .seconds(1) && $0.from < .zero + .seconds(3) })
    #expect(
      occurrences.allSatisfy { $0.until! - $0.from == ($0.branch == 0 ? .milliseconds(20) : .milliseconds(10)) })
    #expect(Set(occurrences.map(\.branch)) == [0, 1])
    #expect((0..<3).allSatisfy { harness.simulation.isUp($0) })
  }

  /// A repeating fault that pauses the ready node, every 10 ms from 20 to 100 ms and for 500 ms each time.
  static func waiting(readyAt time: Int64, oneAtATime: Bool = false) -> FaultRecord {
    let nemesis = PlannedFault.Nemesis(
      every: .constant(.milliseconds(10)), from: .zero + .milliseconds(10), to: .zero + .milliseconds(100),
      branches: [.init(action: .pause(.tagged("ready")), duration: .milliseconds(500))], oneAtATime: oneAtATime)
    var harness = ProbeHarness(
      [ready(after: .milliseconds(time)), Probe()],
      faults: [PlannedFault(id: 1, name: "again", schedule: .repeating(nemesis))])
    harness.run(for: .seconds(2))
    return harness.record(0)
  }

  @Test("If an occurrence has no target, the next one replaces it, so that only one waits")
  func noBacklog() {
    let record = Self.waiting(readyAt: 55)
    #expect(record.occurrences.map { ($0.from - .zero).count / 1_000_000 } == [55, 60, 70, 80, 90])
    #expect(record.withoutTarget == 3, "the occurrences at 20, 30 and 40 ms had no target")
  }

  @Test("An occurrence that still waits for a target is not injected after the window", arguments: [false, true])
  func waitsNoLonger(_ oneAtATime: Bool) {
    let record = Self.waiting(readyAt: 105, oneAtATime: oneAtATime)
    #expect(record.occurrences.isEmpty && record.withoutTarget == (oneAtATime ? 1 : 8))
  }

  /// The record of a repeating fault that occurs every millisecond for two seconds.
  static func record(
    _ weights: [UInt64], seed: UInt64 = 1, swarms: Bool = false, oneAtATime: Bool = false,
    for time: Nanoseconds = Nanoseconds(1)
  ) -> FaultRecord {
    let branches = weights.map { PlannedFault.Branch(action: .pause(.random), duration: time, weight: $0) }
    let nemesis = PlannedFault.Nemesis(
      every: .constant(.milliseconds(1)), from: .zero, to: .zero + .seconds(2), branches: branches, swarms: swarms,
      oneAtATime: oneAtATime)
    var harness = ProbeHarness(
      [Probe(), Probe(), Probe()], seed: seed,
      faults: [PlannedFault(id: 1, name: "nemesis", schedule: .repeating(nemesis))])
    harness.run(for: .seconds(3))
    return harness.record(0)
  }

  @Test("A repeating fault chooses its actions in proportion to their weights")
  func weights() {
    let branches = Self.record([1, 3, 6]).occurrences.map(\.branch)
    #expect((120...280).contains(branches.count { $0 == 0 }))
    #expect((1_100...1_300).contains(branches.count { $0 == 2 }))
  }

  @Test("With `swarm`, each seed uses a random subset of the actions that is never empty", .slow)
  func swarm() {
    let sets = (1...60).map { seed in
      Set(Self.record([1, 1, 1, 1], seed: UInt64(seed), swarms: true).occurrences.map(\.branch))
    }
    #expect(sets.allSatisfy { !$0.isEmpty })
    #expect(Set(sets.map(\.count)).isSuperset(of: [1, 2, 3, 4]))
    #expect(sets.reduce(into: Set()) { $0.formUnion($1) } == [0, 1, 2, 3])
  }

  @Test("With `oneAtATime`, no occurrence begins before the previous one has ended")
  func oneAtATime() {
    let lasting = Nanoseconds.milliseconds(5) - Nanoseconds(1)
    let alone = Self.record([1], oneAtATime: true, for: lasting).occurrences
    #expect(zip(alone, alone.dropFirst()).allSatisfy { $0.until! <= $1.from } && alone.count == 400)
    #expect(Self.record([1], for: lasting).occurrences.count > 1_900)
  }

  @Test(
    "The selector `some` selects a random minority, or one of two nodes",
    arguments: [(2, [1]), (5, [1, 2]), (7, [1, 2, 3])])
  func some(_ nodes: Int, _ sizes: [Int]) {
    var found: Set<Int> = []
    for seed: UInt64 in 1...60 {
      let fault = PlannedFault.once(at: .milliseconds(1), for: .milliseconds(1), .pause(.some))
      var harness = ProbeHarness(Array(repeating: Probe(), count: nodes), seed: seed, faults: [fault])
      harness.run(for: .milliseconds(3))
      found.insert(harness.record(0).occurrences[0].hosts.count)
    }
    #expect(found.sorted() == sizes)
  }

  @Test("Adding a fault does not change the random choices of another one")
  func independence() {
    func occurrences(_ more: [PlannedFault]) -> [FaultRecord.Occurrence] {
      let fault = PlannedFault(
        id: 7, name: "again",
        schedule: .repeating(
          .init(
            every: .uniform(.milliseconds(50), .milliseconds(150)), from: .zero, to: .zero + .seconds(2),
            branches: [.init(action: .partition(.halves, hold: false), duration: .milliseconds(20))])))
      var harness = ProbeHarness([Probe(), Probe(), Probe()], faults: more + [fault])
      harness.run(for: .seconds(3))
      return harness.record(more.count).occurrences
    }
    let crash = PlannedFault.once(1, at: .milliseconds(300), for: .milliseconds(10), .crash(.random))
    #expect(occurrences([]) == occurrences([crash]))
  }
}
