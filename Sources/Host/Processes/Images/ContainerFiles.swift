import CFaultlineTracer
import FaultlineConfiguration
import FaultlineStorage
import FaultlineSystem
import Foundation
import Synchronization

/// The layout of a container image and its volumes in a machine's file system.
///
/// Only the files in a machine's root file system are on its simulated disk, but copying a whole image would take
/// too long. Volumes and small directories are therefore copied, and large directories are mounted as overlays.
package final class ContainerFiles: Hashable, @unchecked Sendable {
  package struct LayoutOptions: Hashable, Sendable {
    package let image: ContainerImage
    package var volumes: [Volume] = []
    /// The sources of the volumes that are shared with other machines.
    package var shared: Set<String> = []
    package var temporary: [String] = []
    package var workingDirectory = "/"

    package init(_ image: ContainerImage) { self.image = image }
  }

  private struct Budget {
    var files = 64
    var bytes = 1 << 20
  }

  private static let cache = Mutex<[LayoutOptions: ContainerFiles]>([:])
  /// Directories that are always placed on the simulated disk, because either programs or the simulator write files
  /// to them.
  private static let defaultDirectories = [
    "/etc", "/var/lib", "/var/log", "/tmp", "/run", MachineImage.workingDirectory,
  ]
  /// Paths that the machine provides itself, overriding the image.
  package static let reservedPaths =
    [
      "/dev", "/proc", "/sys", "/scenario", VT_LIBRARY_PATH, MachineImage.assertionDirectory, "/etc/hosts",
      "/etc/hostname", "/etc/resolv.conf",
    ]

  /// The container image, or nil when probing the host for overlay support.
  package private(set) var image: ContainerImage?
  /// The file system entries, parents first. `RunVolumes` supplies the source paths of shared and read-only
  /// volumes.
  private(set) var entries: [(kind: vt_entry_kind, path: String, content: String)] = []
  /// The files that are copied to a machine's disk to initialize it when it is empty.
  private(set) var copies: [NodeDirectory.SavedFile] = []
  /// The initial files of each shared volume, keyed by its outermost source. See `sharedRoot`.
  private(set) var sharedCopies: [String: [NodeDirectory.SavedFile]] = [:]
  /// The files of each read-only volume, keyed by target path. The top-level entry of each volume is named `copy`.
  private(set) var readOnlyCopies: [String: [NodeDirectory.SavedFile]] = [:]
  /// The paths of volumes that are declared read-only, but for which read-only access cannot be enforced.
  package private(set) var unprotected: [String] = []
  /// The volumes, keyed by target path with symlinks resolved.
  private(set) var volumes: [String: Volume] = [:]
  private var temporary: Set<String> = []
  /// The sources that this machine shares with others.
  private var shared: Set<String> = []
  /// The sources that any machines share.
  private(set) var allShared: Set<String> = []
  /// The paths that must exist on the disk, including all of their parent directories. Some of these paths serve
  /// only as mount points.
  private var requiredPaths: Set<String> = []
  private var remainingBudget = Budget(files: 50_000, bytes: 512 << 20)

  package static func of(_ options: LayoutOptions) throws -> ContainerFiles {
    try cache.withLock { cache in
      let files = try cache[options] ?? ContainerFiles(options)
      cache[options] = files
      return files
    }
  }

  init(probing directory: String) { entries = [(VT_OVERLAY, "/probe", directory)] }

  init(_ options: LayoutOptions) throws {
    func resolved(_ path: String) throws -> String {
      guard let normalized = options.image.files.resolve(path), normalized != "/",
        !Self.reservedPaths.contains(where: normalized.isWithin)
      else {
        throw ProcessError(
          description:
            "cannot mount a volume at \(quoted(path, limit: 200)); expected a path not reserved by the machine"
        )
      }
      return normalized
    }
    image = options.image
    shared = options.shared
    allShared = options.shared
    for volume in options.image.volumes.map(Volume.init) + options.volumes {
      let target = try resolved(volume.target)
      // An empty directory must not replace a file such as /etc/passwd.
      if volume.startsEmpty, FileTree.status(of: options.image.files.root + target)?.isFile == true { continue }
      volumes[target] = volume
    }
    // The machine would write its own files into these directories, so they cannot be shared.
    shared.subtract(["/etc", "/run"].compactMap { volumes[$0]?.source })
    // Only a directory on the disk can contain a nested volume. Such a directory is usually a service's source code.
    shared.subtract(volumes.filter { hasVolume(below: $0.key) }.map(\.value.source))
    temporary = Set(
      try options.temporary.filter { $0 != "/dev/shm" }.map(resolved).filter { !hasVolume(below: $0) })
    let directories = Self.defaultDirectories + [options.image.files.resolve(options.workingDirectory) ?? "/"]
    for path in directories + volumes.keys + temporary {
      requiredPaths.formUnion(path.pathParts.indices.map { "/" + path.pathParts[...$0].joined(separator: "/") })
    }
    try layOutEntries(of: options.image.files.root, at: "", in: nil)
  }

  package static func == (one: ContainerFiles, other: ContainerFiles) -> Bool { one === other }
  package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }

  /// Returns the host path that provides the initial content of a path in the machine.
  package func hostPath(of machinePath: String) -> String? {
    guard let files = image?.files, let path = files.resolve(machinePath) else { return nil }
    let outer = volumes.filter { $0.value.isHostPath && path.isWithin($0.key) }.max { $0.key.count < $1.key.count }
    guard let (target, volume) = outer else { return files.root + path }
    return path == target
      ? volume.source : FileTree(volume.source).hostPath(of: String(path.dropFirst(target.count)))
  }

  package func shares(_ source: String) -> Bool { shared.contains(source) }

  /// Returns the outermost shared source that contains `source`, or nil if this machine does not share `source`.
  func sharedRoot(of source: String) -> String? {
    shares(source) ? allShared.filter(source.isWithin).min { $0.utf8.count < $1.utf8.count } : nil
  }

  /// Returns the names of the entries that `directory` must contain to hold the volumes and other required paths.
  private func addedNames(in directory: String) -> [String] {
    let outer = directory.pathParts
    return requiredPaths.map(\.pathParts).filter { $0.dropLast() == outer[...] }.compactMap(\.last)
  }

  private func hasVolume(below path: String) -> Bool { volumes.keys.contains { $0 != path && $0.isWithin(path) } }

  /// Whether `path` can be a mount point. This is the case if nothing at or below `path` needs to be stored on the
  /// simulated disk.
  private func canMount(at path: String) -> Bool {
    addedNames(in: path).isEmpty && !Self.defaultDirectories.contains(path)
  }

  // MARK: Layout

  /// Adds the entries of the host directory `hostSource` to the container's file layout at `path`. If `hostSource`
  /// is nil, adds only the required directories and volumes.
  private func layOutEntries(of hostSource: String?, at path: String, in volume: Volume?) throws {
    for name in Set((hostSource.map(Self.names) ?? []) + addedNames(in: path)).sorted()
    where !Self.reservedPaths.contains("\(path)/\(name)") {
      try layOut(hostSource.map { "\($0)/\(name)" }, at: "\(path)/\(name)", in: volume)
    }
  }

  private func layOut(_ found: String?, at path: String, in outer: Volume?) throws {
    let ownVolume = volumes[path]
    let volume = volumes[path] ?? outer
    let fromImage = ownVolume?.startsEmpty == true ? nil : found
    let hostSource = (ownVolume?.isHostPath == true ? ownVolume?.source : fromImage) ?? ""
    let status = FileTree.status(of: hostSource)
    let isDirectory = status?.isDirectory == true
    if temporary.contains(path) { return entries.append((VT_TEMPORARY, path, "")) }
    if let ownVolume, let root = sharedRoot(of: ownVolume.source) {
      let origin = ownVolume.isHostPath ? root : root == ownVolume.source ? hostSource : ""
      if sharedCopies[root, default: []].isEmpty {
        let hasFiles = FileTree.status(of: origin)?.isDirectory == true
        sharedCopies[root] =
          hasFiles ? Array(try copy(origin, to: "", isWritable: ownVolume.isHostPath).dropFirst()) : []
      }
      return entries.append((ownVolume.isReadOnly ? VT_MOUNT : VT_SHARED, path, ""))
    }
    if let ownVolume, let content = ownVolume.content {
      guard canMount(at: path) else {
        throw ProcessError(description: "the volume at \(path) is a file; expected a directory")
      }
      // Root can write to the file whatever its mode, but programs only appear to be root.
      return copies.append(
        .init(path, mode: S_IFREG | ownVolume.mode | S_IRUSR | S_IWUSR, SparseBytes(Array(content.utf8))))
    }
    if let ownVolume, ownVolume.isReadOnly, ownVolume.startsEmpty, canMount(at: path) {
      readOnlyCopies[path] = [.init("copy", mode: S_IFDIR | 0o755, SparseBytes())]
      return entries.append((VT_MOUNT, path, ""))
    }
    // Mount a copy, because programs may lack permission to read the host files.
    if ownVolume?.isReadOnly == true, status != nil, canMount(at: path), Self.isSmall(hostSource) {
      readOnlyCopies[path] = try copy(hostSource, to: "copy")
      return entries.append((VT_MOUNT, path, ""))
    }
    if requiredPaths.contains(path), ownVolume?.isHostPath != true || status?.isFile != true {
      if ownVolume?.isReadOnly == true { unprotected.append(path) }
      entries.append((VT_DIRECTORY, path, ""))
      copies.append(
        .init(path, mode: isDirectory ? (status?.st_mode ?? 0) | 0o700 : S_IFDIR | 0o755, SparseBytes()))
      return try layOutEntries(of: isDirectory ? hostSource : nil, at: path, in: volume)
    }
    guard canMount(at: path) else {
      throw ProcessError(description: "the volume at \(path) is the file \(hostSource); expected a directory")
    }
    if volume?.isReadOnly == false || Self.isSmall(hostSource) {
      return copies += try copy(
        hostSource, to: path, isWritable: volume?.isHostPath == true && volume?.isReadOnly == false)
    }
    entries.append((isDirectory && volume == nil ? VT_OVERLAY : VT_MOUNT, path, hostSource))
  }

  /// Lists a host directory, excluding `.git` and Faultline's results, which change between runs.
  private static func names(in hostSource: String) -> [String] {
    FileTree.names(in: hostSource).filter { name in
      name != ".git"
        && (name != "results"
          || !["runs", "hunts", "sweeps"].contains { CommandResolver.exists("\(hostSource)/results/\($0)") })
    }
  }

  private static func isSmall(_ hostSource: String) -> Bool {
    var budget = Budget()
    return fits(hostSource, &budget)
  }

  private static func fits(_ hostSource: String, _ budget: inout Budget) -> Bool {
    guard let status = FileTree.status(of: hostSource) else { return true }
    budget.files -= 1
    budget.bytes -= status.isFile ? status.st_size : 0
    guard budget.files >= 0, budget.bytes >= 0 else { return false }
    return !status.isDirectory || names(in: hostSource).allSatisfy { fits("\(hostSource)/\($0)", &budget) }
  }

  /// - Parameter isWritable: whether to add write permission. Root would not need it, but programs only appear to be
  ///   root.
  private func copy(_ hostSource: String, to path: String, isWritable: Bool = false) throws -> [NodeDirectory
    .SavedFile]
  {
    guard Self.fits(hostSource, &remainingBudget) else {
      throw ProcessError(
        description:
          "copying \(hostSource) would exceed the limit of 512 MiB or 50,000 files per run; make its volume read-only"
      )
    }
    return try Self.read(hostSource, as: path, adding: isWritable ? S_IWUSR : 0)
  }

  /// Reads a host file or directory tree into memory, skipping devices, pipes and sockets.
  private static func read(_ hostSource: String, as path: String, adding permissions: mode_t) throws
    -> [NodeDirectory.SavedFile]
  {
    guard let status = FileTree.status(of: hostSource) else { return [] }
    if status.isDirectory {
      let inner = try names(in: hostSource).flatMap {
        try read("\(hostSource)/\($0)", as: "\(path)/\($0)", adding: permissions)
      }
      return [.init(path, mode: status.st_mode | permissions, SparseBytes())] + inner
    }
    guard status.isFile else {
      return FileTree.target(of: hostSource).map {
        [.init(path, mode: status.st_mode, SparseBytes(Array($0.utf8)))]
      }
        ?? []
    }
    let file = open(hostSource, O_RDONLY | O_NOFOLLOW | O_CLOEXEC)
    guard file >= 0 else {
      throw ProcessError(description: "cannot read \(hostSource): \(String(cString: strerror(errno)))")
    }
    defer { close(file) }
    var copy = NodeDirectory.SavedFile(
      path, mode: status.st_mode & ~0o6000 | permissions, NodeDirectory.content(of: file))
    // Python bytecode is valid only while its source keeps the same modification time.
    if hostSource.hasSuffix(".py"),
      FileTree.status(of: (hostSource as NSString).deletingLastPathComponent + "/__pycache__") != nil
    {
      copy.modified = status.st_mtim.tv_sec
    }
    return [copy]
  }
}
