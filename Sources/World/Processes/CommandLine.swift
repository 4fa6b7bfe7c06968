import Foundation

extension ProcessCommand {
  /// Finds the program that a scenario names, and makes paths absolute, because each process runs in a folder of its own.
  ///
  /// The first word is the path of an executable file, or the name of a program that the shell would find. It and all
  /// other words that name an existing file are relative to `folder`.
  ///
  /// - Returns: nil if there is no such program.
  package static func resolve(_ words: [String], in folder: String) -> [String]? {
    let paths = words.map { word in
      let path = absolutePath(word, in: folder)
      return !word.isEmpty && FileManager.default.fileExists(atPath: path) ? path : word
    }
    guard let name = words.first, !name.isEmpty else { return nil }
    let searched = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map { "\($0)/\(name)" }
    let candidates = name.contains("/") ? [paths[0]] : searched
    guard let program = candidates.first(where: { isProgram($0) }) else { return nil }
    return [program] + paths.dropFirst()
  }

  /// The inverse of `resolve`: the words as a scenario in `folder` has them, so that it can be used on another machine.
  package static func portable(_ words: [String], in folder: String) -> [String] {
    words.enumerated().map { place, word in
      let name = URL(fileURLWithPath: word).lastPathComponent
      if place == 0, resolve([name], in: "/dev") == [word] { return name }
      let isInstalled = (MachineImage.software + ["/etc", "/dev", "/proc"]).contains { word.hasPrefix($0 + "/") }
      guard word.hasPrefix("/"), !isInstalled, FileManager.default.fileExists(atPath: word) else { return word }
      let path = relativePath(word, from: folder)
      return place == 0 && !path.contains("/") ? "./" + path : path
    }
  }

  /// The real folders that the command probably reads: those of the files that it or a variable names, or their
  /// repositories, and the installations of the programs in `PATH`, such as a virtual environment of Python.
  package var realFolders: [String] {
    func parent(_ path: String) -> String { (path as NSString).deletingLastPathComponent }
    func exists(_ path: String) -> Bool { path.hasPrefix("/") && FileManager.default.fileExists(atPath: path) }
    let tooWide = ["/", "/tmp", environment["HOME"]]
    let variables = environment.filter { !["PATH", "HOME"].contains($0.key) }.values.filter(exists)
    let files = words.filter(exists).flatMap { [$0, ($0 as NSString).resolvingSymlinksInPath] }
    let searched = (environment["PATH"] ?? "").split(separator: ":").map(String.init).filter(exists)
    let installations = (searched + files.map(parent).filter { $0.hasSuffix("/bin") }).map { folder in
      tooWide.contains(parent(folder)) ? folder : parent(folder)
    }
    let projects = files.map { file in
      let folders = sequence(first: parent(file), next: parent).prefix { !tooWide.contains($0) }
      return folders.first { exists($0 + "/.git") } ?? parent(file)
    }
    return (installations + projects + variables).map { absolutePath($0, in: "/") }
  }

  static func isProgram(_ path: String) -> Bool {
    var isFolder: ObjCBool = false
    return FileManager.default.fileExists(atPath: path, isDirectory: &isFolder) && !isFolder.boolValue
      && FileManager.default.isExecutableFile(atPath: path)
  }

  /// The environment of every process. It is small, because it is a part of what the process can read.
  package static var standardEnvironment: [String: String] {
    var environment = [
      "LANG": "C.UTF-8", "TZ": "UTC",
      // Compiled files beside the program would make the first run different from the next ones.
      "PYTHONDONTWRITEBYTECODE": "1",
      // Java would share a file with all other processes that have the same number.
      "JAVA_TOOL_OPTIONS": "-XX:-UsePerfData",
    ]
    for name in ["PATH", "HOME"] { environment[name] = ProcessInfo.processInfo.environment[name] }
    return environment
  }
}

/// The path that leads from a folder to a file. Both may be relative to the working folder.
package func relativePath(_ path: String, from folder: String) -> String {
  let from = absolutePath(folder, in: "").split(separator: "/")
  let to = absolutePath(path, in: "").split(separator: "/")
  let common = zip(from, to).prefix { $0 == $1 }.count
  let parts = Array(repeating: "..", count: from.count - common) + to.dropFirst(common)
  return parts.isEmpty ? "." : parts.joined(separator: "/")
}

/// - Parameter folder: what a relative path is relative to; empty for the working folder.
package func absolutePath(_ path: String, in folder: String) -> String {
  URL(fileURLWithPath: path, relativeTo: URL(fileURLWithPath: folder.isEmpty ? "." : folder)).standardizedFileURL
    .path
}
