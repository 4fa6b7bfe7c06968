import Foundation
import Testing

@Suite("Plain HTTP requests and error responses", .enabled(if: ServerRun.isSupported))
struct ServiceRequestTests {
  /// Logs each request. With `CALLS`, it first calls that URL, and with `STICKY`, it never gets over an error from it.
  private static let server = """
    import http.server, os, urllib.request
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version, is_broken = "HTTP/1.1", False
        def do_POST(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
            print("got", self.command, self.path, body[:20], self.headers["X-Tenant"], flush=True)
            status = 404 if body == "typo" else 200
            try:
                if "CALLS" in os.environ: urllib.request.urlopen(os.environ["CALLS"], b"p" * int(os.environ.get("SIZE", 3)), 1).read()
            except OSError as error:
                status = 500
                print("the call got", getattr(error, "code", error), flush=True)
                Handler.is_broken |= "STICKY" in os.environ and getattr(error, "code", 0) == 503
            self.send_response(500 if Handler.is_broken and self.path == "/orders" else status)
            self.send_header("Content-Length", "0")
            self.end_headers()
        do_GET = do_POST
        def log_message(self, *_): pass
    http.server.ThreadingHTTPServer(("", 80), Handler).serve_forever()
    """

  private let workspace: Workspace

  init() throws {
    workspace = try Workspace(
      """
      server: {command: \(ServerRun.python) -S /scenario/server.py, ready: {port: 80}},
      roles: {bank: {}, api: {server: {after: bank, environment: {CALLS: 'http://bank/pay'}}}}
      """,
      """
      workload: {type: http, requests: ['POST http://api/orders order ${id}', 'GET http://api/'],
        headers: {X-Tenant: 'a${id}'}, clients: 1, think: 300ms, timeout: 5s}
      """, "settle: {within: 20s}", files: ["server.py": Self.server])
  }

  @Test("Requests are sent in turn, as they are written")
  func requests() throws {
    let result = try workspace.run("duration=2s")
    #expect(result.status == 0, "\(result.text)")
    let received = try workspace.log("api | got").prefix(3).map { $0.drop { $0 != "g" } }
    #expect(received == ["got POST /orders order 0 a0", "got GET /  a1", "got POST /orders order 2 a2"])
  }

  @Test("The survey reloads a dependency, and leaves the workload's own connections alone")
  func surveyRows() throws {
    let result = try workspace.faultline("hunt", "run.yaml", "--runs", "0", "--junit", "rows.xml")
    let rows = try String(contentsOfFile: "\(workspace.directory)/rows.xml", encoding: .utf8)
    #expect(rows.contains("api → bank:80: reload"), "\(result.text)\(rows)")
    #expect(!rows.contains("clients →"), "\(rows)")
  }

  @Test("A request that was never sent has not been tested")
  func unsentRequest() throws {
    let requests = (1...20).map { "'GET http://api/\($0)'" }.joined(separator: ", ")
    let result = try workspace.run("duration=2s", "workload.requests=[\(requests)]")
    #expect(result.status == 2 && result.output.contains("no client sent"), "\(result.text)")
  }

  @Test("A service is ready once it listens, and finds the project's virtual environment")
  func defaults() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: serve}", "workload: {type: http, requests: 'GET http://n1/', think: 300ms}",
      files: ["server.py": Self.server])
    let script = "#!/bin/sh\nsleep 2\nexec \(ServerRun.python) -S /scenario/server.py"
    try FileManager.default.createDirectory(
      atPath: workspace.directory + "/.venv/bin", withIntermediateDirectories: true)
    _ = FileManager.default.createFile(
      atPath: workspace.directory + "/.venv/bin/serve", contents: Data(script.utf8),
      attributes: [.posixPermissions: 0o755])
    let result = try workspace.run("duration=2s")
    #expect(try result.status == 0 && workspace.log("refused").isEmpty, "\(result.text)")
  }

  @Test("By default, a workload without reads is not checked for linearizability")
  func writesOnly() throws {
    let scenario = """
      {faultline: 1, name: run, duration: 1s, workload: {type: register, mix: {put: 100%}, clients: 1, think: 300ms},
        cluster: {nodes: 1, program: server, server: {command: sleep 999, client: {put: {command: 'true'}}}}}
      """
    let result = try Workspace("", files: ["own.yaml": scenario]).faultline("run", "own.yaml")
    #expect(result.status == 0, "\(result.text)")
  }

  @Test("A request that never succeeds is a mistake in the scenario")
  func neverServed() throws {
    let result = try workspace.run("workload.requests=['POST http://api/ read', 'POST http://api/ typo']")
    #expect(result.status == 2 && result.text.contains("404"), "\(result.text)")
  }

  @Test(
    "A dependency answers with an error before or after it has executed the request",
    arguments: [
      ("lose_request: {nodes: bank, status: 429, times: 2}", 2),
      ("lose_response: {nodes: bank, status: 503, times: 2}", 0),
    ])
  func errorResponse(fault: String, unexecuted: Int) throws {
    let result = try workspace.run("faults=[{at: 1s, for: 3s, \(fault)}]")
    #expect(result.status == 0, "\(result.text)")
    #expect(try workspace.log("\"error\":\"500").count == 2)
    #expect(try workspace.log("api | got").count - workspace.log("bank | got").count == unexecuted)
  }

  @Test("A caller that is still sending a large request gets the error response")
  func largeRequest() throws {
    let result = try workspace.run(
      "cluster.roles.api.server.environment.SIZE=600000", "duration=2s", "workload.think=1s",
      "faults=[{at: 0s, for: 1s, lose_request: {nodes: bank, status: 503}}]")
    #expect(try workspace.log("the call got 503").count == 1, "\(result.text)")
  }

  @Test("A service in which one of its requests keeps failing after a 503 has not recovered", .slow)
  func stickyError() throws {
    let result = try workspace.run(
      "cluster.roles.api.server.environment.STICKY=1",
      "faults=[{at: 1s, for: 1s, lose_request: {nodes: bank, status: 503}}]")
    #expect(result.status == 1 && result.text.contains("service-recovers"), "\(result.text)")
  }

  @Test(
    "A mistake in the requests is rejected",
    arguments: [
      ("workload.requests=GET http://apu/", "found the host 'apu'"),
      ("workload.requests=GET https://api/", "without TLS"),
      ("workload.requests=GET http://api/${uuid}", "found the placeholder ${uuid}"),
      ("workload={type: http, think: 1s}", "there are no `requests`"),
      ("cluster.server.client={builtin: redis}", "has its own client"),
    ])
  func mistakes(setting: String, message: String) throws {
    let result = try workspace.run(setting)
    #expect(result.status == 65 && result.text.contains(message), "\(result.text)")
  }
}

@Suite("Client programs after a timeout", .enabled(if: ServerRun.isSupported))
struct ClientTimeoutTests {
  /// Runs a client whose third operation takes the given time, and returns how often it has started.
  private func starts(_ client: String, seconds: Double) throws -> Int {
    let workspace = try Workspace(
      "nodes: 1, server: {command: sleep 999, client: {command: \(ServerRun.python) -u /scenario/client.py}}",
      "workload: {type: register, clients: 1, mix: {get: 100%}, think: 100ms, timeout: 1s, final_reads: none}",
      files: [
        "client.py": """
        import os, sys, time
        print("started")
        def work():
            with open("count", "a") as file: file.write("x")
            if os.path.getsize("count") == 3: time.sleep(\(seconds))
        \(client)
        """
      ])
    let result = try workspace.run()
    #expect(result.status == 0, "\(result.text)")
    return try workspace.log("| started").count
  }

  @Test("The Python module interrupts the operation, and keeps its process")
  func library() throws {
    let client = """
      from faultline_client import Client, serve
      class Slow(Client):
          def connect(self): pass
          def get(self, key): work()
      serve(Slow)
      """
    #expect(try starts(client, seconds: 60) == 1)
  }

  @Test("A program that exits soon after the timeout is replaced, and not blamed")
  func lateExit() throws {
    let client =
      #"for line in sys.stdin: t = time.time(); work(); time.time() - t > 1 and sys.exit(1); print('{"type": "ok", "value": null}')"#
    #expect(try starts(client, seconds: 1.2) == 2)
  }

  @Test("Any program is kept if it responds soon after the timeout", arguments: [(1.2, 1), (60, 2)])
  func anyProgram(seconds: Double, expected: Int) throws {
    let client = #"for line in sys.stdin: work(); print('{"type": "ok", "value": null}')"#
    #expect(try starts(client, seconds: seconds) == expected)
  }
}

@Suite("Stores in Python", .enabled(if: ServerRun.isSupported))
struct PythonStoreTests {
  /// Runs one client whose data is in its own memory.
  private func run(_ methods: String, _ settings: String...) throws -> Tool.ProcessResult {
    let client = """
      from faultline_client import Client, serve
      data, pending, calls = {}, {}, []
      class Memory(Client):
          def connect(self): pass
          def get(self, key): return (data | pending).get(key)
          \(methods.split(separator: "\n").joined(separator: "\n    "))
      serve(Memory)
      """
    let workspace = try Workspace(
      "nodes: 1, server: {command: sleep 999, client: {command: \(ServerRun.python) /scenario/client.py, keep: true}}",
      files: ["client.py": client])
    return try Tool.run(["run", "run.yaml"] + settings.flatMap { ["--set", $0] }, in: workspace.directory)
  }

  @Test(
    "A comparison may return a count of rows, but must return something", arguments: [("int", 0), ("print", 2)])
  func comparison(conversion: String, status: Int32) throws {
    let methods = """
      def put(self, key, text): data[key] = text
      def cas(self, key, old, new): return \(conversion)(data.get(key) == old and not self.put(key, new))
      """
    let result = try run(methods, "workload={type: counter, clients: 1, think: 100ms}")
    #expect(result.status == status, "\(result.text)")
  }

  @Test("A transaction that ended in a conflict is not rolled back twice")
  func conflict() throws {
    let methods = """
      def begin(self): self.is_open = True
      def put(self, key, text):
          calls.append(key)
          if len(calls) == 5: raise __import__("faultline_client").Conflict("busy")
          pending[key] = text
      def rollback(self): assert self.is_open; self.is_open = False; pending.clear()
      def commit(self): data.update(pending); self.rollback()
      """
    let result = try run(methods, "workload={type: list-append, clients: 1, think: 100ms}", "expect=[serializable]")
    // One client is too few for a pass.
    #expect(result.status == 2 && result.text.contains(/no\s+two\s+transactions/), "\(result.text)")
  }

  @Test("A version can be of any type")
  func versions() throws {
    let methods = """
      def put(self, key, text): data[key] = text
      def read(self, key): return data.get(key), b"\\xff" + str(data.get(key)).encode()
      def write_if(self, versions, texts):
          return all(self.read(key)[1] == version for key, version in versions.items()) and not data.update(texts)
      """
    let result = try run(methods, "workload={type: counter, clients: 1, think: 100ms}")
    #expect(result.status == 0, "\(result.text)")
  }

  @Test("A failed transaction is rolled back before the next one")
  func rollback() throws {
    let methods = """
      def begin(self): pass
      def put(self, key, text):
          pending[key] = text
          calls.append(key)
          if len(calls) == 5: raise OSError("busy")
      def rollback(self): pending.clear()
      def commit(self): data.update(pending); pending.clear()
      """
    let result = try run(methods, "workload={type: list-append, clients: 1, think: 100ms}", "expect=[serializable]")
    // One client is too few for a pass.
    #expect(result.status == 2 && result.text.contains(/no\s+two\s+transactions/), "\(result.text)")
  }
}
