import FaultlineHistories
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineStorage
import FaultlineWorld

/// What a host offers to its role and its tasks.
extension MachineHost {
  /// How many lines a process may write in one virtual second.
  private static let mostLines = 200_000
  /// How long after an error of its disk a program may exit.
  private static let timeToExit = Nanoseconds.seconds(10)

  /// Replaces the placeholders in a text.
  func expand(_ text: String, _ more: [String: String] = [:]) -> String {
    expandLists(text).replacingPlaceholders { more[$0] ?? placeholders[$0] }
  }

  func expandLists(_ text: String) -> String { text.replacingLists { cluster.list($0, for: index, life.absent) } }

  /// Replaces the placeholders in a regular expression by patterns for their values.
  func pattern(_ text: String) -> TextPattern? {
    // The address 10.0.0.1 must not match 10.0.0.10.
    TextPattern(text.replacingPlaceholders { placeholders[$0].map { #"(?<!\d)\Q\#($0)\E(?!\d)"# } })
  }

  /// Lets the processes run in this step.
  func wake() { runAt = clock }

  /// Starts a process, which runs in this step.
  ///
  /// - Parameter number: tells the processes of an incarnation apart, so that each has its own random numbers.
  func launch(_ command: ProcessCommand, number: UInt64, hasInput: Bool, mergesOutput: Bool) throws
    -> any HostedProcess
  {
    guard let machine else { preconditionFailure("a host starts before its processes") }
    var command = command
    let path = command.environment["PATH"] ?? ""
    command.words[0] = image?.program(command.words[0], searching: path, in: virtual?.root) ?? command.words[0]
    if case .shared(let run) = kind { command.environment["TMPDIR"] = run.temporaryDirectory(for: name) }
    if case .realTime(let run, _) = kind { command.environment["TMPDIR"] = run.temporaryDirectory(for: name) }
    var digest = Digest()
    digest.fold(seed, number)
    runAt = clock
    return try machine.start(command, seed: digest.words.low, hasInput: hasInput, mergesOutput: mergesOutput)
  }

  /// Writes a line to the input of a process, which reads it in this step.
  func write(_ line: [UInt8], to process: any HostedProcess) {
    process.write(line)
    runAt = clock
  }

  func send(_ line: LineMessage, to receiver: Endpoint) { effects.send(.line(line), to: receiver) }

  /// Begins an operation that the client has chosen, and returns its number.
  func begin(_ operation: Operation) -> RequestID {
    let clients = cluster.names.count - cluster.nodes
    let request = RequestID(operations * UInt64(clients) + UInt64(index - cluster.nodes))
    operations += 1
    effects.append(.begin(request, Boxed(operation)))
    return request
  }

  /// Passes an operation of the workload to the client.
  func send(_ operation: Operation, _ request: RequestID) throws {
    let replacement = ledger.witness?.replacement(for: operation)
    if let replacement { effects.append(.begin(request, Boxed(replacement))) }
    try role?.begin(replacement ?? operation, request, nil, on: self)
  }

  func send(_ probe: Probe) throws {
    effects.append(.begin(probe.request, Boxed(probe.operation)))
    try role?.begin(probe.operation, probe.request, probe, on: self)
  }

  /// Tells from the sentence of a loss whether a power loss may cause it; nil if it may cause any.
  var mayLose: ((String) -> Bool)? {
    allowedLosses.map { [name] allowed in { allowed.contains(CrashState.Loss.subject(of: "\(name): \($0)")) } }
  }

  /// Takes a line from the library or the file for assertions.
  func take(statement line: String) throws {
    guard !ProgramAssertion.isBookkeeping(line) else { return takeGuidance(in: line) }
    try log(line)
    (role as? ServerNode)?.read(line, on: self)
    life.template?.take(line, on: self)
    guard !takeAssertion(in: line), Value(line: line) == nil else { return }
    statements.assertions.append(.malformed("wrote '\(line.prefix(200))' as an assertion; expected a JSON object"))
  }

  /// Takes the assertion that a line of output states. Returns false if it is about something else.
  @discardableResult
  func takeAssertion(in line: String) -> Bool {
    takeGuidance(in: line)
    guard let assertion = ProgramAssertion(line) else { return false }
    statements.assertions.append(assertion)
    if listsSightings, case .awaited(let property, holds: true) = assertion {
      observer.sightings.append(.progress(secrets.sanitized(property), score: 0))
    }
    return true
  }

  func takeGuidance(in line: String) {
    guard listsSightings, let (name, score) = ProgramAssertion.guidance(in: line) else { return }
    observer.sightings.append(.progress(secrets.sanitized(name), score: score))
  }

  /// Writes a remark of the host, which no verdict quotes as the output of a program.
  func note(_ text: String) { effects.append(.output("(\(secrets.sanitized(text)))", isHighlighted: true)) }

  func log(_ line: String, isHighlighted: Bool = false) throws {
    let line = secrets.sanitized(line)
    effects.append(.output(line, isHighlighted: isHighlighted))
    recentOutput.append(line, at: clock)
    let second = clock.nanoseconds / 1_000_000_000
    if second != flood.second { flood = (second, 0) }
    flood.lines += 1 + line.utf8.count / 500
    guard flood.lines > Self.mostLines else { return }
    throw ProcessFailure(
      limit: "the amount of output", "wrote more than \(Self.mostLines) lines, or 100 MB, in one virtual second")
  }

  // MARK: The end of a process

  /// A program that cannot write, or whose files are damaged, is right to exit or to abort, but not to crash in another way.
  var hasDiskError: Bool { isDamaged || diskErrorAt.map { clock - $0 <= Self.timeToExit } ?? false }

  /// Throws if a process of the program has crashed, or has reported a defect in these lines, and was not allowed to.
  ///
  /// - Returns: whether an allowed crash has ended the program.
  func judgeCrashes(of process: any HostedProcess, _ lines: [String], allowed: [TextPattern]) throws -> Bool {
    let crashes = lines.compactMap(ProcessCrash.init(reportedIn:)) + process.takeCrashes()
    for crash in crashes {
      let isAllowed = crash.isAllowed(by: allowed) || crash.isAbort && hasDiskError
      let refused = dispensableCalls.suspect(in: process)
      let failure = isAllowed ? nil : recentOutput.failure(after: crash, and: refused, at: clock)
      try log("(\(crash.description))", isHighlighted: true)
      if let failure { throw failure }
    }
    return crashes.contains(where: \.endsProgram)
  }

  /// Ends the incarnation after the end of its program.
  ///
  /// - Parameter subject: words before the description of the end.
  func exit(
    after end: ProcessEnd, of process: any HostedProcess, isAllowed: Bool, isWorkDone: Bool = false,
    subject: String = ""
  ) throws {
    guard isAllowed || hasDiskError, end.limit == nil else {
      throw failure(after: end, of: process, subject: subject)
    }
    let detail = isWorkDone ? "\(end)" : failure(after: end, of: process, subject: subject).detail
    statements.exit = (isWorkDone ? .workDone : hasDiskError ? .diskError : .failure, detail)
    try log("(the process \(end))", isHighlighted: true)
    throw AllowedExit()
  }

  /// Describes the end of a process that should not have ended, with what may have caused it.
  func failure(after end: ProcessEnd, of process: any HostedProcess, subject: String = "") -> ProcessFailure {
    var remarks = end == .exited(0) ? ["A server has to stay in the foreground"] : []
    if let refusal = network.refusal { remarks.append("It had tried to \(refusal)") }
    return recentOutput.failure(
      after: end, and: dispensableCalls.suspect(in: process), subject: subject, remarks: remarks,
      isIsolated: image != nil && image?.container == nil, at: clock)
  }
}
