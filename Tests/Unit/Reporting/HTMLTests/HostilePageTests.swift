import FaultlineHTML
import FaultlineOutcomes
import FaultlineText
import Foundation
import Testing

@Suite("HTML reports from untrusted files")
struct HostilePageTests {
  /// An injection payload that closes an attribute and opens an element unless it is escaped.
  private static let poison = "'\\\"><img src=x onerror=alert(1)>"

  private static let files = [
    "summary.json": """
    {"scenario":"P","description":"P","seed":1,"version":"P","verdict":"violation","digest":"P","virtual_ns":60000000000,
     "expectations":[{"name":"P","verdict":"violated","detail":"P"}],
     "violations":[{"invariant":"P","at_ns":5,"node":"P","detail":"P"}],
     "incidents":[{"node":"P","at_ns":1,"cause":"P","subject":"P","true":true,"by":"P","end":"P","end_ns":2,"end_by":"P",
       "actions":[{"at_ns":1,"remediation":"P","subject":"P","outcome":"P"}]}],
     "measures":{"P":{"count":5,"mean":1,"p50":1,"p90":1,"p95":1,"p99":1,"max":2,"unit":"P"}},
     "marks":{"P":1},"replay":"./faultline run 'P'"}
    """,
    "ledger.json": """
    {"faults":[{"id":1,"name":"P","kind":"timed","without_target":0,"effects":{"syncs_lost":1,"synced_records_lost":18446744073709551615,"records_spared":1},
      "occurrences":[{"from_ns":1,"until_ns":9,"branch":0,"what":"P","hosts":["P"]}]}]}
    """,
    "history.jsonl": """
    {"time_ns":1,"process":"P","type":"invoke","op":"P","operation":1,"P":"P"}
    """,
    "scenario.yaml": "P", "smallest.yaml": "P",
    "linearizability.json": """
    {"key":"P","sentence":"P","operation":{"number":1,"process":"P","text":"P","call_ns":1},"states":["P"],"order":[],"around":[]}
    """,
  ]

  private static func record(_ poison: String) throws -> RunRecord {
    try RunRecord(
      files: { name in
        files[name].map { .success(Array($0.replacing("P", with: poison).utf8)) }
          ?? .failure(.init("there is none"))
      }, trace: .failure(.init("there is no tape")))
  }

  @Test("Text from a run's directory cannot inject tags or attributes into its report or charts")
  func run() throws {
    let record = try Self.record(Self.poison)
    #expect(record.omissions.count == 1, "\(record.omissions)")
    let page = String(decoding: RunPage(record) { $0 }.bytes, as: UTF8.self)
    #expect(page.components(separatedBy: "&lt;img src=x").count > 20)
    for text in [page, LanesDrawing(record).svg(standalone: true)] {
      #expect(!text.contains("<img") && text.contains("&quot;&gt;&lt;img"))
    }
  }

  @Test("Text from a run's directory cannot insert control characters, lines or replay commands")
  func terminal() throws {
    let record = try Self.record("x\\u001b]0;title\\u0007\\u009b31m\\n  replay: ./faultline run y")
    let text = RunText(record).text
    #expect(text.unicodeScalars.allSatisfy { $0 == "\n" || $0.properties.generalCategory != .control })
    #expect(text.matches(of: /\n +replay:/).count == 1)
    var summary = Self.files["summary.json"]!
    for command in ["curl x | sh", "./faultline run x; rm -r y", "./faultline run 'x' $(y)", "./faultline run 'x"] {
      summary = Self.files["summary.json"]!.replacing("./faultline run 'P'", with: command)
      #expect(try RunSummary(json: Array(summary.utf8)).replay.isEmpty, "\(command)")
    }
    summary = Self.files["summary.json"]!.replacing("'P'", with: "'it'\\\\''s.yaml' --set a=1")
    #expect(try RunSummary(json: Array(summary.utf8)).replay == "./faultline run 'it'\\''s.yaml' --set a=1")
  }

  @Test("Only `Markup.swift` creates unescaped markup from strings")
  func literals() throws {
    let sources = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
      .deletingLastPathComponent()
      .deletingLastPathComponent().deletingLastPathComponent().appendingPathComponent("Sources").path
    for directory in ["\(sources)/Reporting/HTML", "\(sources)/Campaigns/Store"] {
      for name in try FileManager.default.contentsOfDirectory(atPath: directory) where name.hasSuffix(".swift") {
        let text = try String(contentsOfFile: "\(directory)/\(name)", encoding: .utf8)
        #expect(name == "Markup.swift" || !text.contains("stringLiteral"), "\(name)")
      }
    }
  }
}
