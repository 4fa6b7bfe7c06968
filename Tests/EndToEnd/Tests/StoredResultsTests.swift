import Foundation
import Testing

@Suite("Stored results belong to one version of the program", .enabled(if: ServerRun.isSupported))
struct StoredResultsTests {
  private static let sweep = "$F sweep run.yaml --seeds 1..2 --jobs 1 --no-report"

  /// A server that lists its directory, as Python does, and then runs `script`.
  private func server(_ script: String, _ keys: String = "") throws -> Workspace {
    try Workspace(
      "nodes: 1, server: {command: sh /scenario/node.sh, \(keys)}",
      files: ["node.sh": "set -e\n: /scenario/*\n\(script)\nexec sleep 999\n", "good": "true \n", "bad": "false\n"])
  }

  /// Runs a shell script in which `$F` is the Faultline executable.
  @discardableResult
  private func shell(_ script: String, in directory: String) throws -> Tool.ProcessResult {
    let environment = ["F": Tool.path, "FAULTLINE_CACHE": "\(directory)/cache"]
    return try Tool.run(["-c", script], in: directory, environment: environment, program: "/bin/sh")
  }

  @Test(
    "A sweep does not reuse a stale pass, and reports what changed", .slow,
    arguments: [
      (". /scenario/a", "cp -p good a", "cat bad >a; touch -r good a", "a"),
      ("cd /scenario/d; . ./link", "mkdir d; ln -s ../good d/link", "cp bad good", "good"),
      (". /scenario/link", "ln -s good link", "ln -sf bad link", "link"),
      ("ln -s /scenario/good own; . ./own", "", "cp bad good", "good"),
      ("test ! -e /scenario/d/a", "mkdir d; touch d/b", "touch d/a", "d/a"),
      ("for f in /scenario/d/*; do . $f; done", "mkdir d; cp good d", "cp bad d/a.log", "d/a.log"),
      ("test -x /scenario/good", "chmod +x good", "chmod -x good", "good"),
      ("/scenario/a", "echo '#!/scenario/b' >a; chmod +x a; cp /bin/true b", "cp /bin/false b", "b"),
    ])
  func changed(script: String, setup: String, change: String, file: String) throws {
    let workspace = try server(script)
    #expect(try shell("\(setup)\n\(Self.sweep) --out sw", in: workspace.directory).status == 0)
    let result = try shell("\(change)\n\(Self.sweep) --out sw", in: workspace.directory)
    #expect(result.status == 1 && result.errors.hasPrefix("\(file) has changed"), "\(result.text)")
  }

  @Test("New timestamps, results, logs and unused files invalidate nothing", .slow, arguments: ["a/b", "."])
  func unchanged(out: String) throws {
    let workspace = try server(". /scenario/good", "client: {put: {command: 'true'}}")
    try shell(
      "\(Self.sweep) --out \(out) --junit one.xml >first; $F run run.yaml --no-report >run.log",
      in: workspace.directory)
    try shell("cp good copy; mv copy good; echo >bad", in: workspace.directory)
    let result = try shell("\(Self.sweep) --out \(out) --junit reports/two.xml >second", in: workspace.directory)
    #expect(result.status == 0 && result.errors.contains("2 already have results"), "\(result.text)")
  }

  @Test(
    "A fix in recovery code clears old failures, and a copy of the project resumes", .slow,
    arguments: ["hunt --runs 4", "crashes"])
  func recovery(command: String) throws {
    let workspace = try server("if [ -e mark ]; then . /scenario/bad; fi; sleep 0.1; echo >mark; sync")
    let search = "$F \(command) run.yaml --jobs 1 --shrink 1ms --set settle.skip=service-recovers"
    #expect(try shell("mkdir p; mv *.* bad p; cd p; \(search)", in: workspace.directory).status == 1)
    let copied = try shell("cp -r p q; cd q; \(search)", in: workspace.directory)
    #expect(copied.status == 1 && !copied.errors.contains("no longer valid"), "\(copied.text)")
    let fixed = try shell("cp good q/bad; cd q; \(search)", in: workspace.directory)
    #expect(fixed.status == 0 && fixed.errors.contains("bad has changed"), "\(fixed.text)")
  }

  @Test("Changing a reused setup invalidates every scenario that shares it")
  func reusedSetup() throws {
    let workspace = try server("", "setup: sh /scenario/good, reuse_setup: true")
    try shell(
      "sed 's/name: run/name: two/' run.yaml >two.yaml; \(Self.sweep) two.yaml --out sw", in: workspace.directory)
    let result = try shell("cp bad good; \(Self.sweep) two.yaml --out sw", in: workspace.directory)
    #expect(result.errors.ranges(of: "good has changed").count == 2, "\(result.text)")
  }

  @Test("Only shards of the same program version are merged, and the merged results keep that version", .slow)
  func merged() throws {
    let workspace = try server(". /scenario/good")
    let parts = "for n in 1 2; do \(Self.sweep) --shard $n/2 --out p$n; done"
    #expect(try shell("\(parts); $F merge p1 p2 --out all", in: workspace.directory).status == 0)
    let mixed = try shell(
      "cp bad good; \(Self.sweep) --shard 2/2 --out p3; $F merge p1 p3 --out mixed", in: workspace.directory)
    #expect(mixed.status == 65 && mixed.errors.contains("good has changed"), "\(mixed.text)")
    #expect(try shell("\(Self.sweep) --out all", in: workspace.directory).status == 1)
  }

  @Test(
    "A command aborts if the program changes while it runs",
    arguments: ["hunt --for 30s", "sweep --seeds 1..99999 --for 30s"])
  func concurrentChange(command: String) throws {
    let workspace = try server(". /scenario/good")
    let editor = "while sleep 0.1; do echo >>good; done & trap \"kill $!\" EXIT"
    let result = try shell("\(editor); $F \(command) run.yaml --jobs 1 --out o", in: workspace.directory)
    #expect(result.status == 65 && result.errors.contains("good changed while"), "\(result.text)")
  }

  @Test(
    "Only a new content or a lost permission aborts a command",
    arguments: [
      ("ln good link; chmod g+w good; touch good; cp good copy; mv copy good", Int32(2)), ("chmod a-r good", 65),
      ("cp -p good old; echo ':    ' 1<>good; touch -r old good", 65),
    ])
  func concurrentInstallation(change: String, status: Int32) throws {
    let workspace = try server(". /scenario/good")
    let sweep = "$F sweep run.yaml --seeds 1..2 --jobs 1 --no-report --out o"
    // The first sweep records the content, so that the result does not depend on when the second one starts.
    let result = try shell(
      "\(sweep); (sleep 2; \(change)) & \(sweep.replacing("1..2", with: "1..99999 --for 4s"))",
      in: workspace.directory)
    // A sweep that reaches its time limit is inconclusive.
    #expect(result.status == status, "\(result.text)")
  }

  @Test(
    "Changing an image or volume invalidates results", .slow, .enabled(if: ComposeProject.isSupported),
    arguments: [("root/etc/a", "a container image"), ("app/a", "app/a")])
  func containers(file: String, name: String) throws {
    let project = try ComposeProject(
      "services: {a: {image: ./root, volumes: ['./app:/app'], command: sh -ec '. /etc/a; . /app/a; sleep 999'}}",
      files: ["root/etc/a": "true", "app/a": "true"])
    let sweep = "$F sweep compose.yaml --out sw --no-report"
    #expect(try shell("\(sweep) && \(sweep)", in: project.directory).errors.contains("1 already have results"))
    let result = try shell("echo false >\(file); \(sweep)", in: project.directory)
    #expect(result.status != 0 && result.errors.contains("\(name) has changed"), "\(result.text)")
  }

  @Test(
    "Changing a module of a Maelstrom node or a policy invalidates results", .slow,
    arguments: [
      "nodes: 1, program: {command: [sh, node.sh]}", "nodes: 1, program: {command: [sh, node.sh], isolated: false}",
      "nodes: 4, program: mesh, mesh: {healing: {policy: {command: [sh, node.sh]}}}",
    ])
  func otherPrograms(cluster: String) throws {
    let workspace = try Workspace("", files: ["node.sh": ". ${0%/*}/module; cat >/dev/null", "module": "true"])
    let scenario = "{faultline: 1, name: run, duration: 100ms, expect: [safety], cluster: {\(cluster)}}"
    let sweep = "\(Self.sweep) --out sw"
    let same = try shell("echo '\(scenario)' >run.yaml; \(sweep); \(sweep)", in: workspace.directory)
    #expect(same.errors.contains("2 already have results"), "\(same.text)")
    #expect(try shell("echo exit >module; \(sweep)", in: workspace.directory).errors.contains("module has changed"))
  }
}
