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

  @Test("The monitor thread sleeps while idle, and wakes when a goroutine blocks on the disk")
  func monitor() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: /scenario/main}", "disks: {sync: 500ms}", files: ["main.go": Self.source])
    let build = try Process.run(
      URL(fileURLWithPath: "/usr/bin/go"),
      arguments: ["build", "-o", "\(workspace.directory)/main", "\(workspace.directory)/main.go"])
    build.waitUntilExit()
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
