import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Reconfigured processes")
struct VariantTests {
  /// Returns probes whose first message encodes their variant and index, such as 21.
  static func cast(_ variant: UInt64) -> [Probe] {
    (0..<3).map { Probe([(.milliseconds(1), .send(variant * 10 + UInt64($0), to: 3))]) } + [Probe()]
  }

  static func heard(_ faults: [PlannedFault]) -> (numbers: [UInt64], harness: ProbeHarness) {
    var harness = ProbeHarness(cast(0), faults: faults, clients: 1, variants: [cast(1), cast(2)])
    harness.run(for: .seconds(2))
    return (harness[3].numbers, harness)
  }

  static func reconfigured(_ harness: ProbeHarness, _ fault: Int = 0) -> UInt64 {
    harness.record(fault).effects[FaultRecord.Effect.processesReconfigured.rawValue]
  }

  @Test("A reconfigured process restarts immediately as the new variant, and keeps it after a crash")
  func reconfigure() {
    let change = PlannedFault.once(1, at: .milliseconds(100), for: .zero, .reconfigure(hosts(1), variant: 2))
    let crash = PlannedFault.once(2, at: .milliseconds(200), for: .milliseconds(10), .crash(hosts(0, 1)))
    let (numbers, harness) = Self.heard([change, crash])
    #expect(numbers.sorted() == [0, 0, 1, 2, 21, 21])
    #expect(Self.reconfigured(harness) == 1)
    #expect(harness.record(0).effects[FaultRecord.Effect.processesCrashed.rawValue] == 1)
  }

  @Test("A process that is reconfigured while it is down starts as the new variant")
  func whileDown() {
    let crash = PlannedFault.once(1, at: .milliseconds(100), for: .milliseconds(100), .crash(hosts(2)))
    let change = PlannedFault.once(2, at: .milliseconds(150), for: .zero, .reconfigure(hosts(2), variant: 1))
    let (numbers, harness) = Self.heard([crash, change])
    #expect(numbers.sorted() == [0, 1, 2, 12])
    #expect(Self.reconfigured(harness, 1) == 1)
  }

  @Test("A rolling restart can reconfigure all nodes, and another one can undo it")
  func rolling() {
    func roll(_ id: UInt32, at: Int64, _ variant: Int) -> PlannedFault {
      .once(
        id, at: .milliseconds(at), for: .milliseconds(400),
        .roll(.all, each: .milliseconds(10), between: .milliseconds(20), variant: variant))
    }
    let (numbers, harness) = Self.heard([roll(1, at: 100, 1), roll(2, at: 600, 0)])
    #expect(numbers.sorted() == [0, 0, 1, 1, 2, 2, 10, 11, 12])
    #expect(Self.reconfigured(harness) == 3 && Self.reconfigured(harness, 1) == 3)
  }

  @Test("Reconfiguring a process to its current variant only restarts it")
  func same() {
    let change = PlannedFault.once(1, at: .milliseconds(100), for: .zero, .reconfigure(hosts(1), variant: 0))
    let (_, harness) = Self.heard([change])
    #expect(Self.reconfigured(harness) == 0)
    #expect(harness.record(0).effects[FaultRecord.Effect.processesCrashed.rawValue] == 1)
  }
}
