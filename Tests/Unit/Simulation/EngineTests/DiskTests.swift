import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import Testing

@Suite("Disks")
struct DiskTests {
  static let slow = DiskChange(sync: .constant(.milliseconds(10)), unsynced: .lost).applied(to: .standard)

  /// Returns the records that a probe recovers after a crash at `crash`.
  static func found(_ script: [(at: Nanoseconds, act: Probe.ScriptAction)], crash: Nanoseconds) -> [UInt64] {
    let fault = PlannedFault.once(at: crash, for: .milliseconds(1), .crash(hosts(0)))
    var harness = ProbeHarness([Probe(script), Probe()], disk: slow, faults: [fault])
    harness.run(for: crash + .milliseconds(1))
    guard case .recovered(let numbers, restarts: 1)? = harness[0].lines.first?.heard else { return [999] }
    return numbers
  }

  @Test("A write is durable exactly when its sync completes")
  func durable() {
    let script: [(at: Nanoseconds, act: Probe.ScriptAction)] = [
      (.milliseconds(1), .append(7)), (.milliseconds(1), .append(8)), (.milliseconds(1), .sync(1)),
    ]
    #expect(Self.found(script, crash: .milliseconds(11) - Nanoseconds(1)) == [])
    #expect(Self.found(script, crash: .milliseconds(11) + Nanoseconds(1)) == [7, 8])
  }

  @Test("A sync covers the writes before it and none after it")
  func coverage() {
    let script: [(at: Nanoseconds, act: Probe.ScriptAction)] = [
      (.milliseconds(1), .append(1)), (.milliseconds(1), .sync(1)), (.milliseconds(2), .append(2)),
      (.milliseconds(3), .truncate(keeping: 0)), (.milliseconds(4), .append(3)), (.milliseconds(4), .sync(2)),
    ]
    #expect(Self.found(script, crash: .milliseconds(15)) == [1])
    #expect(Self.found(script, crash: .milliseconds(22)) == [3])
  }

  /// Expects `records` after a crash, the first of them at position `first`.
  @Test(
    "Discarding removes records from the front, and the others keep their positions",
    arguments: [
      ([Probe.ScriptAction.discard(before: 2), .append(4)], 2, [3, 4]),
      // Beyond the end: the next record gets that position.
      ([.discard(before: 9), .append(4)], 9, [4]), ([.discard(before: 9)], 9, []),
      ([.discard(before: 2), .truncate(keeping: 2), .append(4)], 2, [4]),
      // Truncated before the first remaining record: the next record gets that position.
      ([.discard(before: 2), .truncate(keeping: 1), .append(4)], 1, [4]), ([.discard(before: 0)], 0, [1, 2, 3]),
    ] as [([Probe.ScriptAction], Int, [UInt64])])
  func discarded(_ acts: [Probe.ScriptAction], first: Int, records: [UInt64]) {
    let before: [Probe.ScriptAction] = [.append(1), .append(2), .append(3), .sync(1)]
    let script = before.map { (Nanoseconds.zero, $0) } + (acts + [.sync(2)]).map { (.milliseconds(20), $0) }
    let crash = PlannedFault.once(at: .milliseconds(40), for: .milliseconds(1), .crash(hosts(0)))
    var harness = ProbeHarness(
      [Probe(script.map { (at: $0, act: $1) }), Probe()], disk: Self.slow, faults: [crash])
    harness.run(for: .milliseconds(41))
    #expect(harness[0].disk.first == first && harness[0].disk.prefix.map(\.number) == records)
    #expect(harness[0].disk.damagedRecords.isEmpty)
  }

  @Test("A crash undoes a discard that was not synced")
  func undiscarded() {
    let script: [(at: Nanoseconds, act: Probe.ScriptAction)] = [
      (.zero, .append(1)), (.zero, .append(2)), (.zero, .sync(1)), (.milliseconds(20), .discard(before: 1)),
      (.milliseconds(20), .append(3)),
    ]
    #expect(Self.found(script, crash: .milliseconds(25)) == [1, 2])
  }

  @Test("A disk completes syncs sequentially")
  func serial() {
    var harness = ProbeHarness(
      [Probe([(.zero, .append(1)), (.zero, .sync(1)), (.zero, .append(2)), (.zero, .sync(2))]), Probe()],
      disk: Self.slow)
    harness.run(for: .seconds(1))
    let written = harness[0].lines.filter { if case .written = $0.heard { true } else { false } }
    #expect(written.map(\.at) == [.milliseconds(10), .milliseconds(20)])
  }

  @Test("A send that waits for a write delays later sends to the same host, but not to others")
  func sendAfterWrite() {
    let script: [(at: Nanoseconds, act: Probe.ScriptAction)] = [
      (.zero, .append(1)), (.zero, .sync(1)), (.zero, .sendAfter(1, to: 1, after: 1)), (.zero, .send(2, to: 1)),
      (.zero, .send(3, to: 2)),
    ]
    var harness = ProbeHarness([Probe(script), Probe(), Probe()], disk: Self.slow)
    harness.run(for: .seconds(1))
    #expect(harness[1].messages.map(\.number) == [1, 2])
    #expect(harness[1].messages.map(\.at) == [.milliseconds(11), .milliseconds(11)])
    #expect(harness[2].messages.map(\.at) == [.milliseconds(1)])
  }

  @Test("A message that waits for a write is never sent if the process crashes first")
  func sendLost() {
    let crash = PlannedFault.once(at: .milliseconds(5), for: .milliseconds(1), .crash(hosts(0)))
    var first = Probe([(.zero, .append(1)), (.zero, .sync(1)), (.zero, .sendAfter(1, to: 1, after: 1))])
    first.script.append((.seconds(9), .exit))
    var harness = ProbeHarness([first, Probe()], disk: Self.slow, faults: [crash])
    harness.run(for: .milliseconds(12))
    #expect(harness[1].numbers.isEmpty)
    #expect(harness.record(0).effects[FaultRecord.Effect.recordsLost.rawValue] == 1)
  }

  @Test("A failed sync is reported, stores nothing, and releases no messages that wait for it")
  func failure() {
    let broken = DiskChange(failure: .one, unsynced: .lost).applied(to: .standard)
    let crash = PlannedFault.once(at: .milliseconds(9), for: .milliseconds(1), .crash(hosts(0)))
    var harness = ProbeHarness(
      [Probe([(.zero, .append(1)), (.zero, .sync(1)), (.zero, .sendAfter(1, to: 1, after: 1))]), Probe()],
      disk: broken, faults: [crash])
    harness.run(for: .milliseconds(8))
    #expect(harness[0].lines.contains { $0.heard == .failed(1) })
    #expect(harness[1].numbers.isEmpty)
    harness.run(for: .milliseconds(2))
    #expect(harness[0].lines.first?.heard == .recovered([], restarts: 1))
  }

  @Test("Syncs fail with the configured probability")
  func failureShare() {
    let profile = DiskChange(sync: .constant(.microseconds(1)), failure: Ratio(1, 10), unsynced: .lost)
      .applied(to: .standard)
    let script = (1...2000).flatMap { number -> [(at: Nanoseconds, act: Probe.ScriptAction)] in
      [(.milliseconds(Int64(number)), .append(1)), (.milliseconds(Int64(number)), .sync(UInt64(number)))]
    }
    var harness = ProbeHarness([Probe(script), Probe()], disk: profile)
    harness.run(for: .seconds(3))
    let failed = harness[0].lines.count { if case .failed = $0.heard { true } else { false } }
    #expect((150...250).contains(failed))
  }

  @Test("A disk fault changes only its own settings while it lasts, and counts affected syncs")
  func changed() {
    let slowSync = DiskChange(sync: .constant(.milliseconds(30)))
    let slowWrite = DiskChange(write: .constant(.milliseconds(5)))
    let faults: [PlannedFault] = [
      .once(1, at: .milliseconds(10), for: .milliseconds(100), .disk(hosts(0), slowSync)),
      .once(2, at: .milliseconds(50), for: .milliseconds(200), .disk(hosts(0), slowWrite)),
    ]
    // 1 ms, then 30, then 5 + 30, then 5 + 1, then 1 again.
    let moments: [(Nanoseconds, UInt64)] = [
      (.milliseconds(2), 1), (.milliseconds(12), 2), (.milliseconds(60), 3), (.milliseconds(150), 4),
      (.milliseconds(300), 5),
    ]
    let script = moments.flatMap {
      [(at: $0.0, act: Probe.ScriptAction.append($0.1)), (at: $0.0, act: .sync($0.1))]
    }
    var harness = ProbeHarness([Probe(script), Probe(script)], faults: faults)
    harness.run(for: .milliseconds(400))
    func lengths(_ host: Int) -> [Int64] {
      harness[host].lines.compactMap { line in
        guard case .written(let number) = line.heard else { return nil }
        return (line.at - moments[Int(number) - 1].0).count / 1_000_000
      }
    }
    #expect(lengths(0) == [1, 30, 35, 6, 1])
    #expect(lengths(1) == [1, 1, 1, 1, 1])
    #expect(harness.record(0).effects[FaultRecord.Effect.syncsAffected.rawValue] == 2)
    #expect(harness.record(1).effects[FaultRecord.Effect.syncsAffected.rawValue] == 2)
  }
}
