import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineNode
import FaultlinePrimitives
import FaultlineSystem
import Foundation

/// Starts, checks and ends the processes of an external policy in one run. Used only from the thread of that run.
package final class PolicyProcesses: @unchecked Sendable {
  /// A line that the policy wrote, or the reason why it wrote none.
  package typealias Response = Result<String, PolicyError>
  private typealias Transcript = [(request: String, response: String)]

  /// The clue with which `checkAtEnd` reports a policy that uses host randomness.
  package static let nondeterminism = Clue.kind("nondeterministic")
  /// The number of processes that `verify` replays in each run because of their rare responses.
  private static let unusualProcesses = 3
  /// The number of further processes that `verify` replays, so that decoys with rare responses protect no others.
  private static let sampledProcesses = 2
  /// How many replays must agree before a mismatch is attributed to outside information instead of chance.
  private static let confirmingReplays = 10
  /// A verified policy has no state to save, so it gets little time to exit.
  private static let exitTimeWhenVerified = Nanoseconds.milliseconds(500)
  /// Kills the process groups in the last line of its input when that input ends.
  private static let watchdogScript = "while read -r line; do groups=$line; done; kill -KILL $groups"

  package let name: String
  /// Called with each response, so that a live node can record it.
  package var onResponse: (Response) -> Void = { _ in }
  /// If set, the next calls take these responses, and no process is started.
  package var recordedResponses: ArraySlice<Response>?
  /// The number of failed client requests so far, which is sent to the policy as feedback; nil if feedback is
  /// disabled.
  package var failedRequests: Int?
  private let command: PolicyCommand
  /// The process that the next loop gets: one that was started in advance, or the only one if feedback is enabled.
  private var next: PolicyProcess?
  /// The children that may still be running.
  private var children: [ChildProcess] = []
  /// One transcript for each process that was started. They stay empty unless the policy is verified.
  private var transcripts: [Transcript] = []
  /// Kills the children if Faultline dies. A busy policy would not notice that its standard input was closed.
  private var watchdog: ChildProcess?

  init(_ command: PolicyCommand) {
    let words = command.words.map { $0.split(separator: "/").last ?? "" }
    name = quoted(words.joined(separator: " "))
    failedRequests = command.hasFeedback ? 0 : nil
    self.command = command
  }

  deinit { endAll() }

  private func endAll() {
    // Closes standard input first, so that a learning policy can save its state.
    for child in children { child.closeInput() }
    let patience = command.isVerified ? Self.exitTimeWhenVerified : command.timeout
    let deadline = ContinuousClock.now + .nanoseconds(patience.count)
    for child in children {
      _ = child.rest { Interruption.isRequested || ContinuousClock.now > deadline }
      // The program may have exited and left child processes behind.
      child.signal(SIGKILL)
    }
    watchdog?.end()
    for child in children { child.end() }
    children = []
    watchdog = nil
    next = nil
  }

  /// Starts the first process ahead of its first call.
  package func prepare() throws(PolicyError) { next = try start() }

  /// Returns the response of a loop's process, which is started if necessary.
  func respond(to request: String, in process: inout PolicyProcess?) -> Response {
    let response = Response { () throws(PolicyError) in
      if let recorded = recordedResponses?.popFirst() { return try recorded.get() }
      guard recordedResponses == nil else { throw PolicyError("has no recorded response") }
      let own = if let known = process ?? next { known } else { try start() }
      process = own
      next = command.hasFeedback ? own : nil
      let line = try own.respond(to: request)
      if command.isVerified { transcripts[own.number].append((request, line)) }
      return line
    }
    onResponse(response)
    return response
  }

  private func start() throws(PolicyError) -> PolicyProcess {
    if watchdog == nil {
      Self.raiseDescriptorLimit()
      watchdog = try? ChildProcess(["/bin/sh", "-c", Self.watchdogScript], errors: .kept)
    }
    children.removeAll { child in
      guard child.pollExitStatus() != nil else { return false }
      child.signal(SIGKILL)
      return true
    }
    let process = try PolicyProcess(command, number: transcripts.count)
    transcripts.append([])
    children.append(process.child)
    watchdog?.send(Array((children.map { "-\($0.identifier)" }.joined(separator: " ") + "\n").utf8))
    return process
  }

  /// Each process needs three descriptors, and the usual soft limit is 1,024.
  private static func raiseDescriptorLimit() {
    let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
    var limit = rlimit()
    guard getrlimit(resource, &limit) == 0 else { return }
    limit.rlim_cur = max(limit.rlim_cur, min(limit.rlim_max, 1 << 16))
    setrlimit(resource, &limit)
  }

  // MARK: Checks

  /// Checks that a policy that was never called could have been, so that a broken program does not pass a quiet run.
  /// With `verify`, also checks that the processes used only their own requests.
  ///
  /// - Returns: the reason why the policy fails; nil if it passes.
  package func checkAtEnd() -> FailureReason? {
    guard recordedResponses == nil else { return nil }
    let isUnused = transcripts.isEmpty
    do {
      if isUnused { try start().checkReadsInput() }
      // A process that is still alive could pass on what it saw to a replay, for example through file locks.
      if command.isVerified { endAll() }
      for transcript in transcriptsToVerify {
        if let failure = try verify(transcript) { return failure }
      }
      return nil
    } catch {
      return FailureReason("The policy \(name) \(isUnused ? "was never called, and " : "")\(error)", [])
    }
  }

  /// The transcripts with the rarest responses, and a sample of the others. A process that acts on outside information
  /// usually has rare responses.
  private var transcriptsToVerify: [Transcript] {
    let used = transcripts.filter { !$0.isEmpty }
    let responses = used.map { Set($0.map(\.response)) }
    let counts = Dictionary(responses.joined().map { ($0, 1) }, uniquingKeysWith: +)
    let rarities = responses.map { $0.reduce(0) { $0 + used.count / counts[$1, default: 1] } }
    let ranked = used.indices.sorted { rarities[$0] > rarities[$1] }
    // The sample is reproducible, but depends on the last requests, which a policy gets too late to adapt.
    let salt = used.compactMap(\.last).flatMap(\.request.utf8).reduce(0) { avalanche($0 &+ UInt64($1)) }
    let others = ranked.dropFirst(Self.unusualProcesses)
      .sorted { avalanche(salt &+ UInt64($0)) < avalanche(salt &+ UInt64($1)) }
    return (ranked.prefix(Self.unusualProcesses) + others.prefix(Self.sampledProcesses)).map { used[$0] }
  }

  private func verify(_ transcript: Transcript) throws(PolicyError) -> FailureReason? {
    let replayed = try replay(transcript)
    guard let index = transcript.indices.first(where: { transcript[$0].response != replayed[$0] }) else {
      return nil
    }
    let difference =
      "it returned \(quoted(transcript[index].response, limit: 200)) in the run, and "
      + "\(quoted(replayed[index], limit: 200)) when its requests were replayed"
    for _ in 1..<Self.confirmingReplays where try replay(transcript) != replayed {
      return FailureReason("The policy \(name) is not deterministic: \(difference)", [Self.nondeterminism])
    }
    return FailureReason(
      "The policy \(name) uses information that is not in its requests, such as a shared file or host randomness: "
        + difference, [.kind("outside-information")])
  }

  private func replay(_ transcript: Transcript) throws(PolicyError) -> [String] {
    let process = try start()
    return try transcript.map { exchange throws(PolicyError) in try process.respond(to: exchange.request) }
  }
}
