import Foundation
import Testing

/// Programs that are correct under Maelstrom pass, and typical defects do not.
@Suite("Maelstrom compatibility")
struct MaelstromTests {
  private static func run(
    _ mode: String, _ workload: String, nodes: Int = 3, options: [String] = [], _ settings: String...
  ) throws -> Tool.ProcessResult {
    try Tool.within { try run(mode, workload, nodes: nodes, options + settings.flatMap { ["--set", $0] }, in: $0) }
  }

  private static func run(
    _ mode: String, _ workload: String, nodes: Int, _ options: [String], verb: String = "run", in directory: String
  ) throws -> Tool.ProcessResult {
    try FileManager.default.copyItem(
      atPath: "\(Tool.root)/Tests/EndToEnd/Programs/node.py", toPath: "\(directory)/node.py")
    let scenario = """
      {faultline: 1, name: s, duration: 5s, expect: [safety], workload: {type: \(workload), clients: 3, rate: 20/s, stop: 3s},
      cluster: {nodes: \(nodes), program: {command: [/usr/bin/python3, node.py, \(mode)]}}}
      """
    try scenario.write(toFile: "\(directory)/s.yaml", atomically: true, encoding: .utf8)
    return try Tool.run([verb, "s.yaml"] + options, in: directory)
  }

  @Test(
    "A correct program passes", .slow,
    arguments: [
      ("asks-service", "echo", 3), ("asks-peers", "echo", 3), ("computes-names", "broadcast", 3),
      ("plain", "kafka", 1),
    ])
  func correct(mode: String, workload: String, nodes: Int) throws {
    let result = try Self.run(mode, workload, nodes: nodes)
    #expect(result.status == 0, "\(result.text)")
  }

  @Test(
    "Transactions on lists are serializable on one node, and not on two that do not replicate", .slow,
    arguments: [1, 2])
  func transactions(nodes: Int) throws {
    let result = try Self.run(
      "plain", "txn-list-append", nodes: nodes, "workload.rate=300/s", "expect=[strict_serializable]")
    #expect(result.status == nodes - 1, "\(result.text)")
  }

  @Test("Nodes that do not replicate return different values for the final reads")
  func unequalReplicas() throws {
    let result = try Self.run("plain", "lin-kv", nodes: 2, "workload.keys=2", "expect=[equal_replicas]")
    #expect(result.status == 1 && result.text.contains("✗ equal_replicas"), "\(result.text)")
  }

  @Test("The network does not duplicate client requests")
  func duplicates() throws {
    let result = try Self.run(
      "plain", "lin-kv", nodes: 1, "network={transport: datagram, latency: 1ms..20ms, duplication: 30%}",
      "workload.rate=100/s", "workload.keys=1", "expect=[linearizable]")
    #expect(result.status == 0, "\(result.text)")
  }

  @Test(
    "Each topology has the expected neighbors, and a broadcast takes one millisecond per hop", .slow,
    arguments: [
      ("grid", "n0:n1,n3 n1:n0,n2,n4 n2:n1 n3:n0,n4 n4:n1,n3", 3),
      ("line", "n0:n1 n1:n0,n2 n2:n1,n3 n3:n2,n4 n4:n3", 4),
      ("tree", "n0:n1,n2 n1:n0,n3,n4 n2:n0 n3:n1 n4:n1", 3), ("tree4", "n0:n1,n2,n3,n4 n1:n0 n2:n0 n3:n0 n4:n0", 2),
      ("total", "n0:n1,n2,n3,n4 n1:n0,n2,n3,n4", 1),
    ])
  func topologies(name: String, neighbors: String, hops: Int) throws {
    let result = try Self.run(
      "plain", "broadcast", nodes: 5, options: ["--log", "--log-kind", "process"], "workload.topology=\(name)",
      "expect=[{measure: spread_time, at_most: 50ms}, eventually: {converges: state, within: 50ms}]")
    #expect(result.status == 0)
    #expect(result.text.contains("n0 writes: \(neighbors)"))
    #expect(result.text.contains("spread_time max \(hops).00 ms"), "\(result.text.suffix(900))")
  }

  @Test("A spread time inferred only from reads reports its precision and is not a violation")
  func hiddenSpread() throws {
    let result = try Self.run("encodes", "broadcast", "expect=[{measure: spread_time.p50, at_most: 20ms}]")
    #expect(result.status == 2, "\(result.text)")
    #expect(result.text.contains("at this rate of operations"))
  }

  @Test("Messages per operation exclude client messages and the reads that measure spread time")
  func efficiency() throws {
    let result = try Self.run("computes-names", "broadcast", options: ["--format", "json"])
    let summary = try Tool.object(result.output)
    let measure = (summary["measures"] as? [String: [String: Any]])?["messages_per_operation"]
    // Half of the operations are broadcasts, and each of them takes two messages.
    #expect((0.7...1.3).contains(try #require(measure?["max"] as? Double)))
  }

  @Test(
    "A bug is reported with a specific message", .slow,
    arguments: [
      ("refuses-topology", "broadcast", Int32(1), "expected the type `topology_ok`"),
      ("ignores-topology", "broadcast", 1, "n0 did not respond to `topology`"),
      ("refuses-reads", "broadcast", 2, "no `read` on n1 succeeded"),
      ("storms", "broadcast", 1, "of type `tell`"),
      ("storms-service", "echo", 1, "of type `write`"),
      ("loops", "echo", 1, "messages of type `write` in reaction"),
      ("floods", "echo", 1, "50,000 messages within 100 ms, the last of type `tell`"),
      ("invents-offsets", "kafka", 1, "returned 999999 as the committed offset"),
      ("invents-late", "broadcast", 1, "returned the element 999999"),
      ("crashes", "echo", 1, "python3 died of SIGSEGV"),
    ])
  func defects(mode: String, workload: String, status: Int32, words: String) throws {
    let result = try Self.run(mode, workload, nodes: workload == "kafka" ? 1 : 3)
    #expect(result.status == status)
    #expect(result.text.contains(words), "\(result.text)")
  }

  @Test("Shrinking truncates the run at a wrong response, even though it is detected after the run")
  func shrinksTime() throws {
    try Tool.within { directory in
      _ = try Self.run(
        "invents-late", "broadcast", nodes: 1, ["--out", "small.yaml"], verb: "shrink", in: directory)
      #expect(try String(contentsOfFile: "\(directory)/small.yaml", encoding: .utf8).contains(/duration: 3\D?\d/))
    }
  }

  @Test("An isolated node reads only the files that it is given", .enabled(if: ServerRun.isSupported))
  func isolation() throws {
    try Tool.within { (other: String) throws -> Void in
      try "".write(toFile: "\(other)/note", atomically: true, encoding: .utf8)
      // The node opens this path without the question mark, so that the command does not name the file.
      func run(_ setting: String) throws -> Tool.ProcessResult {
        try Self.run("'\(other)/note?'", "echo", nodes: 1, "cluster.program.\(setting)")
      }
      let hidden = try run("isolated=true")
      #expect(hidden.status == 1 && hidden.text.contains("its `mounts`"), "\(hidden.text)")
      for setting in ["isolated=false", "environment={FOLDER: \(other)}"] {
        #expect(try run(setting).status == 0, "\(setting)")
      }
    }
  }

  @Test("An operation that the protocol does not support is rejected", arguments: ["add", "append", "delete"])
  func mix(operation: String) throws {
    let result = try Self.run("plain", "lin-kv", "workload.mix={\(operation): 50%, get: 50%}")
    #expect(result.status == 65)
    #expect(result.text.contains("have no operation '\(operation)'; expected get, put or cas"), "\(result.text)")
  }

  @Test("A run executes only once, even with an HTML report and an event log")
  func once() throws {
    try Tool.within { directory in
      let options = [
        "--set", "cluster.program.environment={STARTS: \(directory)/starts}", "--set",
        "cluster.program.isolated=false", "--log",
      ]
      #expect(try Self.run("plain", "echo", nodes: 1, options, in: directory).output.contains("n0 ← c1 request"))
      let files = try Tool.files(in: directory).mapValues { String(decoding: $0, as: UTF8.self) }
      #expect(files["starts"] == "start\n")
      let page = try #require(files.first { $0.key.hasSuffix("report.html") })
      #expect(!page.value.contains("could not be replayed"))
    }
  }

  @Test("A shrunk scenario has relative paths and still fails after its directory is moved", .slow)
  func shrink() throws {
    try Tool.within { directory in
      try FileManager.default.createDirectory(atPath: "\(directory)/here", withIntermediateDirectories: true)
      let options = ["--out", "small/s.yaml"]
      #expect(
        try Self.run("crashes", "echo", nodes: 1, options, verb: "shrink", in: "\(directory)/here").status == 0)
      try FileManager.default.moveItem(atPath: "\(directory)/here", toPath: "\(directory)/there")
      #expect(try Tool.run("run", "there/small/s.yaml", in: directory).text.contains("died of SIGSEGV"))
    }
  }
}
