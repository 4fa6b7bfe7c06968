import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineNode
import FaultlineSystem
import Foundation

/// One process of an external policy. Its standard input closes when its loop releases it.
final class PolicyProcess {
  private static let pollSeconds = 0.002

  let child: ChildProcess
  /// The index of this process's transcript in `PolicyProcesses`.
  let number: Int
  private let timeout: Nanoseconds

  init(_ command: PolicyCommand, number: Int) throws(PolicyError) {
    // Writing to a child that has exited must not terminate this process.
    signal(SIGPIPE, SIG_IGN)
    do {
      let environment = ["PYTHONUNBUFFERED": "1", "PYTHONHASHSEED": "0"]
      let sandboxed = command.hiddenDirectories.map { PolicySandbox.command(command.words, hiding: $0) }
      child = try ChildProcess(
        sandboxed ?? command.words, errors: .copied, environment: environment, isDetached: sandboxed != nil)
    } catch {
      throw PolicyError("could not be started: \(error)")
    }
    self.number = number
    timeout = command.timeout
  }

  deinit { child.closeInput() }

  /// Sends a request, and returns the line that the process writes in response.
  func respond(to request: String) throws(PolicyError) -> String {
    child.send(Array(request.utf8) + [UInt8(ascii: "\n")])
    switch child.line(within: timeout.seconds, isInterrupted: { Interruption.isRequested }) {
    case .text(let response):
      // A line that is not JSON gets a more helpful error from the caller.
      if child.hasUnreadLines, (try? Value(json: Array(response.utf8))) != nil {
        throw PolicyError("returned \(quoted(response, limit: 200)); expected only one line per request")
      }
      return response
    case .end: throw PolicyError(ending())
    case .timedOut:
      child.end()
      throw PolicyError(
        "did not respond within \(Units.text(timeout)) of real time; it must write and flush one line per request")
    }
  }

  /// Checks that the process reads its standard input, and then kills it.
  ///
  /// The check sends only the beginning of a line, because a correct policy may reject an invented request or the end
  /// of its input.
  func checkReadsInput() throws(PolicyError) {
    defer { child.end() }
    child.send([UInt8(ascii: " ")])
    let deadline = ContinuousClock.now + .nanoseconds(timeout.count)
    while !Interruption.isRequested {
      // Only a program that has not read the input counts as ended, however fast it exits after reading.
      let hasEnded = child.pollExitStatus() != nil
      guard child.hasUnreadInput else { return }
      if hasEnded { throw PolicyError(ending()) }
      if ContinuousClock.now > deadline {
        throw PolicyError("did not read its input within \(Units.text(timeout)) of real time")
      }
      _ = child.readLines()
      Thread.sleep(forTimeInterval: Self.pollSeconds)
    }
    throw PolicyError("was interrupted before it read its input")
  }

  private func ending() -> String {
    let ending = child.wait(within: Interruption.isRequested ? 0 : 1)
    let how = ending.status.map { "exited with status \($0)" } ?? "was killed by signal \(ending.signal)"
    let lastLine = child.errorOutput.split(whereSeparator: \.isNewline).last
    return "\(how) without responding" + (lastLine.map { "; it wrote \(quoted(String($0), limit: 200))" } ?? "")
  }
}
