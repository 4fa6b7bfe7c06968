import ArgumentParser
import FaultlineCommandCore
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineScenarios
import FaultlineSearch
import FaultlineStore
import FaultlineText
import Foundation

/// `faultline sweep-worker`: a worker process of a sweep. It reads requests as lines from standard input, and writes one
/// line for each seed to standard output.
struct SweepWorkerCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "sweep-worker", abstract: "Run seeds for a sweep.", shouldDisplay: false)

  @Option(help: "Maximum address space in bytes.")
  var memory: UInt64

  func run() throws {
    // Ctrl-C sends a signal to the whole process group, but only the sweep decides when its workers end.
    signal(SIGINT, SIG_IGN)
    signal(SIGTERM, SIG_IGN)
    Self.exitWhenParentExits()
    // Leave the hard limit unchanged, so that hosted processes can raise the soft limit.
    var limit = rlimit()
    _ = getrlimit(__rlimit_resource_t(RLIMIT_AS.rawValue), &limit)
    limit.rlim_cur = min(rlim_t(memory), limit.rlim_max)
    _ = setrlimit(__rlimit_resource_t(RLIMIT_AS.rawValue), &limit)
    FreedMemory.keepForNextRun()
    var scenarios: [Int: Scenario] = [:]
    let decoder = JSONDecoder()
    while let line = readLine() {
      let request = try decoder.decode(WorkerRequest.self, from: Data(line.utf8))
      if let text = request.scenario {
        scenarios[request.point] = try ScenarioReader.read(text: text, file: "<order>")
      }
      guard let scenario = scenarios[request.point] else {
        throw ValidationError("grid point \(request.point) has no scenario; its first request must include one")
      }
      FileAccessLog.enable(scope: scenario.name)
      for seed in request.seeds { try Terminal.write(Self.encodedResponse(scenario, seed)) }
    }
  }

  private static func encodedResponse(_ scenario: Scenario, _ seed: UInt64) throws -> [UInt8] {
    let start = ContinuousClock.now
    let cpu = ProcessorTime.used
    let result = try Run(scenario, seed: seed, telemetry: .off).perform()
    var summary = result.summary(wall: start.elapsed)
    // Expected events are included even if they did not occur.
    let awaited = scenario.expectedMarks.map(\.name)
    summary.marks = result.marks.filter {
      $0.count > 0 || awaited.contains($0.name) || MarkCount.isProperty($0.name)
    }
    let row = RunRow(summary, fingerprint: fingerprint(result, summary), cpuNS: (ProcessorTime.used - cpu).count)
    let response = WorkerResponse(row: row, accesses: FileAccessLog.take())
    return Array(try JSONEncoder().encode(response)) + [UInt8(ascii: "\n")]
  }

  /// Returns the fingerprint used to group runs with the same outcome, or nil if the run passed. Inconclusive runs
  /// are grouped by the reason they are inconclusive.
  private static func fingerprint(_ result: RunResult, _ summary: RunSummary) -> String? {
    if let fingerprint = result.fingerprint { return fingerprint.description }
    guard summary.verdict != .pass else { return nil }
    return FailureFingerprint(check: "", role: "", detail: summary.sentence).description
  }

  /// Starts a thread that exits the process when the pipe from the parent closes, so that workers are never
  /// orphaned.
  private static func exitWhenParentExits() {
    Thread.detachNewThread {
      var watched = pollfd(fd: STDIN_FILENO, events: 0, revents: 0)
      while watched.revents & Int16(POLLHUP | POLLERR | POLLNVAL) == 0 {
        watched.revents = 0
        _ = poll(&watched, 1, -1)
      }
      _exit(0)
    }
  }
}

/// The response that a sweep worker writes for each seed.
struct WorkerResponse: Codable {
  let row: RunRow
  /// The file accesses that this worker has not yet reported for the scenario.
  var accesses: [FileAccess] = []
}

enum ProcessorTime {
  /// The CPU time used by this process and by the child processes of its finished runs.
  static var used: Nanoseconds {
    var time = timespec()
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
    var children = rusage()
    getrusage(__rusage_who_t(RUSAGE_CHILDREN.rawValue), &children)
    let seconds = time.tv_sec + children.ru_utime.tv_sec + children.ru_stime.tv_sec
    let microseconds = children.ru_utime.tv_usec + children.ru_stime.tv_usec
    return Nanoseconds(Int64(seconds * 1_000_000_000 + microseconds * 1_000 + time.tv_nsec))
  }
}
