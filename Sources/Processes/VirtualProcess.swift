import CVirtualTime
import Foundation
import Primitives

/// A program on a `VirtualMachine`, with its threads and child processes. It is killed with the object.
package final class VirtualProcess: HostedProcess {
  private let machine: VirtualMachine
  private let program: OpaquePointer
  private var (output, errors) = (LineBuffer(), LineBuffer())

  /// - Parameters:
  ///   - seed: decides all random numbers that the program gets from the system.
  ///   - hasInput: false if standard input is empty.
  ///   - mergesOutput: whether standard error goes to standard output.
  /// - Throws: an error whose description names the executable file.
  package init(
    _ command: ProcessCommand, on machine: VirtualMachine, seed: UInt64, hasInput: Bool = true,
    mergesOutput: Bool = false
  ) throws {
    let texts = CStrings()
    defer { extendLifetime(texts) }
    let environment = command.environment.sorted { $0.key < $1.key }.map { texts.keep("\($0.key)=\($0.value)") }
    program = try (command.words.map(texts.keep) + [nil] + environment + [nil]).withUnsafeBufferPointer { lists in
      var settings = vt_command(
        arguments: lists.baseAddress, environment: lists.baseAddress! + command.words.count + 1, seed: seed,
        shuffles_threads: command.shufflesThreads, has_no_input: !hasInput, merges_output: mergesOutput)
      if let program = vt_start(machine.machine, &settings) { return program }
      let reason = String(cString: strerror(errno))
      throw ProcessError(description: "cannot start '\(command.words[0])': \(reason)")
    }
    self.machine = machine
  }

  /// A program on a machine of its own that is not isolated.
  package convenience init(_ command: ProcessCommand, folder: String, seed: UInt64) throws {
    try self.init(command, on: VirtualMachine(folder: folder, patience: command.patience), seed: seed)
  }

  deinit { vt_end(machine.machine, program) }

  package func write(_ line: [UInt8]) {
    (line + [UInt8(ascii: "\n")]).withUnsafeBytes {
      vt_write(program, $0.bindMemory(to: CChar.self).baseAddress, $0.count)
    }
  }

  package func run(monotonic: Int64, wall: Int64) -> ProcessTurn { machine.run(monotonic: monotonic, wall: wall) }
  package func takeSyncs() -> [ProcessSync] { machine.takeSyncs() }
  package func finish(_ sync: UInt64, succeeded: Bool) { machine.finish(sync, succeeded: succeeded) }

  package var end: ProcessEnd? {
    let status = vt_status_of(program)
    switch status.condition {
    case VT_EXITED: return .exited(status.number)
    case VT_KILLED: return .killed(signal: status.number)
    case VT_COMPUTED: return .computes
    case VT_STUCK: return .blocked(call: Self.name(status.number))
    default: return nil
    }
  }

  package var refusedCall: RefusedCall? {
    let status = vt_status_of(program)
    guard status.refused_call != 0 else { return nil }
    return RefusedCall(
      name: Self.name(status.refused_call), laterCalls: status.calls_since_refusal,
      age: Nanoseconds(status.time_since_refusal))
  }

  package func takeStartedFiles() -> [String] { machine.takeStartedFiles() }

  package func takeCrashes() -> [ProcessCrash] {
    var crashes: [ProcessCrash] = []
    var death = vt_death()
    while vt_next_death(program, &death) {
      let name = withUnsafeBytes(of: death.name) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
      if let crash = ProcessCrash(of: name, signal: death.signal, isFirst: death.is_first) { crashes.append(crash) }
    }
    return crashes
  }

  private static func name(_ call: Int32) -> String {
    vt_call_name(call).map { String(cString: $0) } ?? "\(call) (x86-64)"
  }

  package func takeLines() -> [[UInt8]] { take(1, &output) }
  package func takeErrors() -> [String] { take(2, &errors).map { String(decoding: $0, as: UTF8.self) } }

  private func take(_ stream: Int32, _ buffer: inout LineBuffer) -> [[UInt8]] {
    var bytes: UnsafePointer<CChar>?
    let count = vt_read(program, stream, &bytes)
    let lines = buffer.lines(after: UnsafeRawBufferPointer(start: bytes, count: count))
    return vt_status_of(program).condition == VT_RUNS ? lines : lines + buffer.takeRest()
  }
}
