import CFaultlineVirtualTime
import FaultlineStorage
import FaultlineSystem
import Foundation

/// The real files of a node, which survive its restarts. Other file systems that are mounted in the directory are no part of it.
/// It is only used while no process of the node runs.
package final class NodeDirectory {
  fileprivate typealias Name = [UInt8]
  /// The names from the root on, each with the file that it stands for.
  private typealias Path = [Step]
  private struct Step: Hashable {
    let name: Name
    let node: FileSystem.Node
  }

  package let path: String
  /// The path from the root to the working directory, with a slash at its end; empty if they are the same.
  let base: String
  private let fixed: Set<String>
  private var given: Set<String>
  /// What a container image puts on an empty disk.
  private let initial: [SavedFile]

  /// - Parameter fixed: the relative paths of files and directories that are never removed.
  package init(path: String, base: String = "", fixed: Set<String> = [], initial: [SavedFile] = []) {
    self.initial = initial
    given = Set(initial.map(\.text))
    self.path = path
    self.base = base
    self.fixed = fixed
  }

  /// A path from the root as programs name it.
  func shown(_ path: String) -> String { path.hasPrefix(base) ? String(path.dropFirst(base.count)) : "/" + path }
  /// Whether a program has made the file, in a place for its data. In a container, that can be any place.
  func hasData(at path: String) -> Bool {
    (path.hasPrefix(base) || !initial.isEmpty) && !given.contains(path) && !fixed.contains(path)
  }

  /// Reads a whole file. Holes are skipped, because servers reserve large files.
  static func content(of file: Int32) -> SparseBytes {
    let size = SparseBytes.pageSize
    let seekData = Int32(3)
    var content = SparseBytes()
    var offset = lseek(file, 0, seekData)
    while offset >= 0 {
      offset -= offset % size
      var page = SparseBytes.zeros
      // A missing page would look like a loss of data by the program.
      guard pread(file, &page, size, offset) >= 0 else { vt_fail("reading a file of a node") }
      if memcmp(page, SparseBytes.zeros, size) != 0 { content.write(page[...], at: offset) }
      offset = lseek(file, offset + size, seekData)
    }
    content.resize(to: min(lseek(file, 0, SEEK_END), 1 << 62))
    return content
  }

  /// Adds all files to an empty model as durable ones. Returns their nodes by inode.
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

  /// Replaces a real directory by a copy of the files that programs and the scenario have made.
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

  /// Removes all files, as if the disk had been replaced.
  func wipe() { restore(initial) }

  private func removeFiles() {
    walk(after: { found in
      guard !found.path.isEmpty, !fixed.contains(found.path) else { return }
      let result = unlinkat(found.directory, found.name.text, found.kind == S_IFDIR ? AT_REMOVEDIR : 0)
      // A directory stays if it has a fixed entry.
      guard result == 0 || errno == ENOTEMPTY else { vt_fail("removing the files of a node") }
    })
  }

  /// Creates or replaces a file. It belongs to the owner of its directory. Returns the inodes of both.
  ///
  /// - Parameter subdirectory: a directory directly in this one, with a slash before its name.
  func create(_ name: String, in subdirectory: String, _ text: String) throws -> (file: UInt64, directory: UInt64) {
    // A program could put a link in the place of its directory. For this process, the link would lead to real files.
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
    given.insert(base + name)
    return (UInt64(status.st_ino), UInt64(outer.st_ino))
  }

  // MARK: Copies in memory

  package struct SavedFile: Sendable {
    fileprivate let path: [Name]
    fileprivate let mode: mode_t
    fileprivate let content: SparseBytes
    /// The modification time that programs see, in seconds since 1970; nil for the virtual time of the copy.
    var modified: Int?

    fileprivate var text: String { String(decoding: Array(path.joined(separator: "/".utf8)), as: UTF8.self) }
  }

  /// Each directory comes before its entries. A file with several names comes once for each.
  func save() -> (files: [SavedFile], hasLinks: Bool) {
    var files = [SavedFile]()
    var hasLinks = false
    var directories: [UInt64: [Name]] = [:]
    walk(before: { found in
      let path = directories[found.directoryInode].map { $0 + [found.name] } ?? []
      if found.kind == S_IFDIR { directories[UInt64(found.status.st_ino)] = path }
      guard !path.isEmpty, !fixed.contains(found.path) || found.kind == S_IFDIR else { return }
      if found.kind != S_IFDIR, found.status.st_nlink > 1 { hasLinks = true }
      files.append(SavedFile(path: path, mode: found.status.st_mode, content: found.content))
    })
    return (files, hasLinks)
  }

  /// Replaces all files by those that a directory with the same fixed entries has saved.
  func restore(_ files: [SavedFile]) {
    func visit(_ file: SavedFile, _ body: (Int32, [CChar]) -> Void) {
      let directory = openDirectory(file.path.dropLast())
      body(directory, file.path[file.path.count - 1].text)
      close(directory)
    }
    removeFiles()
    for file in files { visit(file) { Self.make($1, in: $0, mode: file.mode.opened, file.content) } }
    for file in files {
      guard let seconds = file.modified else { continue }
      let time = timespec(tv_sec: seconds, tv_nsec: 0)
      visit(file) { utimensat($0, $1, [time, time], AT_SYMLINK_NOFOLLOW) }
    }
    for file in files.reversed() where file.mode != file.mode.opened {
      visit(file) { fchmodat($0, $1, file.mode, 0) }
    }
  }

  /// Takes the volumes from the disk of a machine with another image, and what programs have created beside them.
  func adopt(_ old: NodeDirectory, volumes: [String]) {
    func isInVolume(_ file: SavedFile) -> Bool { volumes.contains(where: ("/" + file.text).isWithin) }
    func isDirectory(_ file: SavedFile) -> Bool { file.mode & S_IFMT == S_IFDIR }
    let kept = old.save().files.filter { isInVolume($0) || isDirectory($0) || !old.given.contains($0.text) }
    var files = initial.filter { fixed.contains($0.text) || !isInVolume($0) }
    var directories = Set(files.filter(isDirectory).map(\.path) + [[]])
    let taken = fixed.union(files.map(\.text))
    // The new image may have a link or a mount in the place of a directory.
    for file in kept where directories.contains(file.path.dropLast()) {
      guard !taken.contains(file.text) || isDirectory(file) && directories.contains(file.path) else { continue }
      files.append(file)
      if isDirectory(file) { directories.insert(file.path) }
    }
    restore(files)
  }

  // MARK: Crash states

  /// Changes the real files, which are as programs see them in the model, into those of a state.
  func change(from model: FileSystem, to state: CrashState) {
    let old = Self.paths(in: model.names, model)
    let new = Self.paths(in: state.names, model)
    let moved = Set(Set(old).symmetricDifference(new).map { $0[$0.count - 1].node })
    func mode(_ node: FileSystem.Node) -> mode_t { model.files[node]?.mode ?? 0 }
    func isClosed(_ node: FileSystem.Node) -> Bool { mode(node) != mode(node).opened }
    func each(
      _ paths: [Path], where isMeant: (FileSystem.Node) -> Bool, _ body: (Int32, [CChar], FileSystem.Node) -> Void
    ) {
      for path in paths where isMeant(path[path.count - 1].node) {
        let directory = openDirectory(path.dropLast().map(\.name)[...])
        body(directory, path[path.count - 1].name.text, path[path.count - 1].node)
        close(directory)
      }
    }
    each(old, where: isClosed) { fchmodat($0, $1, mode($2).opened, 0) }
    // A file whose names differ waits in the root meanwhile, so that it keeps its inode, its times and its attributes.
    let root = openDirectory([])
    defer { close(root) }
    func spareName(_ node: FileSystem.Node) -> String { ".faultline-restore-\(node)" }
    var spare: Set<FileSystem.Node> = []
    each(old.reversed(), where: moved.contains) { directory, name, node in
      if spare.insert(node).inserted {
        renameat(directory, name, root, spareName(node))
      } else {
        unlinkat(directory, name, 0)
      }
    }
    each(new, where: moved.contains) { directory, name, node in
      if mode(node) & S_IFMT == S_IFDIR {
        if spare.remove(node) == nil { return Self.make(name, in: directory, mode: mode(node).opened, SparseBytes()) }
        renameat(root, spareName(node), directory, name)
        return
      }
      if spare.insert(node).inserted {
        Self.make(Array(spareName(node).utf8).text, in: root, mode: mode(node).opened, model.content(of: node))
      }
      if linkat(root, spareName(node), directory, name, 0) != 0 { vt_fail("restoring a name after a loss of power") }
    }
    for node in spare { unlinkat(root, spareName(node), mode(node) & S_IFMT == S_IFDIR ? AT_REMOVEDIR : 0) }
    each(new, where: state.contents.keys.contains) {
      Self.make($1, in: $0, mode: mode($2).opened, state.contents[$2]!)
    }
    each(new.reversed(), where: isClosed) { fchmodat($0, $1, mode($2), 0) }
  }

  /// Each directory comes before its entries.
  private static func paths(in names: [FileSystem.Entry: FileSystem.Node], _ model: FileSystem) -> [Path] {
    let entries = Dictionary(grouping: names, by: \.key.directory)
    var paths = [Path]()
    var directories = Set<FileSystem.Node>()
    func visit(_ directory: FileSystem.Node, _ path: Path) {
      guard directories.insert(directory).inserted else { return }
      for (entry, node) in (entries[directory] ?? []).sorted(by: { $0.key.name.lexicographicallyPrecedes($1.key.name) }
      ) {
        paths.append(path + [Step(name: entry.name, node: node)])
        visit(node, paths[paths.count - 1])
      }
    }
    visit(0, [])
    return paths
  }

  /// It follows no link, because that could lead this process to the files of the real machine.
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
      vt_fail("restoring a file after a loss of power")
    }
    if mode & S_IFMT != S_IFLNK { fchmodat(directory, name, mode, 0) }
  }

  // MARK: Walking

  private struct Found {
    let directory: Int32
    let directoryInode: UInt64
    let name: Name
    /// From the root, whose path is empty.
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
      guard file >= 0 else { vt_fail("reading a file of a node") }
      defer { close(file) }
      return NodeDirectory.content(of: file)
    }
  }

  /// Visits the root and everything below it in the order of their names, before and after the entries of a directory. It follows no
  /// link. The program may have taken away its own permissions, so they are granted meanwhile.
  private func walk(before: (Found) -> Void = { _ in }, after: (Found) -> Void = { _ in }) {
    func visit(_ found: Found, on device: dev_t?) {
      var found = found
      let name = found.name.text
      guard fstatat(found.directory, name, &found.status, AT_SYMLINK_NOFOLLOW) == 0,
        found.status.st_dev == device ?? found.status.st_dev
      else { return }
      let mode = found.status.st_mode
      if mode != mode.opened { fchmodat(found.directory, name, mode.opened, 0) }
      defer { if mode != mode.opened { fchmodat(found.directory, name, mode, 0) } }
      before(found)
      if found.kind == S_IFDIR,
        let list = fdopendir(openat(found.directory, name, O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC))
      {
        defer { closedir(list) }
        for inner in Self.names(in: list) {
          let path = (found.path.isEmpty ? "" : found.path + "/") + String(decoding: inner, as: UTF8.self)
          let entry = Found(directory: dirfd(list), directoryInode: UInt64(found.status.st_ino), name: inner, path: path)
          visit(entry, on: found.status.st_dev)
        }
      }
      after(found)
    }
    visit(Found(directory: AT_FDCWD, directoryInode: 0, name: Array(path.utf8), path: ""), on: nil)
  }

  private static func names(in list: OpaquePointer) -> [Name] {
    var names: [Name] = []
    while let entry = readdir(list) {
      let text = UnsafeRawPointer(entry.pointer(to: \.d_name)!)
      names.append(
        Name(UnsafeRawBufferPointer(start: text, count: strlen(text.assumingMemoryBound(to: CChar.self)))))
    }
    return names.filter { $0 != [46] && $0 != [46, 46] }.sorted { $0.lexicographicallyPrecedes($1) }
  }
}

extension NodeDirectory.SavedFile {
  init(_ path: String, mode: mode_t, _ content: SparseBytes) {
    self.init(path: path.utf8.split(separator: UInt8(ascii: "/")).map(Array.init), mode: mode, content: content)
  }
}

extension [UInt8] {
  /// The bytes as a text for C. A name of a file need not be UTF-8.
  fileprivate var text: [CChar] { map(CChar.init(truncatingIfNeeded:)) + [0] }
}

extension mode_t {
  /// With the permissions that its owner needs to read and change the file.
  fileprivate var opened: mode_t {
    self | (self & S_IFMT == S_IFDIR ? 0o700 : self & S_IFMT == S_IFREG ? 0o600 : 0)
  }
}
