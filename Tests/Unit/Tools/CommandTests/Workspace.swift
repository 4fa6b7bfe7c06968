import Foundation

/// A temporary directory with a server scenario, in which a test runs commands. It is removed on deinitialization.
final class Workspace {
  let directory = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString).path

  /// - Parameters:
  ///   - cluster: the keys of `cluster` besides `program`, without braces.
  ///   - keys: additional lines of `run.yaml`.
  init(_ cluster: String, _ keys: String..., files: [String: String] = [:]) throws {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    let lines = ["faultline: 1", "name: run", "duration: 10s", "expect: [safety]", "cluster: {program: server,"]
    let scenario = (lines + cluster.split(separator: "\n").map { "  \($0)" } + ["  }"] + keys).joined(
      separator: "\n")
    for (name, text) in files.merging(["run.yaml": scenario], uniquingKeysWith: { $1 }) {
      try text.write(toFile: "\(directory)/\(name)", atomically: true, encoding: .utf8)
    }
  }

  deinit { try? FileManager.default.removeItem(atPath: directory) }

  func faultline(_ arguments: String...) throws -> Tool.ProcessResult { try Tool.run(arguments, in: directory) }

  func run(_ settings: String...) throws -> Tool.ProcessResult {
    try? FileManager.default.removeItem(atPath: "\(directory)/results")
    return try Tool.run(["run", "run.yaml", "--no-gzip"] + settings.flatMap { ["--set", $0] }, in: directory)
  }

  /// Returns the contents of the first file whose path ends with `name`, or an empty string if there is none.
  func file(_ name: String) throws -> String {
    String(decoding: try Tool.files(in: directory).first { $0.key.hasSuffix(name) }?.value ?? Data(), as: UTF8.self)
  }

  /// Returns the last run's output lines that contain `text`, formatted as `1.0 n1 text` with 0.1 s precision.
  func log(_ text: String) throws -> [String] {
    try file("output.log").split(separator: "\n").filter { $0.contains(text) }.map {
      String($0.replacing(/^(\d+\.\d)\d+ (\w+) +./) { "\($0.1) \($0.2)" })
    }
  }
}
