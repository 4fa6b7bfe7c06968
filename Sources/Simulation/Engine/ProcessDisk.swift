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
