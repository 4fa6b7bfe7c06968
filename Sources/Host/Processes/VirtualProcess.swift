import CFaultlineTracer
import FaultlinePrimitives
import Foundation

/// A program on a `VirtualMachine`.
package final class VirtualProcess: HostedProcess {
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
        shuffles_threads: command.shufflesThreads, is_covered: command.isCovered, has_no_input: !hasInput,
        merges_output: mergesOutput, directory: command.directory.flatMap(strings.keep), user: command.account.user,
        group: command.account.group)
      if let program = vt_start(machine.machine, &settings) { return program }
      let reason = String(cString: strerror(errno))
      throw ProcessError(description: "cannot start '\(command.arguments[0])': \(reason)")
    }
    self.machine = machine
  }

  deinit { vt_end(machine.machine, program) }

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

  package func write(_ line: [UInt8]) {
    (line + [UInt8(ascii: "\n")]).withUnsafeBytes {
      vt_write(program, $0.bindMemory(to: CChar.self).baseAddress, $0.count)
    }
  }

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

  package func takeLines() -> [[UInt8]] { take(1, &output) }
  package func takeErrors() -> [String] { take(2, &errors).map { String(decoding: $0, as: UTF8.self) } }

  private func take(_ stream: Int32, _ buffer: inout LineBuffer) -> [[UInt8]] {
    var bytes: UnsafePointer<CChar>?
    let count = vt_read(program, stream, &bytes)
    let lines = buffer.lines(after: UnsafeRawBufferPointer(start: bytes, count: count))
    return vt_status_of(program).condition == VT_RUNNING ? lines : lines + buffer.takeRest()
  }
}
