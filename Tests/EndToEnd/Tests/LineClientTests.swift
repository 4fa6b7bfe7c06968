import Foundation
import Testing

@Suite("Long-lived clients", .enabled(if: ServerRun.isSupported))
struct LineClientTests {
  /// - Parameter handler: Python code that sets `outcome` for each `operation`. `store` is a dictionary.
  private static func run(_ handler: String, _ settings: String...) throws -> (
    result: Tool.ProcessResult, files: [String: String]
  ) {
    try Tool.within { directory in
      let source = """
        import json, sys, time
        store = {}
        for line in sys.stdin:
            operation = json.loads(line)
            if operation["f"] == "put": store[operation["key"]] = operation["value"]
            outcome = {"type": "ok", "value": store.get(operation.get("key"))}
            \(handler)
            print(json.dumps(outcome), flush=True)
        """
      let scenario = """
        {faultline: 1, name: run, duration: 5s, expect: [safety, linearizable], workload: {type: register, keys: 1, think: 100ms},
        cluster: {nodes: 1, program: server, server: {command: sleep 99, client: {command: \(ServerRun.python) -S /scenario/client.py}}}}
        """
      try source.write(toFile: "\(directory)/client.py", atomically: true, encoding: .utf8)
      try scenario.write(toFile: "\(directory)/run.yaml", atomically: true, encoding: .utf8)
      let result = try Tool.run(["run", "run.yaml"] + settings.flatMap { ["--set", $0] }, in: directory)
      let files = try Tool.files(in: directory).map {
        (URL(fileURLWithPath: $0.key).lastPathComponent, String(decoding: $0.value, as: UTF8.self))
      }
      return (result, Dictionary(files) { first, _ in first })
    }
  }

  @Test("A missing client script is reported before the run")
  func missingScript() throws {
    let run = try Self.run("pass", "cluster.server.client.command=python3 /scenario/other.py")
    #expect(
      run.result.status == 69 && run.result.errors.contains("other.py does not exist"), "\(run.result.errors)")
  }

  @Test("One process handles all operations")
  func staysAlive() throws {
    let run = try Self.run(
      #"store.get("seen") or print("first operation"); store["seen"] = True"#, "expect=[safety]")
    #expect(
      run.result.status == 0 && run.result.text.contains("52 of 52 operations succeeded"), "\(run.result.text)")
    #expect(run.files["output.log"]?.ranges(of: "first operation").count == 1)
  }

  @Test(
    "A client crash or protocol error is not attributed to the server",
    arguments: [#"outcome["type"] = "done""#, "import missing"])
  func brokenClient(handler: String) throws {
    let run = try Self.run(handler)
    #expect(run.result.status == 2 && run.result.text.contains("the client is broken"), "\(run.result.text)")
  }

  @Test("A client that times out is restarted, and an operation that it never received counts as failed")
  func timeout() throws {
    let run = try Self.run(
      "time.sleep(99 if 2 < time.monotonic() % 100 < 2.2 else 0.1)", "workload={type: register, rate: 30/s}",
      "expect=[safety]")
    let history = try #require(run.files["history.jsonl"]).split(separator: "\n")
    #expect(history.count { $0.contains(#""type":"info""#) && $0.contains("timeout") } == 1)
    #expect(history.contains { $0.contains(#""type":"fail""#) && $0.contains("the client was busy") })
    #expect(history.drop { !$0.contains(#""type":"info""#) }.contains { $0.contains(#""type":"ok""#) })
  }

  @Test(
    "A failed client assertion or an unparsable value is a violation with a message",
    arguments: [
      (
        #"assert not store, "the store is not empty""#, "client-assertion violated",
        "c1 reported: the store is not empty"
      ),
      (
        #"outcome = {"type": "violation", "error": "too old"}"#, "client-assertion violated", "c1 reported: too old"
      ),
      (
        #"outcome["value"] = "39xx" if time.monotonic() % 100 > 4 else outcome.get("value")"#,
        "replies-are-valid violated", "found '39xx'; expected an integer"
      ),
    ])
  func violations(handler: String, invariant: String, words: String) throws {
    let run = try Self.run(handler)
    #expect(
      run.result.status == 1 && run.result.text.contains(invariant) && run.result.text.contains(words),
      "\(run.result.text)")
  }

  /// A handler that keeps lists locally, so clients do not see each other's transactions.
  private static let lists = """
    outcome["value"] = [[f, k, store.setdefault(k, []).append(v) or v if f == "append" else list(store.get(k, []))] \
    for f, k, v in operation["value"]]; time.sleep(0.05)
    """

  @Test("A transaction anomaly is explained in the verdict, in a file and in the HTML report")
  func anomaly() throws {
    let run = try Self.run(
      Self.lists, "workload={type: list-append, clients: 2, think: 10ms}", "expect=[serializable]")
    #expect(
      run.result.status == 1 && run.result.text.contains("serializable violated: incompatible-order"),
      "\(run.result.text)")
    #expect(run.files["anomaly.txt"]?.contains("which rules out read-") == true)
    #expect(run.files["report.html"]?.contains("<h2>incompatible-order</h2>") == true)
  }

  @Test(
    "Transactions that never conflict, or are not read after the last fault, are inconclusive",
    arguments: [
      ("seed=1", "no two transactions used a key at the same time"),
      ("workload.final_reads=none", "the run has no final reads"),
    ])
  func inconclusiveReasons(setting: String, words: String) throws {
    let run = try Self.run(
      Self.lists, "workload={type: list-append, think: 10ms}", "expect=[serializable]", setting)
    #expect(run.result.status == 2 && run.result.text.contains(words), "\(run.result.text)")
  }

  @Test(
    "A scenario that cannot be run or checked is rejected",
    arguments: [
      ("list-append", "{builtin: redis}", "[safety]", "the transactions have no isolation expectation"),
      ("watch", "{builtin: redis}", "[safety]", "the built-in client 'redis' does not support these operations"),
      (
        "bank", "{builtin: redis}", "[serializable]", "this expectation applies to transactions of reads and writes"
      ),
      (
        "bank", "{builtin: redis, options: {prot: 1}}", "[safety]",
        "the client has no such option; expected port, lease, user, password, sentinel,"
      ),
      ("bank", "{builtin: postgres, options: {isolation: serialisable}}", "[safety]", "expected read uncommitted"),
      ("bank", "{builtin: postgres, options: {rollback_every: 0}}", "[safety]", "rollback_every"),
      ("bank", "{get: {command: x}}", "[safety]", "this workload needs a long-running client"),
    ])
  func rejections(type: String, client: String, expect: String, words: String) throws {
    let run = try Self.run(
      "pass", "workload={type: \(type), rate: 9/s}", "cluster.server.client=\(client)", "expect=\(expect)")
    #expect(run.result.status == 65 && run.result.errors.contains(words), "\(run.result.errors)")
  }
}
