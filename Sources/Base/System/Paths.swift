import FaultlineConfiguration
import Foundation

/// Resolves the paths in a scenario's command lines, each an executable followed by its arguments.
package enum CommandResolver {
  /// The system directories in which software is installed.
  package static let software = ["/usr", "/bin", "/sbin", "/lib", "/lib64", "/opt", "/nix"]

  /// Locates a command's executable and makes its paths absolute, because each process runs in its own directory.
  ///
  /// The first element is either a path to an executable or a name to look up in `PATH`. That path, and any
  /// argument that names an existing file, is resolved relative to `directory`.
  ///
  /// - Returns: nil if there is no such program.
  package static func resolve(_ arguments: [String], in directory: String) -> [String]? {
    let paths = arguments.map { argument in
      let path = absolutePath(argument, in: directory)
      return !argument.isEmpty && FileManager.default.fileExists(atPath: path) ? path : argument
    }
    guard let name = arguments.first, !name.isEmpty else { return nil }
    let searched = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map { "\($0)/\(name)" }
    let candidates = name.contains("/") ? [paths[0]] : searched
    guard let program = candidates.first(where: { isProgram($0) }) else { return nil }
    return [program] + paths.dropFirst()
  }

  /// Reverses `resolve`: makes a command's paths relative to `directory`, so that the scenario works on other
  /// machines.
  package static func portable(_ arguments: [String], in directory: String) -> [String] {
    arguments.enumerated().map { index, argument in
      let name = URL(fileURLWithPath: argument).lastPathComponent
      if index == 0, resolve([name], in: "/dev") == [argument] { return name }
      let isInstalled = (software + ["/etc", "/dev", "/proc"]).contains { argument.hasPrefix($0 + "/") }
      guard argument.hasPrefix("/"), !isInstalled, FileManager.default.fileExists(atPath: argument) else {
        return argument
      }
      let path = relativePath(argument, from: directory)
      return index == 0 && !path.contains("/") ? "./" + path : path
    }
  }

  /// Replaces each directory with a `*` in a `PATH` by the directories that match it, the highest version first.
  package static func expandingWildcards(inPath path: String) -> String {
    path.split(separator: ":", omittingEmptySubsequences: false).flatMap { pattern -> [String] in
      var matches = glob_t()
      defer { globfree(&matches) }
      guard pattern.contains("*"), glob(String(pattern), 0, nil, &matches) == 0 else { return [String(pattern)] }
      let found = (0..<Int(matches.gl_pathc)).compactMap { matches.gl_pathv[$0].map { String(cString: $0) } }
      return found.sorted { $0.compare($1, options: .numeric) == .orderedDescending }
    }.joined(separator: ":")
  }

  package static func exists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: path) }

  package static func isProgram(_ path: String) -> Bool {
    var isDirectory: ObjCBool = false
    return FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) && !isDirectory.boolValue
      && FileManager.default.isExecutableFile(atPath: path)
  }
}

extension Format<[String]> {
  /// A host executable and its arguments. The command may run outside the sandbox.
  package static let command = Format(
    read: { field throws(ScenarioError) in
      guard TrustBoundary.current.trusts(field.value.location), TrustBoundary.current.privileges == nil else {
        throw field.error(
          "untrusted input cannot run a command outside of the sandbox; use the program 'server'")
      }
      let expected = "a program and its arguments, such as [./node, --verbose]"
      var arguments: [String] = []
      for element in try field.list(expected) { arguments.append(try element.text("a string")) }
      guard let name = arguments.first else { throw field.mismatch(expected: expected) }
      guard let found = CommandResolver.resolve(arguments, in: field.value.location.directory) else {
        throw field.error(
          name.contains("/")
            ? "cannot find the program \(quoted(name)); expected an executable file"
            : "cannot find the program \(quoted(name)) in PATH; use ./\(name) for a file next to the scenario")
      }
      return found
    },
    write: { Tree.list($0.map(Tree.string)) },
    schema: ["type": "array", "items": ["type": ["string", "number", "boolean"]], "minItems": 1])
}

extension Tree {
  /// Returns a written scenario with the paths of its data files and policy commands relative to `directory`.
  package func withPortablePaths(in directory: String) -> Tree {
    var tree = self
    switch content {
    case .text: break
    case .list(let elements): tree.content = .list(elements.map { $0.withPortablePaths(in: directory) })
    case .map(var entries):
      for index in entries.indices { entries[index].value = entries[index].value.withPortablePaths(in: directory) }
      // The keys that users choose, such as the names of variables, are quoted.
      let keys = entries.map { $0.quotesKey ? "" : $0.key }
      if keys.starts(with: DataFile.keys), let path = entries[0].value.text {
        entries[0].value = .string(relativePath(path, from: directory))
      }
      if let index = keys.firstIndex(of: "policy") { entries[index].value.makeCommandPortable(in: directory) }
      tree.content = .map(entries)
    }
    return tree
  }

  private var text: String? { if case .text(let text, _) = content { text } else { nil } }

  private mutating func makeCommandPortable(in directory: String) {
    guard case .map(var entries) = content, let index = entries.firstIndex(where: { $0.key == "command" }),
      case .list(let words) = entries[index].value.content
    else { return }
    entries[index].value = Format.command.write(CommandResolver.portable(words.compactMap(\.text), in: directory))
    content = .map(entries)
  }
}

/// Returns `path` relative to `directory`. Both arguments may be relative to the working directory.
package func relativePath(_ path: String, from directory: String) -> String {
  let from = absolutePath(directory, in: "").pathParts
  let to = absolutePath(path, in: "").pathParts
  let common = zip(from, to).prefix { $0 == $1 }.count
  let parts = Array(repeating: "..", count: from.count - common) + to.dropFirst(common)
  return parts.isEmpty ? "." : parts.joined(separator: "/")
}

/// Makes `path` absolute by resolving it against `directory`. An empty `directory` means the working directory.
package func absolutePath(_ path: String, in directory: String) -> String {
  // A hunt normalizes each path that its programs use, and `URL` is slow.
  let isNormal =
    path.utf8.first == UInt8(ascii: "/") && path.utf8.last != UInt8(ascii: "/") && !path.utf8.contains(0)
    && !path.containsBytes(of: "//") && !path.containsBytes(of: "/.")
  guard !isNormal else { return path }
  return URL(fileURLWithPath: path, relativeTo: URL(fileURLWithPath: directory.isEmpty ? "." : directory))
    .standardizedFileURL
    .path
}

/// Returns the absolute path with symlinks resolved, or nil if resolution fails. Trailing components need not
/// exist.
package func resolvedPath(_ path: String, in directory: String = "") -> String? {
  guard !path.utf8.contains(0) else { return nil }
  var existing = absolutePath(path, in: directory).pathParts
  var missing = [String]()
  var status = stat()
  while lstat("/" + existing.joined(separator: "/"), &status) != 0 {
    guard errno == ENOENT, let name = existing.popLast(), name != ".." else { return nil }
    missing.insert(name, at: 0)
  }
  guard let resolved = realpath("/" + existing.joined(separator: "/"), nil) else { return nil }
  defer { free(resolved) }
  return String(validatingCString: resolved).map { "/" + ($0.pathParts + missing).joined(separator: "/") }
}

/// Returns the absolute path of a local container image, or `text` unchanged if it is an image reference.
package func imageSource(_ text: String, in directory: String) -> String {
  let isPath =
    [".", "/"].contains(where: text.hasPrefix) || [".tar", ".tar.gz", ".tgz"].contains(where: text.hasSuffix)
  return isPath ? absolutePath(text, in: directory) : text
}

/// Returns the host path of a container image's file or directory, or nil if `source` refers to an image by name.
/// For an OCI layout written as `layout:tag`, returns the path without the tag.
package func imagePath(of source: String) -> String? {
  guard source.utf8.first == UInt8(ascii: "/") else { return nil }
  return CommandResolver.exists(source) ? source : String(source.unicodeScalars.prefix { $0 != ":" })
}

extension String {
  /// The path's components. The string is split by bytes rather than by characters, because a slash followed by a
  /// combining mark forms a single `Character`.
  package var pathParts: [String] {
    utf8.split(separator: UInt8(ascii: "/")).map { String(decoding: $0, as: UTF8.self) }
  }

  /// The directory that contains this absolute path.
  package var parentPath: String { "/" + pathParts.dropLast().joined(separator: "/") }

  /// Whether this path equals `directory` or is inside it.
  package func isWithin(_ directory: String) -> Bool {
    guard utf8.starts(with: directory.utf8) else { return self == directory }
    return directory == "/" || utf8.dropFirst(directory.utf8.count).first.map { $0 == UInt8(ascii: "/") } ?? true
  }

  /// Whether this path names a directory, or a symlink to one.
  package var isDirectory: Bool {
    var isDirectory: ObjCBool = false
    return FileManager.default.fileExists(atPath: self, isDirectory: &isDirectory) && isDirectory.boolValue
  }
}
