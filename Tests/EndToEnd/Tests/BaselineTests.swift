import Foundation
import Testing

@Suite("faultline compare --baseline", .serialized)
struct BaselineTests {
  private static let slow = ["--baseline", "network.latency=1200us", "--set", "sweep.vary={cluster.nodes: [3]}"]

  @Test("The command prints a table of paired differences and replaces the table in a report page")
  func table() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let compare =
        ["compare", "\(directory)/quick.yaml", "--seeds", "1..6", "--out", "\(directory)/p", "--measures"]
        + ["client_latency.p50,availability"] + Self.slow
      let launcher = ["FAULTLINE_COMMAND": "/ours/faultline"]
      let shown = try Tool.run(compare, environment: launcher)
      #expect(shown.status == 0, "\(shown.errors)")
      let rows = shown.output.split(separator: "\n").filter { $0.hasPrefix("| quick |") }
      #expect(rows.count == 2 && rows[0].contains("| client latency.p50 | 6 |"))
      // The unchanged scenario is the faster side.
      #expect(rows[0].contains("−"))
      let page = "\(directory)/page.md"
      try Data("Before.\n<!-- begin table -->\nold\n<!-- end table -->\nAfter.\n".utf8).write(
        to: URL(fileURLWithPath: page))
      // Stored results are not run again.
      let again = try Tool.run(compare + ["--report", page, "--quiet"], environment: launcher)
      #expect(again.status == 0 && again.output.isEmpty, "\(again.errors)")
      let text = try String(contentsOfFile: page, encoding: .utf8)
      #expect(
        text.hasPrefix("Before.\n<!-- begin table -->\n\n    /ours/faultline compare ")
          && text.hasSuffix("\nAfter.\n"))
      #expect(!text.contains("old") && text.contains(rows[0]) && text.contains(rows[1]))
      #expect(text.contains("--baseline network.latency=1200us --seeds 1..6"))
    }
  }

  @Test("A report page that cannot be written is rejected before any run starts")
  func unwritable() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let result = try Tool.run(
        ["compare", "\(directory)/quick.yaml", "--seeds", "1..2", "--out", "\(directory)/p", "--report"]
          + ["\(directory)/none/page.md"] + Self.slow)
      let reason = "cannot write the file: No such file or directory"
      #expect(result.status == 74 && result.errors == "error: \(directory)/none/page.md: \(reason)\n")
      #expect(!FileManager.default.fileExists(atPath: "\(directory)/p"))
    }
  }

  @Test(
    "Unknown measures and invalid options exit with 64",
    arguments: [
      ["--measures", "speed"], ["--measures", "client_latency.p51"], ["--measures", ","], ["--baseline", "x"],
      ["--jobs", "0"],
    ])
  func usage(arguments: [String]) throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let given = arguments[0] == "--baseline" ? [] : Self.slow
      let result = try Tool.run(
        ["compare", "\(directory)/quick.yaml", "--seeds", "1..2", "--out", "\(directory)/p"] + given + arguments)
      #expect(result.status == 64, "\(result.errors)")
      #expect(!FileManager.default.fileExists(atPath: "\(directory)/p"))
    }
  }
}
