import Foundation
import Testing

@Suite(
  "Go runtime", .enabled(if: ServerRun.isSupported && FileManager.default.fileExists(atPath: "/usr/bin/go")))
struct GoRuntimeTests {
  private static let source = """
    package main

    import ("os"; "time")

    func main() {
      start := time.Now()
      say := func(what string) { println(what, time.Since(start).Milliseconds()) }
      for i := 0; i < 100; i++ {
        time.Sleep(9500 * time.Microsecond)
        os.Stderr.WriteString("tick\\n")
      }
      say("slept")
      file, _ := os.Create("file")
      file.WriteString("text")
      go say("other")
      file.Sync()
      say("synced")
      time.Sleep(time.Hour)
    }
    """

  private func makeWorkspace(_ source: String, _ keys: String = "") throws -> Workspace {
    let workspace = try Workspace("nodes: 1, server: {command: /scenario/main}", keys, files: ["main.go": source])
    let build = try Process.run(
      URL(fileURLWithPath: "/usr/bin/go"),
      arguments: ["build", "-o", "\(workspace.directory)/main", "\(workspace.directory)/main.go"])
    build.waitUntilExit()
    return workspace
  }

  /// kube-apiserver spins in this way while it starts. With several CPUs, the thread that closes `done` needs a
  /// lock that the spinning thread holds half of the time.
  @Test("A select that spins is preempted at a repeatable point", .slow, arguments: [1, 4])
  func spinningSelect(cpus: Int) throws {
    let workspace = try makeWorkspace(
      """
      package main

      import "time"

      func main() {
        closed, done := make(chan int), make(chan int)
        close(closed)
        go func() { time.Sleep(5 * time.Millisecond); close(done) }()
        for spins := true; spins; { select { case <-closed: case <-done: spins = false } }
        for i := 0; i < 64; i++ { select { case <-closed: print(0); case <-done: print(1) } }
        println(" finished")
        time.Sleep(time.Hour)
      }
      """)
    let result = try workspace.faultline(
      "run", "run.yaml", "--twice", "--no-gzip", "--set", "cluster.server.cpus=\(cpus)")
    #expect(result.status == 0 && !result.text.contains("preempted"), "\(result.text)")
    #expect(try workspace.log("finished").count == 1)
  }

  @Test("The monitor thread sleeps while idle, and wakes when a goroutine blocks on the disk")
  func monitor() throws {
    let workspace = try makeWorkspace(Self.source, "disks: {sync: 500ms}")
    let text = try workspace.faultline("run", "run.yaml", "--set", "duration=2s", "--log", "--log-kind", "call")
      .output
    #expect(text.matches(of: /nanosleep\(.*waits/).count < 50)
    #expect(text.matches(of: /epoll_pwait\(.*waits/).count < 130)

    _ = try workspace.run()
    let times = try ["slept", "other", "synced"].map { word in
      try #require(workspace.log(word).first?.split(separator: " ").last.flatMap { Int($0) })
    }
    #expect((950...1_060).contains(times[0]) && times[1] - times[0] <= 2 && times[2] - times[0] >= 500, "\(times)")
  }
}
