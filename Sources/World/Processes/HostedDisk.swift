import CFaultlineVirtualTime
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineStorage
import FaultlineWorld
import Foundation

/// The disk of real processes. Their files are in a real directory, and a model follows each change to know what is durable.
package final class HostedDisk {
  private struct Sync {
    /// The machine's number for it; nil if no thread waits for it.
    let number: UInt64?
    /// 0 stands for all files.
    var inode: UInt64 = 0
    var isShared = false
    /// For each of its `targets`, the last change when it began.
    var upTo: [UInt64] = []
    var isDataOnly = false
    var error: Int32 = 0
  }

  /// How often the mapped files are compared with the model, so that old changes of them are written back too.
  private static let mappingInterval = Nanoseconds.seconds(5)

  package let directory: NodeDirectory
  /// The volumes that other machines have too. Syncs and errors of their files are those of this disk.
  package var shared: [SharedVolume] = []
  /// nil if nothing can be lost in this run.
  private let empty: FileSystem?
  private var model: FileSystem?
  private var nodes: [UInt64: FileSystem.Node] = [:]
  /// A descriptor for each file that programs can change without a system call.
  private var mapped: [FileSystem.Node: Int32] = [:]
  private var mappingsReadAt = Instant.zero
  private var begun: [Sync] = []
  private var syncs: [UInt64: Sync] = [:]
  private var generation: UInt64 = 0
  /// Whether the setup command runs. Its work is repeated after a crash, so it has no places and loses nothing.
  package private(set) var isBeingSetUp = false
  package var isFull = false
  package var clock = Instant.zero {
    didSet {
      // The programs have changed their mappings before the clock has advanced.
      if !mapped.isEmpty, model != nil, clock - mappingsReadAt >= Self.mappingInterval {
        mappingsReadAt = clock
        forgetMappings { model?.files[$0] == nil }
        readMappings(into: &model!)
      }
      model?.clock = clock
      for volume in shared { volume.disk.clock = max(volume.disk.clock, clock) }
    }
  }

  /// - Parameter model: an empty one; nil if the power never fails.
  package init(_ directory: NodeDirectory, model: FileSystem?) {
    self.directory = directory
    empty = model
    makeDurable()
  }

  deinit { forgetMappings() }

  var followsChanges: Bool { model != nil || shared.contains(where: \.disk.followsChanges) }

  /// It reads the mapped files, because many programs map a file only to read it.
  var hasUnsyncedChanges: Bool {
    guard var model else { return false }
    if model.isClean { readMappings(into: &model) }
    return !model.isClean || shared.contains(where: \.disk.hasUnsyncedChanges)
  }

  // MARK: Incarnations

  /// Takes all files as they are to be on the disk.
  package func makeDurable() {
    isBeingSetUp = false
    forgetMappings()
    model = empty
    model?.clock = clock
    if model != nil { nodes = directory.read(into: &model!) }
  }

  /// The same while programs run.
  package func syncAll() {
    for volume in shared { volume.disk.syncAll() }
    guard model != nil else { return }
    readMappings(into: &model!)
    model!.sync(nil, upTo: model!.changes)
  }

  /// Takes the files from the disk of a machine with another image. They are durable then.
  package func adopt(_ old: HostedDisk, of image: MachineImage) {
    directory.adopt(old.directory, volumes: [MachineImage.workingDirectory] + (image.container?.volumes ?? [:]).keys)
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

  /// The processes have ended. What they have written stays in the page cache.
  package func endProcesses() {
    if model != nil { readMappings(into: &model!) }
    forgetMappings()
    begun = []
    syncs = [:]
  }

  /// Changes the files, and returns a sentence for each loss.
  package func losePower(keeping survival: Survival, mayLose: ((String) -> Bool)? = nil) -> [String] {
    guard let present = model else { return [] }
    let state = present.crash(keeping: survival, base: directory.base, mayLose: mayLose)
    directory.change(from: present, to: state)
    makeDurable()
    return state.losses.map(\.sentence)
  }

  /// The states that a crash could leave now: that of the processes alone, and those of a loss of power.
  ///
  /// - Parameter parts: the number of states besides those with nothing and with everything.
  func crashStates(parts: Int) -> [CrashPoint.State] {
    guard var model else { return [] }
    readMappings(into: &model)
    let numbers = (0..<parts).map { UInt32(truncatingIfNeeded: Int(model.changes) + 1_001 * $0) }
    let survivals: [Survival?] = [nil, .nothing] + (model.isClean ? [] : numbers.map { .part($0) })
    // Only a crash of the processes keeps the pages of a failed sync.
    let cached = model.hasUnwrittenPages ? model.changes : 0
    return survivals.map { survival in
      let identity = model.crash(keeping: survival ?? .everything).identity
      return CrashPoint.State(survival: survival, identity: survival == nil ? identity &+ cached : identity)
    }
  }

  /// Damages one of the files that match. Returns a sentence about it; nil if there is none.
  package func damage(_ damage: Damage, seed: UInt64) -> String? {
    guard var model else { return nil }
    var dice = Digest()
    func draw(below bound: Int) -> Int {
      dice.fold(seed)
      return Int(dice.words.low % UInt64(bound))
    }
    let files = Set(model.names.values).sorted().filter { node in
      let path = model.path(of: node)
      let file = model.files[node]
      let matches =
        damage.path.map(directory.shown(path).isMatched(by:)) ?? directory.hasData(at: path)
      return matches && file?.size ?? 0 > 0 && file.map { $0.mode & S_IFMT } == S_IFREG
    }
    guard !files.isEmpty else { return nil }
    // The damage is on the disk, so the earlier changes have to be there too.
    model.sync(nil, upTo: model.changes)
    let before = model
    let node = files[draw(below: files.count)]
    var content = model.content(of: node)
    // Servers reserve large files, whose zeros nobody reads.
    let used = content.pages.keys.sorted()
    let page = used.isEmpty ? 0 : used[draw(below: used.count)]
    let bytes = Array(content.page(page))
    let offset = page * SparseBytes.pageSize + draw(below: (bytes.lastIndex { $0 != 0 } ?? 0) + 1)
    let what: String
    switch damage.kind ?? .flip {
    case .flip:
      content.write([bytes[offset % SparseBytes.pageSize] ^ 1 << UInt8(draw(below: 8))], at: offset)
      what = "has a flipped bit at offset \(offset)"
    case .zero:
      let start = offset - offset % FileSystem.sectorSize
      content.write(SparseBytes.zeros.prefix(min(FileSystem.sectorSize, content.size - start)), at: start)
      what = "has a sector of zeros at offset \(start)"
    case .truncate:
      what = "was cut from \(content.size) to \(HumanFormat.count(UInt64(offset), "byte"))"
      content.resize(to: offset)
    case .remove:
      for (entry, _) in model.names.filter({ $0.value == node }) { model.unlink(entry) }
      what = "was removed"
    }
    model.update(node, to: content)
    directory.change(from: before, to: model.crash(keeping: .everything))
    makeDurable()
    return "\(directory.shown(before.path(of: node))) \(what)"
  }

  // MARK: Changes

  func take(_ change: vt_change) {
    if change.kind == VT_SYNC_BEGUN { return beginSync(change) }
    guard change.is_shared else { return apply(change) }
    // Shared volumes have no inode in common, and each ignores those of the others.
    for volume in shared where change.kind != VT_CREATED || volume.disk.mayHave(change.name) {
      volume.disk.apply(change)
    }
  }

  private func mayHave(_ name: vt_name) -> Bool { name.directory == 0 || nodes[name.directory] != nil }

  private func apply(_ change: vt_change) {
    guard model != nil else { return }
    let (entry, other) = (entry(change.name), entry(change.other_name))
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

  /// - Parameter only: nil stands for all files.
  private func readMappings(of only: FileSystem.Node? = nil, into model: inout FileSystem) {
    for (node, file) in mapped.sorted(by: <) where node == only ?? node && file >= 0 {
      model.update(node, to: NodeDirectory.content(of: file))
    }
  }

  private func forgetMappings(where isOver: (FileSystem.Node) -> Bool = { _ in true }) {
    for (node, file) in mapped where isOver(node) {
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
    begun.append(sync)
  }

  /// Returns a token for each sync that processes have begun in a turn.
  package func takeSyncs(of turn: ProcessTurn) -> [WriteToken] {
    // This sync fails, which is how the ledger learns that the full disk had an effect.
    if turn.lacksSpace { begun.append(Sync(number: nil)) }
    return exchange(&begun, with: []).map { sync in
      generation += 1
      syncs[generation] = sync
      return WriteToken(generation)
    }
  }

  /// A sync has reached the disk.
  package func end(_ token: WriteToken, _ outcome: SyncOutcome) {
    guard var sync = syncs[token.rawValue], sync.number != nil else { return }
    if outcome == .failed, sync.error == 0 { sync.error = isFull ? ENOSPC : EIO }
    syncs[token.rawValue] = sync
    for (disk, upTo) in zip(targets(of: sync), sync.upTo) { disk.apply(sync, upTo: upTo, outcome) }
    guard sync.error == EIO, targets(of: sync).contains(where: { $0.nodes[sync.inode] != nil }) else { return }
    // The other syncs of the file have waited for the same pages.
    for (generation, other) in syncs where generation > token.rawValue {
      if other.inode == sync.inode, other.isShared == sync.isShared { syncs[generation]?.error = EIO }
    }
  }

  private func apply(_ sync: Sync, upTo: UInt64, _ outcome: SyncOutcome) {
    // `sync` cannot report an error, so a program could not know of one.
    if sync.inode == 0, outcome != .lost { model?.sync(nil, upTo: upTo) }
    guard let node = nodes[sync.inode] else { return }
    if sync.error == 0, outcome == .written { model?.sync(node, upTo: upTo, isDataOnly: sync.isDataOnly) }
    if sync.error == EIO { model?.failSync(node, upTo: upTo) }
  }

  /// Returns the machine's number for a sync that has ended, and its `errno` or 0; nil if no thread waits for it.
  package func takeResult(of token: WriteToken) -> (number: UInt64, error: Int32)? {
    guard let sync = syncs.removeValue(forKey: token.rawValue), let number = sync.number else { return nil }
    return (number, sync.error)
  }
}

extension String {
  /// Whether a pattern of the shell matches this path, or its end after a slash. A star matches slashes too.
  func isMatched(by pattern: String) -> Bool {
    fnmatch(pattern, self, 0) == 0 || fnmatch("*/" + pattern, self, 0) == 0
  }
}

extension Purpose {
  /// The seed of the random numbers of a real process.
  package static let processSeed = Purpose(80, "process-seed")
}
