import Foundation
import FoundationXML
import Testing

@Suite("Output for several scenarios", .serialized)
struct SeveralScenariosTests {
  private static let missed = "{measure: elections, at_most: 1}"

  /// A directory with two scenarios that pass and one that fails, one of them as `.yml`.
  private static func within(_ body: (String) throws -> Void) throws {
    try Tool.within { (directory: String) throws -> Void in
      let text = SweepFixture.text.replacing(/\nsweep: .*/, with: "")
      for (name, text) in [
        ("a.yaml", text),
        ("b.yml", text.replacing("quick", with: "strict").replacing("linearizable", with: missed)),
        ("c.yaml", text.replacing("quick", with: "other")),
      ] { try text.write(toFile: "\(directory)/\(name)", atomically: true, encoding: .utf8) }
      try body(directory)
    }
  }

  @Test("A directory includes `.yml` files, and the output ends with the number of failed scenarios")
  func text() throws {
    try Self.within { directory in
      let result = try Tool.run("run", directory, "--artifacts", "none")
      #expect(result.status == 1)
      #expect(result.lines.prefix(3).map { $0.prefix(9) } == ["  ✓ quick", "  ✗ stric", "  ✓ other"])
      #expect(result.lines.last == "  ✗ 1 of 3 scenarios failed.")
      #expect(result.lines.count < 12)
      #expect(result.output.contains("\n    ./faultline run \(directory)/b.yml --seed 1\n"))
    }
  }

  @Test("`--quiet` prints only failures, each with its command", arguments: ["text", "json"])
  func quiet(format: String) throws {
    try Self.within { directory in
      let result = try Tool.run("run", directory, "--artifacts", "none", "--quiet", "--format", format)
      let text = format == "text" ? result.output : result.errors
      #expect(result.status == 1)
      #expect(text.contains("✗ strict, seed 1 failed: elections violated") && !text.contains("quick"))
      #expect(text.contains("./faultline run \(directory)/b.yml --seed 1"))
      if format == "json" { #expect(try result.lines.map(Tool.object).count == 3) }
    }
  }

  @Test("A pass does not replace the files of a failure with the same name, seed and digest")
  func sameName() throws {
    try Self.within { directory in
      let strict = try String(contentsOfFile: "\(directory)/b.yml", encoding: .utf8).replacing(
        "strict", with: "quick")
      try strict.write(toFile: "\(directory)/b.yml", atomically: true, encoding: .utf8)
      let result = try Tool.run("run", "b.yml", "a.yaml", "--jobs", "1", "--format", "json", in: directory)
      let stored = try result.lines.map { try #require(Tool.object($0)["artifacts"] as? String) }
      #expect(try stored.map { try Tool.run("replay", $0, in: directory).status } == [1, 0])
    }
  }

  @Test("A sweep rejects the results of a scenario that was removed, and `--fresh` discards them with their files")
  func removedScenario() throws {
    try Self.within { directory in
      let first = try Tool.run("sweep", "a.yaml", "b.yml", "c.yaml", "--out", "out", in: directory)
      #expect(first.lines.last == "  ✗ 1 of 3 scenarios failed in 1 of 3 runs.")
      #expect(try Tool.run("report", "out", in: directory).status == 0)
      let fewer = ["sweep", "a.yaml", "b.yml", "--set", "expect=[safety]", "--out", "out"]
      let rejected = try Tool.run(fewer, in: directory)
      #expect(rejected.status == 65 && rejected.errors.contains("found results of 'other'"), "\(rejected.text)")
      #expect(try Tool.run(fewer + ["--fresh"], in: directory).status == 0)
      #expect(try Tool.files(in: "\(directory)/out").keys.sorted() == ["results.sqlite"])
    }
  }

  @Test("A threshold does not pass if a new scenario fails", arguments: [("b.yml", 2), ("c.yaml", 0)])
  func unpairedFailure(added: String, status: Int) throws {
    try Self.within { directory in
      try Tool.run("sweep", "a.yaml", "--out", "before", in: directory)
      try Tool.run("sweep", "a.yaml", added, "--out", "after", "--no-report", in: directory)
      let result = try Tool.run("compare", "before", "after", "--threshold", "failures=+0", in: directory)
      #expect(result.status == status && result.output.contains("✓ failures=+0") == (status == 0), "\(result.text)")
    }
  }

  @Test("Files and directories that are not included as scenarios are reported")
  func leftovers() throws {
    try Self.within { directory in
      try FileManager.default.createDirectory(atPath: "\(directory)/more/deep", withIntermediateDirectories: true)
      for name in ["more/deep/d.yml", "old.yaml.off", "plain.txt"] {
        try FileManager.default.copyItem(atPath: "\(directory)/a.yaml", toPath: "\(directory)/\(name)")
      }
      try "notes".write(toFile: "\(directory)/notes.md", atomically: true, encoding: .utf8)
      let result = try Tool.run("validate", directory)
      #expect(result.status == 0 && result.lines.count == 3)
      #expect(
        result.errors == "\(directory): not included: the directory more (1 scenario), old.yaml.off, plain.txt\n")
      #expect(
        try Tool.run("validate", "\(directory)/more").errors.contains("it contains the directory deep (1 scenario)")
      )
    }
  }

  @Test("The JUnit report names the scenario file and the HTML report of each failure")
  func junit() throws {
    try Self.within { directory in
      let file = "\(directory)/reports/a.xml"
      #expect(try Tool.run("run", directory, "--out", "\(directory)/runs", "--junit", file, "--quiet").status == 1)
      let xml = try String(contentsOfFile: file, encoding: .utf8)
      #expect(XMLParser(data: Data(xml.utf8)).parse())
      #expect(xml.components(separatedBy: "<testsuite ").count == 4)
      #expect(xml.contains("file=\"\(directory)/b.yml\""))
      #expect(xml.contains("<failure type=\"elections\" message=\"failed: elections violated"))
      let page = try #require(xml.firstMatch(of: /ATTACHMENT\|([^\]]+)\]\]/)).output.1
      #expect(page.hasSuffix("/report.html") && FileManager.default.fileExists(atPath: String(page)))
      #expect(xml.components(separatedBy: "ATTACHMENT").count == 2, "of what passed nobody needs a page")
      // The path is checked before any run starts.
      let result = try Tool.run("run", directory, "--artifacts", "none", "--junit", directory)
      #expect(result.status == 74 && result.output.isEmpty)
    }
  }

  @Test("`sweep` uses the scenario's own seed by default and keeps the HTML report of a failure")
  func sweep() throws {
    try Self.within { directory in
      let file = "\(directory)/a.xml"
      let arguments = ["\(directory)/b.yml", "--set", "seed=9", "--out", "\(directory)/s", "--junit", file]
      let result = try Tool.run(["sweep"] + arguments)
      #expect(result.status == 1)
      #expect(result.lines.last == "  ✗ strict failed.")
      let page = try #require(
        try String(contentsOfFile: file, encoding: .utf8).firstMatch(of: /ATTACHMENT\|([^\]]+)\]\]/)
      ).output.1
      #expect(page.hasPrefix("\(directory)/s/failures/strict/9-"))
      #expect(try String(contentsOfFile: String(page), encoding: .utf8).contains("failed: elections violated"))
      // Later commands refer to the same HTML report without repeating the run.
      let later = try Tool.run("results", "\(directory)/s", "--format", "json")
      let failure = try #require((try Tool.object(later.output)["failures"] as? [[String: Any]])?.first)
      #expect(page.hasPrefix(failure["artifacts"] as? String ?? "none"))
      #expect(!(try Tool.run(["sweep"] + arguments).errors.contains("Replaying")))
    }
  }

  @Test("`--measures` prints a single table to standard output")
  func measures() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let sweep = ["sweep", "\(directory)/quick.yaml", "--seeds", "1..3", "--out", "\(directory)/a"]
      let result = try Tool.run(
        sweep + ["--measures", "availability,client_latency.p99", "--csv", "\(directory)/a.csv"])
      #expect(result.status == 0, "\(result.errors)")
      #expect(result.lines.count == 4 && result.lines.allSatisfy { $0.hasPrefix("|") && $0.hasSuffix("|") })
      let table = try String(contentsOfFile: "\(directory)/a.csv", encoding: .utf8).split(separator: "\n")
      #expect(table.count == 3 && table[0].hasPrefix("scenario,settings,network.latency,seeds,availability,"))
      #expect(try Tool.run("results", "\(directory)/a", "--measures", "speed").status == 64)
    }
  }

  @Test("An unknown command or an option of another command gets a suggestion")
  func advice() throws {
    for (arguments, expectedText) in [
      (
        ["run", "x.yaml", "--csv", "a"],
        "error: --csv is not an option of 'faultline run'; it belongs to sweep, results"
      ),
      (["runn", "x.yaml"], "error: unknown command 'runn'; did you mean 'run'?"),
      (["run", "x.yaml", "--sed", "1"], "Did you mean '--seed'?"),
    ] {
      let result = try Tool.run(arguments)
      #expect(result.status == 64)
      #expect(result.errors.contains(expectedText), "\(result.errors)")
    }
  }
}
