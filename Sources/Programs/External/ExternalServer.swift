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
  private static let initTimer = TimerID(1)
  /// How long a program may take until it answers `init`, and how many messages it may write at one moment.
  private static let mostInitTime = Nanoseconds.seconds(10)
  private static let mostMessages = 100_000
  /// How many lines of standard error explain the end of a program.
  private static let errorLines = 5

  private let id: Int
  private let plan: ExternalPlan
  private let command: ProcessCommand
  private let place: Place
  private var running: Running?
  private var isInitialized = false
  /// The messages that have arrived before the program was initialized.
  private var waiting: [[UInt8]] = []
  /// When the timer is set to fire, on the monotonic clock.
  private var due: Int64?
  private var (sent, received) = (UInt64(0), UInt64(0))
  /// The last lines of standard error, and those of the last step.
  private var errors: [String] = []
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
    (problem, newErrors) = (nil, [])
    switch input {
    case .started(let disk): start(disk, &context, &effects)
    case .message(let message, _):
      received += 1
      if isInitialized { running?.process.write(message.line) } else { waiting.append(message.line) }
    case .timerFired(Self.initTimer):
      guard !isInitialized, running != nil else { return }
      return end(
        "process-answers", "did not answer `init` within \(Self.mostInitTime.count / 1_000_000_000) s", &effects)
    case .timerFired: due = nil
    case .writeCompleted(let token): finish(token, succeeded: true)
    case .writeFailed(let token): finish(token, succeeded: false)
    case .connectionClosed, .undelivered, .request, .workDone, .resources, .admin: return
    }
    run(&context, &effects)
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
      return end("process-starts", "\(error)", &effects)
    }
    effects.append(.setTimer(Self.initTimer, after: Self.mostInitTime))
    write([
      "type": "init", "msg_id": 1, "node_id": .text(plan.names[id]),
      "node_ids": .list(plan.names.prefix(plan.nodes).map { .text($0) }),
    ])
  }

  private var isRealTime: Bool { command.isRealTime || VirtualMachine.obstacle != nil }

  /// Gives the program a message of the simulator itself.
  private func write(_ body: [String: JSON]) {
    running?.process.write(ExternalMessage(.request, from: Self.host, to: plan.names[id], body).line)
  }

  /// The name under which the simulator initializes the nodes. Clients are numbered from 1.
  private static let host = "c0"

  /// The program cannot go on. The host starts it again after a while.
  private mutating func end(_ invariant: StaticText, _ what: String, _ effects: inout Effects<External>) {
    running = nil
    let words = errors.isEmpty ? "" : ". The end of its standard error:\n" + errors.joined(separator: "\n")
    problem = ExternalProblem(invariant: invariant, node: id, detail: "\(plan.names[id]) \(what)\(words)")
    effects.append(.exit("the program ended"))
  }

  // MARK: Running

  private mutating func run(_ context: inout StepContext, _ effects: inout Effects<External>) {
    while let process = running?.process {
      let turn = process.run(monotonic: context.monotonic.nanoseconds, wall: context.shownWall.nanoseconds)
      if let doubt = turn.doubt { notRepeatable = "\(plan.names[id]) \(doubt)" }
      take(process.takeErrors())
      // The host notes that the clock was read.
      if turn.readsWall { _ = context.wall }
      place.disk.take(turn, process.takeSyncs(), &effects)
      let lines = process.takeLines()
      var hasStarted = false
      for line in lines where !line.isEmpty {
        if let problem = pass(line, &hasStarted, &effects) { return end("messages-are-valid", problem, &effects) }
      }
      if let how = process.end { return end(how.hangs ? "process-waits" : "process-runs", "\(how)", &effects) }
      if lines.count > Self.mostMessages {
        return end(
          "process-waits",
          "wrote \(lines.count) messages at one moment of virtual time; the limit is \(Self.mostMessages)", &effects
        )
      }
      // What was waiting reaches the program at the same moment.
      guard hasStarted else { return setTimer(turn.next, context, &effects) }
    }
  }

  private mutating func take(_ lines: [String]) {
    guard !lines.isEmpty else { return }
    newErrors += lines
    errors = (errors + lines).suffix(Self.errorLines)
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
      guard !isInitialized, body["in_reply_to"] == 1 else { return nil }
      if body["type"] == "error" { return "answered `init` with an error: '\(text)'" }
      initialize()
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
    effects.send(ExternalMessage(kind, line: line, body: body), to: endpoint)
    return nil
  }

  private mutating func initialize() {
    isInitialized = true
    if plan.workload == .broadcast {
      // Every node is a neighbor of every other.
      let nodes = plan.names.prefix(plan.nodes)
      let neighbors = nodes.map { node in (node, JSON.list(nodes.filter { $0 != node }.map { .text($0) })) }
      write(["type": "topology", "msg_id": 2, "topology": .object(Dictionary(uniqueKeysWithValues: neighbors))])
    }
    for line in waiting { running?.process.write(line) }
    waiting = []
  }

  private func finish(_ token: WriteToken, succeeded: Bool) {
    if let number = place.disk.end(token) { running?.process.finish(number, succeeded: succeeded) }
  }
}
