import FaultlineCompression
import FaultlineNode
import FaultlinePrimitives
import Foundation
import Synchronization

/// The files of a program on a real disk. A file is either a log that is appended to, or one record that is replaced.
///
///     lock           held while a process uses the directory
///     starts         how often it was opened
///     files/N-*.wal  the log with the number N
///     files/N.record the record with the number N
///     files/prepared a record that may replace one of these
///     files/intact   the numbers of the records; missing if all files were lost and the program has not stored that yet
///
/// One thread at a time may use it, and another one may call `prepare` meanwhile.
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
  /// The `name` of the record in `files/prepared`, once all of it is durable.
  private let prepared = Mutex<UInt64?>(nil)
  /// After a failed `fsync` the kernel may report later ones as successful although the data is gone (Rebello et al., "Can
  /// Applications Recover from fsync Failures?", 2020). So the first failure is final.
  private var failure: StorageError?

  /// Prepares a directory for a process that has never run. A directory that was prepared before stays as it is.
  package static func create(_ path: String) throws(StorageError) {
    let root = try Directory(creating: path)
    guard try root.read("starts") == nil else { return }
    try Directory(creating: root["files"]).replace("intact", with: [])
    try root.replace("starts", with: Array("0\n".utf8))
  }

  package static func exists(_ path: String) -> Bool { access(path + "/starts", F_OK) == 0 }

  package init(locking path: String) throws(StorageError) {
    lock = try File(path + "/lock")
    guard lock.lock() else { throw StorageError(path, "another process uses this data directory") }
    root = try Directory(creating: path)
    files = try Directory(creating: root["files"])
  }

  /// A small file of the host itself.
  package func text(_ name: String) throws -> String? {
    try root.read(name).map { String(decoding: $0, as: UTF8.self) }
  }
  package func store(_ text: String, as name: String) throws { try root.replace(name, with: Array(text.utf8)) }

  /// Counts a start, and reads all files. It is called once, before `commit`.
  package func recover(segmentSize: Int = 16 << 20) throws -> Recovered<Record> {
    guard let starts = try text("starts").flatMap({ UInt64($0.dropLast()) }), starts < 4_000_000 else {
      throw StorageError(root["starts"], "the file is missing or damaged; expected the number of earlier starts")
    }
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

  /// The size of the torn writes that `recover` has removed.
  package var tornBytes: Int { logs.reduce(0) { $0 + $1.tornBytes } }

  /// Carries out the operations in order, and returns when all are durable.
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
          precondition(logs[Int(file.rawValue)].end == 0, "a file is either appended to or replaced")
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

  /// Writes a large record ahead of time. Replacing the file with this record then takes no more than a rename.
  package func prepare(_ record: Record, for file: FileID) {
    prepared.withLock { $0 = nil }
    do {
      try files.create("prepared", withParts: Self.frame(of: record), pauses: true)
      prepared.withLock { $0 = Self.name(of: record, in: file) }
    } catch {
      // `commit` writes the record again, and reports the error if it persists.
      try? files.discard("prepared")
    }
  }

  private func replace(_ file: FileID, with record: Record) throws(StorageError) {
    let target = "\(file.rawValue).record"
    try files.freeingLater(target) { () throws(StorageError) in
      guard try !takePrepared(Self.name(of: record, in: file), as: target) else { return }
      try files.create(target + ".new", withParts: Self.frame(of: record))
      try files.rename(target + ".new", to: target)
    }
  }

  /// - Returns: false if the record with this name is not prepared.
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

  /// The parts of a record's file.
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
