import CFaultlineTracer
import FaultlineSystem
import Foundation

/// Translates the paths that one machine's programs access into host paths, and records them in `FileAccessLog`.
final class AccessTracker {
  /// The Linux limits on the number of symlinks in a lookup and on nested interpreters.
  private static let maximumSymlinks = 40
  private static let maximumInterpreters = 5
  /// The number of bytes read from an executable: enough for a `#!` line, or the ELF program headers and
  /// interpreter path.
  private static let headerSize = 4_096
  private static let kernelDirectories = ["/proc", "/sys"]

  /// The machine's file system image, or nil if the machine is not isolated.
  private let image: MachineImage?
  private let workingDirectory: String
  private let layout: Int
  /// The volumes backed by host paths, innermost first.
  private let volumes: [(target: String, source: String)]
  private var root = ""
  private var rootDevice: dev_t?
  /// The host user that programs run as, if it differs from the user of this process.
  private var otherUser: uid_t?

  /// Creates a tracker, or returns nil if `FileAccessLog` is disabled.
  init?(_ image: MachineImage?, workingDirectory: String) {
    guard FileAccessLog.scope != nil else { return nil }
    var image = image
    // Volume paths differ between runs.
    image?.volumePaths = [:]
    self.image = image
    self.workingDirectory = image == nil ? resolvedPath(workingDirectory) ?? workingDirectory : workingDirectory
    layout = image.hashValue
    let real = (image?.container?.volumes ?? [:]).filter(\.value.isHostPath)
    volumes = real.sorted { $0.key > $1.key }.map { ($0.key, $0.value.source) }
    if let digest = image?.container?.image?.digest { FileAccessLog.add(.image(digest: digest)) }
  }

  var callback: vt_tracker {
    vt_tracker(
      report: { Unmanaged<AccessTracker>.fromOpaque($0!).takeUnretainedValue().track($1, String(cString: $2!)) },
      context: Unmanaged.passUnretained(self).toOpaque())
  }

  /// Attaches the tracker to an isolated machine whose file system is accessible at `root`.
  func attach(root: String) {
    self.root = root
    let status = FileTree.status(of: root)
    rootDevice = status?.st_dev
    if let owner = status?.st_uid, owner != geteuid() { otherUser = owner }
  }

  /// Records the paths that Faultline looks up to start a command.
  func track(_ command: ProcessCommand) {
    let program = command.arguments[0]
    // A new file earlier in PATH would shadow the program.
    let name = program.pathParts.last ?? ""
    let candidates = (command.environment["PATH"] ?? "").split(separator: ":").map { "\($0)/\(name)" }
    if candidates.contains(program) || program == name {
      for path in candidates.prefix(while: { $0 != program }) { track(VT_ACCESS_READ, path) }
    }
    track(
      VT_ACCESS_EXECUTE, program.hasPrefix("/") ? program : "\(command.directory ?? workingDirectory)/\(program)")
  }

  private func track(_ kind: vt_access, _ path: String, depth: Int = 0) {
    let lookup = FileAccessLog.Lookup(layout: layout, kind: kind.rawValue, path: path)
    guard !FileAccessLog.isResolved(lookup) else { return }
    guard kind != VT_ACCESS_WRITE else {
      if let host = resolvedPath(path).flatMap(hostPath) { FileAccessLog.add(.write(host)) }
      return
    }
    let (target, isStable) = resolve(path)
    if kind == VT_ACCESS_LIST, let host = target.flatMap(hostPath) {
      FileAccessLog.add(.listing(host, names: FileTree.names(in: host)))
    }
    if kind == VT_ACCESS_EXECUTE, depth < Self.maximumInterpreters, let target,
      let interpreter = Self.interpreter(of: root + target)
    {
      track(kind, interpreter, depth: depth + 1)
    }
    if isStable { FileAccessLog.markResolved(lookup) }
  }

  /// Resolves a path as the kernel will, and logs each directory, symlink and file along the way.
  ///
  /// - Returns: `target` is the path without symlinks, or nil if the lookup fails. `isStable` is true if the path
  ///   resolves identically in every run.
  private func resolve(_ path: String) -> (target: String?, isStable: Bool) {
    var remaining = path.pathParts[...]
    var directories: [String] = []
    var symlinks = 0
    var isStable = image?.container == nil
    while let name = remaining.popFirst() {
      if name == ".." { _ = directories.popLast() }
      guard name != ".", name != ".." else { continue }
      let parent = directories.last ?? ""
      let current = parent + "/" + name
      guard !Self.kernelDirectories.contains(current) else { return (nil, false) }
      let status = FileTree.status(of: root + current)
      let isAllowed = status.map(isAccessible) ?? true
      let isSymlink = status.map { $0.st_mode & S_IFMT } == S_IFLNK
      // An isolated machine has its own /etc. Only a name that is missing or mounted there depends on the host.
      let isGenerated = image?.container == nil && parent == "/etc" && status != nil && status?.st_dev == rootDevice
      if !isGenerated, let host = hostPath(current) {
        log(host, isMounted: status != nil && !isSymlink && image?.container == nil, isAllowed: isAllowed)
      } else if !isGenerated, status?.isDirectory != true || current == workingDirectory || remaining.isEmpty {
        isStable = false
      }
      guard status != nil, isAllowed else { return (nil, isStable) }
      guard isSymlink else {
        directories.append(current)
        continue
      }
      symlinks += 1
      guard symlinks <= Self.maximumSymlinks, let target = FileTree.target(of: root + current) else {
        return (nil, isStable)
      }
      if target.utf8.first == UInt8(ascii: "/") { directories = [] }
      remaining = target.pathParts[...] + remaining
    }
    return (directories.last ?? "/", isStable)
  }

  private func log(_ host: String, isMounted: Bool, isAllowed: Bool) {
    let file = HostFile(host)
    guard isAllowed else { return FileAccessLog.add(.denied(host, stamp: file.writeStamp)) }
    if !file.exists, image?.container != nil {
      // Programs can look up arbitrarily many missing names in a volume, and one listing covers them all.
      let parent = host.parentPath
      let lookup = FileAccessLog.Lookup(layout: 0, kind: VT_ACCESS_LIST.rawValue, path: parent)
      guard !FileAccessLog.isResolved(lookup), HostFile(parent).isDirectory else { return }
      FileAccessLog.add(.listing(parent, names: FileTree.names(in: parent)))
      return FileAccessLog.markResolved(lookup)
    }
    FileAccessLog.add(.file(host, stamp: file.writeStamp))
    // The source of a mount can be a symlink, which the machine does not see.
    if isMounted, file.isSymlink, !host.isWithin("/etc"), let target = resolvedPath(host) {
      FileAccessLog.add(.file(target, stamp: HostFile(target).writeStamp))
    }
  }

  /// Whether programs can read or execute a file, or search a directory.
  private func isAccessible(_ status: stat) -> Bool {
    guard let otherUser, status.st_uid != otherUser, status.st_gid != otherUser else { return true }
    return status.st_mode & (S_IROTH | S_IXOTH) != 0
  }

  /// Translates a path on the simulated machine to the corresponding host path. Returns nil if the file was created
  /// during the run or comes from a container image.
  ///
  /// - Parameter path: a path in which only the last component may be a symlink.
  private func hostPath(_ path: String) -> String? {
    guard let image else {
      let isDevice = path.isWithin("/dev") && !path.isWithin("/dev/shm")
      return isDevice || path.isWithin(workingDirectory.parentPath) ? nil : path
    }
    guard image.container != nil else {
      return path.isWithin("/.etc") ? "/etc" + path.dropFirst("/.etc".count) : image.hostPath(of: path)
    }
    guard let (target, source) = volumes.first(where: { path.isWithin($0.target) }) else {
      return image.isMounted(path) ? image.hostPath(of: path) : nil
    }
    // A program may have replaced a symlink in its copy with a directory. The original must not escape the volume.
    let inner = path.pathParts.dropFirst(target.pathParts.count)
    let parent = "/" + inner.dropLast().joined(separator: "/")
    return FileTree(source).resolve(parent) == parent ? ([source] + inner).joined(separator: "/") : nil
  }

  /// The file that the kernel loads to execute a script or a dynamically linked program.
  static func interpreter(of file: String) -> String? {
    let header = HostFile(file).prefix(headerSize)
    let separators = Array(" \t\n\0".utf8)
    func word(at offset: Int) -> String {
      let bytes = header.dropFirst(offset).drop(while: separators.contains).prefix { !separators.contains($0) }
      return String(decoding: bytes, as: UTF8.self)
    }
    func number(at offset: Int, size: Int) -> Int {
      header.dropFirst(offset).prefix(size).reversed().reduce(0) { $0 << 8 | Int($1) }
    }
    if header.starts(with: "#!".utf8) { return word(at: 2) }
    guard header.starts(with: "\u{7F}ELF".utf8) else { return nil }
    // System V ABI, "Program Header".
    let tableOffset = number(at: 32, size: 4)
    let entrySize = number(at: 54, size: 2)
    let entryCount = number(at: 56, size: 2)
    let interpreterType = 3
    let entries = (0..<entryCount).map { tableOffset + $0 * entrySize }
    return entries.first { number(at: $0, size: 4) == interpreterType }.map {
      word(at: number(at: $0 + 8, size: 4))
    }
  }
}
