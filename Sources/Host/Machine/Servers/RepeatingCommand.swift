import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses

/// A command that runs repeatedly on a host, with a pause after each exit, until its owner releases it.
final class RepeatingCommand {
  struct Result {
    let output: [String]
    /// A description of the failure with the command's last output line, or nil if the command succeeded.
    let failure: FailureReason?
    /// Whether the program was not found, or could not be executed.
    let isMissing: Bool
    let duration: Nanoseconds
  }

  /// The divisor for the backoff increment. If `backsOff` is set, each failure lengthens the delay between attempts
  /// by one twentieth (5%).
  private static let backoffDivisor: Int64 = 20

  private let command: ServerCommand
  private let values: [String: String]
  /// The prefix of each logged output line, or nil to disable logging.
  private let label: String?
  private var pause: Nanoseconds
  var backsOff = false
  /// A shorter pause that applies after a success; nil if there is none.
  var pauseAfterSuccess: Nanoseconds?
  private var startedAt = Instant.zero
  private let timeout: Nanoseconds?
  private var process: (any HostedProcess)?
  private var output: [String] = []
  /// If the command is running, the time at which it will be killed. Otherwise, the time at which it next starts.
  private(set) var deadline: Instant

  /// Creates a repeating command that first runs at `start`. `values` defines additional placeholders.
  init(
    _ command: ServerCommand, _ values: [String: String] = [:], label: String? = nil,
    pause: Nanoseconds = .milliseconds(100), timeout: Nanoseconds? = nil, start: Instant = .zero
  ) {
    deadline = start
    self.command = command
    self.values = values
    self.label = label
    self.pause = pause
    self.timeout = timeout
  }

  /// Creates the command of a `run` action.
  convenience init(_ action: OperatorAction, _ values: [String: String]) {
    self.init(action.command, values, label: "run", pause: .milliseconds(500))
  }

  func skipPause() { if process == nil { deadline = .zero } }

  /// Starts or polls the command. Returns its result if it just ended.
  func advance(on host: MachineHost) throws -> Result? {
    guard let process else { return deadline <= host.clock ? start(on: host) : nil }
    for line in process.takeText() {
      if let label { try host.log("[\(label)] \(line)") }
      host.takeAssertion(in: line)
      output = output.suffix(200) + [line]
    }
    guard let end = process.end else {
      return deadline <= host.clock
        ? finish(FailureReason("did not end in time", [.kind("timeout")]), on: host) : nil
    }
    guard end.limit == nil else { throw host.failure(after: end, of: process, subject: "ran a command that ") }
    let failure = end == .exited(0) ? nil : FailureReason(end.description, [end.clue])
    return finish(failure, isMissing: end.isMissingProgram, on: host)
  }

  private func start(on host: MachineHost) -> Result? {
    if let label { host.announce("[\(label)] $ \(host.expand(command.line, values))") }
    let number = host.seeds.nextCommandNumber()
    startedAt = host.clock
    deadline = timeout.map { host.clock + $0 } ?? .never
    do {
      process = try host.program.launch(command, number: number, values, mergesOutput: true, on: host)
      return nil
    } catch {
      return finish(FailureReason("did not run: \(error)", [.kind("not-started")]), isMissing: true, on: host)
    }
  }

  private func finish(_ failure: FailureReason?, isMissing: Bool = false, on host: MachineHost) -> Result {
    process = nil
    if backsOff, failure != nil { pause = pause + pause / Self.backoffDivisor }
    deadline = host.clock + min(pause, failure == nil ? pauseAfterSuccess ?? pause : pause)
    let duration = max(.zero, host.clock - startedAt)
    let lines = exchange(&output, with: [])
    guard let failure else { return Result(output: lines, failure: nil, isMissing: isMissing, duration: duration) }
    let last = lines.last { !$0.allSatisfy(\.isWhitespace) }.map(host.secrets.sanitized)
    let quotation = last.map { ", and wrote “\($0.prefix(300))”" } ?? ""
    let reason = FailureReason(
      "`\(command.line.prefix(80))` \(failure)\(quotation)", failure.clues + [.message(last ?? "")])
    return Result(output: lines, failure: reason, isMissing: isMissing, duration: duration)
  }
}

extension ProcessEnd {
  /// Whether the exit code is a shell's 127 (program not found) or 126 (not executable).
  var isMissingProgram: Bool { self == .exited(126) || self == .exited(127) }
}

/// A task that runs an `init` command or the command of an operator action.
final class CommandTask: HostTask {
  /// The number that identifies the operator action, or nil for an `init` command.
  let action: UInt32?
  private let job: RepeatingCommand
  private let retries: Bool
  private let finish: (MachineHost, _ failure: String?) -> Void

  init(
    _ job: RepeatingCommand, action: UInt32? = nil, retries: Bool = false,
    finish: @escaping (MachineHost, _ failure: String?) -> Void
  ) {
    self.job = job
    self.action = action
    self.retries = retries
    self.finish = finish
  }

  var deadline: Instant { job.deadline }

  func advance(on host: MachineHost) throws -> Bool {
    guard let result = try job.advance(on: host) else { return true }
    host.lastError = retries ? result.failure?.description : nil
    guard host.lastError == nil else { return true }
    finish(host, result.failure?.description)
    return false
  }
}

extension MachineHost {
  func perform(_ order: ActionCommand) {
    removeTasks(ofAction: order.number)
    lastError = nil
    wake()
    guard let action = order.task as? OperatorAction else { return }
    let subject = cluster.placeholders(of: order.subject.index)
    let values = ["node": subject["name"] ?? "", "node.ip": subject["ip"] ?? ""]
    guard action.kind == .run else {
      let failure = apply(action, values)
      return observer.notifications.append(.finished(order.number, failure: failure))
    }
    let task = CommandTask(RepeatingCommand(action, values), action: order.number, retries: action.retries) {
      $0.observer.notifications.append(.finished(order.number, failure: $1))
    }
    add(task)
  }

  /// Performs a `signal` or `files` action. Returns the reason if it fails.
  func apply(_ action: OperatorAction, _ values: [String: String]) -> String? {
    var failure: String?
    switch action.kind {
    case .signal:
      let isSent = (role as? ServerNode)?.signal(action.signal, to: action.process, on: self) ?? false
      failure = isSent ? nil : "\(action.process.map { "no process \($0)" } ?? "no server") is running"
    case .files:
      for (name, text) in action.files.sorted(by: { $0.key < $1.key }) {
        note("an action writes \(name)")
        do { try disk?.create(name, expand(text, values)) } catch { failure = "\(error)" }
      }
    default: preconditionFailure("the caller must handle the other actions itself")
    }
    return failure
  }
}
