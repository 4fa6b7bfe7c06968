import FaultlinePrimitives

/// A file system's crash guarantees for unsynced changes. docs/how-to/crashes.md lists each rule with its source.
@usableFromInline package enum FileSystemRules: String, Sendable, CaseIterable {
  case ext4, xfs, posix

  /// Whether the file system has a journal. With a journal, name and size changes reach the disk in order, and
  /// appended data is written before the new size.
  var hasJournal: Bool { self != .posix }
  /// The delay after which a directory operation becomes durable without a sync, or nil if it never does.
  var commitTime: Nanoseconds? { self == .ext4 ? .seconds(5) : self == .xfs ? .seconds(30) : nil }
  /// The delay after which written data becomes durable without a sync, or nil if it never does.
  var writeBackTime: Nanoseconds? { hasJournal ? .seconds(30) : nil }
}

/// A model of a real program's files: their durable state and all later changes. Performs no I/O.
///
/// The owner sets `clock` and reports each change and sync. `crash` then returns a state that a power loss could
/// leave.
package struct FileSystem: Sendable {
  /// Identifies a file or directory independently of its names, like an inode number. The root is 0.
  package typealias Node = Int

  /// A directory entry, identified by its parent directory and its name.
  package struct Entry: Hashable, Sendable {
    package let directory: Node
    package let name: [UInt8]

    package init(_ name: [UInt8], in directory: Node) {
      self.directory = directory
      self.name = name
    }
  }

  package struct File: Sendable {
    /// The file type and permissions, as in `st_mode`.
    package var mode: UInt32
    /// The durable content of the file, or the target of a symlink.
    package internal(set) var durable: SparseBytes
    package internal(set) var size: Int
    /// The file's most recent directory entry, used in messages.
    var entry: Entry?
    var writes: ArraySlice<Write> = []
    /// The pages that a failed sync marked as clean. Programs can read them, but they are not on the disk.
    var unwritten: [Int: ArraySlice<UInt8>] = [:]
    /// The file's link count as programs see it, and as stored on the disk.
    var links = 0, durableLinks = 0
    /// The number of uncommitted journal records that create a directory entry for this file.
    var pendingLinks = 0
    /// The sequence number of the last journal record that affects this file. For a directory, changes to its
    /// entries also count.
    var lastRecord: UInt64 = 0
    var syncedAt: Instant?

    var isDirectory: Bool { mode & 0o170_000 == 0o040_000 }
  }

  /// An uncommitted journal record for a directory operation or a resize. Survives or is lost atomically.
  struct Record: Sendable {
    let number: UInt64
    let at: Instant
    /// The directory entries that the record sets, or removes if `node` is nil.
    var entries: [(entry: Entry, node: Node?)] = []
    /// The files and directories that the record unlinks.
    var unlinked: [Node] = []
    /// The files whose pending writes must reach the disk before this journal record does.
    var flushed: [Node] = []
    /// Nil for a resize.
    var change: FileChange?
  }

  /// The number of unsynced bytes above which everything is written back, as when the page cache is full.
  private static let maxPendingBytes = 256 << 20

  package let rules: FileSystemRules
  package var clock = Instant.zero
  /// All files, keyed by inode. A file is removed once no directory entry refers to it, whether that entry is
  /// current, durable or not yet committed.
  package internal(set) var files: [Node: File] = [0: File(mode: 0o040_755, durable: SparseBytes(), size: 0)]
  /// The current directory entries, as programs see them.
  package private(set) var names: [Entry: Node] = [:]
  var durableNames: [Entry: Node] = [:]
  var journal: [Record] = []
  /// The files with unsynced writes.
  var dirty: Set<Node> = []
  /// The files that were truncated to zero length and not written back since.
  private var rewritten: Set<Node> = []
  /// The sequence number of the latest change.
  package private(set) var changes: UInt64 = 0
  private var nodes = 1
  private var hasFailed = false
  private var pendingBytes = 0
  private var nextWriteBack = Instant.zero
  /// The sum of the hashes of all durable changes, or nil if `CrashState.identity` is not needed.
  var identity: UInt64?

  package init(_ rules: FileSystemRules, identifiesStates: Bool = false) {
    self.rules = rules
    identity = identifiesStates ? 0 : nil
  }

  /// Whether all changes are durable, so that a power loss would lose nothing.
  package var isClean: Bool { journal.isEmpty && dirty.isEmpty && !hasUnwrittenPages }
  /// Whether programs can read data that is not on the disk because a sync failed.
  package var hasUnwrittenPages: Bool { hasFailed && files.values.contains { !$0.unwritten.isEmpty } }

  /// Returns the path of a node relative to the root, without a leading slash.
  package func path(of node: Node) -> String { files[node]?.entry.map(path) ?? "" }

  func path(of entry: Entry) -> String {
    var parts = [entry.name]
    // Limit the depth, because the most recent entries of directories can form a cycle.
    var directory = files[entry.directory]?.entry
    while let outer = directory, parts.count < 100 {
      parts.append(outer.name)
      directory = files[outer.directory]?.entry
    }
    return parts.reversed().map { String(decoding: $0, as: UTF8.self) }.joined(separator: "/")
  }

  // MARK: Directory operations

  /// Creates a file that has no directory entry yet. Its content is treated as already durable.
  package mutating func add(mode: UInt32, content: SparseBytes = SparseBytes()) -> Node {
    files[nodes] = File(mode: mode, durable: content, size: content.size)
    nodes += 1
    return nodes - 1
  }

  package mutating func change(_ node: Node, mode: UInt32) { files[node]?.mode = mode }

  /// Adds a directory entry for a node. Set `isDurable` if the entry is already on the disk.
  package mutating func link(_ node: Node, as entry: Entry, isDurable: Bool = false) {
    record([(entry, node)], isDurable ? nil : .creation(path: path(of: entry)))
    if isDurable { commit(recordsAt: [journal.count - 1]) }
  }

  package mutating func unlink(_ entry: Entry) {
    if names[entry] != nil { record([(entry, nil)], .removal(path: path(of: entry))) }
  }

  package mutating func rename(_ old: Entry, to new: Entry, exchanges: Bool = false) {
    guard let node = names[old] else { return unlink(new) }
    guard node != names[new] else { return }
    let flushes = rules == .ext4 && names[new] != nil
    record(
      [(old, exchanges ? names[new] : nil), (new, node)], .rename(from: path(of: old), to: path(of: new)),
      flushing: flushes ? [node] : [])
  }

  private mutating func record(_ entries: [(Entry, Node?)], _ change: FileChange?, flushing flushed: [Node] = []) {
    writeBack()
    changes += 1
    var record = Record(
      number: changes, at: clock, entries: entries, flushed: flushed + rewritten.sorted(), change: change)
    for (entry, node) in entries {
      if let old = exchange(&names[entry], with: node) {
        record.unlinked.append(old)
        files[old]?.links -= 1
      }
      if let node {
        files[node]?.links += 1
        files[node]?.pendingLinks += 1
        files[node]?.entry = entry
      }
    }
    for node in flushed + record.unlinked + entries.flatMap({ [$0.0.directory, $0.1 ?? $0.0.directory] }) {
      files[node]?.lastRecord = changes
    }
    journal.append(record)
  }

  // MARK: Content

  package mutating func write(_ bytes: [UInt8], at offset: Int, to node: Node) {
    writeBack()
    guard let size = files[node]?.size, !bytes.isEmpty else { return }
    // The kernel writes whole pages, so a new write also dirties the rest of a page that a failed sync dropped.
    for part in SparseBytes.parts(of: offset..<offset + bytes.count, unit: SparseBytes.pageSize) {
      let page = part.lowerBound / SparseBytes.pageSize
      guard let old = files[node]?.unwritten.removeValue(forKey: page) else { continue }
      add(old, at: page * SparseBytes.pageSize, to: node, size: size)
    }
    add(bytes[...], at: offset, to: node, size: max(size, offset + bytes.count))
  }

  package mutating func resize(_ node: Node, to size: Int) {
    guard let before = files[node]?.size, before != size else { return }
    for (page, bytes) in files[node]?.unwritten ?? [:] {
      let rest = bytes.prefix(max(0, size - page * SparseBytes.pageSize))
      files[node]?.unwritten[page] = rest.isEmpty ? nil : rest
    }
    writeBack()
    add([], at: 0, to: node, size: size, isResize: true)
    if rules.hasJournal { record([], nil, flushing: [node]) }
    // ext4 flushes a file truncated to zero on close. The model assumes that it is closed before the next record.
    if rules == .ext4, size == 0 { rewritten.insert(node) }
  }

  private mutating func add(
    _ bytes: ArraySlice<UInt8>, at offset: Int, to node: Node, size: Int, isResize: Bool = false
  ) {
    changes += 1
    let write = Write(
      number: changes, at: clock, offset: offset, bytes: bytes, sizeBefore: files[node]?.size ?? 0, size: size,
      isResize: isResize)
    files[node]?.writes.append(write)
    files[node]?.size = size
    dirty.insert(node)
    pendingBytes += bytes.count
  }

  /// Returns a file's content as programs read it, including unsynced writes.
  package func content(of node: Node) -> SparseBytes {
    guard let file = files[node] else { return SparseBytes() }
    var content = file.durable
    for write in file.writes { content.apply(write) }
    for (page, bytes) in file.unwritten { content.write(bytes, at: page * SparseBytes.pageSize) }
    return content
  }

  /// Replaces a file's content, recording a write for each page that differs. Used for memory-mapped files.
  package mutating func update(_ node: Node, to content: SparseBytes) {
    resize(node, to: content.size)
    for page in content.pages(differingFrom: self.content(of: node)) {
      write(Array(content.page(page)), at: page * SparseBytes.pageSize, to: node)
    }
  }

  package mutating func zero(_ range: Range<Int>, of node: Node) {
    let content = content(of: node)
    for page in content.pages.keys.sorted() {
      let part = range.clamped(
        to: page * SparseBytes.pageSize..<page * SparseBytes.pageSize + content.page(page).count)
      write(Array(SparseBytes.zeros.prefix(part.count)), at: part.lowerBound, to: node)
    }
  }

  // MARK: Syncs and writeback

  /// Applies a successful sync.
  ///
  /// - Parameters:
  ///   - node: the synced file, or nil for all files.
  ///   - number: the value of `changes` when the sync began.
  package mutating func sync(_ node: Node?, upTo number: UInt64, isDataOnly: Bool = false) {
    guard let node else {
      commit(upTo: number)
      for node in dirty { flush(node, upTo: number) }
      return
    }
    guard let file = files[node] else { return }
    if rules.hasJournal {
      // The sync commits the journal up to the inode's last change. A write updates timestamps, which `fdatasync`
      // ignores.
      let changesInode = file.writes.contains { $0.number <= number && (!isDataOnly || $0.size != $0.sizeBefore) }
      commit(upTo: changesInode ? number : min(number, file.lastRecord))
    } else {
      let own = journal.indices.filter { position in
        journal[position].number <= number && journal[position].entries.contains { $0.entry.directory == node }
      }
      commit(recordsAt: withPrerequisites(own))
    }
    flush(node, upTo: number)
    files[node]?.syncedAt = clock
  }

  /// Applies a failed sync. Linux marks the pages as clean, so no later sync writes them (Rebello et al., "Can
  /// Applications Recover from fsync Failures?", 2020, section 3.3). Sizes and names are not affected.
  package mutating func failSync(_ node: Node?, upTo number: UInt64) {
    hasFailed = true
    for node in node.map({ [$0] }) ?? dirty.sorted() {
      guard let writes = files[node]?.writes else { continue }
      let later = writes.drop { $0.number <= number }
      // A page that was written again during the sync is dirty again.
      let kept = Set(later.flatMap(\.pages))
      let content = content(of: node)
      var rest: [Write] = []
      for write in writes[..<later.startIndex] {
        for page in write.pages where !kept.contains(page) { files[node]?.unwritten[page] = content.page(page) }
        pendingBytes -= write.bytes.count
        let parts = write.parts(unit: SparseBytes.pageSize).filter {
          kept.contains($0.offset / SparseBytes.pageSize)
        }
        rest += parts.isEmpty ? [write.part(0..<0)] : parts
      }
      pendingBytes += rest.reduce(0) { $0 + $1.bytes.count }
      files[node]?.writes = (rest + later)[...]
    }
  }

  /// Simulates background writeback, which makes sufficiently old changes durable.
  mutating func writeBack() {
    if pendingBytes > Self.maxPendingBytes { sync(nil, upTo: changes) }
    guard clock >= nextWriteBack, let commitTime = rules.commitTime, let writeBackTime = rules.writeBackTime else {
      return
    }
    nextWriteBack = clock + .milliseconds(100)
    if let last = journal.last(where: { $0.at + commitTime <= clock }) { commit(upTo: last.number) }
    for node in dirty {
      let old = files[node]?.writes.prefix { $0.at + writeBackTime <= clock }
      if let last = old?.last { flush(node, upTo: last.number) }
    }
  }

  private mutating func flush(_ node: Node, upTo number: UInt64) {
    guard var file = files.removeValue(forKey: node) else { return }
    while let write = file.writes.first, write.number <= number {
      file.durable.apply(write)
      identity? &+= write.identity(in: node)
      pendingBytes -= file.writes.removeFirst().bytes.count
    }
    if file.writes.isEmpty {
      file.writes = []
      dirty.remove(node)
      rewritten.remove(node)
    }
    files[node] = file
  }

  private mutating func commit(upTo number: UInt64) {
    commit(recordsAt: Array(journal.indices.prefix { journal[$0].number <= number }))
  }

  /// Makes the journal records at the given ascending positions durable.
  private mutating func commit(recordsAt positions: [Int]) {
    for record in positions.map({ journal[$0] }) {
      for node in record.flushed { flush(node, upTo: record.number) }
      identity? &+= record.identity
      for (entry, node) in record.entries {
        if let old = exchange(&durableNames[entry], with: node) { files[old]?.durableLinks -= 1 }
        guard let node else { continue }
        files[node]?.durableLinks += 1
        files[node]?.pendingLinks -= 1
      }
      for node in record.unlinked {
        guard let file = files[node], file.links == 0, file.durableLinks == 0, file.pendingLinks == 0,
          file.lastRecord <= record.number
        else {
          continue
        }
        pendingBytes -= file.writes.reduce(0) { $0 + $1.bytes.count }
        files[node] = nil
        dirty.remove(node)
        rewritten.remove(node)
      }
    }
    journal.removeSubranges(RangeSet(positions.map { $0..<$0 + 1 }))
  }

  /// Returns the given journal positions plus the positions of the earlier records that they depend on.
  ///
  /// Even in a file system without ordering guarantees, a record depends on:
  /// - earlier changes to the directory entries that it modifies
  /// - earlier changes inside a directory that it removes
  /// - the creation of the directory into which it moves a file
  /// - earlier directory moves if it moves a directory, so that directories cannot form a cycle
  func withPrerequisites(_ positions: [Int]) -> [Int] {
    var chosen = Set(positions)
    var entries = Set<Entry>()
    var emptied = Set<Node>()
    var targets = Set<Node>()
    var needsMoves = false
    for position in journal.indices.prefix((positions.max() ?? -1) + 1).reversed() {
      let record = journal[position]
      let directories = Set(record.entries.map(\.entry.directory))
      let movesDirectory =
        directories.count > 1 && record.entries.contains { $0.node.flatMap { files[$0] }?.isDirectory ?? false }
      let isNeeded = record.entries.contains { entry, node in
        entries.contains(entry) || emptied.contains(entry.directory) || node.map(targets.contains) ?? false
      }
      guard isNeeded || needsMoves && movesDirectory || chosen.contains(position) else { continue }
      if movesDirectory { needsMoves = true }
      chosen.insert(position)
      entries.formUnion(record.entries.map(\.entry))
      emptied.formUnion(record.unlinked.filter { old in !record.entries.contains { $0.node == old } })
      if directories.count > 1 || record.entries.contains(where: { $0.node.map(targets.contains) ?? false }) {
        targets.formUnion(directories)
      }
    }
    return chosen.sorted()
  }
}

// MARK: - Writes

extension FileSystem {
  /// A change to a file's content or size that is not yet durable.
  struct Write: Sendable {
    /// The sequence number of this write among all changes to the file system.
    let number: UInt64
    let at: Instant
    var offset = 0
    /// The written data. Empty if only the size changes.
    var bytes: ArraySlice<UInt8> = []
    let sizeBefore, size: Int
    /// Whether this is an explicit resize, which is journaled like a directory operation.
    var isResize = false
  }
}

extension FileSystem.Write {
  var range: Range<Int> { offset..<offset + bytes.count }
  var pages: [Int] {
    SparseBytes.parts(of: range, unit: SparseBytes.pageSize).map { $0.lowerBound / SparseBytes.pageSize }
  }

  /// Returns this write restricted to the given range of file offsets.
  func part(_ kept: Range<Int>) -> Self {
    let kept = kept.clamped(to: range)
    var part = self
    part.offset = kept.lowerBound
    part.bytes = bytes.dropFirst(kept.lowerBound - offset).prefix(kept.count)
    return part
  }

  func parts(unit: Int) -> [Self] { SparseBytes.parts(of: range, unit: unit).map(part) }
}

extension SparseBytes {
  mutating func apply(_ write: FileSystem.Write) {
    self.write(write.bytes, at: write.offset)
    resize(to: write.size)
  }
}
