import FaultlineTestTraits
import Foundation
import Testing

@Suite("Other commands")
struct OtherCommandTests {
  @Test("Every scenario is valid and unchanged after being written and read again", .slow)
  func validate() throws {
    let examples = ["raft", "gossip", "crdt", "mesh", "identity", "failing"].map { "scenarios/\($0)" }
    let others = ["raft", "crdt", "mesh", "identity", "field", "hunt", "hunt-mesh", "hunt-identity"].map {
      "Tests/Fixtures/Scenarios/\($0)"
    }
    let directories = (examples + others + ["Tests/Fixtures/Regressions"]).map { "\(Tool.root)/\($0)" }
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

  @Test("`validate --list` names the scenarios, and exits with 65 if there are none", .slow)
  func list() throws {
    let result = try Tool.run("validate", "--list", in: Tool.root)
    #expect(result.status == 0)
    #expect(result.output.contains("scenarios/raft/leader-crash.yaml"))
    #expect(result.output.contains("scenarios/gossip/spread.yaml"))
    try Tool.within { (directory: String) throws -> Void in
      #expect(try Tool.run("validate", "--list", in: directory).status == 65)
    }
  }

  @Test("Completions are printed for each supported shell", arguments: ["bash", "zsh", "fish"])
  func completions(shell: String) throws {
    let result = try Tool.run("--generate-completion-script", shell)
    #expect(result.status == 0)
    #expect(result.output.contains("faultline") && result.output.contains("validate"))
  }

  @Test("`inspect` shows the end of the run by default")
  func inspectEnd() throws {
    let result = try Tool.run("inspect", Tool.leaderCrash)
    #expect(result.status == 0 && result.output.hasPrefix("20"), "\(result.text)")
    #expect(try result.output == Tool.run("inspect", Tool.leaderCrash, "--at", "1000s").output)
  }

  @Test(
    "Options that do not fit a command's mode are rejected with one error",
    arguments: [
      ("compare a", "expected the directories of two sweeps, or scenarios and --baseline"),
      ("compare a b --seeds 1..2", "--seeds requires --baseline"),
      ("compare a --baseline k=v --seeds 1..2", "--baseline requires --seeds and --out"),
      ("compare a --baseline k=v --seeds 1..2 --out d --all", "--all cannot be used with --baseline"),
      ("validate", "expected scenario files or directories, or --list"),
      ("validate --list --show", "--show cannot be used with --list"),
      ("inspect a --node n1", "--node requires --dump"),
      ("inspect a --dump d", "--dump requires --node"),
      ("inspect a --node n1 --dump d --format json", "--format cannot be used with --dump"),
      ("export a", "expected exactly one of --otlp, --csv, --pcap and --dashboards"),
      ("export a --csv d --pcap f", "expected exactly one of --otlp, --csv, --pcap and --dashboards"),
      ("export a --csv d --shift-to-now", "--shift-to-now requires --otlp"),
      ("export a --csv d --seed 1", "--seed requires --pcap"),
      ("export --otlp http://localhost", "--otlp requires at least one run directory"),
      ("export a b --csv d", "--csv requires exactly one sweep or run directory"),
      ("export --pcap f", "--pcap requires exactly one run directory or scenario file"),
      ("export a --dashboards d", "--dashboards takes no run; found 'a'"),
    ])
  func modes(command: String, message: String) throws {
    let result = try Tool.run(command.components(separatedBy: " "))
    #expect(result.status == 64)
    #expect(result.errors.hasPrefix("Error: \(message)\n"), "\(result.errors)")
  }

  @Test("`--version` and `--help` print text and exit with 0")
  func help() throws {
    #expect(try Tool.run("--version").output.contains("."))
    for arguments in ["--help", "help"] { #expect(try Tool.run(arguments).status == 0) }
    #expect(try Tool.run("run", "--help").output.contains("--seeds"))
  }
}
