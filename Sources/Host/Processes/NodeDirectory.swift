import CFaultlineTracer
import FaultlineStorage
import FaultlineSystem
import Foundation

/// The real directory that holds a node's files across restarts, excluding other file systems mounted inside it.
/// Must be used only while no process of the node is running.
package final class NodeDirectory {
  fileprivate typealias Name = [UInt8]
  /// A path from the root, in which each component is paired with its file system node.
  private typealias Path = [Step]
  private struct Step: Hashable {
    let name: Name
    let node: FileSystem.Node
  }

  package let path: String
  /// The working directory relative to the root, with a trailing slash. Empty if it is the root.
  let base: String
  private let fixed: Set<String>
  private var providedPaths: Set<String>
  /// The files from the container image with which an empty disk is initially populated.
  private let initial: [SavedFile]

  /// Wraps the directory at `path`. `fixed` lists the relative paths of files and directories that are never
  /// removed.
  package init(path: String, base: String = "", fixed: Set<String> = [], initial: [SavedFile] = []) {
    self.initial = initial
    providedPaths = Set(initial.map(\.text))
    self.path = path
    self.base = base
    self.fixed = fixed
  }

  /// Converts a root-relative path for display. Paths inside the working directory become relative to it, and all
  /// other paths become absolute.
  func displayPath(_ path: String) -> String {
    path.hasPrefix(base) ? String(path.dropFirst(base.count)) : "/" + path
  }
  /// Whether `path` is a data file that a program created. Outside a container, only files in the working directory
  /// count.
  func hasData(at path: String) -> Bool {
    (path.hasPrefix(base) || !initial.isEmpty) && !providedPaths.contains(path) && !fixed.contains(path)
  }

  /// Reads a whole file, skipping the holes in sparse files. This matters because servers preallocate large files.
  static func content(of file: Int32) -> SparseBytes {
    let size = SparseBytes.pageSize
    let seekData = Int32(3)
    var content = SparseBytes()
    var offset = lseek(file, 0, seekData)
    while offset >= 0 {
      offset -= offset % size
      var page = SparseBytes.zeros
      // A read error is fatal, because a missing page would look like data loss caused by the program.
      guard pread(file, &page, size, offset) >= 0 else { vt_fail("reading a node's file") }
      if memcmp(page, SparseBytes.zeros, size) != 0 { content.write(page[...], at: offset) }
      offset = lseek(file, offset + size, seekData)
    }
    content.resize(to: min(lseek(file, 0, SEEK_END), 1 << 62))
    return content
  }

  /// Adds all files to an empty file system model as durable files. Returns each file's ID in the model, keyed by
  /// inode number.
  func read(into model: inout FileSystem) -> [UInt64: FileSystem.Node] {
    var nodes: [UInt64: FileSystem.Node] = [:]
    walk(before: { found in
      guard let parent = nodes[found.directoryInode] else { return nodes[UInt64(found.status.st_ino)] = 0 }
      let node = nodes[UInt64(found.status.st_ino)] ?? model.add(mode: found.status.st_mode, content: found.content)
      nodes[UInt64(found.status.st_ino)] = node
      model.link(node, as: FileSystem.Entry(found.name, in: parent), isDurable: true)
    })
    return nodes
  }

  /// Replaces a host directory with a copy of the files that programs and the scenario created.
  package func copy(to directory: String) throws {
    let manager = FileManager.default
    try? manager.removeItem(atPath: directory)
    try manager.createDirectory(atPath: directory, withIntermediateDirectories: true)
    var failure: (any Error)?
    walk(before: { found in
      guard !found.path.isEmpty, !fixed.contains(found.path) else { return }
      let target = URL(fileURLWithPath: "\(directory)/\(found.path)")
      do {
        let parent = found.kind == S_IFDIR ? target : target.deletingLastPathComponent()
        try manager.createDirectory(at: parent, withIntermediateDirectories: true)
        if found.kind == S_IFLNK { symlink(found.content.bytes.text, target.path) }
        guard found.kind == S_IFREG else { return }
        try Data().write(to: target)
        let file = try FileHandle(forWritingTo: target)
        let content = found.content
        for (number, page) in content.pages {
          try file.seek(toOffset: UInt64(number * SparseBytes.pageSize))
          try file.write(contentsOf: page)
        }
        try file.truncate(atOffset: UInt64(content.size))
        try file.close()
      } catch { failure = failure ?? error }
    })
    if let failure { throw failure }
  }

  /// Returns the regular files of at most `size` bytes, with their relative paths.
  func files(upTo size: Int) -> [(path: String, bytes: [UInt8])] {
    var files: [(path: String, bytes: [UInt8])] = []
    walk(before: { if $0.kind == S_IFREG, $0.status.st_size <= size { files.append(($0.path, $0.content.bytes)) } })
    return files
  }

  /// Removes all files, as if the disk had been replaced.
  func wipe() { restore(initial) }

  private func removeFiles() {
    walk(after: { found in
      guard !found.path.isEmpty, !fixed.contains(found.path) else { return }
      let result = unlinkat(found.directory, found.name.text, found.kind == S_IFDIR ? AT_REMOVEDIR : 0)
      // A directory that contains a fixed entry is kept.
      guard result == 0 || errno == ENOTEMPTY else { vt_fail("removing a node's files") }
    })
  }

  /// Creates or replaces a file, which inherits its directory's owner. Returns the inode numbers of the file and
  /// the directory.
  ///
  /// - Parameter subdirectory: the name of an immediate subdirectory, with a leading slash.
  func create(_ name: String, in subdirectory: String, _ text: String) throws -> (file: UInt64, directory: UInt64) {
    // A program could replace its directory with a symlink, which this process would resolve to host files.
    let directory = open(path + subdirectory, O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
    defer { close(directory) }
    unlinkat(directory, name, 0)
    let file = openat(directory, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    var outer = stat()
    var status = stat()
    guard file >= 0, fstat(directory, &outer) == 0, fchown(file, outer.st_uid, outer.st_gid) == 0 else {
      throw ProcessError(description: "cannot create '\(name)': \(String(cString: strerror(errno)))")
    }
    let handle = FileHandle(fileDescriptor: file, closeOnDealloc: true)
    try handle.write(contentsOf: Array(text.utf8))
    fstat(file, &status)
    try handle.close()
    providedPaths.insert(base + name)
    return (UInt64(status.st_ino), UInt64(outer.st_ino))
  }

  // MARK: In-memory snapshots

  package struct SavedFile: Sendable {
    fileprivate let path: [Name]
    fileprivate let mode: mode_t
    fileprivate let content: SparseBytes
    /// The modification time that programs see, in seconds since 1970. If nil, they see the virtual time at which
    /// the file was copied.
    var modified: Int?

    fileprivate var text: String { String(decoding: Array(path.joined(separator: "/".utf8)), as: UTF8.self) }
  }

  /// Copies all files into memory, parents first. A file with several hard links appears once per link.
  func save() -> (files: [SavedFile], hasHardLinks: Bool) {
    var files = [SavedFile]()
    var hasHardLinks = false
    var directories: [UInt64: [Name]] = [:]
    walk(before: { found in
      let path = directories[found.directoryInode].map { $0 + [found.name] } ?? []
      if found.kind == S_IFDIR { directories[UInt64(found.status.st_ino)] = path }
      guard !path.isEmpty, !fixed.contains(found.path) || found.kind == S_IFDIR else { return }
      if found.kind != S_IFDIR, found.status.st_nlink > 1 { hasHardLinks = true }
      files.append(SavedFile(path: path, mode: found.status.st_mode, content: found.content))
    })
    return (files, hasHardLinks)
  }

  /// Replaces the directory's contents with the saved `files`. They must have been saved from a directory with the
  /// same `fixed` paths as this one.
  func restore(_ files: [SavedFile]) {
    func visit(_ file: SavedFile, _ body: (Int32, [CChar]) -> Void) {
      let directory = openDirectory(file.path.dropLast())
      body(directory, file.path[file.path.count - 1].text)
      close(directory)
    }
    removeFiles()
    for file in files { visit(file) { Self.make($1, in: $0, mode: file.mode.withOwnerAccess, file.content) } }
    for file in files {
      guard let seconds = file.modified else { continue }
      let time = timespec(tv_sec: seconds, tv_nsec: 0)
      visit(file) { utimensat($0, $1, [time, time], AT_SYMLINK_NOFOLLOW) }
    }
    for file in files.reversed() where file.mode != file.mode.withOwnerAccess {
      visit(file) { fchmodat($0, $1, file.mode, 0) }
    }
  }

  /// Imports the volumes and other program-created files from the disk of a machine with a different image.
  func adopt(_ old: NodeDirectory, volumes: [String]) {
    func isInVolume(_ file: SavedFile) -> Bool { volumes.contains(where: ("/" + file.text).isWithin) }
    func isDirectory(_ file: SavedFile) -> Bool { file.mode & S_IFMT == S_IFDIR }
    let kept = old.save().files.filter { isInVolume($0) || isDirectory($0) || !old.providedPaths.contains($0.text) }
    var files = initial.filter { fixed.contains($0.text) || !isInVolume($0) }
    var directories = Set(files.filter(isDirectory).map(\.path) + [[]])
    let taken = fixed.union(files.map(\.text))
    // The new image may have a symlink or a mount where the old one had a directory.
    for file in kept where directories.contains(file.path.dropLast()) {
      guard !taken.contains(file.text) || isDirectory(file) && directories.contains(file.path) else { continue }
      files.append(file)
      if isDirectory(file) { directories.insert(file.path) }
    }
    restore(files)
  }

  // MARK: Crash states

  /// Rewrites the real files to match a crash state. They must currently match `model`, including its unsynced
  /// changes.
  func change(from model: FileSystem, to state: CrashState) {
    let old = Self.paths(in: model.names, model)
    let new = Self.paths(in: state.names, model)
    let moved = Set(Set(old).symmetricDifference(new).map { $0[$0.count - 1].node })
    func mode(_ node: FileSystem.Node) -> mode_t { model.files[node]?.mode ?? 0 }
    func lacksOwnerAccess(_ node: FileSystem.Node) -> Bool { mode(node) != mode(node).withOwnerAccess }
    func each(
      _ paths: [Path], where isIncluded: (FileSystem.Node) -> Bool,
      _ body: (Int32, [CChar], FileSystem.Node) -> Void
    ) {
      for path in paths where isIncluded(path[path.count - 1].node) {
        let directory = openDirectory(path.dropLast().map(\.name)[...])
        body(directory, path[path.count - 1].name.text, path[path.count - 1].node)
        close(directory)
      }
    }
    each(old, where: lacksOwnerAccess) { fchmodat($0, $1, mode($2).withOwnerAccess, 0) }
    // A file whose names change is moved to the root temporarily, to preserve its inode, timestamps and attributes.
    let root = openDirectory([])
    defer { close(root) }
    func stagingName(_ node: FileSystem.Node) -> String { ".faultline-restore-\(node)" }
    var staged: Set<FileSystem.Node> = []
    each(old.reversed(), where: moved.contains) { directory, name, node in
      if staged.insert(node).inserted {
        renameat(directory, name, root, stagingName(node))
      } else {
        unlinkat(directory, name, 0)
      }
    }
    each(new, where: moved.contains) { directory, name, node in
      if mode(node) & S_IFMT == S_IFDIR {
        if staged.remove(node) == nil {
          return Self.make(name, in: directory, mode: mode(node).withOwnerAccess, SparseBytes())
        }
        renameat(root, stagingName(node), directory, name)
        return
      }
      if staged.insert(node).inserted {
        Self.make(
          Array(stagingName(node).utf8).text, in: root, mode: mode(node).withOwnerAccess, model.content(of: node))
      }
      if linkat(root, stagingName(node), directory, name, 0) != 0 { vt_fail("restoring a link after a power loss") }
    }
    for node in staged { unlinkat(root, stagingName(node), mode(node) & S_IFMT == S_IFDIR ? AT_REMOVEDIR : 0) }
    each(new, where: state.contents.keys.contains) {
      Self.make($1, in: $0, mode: mode($2).withOwnerAccess, state.contents[$2]!)
    }
    each(new.reversed(), where: lacksOwnerAccess) { fchmodat($0, $1, mode($2), 0) }
  }

  /// Returns all paths reachable from the root, parents first.
  private static func paths(in names: [FileSystem.Entry: FileSystem.Node], _ model: FileSystem) -> [Path] {
    let entries = Dictionary(grouping: names, by: \.key.directory)
    var paths = [Path]()
    var directories = Set<FileSystem.Node>()
    func visit(_ directory: FileSystem.Node, _ path: Path) {
      guard directories.insert(directory).inserted else { return }
      for (entry, node) in (entries[directory] ?? []).sorted(by: {
        $0.key.name.lexicographicallyPrecedes($1.key.name)
      }
      ) {
        paths.append(path + [Step(name: entry.name, node: node)])
        visit(node, paths[paths.count - 1])
      }
    }
    visit(0, [])
    return paths
  }

  /// Opens a subdirectory without following symlinks, which could lead to host files.
  private func openDirectory(_ names: ArraySlice<Name>) -> Int32 {
    names.reduce(open(path, O_DIRECTORY | O_CLOEXEC)) { outer, name in
      defer { close(outer) }
      return openat(outer, name.text, O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
    }
  }

  /// Creates a file of any kind, or replaces the content of a regular one.
  private static func make(_ name: [CChar], in directory: Int32, mode: mode_t, _ content: SparseBytes) {
    var outer = stat()
    var succeeds = fstat(directory, &outer) == 0
    switch mode & S_IFMT {
    case S_IFDIR: succeeds = mkdirat(directory, name, mode) == 0 || errno == EEXIST
    case S_IFLNK: succeeds = symlinkat(content.bytes.text, directory, name) == 0
    case S_IFREG:
      let file = openat(directory, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, mode)
      succeeds = content.pages.allSatisfy { pwrite(file, $1, $1.count, $0 * SparseBytes.pageSize) == $1.count }
      succeeds = succeeds && ftruncate(file, content.size) == 0 && close(file) == 0
    default: succeeds = mknodat(directory, name, mode, 0) == 0
    }
    guard succeeds, fchownat(directory, name, outer.st_uid, outer.st_gid, AT_SYMLINK_NOFOLLOW) == 0 else {
      vt_fail("restoring a file after a power loss")
    }
    if mode & S_IFMT != S_IFLNK { fchmodat(directory, name, mode, 0) }
  }

  // MARK: Traversal

  private struct VisitedFile {
    let directory: Int32
    let directoryInode: UInt64
    let name: Name
    /// The path relative to the root. Empty for the root itself.
    let path: String
    var status = stat()

    var kind: mode_t { status.st_mode & S_IFMT }

    var content: SparseBytes {
      if kind == S_IFLNK {
        var target = SparseBytes.zeros
        let count = readlinkat(directory, name.text, &target, target.count)
        return SparseBytes(Array(target.prefix(max(0, count))))
      }
      guard kind == S_IFREG else { return SparseBytes() }
      let file = openat(directory, name.text, O_RDONLY | O_NOFOLLOW | O_CLOEXEC)
      guard file >= 0 else { vt_fail("reading a node's file") }
      defer { close(file) }
      return NodeDirectory.content(of: file)
    }
  }

  /// Traverses the tree in name order without following symlinks, calling `before` in preorder and `after` in
  /// postorder. Temporarily restores any owner permissions that the program removed.
  private func walk(before: (VisitedFile) -> Void = { _ in }, after: (VisitedFile) -> Void = { _ in }) {
    func visit(_ found: VisitedFile, on device: dev_t?) {
      var found = found
      let name = found.name.text
      guard fstatat(found.directory, name, &found.status, AT_SYMLINK_NOFOLLOW) == 0,
        found.status.st_dev == device ?? found.status.st_dev
      else { return }
      let mode = found.status.st_mode
      if mode != mode.withOwnerAccess { fchmodat(found.directory, name, mode.withOwnerAccess, 0) }
      defer { if mode != mode.withOwnerAccess { fchmodat(found.directory, name, mode, 0) } }
      before(found)
      if found.kind == S_IFDIR,
        let list = fdopendir(openat(found.directory, name, O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC))
      {
        defer { closedir(list) }
        for (inner, isSymlink) in Self.names(in: list) {
          let path = (found.path.isEmpty ? "" : found.path + "/") + String(decoding: inner, as: UTF8.self)
          // A machine has hundreds of fixed symlinks to the host's /etc, which hold no data.
          if isSymlink, fixed.contains(path) { continue }
          let entry = VisitedFile(
            directory: dirfd(list), directoryInode: UInt64(found.status.st_ino), name: inner, path: path)
          visit(entry, on: found.status.st_dev)
        }
      }
      after(found)
    }
    visit(VisitedFile(directory: AT_FDCWD, directoryInode: 0, name: Array(path.utf8), path: ""), on: nil)
  }

  private static func names(in list: OpaquePointer) -> [(name: Name, isSymlink: Bool)] {
    var names: [(name: Name, isSymlink: Bool)] = []
    while let entry = readdir(list) {
      let text = UnsafeRawPointer(entry.pointer(to: \.d_name)!)
      let name = Name(UnsafeRawBufferPointer(start: text, count: strlen(text.assumingMemoryBound(to: CChar.self))))
      if name != [46], name != [46, 46] { names.append((name, entry.pointee.d_type == DT_LNK)) }
    }
    return names.sorted { $0.name.lexicographicallyPrecedes($1.name) }
  }
}

extension NodeDirectory.SavedFile {
  init(_ path: String, mode: mode_t, _ content: SparseBytes) {
    self.init(path: path.utf8.split(separator: UInt8(ascii: "/")).map(Array.init), mode: mode, content: content)
  }
}

extension [UInt8] {
  /// The bytes as a NUL-terminated C string. File names need not be valid UTF-8.
  fileprivate var text: [CChar] { map(CChar.init(truncatingIfNeeded:)) + [0] }
}

extension mode_t {
  /// This mode plus the permissions that the owner needs to read and modify the file.
  fileprivate var withOwnerAccess: mode_t {
    self | (self & S_IFMT == S_IFDIR ? 0o700 : self & S_IFMT == S_IFREG ? 0o600 : 0)
  }
}
