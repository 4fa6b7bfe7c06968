import FaultlineLanguage
import Foundation

/// The commands that scenarios name: a program and its arguments.
package enum CommandWords {
  /// The directories of installed software.
  package static let software = ["/usr", "/bin", "/sbin", "/lib", "/lib64", "/opt", "/nix"]

  /// Finds the program that a scenario names, and makes paths absolute, because each process runs in a directory of its own.
  ///
  /// The first word is the path of an executable file, or the name of a program that the shell would find. It and all
  /// other words that name an existing file are relative to `directory`.
  ///
  /// - Returns: nil if there is no such program.
  package static func resolve(_ words: [String], in directory: String) -> [String]? {
    let paths = words.map { word in
      let path = absolutePath(word, in: directory)
      return !word.isEmpty && FileManager.default.fileExists(atPath: path) ? path : word
    }
    guard let name = words.first, !name.isEmpty else { return nil }
    let searched = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map { "\($0)/\(name)" }
    let candidates = name.contains("/") ? [paths[0]] : searched
    guard let program = candidates.first(where: { isProgram($0) }) else { return nil }
    return [program] + paths.dropFirst()
  }

  /// The inverse of `resolve`: the words as a scenario in `directory` has them, so that it can be used on another machine.
  package static func portable(_ words: [String], in directory: String) -> [String] {
    words.enumerated().map { place, word in
      let name = URL(fileURLWithPath: word).lastPathComponent
      if place == 0, resolve([name], in: "/dev") == [word] { return name }
      let isInstalled = (software + ["/etc", "/dev", "/proc"]).contains { word.hasPrefix($0 + "/") }
      guard word.hasPrefix("/"), !isInstalled, FileManager.default.fileExists(atPath: word) else { return word }
      let path = relativePath(word, from: directory)
      return place == 0 && !path.contains("/") ? "./" + path : path
    }
  }

  package static func exists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: path) }

  package static func isProgram(_ path: String) -> Bool {
    var isDirectory: ObjCBool = false
    return FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) && !isDirectory.boolValue
      && FileManager.default.isExecutableFile(atPath: path)
  }
}

extension Format<[String]> {
  /// A program on the host and its arguments. It may run outside of the sandbox.
  package static let command = Format(
    read: { field throws(ScenarioError) in
      guard TrustBoundary.current.trusts(field.value.place), TrustBoundary.current.privileges == nil else {
        throw field.error(
          "untrusted input cannot run a command outside of the sandbox; expected the program 'server'")
      }
      let expected = "a program and its arguments, such as [./node, --verbose]"
      var words: [String] = []
      for element in try field.list(expected) { words.append(try element.text("a text")) }
      guard let name = words.first else { throw field.mismatch(expected: expected) }
      guard let found = CommandWords.resolve(words, in: field.value.place.directory) else {
        throw field.error(
          name.contains("/")
            ? "there is no program \(quoted(name)); expected an executable file"
            : "there is no program \(quoted(name)) in PATH; a file beside the scenario is ./\(name)")
      }
      return found
    },
    write: { Spelling.list($0.map(Spelling.quoted)) },
    schema: ["type": "array", "items": ["type": ["string", "number", "boolean"]], "minItems": 1])
}

/// A scenario in canonical form, with the paths of its data files and of its policy as a file in `directory` has them.
package func withPortablePaths(_ yaml: String, in directory: String) -> String {
  // The last alternative skips all other strings, whose content may look like one of the keys.
  let pattern = /\{file: "([^"\\]*)"|policy: \{command: \["([^\]\\]*)"\]|"(?:[^"\\]|\\.)*+"/
  return yaml.replacing(pattern.matchingSemantics(.unicodeScalar)) { match -> String in
    if let path = match.1 { return "{file: " + Spelling.quoted(relativePath(String(path), from: directory)) }
    guard let command = match.2 else { return String(match.0) }
    let words = CommandWords.portable(command.components(separatedBy: "\", \""), in: directory)
    return "policy: {command: " + Format.command.write(words)
  }
}

/// The path that leads from a directory to a file. Both may be relative to the working directory.
package func relativePath(_ path: String, from directory: String) -> String {
  let from = absolutePath(directory, in: "").split(separator: "/")
  let to = absolutePath(path, in: "").split(separator: "/")
  let common = zip(from, to).prefix { $0 == $1 }.count
  let parts = Array(repeating: "..", count: from.count - common) + to.dropFirst(common)
  return parts.isEmpty ? "." : parts.joined(separator: "/")
}

/// - Parameter directory: what a relative path is relative to; empty for the working directory.
package func absolutePath(_ path: String, in directory: String) -> String {
  URL(fileURLWithPath: path, relativeTo: URL(fileURLWithPath: directory.isEmpty ? "." : directory)).standardizedFileURL
    .path
}

/// The absolute path without links. Its end need not exist. Returns nil if it is not known where the path leads.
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

/// The absolute path of a container image, or its reference if it is no file.
package func imageSource(_ text: String, in directory: String) -> String {
  let isPath =
    [".", "/"].contains(where: text.hasPrefix) || [".tar", ".tar.gz", ".tgz"].contains(where: text.hasSuffix)
  return isPath ? absolutePath(text, in: directory) : text
}

/// The file or directory of an image on the host; nil for a reference. An OCI layout can have several images: `layout:tag`.
package func imagePath(of source: String) -> String? {
  guard source.utf8.first == UInt8(ascii: "/") else { return nil }
  return CommandWords.exists(source) ? source : String(source.unicodeScalars.prefix { $0 != ":" })
}

extension String {
  /// The names in a path. It is split as bytes, because a slash can be a part of a larger character.
  package var pathParts: [String] {
    utf8.split(separator: UInt8(ascii: "/")).map { String(decoding: $0, as: UTF8.self) }
  }

  /// Whether this path is that of the directory, or of something in it.
  package func isWithin(_ directory: String) -> Bool {
    self == directory || utf8.starts(with: (directory == "/" ? directory : directory + "/").utf8)
  }
}
