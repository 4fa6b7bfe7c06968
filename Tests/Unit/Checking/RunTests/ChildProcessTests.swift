import FaultlineRun
import FaultlineSystem
import FaultlineTestTraits
import Testing

@Suite("Child processes")
struct ChildProcessTests {
  @Test("Waiting for a child process with no output does not busy-loop", .slow)
  func waiting() throws {
    let child = try ChildProcess(["/bin/sleep", "0.5"], errors: .output)
    var wakeups = 0
    let output = child.rest {
      wakeups += 1
      return false
    }
    #expect(output.isEmpty && child.wait().status == 0 && wakeups < 1_000)
  }
}
