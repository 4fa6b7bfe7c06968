import FaultlineSystem
import Foundation

extension ProcessCommand {
  /// The host directories that the command probably reads.
  ///
  /// Includes the repository or directory of each file argument, and any path in an environment variable. Also
  /// includes the installation prefix of each `PATH` entry, such as a Python virtual environment.
  package var hostDirectories: [String] {
    func parent(_ path: String) -> String { (path as NSString).deletingLastPathComponent }
    func exists(_ path: String) -> Bool { path.hasPrefix("/") && FileManager.default.fileExists(atPath: path) }
    let excludedRoots = ["/", "/tmp", environment["HOME"]]
    let variables = environment.filter { !["PATH", "HOME"].contains($0.key) }.values.filter(exists)
    let files = arguments.filter(exists).flatMap { [$0, ($0 as NSString).resolvingSymlinksInPath] }
    let searched = (environment["PATH"] ?? "").split(separator: ":").map(String.init).filter(exists)
    let installations = (searched + files.map(parent).filter { $0.hasSuffix("/bin") }).map { directory in
      excludedRoots.contains(parent(directory)) ? directory : parent(directory)
    }
    let projects = files.map { file in
      let directories = sequence(first: parent(file), next: parent).prefix { !excludedRoots.contains($0) }
      return directories.first { exists($0 + "/.git") } ?? parent(file)
    }
    return (installations + projects + variables).map { absolutePath($0, in: "/") }
  }

  /// The default environment of every process. Kept minimal, because the environment is an input to the run.
  package static var defaultEnvironment: [String: String] {
    var environment = [
      "LANG": "C.UTF-8", "TZ": "UTC",
      // Cached bytecode would make the first run differ from later ones.
      "PYTHONDONTWRITEBYTECODE": "1",
      // The JVM would share its performance data file with all other processes that have the same PID.
      "JAVA_TOOL_OPTIONS": "-XX:-UsePerfData",
    ]
    for name in ["PATH", "HOME"] { environment[name] = ProcessInfo.processInfo.environment[name] }
    return environment
  }
}
