import Foundation

/// A path below a root directory. Symlinks in the root's own path are followed, but symlinks below the root are
/// rejected.
///
/// This protection is needed because a downloaded project could place symlinks where Faultline stores its results,
/// and so redirect writes to other files.
package struct ConfinedPath {
  package enum Failure: Error, CustomStringConvertible {
    case symlink(String)
    case system(Int32)

    package var description: String {
      switch self {
      case .symlink(let path): "\(path) is a symlink; remove it, or pass the path of its target"
      case .system(let code): String(cString: strerror(code))
      }
    }
  }

  /// Linux's `O_PATH` flag, which Swift does not import. Opening a file with this flag requires no read permission.
  private static let pathOnly: Int32 = 0o10_000_000

  private let root: String
  private let names: [String]

  /// Creates a path that is confined to a root directory. The root is the working directory if `path` is inside it.
  /// Otherwise it is the prefix of `path` that the user passed on the command line, such as the value of `--out`.
  package init(_ path: String) {
    let working = FileManager.default.currentDirectoryPath.pathParts
    func components(_ path: String) -> [String] {
      let base = path.utf8.first == UInt8(ascii: "/") ? [] : working
      return base + path.pathParts.filter { $0 != "." }
    }
    let all = components(path)
    var rootLength = working.count
    if working.isEmpty || !all.starts(with: working) || all.contains("..") {
      let given = Self.argumentValues.map(components).filter { all.starts(with: $0) }
      rootLength = given.map(\.count).max() ?? 0
    }
    root = "/" + all.prefix(rootLength).joined(separator: "/")
    names = Array(all.dropFirst(rootLength))
  }

  package init(_ relativePath: String, below root: String) {
    self.root = root
    names = relativePath.pathParts
  }

  private static let argumentValues = CommandLine.arguments.dropFirst().map { argument in
    argument.hasPrefix("--") ? String(argument.drop { $0 != "=" }.dropFirst()) : argument
  }

  /// Opens the path one component at a time.
  ///
  /// - Parameter createsDirectories: whether missing components, including the last one, are created as directories.
  package func open(_ flags: Int32, createsDirectories: Bool = false) throws(Failure) -> FileHandle {
    if createsDirectories {
      try? FileManager.default.createDirectory(atPath: root, withIntermediateDirectories: true)
    }
    var current = Foundation.open(root, (names.isEmpty ? flags : Self.pathOnly) | O_CLOEXEC, 0o666)
    guard current >= 0 else { throw .system(errno) }
    for (index, name) in names.enumerated() {
      let parent = current
      defer { close(parent) }
      var status = stat()
      let exists = fstatat(parent, name, &status, AT_SYMLINK_NOFOLLOW) == 0
      if exists, status.st_mode & S_IFMT == S_IFLNK {
        throw .symlink("/" + (root.pathParts + names[...index]).joined(separator: "/"))
      }
      if createsDirectories, !exists, mkdirat(parent, name, 0o777) != 0, errno != EEXIST { throw .system(errno) }
      let isLast = index == names.count - 1
      current = openat(parent, name, (isLast ? flags : Self.pathOnly) | O_NOFOLLOW | O_CLOEXEC, 0o666)
      guard current >= 0 else { throw .system(errno) }
    }
    return FileHandle(fileDescriptor: current, closeOnDealloc: true)
  }

  /// Creates the directory and its parents if they are missing.
  package func createDirectory() throws(Failure) {
    _ = try open(Self.pathOnly | O_DIRECTORY, createsDirectories: true)
  }

  /// Throws if any component of the path below the root directory is a symlink. The path does not have to exist.
  /// Call this method before passing the path to a library or another program.
  package func rejectSymlinks() throws(Failure) {
    do { _ = try open(Self.pathOnly) } catch {
      if case .symlink = error { throw error }
    }
  }

  /// Throws if the path has a symlink below the root, or if the directory tree at the path contains one.
  package func rejectSymlinksRecursively() throws(Failure) {
    try rejectSymlinks()
    let path = ([root] + names).joined(separator: "/")
    for name in (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [] {
      try ConfinedPath(name, below: path).rejectSymlinksRecursively()
    }
  }

  /// Returns the file's contents, or nil if it cannot be read.
  package func contents() -> Data? { try? open(O_RDONLY).readToEnd() ?? Data() }
}
