import FaultlineTestTraits
import Foundation
import Testing

@Suite("Other commands")
struct OtherCommandTests {
  @Test("Every scenario is valid and unchanged after being written and read again", .slow)
  func validate() throws {
    let subjects = [
      "raft", "gossip", "crdt", "mesh", "regressions", "hunt", "hunt-mesh", "hunt-identity", "identity", "field",
      "field/failing",
    ]
    let directories = subjects.map { "\(Tool.root)/scenarios/\($0)" }
    let result = try Tool.run(["validate"] + directories)
    #expect(result.status == 0)
    #expect(result.lines.allSatisfy { $0.hasSuffix(": valid") })
    try Tool.within { (directory: String) throws -> Void in
      let shown = try Tool.run("validate", "--show", Tool.leaderCrash).output
      try Data(shown.utf8).write(to: URL(fileURLWithPath: "\(directory)/again.yaml"))
      #expect(try Tool.run("validate", "--show", "\(directory)/again.yaml").output == shown)
    }
  }

  @Test("The schema is a JSON Schema")
  func schema() throws {
    let schema = try Tool.object(Tool.run("schema").output)
    #expect((schema["$schema"] as? String)?.contains("json-schema.org") == true)
    #expect((schema["properties"] as? [String: Any])?["cluster"] != nil)
  }

  @Test("`list` names the scenarios, and exits with 65 if there are none", .slow)
  func list() throws {
    let result = try Tool.run("list", in: Tool.root)
    #expect(result.status == 0)
    #expect(result.output.contains("scenarios/raft/leader-crash.yaml"))
    #expect(result.output.contains("scenarios/gossip/spread.yaml"))
    try Tool.within { (directory: String) throws -> Void in
      #expect(try Tool.run("list", in: directory).status == 65)
    }
  }

  @Test("Completions are printed for each supported shell", arguments: ["bash", "zsh", "fish"])
  func completions(shell: String) throws {
    let result = try Tool.run("completions", shell)
    #expect(result.status == 0)
    #expect(result.output.contains("faultline") && result.output.contains("validate"))
  }

  @Test("`--version` and `--help` print text and exit with 0")
  func help() throws {
    #expect(try Tool.run("--version").output.contains("."))
    for arguments in ["--help", "help"] { #expect(try Tool.run(arguments).status == 0) }
    #expect(try Tool.run("run", "--help").output.contains("--seeds"))
  }
}
