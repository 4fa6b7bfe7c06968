import CFaultlineVirtualTime
import Foundation

/// The temporary folder of a run, with folders for each process. It is removed with the object.
package final class RunFolder {
  private let path: String

  package init() {
    Self.removeLeftovers()
    // The length is always the same, since the path is in the memory of each process, and moves what follows it.
    let process = String(10_000_000 + getpid()).dropFirst()
    path = "\(Self.place)/\(Self.prefix)\(process)-\(UUID().uuidString.prefix(8))"
    try? FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
  }

  deinit { try? FileManager.default.removeItem(atPath: path) }

  private static let place = FileManager.default.temporaryDirectory.path
  private static let prefix = "faultline-"

  /// Removes the folders of processes that were killed.
  private static func removeLeftovers() {
    for name in (try? FileManager.default.contentsOfDirectory(atPath: place)) ?? [] where name.hasPrefix(prefix) {
      // Other folders have a UUID there, whose first eight characters can be digits too.
      let digits = name.dropFirst(prefix.count).prefix { $0 != "-" }
      guard digits.count == 7, let process = Int32(digits), process > 0 else { continue }
      if kill(process, 0) != 0, errno == ESRCH { try? FileManager.default.removeItem(atPath: "\(place)/\(name)") }
    }
  }

  package func folder(for node: String) -> NodeFolder {
    NodeFolder(path: "\(path)/\(node)", links: "\(path)/\(node).synced")
  }

  /// A folder for the temporary files of a node. If nodes shared one, they would find each other's files there.
  package func temporaryFolder(for node: String) -> String {
    let folder = "\(path)/\(node).tmp"
    try? FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    return folder
  }
}

/// The files of a node, which survive its restarts. Each sync of a file copies the pages that have changed, so that a power
/// failure can undo what was not durable. Other file systems that are mounted in the folder are no part of it.
package final class NodeFolder {
  /// A file as it was at a sync. Pages that are missing consist of zeros.
  private struct Copy {
    var size = 0
    var pages: [Int: [UInt8]] = [:]
  }

  private static let pageSize = 4_096
  /// Older syncs cannot be undone beyond this number of pages.
  private static let mostOldPages = 65_536

  package let path: String
  private let links: String?
  private let fixed: Set<String>
  /// By inode, since a file can be renamed.
  private var copies: [UInt64: Copy] = [:]
  /// What each sync has replaced in `copies`, because a sync can fail or be lost. In ascending order of generation.
  private var replaced: ArraySlice<(generation: UInt64, inode: UInt64, size: Int, pages: [(Int, [UInt8]?)])> = []
  private var oldPages = 0

  /// - Parameters:
  ///   - links: a folder that gets a link to each file with a copy, so that no other file can get its inode; nil if the
  ///     file system does not reuse inodes.
  ///   - fixed: the relative paths of files and folders that are neither restored nor removed.
  package init(path: String, links: String? = nil, fixed: Set<String> = []) {
    self.path = path
    self.links = links
    self.fixed = fixed
    for case let folder? in [path, links] where !FileManager.default.fileExists(atPath: folder) {
      try? FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    }
  }

  /// Copies the content of what the process wants to be durable. Generations ascend.
  package func copy(_ sync: ProcessSync, generation: UInt64) {
    guard sync.path.isEmpty else { return copy(sync.path, sync.inode, sync.changed, generation) }
    eachFile { if sync.inode == 0 || sync.inode == $1 { copy($0, $1, 0..<Int.max, generation) } }
  }

  /// Makes all files durable as they are, whatever becomes of earlier syncs.
  package func makeDurable() {
    eachFile { copy($0, $1, 0..<Int.max, 0) }
    replaced = []
    oldPages = 0
  }

  private func copy(_ path: String, _ inode: UInt64, _ changed: Range<Int>, _ generation: UInt64) {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    // A missing copy would look like a loss of data by the program.
    guard file >= 0 else { vt_fail("reading a file that a program has synced") }
    defer { close(file) }
    let (size, isNew) = (min(lseek(file, 0, SEEK_END), 1 << 62), copies[inode] == nil)
    if isNew, let links { linkat(AT_FDCWD, path, AT_FDCWD, "\(links)/\(inode)", AT_SYMLINK_FOLLOW) }
    var copy = copies.removeValue(forKey: inode) ?? Copy()
    let bytes = isNew || size < copy.size ? 0..<max(size, copy.size) : changed.clamped(to: 0..<size)
    let numbers = bytes.lowerBound / Self.pageSize..<((bytes.upperBound - 1) / Self.pageSize + 1)
    let pages = Self.read(numbers, of: file)
    let known = numbers.count < copy.pages.count ? Array(numbers) : copy.pages.keys.filter(numbers.contains)
    var old: [(Int, [UInt8]?)] = []
    for number in Set(known).union(pages.keys) where copy.pages[number] != pages[number] {
      old.append((number, exchange(&copy.pages[number], with: pages[number])))
    }
    replaced.append((generation, inode, exchange(&copy.size, with: size), old))
    copies[inode] = copy
    oldPages += old.count
    while oldPages > Self.mostOldPages, replaced.count > 64 { oldPages -= replaced.removeFirst().pages.count }
  }

  /// Reads those of the pages that do not consist of zeros. Holes are skipped, because servers reserve large files.
  private static func read(_ numbers: Range<Int>, of file: Int32) -> [Int: [UInt8]] {
    let (zeros, seekData) = ([UInt8](repeating: 0, count: pageSize), Int32(3))
    var pages: [Int: [UInt8]] = [:]
    var offset = lseek(file, numbers.lowerBound * pageSize, seekData)
    while offset >= 0, case let number = offset / pageSize, number < numbers.upperBound {
      var page = zeros
      guard pread(file, &page, pageSize, number * pageSize) >= 0 else {
        vt_fail("reading a file that a program has synced")
      }
      if memcmp(page, zeros, pageSize) != 0 { pages[number] = page }
      offset = lseek(file, (number + 1) * pageSize, seekData)
    }
    return pages
  }

  /// Restores each file to its last copy up to this generation. The names of files count as durable, so a file without a
  /// copy becomes empty.
  package func restore(to generation: UInt64) {
    while let last = replaced.last, last.generation > generation {
      copies[last.inode]?.size = last.size
      for (number, page) in last.pages { copies[last.inode]?.pages[number] = page }
      oldPages -= replaced.removeLast().pages.count
    }
    eachFile { path, inode in
      let (copy, file) = (copies[inode] ?? Copy(), open(path, O_WRONLY | O_TRUNC | O_CLOEXEC))
      let isWritten = copy.pages.allSatisfy { pwrite(file, $1, $1.count, $0 * Self.pageSize) == $1.count }
      guard isWritten, ftruncate(file, copy.size) == 0, close(file) == 0 else {
        vt_fail("restoring a file after a loss of power")
      }
    }
  }

  /// Removes all files, as if the disk had been replaced.
  package func wipe() {
    for case let folder? in [path, links] {
      walk(folder) { path, _ in
        // A folder stays if it has a fixed entry.
        guard remove(path) == 0 || errno == ENOTEMPTY else { vt_fail("removing the files of a node") }
      }
    }
    copies = [:]
    replaced = []
    oldPages = 0
  }

  /// Creates or replaces a file, and makes it durable. It belongs to the owner of its folder.
  ///
  /// - Parameter subfolder: a folder directly in this one, with a slash before its name.
  package func create(_ name: String, in subfolder: String, _ text: String) throws {
    // A program could put a link in the place of its folder. For this process, the link would lead to real files.
    let folder = open(path + subfolder, O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
    defer { close(folder) }
    unlinkat(folder, name, 0)
    let file = openat(folder, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    var status = stat()
    guard file >= 0, fstat(folder, &status) == 0, fchown(file, status.st_uid, status.st_gid) == 0 else {
      throw ProcessError(description: "cannot create '\(name)': \(String(cString: strerror(errno)))")
    }
    let handle = FileHandle(fileDescriptor: file, closeOnDealloc: true)
    try handle.write(contentsOf: Array(text.utf8))
    fstat(file, &status)
    copy("\(path)\(subfolder)/\(name)", UInt64(status.st_ino), 0..<Int.max, 0)
    // No later loss of power undoes this copy.
    replaced.removeAll { $0.inode == status.st_ino }
    try handle.close()
  }

  /// Calls `body` with the path and the inode of each regular file.
  private func eachFile(_ body: (String, UInt64) -> Void) {
    walk(path) { path, status in
      if status.st_mode & S_IFMT == S_IFREG { body(path, UInt64(status.st_ino)) }
    }
  }

  /// Calls `body` for everything below a folder that is not fixed, and for each folder after its entries. It follows no link.
  /// The program may have taken away its own permissions, so they are granted meanwhile.
  private func walk(_ root: String, _ body: (String, stat) -> Void) {
    func visit(_ relative: String, on device: dev_t?) {
      let path = relative.isEmpty ? root : "\(root)/\(relative)"
      var status = stat()
      guard lstat(path, &status) == 0, status.st_dev == device ?? status.st_dev else { return }
      let kind = status.st_mode & S_IFMT
      let mode = status.st_mode | (kind == S_IFDIR ? 0o700 : kind == S_IFREG ? 0o600 : 0)
      if mode != status.st_mode { chmod(path, mode) }
      defer { if mode != status.st_mode { chmod(path, status.st_mode) } }
      if kind == S_IFDIR {
        for name in (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [] {
          visit(relative.isEmpty ? name : "\(relative)/\(name)", on: status.st_dev)
        }
      }
      if !relative.isEmpty, !fixed.contains(relative) { body(path, status) }
    }
    visit("", on: nil)
  }
}
