import FaultlineEngine
import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios

/// The host API used by roles and tasks.
extension MachineHost {
  /// Expands the placeholders in a string.
  func expand(_ text: String, _ extraValues: [String: String] = [:]) -> String {
    expandLists(text).replacingPlaceholders { extraValues[$0] ?? placeholders[$0] }
  }

  func expandLists(_ text: String) -> String {
    text.replacingLists { cluster.list($0, for: index, lifecycle.unlisted(for: index)) }
  }

  /// Erases the disk, so that the setup runs again at the server's next start.
  func wipe() {
    note("the disk is wiped")
    disk?.wipe()
    diskCondition.recordWipe()
  }

  /// Compiles a regular expression, replacing each placeholder with a pattern that matches its value.
  func pattern(_ text: String) -> TextPattern? {
    // The address 10.0.0.1 must not match 10.0.0.10.
    TextPattern(text.replacingPlaceholders { placeholders[$0].map { #"(?<!\d)\Q\#($0)\E(?!\d)"# } })
  }

  /// Schedules the host's processes to run in the current step.
  func wake() { schedule.run(at: clock) }

  /// Starts a process and schedules it to run in the current simulation step.
  ///
  /// - Parameter number: identifies the process within the incarnation, so that each process gets its own random
  ///   seed.
  func launch(_ command: ProcessCommand, number: UInt64, hasInput: Bool, mergesOutput: Bool) throws
    -> any HostedProcess
  {
    let machine = try requireMachine()
    var command = command
    let path = command.environment["PATH"] ?? ""
    command.arguments[0] =
      image?.program(command.arguments[0], searching: path, in: virtual?.root) ?? command.arguments[0]
    if case .shared(let run) = kind { command.environment["TMPDIR"] = run.temporaryDirectory(for: name) }
    if case .realTime(let run, _) = kind { command.environment["TMPDIR"] = run.temporaryDirectory(for: name) }
    wake()
    return try machine.start(
      command, seed: seeds.seed(ofProcess: number), hasInput: hasInput, mergesOutput: mergesOutput)
  }

  /// Writes a line to the standard input of a process and schedules it to run in the current step.
  func write(_ line: [UInt8], to process: any HostedProcess) {
    process.write(line)
    wake()
  }

  func send(_ line: LineMessage, to receiver: Endpoint) { effects.send(.line(line), to: receiver) }

  /// Records the invocation of an operation chosen by the client, and returns its request ID.
  func begin(_ operation: Operation) -> RequestID {
    precondition(index >= cluster.nodes, "only clients can perform operations")
    let clients = cluster.names.count - cluster.nodes
    let request = RequestID(operations * UInt64(clients) + UInt64(index - cluster.nodes))
    operations += 1
    effects.append(.begin(request, Boxed(operation)))
    return request
  }

  /// Passes a workload operation to the client.
  func send(_ operation: Operation, _ request: RequestID) throws {
    let replacement = ledger.witness?.replacement(for: operation)
    if let replacement { effects.append(.begin(request, Boxed(replacement))) }
    try role?.begin(replacement ?? operation, request, nil, on: self)
  }

  func send(_ probe: Probe) throws {
    effects.append(.begin(probe.request, Boxed(probe.operation)))
    try role?.begin(probe.operation, probe.request, probe, on: self)
  }

  /// Handles a line written through the assertion library or to the assertion file.
  func take(statement line: String) throws {
    guard !ProgramAssertion.isBookkeeping(line) else { return takeGuidance(in: line) }
    try log(line)
    (role as? ServerNode)?.read(line, on: self)
    lifecycle.template?.take(line, on: self)
    guard !takeAssertion(in: line), Value(line: line) == nil else { return }
    stepObservations.assertions.append(
      .malformed("wrote '\(line.prefix(200))' as an assertion; expected a JSON object"))
  }

  /// Records the assertion in an output line. Returns false if the line contains none.
  @discardableResult
  func takeAssertion(in line: String) -> Bool {
    takeGuidance(in: line)
    guard let assertion = ProgramAssertion(line) else { return false }
    stepObservations.assertions.append(assertion)
    if configuration.recordsObservations, case .awaited(let property, holds: true) = assertion {
      observer.observations.append(.progress(secrets.sanitized(property), score: 0))
    }
    return true
  }

  func takeGuidance(in line: String) {
    guard configuration.recordsObservations, let (name, score) = ProgramAssertion.guidance(in: line) else { return }
    observer.observations.append(.progress(secrets.sanitized(name), score: score))
  }

  /// Logs a line from the simulator. Unlike program output, it is never taken for the reason of an exit.
  func announce(_ line: String, isNote: Bool = false) {
    effects.append(.output(secrets.sanitized(line), isHighlighted: true, isNote: isNote))
  }

  func note(_ text: String) { announce("(\(text))", isNote: true) }

  func log(_ line: String, isHighlighted: Bool = false, isNote: Bool = false) throws {
    let line = secrets.sanitized(line)
    effects.append(.output(line, isHighlighted: isHighlighted, isNote: isNote))
    try output.append(line, at: clock)
  }

  /// Returns the work of the host's processes. Call this once, at the end of the run.
  func finishUsage() -> [PhaseUsage] {
    usage.close(virtual)
    return usage.phases(of: name, isClient: index >= cluster.nodes)
  }

  // MARK: Process exit

  var hasDiskError: Bool { diskCondition.excusesExit(at: clock) }

  /// Throws if one of the program's processes crashed or reported a crash in `lines`, unless the crash is allowed.
  ///
  /// - Returns: whether an allowed crash terminated the program.
  func checkCrashes(of process: any HostedProcess, _ lines: [String], allowed: [TextPattern]) throws -> Bool {
    let crashes = lines.compactMap(ProcessCrash.init(reportedIn:)) + process.takeCrashes()
    for crash in crashes {
      let isAllowed = crash.isAllowed(by: allowed) || crash.isAbort && hasDiskError
      let refused = dispensableCalls.suspect(in: process)
      let failure = isAllowed ? nil : output.recent.failure(after: crash, and: refused, at: clock)
      note(crash.description)
      if let failure, !configuration.allows(failure) { throw failure }
    }
    return crashes.contains(where: \.endsProgram)
  }

  /// Ends the incarnation after its program exits, by throwing `AllowedExit` or a `ProcessFailure`.
  ///
  /// - Parameter subject: a prefix for the description of the exit.
  func exit(
    after end: ProcessEnd, of process: any HostedProcess, isAllowed: Bool, isWorkDone: Bool = false,
    subject: String = ""
  ) throws {
    let failure = failure(after: end, of: process, subject: subject)
    guard isAllowed || hasDiskError || configuration.allows(failure), end.limit == nil else { throw failure }
    let (detail, clues) = isWorkDone ? ("\(end)", [end.clue]) : (failure.detail, failure.clues)
    stepObservations.exit = (isWorkDone ? .workDone : hasDiskError ? .diskError : .failure, detail, clues)
    note("the process \(end)")
    throw AllowedExit()
  }

  /// Creates the failure for an unexpected process exit, including possible causes.
  func failure(after end: ProcessEnd, of process: any HostedProcess, subject: String = "") -> ProcessFailure {
    var remarks = end == .exited(0) ? ["A server must stay in the foreground"] : []
    if let refusal = network.failedAttempt { remarks.append("It had tried to \(refusal)") }
    return output.recent.failure(
      after: end, and: dispensableCalls.suspect(in: process), subject: subject, remarks: remarks,
      isIsolated: image != nil && image?.container == nil, at: clock)
  }
}
