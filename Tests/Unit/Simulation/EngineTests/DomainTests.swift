import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Failure domains and power loss")
struct DomainTests {
  static let domains = FailureDomains(
    zones: [[0, 1], [2, 3], [4]].map(group), racks: [[1], [3]].map(group))

  private static func group(_ nodes: [UInt32]) -> HostGroup {
    HostGroup(name: "\(nodes)", hosts: nodes.map { NodeID($0) })
  }

  static func targetedNodes(_ selector: Selector, seed: UInt64 = 1, ready: Int? = nil) -> [Int] {
    var probes = Array(repeating: Probe(), count: 5)
    if let ready { probes[ready].readyAt = .zero }
    let fault = PlannedFault.once(at: .milliseconds(1), for: .milliseconds(10), .power(selector))
    var harness = ProbeHarness(probes, seed: seed, faults: [fault], domains: domains)
    harness.run(for: .milliseconds(5))
    return (0..<5).filter { !harness.simulation.isUp($0) }
  }

  @Test("A fault can select a zone or rack by name, at random, or by a tagged node in it")
  func selectors() {
    #expect(Self.targetedNodes(.domain(.zone, .number(1))) == [2, 3])
    #expect(Self.targetedNodes(.domain(.rack, .number(1))) == [3])
    let drawn = (1...30).map { Self.targetedNodes(.domain(.zone, .random), seed: $0) }
    #expect(Set(drawn) == [[0, 1], [2, 3], [4]])
    #expect(Self.targetedNodes(.domain(.zone, .ofTagged("ready")), ready: 3) == [2, 3])
    #expect(Self.targetedNodes(.domain(.rack, .ofTagged("ready")), ready: 3) == [3])
  }

  @Test("A fault finds no target if no node has the tag, or if the tagged node is in no rack")
  func noTarget() {
    #expect(Self.targetedNodes(.domain(.zone, .ofTagged("ready"))) == [])
    #expect(Self.targetedNodes(.domain(.rack, .ofTagged("ready")), ready: 4) == [])
  }

  @Test("A randomly selected zone has at least one running node")
  func liveZone() {
    for seed: UInt64 in 1...20 {
      let crash = PlannedFault.once(1, at: .milliseconds(1), for: .milliseconds(20), .crash(hosts(0, 1, 4)))
      let power = PlannedFault.once(2, at: .milliseconds(5), for: .milliseconds(5), .power(.domain(.zone, .random)))
      var harness = ProbeHarness(
        Array(repeating: Probe(), count: 5), seed: seed, faults: [crash, power], domains: Self.domains)
      harness.run(for: .milliseconds(7))
      #expect(harness.record(1).occurrences.map(\.hosts) == [[NodeID(2), NodeID(3)]])
    }
  }

  @Test("A partition separates zones, and a node outside all zones keeps its links")
  func partition() {
    func heard(_ shape: PartitionShape) -> Set<[Int]> {
      PartitionTests.reachablePairs(shape, nodes: 6, domains: Self.domains)
    }
    #expect(
      heard(.domains(.zone)) == PartitionTests.all(6) { from, to in from == 5 || to == 5 || from / 2 == to / 2 })
    #expect(
      heard(.isolate(.domain(.zone, .number(0)))) == PartitionTests.all(6) { ($0 < 2) == ($1 < 2) })
    #expect(
      heard(.oneWay(from: .domain(.zone, .number(1)), to: .others))
        == PartitionTests.all(6) { from, to in ![2, 3].contains(from) || [2, 3].contains(to) })
  }

  // MARK: Power

  /// Injects a fault while two hosts have three unsynced records each, and returns the records that they recover.
  static func remains(_ action: FaultAction, seed: UInt64) -> (found: [UInt64], record: FaultRecord) {
    let script: [(at: Nanoseconds, act: Probe.ScriptAction)] =
      [(.zero, .append(1, size: 512)), (.zero, .sync(1))]
      + (2...4).map { (.milliseconds(12), .append($0, size: 512)) }
    let fault = PlannedFault.once(at: .milliseconds(13), for: .milliseconds(10), action)
    var harness = ProbeHarness(
      [Probe(script), Probe(script), Probe()], seed: seed,
      disk: DiskChange(sync: .constant(.milliseconds(10))).applied(to: .standard),
      faults: [fault])
    harness.run(for: .milliseconds(24))
    #expect(harness.simulation.isUp(0) && harness.simulation.isUp(1))
    let found = (0..<2).flatMap { host in
      (0..<harness[host].disk.count).compactMap { position in
        if case .intact(let record) = harness[host].disk[position] { record.number } else { nil }
      }
    }
    return (found, harness.record(0))
  }

  @Test("A power loss loses all unsynced records, while a crash can keep some")
  func power() {
    var crashesSpare = false
    for seed: UInt64 in 1...60 {
      let (found, record) = Self.remains(.power(hosts(0, 1)), seed: seed)
      #expect(found == [1, 1])
      #expect(record.effects[FaultRecord.Effect.processesCrashed.rawValue] == 2)
      #expect(record.effects[FaultRecord.Effect.recordsLost.rawValue] == 6)
      #expect(record.effects[FaultRecord.Effect.recordsSurvived.rawValue] == 0)
      crashesSpare = crashesSpare || Self.remains(.crash(hosts(0, 1)), seed: seed).found != [1, 1]
    }
    #expect(crashesSpare)
  }

  @Test("A power loss loses records of lost syncs only if a majority still stores them")
  func budget() {
    // All nodes write the same record, and the disks of the first `liars` nodes lose the sync.
    let script: [(at: Nanoseconds, act: Probe.ScriptAction)] = [(.zero, .append(1)), (.zero, .sync(1))]
    func found(faultyDisks: Int) -> [Int] {
      let lie = PlannedFault.once(
        1, at: .zero, for: .milliseconds(50),
        .disk(.hosts((0..<faultyDisks).map { NodeID(UInt32($0)) }), DiskChange(lost: .one)))
      let power = PlannedFault.once(2, at: .milliseconds(20), for: .milliseconds(5), .power(.all))
      // The writes are 1 ms later, after the disk fault has begun.
      var harness = ProbeHarness(
        Array(repeating: Probe(script.map { ($0.at + .milliseconds(1), $0.act) }), count: 5), faults: [lie, power])
      harness.run(for: .milliseconds(25))
      return (0..<5).map { harness[$0].disk.count }
    }
    #expect(found(faultyDisks: 1) == [0, 1, 1, 1, 1])
    #expect(found(faultyDisks: 2) == [0, 0, 1, 1, 1])
    // Three losses would leave only two copies, so one disk keeps the record.
    #expect(found(faultyDisks: 3).reduce(0, +) >= 3)
  }
}
