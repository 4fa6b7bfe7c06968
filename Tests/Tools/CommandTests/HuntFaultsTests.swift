import Foundation
import Testing

@Suite("The faults that a hunt chooses")
struct HuntFaultsTests {
  /// A store with one key. It syncs each write only if it is told to.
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
    "Clients stop at a loss of power, so that no later write hides what was lost",
    .enabled(if: ServerRun.isPossible), arguments: [("lazy", Int32(1)), ("sync", 0)])
  func quiet(mode: String, status: Int32) throws {
    let place = try Workspace(
      "nodes: 1, server: {command: python3 -S /scenario/store.py \(mode), client: {ready: http}}",
      "workload: {type: register, keys: 1, mix: {put: 100%}, think: 400ms, start: 500ms}",
      "hunt: {without: [partition, latency, link, pause, slow, crash, disk, clock, hold_thread]}",
      files: ["store.py": Self.store])
    let answer = try place.faultline(
      "hunt", "run.yaml", "--set", "expect=[linearizable]", "--runs", "16", "--fail-fast", "--shrink", "1ms")
    #expect(answer.status == status, "\(answer.text)")
  }

  @Test("It learns a timeout from the output of a program", .enabled(if: ServerRun.isPossible))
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
    let place = try Workspace(
      "nodes: 2, server: {command: python3 -S /scenario/node.py}",
      "hunt: {without: [latency, link, pause, slow, crash, power, disk, clock, hold_thread]}",
      files: ["node.py": program])
    _ = try place.faultline("hunt", "run.yaml", "--runs", "1", "--no-report")
    let timeout = try #require(place.file(".jsonl").firstMatch(of: /"timeout":(\d+)/).flatMap { Int($0.1) })
    #expect((600_000_000...900_000_000).contains(timeout))
  }

  @Test("A majority that is spared has to serve all the time", arguments: [(false, Int32(1)), (true, 0)])
  func availability(checksQuorum: Bool, status: Int32) throws {
    let settings = [
      "cluster={nodes: 3, raft: {check_quorum: \(checksQuorum)}}", "workload={clients: 3, rate: 20/s}",
      "hunt={nodes: minority, without: [latency, link, slow, disk, clock, crash, power]}",
      "expect=[safety, {measure: unavailability, at_most: 1500ms}]",
    ]
    let options = ["--runs", "200", "--fail-fast", "--shrink", "1ms"] + settings.flatMap { ["--set", $0] }
    let answer = try Tool.within { try Tool.run(["hunt", Tool.leaderCrash] + options, in: $0) }
    #expect(answer.status == status, "\(answer.text)")
    #expect(checksQuorum || answer.output.contains("unavailability violated"), "\(answer.text)")
  }
}
