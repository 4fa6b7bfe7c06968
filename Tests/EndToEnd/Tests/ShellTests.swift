import Testing

@Suite("Inspecting a simulated machine", .enabled(if: ServerRun.isSupported))
struct ShellTests {
  private let workspace: Workspace

  init() throws {
    workspace = try Workspace(
      "nodes: 2, server: {command: 'echo kept >a; sync; for i in 1 2 3 4 5 6 7 8; do echo $i >>count; sleep 1; done; sleep 99'}",
      "faults: [{at: 4500ms, for: 2s, power: n1, keeps: nothing}]")
  }

  @Test("A command sees the files as of the given time, and time advances while it waits")
  func command() throws {
    let result = try workspace.faultline(
      "shell", "run.yaml", "--node", "n2", "--at", "1.5s", "--", "sh", "-c",
      "hostname; tail -1 count; sleep 3; tail -1 count; exit 7")
    #expect(result.lines == ["n2", "2", "5"] && result.status == 7, "\(result.text)")
  }

  @Test("A shell opens on a node that is down, and terminates if its node goes down")
  func down() throws {
    let during = try workspace.faultline("shell", "run.yaml", "--node", "n1", "--at", "5s", "--", "cat", "a")
    #expect(during.lines == ["kept"] && during.errors.contains("n1 is down"), "\(during.text)")
    let before = try workspace.faultline("shell", "run.yaml", "--node", "n1", "--at", "4s", "--", "sleep", "5")
    #expect(before.status == 137 && before.errors.contains("n1 went down"), "\(before.text)")
  }

  @Test("A shell opens on a client that is down, while its operations fail")
  func client() throws {
    let workspace = try Workspace(
      "nodes: 1, server: {command: sleep 99, client: {get: {command: 'true'}, put: {command: 'true'}}}",
      "workload: {type: register, rate: 10/s, clients: 1}", "faults: [{at: 1s, for: 5s, crash: c1}]")
    #expect(
      try workspace.faultline("shell", "run.yaml", "--node", "c1", "--at", "2s", "--", "sleep", "2").status == 0)
  }

  @Test("A dump has stack traces and the disk contents before and after the power loss")
  func dump() throws {
    let result = try workspace.faultline("inspect", "run.yaml", "--node", "n1", "--at", "7s", "--dump", "dump")
    #expect(result.status == 0 && result.output.contains("nanosleep"), "\(result.text)")
    #expect(try workspace.file("disk-before-crash/data/count") == "1\n2\n3\n4\n5\n")
    #expect(
      try workspace.file("disk-after-crash/data/count").isEmpty
        && workspace.file("disk-after-crash/data/a") == "kept\n")
  }
}
