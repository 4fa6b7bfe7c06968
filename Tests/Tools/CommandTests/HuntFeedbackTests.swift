import Foundation
import Testing

@Suite("The feedback of a hunt", .enabled(if: ServerRun.isPossible))
struct HuntFeedbackTests {
  private func hunt(_ defect: String, _ arguments: String..., in directory: String) throws -> Tool.Answer {
    let scenario = [
      "\(Tool.root)/scenarios/servers/hunts/windows.yaml", "--set", "cluster.server.environment.DEFECT=\(defect)",
    ]
    return try Tool.run(["hunt"] + scenario + arguments, in: directory)
  }

  private func rows(_ file: String) throws -> [String] {
    try String(contentsOfFile: file, encoding: .utf8).split(separator: "\n").map(String.init)
      .filter { !$0.hasPrefix(#"{"inputs""#) }
  }

  @Test(
    "It aims at what is new, and so finds a defect in a narrow window",
    arguments: [("file", 1), ("recovery", 2), ("line", 1), ("function", 1)])
  func finds(defect: String, faults: Int) throws {
    try Tool.within { directory in
      let answer = try hunt(defect, "--runs", "400", "--fail-fast", "--out", "h", in: directory)
      #expect(
        answer.status == 1 && (faults...faults + 1).contains(answer.output.count { $0 == "↯" }), "\(answer.text)")
      // This run has no probes.
      #expect(try Tool.run("run", "h/finding-1.yaml", in: directory).status == 1)
    }
  }

  @Test("It accuses no twin, and names the functions that it has not reached", arguments: ["recovery", "function"])
  func twin(defect: String) throws {
    try Tool.within { directory in
      let answer = try hunt(
        defect, "--runs", "40", "--set", "cluster.server.environment.TWIN=twin", "--out", "h", in: directory)
      #expect(answer.status == 0, "\(answer.text)")
      let unreached = try rows("\(directory)/h/unreached.txt")
      #expect(unreached.contains("windows use_lease") && !unreached.contains("windows recover"))
    }
  }

  @Test("Guided runs are the same on any number of cores, and if the hunt goes on later")
  func repeatable() throws {
    try Tool.within { directory in
      _ = try hunt("recovery", "--runs", "24", "--jobs", "1", "--no-report", "--out", "whole", in: directory)
      for _ in 1...2 {
        _ = try hunt("recovery", "--runs", "12", "--jobs", "4", "--no-report", "--out", "later", in: directory)
      }
      let whole = try rows("\(directory)/whole/trials-1-of-1.jsonl")
      #expect(whole.count == 24 && whole.contains { $0.contains(#""aim""#) })
      #expect(try rows("\(directory)/later/trials-1-of-1.jsonl") == whole)
    }
  }

  @Test("A hunt knows the corpus of a part that has run before it")
  func merged() throws {
    try Tool.within { directory in
      _ = try hunt("line", "--runs", "12", "--shard", "2/2", "--no-report", "--out", "h", in: directory)
      _ = try hunt("line", "--runs", "12", "--no-report", "--out", "h", in: directory)
      let behaviors = try ["2-of-2", "1-of-1"].flatMap { try rows("\(directory)/h/trials-\($0).jsonl") }.flatMap {
        row in
        row.firstMatch(of: /"behaviors":\[([\d,]*)\]/)?.1.split(separator: ",") ?? []
      }
      #expect(!behaviors.isEmpty && Set(behaviors).count == behaviors.count)
    }
  }

  @Test("A better value in the guidance of an SDK is kept, and a worse one is not")
  func guidance() throws {
    let script = """
      echo >>starts
      printf '{"antithesis_guidance": {"id": "g", "maximize": false, "guidance_data": {"left": 0, "right": %d}}}\\n' $(wc -l <starts)
      exec sleep 99
      """
    let place = try Workspace("nodes: 1, server: {command: sh /scenario/node.sh}", files: ["node.sh": script])
    _ = try place.faultline("hunt", "run.yaml", "--runs", "40", "--no-report")
    let scores = try place.file(".jsonl").matches(of: /"score":(\d+)/).compactMap { Int($0.1) }
    #expect(scores.count >= 2 && scores == Set(scores).sorted(), "\(scores)")
  }

  @Test("A program that notices the probes is hunted without them")
  func selfCheck() throws {
    let source =
      "int pause(void); void f(void) {} int main(void) { return *(unsigned char *)f == 0xCC || pause(); }"
    let place = try Workspace(
      "nodes: 1, server: {setup: cc /scenario/a.c, command: ./a.out}", files: ["a.c": source])
    let answer = try place.faultline("hunt", "run.yaml", "--runs", "3")
    #expect(answer.status == 0 && answer.errors.contains("as with --independent"), "\(answer.text)")
  }

  @Test("A hunt ends at once if the server does not start")
  func noStart() throws {
    try Tool.within { directory in
      let answer = try hunt("file", "--set", "cluster.server.command=/bin/false", "--runs", "50", in: directory)
      #expect(answer.status == 1 && answer.text.contains(", 0 runs."), "\(answer.text)")
      #expect(answer.text.contains("(without any fault)") && !answer.text.contains("A longer hunt"))
    }
  }

  @Test("A hunt submits no job to Slurm if the server does not start")
  func noStartWithSlurm() throws {
    let place = try Workspace("nodes: 1, server: {command: /bin/false}")
    let answer = try place.faultline("hunt", "run.yaml", "--out", "out", "--engine", "slurm", "--parts", "2")
    #expect(answer.status == 1 && answer.errors.contains("the search is skipped"), "\(answer.text)")
    #expect(!answer.errors.contains("shard 1"))
  }

  @Test("A hunt whose faults have no effect does not pass")
  func noEffect() throws {
    let place = try Workspace(
      "nodes: 1, server: {command: sleep 99}",
      "hunt: {without: [partition, latency, link, pause, slow, crash, power, clock, hold_thread]}")
    let answer = try place.faultline("hunt", "run.yaml", "--runs", "5")
    #expect(answer.status == 2 && answer.output.contains("No fault had an effect"), "\(answer.text)")
  }

  @Test("An action keeps its length when a run is varied")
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
    let place = try Workspace(
      "nodes: 1, server: {command: python3 -S /scenario/node.py}",
      "hunt: {without: [partition, latency, link, pause, slow, crash, power, disk, clock, hold_thread], actions: [{pause: n1, for: 1s}]}",
      files: ["node.py": program])
    let answer = try place.faultline("hunt", "run.yaml", "--runs", "40", "--shrink", "1ms")
    #expect(answer.status == 0, "\(answer.text)")
  }

  @Test("A function is a place also in a server that has started before the cluster was ready")
  func functionWithReady() throws {
    let run = try ServerRun(
      "print('up'); sleep(1); os.sync()", "cluster.server.ready={line: up}",
      "faults=[{when: {function: sync}, for: 1s, crash: n1}]")
    #expect(run.answer.status == 0 && run.lines.count { $0 == "up" } == 2, "\(run.text)")
  }

  @Test("The options of a ready client can be read as Faultline writes them")
  func writtenOptions() throws {
    let place = try Workspace(
      "nodes: 1, server: {command: sleep 99, client: {ready: etcd, options: {port: 7000, lease: 3, reads: local}}}",
      "workload: {type: register, think: 1s}")
    let written = try place.faultline("validate", "run.yaml", "--show").output
    try written.write(toFile: "\(place.directory)/again.yaml", atomically: true, encoding: .utf8)
    let answer = try place.faultline("validate", "again.yaml")
    #expect(answer.status == 0, "\(answer.text)")
  }

  @Test("A ready client goes on after a timeout without starting again")
  func timeout() throws {
    let place = try Workspace(
      "nodes: 1, server: {command: python3 -m http.server 8000, client: {ready: http, options: {port: 8000}}}",
      "workload: {type: register, clients: 1, keys: 1, mix: {get: 100%}, think: 300ms, start: 1s}",
      "faults: [{at: 2s, for: 3s, pause: n1}]")
    _ = try place.run()
    #expect(try place.log(#""error": "timeout""#).count == 2 && place.log("killed at the timeout").isEmpty)
    #expect(try place.log(#""type": "#).last?.contains(#""ok""#) == true)
  }

  @Test("A fault whose place comes too late is left out", arguments: [("2s", 2), ("500ms", 1)])
  func latePlace(limit: String, starts: Int) throws {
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
  }
}
