import CFaultlineTracer
import Foundation
import Synchronization

/// Runs one program in real time, on platforms that do not support virtual time. Before each of the program's
/// turns, the simulation waits for the real clock to catch up. Runs are not deterministic.
package final class RealTimeMachine: HostedMachine {
  /// The real start time of the run, shared by all processes.
  package final class Start: Sendable {
    private let start = Mutex<ContinuousClock.Instant?>(nil)
    package init() {}

    fileprivate func wait(until time: Int64) {
      let start = start.withLock { start in
        if start == nil { start = .now - .nanoseconds(time) }
        return start!
      }
      let rest = ContinuousClock.now.duration(to: start + .nanoseconds(time))
      if rest > .zero { usleep(UInt32(rest / .microseconds(1))) }
    }
  }

  /// The interval at which the simulation polls for output, in nanoseconds.
  private static let interval: Int64 = 1_000_000

  private let directory: String
  private let start: Start
  private weak var process: RealTimeProcess?
  private var startedFiles: [String] = []

  /// Creates a machine with the given working directory.
  package init(directory: String, since start: Start) {
    self.directory = directory
    self.start = start
  }

  package func start(_ command: ProcessCommand, seed: UInt64, hasInput: Bool, mergesOutput: Bool) throws
    -> any HostedProcess
  {
    precondition(
      process == nil && hasInput && !mergesOutput,
      "a real-time machine supports only one process, with standard input and separate output streams")
    let started = try RealTimeProcess(command, directory: directory)
    process = started
    startedFiles += command.arguments
    return started
  }

  package func run(monotonic: Int64, wall: Int64) -> ProcessTurn {
    start.wait(until: monotonic)
    process?.poll()
    return ProcessTurn(next: monotonic + Self.interval, nondeterminism: "ran in real time")
  }

  package func takeStartedFiles() -> [String] { exchange(&startedFiles, with: []) }
}

private final class RealTimeProcess: HostedProcess {
  private let process = Process()
  private let input = Pipe()
  private var output = (pipe: Pipe(), lines: LineBuffer())
  private var errors = (pipe: Pipe(), lines: LineBuffer())
  /// Input that has not been written to the process's pipe yet.
  private var unread: [UInt8] = []
  private(set) var end: ProcessEnd?

  init(_ command: ProcessCommand, directory: String) throws {
    process.executableURL = URL(fileURLWithPath: command.arguments[0])
    process.arguments = Array(command.arguments.dropFirst())
    process.environment = command.environment
    process.currentDirectoryURL = URL(fileURLWithPath: directory)
    process.standardInput = input
    process.standardOutput = output.pipe
    process.standardError = errors.pipe
    do {
      try process.run()
    } catch {
      throw ProcessError(description: "cannot start '\(command.arguments[0])': \(error.localizedDescription)")
    }
    for file in [output.pipe.fileHandleForReading, errors.pipe.fileHandleForReading, input.fileHandleForWriting] {
      _ = fcntl(file.fileDescriptor, F_SETFL, fcntl(file.fileDescriptor, F_GETFL) | O_NONBLOCK)
    }
  }

  deinit {
    // Foundation starts each process in its own process group, which includes its children.
    kill(-process.processIdentifier, SIGKILL)
    while process.isRunning { usleep(1_000) }
  }

  func write(_ line: [UInt8]) {
    unread += line + [UInt8(ascii: "\n")]
    passInput()
  }

  private func passInput() {
    guard !unread.isEmpty else { return }
    let written = unread.withUnsafeBytes {
      vt_write_no_sigpipe(
        input.fileHandleForWriting.fileDescriptor, $0.bindMemory(to: CChar.self).baseAddress, $0.count)
    }
    if written > 0 { unread.removeFirst(Int(written)) }
  }

  func poll() {
    passInput()
    guard !process.isRunning else { return }
    let code = process.terminationStatus
    end = process.terminationReason == .exit ? .exited(code) : .killed(signal: code)
  }

  func takeLines() -> [[UInt8]] { Self.take(&output) }
  func takeErrors() -> [String] { Self.take(&errors).map { String(decoding: $0, as: UTF8.self) } }

  private static func take(_ stream: inout (pipe: Pipe, lines: LineBuffer)) -> [[UInt8]] {
    var bytes = [UInt8](repeating: 0, count: 65_536)
    var lines: [[UInt8]] = []
    while true {
      let count = read(stream.pipe.fileHandleForReading.fileDescriptor, &bytes, bytes.count)
      guard count > 0 else { return lines }
      lines += bytes.withUnsafeBytes { stream.lines.lines(after: UnsafeRawBufferPointer(rebasing: $0[..<count])) }
    }
  }

  var rejectedCall: RejectedCall? { nil }

  /// Returns the crash of the main process, if any. Crashes of child processes are not observable in real time.
  func takeCrashes() -> [ProcessCrash] {
    guard case .killed(let signal)? = end, let name = process.executableURL?.lastPathComponent else { return [] }
    return ProcessCrash(of: name, signal: signal, isMain: true).map { [$0] } ?? []
  }
}
