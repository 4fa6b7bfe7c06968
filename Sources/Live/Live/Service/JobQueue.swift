#if Live
import FaultlineLanguage
import FaultlineLiveHost
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRun
import FaultlineScenarioLanguage
import FaultlineSystem
import Foundation

/// Runs jobs in submission order. Each job is a child process of this executable and has its own directory.
package actor JobQueue {
  struct Submission: Decodable {
    let scenario: String
    let kind: Job.Kind?
    let seeds: String?
  }

  /// The environment variable that makes `faultline-live` behave like the `faultline` command. Sweep worker
  /// processes inherit it.
  package static let simulatorVariable = "FAULTLINE_LIVE_SIMULATES"

  let directory: String
  private let store: JobStore
  private let workers, capacity: Int
  private let timeLimit: Nanoseconds
  private var running: [Int64: (job: Job, process: WatchedProcess)] = [:]
  private var isStopping = false
  /// The number of submissions currently being validated.
  private var activeValidations = 0
  private static let maxValidations = 32

  /// Opens or creates the job database in `directory`.
  ///
  /// - Parameter capacity: the maximum number of queued jobs.
  package init(directory: String, workers: Int, capacity: Int, timeLimit: Nanoseconds) throws {
    _ = try Directory(creating: directory + "/jobs")
    self.directory = directory + "/jobs"
    self.workers = workers
    self.capacity = capacity
    self.timeLimit = timeLimit
    store = try JobStore(path: directory + "/jobs.sqlite")
  }

  func jobs(before id: Int64 = .max) throws -> [Job] {
    try store.jobs(before: id).map { running[$0.id ?? 0]?.job ?? $0 }
  }
  func job(_ id: Int64) throws -> Job? { try running[id]?.job ?? store.job(id) }

  func submit(_ submission: Submission) async throws -> Job {
    guard activeValidations < Self.maxValidations else {
      throw LiveError(
        .overloaded, "\(Self.maxValidations) submissions are already being validated; try again later")
    }
    activeValidations += 1
    defer { activeValidations -= 1 }
    // Parsing a large sweep grid takes many seconds. Use a dedicated thread to avoid blocking this actor or other
    // tasks.
    let job = try await withCheckedThrowingContinuation { continuation in
      Thread.detachNewThread { continuation.resume(with: Result { try Self.check(submission) }) }
    }
    guard try store.queued().count < capacity else {
      throw LiveError(.overloaded, "\(capacity) jobs are already queued; try again later")
    }
    let added = try store.add(job, scenario: submission.scenario)
    try startJobs()
    return added
  }

  /// Validates a submission and creates its job. Rejects scenarios that would run programs or read files on the
  /// service's host.
  private static func check(_ submission: Submission) throws -> Job {
    let kind = submission.kind ?? .run
    let file = "scenario"
    if let seeds = submission.seeds,
      seeds.wholeMatch(of: kind == .sweep ? /[0-9]{1,19}\.\.[0-9]{1,19}/ : /[0-9]{1,19}/) == nil
    {
      throw LiveError(
        .invalidArgument, "seeds: expected \(kind == .sweep ? "a range such as 1..100" : "one number")")
    }
    do throws(ScenarioError) {
      let text = try SourceText.checked(bytes: submission.scenario.utf8, file: file)
      if let entry = try YAMLTree.read(text: text, file: file).flatMap(entryNamingFile) {
        throw ScenarioError(
          at: entry.location, "the service does not read other files; remove `\(entry.key)` from the scenario")
      }
      var runsPrograms = false
      let scenario = try ScenarioReader.read(
        text: text, file: file, onPoint: { runsPrograms = runsPrograms || $0.cluster.program.startsProcesses })
      guard !runsPrograms, !scenario.cluster.program.startsProcesses else {
        throw ScenarioError(
          at: FileLocation(file: file),
          "the service does not run external programs or servers; use a built-in program")
      }
      if kind == .live { _ = try LiveScenario(scenario, file: file, seed: nil) }
      return Job(name: scenario.name, kind: kind, seeds: submission.seeds)
    } catch {
      throw LiveError(.invalidArgument, "\(error)")
    }
  }

  private static let keysWithFiles: [Substring] = [
    "extends", "file", "compose", "services", "include", "volumes", "variables",
  ]

  /// Returns the first YAML map entry, at any depth, that would make the scenario reader open a file. Checks every
  /// component of a key, because a sweep key can combine several key paths.
  private static func entryNamingFile(in tree: Tree) -> Tree.Entry? {
    switch tree.content {
    case .text: nil
    case .list(let elements): elements.lazy.compactMap(entryNamingFile).first
    case .map(let entries):
      entries.first { $0.key.split(whereSeparator: ".+".contains).contains { keysWithFiles.contains($0) } }
        ?? entries.lazy.compactMap { entryNamingFile(in: $0.value) }.first
    }
  }

  /// Cancels a job and returns it, or returns nil if the job does not exist.
  func cancel(_ id: Int64, as state: Job.State = .canceled) throws -> Job? {
    guard var job = try job(id) else { return nil }
    guard job.state == .queued || job.state == .running else {
      throw LiveError(.conflict, "the job has already finished")
    }
    job.state = state
    try store.update(job)
    running[id]?.job = job
    if let process = running[id]?.process {
      process.signal(SIGTERM)
      DispatchQueue.global().asyncAfter(deadline: .now() + 5) { process.signal(SIGKILL) }
    }
    return job
  }

  /// Terminates the running jobs. They stay marked as running in the database, so the next service instance
  /// restarts them.
  func stop() {
    isStopping = true
    for (job, process) in running.values {
      var job = job
      job.attempts -= 1
      try? store.update(job)
      process.end()
    }
  }

  func startJobs() throws {
    while !isStopping, running.count < workers, var job = try store.queued().first, let id = job.id {
      job.state = .running
      job.attempts += 1
      try store.update(job)
      do { running[id] = (job, try start(job, id)) } catch {
        log("job_failed", ["job": id, "reason": "\(error)"])
        job.state = .failed
        try store.update(job)
      }
    }
  }

  private func start(_ job: Job, _ id: Int64) throws -> WatchedProcess {
    let path = "\(directory)/\(id)"
    try Directory(creating: path).replace("scenario.yaml", with: Array(store.scenario(of: id).utf8))
    try Directory(creating: path).replace("output.txt", with: [])
    let output = try FileHandle(forWritingTo: URL(fileURLWithPath: path + "/output.txt"))
    let seeds = job.seeds.map { [job.kind == .sweep ? "--seeds" : "--seed", $0] } ?? []
    let timer = Task {
      try await Task.sleep(for: timeLimit.duration)
      try? output.write(contentsOf: Data("The job was stopped at the service's time limit.\n".utf8))
      _ = try cancel(id, as: .failed)
    }
    // An interrupted sweep resumes with the seeds that have no results yet.
    return try WatchedProcess(
      [
        WatchedProcess.program, job.kind == .sweep ? "sweep" : "run", path + "/scenario.yaml", "--out",
        path + "/results",
      ] + seeds,
      environment: [
        Self.simulatorVariable: job.kind == .live ? nil : "1", "FAULTLINE_PROGRESS": "1",
        "FAULTLINE_COMMAND": "./faultline",
      ]
    ) { line in
      if let found = line.wholeMatch(of: /progress: ([0-9]+)/), let percent = Int(found.output.1) {
        Task { await self.updateProgress(percent, id) }
      } else {
        try? output.write(contentsOf: Data((line + "\n").utf8))
      }
    } ended: { status in
      timer.cancel()
      if job.kind == .sweep, status != nil {
        _ = try? ChildProcess(
          [WatchedProcess.program, "report", path + "/results"], errors: .kept,
          environment: [Self.simulatorVariable: "1"]
        ).wait(within: 600)
      }
      Task { try await self.finish(id, status) }
    }
  }

  private func updateProgress(_ percent: Int, _ id: Int64) {
    if let before = running[id]?.job.percent { running[id]?.job.percent = max(before, percent) }
  }

  private func finish(_ id: Int64, _ status: Int32?) throws {
    guard !isStopping, var job = running.removeValue(forKey: id)?.job else { return }
    if job.state == .running {
      job.verdict =
        [Verdict.pass, .violation, .inconclusive, .nondeterminism].first { $0.exitCode == status }?.rawValue
      (job.state, job.percent) = job.verdict == nil ? (.failed, job.percent) : (.finished, 100)
    }
    // Pick the shortest path, because the reports of a sweep's failures are in subdirectories.
    let pages = (try? FileManager.default.subpathsOfDirectory(atPath: "\(directory)/\(id)"))?.filter {
      $0.hasSuffix("/report.html")
    }
    job.page = pages?.min { $0.count < $1.count }.map { "/files/\(id)/\($0)" }
    try store.update(job)
    try startJobs()
  }
}
#endif
