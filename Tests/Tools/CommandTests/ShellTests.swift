import Testing

@Suite("Looking into a machine", .enabled(if: ServerRun.isPossible))
struct ShellTests {
  private let place: Workspace

  init() throws {
    place = try Workspace(
      "nodes: 2, server: {command: 'echo kept >a; sync; for i in 1 2 3 4 5 6 7 8; do echo $i >>count; sleep 1; done; sleep 99'}",
      "faults: [{at: 4500ms, for: 2s, power: n1, keeps: nothing}]")
  }

  @Test("A command sees the files of its moment, and time passes while it waits")
  func command() throws {
    let answer = try place.faultline(
      "shell", "run.yaml", "--node", "n2", "--at", "1.5s", "--", "sh", "-c",
      "hostname; tail -1 count; sleep 3; tail -1 count; exit 7")
    #expect(answer.lines == ["n2", "2", "5"] && answer.status == 7, "\(answer.text)")
  }

  @Test("A node that is down has a shell too, and one that goes down ends it")
  func down() throws {
    let during = try place.faultline("shell", "run.yaml", "--node", "n1", "--at", "5s", "--", "cat", "a")
    #expect(during.lines == ["kept"] && during.errors.contains("n1 is down"), "\(during.text)")
    let before = try place.faultline("shell", "run.yaml", "--node", "n1", "--at", "4s", "--", "sleep", "5")
    #expect(before.status == 137 && before.errors.contains("n1 went down"), "\(before.text)")
  }

  @Test("A client that is down has a shell, and fails its operations meanwhile")
  func client() throws {
    let place = try Workspace(
      "nodes: 1, server: {command: sleep 99, client: {get: {command: 'true'}, put: {command: 'true'}}}",
      "workload: {type: register, rate: 10/s, clients: 1}", "faults: [{at: 1s, for: 5s, crash: c1}]")
    #expect(try place.faultline("shell", "run.yaml", "--node", "c1", "--at", "2s", "--", "sleep", "2").status == 0)
  }

  @Test("A dump has the stacks, and the disk before and after the loss of power")
  func dump() throws {
    let answer = try place.faultline("dump", "run.yaml", "--node", "n1", "--at", "7s", "--out", "dump")
    #expect(answer.status == 0 && answer.output.contains("nanosleep"), "\(answer.text)")
    #expect(try place.file("disk-before-crash/data/count") == "1\n2\n3\n4\n5\n")
    #expect(
      try place.file("disk-after-crash/data/count").isEmpty && place.file("disk-after-crash/data/a") == "kept\n")
  }

  @Test("Branches of real programs show when a failure was decided, and what happened then")
  func branch() throws {
    let place = try Workspace(
      "nodes: 4, server: {command: 'while sleep 0.5; do test -e mark -a ${name} = n1 && sleep 4 && exit; done'}",
      "faults: [{at: 3s, run: {nodes: random, command: touch mark}}]")
    let seed = try #require(try (1...30).first { try place.run("seed=\($0)").status == 1 })
    let answer = try place.faultline("branch", "run.yaml", "--seed", "\(seed)", "--report", "branch.html")
    #expect(answer.status == 0 && answer.text.contains("touch mark"), "\(answer.text)")
    #expect(try place.file("branch.html").contains("touch mark"))
  }
}
