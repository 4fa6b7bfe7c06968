import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineWorld

/// A command that runs on a host, and again some time after each end, until its owner drops it.
final class Job {
  struct Result {
    let output: [String]
    /// `it ended with exit code 1, and wrote “…”`; nil if the command has succeeded.
    let failure: String?
    /// Whether the program was not found, or could not be executed.
    let isMissing: Bool
  }

  /// With `backsOff`, the pause grows by a twentieth with each failure.
  private static let backoffDivisor: Int64 = 20

  private let command: ServerCommand
  private let values: [String: String]
  /// Stands before each line in the log; nil if nothing is logged.
  private let label: String?
  private var pause: Nanoseconds
  var backsOff = false
  private let timeout: Nanoseconds?
  private var process: (any HostedProcess)?
  private var output: [String] = []
  /// When the command starts, or is killed.
  private(set) var deadline: Instant

  /// - Parameter values: those of further placeholders.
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

  func skipPause() { if process == nil { deadline = .zero } }

  /// Returns the result if the command has just ended.
  func advance(on host: MachineHost) throws -> Result? {
    guard let process else { return deadline <= host.clock ? try start(on: host) : nil }
    for line in process.takeText() {
      if let label { try host.log("[\(label)] \(line)") }
      host.takeAssertion(in: line)
      output = output.suffix(200) + [line]
    }
    guard let end = process.end else {
      return deadline <= host.clock ? finish("did not end in time", on: host) : nil
    }
    guard end.limit == nil else { throw host.failure(after: end, of: process, subject: "ran a command that ") }
    return finish(end == .exited(0) ? nil : end.description, isMissing: end.isMissingProgram, on: host)
  }

  private func start(on host: MachineHost) throws -> Result? {
    if let label { try host.log("[\(label)] $ \(host.expand(command.line, values))", isHighlighted: true) }
    host.jobs += 1
    deadline = timeout.map { host.clock + $0 } ?? .never
    do {
      // The numbers of operations are smaller.
      process = try host.program.launch(command, number: 1 << 62 + host.jobs, values, mergesOutput: true, on: host)
      return nil
    } catch {
      return finish("did not run: \(error)", isMissing: true, on: host)
    }
  }

  private func finish(_ failure: String?, isMissing: Bool = false, on host: MachineHost) -> Result {
    process = nil
    if backsOff, failure != nil { pause = pause + pause / Self.backoffDivisor }
    deadline = host.clock + pause
    let lines = exchange(&output, with: [])
    let last =
      lines.last { !$0.allSatisfy(\.isWhitespace) }.map {
        ", and wrote “\(host.secrets.sanitized($0).prefix(300))”"
      } ?? ""
    return Result(
      output: lines, failure: failure.map { "`\(command.line.prefix(80))` \($0)\(last)" }, isMissing: isMissing)
  }
}

extension ProcessEnd {
  /// A shell exits with 127 if it does not find a program, and with 126 if it cannot execute it.
  var isMissingProgram: Bool { self == .exited(126) || self == .exited(127) }
}

/// The command of an action, or an `init` command.
final class CommandTask: HostTask {
  /// The number of the action; nil for none.
  let action: UInt32?
  private let job: Job
  private let retries: Bool
  private let finish: (MachineHost, _ failure: String?) -> Void

  init(
    _ job: Job, action: UInt32? = nil, retries: Bool = false,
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
    host.lastError = retries ? result.failure : nil
    guard host.lastError == nil else { return true }
    finish(host, result.failure)
    return false
  }
}

extension MachineHost {
  func carryOut(_ order: Order) {
    tasks.removeAll { ($0 as? CommandTask)?.action == order.number }
    lastError = nil
    wake()
    guard let step = order.task as? OperatorStep else { return }
    let subject = cluster.placeholders(of: order.subject.index)
    let values = ["node": subject["name"] ?? "", "node.ip": subject["ip"] ?? ""]
    var failure: String?
    switch step.kind {
    case .run:
      let job = Job(step.command, values, label: "run", pause: .milliseconds(500))
      let task = CommandTask(job, action: order.number, retries: step.retries) {
        $0.observer.news.append(.finished(order.number, failure: $1))
      }
      return tasks.append(task)
    case .signal:
      let isSent = (role as? ServerNode)?.signal(step.signal, to: step.process, on: self) ?? false
      failure = isSent ? nil : "\(step.process.map { "no process \($0)" } ?? "no server") runs"
    case .files:
      for (name, text) in step.files.sorted(by: { $0.key < $1.key }) {
        note("an action writes \(name)")
        do { try disk?.create(name, expand(text, values)) } catch { failure = "\(error)" }
      }
    case .stop, .start, .retire, .wait: preconditionFailure("the simulation takes these steps")
    }
    observer.news.append(.finished(order.number, failure: failure))
  }
}
