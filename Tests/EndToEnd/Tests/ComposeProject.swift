import Foundation

/// A temporary directory with `compose.yaml` and a BusyBox image at `./root`. It is removed on deinitialization.
final class ComposeProject {
  /// Whether Compose tests can run. They need a statically linked BusyBox, such as Debian's busybox-static.
  static let isSupported =
    ServerRun.isSupported && FileManager.default.fileExists(atPath: "/usr/share/doc/busybox-static")

  private let workspace: Workspace
  var directory: String { workspace.directory }

  /// - Parameter files: file contents by path. Files that start with `#!` are made executable.
  init(_ compose: String, files: [String: String] = [:]) throws {
    workspace = try Workspace("", files: ["compose.yaml": compose])
    let manager = FileManager.default
    let users = [
      "root/etc/passwd": "root:x:0:0::/root:/bin/sh\ndb:x:70:71::/home/db:/bin/sh\n",
      "root/etc/group": "root:x:0:\ndb:x:71:\n",
    ]
    for (path, text) in files.merging(users, uniquingKeysWith: { own, _ in own }) {
      let file = URL(fileURLWithPath: "\(directory)/\(path)")
      try manager.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
      try text.write(to: file, atomically: false, encoding: .utf8)
      if text.hasPrefix("#!") { chmod(file.path, 0o755) }
    }
    try shell(
      "mkdir -p root/bin && cp /bin/busybox root/bin && for name in sh sleep echo true; do ln -s busybox root/bin/$name; done"
    )
  }

  func shell(_ command: String) throws { try Tool.run(["-c", command], in: directory, program: "/bin/sh") }

  func faultline(_ arguments: [String], environment: [String: String] = [:]) throws -> Tool.ProcessResult {
    try Tool.run(
      arguments, in: directory, environment: environment.merging(["FAULTLINE_CACHE": "\(directory)/cache"]) { $1 })
  }

  func run(_ settings: String..., file: String = "compose.yaml") throws -> Tool.ProcessResult {
    try? FileManager.default.removeItem(atPath: "\(directory)/results")
    return try faultline(["run", file, "--no-gzip", "--no-report"] + settings.flatMap { ["--set", $0] })
  }

  /// Returns the text after `say ` in each line of the last run's output.
  func printedLines() throws -> [String] {
    let log = try Tool.files(in: "\(directory)/results").first { $0.key.hasSuffix("output.log") }?.value ?? Data()
    return String(decoding: log, as: UTF8.self).matches(of: /\| (?:\[\w+\] )?say (.*)/).map { String($0.1) }
  }
}
