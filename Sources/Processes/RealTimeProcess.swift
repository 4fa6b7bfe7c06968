import CVirtualTime
import Foundation
import Synchronization

/// A process that runs in real time, for systems on which none can run on virtual time. The simulation waits for the clock
/// before each of its turns. A repetition is not the same.
package final class RealTimeProcess: HostedProcess {
  /// The beginning of the run, which all processes share.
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

  /// How often the simulation looks for output.
  private static let interval: Int64 = 1_000_000

  private let process = Process()
  private let (input, standardOutput) = (Pipe(), Pipe())
  private let errors: ErrorFile
  private let start: Start
  private var words: [String]
  private var output = LineBuffer()
  /// What the process has not read yet.
  private var unread: [UInt8] = []
  package private(set) var end: ProcessEnd?

  /// - Parameters:
  ///   - folder: the working folder.
  ///   - errors: the path of the file to which standard error is appended.
  package init(_ command: ProcessCommand, folder: String, errors: String, since start: Start) throws {
    self.start = start
    words = command.words
    self.errors = try ErrorFile(errors)
    process.executableURL = URL(fileURLWithPath: command.words[0])
    process.arguments = Array(command.words.dropFirst())
    process.environment = command.environment
    process.currentDirectoryURL = URL(fileURLWithPath: folder)
    process.standardInput = input
    process.standardOutput = standardOutput
    process.standardError = self.errors.writer
    do {
      try process.run()
    } catch {
      throw ProcessError(description: "cannot start '\(command.words[0])': \(error.localizedDescription)")
    }
    for file in [standardOutput.fileHandleForReading, input.fileHandleForWriting] {
      _ = fcntl(file.fileDescriptor, F_SETFL, fcntl(file.fileDescriptor, F_GETFL) | O_NONBLOCK)
    }
  }

  deinit {
    // Foundation starts each process in a group of its own, which also has the children.
    kill(-process.processIdentifier, SIGKILL)
    while process.isRunning { usleep(1_000) }
  }

  package func write(_ line: [UInt8]) {
    unread += line + [UInt8(ascii: "\n")]
    passInput()
  }

  private func passInput() {
    guard !unread.isEmpty else { return }
    let written = unread.withUnsafeBytes {
      vt_write_quietly(
        input.fileHandleForWriting.fileDescriptor, $0.bindMemory(to: CChar.self).baseAddress, $0.count)
    }
    if written > 0 { unread.removeFirst(Int(written)) }
  }

  package func run(monotonic: Int64, wall: Int64) -> ProcessTurn {
    start.wait(until: monotonic)
    passInput()
    if !process.isRunning {
      let code = process.terminationStatus
      end = process.terminationReason == .exit ? .exited(code) : .killed(signal: code)
    }
    return ProcessTurn(next: monotonic + Self.interval, doubt: "ran in real time")
  }

  package func takeLines() -> [[UInt8]] {
    var bytes = [UInt8](repeating: 0, count: 65_536)
    var lines: [[UInt8]] = []
    while true {
      let count = read(standardOutput.fileHandleForReading.fileDescriptor, &bytes, bytes.count)
      guard count > 0 else { return lines }
      lines += bytes.withUnsafeBytes { output.lines(after: UnsafeRawBufferPointer(rebasing: $0[..<count])) }
    }
  }

  package func takeErrors() -> [String] { errors.takeLines() }
  package var refusedCall: RefusedCall? { nil }
  package func takeStartedFiles() -> [String] { exchange(&words, with: []) }

  /// Only the end of the first process can be seen in real time.
  package func takeCrashes() -> [ProcessCrash] {
    guard case .killed(let signal)? = end, let name = process.executableURL?.lastPathComponent else { return [] }
    return ProcessCrash(of: name, signal: signal, isFirst: true).map { [$0] } ?? []
  }

  package func takeSyncs() -> [ProcessSync] { [] }
  package func finish(_ sync: UInt64, succeeded: Bool) {}
}

/// The file that receives the standard error of a process, in all of its incarnations.
private final class ErrorFile {
  let writer: FileHandle
  private let reader: FileHandle
  private var output = LineBuffer()

  init(_ path: String) throws {
    let file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
    guard file >= 0, let reader = FileHandle(forReadingAtPath: path) else {
      throw ProcessError(description: "cannot write '\(path)': \(String(cString: strerror(errno)))")
    }
    writer = FileHandle(fileDescriptor: file, closeOnDealloc: true)
    self.reader = reader
    _ = try? reader.seekToEnd()
  }

  func takeLines() -> [String] {
    guard let data = try? reader.readToEnd(), !data.isEmpty else { return [] }
    return data.withUnsafeBytes { output.lines(after: $0) }.map { String(decoding: $0, as: UTF8.self) }
  }
}
