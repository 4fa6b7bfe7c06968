import Testing

@Suite("What programs say about themselves", .enabled(if: ServerRun.isPossible))
struct ListeningTests {
  private func stating(_ lines: String...) throws -> Workspace {
    try Workspace(
      "nodes: 1, server: {command: 'sleep 1; cat /scenario/lines; sleep 999'}",
      files: ["lines": lines.joined(separator: "\n") + "\n"])
  }

  @Test(
    "A broken assertion is a violation with its place and details, and one that holds is none",
    arguments: [false, true])
  func always(condition: Bool) throws {
    let line =
      #"{"assert": "always", "name": "one owner", "condition": \#(condition), "location": "a.c:7", "details": {"owners": 2}}"#
    let answer = try stating(line).run()
    #expect(answer.status == (condition ? 0 : 1))
    #expect(
      answer.text.contains(#"n1 violated “always: one owner” (a.c:7), with {"owners":2}"#) != condition,
      "\(answer.text)")
  }

  @Test("An assertion counts after other text on its line")
  func afterText() throws {
    #expect(try stating(#"working... {"assert": "unreachable", "name": "x"}"#).run().status == 1)
  }

  @Test("A malformed assertion is told with its moment")
  func malformed() throws {
    let answer = try stating(#"{"assert": "always", "name": "x", "condition": 1}"#).run()
    #expect(answer.status == 2 && answer.text.contains("n1 wrote the assertion"), "\(answer.text)")
  }

  @Test("A sweep lists each property, and does not pass if one was never reached", arguments: [false, true])
  func sweep(isReached: Bool) throws {
    let place = try stating(
      #"{"assert": "reachable", "name": "start"}"#,
      #"{"assert": "sometimes", "name": "a split", "condition": \#(isReached)}"#)
    let answer = try place.faultline("sweep", "run.yaml", "--seeds", "1..3", "--out", "sweep", "--junit", "j.xml")
    #expect(try place.file("j.xml").contains("<failure") != isReached)
    #expect((answer.status == 0) == isReached, "\(answer.text)")
    #expect(
      answer.text.contains("reachable: start") && answer.text.contains("sometimes: a split"), "\(answer.text)")
  }

  private func serving(_ page: String) throws -> Workspace {
    try Workspace(
      "nodes: 1, server: {command: \(ServerRun.python) -m http.server -d /scenario 80, ready: {port: 80}, metrics: {port: 80, every: 2s}}",
      "faults: [{at: 3s, for: 2s, stop: n1}]", files: ["metrics": page])
  }

  @Test("Scraped series are stored with the time of each scrape, and `up` is 0 while the server is stopped")
  func scrape() throws {
    let place = try serving("# TYPE jobs gauge\njobs{queue=\"a \\\"b\\\"\"} 7\n")
    #expect(try place.run().status == 0)
    let lines = try place.file("metrics.om").split(separator: "\n")
    #expect(lines.count { $0.hasPrefix("jobs{") && $0.contains(#"queue="a \"b\"""#) && $0.contains("} 7.0 ") } == 5)
    let up = lines.filter { $0.hasPrefix("up{") && $0.contains(#"job="n""#) }.map { $0.split(separator: " ")[1] }
    #expect(up == ["1.0", "1.0", "0.0", "1.0", "1.0", "1.0"])
  }

  @Test("Clients are not scraped")
  func clients() throws {
    let place = try serving("jobs 7\n")
    let client = "cluster.server.client={get: {command: 'true'}, put: {command: 'true'}}"
    _ = try place.run(client, "workload={type: register, rate: 5/s}")
    let up = try place.file("metrics.om").split(separator: "\n").filter { $0.hasPrefix("up{") }
    #expect(!up.isEmpty && up.allSatisfy { $0.contains(#"instance="n1""#) })
  }

  @Test("A scrape that is not in the format of Prometheus is told with its first wrong line")
  func wrongScrape() throws {
    let answer = try serving("<html>\n").run()
    #expect(answer.status == 2 && answer.text.contains("scrape of :80/metrics with '<html>'"), "\(answer.text)")
  }
}
