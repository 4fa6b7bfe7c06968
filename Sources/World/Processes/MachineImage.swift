import CFaultlineVirtualTime
import FaultlineSockets
import FaultlineSystem
import Foundation

/// The file system with which an isolated machine starts: the installed software of the real machine, read-only, and empty
/// directories for everything else, or else a container image. All that programs can write is on the simulated disk, except for the temporary directories.
package struct MachineImage: Hashable, Sendable {
  /// A real file or directory that programs can read at another path.
  package struct Mount: Hashable, Sendable {
    let real: String
    let shown: String
    /// Whether `.git` and env files at its top level are left out.
    let hidesCredentials: Bool

    package init(_ real: String, at shown: String, hidesCredentials: Bool = false) {
      self.real = real
      self.shown = shown
      self.hidesCredentials = hidesCredentials
    }

    fileprivate func hides(_ name: String) -> Bool {
      hidesCredentials && (name == ".git" || name.hasPrefix(".env") || name.hasSuffix(".env"))
    }
  }

  package static let workingDirectory = "/data"
  /// The directories that are empty after a loss of power.
  private static let temporaryDirectories = ["/tmp", "/run"]
  static let assertionDirectory = "/run/assertions"
  /// A program that asks for some seconds without faults, if the machine `runsTemplates`.
  package static let quietProgram = "/dev/stop-faults"
  package static let environment = [
    "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": workingDirectory,
    "USER": "faultline",
    "LANG": "C.UTF-8", "TZ": "UTC", "ANTITHESIS_OUTPUT_DIR": assertionDirectory,
    "ANTITHESIS_SDK_LOCAL_OUTPUT": assertionDirectory + "/sdk.jsonl",
  ]

  let name: String
  private let names: [String]
  private let addresses: [UInt32]
  private let mounts: [Mount]
  /// nil for a trusted scenario.
  private let privileges: Privileges?
  private let hostView: HostView
  /// It takes the place of the installed software.
  package var container: ContainerFiles?
  /// The paths of volumes in the store of `RunVolumes`, by their targets.
  package internal(set) var volumePaths: [String: String] = [:]
  package var runsTemplates = false

  /// - Parameter hosts: the names that programs can resolve.
  package init(name: String, hosts: [(name: String, ip: UInt32)], mounts: [Mount], privileges: Privileges? = nil) {
    self.name = name
    (names, addresses) = (hosts.map(\.name), hosts.map(\.ip))
    self.mounts = mounts
    self.privileges = privileges
    hostView = HostView(privileges)
  }

  package var hosts: [(name: String, ip: UInt32)] { zip(names, addresses).map { ($0, $1) } }

  /// Whether a real directory can be mounted at this path. The others are there already, or belong to the machine itself.
  package static func canMount(at path: String) -> Bool {
    let taken =
      CommandWords.software + temporaryDirectories + [
        workingDirectory, "/etc", "/dev", "/proc", "/sys", "/var/tmp", "/var/run", "/var/lock",
      ]
    return path.hasPrefix("/") && path == absolutePath(path, in: "/") && path != "/"
      && !taken.contains { path.isWithin($0) || $0.isWithin(path) }
  }

  /// The mounts with which programs find these real files and directories at their own paths; nil if one of them would hide a
  /// directory of the machine itself.
  package static func mounts(showing paths: [String]) -> [Mount]? {
    let needed = Set(paths).filter { path in !(CommandWords.software + ["/etc"]).contains(where: path.isWithin) }
    let hides = needed.contains { path in
      let isBelow = ["/tmp/", "/var/tmp/", workingDirectory + "/"].contains(where: path.hasPrefix)
      return !isBelow && !canMount(at: path)
    }
    return hides ? nil : needed.sorted().map { Mount($0, at: $0) }
  }

  /// The path of an executable file on the machine; nil if the image has none of this name.
  ///
  /// - Parameter root: that of the running machine, in which programs of a container can create further ones.
  package func program(_ name: String, searching directories: String, in root: String? = nil) -> String? {
    (name.contains("/") ? [name] : directories.split(separator: ":").map { "\($0)/\(name)" }).first { path in
      let present = container == nil ? nil : root.flatMap { FileTree($0).realPath(of: path) }
      return (present ?? realPath(of: path)).map(CommandWords.isProgram) ?? false
    }
  }

  /// The names in a directory as the machine starts with it, in alphabetical order.
  package func names(in directory: String) -> [String] {
    Set((realPath(of: directory).map(FileTree.names) ?? []) + (container?.addedNames(in: directory) ?? [])).sorted()
  }

  /// Where the real machine has a file that programs see at this path; nil if the path is not in a mounted directory.
  package func realPath(of shown: String) -> String? {
    // With `..`, a path could leave its mount.
    let path = absolutePath(shown, in: "/")
    if let container, !isMounted(path) { return container.realPath(of: shown) }
    guard let mount = mounts.first(where: { path.isWithin($0.shown) }) else {
      return hostView.shows(path) ? path : nil
    }
    let real = mount.real + path.dropFirst(mount.shown.count)
    guard let privileges else { return real }
    // The host would follow a symlink that leads nowhere inside the machine.
    return privileges.allows(real) || resolvedPath(real).map(hostView.shows) == true ? real : nil
  }

  /// The real file on which this one depends. For all files of a container image, that is its record.
  package func origin(of shown: String) -> String? {
    let real = realPath(of: shown)
    guard let image = container?.image, real?.isWithin(image.files.root) == true else { return real }
    return image.record
  }

  func isMounted(_ shown: String) -> Bool { mounts.contains { shown.isWithin($0.shown) } }

  /// The paths of all entries, relative to the root. They belong to the machine, and no fault of its disk changes them.
  package var paths: Set<String> { Set(entries.map(\.path)) }

  /// Removes what programs have written to the temporary directories of the machine with this root.
  package func emptyTemporaryDirectories(in root: String) {
    for directory in temporaryDirectories(in: root) { directory.wipe() }
  }

  func temporaryDirectories(in root: String) -> [NodeDirectory] {
    let entries = entries
    let paths = entries.map(\.path)
    return entries.filter { $0.kind == VT_TEMPORARY }.map { "/" + $0.path }.map { directory in
      let fixed = paths.filter { ("/" + $0).hasPrefix(directory + "/") }.map { String($0.dropFirst(directory.count)) }
      return NodeDirectory(path: root + directory, fixed: Set(fixed))
    }
  }

  /// The disk of the machine with this root.
  package func disk(in root: String) -> NodeDirectory {
    NodeDirectory(
      path: root, base: Self.workingDirectory.dropFirst() + "/", fixed: paths, initial: container?.copies ?? [])
  }

  /// A real path of the mounts that does not exist.
  package var missingMount: String? { mounts.first { !FileManager.default.fileExists(atPath: $0.real) }?.real }

  /// The files that differ from those of the real machine.
  private var files: KeyValuePairs<String, String> {
    [
      "/etc/hosts": "127.0.0.1 localhost\n" + hosts.map { "\(SocketAddress.text($0.ip)) \($0.name)\n" }.joined(),
      "/etc/hostname": name + "\n",
      "/etc/resolv.conf": "nameserver 127.0.0.11\n",
      "/etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\nprotocols: files\nservices: files\n",
      "/etc/passwd": "root:x:0:0::/root:/bin/sh\nfaultline:x:1000:1000::\(Self.workingDirectory):/bin/sh\n",
      "/etc/group": "root:x:0:\nfaultline:x:1000:\n",
      "/etc/machine-id": String(
        (name.utf8.reversed().map { String($0, radix: 16) }.joined() + String(repeating: "0", count: 32)).prefix(32)
      ) + "\n",
      "/etc/timezone": "Etc/UTC\n",
      "/sys/devices/system/cpu/online": "0\n",
      "/sys/devices/system/cpu/possible": "0\n",
      "/sys/devices/system/cpu/present": "0\n",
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

  private static let links: KeyValuePairs = [
    "/dev/fd": "/proc/self/fd", "/dev/stdin": "fd/0", "/dev/stdout": "fd/1", "/dev/stderr": "fd/2",
    "/dev/shm": "/run", "/dev/ptmx": "pts/ptmx",
    "/var/run": "/run", "/var/lock": "/run", "/etc/localtime": "/usr/share/zoneinfo/Etc/UTC",
  ]

  /// In the order in which they are made. Of two entries with the same path, the first one counts.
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
      add(link == nil ? VT_MOUNT : VT_LINK, path, link ?? path)
    }
    for path in container == nil ? Self.temporaryDirectories : ["/dev/shm", Self.assertionDirectory] {
      add(VT_TEMPORARY, path)
    }
    add(VT_DIRECTORY, Self.assertionDirectory)
    add(VT_TEMPORARY, VT_BYTECODE_CACHE)
    if runsTemplates {
      let line = #"echo "{\"stop_faults\": \"$1\"}" >>\#(Self.assertionDirectory)/sdk.jsonl"#
      add(VT_FILE, Self.quietProgram, "#!/bin/sh\n\(line)\n")
    }
    add(VT_LIBRARY, VT_LIBRARY_PATH)
    for mount in mounts.sorted(by: { $0.shown < $1.shown })
    where !mounts.contains(where: { mount.shown.hasPrefix($0.shown + "/") }) {
      let hasHiddenEntries = mount.hidesCredentials && FileTree.names(in: mount.real).contains(where: mount.hides)
      guard hasHiddenEntries || Self.isClosedToPrograms(mount.real) else {
        add(VT_MOUNT, mount.shown, mount.real)
        continue
      }
      add(VT_DIRECTORY, mount.shown)
      for name in FileTree.names(in: mount.real) where !mount.hides(name) {
        let link = try? manager.destinationOfSymbolicLink(atPath: "\(mount.real)/\(name)")
        add(link == nil ? VT_MOUNT : VT_LINK, "\(mount.shown)/\(name)", link ?? "\(mount.real)/\(name)")
      }
    }
    for device in ["null", "zero", "full", "random", "urandom", "tty"] {
      add(VT_MOUNT, "/dev/\(device)", "/dev/\(device)")
    }
    func isOwn(_ path: String) -> Bool {
      container == nil || ContainerFiles.ownPaths.contains(where: path.isWithin)
    }
    for (path, text) in files where isOwn(path) { add(VT_FILE, path, text) }
    for (path, target) in Self.links where isOwn(path) { add(VT_LINK, path, target) }
    for path in [Self.workingDirectory, "/dev/pts", "/sys/block"] { add(VT_DIRECTORY, path) }
    guard container == nil else { return entries }
    if hostView.shows("/etc") {
      // Relative links in the real directory still lead to the right places, since it is mounted at the same depth.
      add(VT_MOUNT, "/.etc", "/etc")
      for name in FileTree.names(in: "/etc") { add(VT_LINK, "/etc/\(name)", "/.etc/\(name)") }
    }
    for path in ["/var/log", "/var/lib", "/var/tmp"] { add(VT_DIRECTORY, path) }
    return entries
  }

  /// Whether programs could not enter a directory that the scenario gives them, such as one that root has made with `mktemp -d`.
  /// Its entries are then mounted one by one, and their own permissions count.
  private static func isClosedToPrograms(_ directory: String) -> Bool {
    var status = stat()
    guard geteuid() == 0, stat(directory, &status) == 0, status.st_mode & S_IFMT == S_IFDIR else { return false }
    return status.st_mode & 0o005 != 0o005
  }
}
