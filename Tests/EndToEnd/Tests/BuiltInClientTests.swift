import Foundation
import Testing

@Suite("Built-in clients", .enabled(if: ServerRun.isSupported))
struct BuiltInClientTests {
  private typealias Script = [(response: String, outcome: String)]

  /// Answers the nth request with the nth response of `responses.json`, in two packets. A response that ends with
  /// `CLOSE` or `RESET` also ends the connection. The last response is repeated.
  private static let server = """
    import json, selectors, socket, time
    responses = json.load(open("/scenario/responses.json"))
    selector, listener = selectors.DefaultSelector(), socket.create_server(("", 7000))
    selector.register(listener, selectors.EVENT_READ)
    while True:
        for key, _ in selector.select():
            if key.fileobj is listener:
                selector.register(listener.accept()[0], selectors.EVENT_READ)
                continue
            response = "CLOSE"
            try:
                if key.fileobj.recv(9999): response = responses.pop(0) if len(responses) > 1 else responses[0]
                data = response.removesuffix("CLOSE").removesuffix("RESET").encode()
                key.fileobj.sendall(data[:9]); time.sleep(0.01); key.fileobj.sendall(data[9:])
            except OSError: pass
            if response.endswith("RESET"):
                time.sleep(0.01)
                key.fileobj.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, bytes([1, 0, 0, 0, 0, 0, 0, 0]))
            if response.endswith(("CLOSE", "RESET")):
                selector.unregister(key.fileobj)
                key.fileobj.close()
    """

  private static func workspace(
    _ client: String, _ responses: [String], function: String = "put", _ key: String = ""
  )
    throws -> Workspace
  {
    try Workspace(
      """
      nodes: 1, server: {command: \(ServerRun.python) -S /scenario/server.py, ready: {port: 7000},
      client: {builtin: \(client), options: {port: 7000}}}
      """,
      "workload: {type: register, clients: 1, keys: 1, mix: {\(function): 100%}, think: 100ms, timeout: 500ms}",
      key,
      files: [
        "server.py": server, "responses.json": String(decoding: try JSONEncoder().encode(responses), as: UTF8.self),
      ])
  }

  /// Checks that writes which get the scripted responses end with the expected outcomes.
  private static func check(_ client: String, _ script: Script) throws {
    let workspace = try workspace(client, script.map(\.response))
    let result = try workspace.run("duration=5s")
    #expect(try Array(outcomes(in: workspace).prefix(script.count)) == script.map(\.outcome), "\(result.text)")
  }

  private static func outcomes(in workspace: Workspace) throws -> [String] {
    try workspace.file("history.jsonl").matches(of: /"type":"(ok|fail|info)"/).map { String($0.1) }
  }

  private static func http(_ status: String, _ body: String = "") -> String {
    "HTTP/1.1 \(status)\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
  }

  @Test("The HTTP client reports a failure only if the status proves it")
  func httpOutcomes() throws {
    try Self.check(
      "http",
      [
        ("HTTP/1.1 204 No Content\r\n\r\n", "ok"),
        ("HTTP/1.1 100 Continue\r\n\r\n" + Self.http("201 Created"), "ok"),
        ("HTTP/1.0 200 OK\r\n\r\nstoredCLOSE", "ok"),
        ("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nTrailer: x\r\n\r\n", "ok"),
        (Self.http("404 Not Found"), "fail"), (Self.http("409 Conflict"), "fail"), (Self.http("307 Moved"), "fail"),
        (Self.http("303 See Other"), "info"), (Self.http("408 Timeout"), "info"), (Self.http("503 Busy"), "info"),
        ("CLOSE", "info"), ("", "info"), ("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nshortCLOSE", "info"),
        ("SSH-2.0\r\n\r\n", "info"), (Self.http("000 Upstream Error"), "info"),
        ("HTTP/1.0 200 OK\r\n\r\nstoRESET", "info"), ("HTTP/1.1 200 OK\nContent-Length: 0\n\n", "ok"),
        ("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2  \r\nok\r\n0\r\n\r\n", "ok"),
        (Self.http("200 OK"), "ok"),
      ])
  }

  @Test("The Redis client knows which errors are failures", arguments: ["redis"])
  func redisOutcomes(client: String) throws {
    let rejections = ["READONLY", "LOADING", "MASTERDOWN", "NOREPLICAS", "MISCONF", "MOVED", "CLUSTERDOWN"]
    try Self.check(
      client,
      rejections.map { ("-\($0) not now\r\n", "fail") } + [
        ("-ERR something else\r\n", "info"), ("CLOSE", "info"), ("", "info"), ("$9\r\nOKCLOSE", "info"),
        ("?\r\n", "info"), ("+OK\r\n", "ok"),
      ])
  }

  @Test("The Redis client asks the sentinel before each command, and fails if no primary is known")
  func sentinel() throws {
    // The scripted server acts as both the sentinel and the primary.
    let primary = "*2\r\n$2\r\nn1\r\n$4\r\n7000\r\n"
    let workspace = try Self.workspace("redis", [primary, "+OK\r\n", "*-1\r\n", primary, "CLOSE", "CLOSE"])
    let result = try workspace.run("duration=2s", "cluster.server.client.options.sentinel=main")
    let outcomes = try Self.outcomes(in: workspace)
    #expect(Array(outcomes.prefix(4)) == ["ok", "fail", "info", "fail"], "\(result.text)")
    #expect(try workspace.file("history.jsonl").contains("the sentinel does not know the primary 'main'"))
  }

  @Test(
    "A client follows a redirect to another server, and cannot judge one that it cannot follow",
    arguments: [
      ("http", "HTTP/1.1 307 Moved\r\nLocation: http://HOST:7000/\r\nContent-Length: 0\r\n\r\n", http("200 OK")),
      ("redis", "-MOVED 1 HOST:7000\r\n", "+OK\r\n"),
    ])
  func redirect(client: String, redirect: String, success: String) throws {
    let followed = try Self.workspace(client, [redirect.replacing("HOST", with: "10.0.0.1"), success])
    let result = try followed.run("duration=1s")
    #expect(try Self.outcomes(in: followed).first == "ok", "\(result.text)")

    let lost = redirect.replacing("HOST:7000", with: client == "http" ? "elsewhere.example" : "")
    let settle = "settle: {within: 2s, watch: 1s}\nfaults: [{at: 500ms, for: 10ms, pause: n1}]"
    let stuck = try Self.workspace(client, Array(repeating: success, count: 5) + [lost], settle).run("duration=1s")
    #expect(stuck.status == 2, "\(stuck.text)")
  }

  @Test("The Redis client authenticates to a sentinel that asks for it")
  func sentinelPassword() throws {
    let primary = "*2\r\n$2\r\nn1\r\n$4\r\n7000\r\n"
    let responses = ["-NOAUTH Authentication required.\r\n", "+OK\r\n", primary, "+OK\r\n", "+OK\r\n", "CLOSE"]
    let workspace = try Self.workspace("redis", responses)
    let options = "cluster.server.client.options={port: 7000, sentinel: main, password: x}"
    let result = try workspace.run("duration=1s", options)
    #expect(try Self.outcomes(in: workspace).first == "ok", "\(result.text)")
  }

  @Test("The etcd client does not report a timeout or a leader change as a failure")
  func etcdOutcomes() throws {
    func error(_ message: String) -> String {
      Self.http("503 Unavailable", #"{"error": "etcdserver: \#(message)", "code": 14}"#)
    }
    try Self.check(
      "etcd",
      [
        (error("no leader"), "fail"), (error("too many requests"), "fail"), (error("request timed out"), "info"),
        (error("leader changed"), "info"), (Self.http("502 Bad Gateway", "<html>"), "info"), ("CLOSE", "info"),
        ("", "info"), (Self.http("200 OK", #"{"header": {"revision": "2"}}"#), "ok"),
      ])
  }

  @Test(
    "A corrupt value is a violation, unless the client could never parse one", .slow,
    arguments: [
      ("http", http("200 OK", "12x")), ("http", http("200 OK", "12\0")), ("redis", "$3\r\n12x\r\n"),
      ("etcd", http("200 OK", "<html>")),
      ("etcd", http("200 OK", #"{"kvs": [{"value": "!", "mod_revision": "2"}]}"#)),
    ])
  func corruptValue(client: String, response: String) throws {
    let valid = [
      "http": Self.http("200 OK", "1"), "redis": "$1\r\n1\r\n",
      "etcd": Self.http("200 OK", #"{"kvs": [{"value": "MQ==", "mod_revision": "2"}]}"#),
    ]
    let result = try Self.workspace(client, [try #require(valid[client]), response], function: "get").run()
    #expect(result.status == 1 && result.text.contains("replies-are-valid violated"), "\(result.text)")
    #expect(try Self.workspace(client, [response], function: "get").run().status == 2)
  }

  @Test("A client without a process fails while the server is down or its name does not resolve, and then recovers")
  func unreachableServer() throws {
    let workspace = try Self.workspace(
      "http", ["HTTP/1.0 200 OK\r\n\r\nCLOSE"],
      "faults: [{at: 1s, for: 1s, crash: n1}, {at: 3s, for: 1s, dns: {nodes: clients, lookups: fail}}]")
    let result = try workspace.run("duration=5s")
    let history = try workspace.file("history.jsonl").split(separator: "\n")
    #expect(result.status == 0, "\(result.text)")
    for reason in ["connection refused", "name resolution"] {
      #expect(history.contains { $0.contains(#""type":"fail""#) && $0.contains(reason) }, "\(reason)")
    }
  }

  @Test("A command can run on the host of a client that has no process")
  func commandOnClient() throws {
    let workspace = try Self.workspace("http", [Self.http("200 OK")])
    let result = try workspace.faultline(
      "shell", "run.yaml", "--node", "c1", "--at", "1s", "--", "getent", "hosts", "n1")
    #expect(result.status == 0 && result.text.contains("10.0.0.1"), "\(result.text)")
  }

  @Test("A hunt's profile separates first starts from restarts, and has no client processes", .slow)
  func profile() throws {
    let workspace = try Self.workspace("http", [Self.http("200 OK")], "hunt: {without: [power]}")
    let result = try workspace.faultline("hunt", "run.yaml", "--runs", "3", "--out", "out", "--set", "duration=3s")
    let report =
      try JSONSerialization.jsonObject(with: Data(workspace.file("out/report.json").utf8)) as? [String: Any]
    let profile = try #require((report?["scenarios"] as? [[String: Any]])?.first?["profile"] as? [String: Any])
    let parts = try #require(profile["parts"] as? [[String: Any]])
    func starts(_ phase: String) -> Int? { parts.first { $0["phase"] as? String == phase }?["starts"] as? Int }
    #expect(starts("clients") == nil && starts("running") == 0)
    #expect(starts("first_start") ?? 0 >= 3 && starts("restart") ?? 0 >= 3, "\(parts)")
    #expect(result.text.contains("of the CPU time"), "\(result.text)")
    #expect(try workspace.file("out/report.html").contains("<h2>CPU time</h2>"))
  }
}
