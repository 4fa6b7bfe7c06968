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
}
