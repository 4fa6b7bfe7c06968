import Foundation
import Testing

@Suite("The number of CPUs", .enabled(if: ServerRun.isSupported))
struct CPUCountTests {
  @Test("Every way of asking gives the node's count")
  func sources() throws {
    let script = """
      echo counts $(nproc) $(getconf _NPROCESSORS_ONLN) $(grep -c ^processor /proc/cpuinfo) \\
        $(grep -c '^cpu[0-9]' /proc/stat) $(ls -d /sys/devices/system/cpu/cpu* | wc -l) \\
        $(cat /sys/devices/system/cpu/online) $(grep Cpus_allowed /proc/self/status | cut -f2)
      exec sleep 100
      """
    let workspace = try Workspace(
      """
      server: {command: sh /scenario/count.sh, cpus: 4},
      roles: {a: {}, b: {server: {cpus: 1}}, d: {server: {cpus: 64}}}
      """, files: ["count.sh": script])
    _ = try workspace.run()
    #expect(
      try workspace.log("counts").sorted() == [
        "0.0 a counts 4 4 4 4 4 0-3 f 0-3", "0.0 b counts 1 1 1 1 1 0 1 0",
        "0.0 d counts 64 64 64 64 64 0-63 ffffffff,ffffffff 0-63",
      ])
  }

  @Test("A child inherits its parent's affinity, which must include a CPU of the node")
  func affinity() throws {
    let run = try ServerRun(
      """
      print(attempt(os.sched_setaffinity, 0, {4}))
      os.sched_setaffinity(0, {0, 2, 3, 9})
      os.system("grep Cpus_allowed_list /proc/self/status | cut -f2; nproc")
      """, "cluster.server.cpus=4")
    #expect(run.lines == ["(the machine has 4 CPUs)", "EINVAL", "0,2-3", "3"])
  }

  @Test("With random threads the seed chooses the count, and a reused setup sees it too")
  func chosen() throws {
    let workspace = try Workspace(
      """
      nodes: 1, server: {threads: random, reuse_setup: true, setup: 'nproc >count',
      command: 'echo counts $(cat count) $(nproc); exec sleep 100'}
      """)
    _ = try workspace.faultline(
      "run", "run.yaml", "--seeds", "1..8", "--jobs", "1", "--artifacts", "all", "--no-gzip", "--no-report")
    let logs = try Tool.files(in: workspace.directory).filter { $0.key.hasSuffix("output.log") }.values
    let counts = logs.compactMap { String(decoding: $0, as: UTF8.self).firstMatch(of: /counts (\d+) (\d+)/) }
    #expect(counts.count == 8 && counts.allSatisfy { $0.1 == $0.2 })
    #expect(Set(counts.map { String($0.1) }).isSuperset(of: ["1", "2", "4"]))
  }
}
