import CFaultlineTracer
import FaultlineNode
import FaultlinePrimitives
import Foundation

/// A program on a `VirtualMachine`, including its threads and child processes. The program is killed when this object
/// is deallocated.
package final class HostedProcess {
  private let machine: VirtualMachine
  private let program: OpaquePointer
  private var output = LineBuffer()
  private var errors = LineBuffer()

  init(_ command: ProcessCommand, on machine: VirtualMachine, seed: UInt64, hasInput: Bool, mergesOutput: Bool)
    throws
  {
    let strings = CStrings()
    defer { extendLifetime(strings) }
    let environment = command.environment.sorted { $0.key < $1.key }.map { strings.keep("\($0.key)=\($0.value)") }
    program = try (command.arguments.map(strings.keep) + [nil] + environment + [nil]).withUnsafeBufferPointer {
      lists in
      var settings = vt_command(
        arguments: lists.baseAddress, environment: lists.baseAddress! + command.arguments.count + 1, seed: seed,
        shuffles_threads: command.shufflesThreads, is_contended: command.isContended, is_covered: command.isCovered,
        has_no_input: !hasInput,
        merges_output: mergesOutput, directory: command.directory.flatMap(strings.keep), user: command.account.user,
        group: command.account.group)
      if let program = vt_start(machine.machine, &settings) { return program }
      let reason = String(cString: strerror(errno))
      throw ProcessError(description: "cannot start '\(command.arguments[0])': \(reason)")
    }
    self.machine = machine
  }

  deinit { vt_end(machine.machine, program) }

  /// Sends a signal on an isolated machine, and returns the name of the receiving process.
  package func signal(_ number: Int32) -> String {
    var name = [UInt8](repeating: 0, count: 17)
    vt_signal(machine.machine, program, number, &name)
    return String(decoding: name.prefix { $0 >= 32 }, as: UTF8.self)
  }

  package var waitsForInput: Bool { vt_waits_for_input(machine.machine, program) }
  package func closeInput() { vt_close_input(program) }

  /// Returns what was written to standard output (1) or error (2) since the last call, without waiting for the end of a line.
  package func takeBytes(of stream: Int32) -> [UInt8] {
    var bytes: UnsafePointer<CChar>?
    let count = vt_read(program, stream, &bytes)
    return Array(UnsafeRawBufferPointer(start: bytes, count: count))
  }

  /// Writes a line to the standard input, which the process can read in the next turn.
  package func write(_ line: [UInt8]) {
    (line + [UInt8(ascii: "\n")]).withUnsafeBytes {
      vt_write(program, $0.bindMemory(to: CChar.self).baseAddress, $0.count)
    }
  }

  /// The reason why the process terminated, or nil if it is still running.
  package var end: ProcessEnd? {
    let status = vt_status_of(program)
    switch status.condition {
    case VT_EXITED: return .exited(status.number)
    case VT_KILLED: return .killed(signal: status.number)
    case VT_COMPUTE_TIMEOUT: return .computeTimeout
    case VT_STUCK: return .blocked(call: Self.name(status.number))
    case VT_TOO_MANY_THREADS: return .exceeded(limit: "threads")
    case VT_TOO_MUCH_MEMORY: return .exceeded(limit: "memory")
    case VT_KILLED_OUTSIDE: return .killedOutside
    default: return nil
    }
  }

  /// The program's most recent system call that was rejected as unsupported on virtual time.
  package var rejectedCall: RejectedCall? {
    let status = vt_status_of(program)
    guard status.rejected_call != 0 else { return nil }
    return RejectedCall(
      name: Self.name(status.rejected_call), laterCalls: status.calls_since_rejection,
      age: Nanoseconds(status.time_since_rejection))
  }

  package func takeCrashes() -> [ProcessCrash] {
    var crashes: [ProcessCrash] = []
    var death = vt_death()
    while vt_next_death(program, &death) {
      let name = withUnsafeBytes(of: death.name) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
      if let crash = ProcessCrash(of: name, signal: death.signal, isMain: death.is_main) { crashes.append(crash) }
    }
    return crashes
  }

  private static func name(_ call: Int32) -> String {
    VirtualMachine.name(ofCall: call) ?? "\(call) (x86-64)"
  }

  // These return the lines that were written since the last call.
  package func takeText() -> [String] {
    takeLines().map { String(decoding: $0.last == UInt8(ascii: "\r") ? $0.dropLast() : $0[...], as: UTF8.self) }
  }
  package func takeLines() -> [[UInt8]] { take(1, &output) }
  package func takeErrors() -> [String] { take(2, &errors).map { String(decoding: $0, as: UTF8.self) } }

  private func take(_ stream: Int32, _ buffer: inout LineBuffer) -> [[UInt8]] {
    var bytes: UnsafePointer<CChar>?
    let count = vt_read(program, stream, &bytes)
    let lines = buffer.lines(after: UnsafeRawBufferPointer(start: bytes, count: count))
    return vt_status_of(program).condition == VT_RUNNING ? lines : lines + buffer.takeRest()
  }
}

package struct ProcessCommand: Hashable, Sendable {
  /// The path of the executable file, and its arguments.
  package var arguments: [String]
  package var environment: [String: String]
  /// Whether the seed chooses which thread runs next, so that races between threads can be found.
  package var shufflesThreads: Bool
  /// Whether the seed may also stall and starve threads, as on a busy machine.
  package var isContended = false
  /// Whether the command runs the program under test, whose functions count toward coverage.
  package var isCovered = false
  /// The working directory. Like `account`, it applies only to a machine with a container image.
  package var directory: String?
  package var account = ContainerImage.Account()

  package init(_ arguments: [String], environment: [String: String] = [:], shufflesThreads: Bool = false) {
    self.arguments = arguments
    self.environment = environment
    self.shufflesThreads = shufflesThreads
  }
}

/// The reason why a process terminated. Messages append its `description` to the process name to form a sentence.
package enum ProcessEnd: Equatable, CustomStringConvertible {
  case exited(Int32)
  case killed(signal: Int32)
  case computeTimeout
  case blocked(call: String)
  /// The machine exceeded the `MachineLimits` property with the given name.
  case exceeded(limit: String)
  case killedOutside

  /// The name of the limit, imposed by Faultline or by the host, that caused the process to be terminated. Nil if
  /// the program itself caused the termination.
  package var limit: String? {
    switch self {
    case .exited, .killed: nil
    case .computeTimeout: "the CPU time between system calls"
    case .blocked(let call): "waiting in \(call)"
    case .exceeded(let limit): "the \(limit) of a node"
    case .killedOutside: "the host"
    }
  }

  package var clue: Clue {
    switch self {
    case .exited(let code): .exitCode(code)
    case .killed(let signal): .signal(signal)
    case .computeTimeout, .blocked, .exceeded, .killedOutside: .kind("limit")
    }
  }

  package var description: String {
    switch self {
    case .exited(let code): "ended with exit code \(code)"
    case .killed(let signal): "was terminated by signal \(signal) (\(String(cString: strsignal(signal))))"
    case .computeTimeout:
      "used too much CPU time without making a system call: it may be in an infinite loop or busy-waiting"
    case .blocked(let call):
      "was blocked in the system call \(call), in a way that is not supported on virtual time"
    case .exceeded(let limit): "exceeded the node's `limits.\(limit)`"
    case .killedOutside:
      "was killed from outside the simulation, possibly because the host ran out of memory"
    }
  }
}

/// The result of running a machine's processes until they block.
package struct ProcessTurn {
  /// The monotonic time in nanoseconds at which a process must run next, or nil if only input can wake one.
  package let next: Int64?
  package var readsWall = false
  /// Whether the machine stopped early because a thread reached a fault trigger.
  package var isHalted = false
  /// Whether a write failed because the disk is full.
  package var lacksSpace = false
  /// The reason why the run may not be reproducible, or nil if it is deterministic.
  package let nondeterminism: String?
}

package struct ProcessError: Error, CustomStringConvertible {
  package let description: String

  package init(description: String) { self.description = description }
}

/// Splits process output into lines, buffering the incomplete last line.
struct LineBuffer {
  private static let maxLineLength = 64 << 20
  private var rest: [UInt8] = []

  /// Appends `bytes` and returns the lines that they complete.
  mutating func lines(after bytes: UnsafeRawBufferPointer) -> [[UInt8]] {
    guard !bytes.isEmpty else { return [] }
    rest += bytes
    guard bytes.contains(UInt8(ascii: "\n")) else { return rest.count > Self.maxLineLength ? takeRest() : [] }
    var lines = rest.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map(Array.init)
    rest = lines.removeLast()
    return lines
  }

  /// Removes and returns the buffered incomplete line, if any.
  mutating func takeRest() -> [[UInt8]] { rest.isEmpty ? [] : [exchange(&rest, with: [])] }
}
