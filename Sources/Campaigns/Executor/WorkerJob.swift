import FaultlineSystem
import Foundation

/// A job that a worker process can perform, so that a crash of the simulator costs only this job.
package protocol WorkerJob: Codable, Sendable {
  /// What many jobs share, such as a scenario. A worker reads each subject once.
  associatedtype Subject
  associatedtype Output: Codable, Sendable

  /// The number of this job's subject.
  var subject: Int { get }
  static func readSubject(_ text: String) throws -> Subject
  /// Performs the job. It may throw any error once `shouldContinue` has returned false.
  func perform(on subject: Subject, while shouldContinue: @escaping () -> Bool) throws -> Output
  /// Returns the result of the job if its worker was lost.
  func output(after loss: WorkerLoss) -> Output
}

/// How a worker process ended during a job.
package enum WorkerLoss: Sendable {
  /// The worker exited with `status`, or else was killed by `signal`. `cause` is the line of its error output
  /// that most likely says why.
  case crashed(status: Int32?, signal: Int32, cause: String?)
  case outOfMemory(limit: UInt64?)
  case hung(after: Duration)
}

/// A line of a worker's input that cancels all earlier jobs.
enum Cancellation: String {
  case cancel
  /// The user has pressed Ctrl-C.
  case interrupt
}

/// Any other line of a worker's input.
struct WorkerRequest<Job: WorkerJob>: Codable {
  /// The subjects that the worker has not received yet.
  var subjects: [Int: String] = [:]
  var jobs: [Job] = []
}

extension WorkerJob {
  /// The argument that tells a worker process to perform jobs of this type.
  package static var name: String { "\(self)" }

  /// Reads requests from standard input until it ends, and writes one line for each job to standard output.
  ///
  /// - Parameter memory: the maximum address space in bytes; nil for no limit.
  package static func serve(memory: UInt64?) throws {
    // Ctrl-C may reach the workers too, but only their parent decides when they end.
    signal(SIGINT, SIG_IGN)
    signal(SIGTERM, SIG_IGN)
    exitWhenParentExits()
    if let memory { limitAddressSpace(to: memory) }
    var subjects: [Int: Subject] = [:]
    let input = WorkerInput()
    while let line = input.nextRequest() {
      let request = try JSONDecoder().decode(WorkerRequest<Self>.self, from: line)
      for (number, text) in request.subjects { subjects[number] = try readSubject(text) }
      for job in request.jobs {
        guard let subject = subjects[job.subject] else { preconditionFailure("a subject is sent before its jobs") }
        var output: Output?
        do {
          if !input.isCanceled() { output = try job.perform(on: subject) { !input.isCanceled() } }
        } catch  where input.isCanceled() {}
        try FileHandle.standardOutput.write(contentsOf: jsonLine(output))
      }
    }
  }
}

/// The standard input of a worker process.
private final class WorkerInput {
  private var partialLine = Data()
  private var requests: [Data] = []
  /// Whether the last line cancels the jobs. The parent sends no further request until all of them have a response.
  private var hasCancellation = false

  /// Waits for the next request. Returns nil at the end of the input.
  func nextRequest() -> Data? {
    while requests.isEmpty {
      guard read() else { return nil }
    }
    return requests.removeFirst()
  }

  func isCanceled() -> Bool {
    var watched = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
    if poll(&watched, 1, 0) > 0 { _ = read() }
    return hasCancellation
  }

  /// Waits for more input. Returns false at its end.
  private func read() -> Bool {
    let chunk = FileHandle.standardInput.availableData
    partialLine += chunk
    guard chunk.contains(UInt8(ascii: "\n")) else { return !chunk.isEmpty }
    var lines = partialLine.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    partialLine = Data(lines.removeLast())
    for line in lines {
      let cancellation = Cancellation(rawValue: String(decoding: line, as: UTF8.self))
      hasCancellation = cancellation != nil
      if cancellation == nil { requests.append(line) }
      if cancellation == .interrupt { Interruption.requestedAt.store(1, ordering: .relaxed) }
    }
    return true
  }
}

func jsonLine(_ value: some Encodable) throws -> Data { try JSONEncoder().encode(value) + [UInt8(ascii: "\n")] }

private func limitAddressSpace(to bytes: UInt64) {
  // Leave the hard limit unchanged, so that hosted processes can raise the soft limit.
  var limit = rlimit()
  _ = getrlimit(__rlimit_resource_t(RLIMIT_AS.rawValue), &limit)
  limit.rlim_cur = min(rlim_t(bytes), limit.rlim_max)
  _ = setrlimit(__rlimit_resource_t(RLIMIT_AS.rawValue), &limit)
}

/// Starts a thread that exits the process when the pipe from the parent closes, so that workers are never orphaned.
private func exitWhenParentExits() {
  Thread.detachNewThread {
    var watched = pollfd(fd: STDIN_FILENO, events: 0, revents: 0)
    while watched.revents & Int16(POLLHUP | POLLERR | POLLNVAL) == 0 {
      watched.revents = 0
      _ = poll(&watched, 1, -1)
    }
    _exit(0)
  }
}
