import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineTestTraits
import Testing

@Suite("Disk faults")
struct DiskFaultTests {
  typealias Script = [(at: Nanoseconds, act: Probe.ScriptAction)]

  /// A disk whose syncs take ten milliseconds.
  static func disk(_ change: DiskChange = DiskChange()) -> DiskProfile {
    change.applied(to: DiskChange(sync: .constant(.milliseconds(10))).applied(to: .standard))
  }

  static func crash(_ id: UInt32 = 1, at: Int64) -> PlannedFault {
    .once(id, at: .milliseconds(at), for: .milliseconds(1), .crash(hosts(0)))
  }

  /// A simulation that has run for `time` milliseconds. Only the first of `count` probes has the script.
  static func harness(
    _ script: Script, seed: UInt64 = 1, disk: DiskProfile = disk(), budget: DiskBudget = .recoverable,
    count: Int = 2, faults: [PlannedFault], after time: Int64
  ) -> ProbeHarness {
    let probes = [Probe(script)] + Array(repeating: Probe(), count: count - 1)
    var harness = ProbeHarness(probes, seed: seed, disk: disk, faults: faults, budget: budget)
    harness.run(for: .milliseconds(time))
    return harness
  }

  /// Returns a short description of each recovered record.
  static func words(_ harness: ProbeHarness, _ host: Int = 0) -> [String] {
    let file = harness[host].disk
    return (file.first..<(file.first + file.count)).map {
      switch file[$0] {
      case .intact(let record): "\(record.number)"
      case .torn: "torn"
      case .damaged: "damaged"
      case .misplaced(let from): "misplaced from \(from)"
      }
    }
  }

  // MARK: Crashes

  @Test("A crash can keep any subset of the unsynced records")
  func unsynced() {
    // Each record fills a sector.
    let script: Script =
      [(.zero, .append(1, size: 512)), (.zero, .sync(1))]
      + (2...4).map {
        (.milliseconds(12), .append($0, size: 512))
      }
    var found: Set<[String]> = []
    for seed: UInt64 in 1...400 {
      found.insert(Self.words(Self.harness(script, seed: seed, faults: [Self.crash(at: 13)], after: 15)))
    }
    // Every subset of the three. A missing record before one that survived is torn.
    #expect(
      found == [
        ["1"], ["1", "2"], ["1", "torn", "3"], ["1", "2", "3"], ["1", "torn", "torn", "4"],
        ["1", "2", "torn", "4"],
        ["1", "torn", "3", "4"], ["1", "2", "3", "4"],
      ])
  }

  @Test("If a file replacement survives a crash, lost records of the old file do not affect it")
  func replacedAndAppended() {
    let script: Script = [
      (.zero, .append(1, size: 512)), (.zero, .sync(1)), (.milliseconds(12), .append(2, size: 512)),
      (.milliseconds(12), .replace(5)), (.milliseconds(12), .append(6, size: 512)),
    ]
    var found: Set<[String]> = []
    for seed: UInt64 in 1...400 {
      found.insert(Self.words(Self.harness(script, seed: seed, faults: [Self.crash(at: 13)], after: 15)))
    }
    // The old file with or without its last record, or the new one, with or without the record after it.
    #expect(found == [["1"], ["1", "2"], ["5"], ["5", "6"], ["5", "torn"]])
  }

  @Test("Records appended to a replaced file survive a crash once its directory is synced")
  func appendedToReplacement() {
    let script: Script = [
      (.zero, .append(1)), (.zero, .sync(1)), (.milliseconds(12), .replace(5)),
      (.milliseconds(12), .sync(2, directory: false)), (.milliseconds(24), .append(6)),
      (.milliseconds(24), .sync(3)),
    ]
    for seed: UInt64 in 1...50 {
      #expect(Self.words(Self.harness(script, seed: seed, faults: [Self.crash(at: 40)], after: 42)) == ["5", "6"])
    }
  }

  @Test("A crash can tear a record of several sectors, and keeps or loses each sector as a whole", .slow)
  func sectors() {
    let long: Script = [(.zero, .append(1, size: 2048))]
    let short: Script = (1...4).map { (.zero, .append($0, size: 64)) }
    var torn = 0
    var counts: Set<Int> = []
    for seed: UInt64 in 1...200 {
      let harness = Self.harness(long, seed: seed, faults: [Self.crash(at: 5)], after: 7)
      if Self.words(harness) == ["torn"] {
        torn += 1
        #expect(harness.record(0).effects[FaultRecord.Effect.recordsTorn.rawValue] == 1)
      }
      counts.insert(Self.words(Self.harness(short, seed: seed, faults: [Self.crash(at: 5)], after: 7)).count)
    }
    #expect(torn > 20)
    #expect(counts == [0, 4])
  }

  @Test("A record appended after a truncation survives a crash only if the truncation does")
  func truncation() {
    let script: Script = [
      (.zero, .append(1)), (.zero, .append(2)), (.zero, .sync(1)), (.milliseconds(12), .truncate(keeping: 1)),
      (.milliseconds(12), .append(3)),
    ]
    var found: Set<[String]> = []
    for seed: UInt64 in 1...200 {
      found.insert(Self.words(Self.harness(script, seed: seed, faults: [Self.crash(at: 13)], after: 15)))
    }
    #expect(found == [["1", "2"], ["1"], ["1", "3"]])
  }

  @Test("Records keep their positions if a crash follows a discard")
  func discarding() {
    let script: Script = [
      (.zero, .append(1)), (.zero, .append(2)), (.zero, .sync(1)), (.milliseconds(12), .append(3, size: 512)),
      (.milliseconds(12), .discard(before: 1)), (.milliseconds(12), .append(4, size: 512)),
    ]
    var found: Set<[String]> = []
    for seed: UInt64 in 1...400 {
      let harness = Self.harness(script, seed: seed, faults: [Self.crash(at: 13)], after: 15)
      found.insert(["\(harness[0].disk.first)"] + Self.words(harness))
      for (index, word) in Self.words(harness).enumerated() where word != "torn" {
        #expect(Int(word) == harness[0].disk.first + index + 1)
      }
    }
    #expect(found.contains(["1", "2", "torn", "4"]) || found.contains(["1", "2", "torn", "torn"]))
    #expect(found.contains(["0", "1", "2"]) && found.contains(["1", "2", "3", "4"]))
  }

  // MARK: File names

  @Test("A crash can remove a new file unless its directory was synced", arguments: [false, true])
  func newFile(_ syncsDirectory: Bool) {
    let script: Script = [(.zero, .append(1)), (.zero, .sync(1, directory: syncsDirectory))]
    var found: Set<[String]> = []
    for seed: UInt64 in 1...100 {
      found.insert(Self.words(Self.harness(script, seed: seed, faults: [Self.crash(at: 20)], after: 22)))
    }
    #expect(found == (syncsDirectory ? [["1"]] : [["1"], []]))
  }

  @Test("A new file that loses its name also loses the records that were appended after its last sync")
  func newFileWithPendingRecords() {
    let script: Script = [
      (.zero, .append(1)), (.zero, .sync(1, directory: false)), (.milliseconds(12), .append(2)),
    ]
    let found = (1...100).map {
      Self.words(Self.harness(script, seed: $0, faults: [Self.crash(at: 20)], after: 22))
    }
    #expect(Set(found) == [[], ["1"], ["1", "2"]])
  }

  @Test("A new file that has survived a crash without any sync survives the next one too")
  func newFileAndTwoCrashes() {
    // Only the first incarnation lives long enough to append.
    let script: Script = [(.milliseconds(15), .append(1))]
    let faults = [Self.crash(at: 20), Self.crash(2, at: 30)]
    func found(after time: Int64) -> [[String]] {
      (1...100).map { Self.words(Self.harness(script, seed: $0, faults: faults, after: time)) }
    }
    #expect(Set(found(after: 22)) == [[], ["1"]])
    #expect(found(after: 32) == found(after: 22))
  }

  @Test("A crash can undo a file replacement unless its directory was synced", arguments: [false, true])
  func replaced(_ syncsDirectory: Bool) {
    let script: Script = [
      (.zero, .replace(1)), (.zero, .sync(1)), (.milliseconds(12), .replace(2)),
      (.milliseconds(12), .sync(2, directory: syncsDirectory)),
    ]
    var found: Set<[String]> = []
    for seed: UInt64 in 1...100 {
      found.insert(Self.words(Self.harness(script, seed: seed, faults: [Self.crash(at: 30)], after: 32)))
    }
    #expect(found == (syncsDirectory ? [["2"]] : [["1"], ["2"]]))
  }

  // MARK: Failed and lost syncs

  @Test("A successful sync does not write the records of an earlier failed sync")
  func retriedSync() {
    let fails = PlannedFault.once(1, at: .zero, for: .milliseconds(5), .disk(hosts(0), DiskChange(failure: .one)))
    let script: Script = [
      (.milliseconds(1), .append(1)), (.milliseconds(1), .sync(1)), (.milliseconds(20), .append(2)),
      (.milliseconds(20), .sync(2)),
    ]
    let harness = Self.harness(script, faults: [fails, Self.crash(2, at: 40)], after: 42)
    #expect(Self.words(harness) == ["torn", "2"])
    #expect(harness.record(0).effects[FaultRecord.Effect.syncsFailed.rawValue] == 1)
  }

  @Test("Records of a lost sync survive a crash only if a later sync has written them")
  func lostSync() {
    let lies = PlannedFault.once(1, at: .zero, for: .milliseconds(5), .disk(hosts(0), DiskChange(lost: .one)))
    let script: Script = [
      (.milliseconds(1), .append(1)), (.milliseconds(1), .sync(1)), (.milliseconds(30), .append(2)),
      (.milliseconds(30), .sync(2)),
    ]
    let disk = Self.disk(DiskChange(unsynced: .lost))
    func found(crash: Int64) -> [String] {
      let harness = Self.harness(
        script, disk: disk, budget: .unlimited, faults: [lies, Self.crash(2, at: crash)], after: crash + 2)
      #expect(harness.record(0).effects[FaultRecord.Effect.syncsLost.rawValue] == 1)
      return Self.words(harness)
    }
    #expect(found(crash: 25) == [])
    #expect(found(crash: 45) == ["1", "2"])
  }

  @Test("The disk budget allows a lost sync only if a majority still stores the record", arguments: [0, 2, 3])
  func spareCopies(_ others: Int) {
    let script: Script = [(.milliseconds(1), .append(1)), (.milliseconds(1), .sync(1))]
    let lies = PlannedFault.once(1, at: .zero, for: .milliseconds(5), .disk(hosts(0), DiskChange(lost: .one)))
    let probes = [Probe(script)] + (0..<4).map { Probe($0 < others ? script : []) }
    var harness = ProbeHarness(
      probes, disk: Self.disk(DiskChange(unsynced: .lost)), faults: [lies, Self.crash(2, at: 25)])
    harness.run(for: .milliseconds(27))
    #expect(Self.words(harness) == (others == 3 ? [] : ["1"]))
    let record = harness.record(0)
    #expect(Self.counts(record, .syncsLost, .syncedRecordsLost) == [1, others == 3 ? 1 : 0])
    #expect(Self.counts(record, .recordsSpared, .disksSpared) == (others == 3 ? [0, 0] : [1, 1]))
    #expect(record.wasIneffective == (others < 3))
    #expect(Self.counts(harness.record(1), .recordsSpared, .disksSpared) == [others == 3 ? 0 : 1, 0])
  }

  @Test("If the disk budget keeps the records of a lost sync, it keeps their new file with its earlier records")
  func sparedRecordsOfNewFile() {
    let script: Script = [
      (.zero, .append(1)), (.zero, .sync(1, directory: false)), (.milliseconds(21), .append(2)),
      (.milliseconds(21), .sync(2)),
    ]
    let lies = PlannedFault.once(
      1, at: .milliseconds(20), for: .milliseconds(5), .disk(hosts(0), DiskChange(lost: .one)))
    let disk = Self.disk(DiskChange(unsynced: .lost))
    let harness = Self.harness(script, disk: disk, faults: [lies, Self.crash(2, at: 40)], after: 42)
    #expect(Self.words(harness) == ["1", "2"])
  }

  static func counts(_ record: FaultRecord, _ effects: FaultRecord.Effect...) -> [UInt64] {
    effects.map { record.effects[$0.rawValue] }
  }

  @Test("A lost sync has no effect if no crash follows")
  func harmlessLostSync() {
    let lies = PlannedFault.once(1, at: .zero, for: .milliseconds(5), .disk(hosts(0), DiskChange(lost: .one)))
    let harness = Self.harness(
      [(.milliseconds(1), .append(1)), (.milliseconds(1), .sync(1))], faults: [lies], after: 50)
    #expect(Self.counts(harness.record(0), .syncsLost) == [1] && !harness.record(0).hadEffect)
  }

  @Test("The effects of a disk fault exclude sync failures that the disk's profile causes")
  func ownEffects() {
    let slow = PlannedFault.once(
      1, at: .zero, for: .milliseconds(5), .disk(hosts(0), DiskChange(sync: .constant(.milliseconds(9)))))
    let harness = Self.harness(
      [(.milliseconds(1), .append(1)), (.milliseconds(1), .sync(1))], disk: Self.disk(DiskChange(failure: .one)),
      faults: [slow], after: 50)
    #expect(Self.counts(harness.record(0), .syncsAffected, .syncsFailed) == [1, 0])
  }

  // MARK: Full and stalled disks

  @Test("A full disk rejects appends but performs truncations")
  func full() {
    let full = PlannedFault.once(
      1, at: .milliseconds(20), for: .milliseconds(60), .disk(hosts(0), DiskChange(isFull: true)))
    let script: Script = [
      (.zero, .append(1)), (.zero, .append(2)), (.zero, .sync(1)), (.milliseconds(30), .truncate(keeping: 1)),
      (.milliseconds(30), .sync(2)), (.milliseconds(50), .append(3)), (.milliseconds(50), .sync(3)),
    ]
    let harness = Self.harness(script, faults: [full], after: 100)
    let outcomes = harness[0].lines.map(\.heard).filter { $0 != .recovered([], restarts: 0) }
    #expect(outcomes == [.written(1), .written(2), .failed(3)])
  }

  @Test("Syncs on a stalled disk complete when the stall ends")
  func stalls() {
    let stall = PlannedFault.once(
      1, at: .milliseconds(5), for: .milliseconds(95), .disk(hosts(0), DiskChange(stalls: true)))
    let script: Script = [(.zero, .append(1)), (.zero, .sync(1))]
    let harness = Self.harness(script, faults: [stall], after: 200)
    #expect(harness[0].lines.last == Probe.Line(at: .milliseconds(100), heard: .written(1)))
    #expect(harness.record(0).effects[FaultRecord.Effect.syncsStalled.rawValue] == 1)
  }

  // MARK: Damage

  static let five: Script = (1...5).map { (.zero, .append($0)) } + [(.zero, .sync(1))]

  @Test("Damaged records have an effect only if a restarted process reads them", arguments: [false, true])
  func damage(_ crashes: Bool) {
    let damage = PlannedFault.once(1, at: .milliseconds(20), for: .zero, .damage(hosts(0), records: 2))
    let faults = [damage] + (crashes ? [Self.crash(2, at: 30)] : [])
    let harness = Self.harness(Self.five, count: 3, faults: faults, after: 50)
    #expect(Self.words(harness).count { $0 == "damaged" } == (crashes ? 2 : 0))
    #expect(harness.record(0).effects[FaultRecord.Effect.recordsDamaged.rawValue] == 2)
    #expect(harness.record(0).hadEffect == crashes)
  }

  @Test("A record that overwrites a damaged one is intact")
  func overwritten() {
    let damage = PlannedFault.once(1, at: .milliseconds(20), for: .zero, .damage(hosts(0), records: 5))
    let script =
      Self.five + [
        (.milliseconds(30), .truncate(keeping: 0)), (.milliseconds(30), .append(9)), (.milliseconds(30), .sync(2)),
      ]
    let harness = Self.harness(script, count: 3, faults: [damage, Self.crash(2, at: 60)], after: 62)
    #expect(Self.words(harness) == ["9"])
  }

  @Test("A misdirected write overwrites another record and is missing from its own position")
  func misdirected() {
    let script: Script = [
      (.zero, .append(1)), (.zero, .sync(1)), (.milliseconds(12), .append(2)), (.milliseconds(12), .sync(2)),
    ]
    let disk = Self.disk(DiskChange(misdirected: .one))
    let harness = Self.harness(script, disk: disk, count: 3, faults: [Self.crash(at: 30)], after: 32)
    #expect(Self.words(harness) == ["misplaced from 1", "torn"])
  }

  @Test("A process that starts on a wiped disk finds it empty and is told that it is new")
  func wiped() {
    let wipe = PlannedFault.once(1, at: .milliseconds(20), for: .milliseconds(5), .wipe(hosts(0)))
    let harness = Self.harness(Self.five, count: 3, faults: [wipe], after: 40)
    #expect(harness[0].disk.count == 0 && harness[0].hasNewDisk && !harness[1].hasNewDisk)
    #expect(harness.record(0).effects[FaultRecord.Effect.disksWiped.rawValue] == 1)
    #expect(!harness.record(0).wasIneffective)
  }

  @Test(
    "A wipe that the disk budget forbids is skipped, and the fault record says so",
    arguments: [DiskBudget.recoverable, .unlimited])
  func sparedWipe(_ budget: DiskBudget) {
    let wipe = PlannedFault.once(1, at: .milliseconds(20), for: .milliseconds(5), .wipe(hosts(0)))
    let harness = Self.harness(Self.five, budget: budget, count: 2, faults: [wipe], after: 40)
    let isSpared = budget == .recoverable
    #expect(harness[0].disk.count == (isSpared ? 5 : 0))
    #expect(
      Self.counts(harness.record(0), .disksWiped, .disksSpared, .recordsSpared)
        == (isSpared ? [0, 1, 5] : [1, 0, 0]))
    #expect(harness.record(0).wasIneffective == isSpared)
  }

  @Test(
    "After another crash, a process is told of its new disk only if the disk is still empty",
    arguments: [(30, true), (60, false)] as [(Int64, Bool)])
  func wipedAndCrashed(at moment: Int64, _ isToldAgain: Bool) {
    let wipe = PlannedFault.once(1, at: .milliseconds(20), for: .milliseconds(5), .wipe(hosts(0)))
    let harness = Self.harness(Self.five, count: 3, faults: [wipe, Self.crash(2, at: moment)], after: moment + 2)
    #expect(harness[0].hasNewDisk == isToldAgain)
  }

  @Test("The disk budget keeps a majority of the disks intact", arguments: [(2, 0), (3, 1), (4, 1), (5, 2)])
  func majority(_ nodes: Int, _ damaged: Int) {
    let everyone = (0..<UInt32(nodes)).map { NodeID($0) }
    let damage = PlannedFault.once(1, at: .milliseconds(20), for: .zero, .damage(.hosts(everyone), records: 1))
    var spared: UInt64 = 0
    func count(_ budget: DiskBudget) -> UInt64 {
      var harness = ProbeHarness(
        Array(repeating: Probe(Self.five), count: nodes), disk: Self.disk(), faults: [damage], budget: budget)
      harness.run(for: .milliseconds(30))
      spared = harness.record(0).effects[FaultRecord.Effect.disksSpared.rawValue]
      return harness.record(0).effects[FaultRecord.Effect.recordsDamaged.rawValue]
    }
    #expect(count(.recoverable) == damaged)
    #expect(spared == UInt64(nodes - damaged))
    #expect(count(.unlimited) == nodes)
  }

  @Test("Once a node has repaired its disk, the disk budget allows damage to another one")
  func repaired() {
    let hosts: [Selector] = [hosts(0), hosts(1), hosts(2)]
    let faults = hosts.enumerated().map { number, host in
      PlannedFault.once(
        UInt32(number + 1), at: .milliseconds(20 + 20 * Int64(number)), for: .zero, .damage(host, records: 1))
    }
    let mends =
      Self.five + [
        (.milliseconds(25), .truncate(keeping: 0)), (.milliseconds(25), .append(9)), (.milliseconds(25), .sync(2)),
      ]
    var harness = ProbeHarness(
      [Probe(mends), Probe(Self.five), Probe(Self.five)], disk: Self.disk(), faults: faults)
    harness.run(for: .milliseconds(100))
    let damaged = (0..<3).map { harness.record($0).effects[FaultRecord.Effect.recordsDamaged.rawValue] }
    #expect(damaged == [1, 1, 0], "the first node has repaired its disk, but the second has not")
  }
}
