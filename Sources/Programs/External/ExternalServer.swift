import Node
import Primitives
import Processes
import Telemetry

/// A node: a process that runs an unmodified program.
package struct ExternalServer: Sendable {
  /// What belongs to a node in all of its incarnations. The simulation uses it from one thread.
  final class Place: @unchecked Sendable {
    let run: RunFolder
    let disk: HostedDisk
    let errors: String
    /// The beginning of the run, for processes that run in real time.
    let start: RealTimeProcess.Start

    init(_ run: RunFolder, _ start: RealTimeProcess.Start, node: String) {
      self.run = run
      self.start = start
      disk = HostedDisk(run.folder(for: node))
      errors = run.errors(of: node)
    }
  }

  /// The running process. The simulation uses it from one thread.
  private final class Running: @unchecked Sendable {
    let process: any HostedProcess
    init(_ process: any HostedProcess) { self.process = process }
  }

  private static let wakeTimer = TimerID(0)
  private static let answerTimer = TimerID(1)
  /// How long a program may take to answer a request of the simulator, and how many messages it may write at one moment.
  private static let mostAnswerTime = Nanoseconds.seconds(10)
  private static let mostMessages = 100_000

  private let id: Int
  private let plan: ExternalPlan
  private let command: ProcessCommand
  private let place: Place
  private var running: Running?
  private var isInitialized = false
  /// The request of the simulator that the program has not answered yet.
  private(set) var awaited: (type: String, number: Int64)?
  /// Whether the program has sent a message to another node in this incarnation.
  private var hasAskedNodes = false
  /// The messages that wait until the program is initialized.
  private var waiting: [[UInt8]] = []
  /// When the timer is set to fire, on the monotonic clock.
  private var due: Int64?
  private var (sent, received) = (UInt64(0), UInt64(0))
  /// The last lines of standard error, and those of the last step.
  private var errors = RecentOutput()
  private(set) var startedFiles: [String] = []
  private(set) var newErrors: [String] = []
  private(set) var problem: ExternalProblem?
  /// Why a repetition of the run may differ; nil if it cannot.
  private(set) var notRepeatable: String?

  init(id: Int, _ plan: ExternalPlan, _ command: ProcessCommand, _ place: Place) {
    self.id = id
    self.plan = plan
    self.command = command
    self.place = place
  }

  var details: [(name: StaticText, value: Detail)] {
    let state: StaticText = running == nil ? "has ended" : isInitialized ? "runs" : "starts"
    return [("process", .word(state)), ("sent", .number(sent)), ("received", .number(received))]
      + (errors.last.map { [("last output", .text($0))] } ?? [])
  }

  mutating func step(
    _ input: Input<External>, _ context: inout StepContext, _ effects: inout Effects<External>
  ) {
    problem = nil
    newErrors = []
    startedFiles = []
    switch input {
    case .started(let disk): start(disk, &context, &effects)
    case .message(let message, _):
      received += 1
      if isInitialized || mayArriveDuringInit(message) {
        running?.process.write(message.line)
      } else {
        waiting.append(message.line)
      }
    case .timerFired(Self.answerTimer):
      guard let awaited, running != nil else { return }
      let seconds = Self.mostAnswerTime.count / 1_000_000_000
      return end(violating: "process-answers", "did not answer `\(awaited.type)` within \(seconds) s", &effects)
    case .timerFired: due = nil
    case .writeCompleted(let token): finish(token, succeeded: true)
    case .writeFailed(let token): finish(token, succeeded: false)
    case .connectionClosed, .undelivered, .request, .workDone, .resources, .admin: return
    }
    run(&context, &effects)
  }

  /// A program may use a service or ask other nodes before it answers `init`.
  private func mayArriveDuringInit(_ message: ExternalMessage) -> Bool {
    let kind = ExternalMessage.Kind(rawValue: message.kind)
    return kind == .service || kind == .message && hasAskedNodes
  }

  // MARK: Start and end

  private mutating func start(
    _ disk: Recovered<FolderRecord>, _ context: inout StepContext, _ effects: inout Effects<External>
  ) {
    place.disk.recover(disk, losesWrites: isRealTime ? false : nil)
    let seed = context.choose(.processSeed, slot: 0, below: .max)
    do {
      running = Running(
        isRealTime
          ? try RealTimeProcess(command, folder: place.disk.folder.path, errors: place.errors, since: place.start)
          : try VirtualProcess(command, folder: place.disk.folder.path, seed: seed))
    } catch {
      return end(violating: "process-starts", "\(error)", &effects)
    }
    let nodes = plan.names.prefix(plan.nodes).map(JSON.text)
    ask("init", number: 1, ["node_id": .text(plan.names[id]), "node_ids": .list(nodes)], &effects)
  }

  private var isRealTime: Bool { command.isRealTime || VirtualMachine.obstacle != nil }

  /// Gives the program a request of the simulator itself.
  private mutating func ask(
    _ type: String, number: Int64, _ members: [String: JSON], _ effects: inout Effects<External>
  ) {
    awaited = (type, number)
    effects.append(.setTimer(Self.answerTimer, after: Self.mostAnswerTime))
    let body = members.merging(["type": .text(type), "msg_id": .integer(number)]) { $1 }
    running?.process.write(ExternalMessage(.request, from: Self.host, to: plan.names[id], body).line)
  }

  /// The name under which the simulator initializes the nodes. Clients are numbered from 1.
  private static let host = "c0"

  /// The program cannot go on. The host starts it again after a while.
  private mutating func end(_ failure: ProcessFailure?, _ effects: inout Effects<External>) {
    running = nil
    problem = failure.map { ExternalProblem(node: id, failure: $0) }
    effects.append(.exit("the program ended"))
  }

  private mutating func end(violating invariant: StaticString, _ what: String, _ effects: inout Effects<External>) {
    let words = errors.last.map { ". Its last line on standard error is “\($0.prefix(300))”" } ?? ""
    end(ProcessFailure(violating: invariant, what + words), &effects)
  }

  // MARK: Running

  private mutating func run(_ context: inout StepContext, _ effects: inout Effects<External>) {
    while let process = running?.process {
      let turn = process.run(monotonic: context.monotonic.nanoseconds, wall: context.shownWall.nanoseconds)
      if let doubt = turn.doubt { notRepeatable = "\(plan.names[id]) \(doubt)" }
      let written = process.takeErrors()
      newErrors += written
      for line in written { errors.append(line, at: context.monotonic) }
      startedFiles += process.takeStartedFiles()
      // The host notes that the clock was read.
      if turn.readsWall { _ = context.wall }
      place.disk.take(turn, process.takeSyncs(), &effects)
      let lines = process.takeLines()
      guard lines.count <= Self.mostMessages else {
        let type = (try? JSON(lines[lines.count / 2]))?["body"]?["type"]?.text ?? ""
        let detail = "wrote \(lines.count) messages, such as `\(type)`, at one moment of virtual time"
        return end(ProcessFailure(violating: MessageBudget.invariant, detail), &effects)
      }
      var hasStarted = false
      for line in lines where !line.isEmpty {
        guard let problem = pass(line, &hasStarted, &effects) else { continue }
        return end(violating: "messages-are-valid", problem, &effects)
      }
      let crashes = written.compactMap(ProcessCrash.init(reportedIn:)) + process.takeCrashes()
      if let crash = crashes.first(where: { !$0.isAllowed(by: command.allowedCrashes) }) {
        return end(errors.failure(after: crash, of: process, at: context.monotonic), &effects)
      }
      if crashes.contains(where: \.endsProgram) { return end(nil, &effects) }
      if let how = process.end {
        return end(errors.failure(after: how, of: process, isIsolated: false, at: context.monotonic), &effects)
      }
      // What was waiting reaches the program at the same moment.
      guard hasStarted else { return setTimer(turn.next, context, &effects) }
    }
  }

  private mutating func setTimer(_ next: Int64?, _ context: StepContext, _ effects: inout Effects<External>) {
    guard next != due else { return }
    due = next
    if let next {
      effects.append(.setTimer(Self.wakeTimer, after: max(.zero, Instant(nanoseconds: next) - context.monotonic)))
    } else {
      effects.append(.cancelTimer(Self.wakeTimer))
    }
  }

  /// Sends a line that the program has written. Returns what is wrong with it; nil if it is a message.
  private mutating func pass(_ line: [UInt8], _ hasStarted: inout Bool, _ effects: inout Effects<External>)
    -> String?
  {
    let text = String(decoding: line.prefix(200), as: UTF8.self)
    guard let message = try? JSON(line) else {
      return "wrote a line to standard output that is not JSON: '\(text)'; expected messages alone"
    }
    guard let receiver = message["dest"]?.text, let body = message["body"], body["type"]?.text != nil else {
      return "wrote a message without `dest`, or without a `type` in its `body`: '\(text)'"
    }
    guard receiver != Self.host else {
      guard let request = awaited, body["in_reply_to"]?.integer == request.number else { return nil }
      guard body["type"]?.text == "\(request.type)_ok" else {
        return "answered `\(request.type)` with '\(text)'; expected the type `\(request.type)_ok`"
      }
      awaited = nil
      guard !isInitialized else { return nil }
      initialize(&effects)
      hasStarted = true
      return nil
    }
    guard let endpoint = plan.endpoint(named: receiver) else {
      return "wrote a message to '\(receiver)', which does not exist: '\(text)'"
    }
    let host = endpoint.host.index
    let kind: ExternalMessage.Kind =
      host < plan.nodes ? .message : host < plan.nodes + plan.clients ? .reply : .service
    sent += 1
    if kind == .message { hasAskedNodes = true }
    effects.send(ExternalMessage(kind, line: line, body: body), to: endpoint)
    return nil
  }

  private mutating func initialize(_ effects: inout Effects<External>) {
    isInitialized = true
    if plan.workload == .broadcast {
      let neighbors = (0..<plan.nodes).map { node in
        (
          plan.names[node],
          JSON.list(plan.topology.neighbors(of: node, among: plan.nodes).map { .text(plan.names[$0]) })
        )
      }
      ask("topology", number: 2, ["topology": .object(Dictionary(uniqueKeysWithValues: neighbors))], &effects)
    }
    for line in waiting { running?.process.write(line) }
    waiting = []
  }

  private func finish(_ token: WriteToken, succeeded: Bool) {
    if let number = place.disk.end(token) { running?.process.finish(number, succeeded: succeeded) }
  }
}
