import Foundation
import Testing

@Suite struct DeprecationWarningTests {
  @Test func `an old key in a base file warns once, with its location`() throws {
    try Tool.within { (directory: String) throws -> Void in
      let files = [
        "base":
          "faultline: 1\nduration: 1s\nexpect: [{measure: leader_changes, at_least: 1}]\ncluster: {nodes: 3, raft: {randomise: true}}",
        "a": "faultline: 1\nname: a\nextends: base.yaml\nsweep: {vary: {cluster.nodes: [3, 5]}}",
      ]
      for (name, text) in files {
        try text.write(toFile: "\(directory)/\(name).yaml", atomically: false, encoding: .utf8)
      }
      let result = try Tool.run(["validate", "a.yaml"], in: directory)
      #expect(result.status == 0)
      #expect(
        result.errors.ranges(of: "warning: base.yaml:4:28: the key 'randomise' is deprecated; use 'randomize'\n")
          .count == 1)
    }
  }

  @Test(arguments: [
    ("hunt", "--again", "--fresh"), ("sweep", "--parts", "--shards"), ("check", "--budget", "--max-steps"),
  ])
  func `an old option warns and is not in the help`(command: String, old: String, new: String) throws {
    let result = try Tool.run(command, old, "2", "--help")
    #expect(result.errors == "warning: '\(old)' is deprecated; use '\(new)'\n")
    #expect(result.output.contains(new) && !result.output.contains(old))
  }

  @Test(arguments: [
    ("list .", "validate --list .", "'list' is deprecated; use 'validate --list'"),
    (
      "completions zsh", "--generate-completion-script zsh",
      "'completions' is deprecated; use '--generate-completion-script'"
    ),
    ("dashboards --out=d", "export --dashboards d", "'dashboards --out' is deprecated; use 'export --dashboards'"),
    (
      "pair a.yaml --without cluster.nodes=1 --seeds 1..2 --out d --report t.md --quiet",
      "compare a.yaml --baseline cluster.nodes=1 --seeds 1..2 --out d --report t.md --quiet",
      "'pair --without' is deprecated; use 'compare --baseline'"
    ),
    // These two reject the scenario, because it has no real programs.
    ("packets a.yaml --out f", "export a.yaml --pcap f", "'packets --out' is deprecated; use 'export --pcap'"),
    (
      "dump a.yaml --node n1 --out d", "inspect a.yaml --node n1 --dump d",
      "'dump --out' is deprecated; use 'inspect --dump'"
    ),
  ])
  func `a merged command warns and does the same as its replacement`(old: String, new: String, warning: String)
    throws
  {
    func run(_ command: String) throws -> Tool.ProcessResult {
      try Tool.within { directory in
        let scenario =
          "{faultline: 1, name: a, duration: 1s, cluster: {nodes: 3}, expect: [{measure: elections, at_most: 9}]}"
        try scenario.write(toFile: "\(directory)/a.yaml", atomically: false, encoding: .utf8)
        return try Tool.run(command.components(separatedBy: " "), in: directory)
      }
    }
    let deprecated = try run(old)
    let current = try run(new)
    #expect(current.status == 0 || current.errors.contains("only real programs"), "\(current.errors)")
    #expect(deprecated.status == current.status && deprecated.output == current.output)
    #expect(deprecated.errors == "warning: \(warning)\n" + current.errors)
  }

  @Test(arguments: [
    ("coverage", "'coverage' was removed; use 'sweep', which counts rare events"),
    ("headers", "'headers' is a command of `faultline-lab`, the program for maintainers"),
  ])
  func `a removed command says what to use`(command: String, advice: String) throws {
    let result = try Tool.run(command, "a.yaml")
    #expect(result.status == 64 && result.errors == "error: \(advice)\n")
  }
}
