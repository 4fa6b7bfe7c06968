import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage

extension ProcessDisk {
  /// What became of the records that were not durable.
  @usableFromInline struct CrashOutcome: Hashable, Sendable {
    var lost = 0
    var torn = 0
    var survived = 0
    /// The number of records that lost syncs had covered, and that survive only because of the disk budget.
    var spared = 0
    /// For each lost or torn record that had been reported as durable, the fault that had lost its sync.
    var reportedAndLost: ContiguousArray<Int32> = []
  }

  /// The process crashes. The first `kept` cached operations survive in any case. `survives` is that of `CrashRule`.
  mutating func crash(keeping kept: Int, survives: @escaping (UInt64) -> Bool) -> CrashOutcome {
    var remains = CrashOutcome()
    var rule = CrashRule<FileID>(sectorSize: DiskProfile.sector, survives: survives)
    // The kept operations come first, because they need the names of their files.
    if kept > 0 { journal.flush(kept, to: &files) }
    files.settleNames(&rule, &remains)
    var tails = Array(repeating: RecordFiles<Record>.Tail(), count: files.durable.count)
    for (operation, fault) in journal.crash() {
      let before = remains.lost + remains.torn
      files.settle(operation, &tails[Int(operation.file.rawValue)], &rule, &remains)
      if let fault, remains.lost + remains.torn > before { remains.reportedAndLost.append(fault) }
    }
    for file in tails.indices { files.trim(FileID(UInt8(file)), &tails[file]) }
    // What a process finds after a crash is on the disk, and no later crash can remove it.
    files.nameFilesWithRecords()
    freeAt = .zero
    return remains
  }

  /// For each record among the first `count` operations that lost syncs covered, the fault that had lost its sync.
  func faultsOfCachedRecords(among count: Int) -> ContiguousArray<Int32> {
    ContiguousArray(zip(journal.cached, journal.cachedBy).prefix(count).filter { $0.0.needsRoom }.map(\.1))
  }

  mutating func wipe() {
    for file in files.durable.indices { files.durable[file] = FileContent() }
    files.damagedRecords.removeAll()
    files.isNamed = 0
    files.isNew = true
    isImpaired = true
  }
}

/// What the rule of a crash means for records.
extension RecordFiles {
  fileprivate typealias Remains = ProcessDisk<Record>.CrashOutcome

  /// The end of a file while its changes that were not durable are settled.
  fileprivate struct Tail {
    /// The size of the file so far, in bytes; nil until it is needed.
    var bytes: Int?
    /// The number of unwritten records at the end of the file.
    var blank = 0
  }

  /// Without its name, a new or replaced file has its old state.
  fileprivate mutating func settleNames(_ rule: inout CrashRule<FileID>, _ remains: inout Remains) {
    let surviving = rule.survivingRenames(of: renames.count)
    for (file, content) in renames.prefix(surviving) { replace(file, with: content) }
    remains.survived += surviving
    remains.lost += renames.count - surviving
    renames.removeAll()
    for file in durable.indices where isNamed >> UInt8(file) & 1 == 0 && !durable[file].isEmpty {
      guard !rule.keepsOrderedChange(of: FileID(UInt8(file))) else { continue }
      remains.lost += durable[file].count
      truncate(FileID(UInt8(file)), keeping: 0)
    }
  }

  fileprivate mutating func settle(
    _ operation: Operation, _ tail: inout Tail, _ rule: inout CrashRule<FileID>, _ remains: inout Remains
  ) {
    guard !rule.isClosed(operation.file) else {
      if operation.needsRoom { remains.lost += 1 }
      return
    }
    switch operation {
    case .append(let record, let file): settle(record, of: file, &tail, &rule, &remains)
    case .truncate(let file, let keeping):
      trim(file, &tail)
      guard rule.keepsOrderedChange(of: file) else { return }
      truncate(file, keeping: keeping)
      tail = Tail()
    case .discard(let file, let position):
      // Later records keep their positions, whatever became of earlier ones, so nothing is trimmed here.
      guard rule.keepsOrderedChange(of: file, keepsSectors: true) else { return }
      discard(file, before: position)
      tail.blank = min(tail.blank, durable[Int(file.rawValue)].count)
    case .replace(let file, let record):
      guard rule.keepsOrderedChange(of: file) else { return remains.lost += 1 }
      replace(file, with: FileContent(record))
      // The old content is gone, and with it the state of its end.
      tail = Tail()
      remains.survived += 1
    }
  }

  private mutating func settle(
    _ record: Record, of file: FileID, _ tail: inout Tail, _ rule: inout CrashRule<FileID>, _ remains: inout Remains
  ) {
    let index = Int(file.rawValue)
    let first = tail.bytes ?? durable[index].records.reduce(0) { $0 + $1.storedSize }
    let bytes = first..<first + max(1, record.storedSize)
    let written = rule.survivingParts(of: bytes, in: file).reduce(0) { $0 + $1.count }
    tail.bytes = bytes.upperBound
    tail.blank = written == 0 ? tail.blank + 1 : 0
    switch written {
    case bytes.count: remains.survived += 1
    case 0: remains.lost += 1
    default: remains.torn += 1
    }
    if written < bytes.count {
      damagedRecords.append(DamagedRecord(file: file, position: durable[index].end, kind: .torn, fault: -1))
    }
    durable[index].append(record)
  }

  /// Removes the unwritten records at the end of a file.
  fileprivate mutating func trim(_ file: FileID, _ tail: inout Tail) {
    guard tail.blank > 0 else { return }
    truncate(file, keeping: durable[Int(file.rawValue)].end - tail.blank)
    tail.blank = 0
  }
}
