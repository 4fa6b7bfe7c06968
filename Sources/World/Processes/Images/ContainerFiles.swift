import CFaultlineVirtualTime
import FaultlineLanguage
import FaultlineStorage
import FaultlineSystem
import Foundation
import Synchronization

/// A directory or a file of a container that does not belong to its image.
package struct Volume: Hashable, Sendable {
  /// The name of a volume, or an absolute real path; empty for a volume without a name.
  package var source = ""
  package var target: String
  package var isReadOnly = false

  package init(_ target: String) { self.target = target }

  package var isReal: Bool { source.hasPrefix("/") }
}

/// Where a machine has each part of a container image and of its volumes.
///
/// Only the files in the root file system of a machine are on its simulated disk, but a copy of a whole image would take too long. So
/// volumes and small directories are copied there, and each large directory is an overlay.
package final class ContainerFiles: Hashable, @unchecked Sendable {
  package struct Order: Hashable, Sendable {
    package let image: ContainerImage
    package var volumes: [Volume] = []
    /// The sources of the volumes that other machines have too.
    package var shared: Set<String> = []
    package var temporary: [String] = []
    package var workingDirectory = "/"

    package init(_ image: ContainerImage) { self.image = image }
  }

  private struct Budget {
    var files = 64
    var bytes = 1 << 20
  }

  private static let known = Mutex<[Order: ContainerFiles]>([:])
  /// Programs create their data there, or the machine has files of its own in them.
  private static let usualDirectories = ["/etc", "/var/lib", "/var/log", "/tmp", "/run", MachineImage.workingDirectory]
  /// The machine has these itself, whatever the image has there.
  static let ownPaths =
    [
      "/dev", "/proc", "/sys", "/scenario", VT_LIBRARY_PATH, MachineImage.assertionDirectory, "/etc/hosts",
      "/etc/hostname", "/etc/resolv.conf",
    ]

  /// nil in a probe of the system.
  package private(set) var image: ContainerImage?
  /// A directory comes before what is in it. `RunVolumes` has the real paths of shared and read-only volumes.
  private(set) var entries: [(kind: vt_entry_kind, path: String, content: String)] = []
  /// What an empty disk gets.
  private(set) var copies: [NodeDirectory.SavedFile] = []
  /// The same for each shared volume, by its source.
  private(set) var sharedCopies: [String: [NodeDirectory.SavedFile]] = [:]
  /// The same for each read-only volume, by its path. It is a file or a directory with the name `copy`.
  private(set) var readOnlyCopies: [String: [NodeDirectory.SavedFile]] = [:]
  /// The paths of read-only volumes in which programs can write all the same.
  package private(set) var unprotected: [String] = []
  /// By their paths without links.
  private(set) var volumes: [String: Volume] = [:]
  private var temporary: Set<String> = []
  private var shared: Set<String> = []
  /// The paths that have to be on the disk or be mounted there, and all directories above them.
  private var needed: Set<String> = []
  private var left = Budget(files: 50_000, bytes: 512 << 20)

  package static func of(_ order: Order) throws -> ContainerFiles {
    try known.withLock { known in
      let files = try known[order] ?? ContainerFiles(order)
      known[order] = files
      return files
    }
  }

  init(probing directory: String) { entries = [(VT_OVERLAY, "/probe", directory)] }

  private init(_ order: Order) throws {
    func resolved(_ path: String) throws -> String {
      guard let plain = order.image.files.resolve(path), plain != "/",
        !Self.ownPaths.contains(where: plain.isWithin)
      else {
        throw ProcessError(
          description:
            "no volume can be at \(quoted(path, limit: 200)); expected a path outside of those of the machine itself"
        )
      }
      return plain
    }
    (image, shared) = (order.image, order.shared)
    for volume in order.image.volumes.map(Volume.init) + order.volumes {
      volumes[try resolved(volume.target)] = volume
    }
    // The machine would write its own files to the real directory of a shared volume.
    shared.subtract(["/etc", "/run"].compactMap { volumes[$0]?.source })
    // Only a directory of the disk can have a volume in it. A real directory with one is usually the source code of a service.
    shared.subtract(volumes.filter { $1.isReal && hasVolume(below: $0) }.map(\.value.source))
    temporary = Set(try order.temporary.filter { $0 != "/dev/shm" }.map(resolved).filter { !hasVolume(below: $0) })
    let directories = Self.usualDirectories + [order.image.files.resolve(order.workingDirectory) ?? "/"]
    for path in directories + volumes.keys + temporary {
      needed.formUnion(path.pathParts.indices.map { "/" + path.pathParts[...$0].joined(separator: "/") })
    }
    try placeEntries(of: order.image.files.root, at: "", in: nil)
  }

  package static func == (one: ContainerFiles, other: ContainerFiles) -> Bool { one === other }
  package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }

  /// Where the real machine has a file as the machine starts with it.
  package func realPath(of shown: String) -> String? {
    guard let files = image?.files, let path = files.resolve(shown) else { return nil }
    let outer = volumes.filter { $0.value.isReal && path.isWithin($0.key) }.max { $0.key.count < $1.key.count }
    guard let (target, volume) = outer else { return files.root + path }
    return path == target
      ? volume.source : FileTree(volume.source).realPath(of: String(path.dropFirst(target.count)))
  }

  package func shares(_ source: String) -> Bool { shared.contains(source) }

  /// The names that volumes add to a directory.
  func addedNames(in directory: String) -> [String] {
    let outer = directory.pathParts
    return needed.map(\.pathParts).filter { $0.dropLast() == outer[...] }.compactMap(\.last)
  }

  private func hasVolume(below path: String) -> Bool { volumes.keys.contains { $0 != path && $0.isWithin(path) } }

  /// Whether the machine needs nothing of its own at the path or below it.
  private func canMount(at path: String) -> Bool {
    addedNames(in: path).isEmpty && !Self.usualDirectories.contains(path)
  }

  // MARK: Placing

  /// - Parameter real: nil if only the directories for volumes are there.
  private func placeEntries(of real: String?, at path: String, in volume: Volume?) throws {
    for name in Set((real.map(Self.names) ?? []) + addedNames(in: path)).sorted()
    where !Self.ownPaths.contains("\(path)/\(name)") {
      try place(real.map { "\($0)/\(name)" }, at: "\(path)/\(name)", in: volume)
    }
  }

  private func place(_ found: String?, at path: String, in outer: Volume?) throws {
    let own = volumes[path]
    let volume = volumes[path] ?? outer
    let real = (own?.isReal == true ? own?.source : found) ?? ""
    let status = FileTree.status(of: real)
    let isDirectory = status?.isDirectory == true
    if temporary.contains(path) || shared.contains(own?.source ?? "") {
      guard !hasVolume(below: path) else {
        throw ProcessError(description: "no volume can be inside of \(path), which is shared")
      }
      guard let own, !temporary.contains(path) else { return entries.append((VT_TEMPORARY, path, "")) }
      sharedCopies[own.source] = isDirectory ? Array(try copy(real, to: "").dropFirst()) : []
      return entries.append((own.isReadOnly ? VT_MOUNT : VT_SHARED, path, ""))
    }
    // Programs may have no right to read the real files, so the mount is that of a copy.
    if own?.isReadOnly == true, status != nil, canMount(at: path), Self.isSmall(real) {
      readOnlyCopies[path] = try copy(real, to: "copy")
      return entries.append((VT_MOUNT, path, ""))
    }
    if needed.contains(path), own?.isReal != true || status?.isFile != true {
      if own?.isReadOnly == true { unprotected.append(path) }
      entries.append((VT_DIRECTORY, path, ""))
      copies.append(.init(path, mode: isDirectory ? (status?.st_mode ?? 0) | 0o700 : S_IFDIR | 0o755, SparseBytes()))
      return try placeEntries(of: isDirectory ? real : nil, at: path, in: volume)
    }
    guard canMount(at: path) else {
      throw ProcessError(description: "the volume at \(path) is the file \(real); expected a directory")
    }
    if volume?.isReadOnly == false || Self.isSmall(real) { return copies += try copy(real, to: path) }
    entries.append((isDirectory && volume == nil ? VT_OVERLAY : VT_MOUNT, path, real))
  }

  /// A project's history and Faultline's results in it change from run to run.
  private static func names(in real: String) -> [String] {
    FileTree.names(in: real).filter { name in
      name != ".git"
        && (name != "results"
          || !["runs", "hunts", "sweeps"].contains { CommandWords.exists("\(real)/results/\($0)") })
    }
  }

  private static func isSmall(_ real: String) -> Bool {
    var budget = Budget()
    return fits(real, &budget)
  }

  private static func fits(_ real: String, _ budget: inout Budget) -> Bool {
    guard let status = FileTree.status(of: real) else { return true }
    budget.files -= 1
    budget.bytes -= status.isFile ? status.st_size : 0
    guard budget.files >= 0, budget.bytes >= 0 else { return false }
    return !status.isDirectory || names(in: real).allSatisfy { fits("\(real)/\($0)", &budget) }
  }

  private func copy(_ real: String, to path: String) throws -> [NodeDirectory.SavedFile] {
    guard Self.fits(real, &left) else {
      throw ProcessError(
        description:
          "with \(real), each run would copy more than 512 MiB or 50,000 files; make its volume read-only")
    }
    return try Self.read(real, as: path)
  }

  /// Devices, pipes and sockets are left out.
  private static func read(_ real: String, as path: String) throws -> [NodeDirectory.SavedFile] {
    guard let status = FileTree.status(of: real) else { return [] }
    if status.isDirectory {
      let inner = try names(in: real).flatMap { try read("\(real)/\($0)", as: "\(path)/\($0)") }
      return [.init(path, mode: status.st_mode, SparseBytes())] + inner
    }
    guard status.isFile else {
      return FileTree.target(of: real).map { [.init(path, mode: status.st_mode, SparseBytes(Array($0.utf8)))] }
        ?? []
    }
    let file = open(real, O_RDONLY | O_NOFOLLOW | O_CLOEXEC)
    guard file >= 0 else {
      throw ProcessError(description: "cannot read \(real): \(String(cString: strerror(errno)))")
    }
    defer { close(file) }
    var copy = NodeDirectory.SavedFile(path, mode: status.st_mode & ~0o6000, NodeDirectory.content(of: file))
    // Python's bytecode is valid only while its source keeps its time.
    if real.hasSuffix(".py"),
      FileTree.status(of: (real as NSString).deletingLastPathComponent + "/__pycache__") != nil
    {
      copy.modified = status.st_mtim.tv_sec
    }
    return [copy]
  }
}
