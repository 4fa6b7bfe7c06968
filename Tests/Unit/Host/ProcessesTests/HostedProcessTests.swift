import FaultlineNode
import FaultlineProcesses
import FaultlineStorage
import FaultlineSystem
import FaultlineTestTraits
import Foundation
import Testing

/// A C program that executes one command per input line, in its own directory.
private final class Tool {
  static let path: String? = {
    let source = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent(
      "Programs/tool.c")
    let path = FileManager.default.temporaryDirectory.appendingPathComponent("tool-\(UUID().uuidString)").path
    let compiler = Process()
    compiler.executableURL = URL(fileURLWithPath: "/usr/bin/env")
    compiler.arguments = ["clang", "-O1", "-pthread", "-o", path, source.path]
    guard (try? compiler.run()) != nil else { return nil }
    compiler.waitUntilExit()
    return compiler.terminationStatus == 0 ? path : nil
  }()

  let run = ScratchDirectory()
  let directory: NodeDirectory
  let disk: HostedDisk
  /// The pending syncs.
  var syncs: [WriteToken] = []
  let machine: VirtualMachine
  var process: HostedProcess
  /// The current virtual time, in nanoseconds.
  var now: Int64 = 0
  private let command: ProcessCommand

  /// - Parameter hangTimeout: the number of seconds after which the process is considered hung.
  init(seed: UInt64 = 1, shufflesThreads: Bool = false, hangTimeout: Int = 1) throws {
    command = .init([try #require(Self.path)], shufflesThreads: shufflesThreads)
    directory = run.directory(for: "n1")
    var limits = MachineLimits()
    limits.hangTimeout = hangTimeout
    let observer = MachineObserver()
    disk = HostedDisk(directory, model: FileSystem(.ext4))
    observer.disk = disk
    machine = try VirtualMachine(directory: directory.path, limits: limits, observer)
    process = try machine.start(command, seed: seed, hasInput: true, mergesOutput: false)
  }

  func endSync(_ outcome: SyncOutcome) throws {
    let token = syncs.removeLast()
    disk.end(token, outcome)
    let result = try #require(disk.takeResult(of: token))
    machine.finish(result.number, error: result.error)
  }

  func losePower(keeping survival: Survival = .nothing) throws {
    disk.endProcesses()
    _ = disk.losePower(keeping: survival)
    process = try machine.start(command, seed: 2, hasInput: true, mergesOutput: false)
  }

  /// Sends a command and advances time until the process responds. Returns the response, or the reason there is
  /// none.
  func callAsFunction(_ line: String) -> String {
    process.write(Array(line.utf8))
    return answer()
  }

  func answer() -> String {
    while true {
      let turn = machine.run(monotonic: now, wall: 946_684_800_000_000_000 + now)
      syncs += disk.takeSyncs(of: turn)
      if let line = process.takeLines().first { return String(decoding: line, as: UTF8.self) }
      if let end = process.end { return "\(end)" }
      guard let next = turn.next else { return "waits" }
      now = next
    }
  }
}

@Suite("Processes on virtual time", .enabled(if: VirtualMachine.unavailableReason == nil))
struct HostedProcessTests {
  @Test("A process reads the virtual clock")
  func clock() throws {
    let tool = try Tool()
    // Each clock read during startup took one microsecond.
    #expect(tool("clock").wholeMatch(of: /1000\.0000\d{5} 946684800/) != nil)
    tool.now = 2_500_000_000
    #expect(tool("clock") == "1002.500000000 946684802")
  }

  @Test("Sleeping consumes only virtual time")
  func sleep() throws {
    let tool = try Tool()
    let start = ContinuousClock.now
    for _ in 0..<400 { #expect(tool("sleep") == "awake") }
    #expect(tool.now >= 100_000_000_000)
    #expect(start.duration(to: .now) < .seconds(50))
  }

  @Test("Random numbers and process IDs are determined by the seed")
  func random() throws {
    let numbers = try [1, 1, 2].map { try Tool(seed: $0)("random") }
    #expect(numbers[0] == numbers[1])
    #expect(numbers[0] != numbers[2])
  }

  @Test("Thread scheduling is deterministic, and changes when threads are shuffled by seed")
  func threads() throws {
    #expect(try Tool()("threads") == Tool(seed: 9)("threads"))
    let orders = try (1...6).map { try Tool(seed: $0, shufflesThreads: true)("threads") }
    #expect(Set(orders).count > 1)
    #expect(try orders[0] == Tool(seed: 1, shufflesThreads: true)("threads"))
  }

  @Test("Alarms, child processes and shell commands run on virtual time")
  func children() throws {
    let tool = try Tool()
    #expect(tool("child") == "child ended with 7")
    #expect(tool.now >= 100_000_000)
    #expect(tool("command") == "done")
    #expect(tool.now >= 1_100_000_000)
    #expect(tool("alarm") == "3 alarms")
    #expect(tool.now >= 1_400_000_000)
  }

  @Test("Signals interrupt only the calls that they should")
  func signals() throws {
    let tool = try Tool()
    #expect(tool("pending") == "signal 10")
    // From here on, an alarm comes every 100 ms.
    #expect(tool("alarm") == "3 alarms")
    let start = tool.now
    #expect(tool("rest") == "rested")
    #expect(tool.now - start >= 1_000_000_000 && tool.now - start < 1_010_000_000)
    #expect(tool("child") == "child ended with 7")
    #expect(tool("random").contains(" "))
  }

  @Test("Timer and signal file descriptors become readable on virtual time")
  func descriptors() throws {
    let tool = try Tool()
    #expect(tool("timerfd") == "3 expirations")
    #expect(tool("signalfd") == "signal 14")
    #expect(tool.now / 10_000_000 == 135)
  }

  @Test("A process can close its input without affecting the simulation")
  func closedInput() throws {
    let tool = try Tool()
    #expect(tool("close") == "closed")
    #expect(tool("clock") == "waits")
  }

  @Test("A thread can call exec while other threads run")
  func replacement() throws {
    let tool = try Tool()
    #expect(tool("replace") == "replaced")
    #expect(tool.answer() == "ended with exit code 0")
  }

  @Test("Time advances for a process that busy-polls the clock")
  func polling() throws {
    #expect(try Tool()("look") == "looked")
  }

  @Test(
    "A spinning thread yields to the others, and the run is flagged if the loop counts iterations", .slow,
    arguments: [("spin", nil), ("count", "was preempted after running too long between system calls")])
  func spinning(line: String, nondeterminism: String?) throws {
    let tool = try Tool(hangTimeout: 5)
    #expect(tool(line) == "flag is set")
    #expect(tool.machine.run(monotonic: tool.now, wall: tool.now).nondeterminism == nondeterminism)
  }

  @Test("A computing thread does not wait for another thread's distant timer", .slow)
  func distantTimer() throws {
    let tool = try Tool(hangTimeout: 3)
    #expect(tool("sleeper") == "started")
    #expect(tool("compute").hasPrefix("used too much CPU time"))
    // The timer is an hour away.
    #expect(tool.now < 1_000_000_000)
  }

  @Test("A loop counter is deterministic if the loop never reads it, and is left unchanged otherwise")
  func counters() throws {
    let rounds = try #require(Int(Tool(hangTimeout: 5)("statistics")))
    #expect(try rounds > 1 << 32 && Tool(hangTimeout: 5)("statistics") == "\(rounds)")
    #expect(try Tool(hangTimeout: 30)("bounded") == "300000000")
  }

  @Test("Hardware random numbers are determined by the seed")
  func randomInstruction() throws {
    let numbers = try [1, 1, 2].map { try Tool(seed: $0)("rdrand") }
    #expect(numbers[0] == numbers[1] && numbers[0] != numbers[2])
  }

  @Test("`cpuid` traps again once the dynamic loader has started")
  func processorIdentity() throws {
    // Only some processors can trap the instruction.
    guard try String(contentsOfFile: "/proc/cpuinfo", encoding: .utf8).contains("cpuid_fault") else { return }
    let tool = try Tool()
    // The second result comes from the tracer's cache.
    #expect([tool("cpuid"), tool("cpuid")] == ["processor 0, no rdrand", "processor 0, no rdrand"])
  }

  @Test("The system call table matches the numbers of Linux 6.1")
  func table() throws {
    let header = try String(contentsOfFile: "/usr/include/x86_64-linux-gnu/asm/unistd_64.h", encoding: .utf8)
    // Later kernel versions assign numbers in these two ranges.
    let calls = header.matches(of: /#define __NR_(\w+) (\d+)/).map {
      (name: String($0.1), number: Int32($0.2) ?? 0)
    }
    .filter { !(335..<424).contains($0.number) && $0.number <= 450 }
    #expect(calls.count == 362)
    for call in calls { #expect(VirtualMachine.name(ofCall: call.number) == call.name) }
    #expect((Int32(0)...450).count { VirtualMachine.name(ofCall: $0) != nil } == 362)
    #expect([452, 469].map(VirtualMachine.name) == ["fchmodat2", "file_setattr"])
  }

  @Test(
    "A process that would block the simulation is reported", .slow,
    arguments: [
      (
        "compute",
        "used too much CPU time without making a system call: it may be in an infinite loop or busy-waiting"
      ),
      ("lock", "waits"),
      ("exit", "ended with exit code 3"), ("crash", "was terminated by signal 11 (Segmentation fault)"),
    ])
  func ends(line: String, end: String) throws {
    let tool = try Tool()
    #expect(tool(line) == end)
    #expect(tool.process.takeErrors() == (line == "crash" ? ["about to crash"] : []))
  }

  @Test("Synced data is durable, and the caller controls when a sync completes")
  func syncs() throws {
    let tool = try Tool()
    #expect(tool("sync") == "waits")
    try tool.endSync(.written)
    #expect(tool.answer() == "synced")
    #expect(tool("write") == "written")
    #expect(tool("read") == "[synced written ]")

    try tool.losePower()
    #expect(tool("read") == "[synced ]")
    #expect(tool("sync") == "waits")
    try tool.endSync(.failed)
    #expect(tool.answer() == "failed synced")
    #expect(tool("read") == "[synced synced ]")

    try tool.losePower(keeping: .everything)
    #expect(tool("read") == "[synced ]")
  }

  @Test("`sync` makes all files durable")
  func allFiles() throws {
    let tool = try Tool()
    #expect(tool("sync all") == "waits")
    try tool.endSync(.written)
    _ = tool.answer()
    try tool.losePower()
    #expect(tool("read") == "[all ]")
  }

  @Test("JSON keeps numbers of up to 38 digits")
  func numbers() throws {
    for text in ["18446744073709551617", "-5", "0.1", "12345678901234567890123456789012345678", "1"] {
      #expect(try Value(json: Array(text.utf8)).json == text)
    }
    #expect(try Value(json: Array("18446744073709551617".utf8)) != Value(json: Array("18446744073709551616".utf8)))
    #expect(throws: (any Error).self) { try Value(json: Array("{\"a\":}".utf8)) }
  }

  @Test("The error for a file that cannot be executed includes its path")
  func noProgram() {
    #expect {
      try VirtualMachine(directory: "/tmp").start(.init(["/nowhere"]), seed: 1, hasInput: true, mergesOutput: false)
    } throws: {
      "\($0)" == "cannot start '/nowhere': No such file or directory"
    }
  }
}
