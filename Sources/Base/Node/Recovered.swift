/// The state that a process recovers from its disk at startup.
public struct Recovered<Record: StoredRecord>: Sendable {
  private let files: [StoredFile<Record>]
  /// The number of restarts so far; 0 on the first start.
  public let restarts: UInt64
  /// Whether the operator reported that the disk was replaced. If so, all data that the process acknowledged may be
  /// lost.
  public let isNewDisk: Bool

  /// Creates the recovered state from `files`, which is indexed by file ID.
  public init(files: [StoredFile<Record>], restarts: UInt64, isNewDisk: Bool = false) {
    self.files = files
    self.restarts = restarts
    self.isNewDisk = isNewDisk
  }

  /// Creates the recovered state from intact files.
  public init(files: [ContiguousArray<Record>], restarts: UInt64) {
    self.init(files: files.map { StoredFile($0) }, restarts: restarts)
  }

  /// The file with the given ID; empty if it was never written.
  public subscript(file: FileID) -> StoredFile<Record> {
    Int(file.rawValue) < files.count ? files[Int(file.rawValue)] : StoredFile([])
  }
}

/// The result of reading one record. Every record is stored with a checksum and its position, so corruption is
/// always detected.
public enum Stored<Record: Sendable>: Sendable {
  case intact(Record)
  /// The record was written partially or not at all. Unwritten parts contain stale data from before the file grew.
  case torn
  /// The checksum is wrong, or the disk reports a read error.
  case damaged
  /// A misdirected write stored another record of this file here. That record belongs at position `from`.
  case misplaced(from: Int)
}

extension Stored: Equatable where Record: Equatable {}

/// The content of a file as read from disk.
public struct StoredFile<Record: StoredRecord>: Sendable {
  /// A record that cannot be read, and the reason.
  public struct DamagedRecord: Hashable, Sendable {
    public enum Kind: Hashable, Sendable {
      case torn, damaged
      case misplaced(from: Int)
    }

    public let position: Int
    public let kind: Kind

    public init(position: Int, kind: Kind) {
      self.position = position
      self.kind = kind
    }
  }

  /// The position of the first record. Records before it were discarded.
  public let first: Int
  private let records: ContiguousArray<Record>
  /// The unreadable records in ascending order of position; usually empty.
  public let damagedRecords: [DamagedRecord]

  /// Creates a stored file. `records` must include an element for each damaged record, although programs cannot
  /// read those elements.
  public init(_ records: ContiguousArray<Record>, from first: Int = 0, damagedRecords: [DamagedRecord] = []) {
    self.first = first
    self.records = records
    self.damagedRecords = damagedRecords
  }

  /// The number of records, including unreadable ones.
  public var count: Int { records.count }

  /// The records before the first unreadable one.
  public var prefix: ArraySlice<Record> {
    ArraySlice(records.prefix(damagedRecords.first.map { $0.position - first } ?? records.count))
  }

  /// Reads the record at `position`, which must be within the file.
  public subscript(position: Int) -> Stored<Record> {
    guard let damagedRecord = damagedRecords.first(where: { $0.position == position }) else {
      return .intact(records[position - first])
    }
    switch damagedRecord.kind {
    case .torn: return .torn
    case .damaged: return .damaged
    case .misplaced(let from): return .misplaced(from: from)
    }
  }

  /// Whether previously durable data may be missing. Torn records do not count, because their writes were never
  /// completed or acknowledged.
  public var hasDataLoss: Bool { damagedRecords.contains { $0.kind != .torn } }
}

/// Describes which stored data a program can recover after a loss. The simulation can use this to limit disk faults to
/// those that a correct program tolerates.
public struct DiskLayout: Sendable {
  /// Pairs of files with the same content. One file of each pair may be damaged.
  public let mirrors: [(FileID, FileID)]
  /// The files whose data is replicated to other processes. The program tolerates losing data from these files on a
  /// minority of the processes.
  public let replicated: [FileID]
  /// The status tag that a process reports after it loses data, until it has recovered that data; nil if the
  /// program has no such tag.
  public let impaired: UInt8?

  public static let fragile = DiskLayout(mirrors: [], replicated: [], impaired: nil)

  public init(mirrors: [(FileID, FileID)], replicated: [FileID], impaired: UInt8?) {
    self.mirrors = mirrors
    self.replicated = replicated
    self.impaired = impaired
  }
}

extension StoredFile where Record: EncodableRecord {
  /// Creates the recovered content of a file on a real disk, from the records that precede the first damaged one.
  package init(_ records: ContiguousArray<Record>, from first: Int, endsInDamage: Bool) {
    self.init(
      endsInDamage ? records + [.unreadable] : records, from: first,
      damagedRecords: endsInDamage ? [DamagedRecord(position: first + records.count, kind: .damaged)] : [])
  }
}
