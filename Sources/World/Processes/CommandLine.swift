import FaultlineSystem
import Foundation

extension ProcessCommand {
  /// The real directories that the command probably reads: those of the files that it or a variable names, or their
  /// repositories, and the installations of the programs in `PATH`, such as a virtual environment of Python.
  package var realDirectories: [String] {
    func parent(_ path: String) -> String { (path as NSString).deletingLastPathComponent }
    func exists(_ path: String) -> Bool { path.hasPrefix("/") && FileManager.default.fileExists(atPath: path) }
    let tooWide = ["/", "/tmp", environment["HOME"]]
    let variables = environment.filter { !["PATH", "HOME"].contains($0.key) }.values.filter(exists)
    let files = words.filter(exists).flatMap { [$0, ($0 as NSString).resolvingSymlinksInPath] }
    let searched = (environment["PATH"] ?? "").split(separator: ":").map(String.init).filter(exists)
    let installations = (searched + files.map(parent).filter { $0.hasSuffix("/bin") }).map { directory in
      tooWide.contains(parent(directory)) ? directory : parent(directory)
    }
    let projects = files.map { file in
      let directories = sequence(first: parent(file), next: parent).prefix { !tooWide.contains($0) }
      return directories.first { exists($0 + "/.git") } ?? parent(file)
    }
    return (installations + projects + variables).map { absolutePath($0, in: "/") }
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
