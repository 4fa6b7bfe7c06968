import Foundation
import Testing

@Suite("Test templates and test commands", .enabled(if: ComposeProject.isSupported))
struct TemplateTests {
  private static let setup =
    #"echo '{"antithesis_setup": {"status": "complete"}}' >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"#

  /// Creates a project in which each command prints `+name` when it starts and `-name` when it ends.
  private func project(_ commands: [String: String], setup: String = setup) throws -> ComposeProject {
    var files = ["root/start": "#!/bin/sh\nsleep 1\n\(setup)\nsleep 9999"]
    for (name, body) in commands {
      let kind = name.prefix { $0 != "_" }
      files["test/\(name)"] = "#!/bin/sh\nset -e\necho say +\(kind)\n\(body)\necho say -\(kind)"
    }
    return try ComposeProject(
      """
      services:
        a: {image: ./root, command: /start, scale: 2, environment: [ANTITHESIS_OUTPUT_DIR=/tmp], volumes: ['./test:/opt/antithesis/test/v1/main:ro']}
        db: {image: ./root, command: sh -c 'echo say db; exec httpd -f'}
      """, files: files)
  }

  @Test("Commands are scheduled according to their prefixes", .slow, arguments: 1...3)
  func rules(seed: Int) throws {
    let names = [
      "first_a", "first_b", "parallel_driver_a", "serial_driver_a", "anytime_a", "finally_a", "helper_a",
    ]
    let project = try project(
      Dictionary(uniqueKeysWithValues: names.map { ($0, $0 == "finally_a" ? "sleep 60" : "sleep 1") }))
    let result = try project.run("seed=\(seed)")
    let printedLines = try project.printedLines().dropFirst()
    #expect(
      result.status == 0 && printedLines.prefix(2) == ["+first", "-first"]
        && printedLines.suffix(2) == ["+finally", "-finally"],
      "\(result.text)")
    var running: [Substring: Int] = [:]
    for line in printedLines.dropFirst(2).dropLast(2) {
      running[line.dropFirst(), default: 0] += line.hasPrefix("+") ? 1 : -1
      let serial = running["serial"] ?? 0
      let parallel = running["parallel"] ?? 0
      #expect(serial == 0 || serial + parallel == 1)
    }
    #expect(running == ["serial": 0, "parallel": 0, "anytime": 0])
  }

  @Test("A singleton runs once, and eventually_ kills it and stops the faults")
  func eventually() throws {
    let project = try project(["singleton_driver_a": "sleep 999", "eventually_a": "sleep 1"])
    let result = try project.run("seed=2", "faults=[{at: 1s, for: 29s, crash: db}]")
    let printedLines = try project.printedLines()
    #expect(
      result.status == 0 && printedLines.sorted() == ["+eventually", "+singleton", "-eventually", "db", "db"]
        && printedLines.last == "-eventually", "\(result.text)")
  }

  @Test("A command can request a fault-free period")
  func quiet() throws {
    let project = try project(["singleton_driver_a": "sleep 2; $ANTITHESIS_STOP_FAULTS 5; sleep 6"])
    _ = try project.run(
      "faults=[{at: 1s, for: 20s, crash: db}, {at: 4s, for: 1s, crash: db}, {at: 9s, for: 1s, crash: db}]")
    #expect(try project.printedLines() == ["db", "+singleton", "db", "-singleton", "db"])
  }

  @Test("A command killed by a fault does not count as failed, but finally_ is then not checked")
  func killed() throws {
    let result = try project(["singleton_driver_a": "sleep 9", "finally_a": "false"]).run(
      "faults=[{at: 1s, for: 1s, crash: all}]")
    #expect(result.status == 2 && result.output.contains("finally_a did not run"), "\(result.text)")
  }

  @Test("A hunt finds the fault that makes a command fail, and shrinks to that fault", .slow)
  func hunted() throws {
    let project = try project(["parallel_driver_a": "nc -w 60 db 80 </dev/null"])
    let result = try project.faultline([
      "hunt", "compose.yaml", "--runs", "60", "--fail-fast", "--set", "hunt.spare=[a1, a2]",
    ])
    #expect(
      result.status == 1 && result.output.contains("test-passes") && result.output.count { $0 == "↯" } == 1,
      "\(result.text)")
  }

  @Test("A template that cannot start or tests nothing reports the reason", .slow)
  func mistakes() throws {
    #expect(
      try project(["anytime_a": "true", "parallel_driver_a": "sleep 999"]).run().text.contains(
        "was still running after")
    )
    let silent = try project(["anytime_a": "true"], setup: "").run()
    #expect(silent.status == 2 && silent.output.contains("antithesis_setup"), "\(silent.text)")
    #expect(
      try project(["anytime_a": "true", "paralel_a": "true"]).run().errors.contains(
        "expected a name that begins with"))
    #expect(try project(["first_a": "true"]).run().errors.contains("has nothing to run"))
  }

  @Test("The exit code of a client's test is an expectation")
  func command() throws {
    let project = try ComposeProject(
      """
      services: {db: {image: ./root, command: sh -c 'exec httpd -f'}}
      x-faultline:
        client: {image: ./root, test: {command: 'sleep 2; nc db 80 </dev/null'}}
        workload: {type: test, clients: 1, think: 1s}
      """)
    let calm = try project.run()
    let broken = try project.run("faults=[{at: 4s, for: 5s, crash: db}]")
    #expect(calm.status == 0 && calm.output.contains("the test passed"), "\(calm.text)")
    #expect(broken.status == 1 && broken.output.contains("refused"), "\(broken.text)")
    #expect(try project.run("workload.timeout=3s", "faults=[{at: 4s, for: 5s, pause: db}]").status == 2)
  }
}
