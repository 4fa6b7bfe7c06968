import CFaultlineTracer
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineStorage
import Foundation

/// The simulated disk of real processes. Their files live in a real directory, and a model tracks which changes are
/// durable.
package final class HostedDisk {
  private struct Sync {
    /// The sync ID assigned by the machine, or nil if no thread waits for the sync.
    let number: UInt64?
    /// The inode number of the file to sync, or 0 for all files.
    var inode: UInt64 = 0
    var isShared = false
    /// For each disk that the sync covers, the sequence number of the latest change when the sync began.
    var upTo: [UInt64] = []
    var isDataOnly = false
    var error: Int32 = 0
  }

  /// The interval at which memory-mapped files are scanned for changes, so that simulated writeback also covers
  /// them.
  private static let mappingInterval = Nanoseconds.seconds(5)

  package let directory: NodeDirectory
  /// The volumes shared with other machines. Their syncs and errors are attributed to this disk.
  package var shared: [SharedVolume] = []
  /// The empty file system model from which `model` is rebuilt, or nil if this run cannot lose data.
  private let emptyModel: FileSystem?
  private var model: FileSystem?
  private var nodes: [UInt64: FileSystem.Node] = [:]
  /// A file descriptor for each memory-mapped file, which programs can modify without a system call.
  private var mapped: [FileSystem.Node: Int32] = [:]
  private var mappingsReadAt = Instant.zero
  private var startedSyncs: [Sync] = []
  private var syncs: [UInt64: Sync] = [:]
  private var generation: UInt64 = 0
  /// Whether the node's setup command is running. Setup is rerun after a crash, so it neither triggers faults nor
  /// loses data.
  package private(set) var isBeingSetUp = false
  package var isFull = false
  package var clock = Instant.zero {
    didSet {
      // Programs modified their mappings before the clock advanced.
      if !mapped.isEmpty, model != nil, clock - mappingsReadAt >= Self.mappingInterval {
        mappingsReadAt = clock
        closeMappings { model?.files[$0] == nil }
        readMappings(into: &model!)
      }
      model?.clock = clock
      for volume in shared { volume.disk.clock = max(volume.disk.clock, clock) }
    }
  }

  /// Creates a disk backed by `directory`. `model` must be empty, or nil if the run has no power loss.
  package init(_ directory: NodeDirectory, model: FileSystem?) {
    self.directory = directory
    emptyModel = model
    makeDurable()
  }

  deinit { closeMappings() }

  var tracksChanges: Bool { model != nil || shared.contains(where: \.disk.tracksChanges) }

  /// Whether any change is not yet durable. A memory-mapped file counts only if its content actually changed,
  /// because many files are mapped only for reading.
  var hasUnsyncedChanges: Bool {
    guard var model else { return false }
    if model.isClean { readMappings(into: &model) }
    return !model.isClean || shared.contains(where: \.disk.hasUnsyncedChanges)
  }

  // MARK: Incarnations

  /// Rebuilds the file system model from the current files and treats them all as durable.
  package func makeDurable() {
    isBeingSetUp = false
    closeMappings()
    model = emptyModel
    model?.clock = clock
    if model != nil { nodes = directory.read(into: &model!) }
  }

  /// Makes all pending changes durable. Unlike `makeDurable`, this can be used while programs are running.
  package func syncAll() {
    for volume in shared { volume.disk.syncAll() }
    guard model != nil else { return }
    readMappings(into: &model!)
    model!.sync(nil, upTo: model!.changes)
  }

  /// Imports the files from the disk of a machine with a different image, and makes them durable.
  package func adopt(_ old: HostedDisk, of image: MachineImage) {
    directory.adopt(
      old.directory, volumes: [MachineImage.workingDirectory] + (image.container?.volumes ?? [:]).keys)
    makeDurable()
  }

  /// Removes all files, as if the disk had been replaced.
  package func wipe(forSetup: Bool = false) {
    directory.wipe()
    makeDurable()
    isBeingSetUp = forSetup
    if forSetup { model = nil }
  }

  /// Creates or replaces a durable file in the working directory.
  package func create(_ name: String, _ text: String) throws {
    let (inode, parent) = try directory.create(name, in: MachineImage.workingDirectory, text)
    guard let parent = nodes[parent],
      let node = model?.add(mode: S_IFREG | 0o600, content: SparseBytes(Array(text.utf8)))
    else { return }
    nodes[inode] = node
    model?.link(node, as: FileSystem.Entry(Array(name.utf8), in: parent), isDurable: true)
  }

  /// Discards the mappings and pending syncs of terminated processes. Their writes remain in the page cache.
  package func endProcesses() {
    if model != nil { readMappings(into: &model!) }
    closeMappings()
    startedSyncs = []
    syncs = [:]
  }

  /// Applies a power loss to the files, and returns the lost changes.
  ///
  /// - Parameter allowed: the only changes that may be lost; nil for all.
  package func losePower(
    keeping survival: Survival, of host: String = "", volume: String? = nil, allowed: Set<LostChange.Subject>? = nil
  ) -> [LostChange] {
    guard let current = model else { return [] }
    let scope = LostChange.Scope(host: host, volume: volume, base: directory.base)
    let state = current.crash(keeping: survival, in: scope, allowed: allowed)
    directory.change(from: current, to: state)
    makeDurable()
    return state.losses
  }

  /// Returns the disk states that a process crash or a power loss could leave at this moment.
  ///
  /// - Parameter parts: the number of states in which only some unsynced changes survive.
  func crashStates(parts: Int) -> [CrashPoint.State] {
    guard var model else { return [] }
    readMappings(into: &model)
    let numbers = (0..<parts).map { UInt32(truncatingIfNeeded: Int(model.changes) + 1_001 * $0) }
    let survivals: [Survival?] = [nil, .nothing] + (model.isClean ? [] : numbers.map { .part($0) })
    // Only a process crash preserves the pages of a failed sync.
    let cached = model.hasUnwrittenPages ? model.changes : 0
    return survivals.map { survival in
      let identity = model.crash(keeping: survival ?? .everything).identity
      return CrashPoint.State(survival: survival, identity: survival == nil ? identity &+ cached : identity)
    }
  }

  /// Corrupts a random file that matches `damage`, and returns a description of the corruption. Returns nil if no
  /// file matches.
  package func damage(_ damage: Damage, seed: UInt64) -> String? {
    guard var model else { return nil }
    var generator = Digest()
    func draw(below bound: Int) -> Int {
      generator.fold(seed)
      return Int(generator.words.low % UInt64(bound))
    }
    let files = Set(model.names.values).sorted().filter { node in
      let path = model.path(of: node)
      let file = model.files[node]
      let matches =
        damage.path.map(directory.displayPath(path).isMatched(by:)) ?? directory.hasData(at: path)
      return matches && file?.size ?? 0 > 0 && file.map { $0.mode & S_IFMT } == S_IFREG
    }
    guard !files.isEmpty else { return nil }
    // The damage affects durable data, so earlier changes must be durable too.
    model.sync(nil, upTo: model.changes)
    let before = model
    let node = files[draw(below: files.count)]
    var content = model.content(of: node)
    // Skip the holes in preallocated files, which servers never read.
    let used = content.pages.keys.sorted()
    let page = used.isEmpty ? 0 : used[draw(below: used.count)]
    let bytes = Array(content.page(page))
    let offset = page * SparseBytes.pageSize + draw(below: (bytes.lastIndex { $0 != 0 } ?? 0) + 1)
    let detail: String
    switch damage.kind ?? .flip {
    case .flip:
      content.write([bytes[offset % SparseBytes.pageSize] ^ 1 << UInt8(draw(below: 8))], at: offset)
      detail = "has a flipped bit at offset \(offset)"
    case .zero:
      let start = offset - offset % FileSystem.sectorSize
      content.write(SparseBytes.zeros.prefix(min(FileSystem.sectorSize, content.size - start)), at: start)
      detail = "has a sector of zeros at offset \(start)"
    case .truncate:
      detail = "was truncated from \(content.size) to \(HumanFormat.count(UInt64(offset), "byte"))"
      content.resize(to: offset)
    case .remove:
      for (entry, _) in model.names.filter({ $0.value == node }) { model.unlink(entry) }
      detail = "was removed"
    }
    model.update(node, to: content)
    directory.change(from: before, to: model.crash(keeping: .everything))
    makeDurable()
    return "\(directory.displayPath(before.path(of: node))) \(detail)"
  }

  // MARK: Changes

  func take(_ change: vt_change) {
    if change.kind == VT_SYNC_BEGUN { return beginSync(change) }
    guard change.is_shared else { return apply(change) }
    // Shared volumes have disjoint inode numbers, and each ignores unknown ones.
    for volume in shared where change.kind != VT_CREATED || volume.disk.mayContain(change.name) {
      volume.disk.apply(change)
    }
  }

  private func mayContain(_ name: vt_name) -> Bool { name.directory == 0 || nodes[name.directory] != nil }

  private func apply(_ change: vt_change) {
    guard model != nil else { return }
    let other = self.entry(change.other_name)
    let entry = self.entry(change.name)
    let bytes = [UInt8](UnsafeRawBufferPointer(start: change.bytes, count: change.bytes == nil ? 0 : change.count))
    if change.kind == VT_CREATED {
      // Two threads can open a new file at the same moment.
      if let entry, model!.names[entry] != nil { return }
      nodes[change.inode] = model!.add(mode: change.mode, content: SparseBytes(bytes))
    }
    switch (change.kind, nodes[change.inode], entry, other) {
    case (VT_CREATED, let node?, let entry?, _), (VT_LINKED, let node?, let entry?, _): model!.link(node, as: entry)
    case (VT_REMOVED, _, let entry?, _), (VT_RENAMED, _, let entry?, nil): model!.unlink(entry)
    case (VT_RENAMED, _, nil, let new?): model!.unlink(new)
    case (VT_RENAMED, _, let old?, let new?):
      if let node = model!.names[old] { readMappings(of: node, into: &model!) }
      model!.rename(old, to: new)
    case (VT_EXCHANGED, _, let old?, let new?): model!.rename(old, to: new, exchanges: true)
    case (VT_WRITTEN, let node?, _, _): model!.write(bytes, at: Int(change.offset), to: node)
    case (VT_RESIZED, let node?, _, _): model!.resize(node, to: Int(change.offset))
    case (VT_ZEROED, let node?, _, _): model!.zero(Int(change.offset)..<Int(change.offset) + change.count, of: node)
    case (VT_MODE_CHANGED, let node?, _, _): model!.change(node, mode: change.mode)
    case (VT_MAPPED, let node?, _, _) where mapped[node] == nil:
      mapped[node] = open("/proc/self/fd/\(change.descriptor)", O_RDONLY | O_CLOEXEC)
    default: break
    }
  }

  private func entry(_ name: vt_name) -> FileSystem.Entry? {
    guard let text = name.name, let directory = nodes[name.directory] else { return nil }
    return FileSystem.Entry([UInt8](UnsafeRawBufferPointer(start: text, count: strlen(text))), in: directory)
  }

  /// Copies the contents of memory-mapped files into the file system model. If `only` is set, copies just that
  /// file.
  private func readMappings(of only: FileSystem.Node? = nil, into model: inout FileSystem) {
    for (node, file) in mapped.sorted(by: <) where node == only ?? node && file >= 0 {
      model.update(node, to: NodeDirectory.content(of: file))
    }
  }

  private func closeMappings(where shouldClose: (FileSystem.Node) -> Bool = { _ in true }) {
    for (node, file) in mapped where shouldClose(node) {
      close(file)
      mapped[node] = nil
    }
  }

  // MARK: Syncs

  private func targets(of sync: Sync) -> [HostedDisk] {
    (sync.isShared ? [] : [self]) + (sync.isShared || sync.inode == 0 ? shared.map(\.disk) : [])
  }

  private func beginSync(_ change: vt_change) {
    var sync = Sync(
      number: change.sync, inode: change.inode, isShared: change.is_shared, isDataOnly: change.is_data_only,
      error: change.error)
    for disk in targets(of: sync) {
      if disk.model != nil { disk.readMappings(of: disk.nodes[sync.inode], into: &disk.model!) }
      sync.upTo.append(disk.model?.changes ?? 0)
    }
    for volume in shared where sync.isShared && volume.disk.nodes[sync.inode] != nil { volume.hasData = true }
    startedSyncs.append(sync)
  }

  /// Returns a token for each sync that processes started during a turn.
  package func takeSyncs(of turn: ProcessTurn) -> [WriteToken] {
    // This placeholder sync fails, which records in the ledger that the full disk had an effect.
    if turn.lacksSpace { startedSyncs.append(Sync(number: nil)) }
    return exchange(&startedSyncs, with: []).map { sync in
      generation += 1
      syncs[generation] = sync
      return WriteToken(generation)
    }
  }

  /// Applies the outcome of a completed sync.
  package func end(_ token: WriteToken, _ outcome: SyncOutcome) {
    guard var sync = syncs[token.rawValue], sync.number != nil else { return }
    if outcome == .failed, sync.error == 0 { sync.error = isFull ? ENOSPC : EIO }
    syncs[token.rawValue] = sync
    for (disk, upTo) in zip(targets(of: sync), sync.upTo) { disk.apply(sync, upTo: upTo, outcome) }
    guard sync.error == EIO, targets(of: sync).contains(where: { $0.nodes[sync.inode] != nil }) else { return }
    // Later pending syncs of the same file were waiting for the same pages, so they fail too.
    for (generation, other) in syncs where generation > token.rawValue {
      if other.inode == sync.inode, other.isShared == sync.isShared { syncs[generation]?.error = EIO }
    }
  }

  private func apply(_ sync: Sync, upTo: UInt64, _ outcome: SyncOutcome) {
    // sync(2) cannot report an error to the program, so it is treated as successful.
    if sync.inode == 0, outcome != .lost { model?.sync(nil, upTo: upTo) }
    guard let node = nodes[sync.inode] else { return }
    if sync.error == 0, outcome == .written { model?.sync(node, upTo: upTo, isDataOnly: sync.isDataOnly) }
    if sync.error == EIO { model?.failSync(node, upTo: upTo) }
  }

  /// Removes a completed sync, and returns its ID on the machine and its `errno` (0 for success). Returns nil if no
  /// thread is waiting for the sync.
  package func takeResult(of token: WriteToken) -> (number: UInt64, error: Int32)? {
    guard let sync = syncs.removeValue(forKey: token.rawValue), let number = sync.number else { return nil }
    return (number, sync.error)
  }
}

extension String {
  /// Whether a glob pattern matches this path or its trailing components. `*` also matches slashes.
  func isMatched(by pattern: String) -> Bool {
    fnmatch(pattern, self, 0) == 0 || fnmatch("*/" + pattern, self, 0) == 0
  }
}

extension Purpose {
  /// The random seed of a real process.
  package static let processSeed = Purpose(80, "process-seed")
  /// The number of CPUs of the machines whose threads are scheduled randomly.
  package static let cpuCount = Purpose(86, "cpu-count")
}
