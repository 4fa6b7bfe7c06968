import Foundation
import Testing

/// A project whose commands get a generated token, which must not appear in any output or file.
private struct Project {
  let token = "t0k3n" + UUID().uuidString.lowercased().prefix(13)
  let workspace: Workspace

  init() throws { workspace = try Workspace("nodes: 1, server: {command: sleep infinity}") }

  /// Runs Faultline, or another program, and checks that the token is nowhere afterward.
  @discardableResult
  func run(_ arguments: [String], _ environment: [String: String] = [:], program: String = Tool.path) throws
    -> Tool.ProcessResult
  {
    let variables = environment.merging(["FAULTLINE_COMMAND": Tool.path]) { $1 }
    let result = try Tool.run(arguments, in: workspace.directory, environment: variables, program: program)
    #expect(!result.text.contains(token), "\(result.text)")
    for (path, data) in try Tool.files(in: workspace.directory) {
      #expect(data.range(of: Data(token.utf8)) == nil, "\(path)")
    }
    return result
  }

  /// Runs a test command against a server.
  func suite(_ command: [String], _ environment: [String: String] = [:]) throws -> Tool.ProcessResult {
    try run(["run", "run.yaml", "--no-diagnosis", "--junit", "junit.xml", "--"] + command, environment)
  }

  /// The directory of the only stored run.
  func storedRun() throws -> String {
    let tape = try #require(try Tool.files(in: workspace.directory).keys.first { $0.hasSuffix("/tape.jsonl") })
    return String(tape.dropLast("/tape.jsonl".count))
  }

  /// A shell command that prints the value of an expression, and succeeds only if that is the token.
  func check(_ expression: String) -> String {
    "echo \"got \(expression)\" | tee got; test \"\(expression)\" = \(token.prefix(5))''\(token.dropFirst(5))"
  }
}

@Suite("Secrets in commands and connection strings", .enabled(if: ServerRun.isSupported))
struct SecretTests {
  @Test("A variable that `env` passes on is stored as a reference, which a replay resolves or names")
  func passedVariable() throws {
    let project = try Project()
    let variables = ["SOURCE": project.token]
    let script = project.check("$B") + " && faults during '{pause: n1}' sleep 1 && exit 7"
    let result = try project.suite(["/usr/bin/env", "A=1", "B=\(project.token)", "sh", "-c", script], variables)
    #expect(result.status == 1 && result.text.contains("got ***"), "\(result.text)")

    let run = try project.storedRun()
    let command = try #require(Tool.object(project.workspace.file("summary.json"))["replay"] as? String)
    #expect(try project.run(["replay", run], variables).status == 1)
    #expect(try project.run(["-c", command], variables, program: "/bin/sh").status == 1)
    for unset in [try project.run(["replay", run]), try project.run(["-c", command], program: "/bin/sh")] {
      #expect(unset.status == 65 && unset.text.contains("SOURCE has no value"), "\(unset.text)")
    }
    let changed = try project.run(["replay", run], ["SOURCE": "another one"])
    #expect(changed.text.contains("SOURCE has another value"), "\(changed.text)")
  }

  @Test(
    "A literal secret reaches the command, and a replay reads it from the variable that the run names",
    arguments: [
      (["env", "-i", "-u", "X", "TOKEN=@", "/bin/sh", "-c", "CHECK"], "$TOKEN", "TOKEN"),
      (["sh", "-c", "export VALUE='@'; CHECK"], "$VALUE", "VALUE"),
      (["sh", "-c", "CHECK", "sh", "--api-key=@"], "${1#*=}", "API_KEY"),
      (["sh", "-c", "u=${1##*:}; CHECK", "sh", "redis://:@@db"], "${u%@db}", "PASSWORD"),
    ])
  func literal(template: [String], expression: String, name: String) throws {
    let project = try Project()
    let command = template.map {
      $0.replacing(/@(?!db)/, with: project.token).replacing("CHECK", with: project.check(expression))
    }
    let result = try project.suite(command, ["TOKEN": "another value"])
    #expect(result.status == 0 && result.text.contains("Set \(name) to its value"), "\(result.text)")
    #expect(try project.run(["replay", project.storedRun()], [name: project.token]).status == 0)
  }

  @Test("Ordinary settings are stored and printed as they are, and replay without variables")
  func ordinarySettings() throws {
    let project = try Project()
    let settings = ["PYTHONPATH=src", "DEBUG=1", "LEVEL=warning", "REGION=eu-central-1", "API=http://api:8000"]
    let script = "echo $LEVEL $REGION $API integration '${env:JOB}'"
    #expect(try project.suite(["env"] + settings + ["sh", "-c", script], ["JOB": "integration"]).status == 0)
    #expect(
      try project.workspace.file("output.log").contains(
        "warning eu-central-1 http://api:8000 integration ${env:JOB}"))
    #expect(try project.run(["replay", project.storedRun()]).status == 0)
  }

  @Test(
    "A service keeps its own value of a variable that the test command sets",
    .enabled(if: ComposeProject.isSupported))
  func composeVariable() throws {
    let token = UUID().uuidString
    let project = try ComposeProject(
      "services: {a: {image: ./root, command: sh /start, env_file: more, environment: [TOKEN]}}",
      files: [
        ".env": "TOKEN=abc", "more": "URL=mysql://app:\(token)-a@db",
        "root/start": "u=${URL##*:}; echo say $TOKEN ${u%@db}; sleep 999",
      ])
    let command = ["env", "TOKEN=\(token)-b", "sh", "-c", "echo say ${#TOKEN} $TOKEN"]
    let result = try project.faultline(["run", "compose.yaml", "--"] + command)
    #expect(result.status == 0, "\(result.text)")
    #expect(try project.printedLines().sorted() == ["38 ***", "abc ***"])
  }

  @Test("Workers, a store and the scripts for Slurm get references")
  func campaign() throws {
    let project = try Project()
    let directory = project.workspace.directory
    let sbatch = "#!/bin/sh\nfor f; do :; done\ncat $f >>scripts\nSLURM_ARRAY_TASK_ID=1 sh $f >>logs 2>&1\necho 1\n"
    try Tool.install(script: sbatch, as: "\(directory)/sbatch")
    try Tool.install(script: "#!/bin/sh\n", as: "\(directory)/squeue")
    let options = ["run", "run.yaml", "--seeds", "1..2", "--engine", "slurm", "--shards", "1", "--"]
    let command = ["env", "TOKEN=\(project.token)", "sh", "-c", project.check("$TOKEN")]
    let result = try project.run(options + command, ["PATH": "\(directory):/usr/bin:/bin"])
    #expect(result.status == 0, "\(result.text)")
    #expect(try project.workspace.file("scripts").contains("TOKEN=${secret:TOKEN}"))
  }

  @Test("`init` writes a reference, and a command in the wrong place is rejected without its secret")
  func otherCommands() throws {
    let project = try Project()
    let assignment = "TOKEN=\(project.token)"
    #expect(try project.run(["init", "new.yaml", "--", "env", assignment, "sleep", "9"]).status == 0)
    #expect(try project.run(["validate", "new.yaml"], ["TOKEN": project.token]).status == 0)
    #expect(try project.run(["validate", "new.yaml"]).text.contains("TOKEN has no value"))
    #expect(
      try project.run(["init", "node.yaml", "--workload", "echo", "--", "env", assignment, "cat"]).status == 65)
    #expect(try project.run(["hunt", "run.yaml", "--", "env", assignment, "true"]).status == 64)
    #expect(try project.run(["run", "--", assignment, "true"]).status == 65)
  }

  @Test("The credentials in URLs and connection strings are masked, and their other parts are not")
  func connectionStrings() throws {
    // `<>` stands for a token. The second string is what a program prints after it has parsed the first.
    let formats = [
      ("postgres://app:<>@database:5432/orders", "<>"),
      ("postgres://app:<>%40%2F@one:5432,two:5432/orders?user=a@b", "<>@/ <>%40%2F"),
      ("redis://:<>@cache", "<>"), ("https://<>@git/orders", "<>"),
      ("https://api/orders?user=a&access_token=<>+x&page=1", "<> x"),
      ("host=database password=<> dbname=orders", "<>"), (#"host=database password='<> \'x'"#, "<> 'x"),
      ("Server=database;Password=<> x;User Id=app", "<> x"), ("jdbc:sqlserver://a;password={<>;x};b=c", "<>;x"),
      ("app:<>@/x@tcp(database:3306)/orders", "<>@/x"), ("cache:6379,password=<>,ssl=true", "<>"),
    ]
    let tokens = formats.map { _ in "t0k3n" + UUID().uuidString.prefix(8) }
    var variables = ["DEFAULT": "postgres://postgres:postgres@database/orders"]
    var script = "echo app postgres database orders\n"
    for (index, (format, printed)) in formats.enumerated() {
      variables["URL\(index)"] = format.replacing("<>", with: tokens[index])
      script += "echo \"\(printed.replacing("<>", with: tokens[index]))\"\n"
    }
    let workspace = try Workspace("", files: ["print.sh": script])
    let arguments = ["run", "--artifacts", "all", "--", "sh", "print.sh"]
    let result = try Tool.run(arguments, in: workspace.directory, environment: variables)
    #expect(result.status == 0, "\(result.text)")
    let log = try workspace.file("output.log")
    #expect(log.contains("app postgres database orders") && !log.contains("t0k3n"), "\(log)")
    #expect(log.ranges(of: "***").count == formats.count + 1, "\(log)")
  }

  @Test("Masking keeps the other bytes of a binary file")
  func binaryFile() throws {
    let project = try Project()
    let script = #"printf '\377\000%s\376' $TOKEN >data; exit 1"#
    try project.run(["run", "--no-diagnosis", "--", "sh", "-c", script], ["TOKEN": project.token])
    let written = try Tool.files(in: project.workspace.directory).first { $0.key.hasSuffix("written/data") }
    #expect(written?.value == Data([0xFF, 0] + Array("***".utf8) + [0xFE]))
  }
}
