import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage

extension ProcessDisk {
  /// Counts of the non-durable records that a crash lost, tore or preserved.
  @usableFromInline struct CrashOutcome: Hashable, Sendable {
    var lost = 0
    var torn = 0
    var survived = 0
    /// The number of records whose sync was silently dropped, but which survived because `DiskBudget` forbade the
    /// loss.
    var spared = 0
    /// The faults that caused the loss of supposedly durable data by dropping a sync. There is one fault index for
    /// each lost or torn record.
    var reportedAndLost: ContiguousArray<Int32> = []
  }

  /// Applies a crash to the disk. The first `kept` cached operations always survive. For the remaining operations,
  /// `CrashRule` calls `survives` to decide what is preserved.
  mutating func crash(keeping kept: Int, survives: @escaping (UInt64) -> Bool) -> CrashOutcome {
    var crashOutcome = CrashOutcome()
    var rule = CrashRule<FileID>(sectorSize: DiskProfile.sector, survives: survives)
    // Flush the kept operations first, because they need their files' directory entries.
    if kept > 0 { journal.flush(kept, to: &files) }
    files.settleNames(&rule, &crashOutcome)
    var tails = Array(repeating: RecordFiles<Record>.Tail(), count: files.durable.count)
    for (operation, fault) in journal.crash() {
      let before = crashOutcome.lost + crashOutcome.torn
      files.settle(operation, &tails[Int(operation.file.rawValue)], &rule, &crashOutcome)
      if let fault, crashOutcome.lost + crashOutcome.torn > before { crashOutcome.reportedAndLost.append(fault) }
    }
    for file in tails.indices { files.trim(FileID(UInt8(file)), &tails[file]) }
    // Whatever survives a crash is durable, so a later crash cannot remove it.
    files.nameFilesWithRecords()
    freeAt = .zero
    return crashOutcome
  }

  /// For each record written by the first `count` operations in the disk cache, returns the fault that caused the
  /// record's sync to be dropped.
  func faultsOfCachedRecords(among count: Int) -> ContiguousArray<Int32> {
    ContiguousArray(zip(journal.cached, journal.cachedBy).prefix(count).filter { $0.0.needsSpace }.map(\.1))
  }

  mutating func wipe() {
    for file in files.durable.indices { files.durable[file] = FileContent() }
    files.damagedRecords.removeAll()
    files.isNamed = 0
    files.isNew = true
    isImpaired = true
  }
}

/// Applies a `CrashRule` to record files.
extension RecordFiles {
  fileprivate typealias CrashCounts = ProcessDisk<Record>.CrashOutcome

  /// Tracks the end of a file while a simulated crash decides which of the file's non-durable changes survive.
  fileprivate struct Tail {
    /// The size of the file in bytes after the writes processed so far. Computed lazily, and nil until first use.
    var bytes: Int?
    /// The number of unwritten records at the end of the file.
    var blank = 0
  }

  /// Decides which unsynced directory entries survive. A new or replaced file whose entry is lost reverts to its
  /// old state.
  fileprivate mutating func settleNames(_ rule: inout CrashRule<FileID>, _ crashOutcome: inout CrashCounts) {
    let surviving = rule.survivingRenames(of: renames.count)
    for (file, content) in renames.prefix(surviving) { replace(file, with: content) }
    crashOutcome.survived += surviving
    crashOutcome.lost += renames.count - surviving
    renames.removeAll()
    for file in durable.indices where isNamed >> UInt8(file) & 1 == 0 && !durable[file].isEmpty {
      guard !rule.keepsOrderedChange(of: FileID(UInt8(file))) else { continue }
      crashOutcome.lost += durable[file].count
      truncate(FileID(UInt8(file)), keeping: 0)
    }
  }

  fileprivate mutating func settle(
    _ operation: Operation, _ tail: inout Tail, _ rule: inout CrashRule<FileID>, _ crashOutcome: inout CrashCounts
  ) {
    guard !rule.isClosed(operation.file) else {
      if operation.needsSpace { crashOutcome.lost += 1 }
      return
    }
    switch operation {
    case .append(let record, let file): settle(record, of: file, &tail, &rule, &crashOutcome)
    case .truncate(let file, let keeping):
      trim(file, &tail)
      guard rule.keepsOrderedChange(of: file) else { return }
      truncate(file, keeping: keeping)
      tail = Tail()
    case .discard(let file, let position):
      // Later records keep their positions even if earlier ones are lost, so nothing is trimmed here.
      guard rule.keepsOrderedChange(of: file, keepsSectors: true) else { return }
      discard(file, before: position)
      tail.blank = min(tail.blank, durable[Int(file.rawValue)].count)
    case .replace(let file, let record):
      guard rule.keepsOrderedChange(of: file) else { return crashOutcome.lost += 1 }
      replace(file, with: FileContent(record))
      // The content was replaced, so reset the tail state.
      tail = Tail()
      crashOutcome.survived += 1
    }
  }

  private mutating func settle(
    _ record: Record, of file: FileID, _ tail: inout Tail, _ rule: inout CrashRule<FileID>,
    _ crashOutcome: inout CrashCounts
  ) {
    let index = Int(file.rawValue)
    let first = tail.bytes ?? durable[index].records.reduce(0) { $0 + $1.storedSize }
    let bytes = first..<first + max(1, record.storedSize)
    let written = rule.survivingParts(of: bytes, in: file).reduce(0) { $0 + $1.count }
    tail.bytes = bytes.upperBound
    tail.blank = written == 0 ? tail.blank + 1 : 0
    switch written {
    case bytes.count: crashOutcome.survived += 1
    case 0: crashOutcome.lost += 1
    default: crashOutcome.torn += 1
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
