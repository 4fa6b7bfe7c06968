import CFaultlineTracer
import FaultlineSockets
import FaultlineSystem
import Foundation

/// The initial file system of an isolated machine: either a container image, or the host's installed software
/// mounted read-only plus empty directories. All writable paths except temporary directories are on the simulated
/// disk.
package struct MachineImage: Hashable, Sendable {
  /// A host file or directory that is mounted read-only in the machine.
  package struct Mount: Hashable, Sendable {
    let real: String
    let machinePath: String
    /// Whether `.git` and env files at the top level of the mount are hidden.
    let hidesCredentials: Bool

    package init(_ real: String, at machinePath: String, hidesCredentials: Bool = false) {
      self.real = real
      self.machinePath = machinePath
      self.hidesCredentials = hidesCredentials
    }

    fileprivate func hides(_ name: String) -> Bool {
      hidesCredentials && (name == ".git" || name.hasPrefix(".env") || name.hasSuffix(".env"))
    }
  }

  package static let workingDirectory = "/data"
  package static let toolDirectory = VT_TEST_TOOLS
  /// Earlier runs leave these in a project. Tests do not see them, because a seed would not reproduce its run.
  private static let leftovers = ["results/runs", "results/hunts", "results/sweeps", ".pytest_cache"]
  private static let maxWrittenFileSize = 16 << 20
  package static let maxCPUs = Int(VT_MAX_CPUS)
  /// The directories that a power loss empties.
  private static let temporaryDirectories = ["/tmp", "/run"]
  static let assertionDirectory = "/run/assertions"
  package static let environment = [
    "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": workingDirectory,
    "USER": "faultline", "LANG": "C.UTF-8", "TZ": "UTC", "ANTITHESIS_OUTPUT_DIR": assertionDirectory,
    "ANTITHESIS_SDK_LOCAL_OUTPUT": assertionDirectory + "/sdk.jsonl",
  ]

  let name: String
  private let names: [String]
  private let addresses: [UInt32]
  private let mounts: [Mount]
  /// The host access granted to the scenario, or nil if the scenario is trusted.
  private let privileges: Privileges?
  private let hostView: HostView
  /// The container image and volumes, which replace the host's installed software.
  package var container: ContainerFiles?
  /// The location of each volume in the `RunVolumes` store, keyed by target path.
  package internal(set) var volumePaths: [String: String] = [:]
  /// The number of CPUs that programs see.
  package var cpus = 1
  /// Whether `/etc/hosts` lists the other hosts. If not, programs have to ask the name server.
  package var listsHosts = true
  /// The contents of additional files below `/dev`, keyed by path. A file that begins with `#!` is executable.
  package var tools: [String: String] = [:]
  /// The mounts whose files programs can change in memory, outermost first.
  private var writable: [Mount] = []

  /// Creates an image whose programs can resolve the names in `hosts`.
  package init(name: String, hosts: [(name: String, ip: UInt32)], mounts: [Mount], privileges: Privileges? = nil) {
    self.name = name
    names = hosts.map(\.name)
    addresses = hosts.map(\.ip)
    self.mounts = mounts
    self.privileges = privileges
    hostView = HostView(privileges)
  }

  package var hosts: [(name: String, ip: UInt32)] { zip(names, addresses).map { ($0, $1) } }

  /// Lets programs change the mounted directories. Those on which the host allows no overlay stay read-only.
  package mutating func allowChanges() {
    let all = mounts.filter { $0.real.isDirectory && VirtualMachine.overlayFailure(on: $0.real) == nil }
    writable = all.sorted { $0.machinePath < $1.machinePath }
  }

  /// Returns the files that programs of the machine at `root` have changed in the mount that contains `directory`.
  package func writtenFiles(around directory: String, in root: String) -> [String: [UInt8]] {
    guard let layer = writable.lastIndex(where: { directory.isWithin($0.machinePath) }) else { return [:] }
    var files: [String: [UInt8]] = [:]
    for (path, bytes) in NodeDirectory(path: "\(root)\(VT_CHANGES)/\(layer)").files(upTo: Self.maxWrittenFileSize) {
      // The overlay also copies a file whose content stays the same.
      let original = HostFile("\(writable[layer].real)/\(path)")
      let isCopy = original.exists && original.prefix(bytes.count + 1) == bytes
      if !isCopy, !path.pathParts.contains(where: ["__pycache__", ".pytest_cache"].contains) {
        files[path] = bytes
      }
    }
    return files
  }

  /// Whether a host directory can be mounted at `path` without overlapping a built-in mount or a reserved
  /// directory.
  package static func canMount(at path: String) -> Bool {
    let reserved =
      CommandResolver.software + temporaryDirectories + [
        workingDirectory, "/etc", "/dev", "/proc", "/sys", "/var/tmp", "/var/run", "/var/lock",
      ]
    return path.hasPrefix("/") && path == absolutePath(path, in: "/") && path != "/"
      && !reserved.contains { path.isWithin($0) || $0.isWithin(path) }
  }

  /// Returns the mounts that make each host path available at the same path inside the machine. Returns nil if one
  /// of the mounts would hide a reserved directory.
  package static func mounts(showing paths: [String]) -> [Mount]? {
    let needed = Set(paths).filter { path in !(CommandResolver.software + ["/etc"]).contains(where: path.isWithin) }
    let hides = needed.contains { path in
      let isBelow = ["/tmp/", "/var/tmp/", workingDirectory + "/"].contains(where: path.hasPrefix)
      return !isBelow && !canMount(at: path)
    }
    return hides ? nil : needed.sorted().map { Mount($0, at: $0) }
  }

  /// Returns the path of the named executable in the machine, or nil if it is not found.
  ///
  /// - Parameter root: the root of the running machine, where a container may have created additional executables.
  package func program(_ name: String, searching directories: String, in root: String? = nil) -> String? {
    (name.contains("/") ? [name] : directories.split(separator: ":").map { "\($0)/\(name)" }).first { path in
      let current = container == nil ? nil : root.flatMap { FileTree($0).hostPath(of: path) }
      return (current ?? hostPath(of: path)).map(CommandResolver.isProgram) ?? false
    }
  }

  /// Returns the host path behind a path in the machine, or nil if it is not in a mounted directory.
  package func hostPath(of machinePath: String) -> String? {
    // Normalize the path, because `..` could escape the mount.
    let path = absolutePath(machinePath, in: "/")
    if let container, !isMounted(path) { return container.hostPath(of: machinePath) }
    guard let mount = mounts.first(where: { path.isWithin($0.machinePath) }) else {
      return hostView.shows(path) ? path : nil
    }
    let real = mount.real + path.dropFirst(mount.machinePath.count)
    guard let privileges else { return real }
    // The host would follow a symlink that is dangling inside the machine.
    return privileges.allows(real) || resolvedPath(real).map(hostView.shows) == true ? real : nil
  }

  /// Returns the host file that a machine path depends on. For a file in a container image, returns the image's
  /// cache record (`ContainerImage.record`).
  package func origin(of machinePath: String) -> String? {
    let real = hostPath(of: machinePath)
    guard let image = container?.image, real?.isWithin(image.files.root) == true else { return real }
    return image.record
  }

  func isMounted(_ machinePath: String) -> Bool { mounts.contains { machinePath.isWithin($0.machinePath) } }

  /// The paths of the image's file system entries, relative to the root. Disk faults do not affect these entries.
  package var paths: Set<String> { Set(entries.map(\.path)) }

  /// Empties the temporary directories of the machine at `root`.
  package func emptyTemporaryDirectories(in root: String) {
    for directory in temporaryDirectories(in: root) { directory.wipe() }
  }

  func temporaryDirectories(in root: String) -> [NodeDirectory] {
    let entries = entries
    let paths = entries.map(\.path)
    let directories = entries.filter { $0.kind == VT_TEMPORARY }.map { "/" + $0.path }
    return directories.filter { $0 != VT_CHANGES }.map { directory in
      let fixed = paths.filter { ("/" + $0).hasPrefix(directory + "/") }.map {
        String($0.dropFirst(directory.count))
      }
      return NodeDirectory(path: root + directory, fixed: Set(fixed))
    }
  }

  /// Returns the directory that backs the disk of the machine at `root`.
  package func disk(in root: String) -> NodeDirectory {
    NodeDirectory(
      path: root, base: Self.workingDirectory.dropFirst() + "/", fixed: paths, initial: container?.copies ?? [])
  }

  /// The first mount source that does not exist on the host, if any.
  package var missingMount: String? { mounts.first { !FileManager.default.fileExists(atPath: $0.real) }?.real }

  private static func hostsFile(_ hosts: [(name: String, ip: UInt32)]) -> String {
    "127.0.0.1 localhost\n" + hosts.map { "\(SocketAddress.text($0.ip)) \($0.name)\n" }.joined()
  }

  /// Writes a new address into `/etc/hosts` of the machine at `root`, while none of its programs is running.
  package func recordAddress(_ ip: UInt32, in root: String) {
    // A program may have replaced the file, so symlinks are resolved within the machine.
    guard let path = FileTree(root).hostPath(of: "/etc/hosts") else { return }
    let descriptor = open(path, O_WRONLY | O_TRUNC | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
    guard descriptor >= 0 else { return }
    try? FileHandle(fileDescriptor: descriptor, closeOnDealloc: true).write(
      contentsOf: Data(Self.hostsFile([(name, ip)]).utf8))
  }

  private var cpuList: String { cpus == 1 ? "0\n" : "0-\(cpus - 1)\n" }

  /// The content of the generated system files, such as `/etc/hosts`, keyed by path.
  private var files: KeyValuePairs<String, String> {
    [
      "/etc/hosts": Self.hostsFile(hosts.filter { listsHosts || $0.name == name }),
      "/etc/hostname": name + "\n",
      "/etc/resolv.conf": "nameserver 127.0.0.11\n",
      "/etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\nprotocols: files\nservices: files\n",
      "/etc/passwd": "root:x:0:0::/root:/bin/sh\nfaultline:x:1000:1000::\(Self.workingDirectory):/bin/sh\n",
      "/etc/group": "root:x:0:\nfaultline:x:1000:\n",
      "/etc/machine-id": String(
        (name.utf8.reversed().map { String($0, radix: 16) }.joined() + String(repeating: "0", count: 32)).prefix(32)
      ) + "\n",
      "/etc/timezone": "Etc/UTC\n",
      "/sys/devices/system/cpu/online": cpuList,
      "/sys/devices/system/cpu/possible": cpuList,
      "/sys/devices/system/cpu/present": cpuList,
      "/sys/kernel/mm/transparent_hugepage/enabled": "always [madvise] never\n",
      "/sys/kernel/mm/transparent_hugepage/defrag": "always defer defer+madvise [madvise] never\n",
      "/sys/class/net/lo/mtu": "65536\n",
      "/sys/class/net/eth0/mtu": "1500\n",
      "/sys/class/net/eth0/operstate": "up\n",
      "/sys/class/net/eth0/address": "02:00"
        + [24, 16, 8, 0].map { String(format: ":%02x", (hosts.first { $0.name == name }?.ip ?? 0) >> $0 & 255) }
        .joined() + "\n",
    ]
  }

  private static let symlinks: KeyValuePairs = [
    "/dev/fd": "/proc/self/fd", "/dev/stdin": "fd/0", "/dev/stdout": "fd/1", "/dev/stderr": "fd/2",
    "/dev/shm": "/run", "/dev/ptmx": "pts/ptmx",
    "/var/run": "/run", "/var/lock": "/run", "/etc/localtime": "/usr/share/zoneinfo/Etc/UTC",
  ]

  /// The file system entries in creation order. If a path is added twice, the first entry wins.
  var entries: [(kind: vt_entry_kind, path: String, content: String)] {
    var entries: [(kind: vt_entry_kind, path: String, content: String)] = []
    var paths: Set<String> = [""]
    func add(_ kind: vt_entry_kind, _ path: String, _ content: String = "") {
      guard paths.insert(path).inserted else { return }
      add(VT_DIRECTORY, path.pathParts.dropLast().map { "/" + $0 }.joined())
      entries.append((kind, path.pathParts.joined(separator: "/"), content))
    }
    let manager = FileManager.default
    for (kind, path, content) in container?.entries ?? [] { add(kind, path, volumePaths[path] ?? content) }
    for path in hostView.paths where container == nil && path != "/etc" && manager.fileExists(atPath: path) {
      let link = try? manager.destinationOfSymbolicLink(atPath: path)
      add(link == nil ? VT_MOUNT : VT_SYMLINK, path, link ?? path)
    }
    for path in container == nil ? Self.temporaryDirectories : ["/dev/shm", Self.assertionDirectory] {
      add(VT_TEMPORARY, path)
    }
    add(VT_DIRECTORY, Self.assertionDirectory)
    add(VT_TEMPORARY, VT_BYTECODE_CACHE)
    for (path, text) in tools.sorted(by: { $0.key < $1.key }) { add(VT_FILE, path, text) }
    add(VT_LIBRARY, VT_LIBRARY_PATH)
    func show(_ mount: Mount) {
      let hasHiddenEntries = mount.hidesCredentials && FileTree.names(in: mount.real).contains(where: mount.hides)
      guard hasHiddenEntries || Self.isInaccessibleToPrograms(mount.real) else {
        return add(VT_MOUNT, mount.machinePath, mount.real)
      }
      add(VT_DIRECTORY, mount.machinePath)
      for name in FileTree.names(in: mount.real) where !mount.hides(name) {
        let inner = Mount("\(mount.real)/\(name)", at: "\(mount.machinePath)/\(name)")
        let overlays = writable.map(\.machinePath).filter { $0.isWithin(inner.machinePath) }
        let link = try? manager.destinationOfSymbolicLink(atPath: inner.real)
        if overlays.isEmpty { add(link == nil ? VT_MOUNT : VT_SYMLINK, inner.machinePath, link ?? inner.real) }
        if !overlays.isEmpty, !overlays.contains(inner.machinePath) { show(inner) }
      }
    }
    for mount in mounts.sorted(by: { $0.machinePath < $1.machinePath })
    where !writable.contains(mount)
      && !mounts.contains(where: { mount.machinePath.hasPrefix($0.machinePath + "/") })
    {
      show(mount)
    }
    for (layer, mount) in writable.enumerated() {
      let upper = "\(VT_CHANGES)/\(layer)"
      add(VT_TEMPORARY, VT_CHANGES)
      add(VT_DIRECTORY, upper + ".work")
      for name in FileTree.names(in: mount.real).filter(mount.hides) + Self.leftovers {
        add(VT_WHITEOUT, "\(upper)/\(name)")
      }
      // These copies let programs reach an inner mount, even through a directory that only root may enter.
      for inner in writable where inner.machinePath.hasPrefix(mount.machinePath + "/") {
        add(VT_DIRECTORY, upper + inner.machinePath.dropFirst(mount.machinePath.count))
      }
      // The overlay covers any earlier entry.
      paths.remove(mount.machinePath)
      add(VT_WRITABLE, mount.machinePath, mount.real)
    }
    for device in ["null", "zero", "full", "random", "urandom", "tty"] {
      add(VT_MOUNT, "/dev/\(device)", "/dev/\(device)")
    }
    func isMachineProvided(_ path: String) -> Bool {
      container == nil || ContainerFiles.reservedPaths.contains(where: path.isWithin)
    }
    for (path, text) in files where isMachineProvided(path) { add(VT_FILE, path, text) }
    for (path, target) in Self.symlinks where isMachineProvided(path) { add(VT_SYMLINK, path, target) }
    for path in [Self.workingDirectory, "/dev/pts", "/sys/block"] { add(VT_DIRECTORY, path) }
    // Older versions of glibc count these directories.
    for cpu in 0..<cpus { add(VT_DIRECTORY, "/sys/devices/system/cpu/cpu\(cpu)") }
    guard container == nil else { return entries }
    if hostView.shows("/etc") {
      // Relative symlinks in the host's /etc still resolve correctly, because it is mounted at the same depth.
      add(VT_MOUNT, "/.etc", "/etc")
      for name in FileTree.names(in: "/etc") { add(VT_SYMLINK, "/etc/\(name)", "/.etc/\(name)") }
    }
    for path in ["/var/log", "/var/lib", "/var/tmp"] { add(VT_DIRECTORY, path) }
    return entries
  }

  /// Whether programs lack permission to enter a mounted directory, such as one that root created with `mktemp -d`.
  /// Its entries are then mounted individually, so that their own permissions apply.
  private static func isInaccessibleToPrograms(_ directory: String) -> Bool {
    var status = stat()
    guard geteuid() == 0, stat(directory, &status) == 0, status.st_mode & S_IFMT == S_IFDIR else { return false }
    return status.st_mode & 0o005 != 0o005
  }
}
