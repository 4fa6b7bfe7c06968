import FaultlinePrimitives
import FaultlineProcesses
import FaultlineRuntime
import Testing

@Suite("The output of a host")
struct HostOutputTests {
  private let start = Instant.zero + .seconds(7)

  /// Returns a log that has reached its rate limit with a few long lines.
  private func fullLog() throws -> HostOutput {
    let weight = 1_000
    let line = String(repeating: "x", count: (weight - 1) * HostOutput.bytesPerLine)
    var log = HostOutput()
    for _ in 0..<HostOutput.maxLinesPerSecond / weight { try log.append(line, at: start) }
    return log
  }

  @Test("One line too many in a second ends the run")
  func limit() throws {
    var log = try fullLog()
    #expect(throws: ProcessFailure.self) { try log.append("more", at: start + .milliseconds(999)) }
  }

  @Test("Each second has its own limit")
  func nextSecond() throws {
    var log = try fullLog()
    try log.append("more", at: start + .seconds(1))
    #expect(log.recent.last == "more")
  }

  @Test("A restart forgets the last lines, but does not lift the limit")
  func restart() throws {
    var log = try fullLog()
    log.beginIncarnation()
    let isEmpty = log.recent.last == nil
    #expect(isEmpty)
    #expect(throws: ProcessFailure.self) { try log.append("more", at: start) }
  }
}
