import Foundation
import Testing

@Suite("Services that fail for a long time", .enabled(if: ServerRun.isSupported))
struct LongFailureTests {
  private static let server = """
    import http.server, os, sys, time
    if sys.argv[1] == "hangs" and os.path.exists("started"): time.sleep(9999)
    open("started", "w")
    start = time.time()
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            is_dead = sys.argv[1].isdigit() and self.path == "/b" and time.time() > start + 2
            self.send_response(int(sys.argv[1]) if is_dead else 200)
            self.send_header("Content-Length", "0")
            self.end_headers()
        def log_message(*_): pass
    http.server.HTTPServer(("", 80), Handler).serve_forever(poll_interval=60)
    """

  private func run(_ defect: String, _ settings: String...) throws -> (status: Int32, summary: [String: Any]) {
    let workspace = try Workspace(
      "nodes: [api], server: {command: python3 -S /scenario/api.py \(defect), ready: {port: 80}}",
      "workload: {type: http, requests: [GET http://api/a, GET http://api/b], clients: 1, think: 200ms}",
      "settle: {within: 20s}", files: ["api.py": Self.server])
    let options = ["--format", "json", "--artifacts", "none"] + settings.flatMap { ["--set", $0] }
    let result = try Tool.run(["run", "run.yaml"] + options, in: workspace.directory)
    return (
      result.status, try #require(JSONSerialization.jsonObject(with: Data(result.output.utf8)) as? [String: Any])
    )
  }

  @Test(
    "An endpoint that dies is not excused by another one, even if it also dies without faults",
    arguments: ["500", "302"])
  func deadEndpoint(status: String) throws { #expect(try run(status).status == 1) }

  @Test("A run that retires its only server is inconclusive")
  func noServer() throws { #expect(try run("none", "faults=[{at: 1s, retire: api}]").status == 2) }

  @Test("Clients back off in an outage of an hour, and are back at their pace when it ends")
  func backOff() throws {
    let (status, summary) = try run(
      "none", "duration=3610s", "workload.back_off_after=10s", "faults=[{at: 2s, for: 3600s, crash: api}]",
      "expect=[recovers: {within: 2s}]")
    let operations = try #require((summary["operations"] as? [String: Int])?["invoked"])
    #expect(status == 0 && operations < 1_000)
  }

  @Test("A run whose server hangs ends soon after `settle.within`")
  func deadline() throws {
    let (status, summary) = try run("hangs", "faults=[{at: 1s, for: 100ms, crash: api}]")
    #expect(try status == 1 && #require(summary["virtual_ns"] as? Int) < 35_000_000_000)
  }
}
