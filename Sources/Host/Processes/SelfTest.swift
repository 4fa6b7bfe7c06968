import FaultlineSystem
import Foundation

/// The scenario that `doctor` runs twice: two containers execute a script from a read-only volume and exchange
/// files through a shared volume.
package enum SelfTest {
  private static let programs = ["/bin/sh", "/bin/sleep"]

  private static let compose = """
    services:
      a: {image: ./root, command: [/start, a, b], volumes: ["./start:/start:ro", "shared:/shared"]}
      b: {image: ./root, command: [/start, b, a], volumes: ["./start:/start:ro", "shared:/shared"]}
    volumes: {shared: {}}
    x-faultline: {duration: 10s}
    """

  /// The script that the self-test's containers run. It prints its own memory map, so that any address
  /// randomization shows up as a difference between runs.
  private static let script = """
    #!/bin/sh
    set -e
    while read addresses rest; do echo "$addresses"; done </proc/self/maps
    echo $$ >/shared/$1
    /bin/sleep 1
    read other </shared/$2
    exec /bin/sleep 999
    """

  /// Runs the self-test scenario twice. Returns an error message, or nil if both runs pass with the same digest.
  ///
  /// - Parameter executable: the path of the `faultline` executable.
  package static func problem(executable: String) -> String? {
    let temporary = ScratchDirectory()
    defer { extendLifetime(temporary) }
    let directory = temporary.temporaryDirectory(for: "doctor")
    do {
      try writeProject(to: directory)
      let command = #"cd "$1" && exec "$0" run compose.yaml --twice --no-report"#
      let run = try ChildProcess(
        ["/bin/sh", "-c", command, executable, directory], errors: .output,
        environment: ["FAULTLINE_CACHE": "\(directory)/cache", "NO_COLOR": "1"])
      let output = run.rest().split(separator: "\n").map { "\n      \($0)" }.joined()
      return run.wait().status == 0 ? nil : "the self-test failed with this output:\(output)"
    } catch {
      return "cannot set up the self-test in \(directory): \(error)"
    }
  }

  /// Writes the Compose project. Its image is built from host files, so no registry is needed.
  private static func writeProject(to directory: String) throws {
    try Data(compose.utf8).write(to: URL(fileURLWithPath: "\(directory)/compose.yaml"))
    try install(Data(script.utf8), as: "\(directory)/start")
    for path in try Set(programs + programs.flatMap(libraries)) {
      try install(Data(contentsOf: URL(fileURLWithPath: path)), as: "\(directory)/root\(path)")
    }
  }

  private static func libraries(of program: String) throws -> [String] {
    let ldd = try ChildProcess(
      ["/usr/bin/env", "ldd", program], errors: .kept,
      environment: ["PATH": MachineImage.environment["PATH"], "LD_LIBRARY_PATH": nil, "LD_PRELOAD": nil])
    defer { ldd.end() }
    return ldd.rest().split(whereSeparator: \.isWhitespace).filter { $0.hasPrefix("/") }.map(String.init)
  }

  private static func install(_ content: Data, as path: String) throws {
    // Nodes may run as another user.
    let mask = umask(0o022)
    defer { umask(mask) }
    let file = URL(fileURLWithPath: path)
    try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
    try content.write(to: file)
    chmod(path, 0o755)
  }
}
