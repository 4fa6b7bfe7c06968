import Foundation
import Testing

@Suite("Fault selection in a hunt")
struct HuntFaultsTests {
  /// A single-key store that syncs each write only in `sync` mode.
  private static let store = """
    import http.server, os, sys
    class Store(http.server.BaseHTTPRequestHandler):
        def answer(self, code, text=b""):
            self.wfile.write(b"HTTP/1.0 %d -\\r\\n\\r\\n%s" % (code, text))
        def do_GET(self):
            text = os.pread(file, 8, 0)
            self.answer(200 if text else 404, text)
        def do_PUT(self):
            os.pwrite(file, self.rfile.read(int(self.headers["Content-Length"])).ljust(8), 0)
            if sys.argv[1] == "sync": os.fsync(file)
            self.answer(200)
    file = os.open("value", os.O_RDWR | os.O_CREAT)
    os.fsync(file)
    http.server.HTTPServer(("", 80), Store).serve_forever()
    """

  @Test(
    "Clients stop at a power loss, so that later writes cannot mask lost data", .slow,
    .enabled(if: ServerRun.isSupported), arguments: [("lazy", Int32(1)), ("sync", 0)])
  func quiet(mode: String, status: Int32) throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: python3 -S /scenario/store.py \(mode), client: {builtin: http}}",
      "workload: {type: register, keys: 1, mix: {put: 100%}, think: 400ms, start: 500ms}",
      "hunt: {without: [partition, latency, link, pause, slow, crash, disk, clock, hold_thread]}",
      files: ["store.py": Self.store])
    let result = try workspace.faultline(
      "hunt", "run.yaml", "--set", "expect=[linearizable]", "--runs", "16", "--fail-fast", "--shrink", "1ms")
    #expect(result.status == status, "\(result.text)")
  }

  @Test("A hunt infers a timeout from the program's output", .enabled(if: ServerRun.isSupported))
  func timeout() throws {
    let program = """
      import socket, time
      link = socket.socket(type=socket.SOCK_DGRAM)
      link.bind(("", 9))
      other = {"n1": "n2", "n2": "n1"}[socket.gethostname()]
      link.settimeout(0.05)
      heard = time.time()
      while True:
          link.sendto(b"", (other, 9))
          time.sleep(0.05)
          try:
              link.recv(1)
              heard = time.time()
          except OSError:
              if time.time() - heard > 0.7: print("peer silent", flush=True)
      """
    let workspace = try Workspace(
      "nodes: 2, server: {command: python3 -S /scenario/node.py}",
      "hunt: {without: [latency, link, pause, slow, crash, power, disk, clock, hold_thread]}",
      files: ["node.py": program])
    _ = try workspace.faultline("hunt", "run.yaml", "--runs", "1", "--no-report")
    let record = try Tool.records(in: "\(workspace.directory)/results/hunts/run").joined()
    let timeout = try #require(record.firstMatch(of: /"timeout":(\d+)/).flatMap { Int($0.1) })
    #expect((600_000_000...900_000_000).contains(timeout))
  }

  @Test(
    "A majority without faults must stay available throughout", .slow, arguments: [(false, Int32(1)), (true, 0)])
  func availability(checksQuorum: Bool, status: Int32) throws {
    let settings = [
      "cluster={nodes: 3, raft: {check_quorum: \(checksQuorum)}}", "workload={clients: 3, rate: 20/s}",
      "hunt={nodes: minority, without: [latency, link, slow, disk, clock, crash, power]}",
      "expect=[safety, {measure: unavailability, at_most: 1500ms}]",
    ]
    let options = ["--runs", "200", "--fail-fast", "--shrink", "1ms"] + settings.flatMap { ["--set", $0] }
    let result = try Tool.within { try Tool.run(["hunt", Tool.leaderCrash] + options, in: $0) }
    #expect(result.status == status, "\(result.text)")
    #expect(checksQuorum || result.output.contains("unavailability violated"), "\(result.text)")
  }
}
