import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage

/// The disk of one process: its durable files, and the journal of the changes that are not durable yet.
@usableFromInline struct ProcessDisk<Record: StoredRecord>: Sendable {
  @usableFromInline var files = RecordFiles<Record>()
  @usableFromInline var journal = Journal<RecordFiles<Record>.Operation>()
  /// The time at which the disk finishes all queued operations.
  @usableFromInline var freeAt = Instant.zero
  /// The number of writes that were assigned a random duration, across all incarnations of the process. `synced`
  /// counts syncs in the same way.
  @usableFromInline var written: UInt64 = 0
  @usableFromInline var synced: UInt64 = 0
  /// The number of appends so far that were at risk of being misdirected (written to the wrong location), including
  /// those that were written correctly.
  @usableFromInline var misdirections: UInt64 = 0
  /// Whether durable data was lost and the process may not have repaired the loss yet.
  @usableFromInline var isImpaired = false

  @inlinable
  init() {}

  /// Creates a disk that already contains files.
  init(holding contents: [(FileID, ContiguousArray<Record>)]) {
    for (file, records) in contents { files.replace(file, with: FileContent(records)) }
  }

  /// Whether the latest sync covers an operation that needs free space.
  @usableFromInline var lastSyncNeedsSpace: Bool {
    guard let sync = journal.syncs.last else { return false }
    return journal.pending.withElements { $0.suffix(sync.changes).contains { $0.needsSpace } }
  }

  @inlinable
  mutating func endSync(_ outcome: SyncOutcome) { journal.endSync(outcome, on: &files) }
}

/// The durable files of a simulated process, each a sequence of records.
@usableFromInline struct RecordFiles<Record: StoredRecord>: Medium, Sendable {
  @usableFromInline enum Operation: Sendable {
    case append(Record, FileID)
    case truncate(FileID, keeping: Int)
    case discard(FileID, before: Int)
    case replace(FileID, Record)

    @usableFromInline var file: FileID {
      switch self {
      case .append(_, let file), .truncate(let file, _), .discard(let file, _), .replace(let file, _): file
      }
    }

    /// Whether the operation needs free space on the disk.
    @usableFromInline var needsSpace: Bool {
      switch self {
      case .append, .replace: true
      case .truncate, .discard: false
      }
    }
  }

  /// A marker for a record that has become unreadable. The record's original content stays in `durable` until it is
  /// overwritten.
  @usableFromInline struct DamagedRecord: Hashable, Sendable {
    @usableFromInline let file: FileID
    @usableFromInline let position: Int
    @usableFromInline let kind: StoredFile<Record>.DamagedRecord.Kind
    /// The index of the fault that caused the damage; -1 for records torn by a crash or a failed write.
    @usableFromInline let fault: Int32
  }

  /// The durable content of each file, which survives a crash. Records listed in `damagedRecords` are unreadable.
  @usableFromInline var durable = [FileContent<Record>](repeating: FileContent(), count: StepLimits.files)
  /// The damaged records, unordered. The list is usually short.
  @usableFromInline var damagedRecords: ContiguousArray<DamagedRecord> = []
  /// A bit mask of the files whose directory entries are durable.
  @usableFromInline var isNamed: UInt8 = 0
  /// The new content of each replaced file whose data is durable but whose rename is not durable yet. The content
  /// includes writes made after the replacement.
  @usableFromInline var renames: ContiguousArray<(file: FileID, content: FileContent<Record>)> = []
  /// Whether the disk was replaced with an empty one. The process is told this each time it starts, until it stores
  /// data on the new disk.
  @usableFromInline var isNew = false

  @inlinable
  init() {}

  @inlinable
  mutating func apply(_ operation: consuming Operation) {
    if !renames.isEmpty, let rename = renames.lastIndex(where: { $0.file == operation.file }) {
      return perform(consume operation, onRename: rename)
    }
    switch operation {
    case .append(let record, let file): durable[Int(file.rawValue)].append(record)
    case .truncate(let file, let keeping): truncate(file, keeping: keeping)
    case .discard(let file, let position): discard(file, before: position)
    case .replace(let file, let record): renames.append((file, FileContent(record)))
    }
  }

  /// Applies an operation to a replacement file whose rename is not durable yet.
  @usableFromInline mutating func perform(_ operation: consuming Operation, onRename rename: Int) {
    switch operation {
    case .append(let record, _): renames[rename].content.append(record)
    case .truncate(_, let keeping): renames[rename].content.truncate(keeping: keeping)
    case .discard(_, let position): renames[rename].content.discard(before: position)
    case .replace(let file, let record): renames.append((file, FileContent(record)))
    }
  }

  @usableFromInline mutating func truncate(_ file: FileID, keeping: Int) {
    durable[Int(file.rawValue)].truncate(keeping: keeping)
    if !damagedRecords.isEmpty { damagedRecords.removeAll { $0.file == file && $0.position >= keeping } }
  }

  @usableFromInline mutating func discard(_ file: FileID, before position: Int) {
    durable[Int(file.rawValue)].discard(before: position)
    guard !damagedRecords.isEmpty else { return }
    // A misdirected write damages two positions: the one that it overwrote, and its own, which looks as if it had never
    // been written. A process that discards the first has read it and knows that the second is missing. From then on
    // the second counts as damaged.
    for damagedRecord in damagedRecords where damagedRecord.file == file && damagedRecord.position < position {
      guard case .misplaced(let from) = damagedRecord.kind else { continue }
      for other in damagedRecords.indices
      where damagedRecords[other].file == file && damagedRecords[other].position == from {
        damagedRecords[other] = DamagedRecord(
          file: file, position: from, kind: .damaged, fault: damagedRecord.fault)
      }
    }
    damagedRecords.removeAll { $0.file == file && $0.position < position }
  }

  @usableFromInline mutating func fail(_ operation: consuming Operation) {
    switch operation {
    case .append(let record, let file):
      damagedRecords.append(
        DamagedRecord(file: file, position: durable[Int(file.rawValue)].end, kind: .torn, fault: -1))
      durable[Int(file.rawValue)].append(record)
    case .truncate(let file, let keeping): truncate(file, keeping: keeping)
    case .discard(let file, let position): discard(file, before: position)
    case .replace: break
    }
  }

  /// Syncs the directory, making pending renames and new directory entries durable.
  @inlinable mutating func syncNames() {
    for (file, content) in renames { replace(file, with: content) }
    renames.removeAll(keepingCapacity: true)
    nameFilesWithRecords()
    if isNamed != 0 { isNew = false }
  }

  @inlinable mutating func nameFilesWithRecords() {
    for file in durable.indices where !durable[file].isEmpty { isNamed |= 1 << UInt8(file) }
  }

  @usableFromInline mutating func replace(_ file: FileID, with content: FileContent<Record>) {
    durable[Int(file.rawValue)] = content
    isNamed |= 1 << UInt8(file.rawValue)
    if !damagedRecords.isEmpty { damagedRecords.removeAll { $0.file == file } }
  }

  /// Returns the state that a process reads from the disk at startup.
  func recovered(restarts: UInt64) -> Recovered<Record> {
    let files = durable.indices.map { file in
      let marks = damagedRecords.filter { Int($0.file.rawValue) == file }.sorted { $0.position < $1.position }
      return StoredFile(
        durable[file].records, from: durable[file].first,
        damagedRecords: marks.map { .init(position: $0.position, kind: $0.kind) })
    }
    return Recovered(files: files, restarts: restarts, isNewDisk: isNew)
  }
}

/// The records of one file, indexed by position. Records before `first` were discarded.
@usableFromInline struct FileContent<Record: StoredRecord>: Sendable {
  @usableFromInline private(set) var first = 0
  @usableFromInline private(set) var records: ContiguousArray<Record> = []

  @inlinable
  init() {}

  @usableFromInline init(_ record: Record) { records = [record] }

  init(_ records: ContiguousArray<Record>) { self.records = records }

  @inlinable var isEmpty: Bool { records.isEmpty }

  @inlinable
  var count: Int { records.count }

  @inlinable
  var end: Int { first + records.count }

  subscript(position: Int) -> Record? { position >= first && position < end ? records[position - first] : nil }

  @inlinable
  mutating func append(_ record: consuming Record) { records.append(record) }

  /// Removes the records from position `keeping` onward. If the records before that position were already
  /// discarded, the file becomes empty, and the next record is appended at position `keeping`.
  @usableFromInline mutating func truncate(keeping: Int) {
    // A failed write may already have lost the records to remove.
    if keeping < end { records.removeLast(min(records.count, end - keeping)) }
    first = min(first, keeping)
  }

  @usableFromInline mutating func discard(before position: Int) {
    guard position > first else { return }
    records.removeFirst(min(records.count, position - first))
    first = position
  }
}

// MARK: - Crashes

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
