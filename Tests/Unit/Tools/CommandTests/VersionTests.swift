import FaultlinePrimitives
import FaultlineTestTraits
import Foundation
import Testing

@Suite("Version")
struct VersionTests {
  @Test("Changed golden digests require a new version number")
  func golden() throws {
    let version = try #require(
      try Tool.run("--version").output.split { "+ \n".contains($0) }.first.map(String.init))
    var digest = Digest()
    let golden = try Data(contentsOf: URL(fileURLWithPath: "\(Tool.root)/Tests/Fixtures/Scenarios/golden.json"))
    golden.withUnsafeBytes { digest.fold(bytes: $0) }
    let table = try Data(contentsOf: URL(fileURLWithPath: "\(Tool.root)/Tests/Fixtures/Scenarios/versions.json"))
    let promised = try JSONDecoder().decode([String: String].self, from: table)[version]
    #expect(
      promised == digest.hexadecimal,
      """
      Tests/Fixtures/Scenarios/golden.json is not that of version \(version). Raise the number in \
      Sources/Reporting/Artifacts/Version.swift, and add "NUMBER": "\(digest.hexadecimal)" to \
      Tests/Fixtures/Scenarios/versions.json; the entry of a released version never changes.
      """)
  }

  @Test("Replaying a run from another version reports the versions, not nondeterminism", .slow)
  func replay() throws {
    try Tool.within { (directory: String) throws -> Void in
      let result = try Tool.run("run", Tool.leaderCrash, "--out", directory, "--format", "json", "--quiet")
      let run = try #require(try Tool.object(result.output)["artifacts"] as? String)
      let version = try #require(try Tool.object(result.output)["version"] as? String)
      let tape = try String(contentsOfFile: "\(run)/tape.jsonl", encoding: .utf8)
      let lines = tape.replacing("\"version\":\"\(version)\"", with: "\"version\":\"0.1.9\"")
        .replacing(/"events":5000,(.*)"digest":"[0-9a-f]{32}"/) {
          "\"events\":5000,\($0.output.1)\"digest\":\"00000000000000000000000000000000\""
        }
      #expect(lines != tape)
      try lines.write(toFile: "\(run)/tape.jsonl", atomically: true, encoding: .utf8)
      let replay = try Tool.run("replay", run, "--quiet")
      #expect(replay.status == 65)
      #expect(replay.errors.contains("recorded by version 0.1.9, and version \(version)"))
    }
  }
}
