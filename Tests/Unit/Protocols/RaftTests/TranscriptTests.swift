import FaultlinePrimitives
import FaultlineRaft
import FaultlineTestTraits
import Foundation
import Testing

/// Runs of Raft servers recorded as text, checked by hand against the paper.
@Suite("Transcripts")
struct TranscriptTests {
  static let directory = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
    .appendingPathComponent("Transcripts")

  static let names = ((try? FileManager.default.contentsOfDirectory(atPath: directory.path)) ?? [])
    .filter { $0.hasSuffix(".txt") }.sorted()

  /// With `FAULTLINE_REWRITE=1` the test replaces the expected output with the actual one; git shows the difference.
  @Test("A transcript's commands produce its expected output", .slow, arguments: names)
  func conversation(name: String) throws {
    let index = Self.directory.appendingPathComponent(name)
    let (text, differences) = Transcript(try String(contentsOf: index, encoding: .utf8)).run()
    if ProcessInfo.processInfo.environment["FAULTLINE_REWRITE"] == "1" {
      try text.write(to: index, atomically: true, encoding: .utf8)
      return
    }
    for difference in differences { Issue.record("\(name): - is written, + happened\n\(difference)") }
  }

  @Test("The transcript in the documentation produces the output shown there")
  func documentation() throws {
    let index = Self.directory.deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
      .deletingLastPathComponent().deletingLastPathComponent()
      .appendingPathComponent("docs/internals/transcripts.md")
    let page = try String(contentsOf: index, encoding: .utf8)
    let parts = page.components(separatedBy: "```transcript\n")
    try #require(parts.count == 2)
    let example = parts[1].components(separatedBy: "```")[0]
    let (text, differences) = Transcript(example).run()
    if ProcessInfo.processInfo.environment["FAULTLINE_REWRITE"] == "1" {
      let rest = parts[1].dropFirst(example.count)
      try (parts[0] + "```transcript\n" + text + rest).write(to: index, atomically: true, encoding: .utf8)
      return
    }
    for difference in differences { Issue.record("- is written, + happened\n\(difference)") }
  }

  @Test("The directory contains transcripts, and each has expected output")
  func transcriptsExist() throws {
    #expect(Self.names.count > 30)
    for name in Self.names {
      let text = try String(contentsOf: Self.directory.appendingPathComponent(name), encoding: .utf8)
      #expect(text.contains("\n\(Transcript.rule)\n"), "\(name)")
    }
  }

  @Test("A transcript may have a byte order mark, and lines that end with CR LF")
  func lineEndings() {
    #expect(Lines.all(in: "\u{FEFF}a\rb\r\n\r\nc\u{2028}\n\u{FEFF}d") == ["a\rb", "", "c\u{2028}", "\u{FEFF}d"])
    let text = Transcript("add nodes 1\n----\n").run().text
    #expect(
      Transcript("\u{FEFF}" + text.split(separator: "\n").joined(separator: "\r\n")).run().differences.isEmpty)
  }

  @Test("A snapshot keeps commands separate if their text ends with a carriage return")
  func snapshotOfCarriageReturns() throws {
    var script = Script()
    let lines = [
      "add nodes 3", "crash n3", "campaign n1", "stabilise", "propose n1 \"a\r\" b", "stabilise", "snapshot n1",
      "restart n3", "heartbeat n1",
    ]
    for line in lines { _ = try script.execute(line) }
    let account = try #require(try script.execute("stabilise"))
    #expect(account.contains("n3 goes on from the snapshot up to 3:1: \"a\r\" \"b\""))
  }

  @Test("The log and configuration shown for a crashed server are those on its disk")
  func configurationOnDisk() throws {
    var script = Script()
    for line in ["add nodes 2 voters=1", "campaign n1", "disks manual", "change n1 learn n2"] {
      _ = try script.execute(line)
    }
    #expect(script.states[0].configuration.learners == [NodeID(1)])
    _ = try script.execute("crash n1")
    #expect(script.states[0].log.count == 1 && script.states[0].configuration.learners == [])
  }

  @Test("A rewritten transcript runs without differences, and a difference shows its first line")
  func rewriting() {
    let first = Transcript("# Two\nadd nodes 1\n\nshow\n----\nwrong\n\n\ncampaign n1\n----\n").run()
    #expect(first.differences.count == 2)
    #expect(first.differences[0].description.contains("  - wrong\n  + > add nodes 1"))
    let again = Transcript(first.text).run()
    #expect(again.differences.isEmpty)
    #expect(again.text == first.text)
  }

  @Test(
    "An invalid command reports where and what is wrong, and changes no state",
    arguments: [
      ("delivr", "column 1: found 'delivr', expected a command"),
      ("tick 5", "column 6: found '5', expected a duration"),
      ("  campaign n4", "column 12: found 'n4', expected a node, n1 to n3"),
      ("deliver n1 n2", "column 12: found 'n2', expected '->' between sender and receiver"),
      ("deliver Heartbet", "did you mean 'Heartbeat'?"),
      ("deliver m9", "column 1: no message m9 is in flight"),
      ("reorder m2 m1 m2", "column 15: found 'm2', expected each message once"),
      ("propose n1", "column 11: found the end of the line"),
      ("propose n1 \"x", "column 12: found an unterminated string"),
      ("propose n1 \"\\x\"", "found a lone '\\'"),
      ("timeout n1 1s", "expected a timeout in the cluster's range, 150ms to below 300ms"),
      ("restart n1", "column 1: n1 is up"),
      ("write n1", "n1 has no write in flight"),
      ("cut n1 n2 n3", "expected nodes on both sides"),
      ("cut n1 | n1", "expected each node once"),
      ("disconnect n1 n1", "expected another node"),
      ("add nodes 3", "found a second cluster"),
      ("heal now", "column 6: found 'now', expected the end of the line"),
    ])
  func badLines(line: String, message: String) throws {
    var script = Script()
    _ = try script.execute("add nodes 3")
    let before = script.states.map(\.summary)
    let error = #expect(throws: ScriptError.self) { try script.execute(line) }
    #expect(error?.description.contains(message) == true, "\(error?.description ?? "")")
    #expect(script.states.map(\.summary) == before)
  }

  @Test(
    "Initial disk contents that Raft cannot produce are rejected",
    arguments: [
      ("n1.log=2,1", "has invalid terms"), ("n1.log=1,2 n1.term=1", "behind its log's last term 2"),
      ("n1.log=1,1,2 n2.log=1,2,2", "agree at index 3 but not before it"), ("n1.vote=n2", "term 0"),
      ("n1.log=1 n1.term=1 n2.term=0 n3.term=0", "a majority could still elect"),
    ])
  func impossibleDisks(settings: String, message: String) {
    var script = Script()
    let error = #expect(throws: ScriptError.self) { try script.execute("add nodes 3 \(settings)") }
    #expect(error?.description.contains(message) == true, "\(error?.description ?? "")")
  }

  @Test("Random commands never trap", .slow, arguments: 0..<40)
  func noise(seed: UInt64) {
    var state = seed &* 0x9E37_79B9_7F4A_7C15 &+ 1
    func draw(_ bound: Int) -> Int {
      state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
      return Int(state >> 33) % bound
    }
    let others = [
      "n1", "n2", "n3", "n9", "n1->n2", "*->n1", "->", "|", "all", "2", "50ms", "200ms", "1s", "\"a\"", "\"", "m1",
      "m3", "on", "off", "prompt", "manual", "AppendEntries", "log", "network", "keeping-log", "nodes", "3",
      "n1.log=1,1", "=",
    ]
    var script = Script()
    let preVote = seed % 2 == 0 ? "on" : "off"
    _ = try? script.execute("add nodes 3 batch=2 in-flight=3 pre-vote=\(preVote) check-quorum=on")
    for _ in 0..<600 {
      let command = Script.keywords[draw(Script.keywords.count)]
      // `new` would remove the cluster.
      if command == "new" { continue }
      let words = (0..<draw(4)).map { _ in others[draw(others.count)] }
      _ = try? script.execute(([command] + words).joined(separator: " "))
    }
    #expect(script.states.count == 3)
  }
}
