import Foundation

/// A directory with `compose.yaml`, and with BusyBox as the image `./root`. It is removed with the object.
final class ComposeProject {
  /// The program has to be linked statically, as that of Debian's busybox-static is.
  static let isPossible =
    ServerRun.isPossible && FileManager.default.fileExists(atPath: "/usr/share/doc/busybox-static")

  private let place: Workspace
  var directory: String { place.directory }

  /// - Parameter files: by their paths. Those that begin with `#!` are executable.
  init(_ compose: String, files: [String: String] = [:]) throws {
    place = try Workspace("", files: ["compose.yaml": compose])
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

  func faultline(_ arguments: [String], environment: [String: String] = [:]) throws -> Tool.Answer {
    try Tool.run(
      arguments, in: directory, environment: environment.merging(["FAULTLINE_CACHE": "\(directory)/cache"]) { $1 })
  }

  func run(_ settings: String..., file: String = "compose.yaml") throws -> Tool.Answer {
    try? FileManager.default.removeItem(atPath: "\(directory)/results")
    return try faultline(["run", file, "--no-gzip", "--no-report"] + settings.flatMap { ["--set", $0] })
  }

  /// What follows `say ` in the lines of the last run's output.
  func said() throws -> [String] {
    let log = try Tool.files(in: "\(directory)/results").first { $0.key.hasSuffix("output.log") }?.value ?? Data()
    return String(decoding: log, as: UTF8.self).matches(of: /\| (?:\[\w+\] )?say (.*)/).map { String($0.1) }
  }
}
