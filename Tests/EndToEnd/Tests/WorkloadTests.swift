import Foundation
import Testing

/// One workload runs with several kinds of programs, and `check` gives the same verdict on its history.
@Suite("Workloads and their clients")
struct WorkloadTests {
  private static func history(in directory: String) throws -> String {
    "\(directory)/" + (try #require(try Tool.files(in: directory).keys.first { $0.contains("history.jsonl") }))
  }

  /// Runs one server whose disk ignores syncs, with a power loss after the last operation.
  private static func runWithLoss(_ options: String..., in directory: String) throws -> Tool.ProcessResult {
    let scenario = """
      {faultline: 1, name: lost, duration: 8s, cluster: {nodes: 1, program: raft-kv}, disks: {budget: unlimited},
      on_violation: continue, workload: {rate: 50/s, stop: 3s}, expect: [linearizable],
      faults: [{at: 2s, for: 2500ms, disk: {nodes: all, lost: 100%}}, {at: 4s, for: 1s, power: n1}]}
      """
    try scenario.write(toFile: "\(directory)/s.yaml", atomically: true, encoding: .utf8)
    return try Tool.run(["run", "s.yaml"] + options.flatMap { ["--set", $0] }, in: directory)
  }

  @Test(
    "The raft-kv counter is correct under faults, unless a disk loses synced data",
    arguments: [false, true])
  func counter(loses: Bool) throws {
    try Tool.within { (directory: String) throws -> Void in
      let run =
        loses
        ? try Self.runWithLoss("workload.type=counter", "workload.final_reads=7s", in: directory)
        : try Tool.run("run", "\(Tool.root)/scenarios/workloads/counter.yaml", in: directory)
      #expect(run.text.contains(loses ? "✗ linearizable" : "✓ linearizable"), "\(run.text)")
      let check = try Tool.run("check", "--workload", "counter", try Self.history(in: directory))
      #expect(check.status == (loses ? 1 : 0), "\(check.text)")
      #expect(check.text.contains("no-addition-is-lost") == loses)
    }
  }

  @Test(
    "A server reuses IDs after a power loss unless it syncs its counter", .slow,
    .enabled(if: ServerRun.isSupported), arguments: [true, false])
  func identifiers(syncs: Bool) throws {
    let program = """
      file = os.open('count', os.O_RDWR | os.O_CREAT)
      os.sync()
      count = int(os.pread(file, 9, 0) or 0)
      listener = create_server(('', 80))
      while True:
          with listener.accept()[0] as peer:
              count += 1
              os.pwrite(file, b'%d' % count, 0)
              \(syncs ? "os.fsync(file)" : "pass")
              peer.send(b'%d' % count)
      """
    let run = try ServerRun(
      program, "cluster.server.client={generate: {command: [/bin/bash, -c, 'cat </dev/tcp/${server}/80']}}",
      "workload={type: unique-ids, rate: 2/s, start: 1s, stop: 18s}",
      "faults=[{at: 8s, for: 1s, power: n1, keeps: nothing}]")
    #expect(run.result.status == (syncs ? 0 : 1), "\(run.text)")
    #expect(run.text.contains("identifiers-are-unique") != syncs)
  }

  @Test("Only final reads detect writes lost in a power loss after the last operation", .slow)
  func finalReads() throws {
    try Tool.within { (directory: String) throws -> Void in
      #expect(try Self.runWithLoss(in: directory).text.contains("? linearizable"))
      #expect(try Self.runWithLoss("workload.final_reads=7s", in: directory).text.contains("✗ linearizable"))
      let late = try Tool.run("run", Tool.leaderCrash, "--set", "workload.final_reads=19950ms", in: directory)
      #expect(late.status == 2 && late.text.contains("final reads; increase the duration"), "\(late.text)")
    }
  }

  @Test("A raft-kv set has final reads by default, which detect lost data")
  func set() throws {
    try Tool.within { (directory: String) throws -> Void in
      let run = try Self.runWithLoss("workload.type=set-full", "expect=[safety]", in: directory)
      let check = try Tool.run("check", "--model", "set-full", Self.history(in: directory))
      #expect(run.status == 1 && check.status == 1 && check.text.contains("no-element-is-lost"), "\(check.text)")
    }
  }

  @Test(
    "`check` accepts bank options for a bank workload and rejects them for a counter",
    arguments: [["--total", "10"], ["--allow-negative-balances"]])
  func bankOptions(option: [String]) throws {
    try Tool.within { (directory: String) throws -> Void in
      let path = directory + "/history.edn"
      let history = """
        {:process 0, :type :invoke, :f :read, :value nil}
        {:process 0, :type :ok, :f :read, :value {0 4, 1 6}}
        """
      try history.write(toFile: path, atomically: true, encoding: .utf8)
      let bank = try Tool.run(["check", "--model", "bank", path] + option)
      #expect(bank.status == 0, "\(bank.text)")
      let counter = try Tool.run(["check", "--model", "counter", path] + option)
      #expect(counter.status == 64 && counter.text.contains("\(option[0]) applies to the bank"), "\(counter.text)")
    }
  }

  @Test("`check` rejects an unknown workload, and a guarantee that does not apply to the workload")
  func rejections() throws {
    let unknown = try Tool.run("check", "--workload", "stack", "-")
    #expect(unknown.status == 64 && unknown.text.contains("unique-ids"))
    #expect(
      try Tool.run(
        "check", "--workload", "counter", "--guarantee", "serializable",
        "\(Tool.root)/scenarios/histories/write-skew.edn"
      ).status == 64)
  }
}
