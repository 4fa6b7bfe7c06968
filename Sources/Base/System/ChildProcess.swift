import Foundation

/// A child process with line-based input and output. It runs in its own process group, so that it can be terminated
/// together with its descendants.
package final class ChildProcess {
  /// The destination of the child's standard error.
  package enum ErrorDestination {
    case inherited
    /// Merges standard error into the child's standard output.
    case output
    /// Captures only the beginning of standard error, because a crashing process prints the cause before its
    /// backtrace.
    case kept
    /// Forwards the child's standard error to the parent's standard error. Also captures the end of that output,
    /// because that is where a failing script prints its exception.
    case copied
  }

  package enum Line: Equatable, Sendable {
    case text(String)
    case end
    /// No line arrived before the timeout.
    case timedOut
  }

  package struct ExitStatus: Sendable {
    /// The exit status; nil if a signal terminated the process.
    package let status: Int32?
    /// The signal that terminated the process, or 0.
    package let signal: Int32
  }

  /// The error thrown when a child process cannot be started.
  package struct StartError: Error, CustomStringConvertible {
    package let description: String
  }

  package private(set) var identifier: pid_t = 0
  private var input: Int32
  private let output, errors: Int32
  private let copiesErrors: Bool
  private var outgoing: [UInt8] = []
  private var incoming: [UInt8] = []
  private var lines: ArraySlice<[UInt8]> = []
  private var exitStatus: ExitStatus?
  private var capturedErrors: [UInt8] = []
  package private(set) var outputEnded = false
  private var errorsEnded = false

  /// Spawns the process.
  ///
  /// - Parameters:
  ///   - command: the path of the executable, followed by its arguments.
  ///   - changes: overrides for the inherited environment; a nil value removes the variable.
  ///   - isDetached: whether the child has no controlling terminal, and inherits no other file descriptors.
  package init(
    _ command: [String], errors kind: ErrorDestination = .inherited, environment changes: [String: String?] = [:],
    isDetached: Bool = false
  ) throws(StartError) {
    // Spawn one child at a time. Otherwise a child could inherit the write end of another child's pipe, whose
    // reader would then never see EOF.
    Self.spawnLock.lock()
    defer { Self.spawnLock.unlock() }
    var ends: [Int32] = [-1, -1, -1, -1, -1, -1]
    let isPiped = ends.withUnsafeMutableBufferPointer { ends in
      (0..<3).allSatisfy { pipe(ends.baseAddress! + 2 * $0) == 0 }
    }
    for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
    input = ends[1]
    output = ends[2]
    errors = ends[4]
    copiesErrors = if case .copied = kind { true } else { false }
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    posix_spawn_file_actions_adddup2(&actions, ends[0], 0)
    posix_spawn_file_actions_adddup2(&actions, ends[3], 1)
    switch kind {
    case .inherited: break
    case .output: posix_spawn_file_actions_adddup2(&actions, 1, 2)
    case .kept, .copied: posix_spawn_file_actions_adddup2(&actions, ends[5], 2)
    }
    for descriptor in isDetached ? Self.inheritedDescriptors : [] {
      posix_spawn_file_actions_addclose(&actions, descriptor)
    }
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    let grouping = isDetached ? Self.newSessionFlag : POSIX_SPAWN_SETPGROUP
    // Dispatch threads block signals. Set an empty signal mask so that the child does not inherit theirs.
    posix_spawnattr_setflags(&attributes, Int16(grouping | POSIX_SPAWN_SETSIGMASK))
    let variables = ProcessInfo.processInfo.environment.merging(changes.mapValues { $0 ?? "" }) { $1 }
      .filter { changes[$0.key] != .some(nil) }
    let arguments = command.map { strdup($0) } + [nil]
    let environment = variables.map { strdup("\($0.key)=\($0.value)") } + [nil]
    defer { for pointer in arguments + environment { free(pointer) } }
    let spawnResult =
      isPiped ? posix_spawn(&identifier, command[0], &actions, &attributes, arguments, environment) : errno
    for end in [ends[0], ends[3], ends[5]] { close(end) }
    guard spawnResult == 0 else {
      throw StartError(description: "\(command[0]): \(String(cString: strerror(spawnResult)))")
    }
    // Enlarge the pipe to hold hundreds of lines, so that the child does not block while this process stores
    // earlier ones. 1031 is Linux's `F_SETPIPE_SZ`, which Swift does not import.
    _ = fcntl(output, 1031, Int32(1 << 20))
    for end in [input, output, errors] { _ = fcntl(end, F_SETFL, O_NONBLOCK) }
  }

  private static let spawnLock = NSLock()
  /// `POSIX_SPAWN_SETSID`, which Swift does not import. A new session is also a new process group.
  private static let newSessionFlag: Int32 = 0x80
  /// The descriptors other than the standard streams that survive `exec`, such as a lock file of the caller's shell.
  private static let inheritedDescriptors =
    ((try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd")) ?? [])
    .compactMap { Int32($0) }.filter { $0 > STDERR_FILENO && fcntl($0, F_GETFD) == 0 }

  deinit { for end in [input, output, errors] { close(end) } }

  // MARK: Input and output

  /// The file descriptors to `poll`: standard input while data is pending, and standard output and error until EOF.
  package var watched: [pollfd] {
    [(input, POLLOUT, !outgoing.isEmpty), (output, POLLIN, !outputEnded), (errors, POLLIN, !errorsEnded)].map {
      pollfd(fd: $2 ? $0 : -1, events: Int16($1), revents: 0)
    }
  }

  package func send(_ line: [UInt8]) {
    outgoing += line
    flushInput()
  }

  package func flushInput() {
    while !outgoing.isEmpty {
      let count = outgoing.withUnsafeBytes { write(input, $0.baseAddress, $0.count) }
      // The pipe is full or the child stopped reading. An exit is detected through EOF on its output.
      guard count > 0 else { return }
      outgoing.removeFirst(count)
    }
  }

  /// Whether some of the bytes that were sent are still waiting for the child to read them.
  package var hasUnreadInput: Bool {
    var count: Int32 = 0
    return !outgoing.isEmpty || ioctl(input, UInt(FIONREAD), &count) == 0 && count > 0
  }

  /// Closes the child's standard input, so that the child reads EOF.
  package func closeInput() { close(exchange(&input, with: -1)) }

  /// Reads the available output without blocking and returns the complete lines.
  package func readLines() -> [[UInt8]] {
    readErrors()
    outputEnded = Self.read(output) { incoming += $0 } || outputEnded
    var lines: [[UInt8]] = []
    var start = 0
    while let end = incoming[start...].firstIndex(of: UInt8(ascii: "\n")) {
      lines.append(Array(incoming[start..<end]))
      start = end + 1
    }
    incoming.removeFirst(start)
    return lines
  }

  private func readErrors() {
    let hasEnded = Self.read(errors) { bytes in
      if copiesErrors {
        try? FileHandle.standardError.write(contentsOf: bytes)
        capturedErrors = (capturedErrors + bytes).suffix(1 << 14)
      } else if capturedErrors.count < 1 << 14 {
        capturedErrors += bytes
      }
    }
    errorsEnded = hasEnded || outputEnded
  }

  /// The captured part of the child's standard error.
  package var errorOutput: String {
    readErrors()
    return String(decoding: capturedErrors, as: UTF8.self)
  }

  /// Reads all available bytes from a pipe. Returns true at EOF.
  private static func read(_ end: Int32, _ take: (ArraySlice<UInt8>) -> Void) -> Bool {
    var chunk = [UInt8](unsafeUninitializedCapacity: 1 << 16) { _, count in count = 1 << 16 }
    while true {
      let count = Foundation.read(end, &chunk, chunk.count)
      if count < 0, errno == EINTR { continue }
      guard count > 0 else { return count == 0 }
      take(chunk[..<count])
    }
  }

  /// Waits for the next line of the child's standard output.
  ///
  /// - Parameter isInterrupted: called about five times per second. If it returns true, the result is `.end`; the child
  ///   keeps running.
  package func line(within seconds: Double = 1e6, isInterrupted: () -> Bool = { false }) -> Line {
    let deadline = ContinuousClock.now + .seconds(seconds)
    while true {
      if let line = lines.popFirst() { return .text(String(decoding: line, as: UTF8.self)) }
      if outputEnded || isInterrupted() { return .end }
      if ContinuousClock.now > deadline { return .timedOut }
      var watched = watched
      _ = poll(&watched, nfds_t(watched.count), 200)
      flushInput()
      lines = readLines()[...]
    }
  }

  /// Whether there are buffered lines that `line` has not returned yet.
  package var hasUnreadLines: Bool { !lines.isEmpty }

  /// Reads the child's standard output until EOF and returns the remaining lines.
  package func rest(isInterrupted: () -> Bool = { false }) -> String {
    var text = ""
    while case .text(let line) = line(isInterrupted: isInterrupted) { text += line + "\n" }
    return text
  }

  // MARK: Termination

  /// Sends a signal to the child's process group, for example `SIGINT` to emulate Ctrl-C.
  package func signal(_ signal: Int32) { kill(-identifier, signal) }

  /// Kills the child's process group and waits for the child to exit.
  @discardableResult
  package func end() -> ExitStatus { wait(within: 0) }

  /// Returns the child's exit status without blocking, or nil if it is still running.
  package func pollExitStatus() -> ExitStatus? {
    var status: Int32 = 0
    if exitStatus == nil, waitpid(identifier, &status, WNOHANG) == identifier {
      let signal = status & 0x7F
      exitStatus = ExitStatus(status: signal == 0 ? status >> 8 & 0xFF : nil, signal: signal)
    }
    return exitStatus
  }

  /// Waits for the child to exit. Kills its process group if the timeout expires first.
  package func wait(within seconds: Double = 1e6) -> ExitStatus {
    let deadline = ContinuousClock.now + .seconds(seconds)
    while true {
      if let exitStatus = pollExitStatus() { return exitStatus }
      if ContinuousClock.now > deadline { signal(SIGKILL) }
      usleep(2_000)
    }
  }
}
