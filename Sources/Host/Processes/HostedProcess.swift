import FaultlineNode
import Foundation

/// A machine that runs unmodified programs in turns. In each turn, the programs run until they all block.
package protocol HostedMachine: AnyObject {
  /// Starts a program. It begins executing the next time that the machine runs its programs.
  ///
  /// - Parameters:
  ///   - seed: determines all random numbers that the program obtains from the system.
  ///   - hasInput: false if standard input is empty.
  ///   - mergesOutput: whether standard error goes to standard output.
  /// - Throws: an error whose description names the executable file.
  func start(_ command: ProcessCommand, seed: UInt64, hasInput: Bool, mergesOutput: Bool) throws
    -> any HostedProcess
  /// Runs the programs until all of them block. The clock values are in nanoseconds and do not advance during the
  /// call.
  ///
  /// - Parameters:
  ///   - monotonic: the monotonic time, which must not decrease.
  ///   - wall: the wall-clock time since 1970.
  func run(monotonic: Int64, wall: Int64) -> ProcessTurn
  /// Returns the paths of the executables that were started since the last call. The result includes any of their
  /// arguments that may be script paths.
  func takeStartedFiles() -> [String]
}

/// A program on a machine, including its threads and child processes. The program is killed when this object is
/// deallocated.
package protocol HostedProcess: AnyObject {
  /// Writes a line to the standard input, which the process can read in the next turn.
  func write(_ line: [UInt8])
  /// The reason why the process terminated, or nil if it is still running.
  var end: ProcessEnd? { get }
  /// The program's most recent system call that was rejected as unsupported on virtual time.
  var rejectedCall: RejectedCall? { get }
  /// Returns the crashes of the program's processes since the last call.
  func takeCrashes() -> [ProcessCrash]
  /// Returns the lines written to standard output since the last call.
  func takeLines() -> [[UInt8]]
  /// Returns the lines written to standard error since the last call.
  func takeErrors() -> [String]
  /// Sends a signal, and returns the name of the receiving process. The signal is delivered when the machine next
  /// runs. Works only on isolated machines.
  func signal(_ number: Int32) -> String
}

extension HostedProcess {
  package func signal(_ number: Int32) -> String { "" }

  /// Returns the lines of standard output since the last call, as text.
  package func takeText() -> [String] {
    takeLines().map { String(decoding: $0.last == 13 ? $0.dropLast() : $0[...], as: UTF8.self) }
  }
}

package struct ProcessCommand: Hashable, Sendable {
  /// The path of the executable file, and its arguments.
  package var arguments: [String]
  package var environment: [String: String]
  /// Whether the seed chooses which thread runs next, so that races between threads can be found.
  package var shufflesThreads: Bool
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
