import FaultlineCompression
import FaultlineNode
import FaultlinePrimitives
import FaultlineSystem
import Foundation
import Synchronization

/// A program's files on a real disk. Each file is either an append-only log or a single, atomically replaced
/// record.
///
///     format-version the `DataFormat`; version 1 if it is missing
///     identity       the node and the cluster that the directory belongs to
///     lock           held while a process uses the directory
///     starts         the number of times the directory was opened
///     files/N-*.wal  the segments of log N
///     files/N.record record N
///     files/prepared a record written in advance by `prepare`
///     files/intact   the numbers of the existing records; missing after a wipe, until the next commit
///
/// Not thread-safe, except that one other thread may call `prepare` concurrently.
package final class DataDirectory<Record: EncodableRecord>: @unchecked Sendable {
  package enum Operation: Sendable {
    case append(Record, FileID)
    case truncate(FileID, keeping: Int)
    case discard(FileID, before: Int)
    case replace(FileID, Record)
  }

  private let lock: File
  private let root, files: Directory
  private var logs: [SegmentedLog] = []
  private var intact: [UInt8]?
  /// The hash of the record in `files/prepared`, set once that record is fully durable.
  private let prepared = Mutex<UInt64?>(nil)
  /// The first storage error, which all later commits rethrow. Retrying would be unsafe: after a failed `fsync`,
  /// the kernel may report later calls as successful even though the data is lost (Rebello et al., "Can
  /// Applications Recover from fsync Failures?", 2020).
  private var failure: StorageError?

  /// Initializes a data directory for a new node. Does nothing if the directory is already initialized.
  ///
  /// - Throws: if the directory has other files with the names that a node uses.
  package static func create(_ path: String) throws {
    guard try !exists(path) else { return }
    let root = try Directory(creating: path)
    // The version is stored first, so that an interrupted initialization can be repeated.
    if !root.contains(DataFormat.file) {
      if let name = ["files", "identity", "starts"].first(where: root.contains) {
        throw OutputError.collision(path: root[name], reason: "this is not part of an initialized data directory")
      }
      try DataFormat.store(in: root)
    }
    try Directory(creating: root["files"]).replace("intact", with: [])
    try root.replace("starts", with: Array("0\n".utf8))
  }

  /// Whether `path` is an initialized data directory. Changes nothing.
  ///
  /// - Throws: if it is one that must not be opened, because it is newer or its metadata is corrupt.
  private static func exists(_ path: String) throws -> Bool {
    let root: Directory = Directory(path)
    try DataFormat.check(root)
    // A file named `starts` alone could be anybody's.
    guard root.contains("starts"), [DataFormat.file, "identity", "files/intact"].contains(where: root.contains)
    else { return false }
    _ = try starts(in: root)
    return true
  }

  private static func starts(in root: Directory) throws(StorageError) -> UInt64 {
    let text: String = String(decoding: try root.read("starts") ?? [], as: UTF8.self)
    guard let starts = UInt64(text.dropLast()), starts < 4_000_000 else {
      throw StorageError(root["starts"], "the file is missing or corrupt; expected the node's start count")
    }
    return starts
  }

  /// Opens a directory that `create` has initialized. A directory that is rejected is left untouched.
  package init(locking path: String) throws {
    guard try Self.exists(path) else {
      throw StorageError(
        path, "no data directory; pass --new if this node has never run, otherwise replace it with a new member")
    }
    lock = try File(path + "/lock")
    guard lock.lock() else { throw StorageError(path, "another process is using this data directory") }
    root = try Directory(creating: path)
    files = try Directory(creating: root["files"])
  }

  /// Reads a small metadata file from the top level of the data directory. Returns nil if the file does not exist.
  package func text(_ name: String) throws -> String? {
    try root.read(name).map { String(decoding: $0, as: UTF8.self) }
  }
  package func store(_ text: String, as name: String) throws { try root.replace(name, with: Array(text.utf8)) }

  /// Recovers the program's files from disk and increments the stored count of process starts. Must be called once,
  /// before `commit`.
  package func recover(segmentSize: Int = 16 << 20) throws -> Recovered<Record> {
    let starts: UInt64 = try Self.starts(in: root)
    try store("\(starts + 1)\n", as: "starts")
    try files.discard("prepared")
    // A killed process may have renamed a file without syncing the directory.
    try files.sync()
    intact = try files.read("intact")
    let stored = try (0..<StepLimits.files).map { number in
      var records = ContiguousArray<Record>()
      func take(_ bytes: [UInt8]) throws {
        var reader = WireReader(bytes)
        do { records.append(try Record.decode(from: &reader)) } catch {
          throw StorageError(files.path, "a record of file \(number) has an unknown format (\(error))")
        }
      }
      let log = try SegmentedLog("\(number)", in: files, segmentSize: segmentSize, take: take)
      logs.append(log)
      guard let frame = try files.read("\(number).record") else {
        return StoredFile(
          records, from: log.first, endsInDamage: log.isDamaged || intact?.contains(UInt8(number)) == true)
      }
      try (try? Frame.unwrap(frame, as: "FLWR", limit: frame.count)).map(take)
      return StoredFile(records, from: 0, endsInDamage: records.isEmpty)
    }
    return Recovered(files: stored, restarts: starts, isNewDisk: intact == nil)
  }

  /// The number of bytes of torn writes that `recover` removed.
  package var tornBytes: Int { logs.reduce(0) { $0 + $1.tornBytes } }

  /// Applies the operations in order and returns once all are durable.
  package func commit(_ operations: [Operation]) throws(StorageError) {
    if let failure { throw failure }
    var records = intact ?? []
    do {
      for operation in operations {
        switch operation {
        case .append(let record, let file): try logs[Int(file.rawValue)].append(Self.bytes(of: record))
        case .truncate(let file, let position): try logs[Int(file.rawValue)].truncate(keeping: position)
        case .discard(let file, let position): try logs[Int(file.rawValue)].discard(before: position)
        case .replace(let file, let record):
          if !records.contains(file.rawValue) { records.append(file.rawValue) }
          precondition(logs[Int(file.rawValue)].end == 0, "cannot replace a file that was appended to")
          try replace(file, with: record)
        }
      }
      for log in logs { try log.sync() }
      if exchange(&intact, with: records) != records { try files.replace("intact", with: records) }
    } catch {
      failure = error
      throw error
    }
  }

  /// Writes a large record to a staging file, so that a later `replace` operation with that record requires only a
  /// rename.
  package func prepare(_ record: Record, for file: FileID) {
    prepared.withLock { $0 = nil }
    do {
      try files.create("prepared", withParts: Self.frame(of: record), throttles: true)
      prepared.withLock { $0 = Self.name(of: record, in: file) }
    } catch {
      // `commit` writes the record again, and reports the error if it persists.
      try? files.discard("prepared")
    }
  }

  private func replace(_ file: FileID, with record: Record) throws(StorageError) {
    let target = "\(file.rawValue).record"
    try files.freeInBackground(target) { () throws(StorageError) in
      guard try !takePrepared(Self.name(of: record, in: file), as: target) else { return }
      try files.create(target + ".new", withParts: Self.frame(of: record))
      try files.rename(target + ".new", to: target)
    }
  }

  /// Renames the staging file written by `prepare` to `target`. Returns false without renaming if the staged
  /// record's hash is not `name`.
  private func takePrepared(_ name: UInt64, as target: String) throws(StorageError) -> Bool {
    try prepared.withLock { prepared throws(StorageError) in
      guard prepared == name else { return false }
      prepared = nil
      try files.rename("prepared", to: target)
      return true
    }
  }

  private static func name(of record: Record, in file: FileID) -> UInt64 {
    var digest = Digest()
    digest.fold(UInt64(file.rawValue))
    record.fold(into: &digest)
    return digest.words.low
  }

  /// Returns the contents of a record file: the frame header followed by the record's parts.
  private static func frame(of record: Record) -> [[UInt8]] {
    let parts = record.parts
    return [Frame.header(for: parts.map { $0[...] }, as: "FLWR")] + parts
  }

  private static func bytes(of record: Record) -> [UInt8] {
    var writer = WireWriter(capacity: record.storedSize + 8)
    record.encode(into: &writer)
    return writer.bytes
  }
}
