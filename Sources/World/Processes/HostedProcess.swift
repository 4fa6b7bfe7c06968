import Foundation

/// Runs unmodified programs, one turn at a time.
package protocol HostedMachine: AnyObject {
  /// Starts a program, which runs in the next turn.
  ///
  /// - Parameters:
  ///   - seed: decides all random numbers that the program gets from the system.
  ///   - hasInput: false if standard input is empty.
  ///   - mergesOutput: whether standard error goes to standard output.
  /// - Throws: an error whose description names the executable file.
  func start(_ command: ProcessCommand, seed: UInt64, hasInput: Bool, mergesOutput: Bool) throws
    -> any HostedProcess
  /// Lets the programs run until all of them wait. Both times are in nanoseconds, and stand still meanwhile.
  ///
  /// - Parameters:
  ///   - monotonic: must not decrease.
  ///   - wall: counts from 1970.
  func run(monotonic: Int64, wall: Int64) -> ProcessTurn
  /// Returns the paths that may name an executable file or a script that has started since the last call.
  func takeStartedFiles() -> [String]
}

/// A program on a machine, with its threads and child processes. It is killed with the object.
package protocol HostedProcess: AnyObject {
  /// Writes a line to the standard input, which the process can read in the next turn.
  func write(_ line: [UInt8])
  /// Why the process cannot go on; nil if it can.
  var end: ProcessEnd? { get }
  /// The last system call that the program has made and that is not available on virtual time.
  var refusedCall: RefusedCall? { get }
  /// Returns the processes of the program that have crashed since the last call.
  func takeCrashes() -> [ProcessCrash]
  /// Returns the lines that the process has written to standard output since the last call.
  func takeLines() -> [[UInt8]]
  /// The same for standard error.
  func takeErrors() -> [String]
  /// Sends a signal, if the machine is isolated. The process gets it in the next turn. Returns the name of the receiver.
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
  package var words: [String]
  package var environment: [String: String]
  /// Whether the seed chooses which thread runs next, so that races between threads can be found.
  package var shufflesThreads: Bool
  /// Whether it is the program under test, whose functions count for coverage.
  package var isCovered = false
  /// These are used only on a machine with a container image.
  package var directory: String?
  package var account = ContainerImage.Account()

  package init(_ words: [String], environment: [String: String] = [:], shufflesThreads: Bool = false) {
    self.words = words
    self.environment = environment
    self.shufflesThreads = shufflesThreads
  }
}

/// Why a process cannot go on. The description follows the name of the process.
package enum ProcessEnd: Equatable, CustomStringConvertible {
  case exited(Int32)
  case killed(signal: Int32)
  case computes
  case blocked(call: String)
  /// The machine would have exceeded the member of `MachineLimits` with this name.
  case exceeded(limit: String)
  case killedOutside

  /// The limit of Faultline or of the real machine that has ended the process; nil if its program is the cause.
  package var limit: String? {
    switch self {
    case .exited, .killed: nil
    case .computes: "computing without a system call"
    case .blocked(let call): "waiting in \(call)"
    case .exceeded(let limit): "the \(limit) of a node"
    case .killedOutside: "the real machine"
    }
  }

  package var description: String {
    switch self {
    case .exited(let code): "ended with exit code \(code)"
    case .killed(let signal): "was ended by signal \(signal) (\(String(cString: strsignal(signal))))"
    case .computes:
      "used much processor time without a system call: it may be in an endless loop, or wait in a loop for another thread"
    case .blocked(let call):
      "was blocked in the system call \(call), in a way that cannot wait on virtual time"
    case .exceeded(let limit): "needed more than the node's `limits.\(limit)`"
    case .killedOutside:
      "was killed from outside of the simulation, perhaps because the real machine has no memory left"
    }
  }
}

/// What a process did until it waited.
package struct ProcessTurn {
  /// When the process has something to do again, on its monotonic clock in nanoseconds; nil if only input can wake it.
  package let next: Int64?
  package var readsWall = false
  /// Whether the turn has ended at a place, before all threads wait.
  package var isHalted = false
  /// Whether a write has failed because the disk is full.
  package var lacksSpace = false
  /// Why the same seed may give another run; nil if it cannot.
  package let doubt: String?
}

package struct ProcessError: Error, CustomStringConvertible {
  package let description: String

  package init(description: String) { self.description = description }
}

/// Splits what a process writes into lines, of which the last one may be incomplete.
struct LineBuffer {
  private static let longestLine = 64 << 20
  private var rest: [UInt8] = []

  /// Returns the lines that are complete with these bytes.
  mutating func lines(after bytes: UnsafeRawBufferPointer) -> [[UInt8]] {
    guard !bytes.isEmpty else { return [] }
    rest += bytes
    guard bytes.contains(UInt8(ascii: "\n")) else { return rest.count > Self.longestLine ? takeRest() : [] }
    var lines = rest.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map(Array.init)
    rest = lines.removeLast()
    return lines
  }

  /// Returns the incomplete line, if there is one.
  mutating func takeRest() -> [[UInt8]] { rest.isEmpty ? [] : [exchange(&rest, with: [])] }
}
