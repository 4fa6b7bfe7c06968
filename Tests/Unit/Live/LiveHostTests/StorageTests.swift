import FaultlineLiveHost
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineTestTraits
import Foundation
import Testing

/// A data directory that is removed after its test.
final class Scratch {
  let path = NSTemporaryDirectory() + "faultline-" + UUID().uuidString

  init() throws { try DataDirectory<RaftRecord>.create(path) }
  deinit { try? FileManager.default.removeItem(atPath: path) }

  /// Opens the directory, waiting for its lock. An exiting thread or a child process spawned by another test may
  /// hold the lock briefly.
  func open(segmentSize: Int = 1 << 20) throws -> (DataDirectory<RaftRecord>, Recovered<RaftRecord>) {
    for _ in 0..<2_000 {
      if let disk = try? DataDirectory<RaftRecord>(locking: path) {
        return (disk, try disk.recover(segmentSize: segmentSize))
      }
      usleep(5_000)
    }
    throw StorageError(path, "it stays locked")
  }

  func file(_ name: String = "1-0000000000000000.wal") -> URL { URL(fileURLWithPath: "\(path)/files/\(name)") }
}

func record(_ term: UInt64, size: Int = 3) -> RaftRecord {
  .entry(Entry(term: term, command: Array(repeating: 0, count: size)))
}

extension StoredFile<RaftRecord> {
  var terms: [UInt64] { prefix.compactMap { if case .entry(let entry) = $0 { entry.term } else { nil } } }
}

@Suite("The write-ahead log")
struct StorageTests {
  let directory: Scratch
  let log = FileID(1)

  init() throws { directory = try Scratch() }

  /// Writes each list of records with one sync, and returns the first segment.
  @discardableResult
  func write(_ syncs: [[UInt64]], size: Int = 3, segmentSize: Int = 1 << 20) throws -> Data {
    let (disk, _) = try directory.open(segmentSize: segmentSize)
    for terms in syncs { try disk.commit(terms.map { .append(record($0, size: size), log) }) }
    return try Data(contentsOf: directory.file())
  }

  func read() throws -> StoredFile<RaftRecord> { try directory.open().1[log] }

  @Test("Random operations on small segments agree with an array after each restart")
  func model() throws {
    var first = 0
    var terms = [UInt64]()
    var counter = UInt64(0)
    func random(_ bound: Int) -> Int {
      counter += 1
      return Int(avalanche(counter) % UInt64(bound))
    }
    for restarts in 0..<UInt64(60) {
      let (disk, found) = try directory.open(segmentSize: 150)
      try #require(
        found[log].terms == terms && found[log].first == first && !found[log].hasDataLoss
          && found.restarts == restarts)
      try disk.commit(
        (0..<random(20)).map { _ in
          let position = max(0, first - 2 + random(terms.count + 5))
          switch random(12) {
          case 0:
            (terms, first) = (Array(terms.prefix(max(0, position - first))), min(first, position))
            return .truncate(log, keeping: position)
          case 1:
            (terms, first) = (Array(terms.dropFirst(max(0, position - first))), max(first, position))
            return .discard(log, before: position)
          default:
            terms.append(counter)
            return .append(record(counter), log)
          }
        })
    }
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path + "/files").count < terms.count + 5)
  }

  @Test("A write torn at any byte is discarded, and the log continues after its last complete record", .slow)
  func torn() throws {
    let bytes = try write([[1], [2, 3]])
    for length in bytes.count / 3..<bytes.count {
      try bytes.prefix(length).write(to: directory.file())
      try write([[4]])
      #expect(try read().terms == (length < bytes.count / 3 * 2 ? [1, 4] : [1, 2, 4]))
    }
  }

  @Test("A bit flip in any byte is reported as data loss, even in the last record")
  func damaged() throws {
    let bytes = try write([[1], [2]])
    for byteIndex in bytes.indices {
      var changed = bytes
      changed[byteIndex] ^= 1 << (byteIndex % 8)
      try changed.write(to: directory.file())
      let found = try read()
      #expect(found.hasDataLoss && found.terms == (byteIndex < bytes.count / 2 ? [] : [1]), "byte \(byteIndex)")
    }
  }

  @Test("Zeros in a value do not make corruption look like a torn write")
  func zeros() throws {
    var bytes = try write([[1]], size: 2_000)
    bytes[50] ^= 1
    try bytes.write(to: directory.file())
    #expect(try read().hasDataLoss)
  }

  @Test(
    "A sector of zeros is a torn write only if no later sync has begun",
    arguments: [[[1], [2, 3]], [[1], [2], [3]]])
  func blankSector(syncs: [[UInt64]]) throws {
    var bytes = try write(syncs, size: 1_000)
    bytes.resetBytes(in: 1_536..<2_048)
    try bytes.write(to: directory.file())
    let found = try read()
    #expect(found.terms == [1] && found.hasDataLoss == (syncs.count == 3))
  }

  @Test("A missing segment is reported at every start until the program truncates the log", arguments: [0, 1])
  func gap(position: Int) throws {
    try write([[1, 2, 3]], segmentSize: 1)
    try FileManager.default.removeItem(at: directory.file("1-000000000000000\(position).wal"))
    #expect(try read().hasDataLoss && read().hasDataLoss)
    try directory.open().0.commit([.truncate(log, keeping: position), .append(record(4), log)])
    #expect(try read().terms == [1].prefix(position) + [4] && !read().hasDataLoss)
  }

  @Test("A replaced record is read whole or reported as lost")
  func replaced() throws {
    let records: [RaftRecord] = [
      .hardState(HardState(term: 3, vote: NodeID(2), lost: .entries)),
      .snapshot(
        Snapshot(lastIndex: 9, lastTerm: 2, configuration: Configuration(voters: [NodeID(1)]), content: [1, 2])),
    ]
    for record in records {
      try directory.open().0.commit([.replace(log, record)])
      #expect(try read().prefix == [record])
    }
    try Data().write(to: directory.file("1.record"))
    #expect(try read().hasDataLoss)
    try FileManager.default.removeItem(at: directory.file("1.record"))
    #expect(try read().hasDataLoss)
  }

  @Test("A wiped directory is new until the program has stored something")
  func wiped() throws {
    #expect(try !directory.open().1.isNewDisk)
    try FileManager.default.removeItem(atPath: directory.path + "/files")
    for _ in 0..<2 { #expect(try directory.open().1.isNewDisk) }
    try write([[1]])
    #expect(try !directory.open().1.isNewDisk)
  }

  @Test("No sync succeeds after one has failed")
  func failure() throws {
    let (disk, _) = try directory.open()
    try FileManager.default.createDirectory(at: directory.file("0.record.new"), withIntermediateDirectories: false)
    #expect(throws: StorageError.self) { try disk.commit([.replace(FileID(0), record(1))]) }
    #expect(throws: StorageError.self) { try disk.commit([.append(record(1), log)]) }
  }

  @Test("A prepared record replaces a file only on commit, and is not written twice")
  func prepared() throws {
    func inode(_ name: String) throws -> Int? {
      try FileManager.default.attributesOfItem(atPath: directory.file(name).path)[.systemFileNumber] as? Int
    }
    let large = record(1, size: 1_000_000)
    try directory.open().0.prepare(large, for: log)
    #expect(try read().prefix.isEmpty && !FileManager.default.fileExists(atPath: directory.file("prepared").path))
    do {
      let (disk, _) = try directory.open()
      disk.prepare(large, for: log)
      let written = try #require(try inode("prepared"))
      try disk.commit([.replace(log, large)])
      #expect(try inode("1.record") == written)
    }
    #expect(try read().prefix == [large])
  }

  @Test("A prepared record is not used for a different record or file")
  func preparedButUnused() throws {
    do {
      let (disk, _) = try directory.open()
      disk.prepare(record(1), for: log)
      try disk.commit([.replace(log, record(2)), .replace(FileID(0), record(1))])
      #expect(FileManager.default.fileExists(atPath: directory.file("prepared").path))
    }
    let found = try directory.open().1
    #expect(found[log].terms == [2] && found[FileID(0)].terms == [1])
  }

  @Test("Freeing a replaced record leaves a hard link to it intact")
  func linked() async throws {
    let (disk, _) = try directory.open()
    try disk.commit([.replace(log, record(1, size: 1_000_000))])
    try FileManager.default.linkItem(at: directory.file("1.record"), to: directory.file("backup"))
    try disk.commit([.replace(log, record(2))])
    try await Task.sleep(for: .milliseconds(200))
    #expect(try Data(contentsOf: directory.file("backup")).count > 1_000_000)
  }
}
