import Foundation
import Testing

@Suite("Rare events on the command line")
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

  @Test("A rare event that never happens in 1,000 seeds makes the result inconclusive", .slow)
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
}
