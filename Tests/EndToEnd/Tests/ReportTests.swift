import Foundation
import FoundationXML
import Testing

@Suite("faultline report")
struct ReportTests {
  /// Calls `body` with the directory of a new run.
  private static func withRun(_ arguments: String..., body: (_ run: String) throws -> Void) throws {
    try Tool.within { (directory: String) throws -> Void in
      try Tool.run(["run", Tool.leaderCrash, "--out", directory, "--quiet"] + arguments)
      let name = try #require(
        try FileManager.default.contentsOfDirectory(atPath: "\(directory)/leader-crash").first)
      try body("\(directory)/leader-crash/\(name)")
    }
  }

  private static func page(_ run: String, named name: String = "report") throws -> String {
    try String(contentsOfFile: "\(run)/\(name).html", encoding: .utf8)
  }

  @Test("`report` writes the same HTML as the run itself, from plain or compressed files", .slow)
  func samePage() throws {
    try Self.withRun { run in
      let first = try Self.page(run)
      let result = try Tool.run("report", run)
      #expect(result.status == 0 && result.errors == "\(run)/report.html\n")
      #expect(try Self.page(run) == first)
      try Self.withRun("--gzip") { small throws -> Void in
        let page = try Self.page(small)
        #expect(page == first)
      }
    }
  }

  @Test("An HTML report loads no external resources and escapes text from the scenario", .slow)
  func alone() throws {
    try Self.withRun("--set", "description=\"<script>alert(1)</script> & 'more'\"") { run in
      let page = try Self.page(run)
      #expect(page.contains("&lt;script&gt;alert(1)&lt;/script&gt; &amp; &#39;more&#39;"))
      #expect(!page.contains("<script>alert"))
      #expect(page.components(separatedBy: "<script").count == 3, "the data and the report's own script")
      let data = try #require(page.firstMatch(of: /id="data">[^<]*/))
      let addresses = page.replacing(data.output, with: "").matches(of: /(?:https?:|\/\/)[a-z0-9.]+\//).map {
        String($0.output)
      }
      #expect(addresses.allSatisfy { $0.hasSuffix("//www.w3.org/") }, "\(addresses)")
    }
  }

  @Test("`--no-report` writes no HTML report")
  func none() throws {
    try Self.withRun("--no-report") { run in #expect(!FileManager.default.fileExists(atPath: "\(run)/report.html"))
    }
  }

  @Test("The text report has at most 40 lines, and charts are valid XML", .slow)
  func textAndDrawings() throws {
    try Self.withRun { run in
      let text = try Tool.run("report", run, "--text")
      #expect(text.status == 0 && text.lines.count <= 40)
      #expect(text.output.hasPrefix("leader-crash passed (6"))
      for arguments in [["lanes"], ["spacetime"], ["spacetime", "--from", "5.9s", "--until", "6.1s"]] {
        let result = try Tool.run(["report", run, "--svg"] + arguments)
        #expect(result.status == 0)
        #expect(XMLParser(data: Data(result.output.utf8)).parse(), "\(arguments)")
        #expect(result.output.contains("n3"))
      }
    }
  }

  @Test(
    "A report names missing and damaged files and shows the rest", .slow,
    arguments: [
      ("tape.jsonl", "", "could not be replayed"), ("tape.jsonl", "{}", "the tape is corrupt"),
      ("history.jsonl", "", "found no history.jsonl"), ("history.jsonl", "{\"x\":1}\n", "line 1 is damaged"),
      ("ledger.json", "[]", "ledger.json: the file is damaged"), ("scenario.yaml", "", "found no scenario.yaml"),
      ("linearizability.json", "{", "linearizability.json is damaged"),
    ])
  func damaged(file: String, content: String, expectedText: String) throws {
    try Self.withRun { run in
      if content.isEmpty {
        try FileManager.default.removeItem(atPath: "\(run)/\(file)")
      } else {
        try content.write(toFile: "\(run)/\(file)", atomically: true, encoding: .utf8)
      }
      let result = try Tool.run("report", run)
      #expect(result.status == 0, "\(result.errors)")
      let page = try Self.page(run, named: "report-partial")
      #expect(page.contains("Missing data") && page.contains(expectedText))
      #expect(page.contains("leader-crash passed (6"))
      #expect(try Tool.run("report", run, "--text").output.contains(expectedText))
    }
  }

  @Test("A directory with files of two different runs is rejected", .slow)
  func mixed() throws {
    try Self.withRun { run in
      try Self.withRun("--set", "seed=8") { other throws -> Void in
        try FileManager.default.removeItem(atPath: "\(run)/summary.json")
        try FileManager.default.copyItem(atPath: "\(other)/summary.json", toPath: "\(run)/summary.json")
        let result = try Tool.run("report", run)
        #expect(result.status == 65 && result.errors.contains("belong to different runs"), "\(result)")
      }
    }
  }

  @Test("`report --out` writes to a pipe without replacing it, and rejects a symlink", .slow)
  func pipes() throws {
    try Self.withRun { run in
      let script = """
        ln -s page link; echo old > page; mkfifo pipe
        $F report "$RUN" --out link; test $? = 74 && test -L link && grep -qx old page || exit 1
        cat pipe > read & $F report "$RUN" --out pipe && test -p pipe && wait && cmp read "$RUN/report.html"
        """
      try Tool.within { (directory: String) throws -> Void in
        let result = try Tool.run(
          ["-c", script], in: directory, environment: ["F": Tool.path, "RUN": run], program: "/bin/bash")
        #expect(result.status == 0, "\(result)")
      }
    }
  }

  @Test("Extreme times and inconsistent files produce a report, not a crash", .slow)
  func absurdTimes() throws {
    try Self.withRun("--set", "expect=[{measure: leader_changes, at_most: 0}]") { run in
      try FileManager.default.removeItem(atPath: "\(run)/tape.jsonl")
      for (file, name) in [
        ("summary.json", "virtual_ns"), ("ledger.json", "from_ns"), ("history.jsonl", "time_ns"),
      ] {
        let plain = try String(contentsOfFile: "\(run)/\(file)", encoding: .utf8)
        for value in ["-9223372036854775808", "9223372036854775807", "0"] {
          let absurd = plain.replacing(try Regex("\"\(name)\": ?[0-9]+"), with: "\"\(name)\":\(value)")
          #expect(absurd != plain)
          try absurd.write(toFile: "\(run)/\(file)", atomically: true, encoding: .utf8)
          for form in [[], ["--text"], ["--svg", "lanes"]] {
            let result = try Tool.run(["report", run] + form)
            #expect(result.status == 0, "\(file) \(value): \(result.errors)")
          }
        }
        try plain.write(toFile: "\(run)/\(file)", atomically: true, encoding: .utf8)
      }
      try FileManager.default.removeItem(atPath: "\(run)/ledger.json")
      #expect(try Tool.run("report", run).status == 0, "who took part is told by the history")
      #expect(try Self.page(run, named: "report-partial").contains("found no ledger.json"))
    }
  }

  @Test("The report of a run from another version leaves out its messages", .slow)
  func otherVersion() throws {
    try Self.withRun { run in
      let tape = try String(contentsOfFile: "\(run)/tape.jsonl", encoding: .utf8)
      let version = try #require(tape.firstMatch(of: /"version":"([^"]+)"/)?.output.1)
      let lines = tape.replacing("\"version\":\"\(version)\"", with: "\"version\":\"9.9.9\"").split(separator: "\n")
      let last = lines.last!.replacing(
        /"digest":"[0-9a-f]{32}"/, with: "\"digest\":\"00000000000000000000000000000000\"")
      try (lines.dropLast() + [last]).joined(separator: "\n").write(
        toFile: "\(run)/tape.jsonl", atomically: true, encoding: .utf8)
      #expect(try Tool.run("report", run).status == 0)
      let page = try Self.page(run, named: "report-partial")
      #expect(page.contains("it was recorded by version 9.9.9, and this is \(version)"))
      let drawing = try Tool.run("report", run, "--svg", "spacetime")
      #expect(drawing.status == 65 && drawing.output.isEmpty && drawing.errors.contains("could not be replayed"))
    }
  }

  @Test("A directory without a valid summary exits with 65 and one error", .slow)
  func nothing() throws {
    try Self.withRun { run in
      for content in [nil, "{}", "[1", "{\"verdict\":\"fine\"}"] {
        try? FileManager.default.removeItem(atPath: "\(run)/summary.json")
        if let content { try content.write(toFile: "\(run)/summary.json", atomically: true, encoding: .utf8) }
        let result = try Tool.run("report", run, "--out", "\(run)/new.html")
        #expect(result.status == 65 && result.errors.hasPrefix("error: ") && result.errors.contains("summary"))
        #expect(!FileManager.default.fileExists(atPath: "\(run)/new.html"))
      }
      #expect(try Tool.run("report", "\(run)/none").status == 65)
      #expect(try Tool.run("report", run, "--text", "--svg", "lanes").status == 64)
      #expect(try Tool.run("report", run, "--from", "1s").status == 64)
    }
  }

  @Test("`report` exits with 74 and one error if it cannot write its output", .slow)
  func unwritable() throws {
    try Self.withRun { run in
      let result = try Tool.run("report", run, "--out", "\(run)/none/page.html")
      #expect(result.status == 74 && result.errors.hasPrefix("error: \(run)/none/page.html: cannot write"))
    }
  }

  @Test("The HTML report shows the smallest scenario that `shrink` found", .slow)
  func shrunk() throws {
    try Self.withRun("--set", "expect=[{measure: leader_changes, at_most: 0}]") { run in
      #expect(!(try Self.page(run).contains("smallest scenario")))
      let result = try Tool.run("shrink", run, "--for", "5s")
      #expect(result.status == 0 && result.output.contains("./faultline report \(run) adds it to the run's report"))
      #expect(try Tool.run("report", run).status == 0)
      let small = try String(contentsOfFile: "\(run)/smallest.yaml", encoding: .utf8)
      let page = try Self.page(run)
      #expect(page.contains("The smallest scenario that fails in the same way"))
      let last = try #require(small.split(separator: "\n").last)
      #expect(page.contains(last.replacing("<", with: "&lt;").replacing(">", with: "&gt;")))
    }
  }

  @Test("The HTML report of a failed run lists the faults and leader changes before the failure", .slow)
  func course() throws {
    try Self.withRun("--set", "expect=[{measure: leader_changes, at_most: 0}]") { run in
      let page = try Self.page(run)
      let course = try #require(page.firstMatch(of: /id="course">([\s\S]*?)<\/div>\n<\/div>/)).output.1
      let turns = [
        "n3 becomes leader, term 1", "↯ crash n3", "n3 is down", "n1 becomes leader, term 2", "n3 restarts",
      ]
      let positions = turns.map { turn in course.range(of: turn)?.lowerBound }
      #expect(!positions.contains(nil), "\(course)")
      #expect(positions.compactMap(\.self) == positions.compactMap(\.self).sorted())
      #expect(page.contains("Active faults: “crash n3” since 6\u{A0}s until 11\u{A0}s"))
      let text = try Tool.run("report", run, "--text").output
      #expect(text.contains("leader_changes violated: 2, expected at most 0") && text.contains("n3 is down"))
    }
  }

  @Test("Sweeps and comparisons have HTML reports", .slow)
  func others() throws {
    try Tool.within { (directory: String) throws -> Void in
      for (name, latency) in [("slow", "30ms"), ("fast", "1ms")] {
        let setting = "network.latency={constant: \(latency)}"
        try Tool.run(
          "sweep", Tool.leaderCrash, "--seeds", "1..8", "--out", "\(directory)/\(name)", "--set", setting, "--quiet"
        )
      }
      #expect(try Tool.run("report", "\(directory)/slow").errors == "\(directory)/slow/report.html\n")
      let sweep = try String(contentsOfFile: "\(directory)/slow/report.html", encoding: .utf8)
      #expect(sweep.contains("leader-crash") && sweep.contains("client latency, p99 (ms)"))
      #expect(try Tool.run("report", "\(directory)/slow", "--text").status == 64)

      let page = "\(directory)/page.html"
      try Tool.run("compare", "\(directory)/slow", "\(directory)/fast", "--report", page, "--quiet")
      #expect(try String(contentsOfFile: page, encoding: .utf8).contains("Paired differences"))
      let arguments = ["compare", "\(directory)/slow", "\(directory)/fast", "--quiet", "--report"]
      #expect(try Tool.run(arguments + ["\(directory)/none/page.html"]).status == 74)
    }
  }
}
