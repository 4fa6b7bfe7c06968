import Foundation
import Testing

@Suite("Coverage and rare events on the command line")
struct SearchCommandTests {
  /// Two gossip nodes for 300 ms: a thousand runs take a second or two.
  private static func scenario(_ directory: String, sometimes: String) throws -> String {
    let path = "\(directory)/short.yaml"
    let text = """
      faultline: 1
      name: short
      duration: 300ms
      cluster: {nodes: 2, program: gossip, gossip: {fanout: 1, rumors: 1}}
      network: {transport: datagram, loss: 20%}
      expect: [safety, {sometimes: \(sometimes)}]

      """
    try text.write(toFile: path, atomically: true, encoding: .utf8)
    return path
  }

  @Test("A rare event that never happens in 1,000 seeds makes the result inconclusive")
  func sometimes() throws {
    try Tool.within { (directory: String) throws -> Void in
      let path = try Self.scenario(directory, sometimes: "[message_lost, queue_full]")
      let few = try Tool.run("run", path, "--seeds", "1..12", "--artifacts", "none")
      #expect(few.status == 0 && few.errors.contains("too few to evaluate (minimum 1,000): queue_full"))
      let many = try Tool.run("run", path, "--seeds", "1..1000", "--artifacts", "none", "--quiet")
      #expect(many.status == 2 && many.output.contains("queue_full."))
      let met = try Self.scenario(directory, sometimes: "message_lost")
      #expect(try Tool.run("run", met, "--seeds", "1..1000", "--artifacts", "none", "--quiet").status == 0)
    }
  }

  @Test("`coverage` prints one JSON object per scenario, whatever the number of jobs")
  func coverage() throws {
    let arguments = ["coverage", Tool.leaderCrash, "--seeds", "1..6", "--format", "json", "--quiet"]
    let one = try Tool.run(arguments + ["--jobs", "1"])
    let two = try Tool.run(arguments + ["--jobs", "2"])
    #expect(one.status == 0 && one.output == two.output && one.errors.isEmpty)
    let object = try Tool.object(one.output)
    #expect(object["runs"] as? Int == 6)
    #expect((object["curve"] as? [[String: Any]])?.compactMap { $0["runs"] as? Int } == [1, 2, 4, 6])
    #expect(try #require(object["states"] as? Int) > 10)
    let text = try Tool.run("coverage", Tool.leaderCrash, "--seeds", "1..2")
    #expect(text.output.contains("Good–Turing") && text.output.contains("leader_crashed"))
  }

  @Test("`coverage` reports runs that do not pass, and they set the exit code")
  func failures() throws {
    let result = try Tool.run(
      "coverage", Tool.leaderCrash, "--seeds", "1..2", "--set", "expect.2.recovers.within=1us", "--quiet")
    #expect(result.status == 1)
    #expect(result.errors.contains("did not pass; to reproduce the first: ./faultline run"))
    #expect(result.errors.contains("--seed 1 --set expect.2.recovers.within=1us"))
  }

  @Test("`coverage` rejects a missing `--seeds` option or scenario file")
  func rejections() throws {
    #expect(try Tool.run("coverage", Tool.leaderCrash).status == 64)
    #expect(try Tool.run("coverage", "nowhere.yaml", "--seeds", "1..2").status == 65)
  }
}
