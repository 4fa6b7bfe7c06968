import CVirtualTime
import Foundation
import Sockets

/// The file system with which an isolated machine starts: the installed software of the real machine, read-only, and empty
/// folders for everything else.
package struct MachineImage: Sendable {
  /// A real file or folder that programs can read at another path.
  package struct Mount: Sendable {
    let real: String
    let shown: String

    package init(_ real: String, at shown: String) {
      self.real = real
      self.shown = shown
    }
  }

  /// The folder on the simulated disk.
  package static let workingFolder = "/data"
  /// The folders that are empty after a loss of power.
  package static let temporaryFolders = ["/tmp", "/run"]
  package static let environment = [
    "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": workingFolder,
    "USER": "faultline",
    "LANG": "C.UTF-8", "TZ": "UTC",
  ]
  private static let software = ["/usr", "/bin", "/sbin", "/lib", "/lib64", "/opt", "/nix"]

  let name: String
  private let hosts: [(name: String, ip: UInt32)]
  private let mounts: [Mount]

  /// - Parameter hosts: the names that programs can resolve.
  package init(name: String, hosts: [(name: String, ip: UInt32)], mounts: [Mount]) {
    self.name = name
    self.hosts = hosts
    self.mounts = mounts
  }

  /// Whether a real folder can be mounted at this path. The others are there already, or belong to the machine itself.
  package static func canMount(at path: String) -> Bool {
    let taken =
      software + temporaryFolders + [workingFolder, "/etc", "/dev", "/proc", "/sys", "/var/tmp", "/var/run"]
    return path.hasPrefix("/") && path == absolutePath(path, in: "/") && path != "/"
      && !taken.contains { path.isWithin($0) || $0.isWithin(path) }
  }

  /// The path of an executable file on the machine; nil if the image has none of this name.
  package func program(_ name: String, searching folders: String) -> String? {
    (name.contains("/") ? [name] : folders.split(separator: ":").map { "\($0)/\(name)" }).first { path in
      let mount = (mounts + (Self.software + ["/etc"]).map { Mount($0, at: $0) }).first { path.isWithin($0.shown) }
      return mount.map { ProcessCommand.isProgram($0.real + path.dropFirst($0.shown.count)) } ?? false
    }
  }

  /// A real path of the mounts that does not exist.
  package var missingMount: String? { mounts.first { !FileManager.default.fileExists(atPath: $0.real) }?.real }

  /// The files that differ from those of the real machine.
  private var files: KeyValuePairs<String, String> {
    [
      "/etc/hosts": "127.0.0.1 localhost\n" + hosts.map { "\(SocketAddress.text($0.ip)) \($0.name)\n" }.joined(),
      "/etc/hostname": name + "\n",
      "/etc/resolv.conf": "",
      "/etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n",
      "/etc/passwd": "root:x:0:0::/root:/bin/sh\nfaultline:x:1000:1000::\(Self.workingFolder):/bin/sh\n",
      "/etc/group": "root:x:0:\nfaultline:x:1000:\n",
      "/etc/machine-id": String(
        (name.utf8.reversed().map { String($0, radix: 16) }.joined() + String(repeating: "0", count: 32)).prefix(32)
      ) + "\n",
      "/etc/timezone": "Etc/UTC\n",
      "/sys/devices/system/cpu/online": "0\n",
      "/sys/devices/system/cpu/possible": "0\n",
    ]
  }

  private static let links: KeyValuePairs = [
    "/dev/fd": "/proc/self/fd", "/dev/stdin": "fd/0", "/dev/stdout": "fd/1", "/dev/stderr": "fd/2",
    "/dev/shm": "/run",
    "/var/run": "/run", "/var/tmp": "/tmp", "/etc/localtime": "/usr/share/zoneinfo/Etc/UTC",
  ]

  /// In the order in which they are made. Of two entries with the same path, the first one counts.
  var entries: [(kind: vt_entry_kind, path: String, content: String)] {
    var entries: [(kind: vt_entry_kind, path: String, content: String)] = []
    var paths: Set<String> = [""]
    func add(_ kind: vt_entry_kind, _ path: String, _ content: String = "") {
      guard paths.insert(path).inserted else { return }
      add(VT_FOLDER, String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]))
      entries.append((kind, String(path.dropFirst()), content))
    }
    let manager = FileManager.default
    for path in Self.software where manager.fileExists(atPath: path) {
      let link = try? manager.destinationOfSymbolicLink(atPath: path)
      add(link == nil ? VT_MOUNT : VT_LINK, path, link ?? path)
    }
    for mount in mounts.sorted(by: { $0.shown < $1.shown })
    where !mounts.contains(where: { mount.shown.hasPrefix($0.shown + "/") }) {
      add(VT_MOUNT, mount.shown, mount.real)
    }
    for device in ["null", "zero", "full", "random", "urandom"] {
      add(VT_MOUNT, "/dev/\(device)", "/dev/\(device)")
    }
    for (path, text) in files { add(VT_FILE, path, text) }
    for (path, target) in Self.links { add(VT_LINK, path, target) }
    // Relative links in the real folder still lead to the right places, since it is mounted at the same depth.
    add(VT_MOUNT, "/.etc", "/etc")
    for name in ((try? manager.contentsOfDirectory(atPath: "/etc")) ?? []).sorted() {
      add(VT_LINK, "/etc/\(name)", "/.etc/\(name)")
    }
    for path in [Self.workingFolder, "/var/log", "/var/lib"] + Self.temporaryFolders { add(VT_FOLDER, path) }
    return entries
  }
}

extension String {
  fileprivate func isWithin(_ folder: String) -> Bool { self == folder || hasPrefix(folder + "/") }
}
