import Foundation
import Testing

@Suite("Hunt feedback", .enabled(if: ServerRun.isSupported))
struct HuntFeedbackTests {
  private static let exitsOnly = "--set=settle.skip=service-recovers"

  private func hunt(_ defect: String, _ arguments: String..., in directory: String) throws -> Tool.ProcessResult {
    let scenario = [
      "\(Tool.root)/Benchmarks/scoreboards/hunts/windows.yaml", "--set",
      "cluster.server.environment.DEFECT=\(defect)",
    ]
    return try Tool.run(["hunt"] + scenario + arguments, in: directory)
  }

  @Test(
    "A hunt targets new behavior and finds a bug with a narrow time window", .slow,
    arguments: [("file", 1, "1"), ("recovery", 2, "2"), ("line", 1, "1"), ("function", 1, "1")])
  func finds(defect: String, faults: Int, seed: String) throws {
    try Tool.within { directory in
      let result = try hunt(defect, "--seed", seed, "--runs", "400", "--fail-fast", "--out", "h", in: directory)
      #expect(
        result.status == 1 && (faults...faults + 1).contains(result.output.count { $0 == "↯" }), "\(result.text)")
      // This run has no probes.
      #expect(try Tool.run("run", "h/finding-1.yaml", in: directory).status == 1)
    }
  }

  @Test(
    "A hunt passes the fixed version and lists the functions it did not reach", .slow,
    arguments: ["recovery", "function"])
  func fixedVersion(defect: String) throws {
    try Tool.within { directory in
      let result = try hunt(
        defect, "--runs", "40", "--set", "cluster.server.environment.TWIN=twin", "--out", "h", in: directory)
      #expect(result.status == 0, "\(result.text)")
      let unreached = try String(contentsOfFile: "\(directory)/h/unreached-windows.txt", encoding: .utf8).split(
        separator: "\n")
      #expect(unreached.contains("windows use_lease") && !unreached.contains("windows recover"))
    }
  }

  @Test("A hunt makes fewer runs at a sweep point whose server makes many system calls", .slow)
  func costOfSystemCalls() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: \(ServerRun.python) -S /scenario/server.py}",
      #"sweep: {vary: {cluster.server.environment.CALLS: ["0", "5000"]}}"#,
      files: [
        "server.py": "import os, time\nfor _ in range(int(os.getenv('CALLS'))): os.stat('/')\ntime.sleep(999)"
      ])
    let result = try workspace.faultline(
      "hunt", "run.yaml", "--set", "duration=2s", Self.exitsOnly, "--runs", "40", "--no-report", "--out", "h")
    let expensive = try Tool.query("SELECT id FROM runs WHERE point = 1", in: "\(workspace.directory)/h")
    #expect(result.status == 0 && (1...12).contains(expensive.count), "\(result.text)")
  }

  @Test("Guided runs are the same on any number of cores and after resuming", .slow)
  func deterministic() throws {
    try Tool.within { directory in
      _ = try hunt("recovery", "--runs", "24", "--jobs", "1", "--no-report", "--out", "whole", in: directory)
      for _ in 1...2 {
        _ = try hunt("recovery", "--runs", "12", "--jobs", "4", "--no-report", "--out", "later", in: directory)
      }
      let whole = try Tool.records(in: "\(directory)/whole")
      #expect(whole.count == 24 && whole.contains { $0.contains(#""targetBehavior""#) })
      #expect(try Tool.records(in: "\(directory)/later") == whole)
    }
  }

  @Test("A hunt loads the corpus of a shard that ran earlier", .slow)
  func merged() throws {
    try Tool.within { directory in
      _ = try hunt("line", "--runs", "12", "--shard", "2/2", "--no-report", "--out", "h", in: directory)
      _ = try hunt("line", "--runs", "12", "--no-report", "--out", "h", in: directory)
      let behaviors = try Tool.records(in: "\(directory)/h").flatMap {
        row in
        row.firstMatch(of: /"behaviors":\[([\d,]*)\]/)?.1.split(separator: ",") ?? []
      }
      #expect(!behaviors.isEmpty && Set(behaviors).count == behaviors.count)
    }
  }

  @Test("A run is kept only if it improves an SDK guidance value", .slow)
  func guidance() throws {
    let script = """
      echo >>starts
      printf '{"antithesis_guidance": {"id": "g", "maximize": false, "guidance_data": {"left": 0, "right": %d}}}\\n' $(wc -l <starts)
      exec sleep 99
      """
    let workspace = try Workspace("nodes: 1, server: {command: sh /scenario/node.sh}", files: ["node.sh": script])
    _ = try workspace.faultline("hunt", "run.yaml", "--runs", "40", "--no-report")
    let scores = try Tool.records(in: "\(workspace.directory)/results/hunts/run").joined().matches(
      of: /"score":(\d+)/
    ).compactMap { Int($0.1) }
    #expect(scores.count >= 2 && scores == Set(scores).sorted(), "\(scores)")
  }

  @Test("Probes are disabled for a program that detects them")
  func selfCheck() throws {
    let source =
      "int pause(void); void f(void) {} int main(void) { return *(unsigned char *)f == 0xCC || pause(); }"
    let workspace = try Workspace(
      "nodes: 1, server: {setup: cc /scenario/a.c, command: ./a.out}", files: ["a.c": source])
    let result = try workspace.faultline("hunt", "run.yaml", Self.exitsOnly, "--runs", "3")
    #expect(result.status == 0 && result.errors.contains("falls back to --independent"), "\(result.text)")
  }

  @Test("Coverage includes the functions of a shared library", .slow)
  func sharedLibrary() throws {
    let setup = "cc -shared -fPIC -o libstore.so /scenario/store.c && cc /scenario/main.c ./libstore.so"
    let workspace = try Workspace(
      "nodes: 1, server: {setup: '\(setup)', command: ./a.out}",
      files: [
        "store.c": "void recover(void) {} void compact(void) {}",
        "main.c": "int pause(void); void recover(void); int main(void) { recover(); return pause(); }",
      ])
    let result = try workspace.faultline("hunt", "run.yaml", "--runs", "3", "--out", "h")
    #expect(result.text.contains("1 of 2 in libstore.so"), "\(result.text)")
  }

  @Test("Functions are found in the table of Go 1.26, whose header does not say where the code starts", .slow)
  func goFunctionTable() throws {
    // As after external linking, the C runtime precedes the first Go function in `.text`. The trigger is armed after
    // startup, so that a breakpoint in the C runtime cannot fire it.
    let source = #"""
      #include <unistd.h>
      void step(void);
      asm(".text; step: nop; nop; ret; end:"
          ".section .gopclntab, \"a\"; .balign 8; header: .quad 0x08010000FFFFFFF1, 1, 0, 0, names - header, 0, 0, 0, table - header;"
          "names: .asciz \"main.step\"; .balign 8; table: .long 0, entry - table, end - step, 0; entry: .long 0, 0;"
          ".section .go.module, \"aw\"; .zero 176; .quad step; .text");
      int main(void) { sleep(1); step(); write(1, "stepped\n", 8); return pause(); }
      """#
    let workspace = try Workspace(
      "nodes: 1, server: {setup: cc -s -no-pie /scenario/a.c, command: ./a.out}",
      "faults: [{at: 500ms, when: {function: main.step}, for: 100ms, crash: n1}]", files: ["a.c": source])
    let result = try workspace.faultline("run", "run.yaml", "--out", "out")
    #expect(result.status == 0, "\(result.text)")
  }

  @Test("A hunt stops immediately if the server does not start", .slow)
  func noStart() throws {
    try Tool.within { directory in
      let result = try hunt("file", "--set", "cluster.server.command=/bin/false", "--runs", "50", in: directory)
      #expect(result.status == 1 && result.text.contains(", 0 runs."), "\(result.text)")
      #expect(result.text.contains("(without any fault)"))
    }
  }

  @Test("A hunt submits no job to Slurm if the server does not start")
  func noStartWithSlurm() throws {
    let workspace = try Workspace("nodes: 1, server: {command: /bin/false}")
    let result = try workspace.faultline("hunt", "run.yaml", "--out", "out", "--engine", "slurm", "--shards", "2")
    #expect(result.status == 1 && result.errors.contains("the search is skipped"), "\(result.text)")
    #expect(!result.errors.contains("shard 1"))
  }

  @Test("A hunt whose faults have no effect does not pass")
  func noEffect() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: sleep 99}",
      "hunt: {without: [partition, latency, link, pause, slow, crash, power, clock, hold_thread]}")
    let result = try workspace.faultline("hunt", "run.yaml", Self.exitsOnly, "--runs", "5")
    #expect(result.status == 2 && result.output.contains("No fault had an effect"), "\(result.text)")
  }

  @Test("An action keeps its duration when a run is mutated", .slow)
  func lengthOfAction() throws {
    let program = """
      import time
      while True:
          start = time.monotonic()
          time.sleep(0.05)
          length = time.monotonic() - start
          if length > 0.1: print("paused", flush=True)
          assert length % 1 < 0.06
      """
    let workspace = try Workspace(
      "nodes: 1, server: {command: python3 -S /scenario/node.py}",
      "hunt: {without: [partition, latency, link, pause, slow, crash, power, disk, clock, hold_thread], actions: [{pause: n1, for: 1s}]}",
      files: ["node.py": program])
    let result = try workspace.faultline("hunt", "run.yaml", Self.exitsOnly, "--runs", "40", "--shrink", "1ms")
    #expect(result.status == 0, "\(result.text)")
  }

  @Test("A function trigger works in a server that started before the cluster was ready")
  func functionWithReady() throws {
    let run = try ServerRun(
      "print('up'); sleep(1); os.sync()", "cluster.server.ready={line: up}",
      "faults=[{when: {function: sync}, for: 1s, crash: n1}]")
    #expect(run.result.status == 0 && run.lines.count { $0 == "up" } == 2, "\(run.text)")
  }

  @Test("The options of a built-in client round-trip")
  func writtenOptions() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: sleep 99, client: {builtin: etcd, options: {port: 7000, lease: 3, reads: local}}}",
      "workload: {type: register, think: 1s}")
    let written = try workspace.faultline("validate", "run.yaml", "--show").output
    try written.write(toFile: "\(workspace.directory)/again.yaml", atomically: true, encoding: .utf8)
    let result = try workspace.faultline("validate", "again.yaml")
    #expect(result.status == 0, "\(result.text)")
  }

  @Test("A built-in client continues after a timeout without restarting")
  func timeout() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: python3 -m http.server 8000, client: {builtin: http, options: {port: 8000}}}",
      "workload: {type: register, clients: 1, keys: 1, mix: {get: 100%}, think: 300ms, start: 1s}",
      "faults: [{at: 2s, for: 3s, pause: n1}]")
    _ = try workspace.run()
    #expect(try workspace.log("(timed out)").count == 2 && workspace.log("killed").isEmpty)
    #expect(try workspace.log(#""type":"#).last?.contains(#""ok""#) == true)
  }

  @Test("A fault is skipped if its trigger fires too late", arguments: [("2s", 2), ("500ms", 1)])
  func lateTrigger(limit: String, starts: Int) throws {
    let run = try ServerRun(
      "print('up'); sleep(1); print('here')", "faults=[{when: {line: here, within: \(limit)}, for: 1s, crash: n1}]")
    #expect(run.lines.count { $0 == "up" } == starts, "\(run.text)")
  }

  @Test("A mapped file is unsynced only when it has changed", arguments: [("pass", 1), ("m[0] = 1", 2)])
  func mapping(change: String, starts: Int) throws {
    let program =
      "import mmap; f = os.open('f', os.O_RDWR | os.O_CREAT); os.ftruncate(f, 1); m = mmap.mmap(f, 1); os.sync()"
    let run = try ServerRun(
      "\(program); \(change); print('up')", "faults=[{when: {line: up, unsynced: true}, for: 1s, crash: n1}]")
    #expect(run.lines.count { $0 == "up" } == starts, "\(run.text)")
    #expect(run.text.contains("remove `unsynced: true`") == (starts == 1), "\(run.text)")
  }
}
