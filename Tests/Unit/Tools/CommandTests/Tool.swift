import Foundation
import Testing

/// Runs the built `faultline` executable as a subprocess.
struct Tool {
  struct ProcessResult {
    let status: Int32
    let output: String
    let errors: String

    var lines: [String] { output.split(separator: "\n").map(String.init) }
    /// Standard output and standard error, joined into one line with normalized whitespace.
    var text: String { (output + errors).split(whereSeparator: \.isWhitespace).joined(separator: " ") }
  }

  /// The path of `faultline`. It is next to the test executable, unless the tests are another package.
  static let path =
    ProcessInfo.processInfo.environment["FAULTLINE_EXECUTABLE"]
    ?? URL(fileURLWithPath: CommandLine.arguments[0]).resolvingSymlinksInPath().deletingLastPathComponent()
    .appendingPathComponent("faultline").path

  /// The end-to-end tests compile this file through a symlink.
  static let root = URL(fileURLWithPath: #filePath).resolvingSymlinksInPath()
    .appendingPathComponent("../../../../..").standardized.path

  static let leaderCrash = "\(root)/scenarios/raft/leader-crash.yaml"

  /// The environment that the launcher sets.
  static let environment = ProcessInfo.processInfo.environment.merging(["FAULTLINE_COMMAND": "./faultline"]) { $1 }

  /// - Parameter environment: variables to add to the test's own.
  @discardableResult
  static func run(
    _ arguments: String..., in directory: String? = nil, environment: [String: String] = [:]
  ) throws -> ProcessResult {
    try run(arguments, in: directory, environment: environment)
  }

  @discardableResult
  static func run(
    _ arguments: [String], in directory: String? = nil, environment: [String: String] = [:], program: String = path
  ) throws -> ProcessResult {
    let process = Process()
    process.executableURL = URL(fileURLWithPath: program)
    process.arguments = arguments
    process.environment = Self.environment.merging(environment) { $1 }
    if let directory { process.currentDirectoryURL = URL(fileURLWithPath: directory) }
    // Files instead of pipes, so that the test need not read both at once.
    let basePath = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString).path
    defer { for end in [".out", ".err"] { try? FileManager.default.removeItem(atPath: basePath + end) } }
    for (end, assign) in [(".out", { process.standardOutput = $0 }), (".err", { process.standardError = $0 })]
      as [(String, (FileHandle) -> Void)]
    {
      _ = FileManager.default.createFile(atPath: basePath + end, contents: nil)
      assign(FileHandle(forWritingAtPath: basePath + end)!)
    }
    process.standardInput = FileHandle.nullDevice
    try process.run()
    process.waitUntilExit()
    func text(_ end: String) -> String {
      String(decoding: FileManager.default.contents(atPath: basePath + end) ?? Data(), as: UTF8.self)
    }
    return ProcessResult(
      status: process.terminationReason == .exit ? process.terminationStatus : 1000 + process.terminationStatus,
      output: text(".out"), errors: text(".err"))
  }

  /// Calls `body` with a temporary directory, which is removed afterward.
  static func within<Result>(_ body: (String) throws -> Result) throws -> Result {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString).path
    defer { try? FileManager.default.removeItem(atPath: directory) }
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    return try body(directory)
  }

  /// Makes an executable copy of a file. A subprocess writes the copy; otherwise a child spawned by another test
  /// could briefly inherit the file descriptor, and running the copy would fail with "Text file busy".
  static func install(_ source: String, as path: String) throws {
    let result = try run(["-m", "755", source, path], program: "/usr/bin/install")
    try #require(result.status == 0, "\(result.errors)")
  }

  static func install(script: String, as path: String) throws {
    try within { directory in
      try Data(script.utf8).write(to: URL(fileURLWithPath: "\(directory)/script"))
      try install("\(directory)/script", as: path)
    }
  }

  static func object(_ line: String) throws -> [String: Any] {
    try #require(try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any])
  }

  /// Returns the contents of every file under a directory, by relative path. Omits the lists of outputs.
  static func files(in directory: String) throws -> [String: Data] {
    var files: [String: Data] = [:]
    for path in try FileManager.default.subpathsOfDirectory(atPath: directory)
    where !path.hasSuffix(".faultline-outputs") {
      var isDirectory: ObjCBool = false
      _ = FileManager.default.fileExists(atPath: "\(directory)/\(path)", isDirectory: &isDirectory)
      if !isDirectory.boolValue { files[path] = FileManager.default.contents(atPath: "\(directory)/\(path)") }
    }
    return files
  }
}

extension Tool {
  /// Runs SQL on the store in a campaign's directory, and returns one string for each row.
  @discardableResult
  static func query(_ sql: String, in directory: String) throws -> [String] {
    let script =
      "import sqlite3, sys\nwith sqlite3.connect('results.sqlite') as c:\n for row in c.execute(sys.argv[1]): print(*row)"
    return try run(["-c", script, sql], in: directory, program: "/usr/bin/python3").output.split(separator: "\n")
      .map(String.init)
  }

  /// Returns the stored records of a hunt's runs, in order, without their checksums and CPU times.
  static func records(in directory: String) throws -> [String] {
    let stored = "json_remove(substr(record, instr(record, '{')), '$.usage')"
    let record = "json_set(\(stored), '$.search', json(json_extract(\(stored), '$.search')))"
    return try query("SELECT \(record) FROM trials JOIN runs ON run = id ORDER BY seed", in: directory)
  }
}
