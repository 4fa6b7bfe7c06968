import Foundation
import Testing

/// Fake Slurm commands for a sweep: a job runs immediately, its tasks one after another.
private struct FakeSlurm {
  let directory: String

  private static let sbatch = """
    #!/bin/sh
    for word; do
      case $word in
        --array=*) array=${word#--array=} ;;
        --*) ;;
        *) script=$word ;;
      esac
    done
    home=$(dirname "$0")
    echo "$*" >>"$home/calls"
    for range in $(echo "${array-0}" | tr , ' '); do
      for task in $(seq "${range%-*}" "${range#*-}"); do
        # A node that is lost with its task, as often as the file has lines.
        if [ -s "$home/lost-$task" ]; then
          sed -i 1d "$home/lost-$task"
        else
          SLURM_ARRAY_TASK_ID=$task sh "$script" >"$home/log-$task" 2>&1
        fi
      done
    done
    wc -l <"$home/calls"
    """

  init(in directory: String) throws {
    self.directory = directory
    for (name, text) in [("sbatch", Self.sbatch), ("squeue", "#!/bin/sh\n"), ("scancel", "#!/bin/sh\n")] {
      try Tool.install(script: text + "\n", as: "\(directory)/\(name)")
    }
  }

  /// Makes a task fail this many times, as if its node were lost.
  func lose(_ task: Int, times: Int) throws {
    try Data(String(repeating: "lost\n", count: times).utf8).write(
      to: URL(fileURLWithPath: "\(directory)/lost-\(task)"))
  }

  var calls: [String] {
    String(decoding: FileManager.default.contents(atPath: "\(directory)/calls") ?? Data(), as: UTF8.self)
      .split(separator: "\n").map(String.init)
  }

  func sweep(_ arguments: String...) throws -> Tool.ProcessResult {
    try run(["sweep", "\(directory)/quick.yaml"] + arguments)
  }

  func run(_ arguments: [String]) throws -> Tool.ProcessResult {
    let path = ProcessInfo.processInfo.environment["PATH"] ?? ""
    return try Tool.run(arguments + ["--engine", "slurm"], environment: ["PATH": "\(directory):\(path)"])
  }
}

@Suite("Sweeps and hunts with Slurm", .serialized)
struct SlurmTests {
  @Test("A sweep with Slurm gives the same results as on one machine, in one file", .slow)
  func whole() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let slurm = try FakeSlurm(in: directory)
      let result = try slurm.sweep("--out", "\(directory)/a", "--shards", "3", "--sbatch", "--partition=long")
      #expect(result.status == 0, "\(result.errors)")
      #expect(slurm.calls.count == 2)
      #expect(
        slurm.calls.first?.contains("--array=1-3") == true && slurm.calls.last?.contains("afterany:1") == true)
      #expect(slurm.calls.allSatisfy { $0.contains("--partition=long") })
      try Tool.run("sweep", "\(directory)/quick.yaml", "--out", "\(directory)/b", "--quiet")
      #expect(try SweepFixture.export("\(directory)/a") == SweepFixture.export("\(directory)/b"))
      #expect(try Tool.files(in: "\(directory)/a").keys.sorted() == ["results.sqlite"])
      // Finished results are shown without running anything.
      #expect(try slurm.sweep("--out", "\(directory)/a").status == 0)
      #expect(slurm.calls.count == 2)
    }
  }

  @Test(
    "Changing the program invalidates finished shards and merged results", .slow,
    .enabled(if: ServerRun.isSupported))
  func changedProgram() throws {
    let workspace = try Workspace("nodes: 1, server: {command: sh /scenario/node.sh}")
    let slurm = try FakeSlurm(in: workspace.directory)
    func sweep(_ script: String) throws -> Int32 {
      try script.write(toFile: "\(workspace.directory)/node.sh", atomically: true, encoding: .utf8)
      let options = ["--seeds", "1..2", "--shards", "2", "--no-report", "--out", "\(workspace.directory)/out"]
      return try slurm.run(["sweep", "\(workspace.directory)/run.yaml"] + options).status
    }
    try slurm.lose(2, times: 2)
    #expect(try sweep("exit 1") == 70)
    #expect(try sweep("sleep 999") == 0)
    let calls = slurm.calls
    #expect(try sweep("sleep 999") == 0 && slurm.calls == calls)
    #expect(try sweep("exit 1") == 1)
  }

  @Test("--fresh ignores the results in the directory of a shard", .slow)
  func fresh() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let out = "\(directory)/out"
      try Tool.run("sweep", "\(directory)/quick.yaml", "--out", "\(out)/parts/1", "--quiet")
      try Tool.query("UPDATE runs SET verdict = 'violation'", in: "\(out)/parts/1")
      let result = try FakeSlurm(in: directory).sweep("--out", out, "--shards", "1", "--fresh")
      #expect(result.status == 0, "\(result.text)")
    }
  }

  @Test("A hunt with Slurm completes its survey, and has the same runs even if a shard is lost once", .slow)
  func hunt() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let slurm = try FakeSlurm(in: directory)
      let hunt = ["hunt", Tool.leaderCrash, "--runs", "8", "--seed", "5", "--out"]
      let result = try slurm.run(hunt + ["\(directory)/a", "--shards", "3"])
      #expect(result.status == 0 && !result.errors.contains("warning"), "\(result.text)")
      #expect(result.output.contains("8 runs: 8 passed") && result.output.contains("5 of 5 rows passed"))
      try slurm.lose(2, times: 1)
      #expect(try slurm.run(hunt + ["\(directory)/c", "--shards", "3"]).output == result.output)
      try slurm.lose(2, times: 2)
      #expect(try slurm.run(hunt + ["\(directory)/d", "--shards", "3"]).status == 70)
    }
  }

  @Test("A lost shard is resubmitted once; if it is lost again, the error names it", .slow)
  func lost() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let slurm = try FakeSlurm(in: directory)
      try slurm.lose(2, times: 1)
      let result = try slurm.sweep("--out", "\(directory)/a", "--shards", "3", "--format", "json")
      #expect(result.status == 0, "\(result.errors)")
      #expect(slurm.calls.contains { $0.contains("--array=2 ") })
      #expect(try Tool.object(result.output)["runs"] as? Int == 40)
      try slurm.lose(3, times: 2)
      let gone = try slurm.sweep("--out", "\(directory)/b", "--shards", "3")
      #expect(gone.status == 70 && gone.errors.contains("\(directory)/b/parts/3"))
      #expect(try Tool.run("results", "\(directory)/b").status == 2)
      // Finished shards are kept, and the same command completes the sweep.
      #expect(try Tool.query("SELECT count(*) FROM runs", in: "\(directory)/b/parts/1") == ["14"])
      let later = try slurm.sweep("--out", "\(directory)/b", "--shards", "3", "--quiet")
      #expect(later.status == 0)
    }
  }

  @Test("A violation in one shard sets the exit code of the whole sweep", .slow)
  func violation() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let slurm = try FakeSlurm(in: directory)
      let result = try slurm.sweep(
        "--out", "\(directory)/a", "--shards", "2", "--set", "expect.1={measure: elections, at_most: 1}", "--quiet")
      #expect(result.status == 1, "\(result.errors)")
    }
  }

  @Test(
    "An untrusted project cannot add results under another name in a shard",
    .enabled(if: ComposeProject.isSupported))
  func renamedInShard() throws {
    let project = try ComposeProject(
      """
      name: p${SLURM_ARRAY_TASK_ID:+x}
      services: {a: {image: ./root, command: sleep 99}}
      x-faultline: {duration: 1s}
      """)
    let sweep = ["sweep", "\(project.directory)/compose.yaml", "--out"]
    // The project ships the shard's store, so that the shard does not start with a copy of the parent's.
    let part = "\(project.directory)/out/parts/1"
    try Tool.run(sweep + [part], environment: ["SLURM_ARRAY_TASK_ID": "1"])
    let result = try FakeSlurm(in: project.directory).run(sweep + ["\(project.directory)/out", "--shards", "1"])
    #expect(result.status == 65 && result.errors.contains("found results of 'px'"), "\(result.text)")
  }

  @Test("Conflicting options exit with 64, and a machine without Slurm with 69")
  func rejections() throws {
    try SweepFixture.within { (directory: String) throws -> Void in
      let scenario = "\(directory)/quick.yaml"
      for arguments in [["--shard", "1/2"], ["--jobs", "2"], ["--shards", "0"]] {
        #expect(
          try Tool.run(["sweep", scenario, "--out", directory, "--engine", "slurm"] + arguments).status == 64)
      }
      #expect(try Tool.run("sweep", scenario, "--out", directory, "--shards", "3").status == 64)
      let result = try Tool.run(
        ["sweep", scenario, "--out", "\(directory)/a", "--engine", "slurm"], environment: ["PATH": "/nowhere"])
      #expect(result.status == 69 && result.errors.contains("sbatch"))
    }
  }
}
