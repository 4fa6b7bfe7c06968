import Foundation
import Testing

@Suite("Invalid input")
struct RefusalTests {
  @Test("Invalid input exits with 65 and one line with file, line and column; no files are written")
  func badInput() throws {
    try Tool.within { (directory: String) throws -> Void in
      let bad = "\(directory)/bad.yaml"
      try Data("faultline: 1\nname: x\nduratoin: 5s\n".utf8).write(to: URL(fileURLWithPath: bad))
      let result = try Tool.run("run", bad, "--out", "\(directory)/out")
      #expect(result.status == 65)
      #expect(result.output.isEmpty)
      #expect(result.errors.split(separator: "\n").count == 1)
      #expect(result.errors.contains("\(bad):3:1:"))
      #expect(result.errors.contains("duration"))
      #expect(!FileManager.default.fileExists(atPath: "\(directory)/out"))
    }
  }

  @Test("One invalid file among several prevents every run")
  func allOrNothing() throws {
    try Tool.within { (directory: String) throws -> Void in
      try Data("".utf8).write(to: URL(fileURLWithPath: "\(directory)/empty.yaml"))
      let result = try Tool.run("run", Tool.leaderCrash, "\(directory)/empty.yaml", "--out", "\(directory)/out")
      #expect(result.status == 65)
      #expect(result.errors.contains("\(directory)/empty.yaml:1:1:"))
      #expect(!FileManager.default.fileExists(atPath: "\(directory)/out"))
    }
  }

  @Test("A missing file or a directory without scenarios exits with 65")
  func missing() throws {
    try Tool.within { (directory: String) throws -> Void in
      #expect(try Tool.run("run", "\(directory)/none.yaml").status == 65)
      #expect(try Tool.run("run", directory).status == 65)
      #expect(try Tool.run("validate", directory).status == 65)
    }
  }

  @Test("An output directory that cannot be written exits with 74")
  func unwritable() throws {
    try Tool.within { (directory: String) throws -> Void in
      try Data().write(to: URL(fileURLWithPath: "\(directory)/file"))
      let result = try Tool.run("run", Tool.leaderCrash, "--out", "\(directory)/file/runs")
      #expect(result.status == 74)
      #expect(result.errors.contains("\(directory)/file/runs"))
    }
  }

  @Test("A write error on standard output exits with 74")
  func fullOutput() throws {
    try #require(FileManager.default.fileExists(atPath: "/dev/full"))
    let process = Process()
    process.executableURL = URL(fileURLWithPath: "/bin/sh")
    process.arguments = [
      "-c", "'\(Tool.path)' run '\(Tool.leaderCrash)' --artifacts none --quiet --format json > /dev/full",
    ]
    process.standardError = FileHandle.nullDevice
    try process.run()
    process.waitUntilExit()
    #expect(process.terminationStatus == 74)
  }

  @Test(
    "Usage errors exit with 64", .slow,
    arguments: [
      ["run"], ["run", "--seeds", "5..1", "x.yaml"], ["run", "--seeds", "abc", "x.yaml"],
      ["run", "--seed", "1", "--seeds", "1..2", "x.yaml"], ["run", "--seed", "-1", "x.yaml"],
      ["run", "--wat", "x.yaml"],
      ["run", "--format", "xml", "x.yaml"], ["run", "--jobs", "0", "x.yaml"],
      ["run", "--set", "novalue", "x.yaml"],
      ["--generate-completion-script", "tcsh"], ["nonsense"],
    ])
  func usage(arguments: [String]) throws {
    let process = Process()
    process.executableURL = URL(fileURLWithPath: Tool.path)
    process.arguments = arguments
    process.standardError = FileHandle.nullDevice
    process.standardOutput = FileHandle.nullDevice
    try process.run()
    process.waitUntilExit()
    #expect(process.terminationStatus == 64)
  }
}
