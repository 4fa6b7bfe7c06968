import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios

/// Starts the processes of a host, and schedules them.
package final class HostProcesses {
  /// The machine that runs the processes, or nil while the host has needed none.
  package private(set) var machine: VirtualMachine?
  /// The file system of an isolated machine.
  package var image: MachineImage?
  /// Replaces `TMPDIR` on a machine that shares the file system of the physical one.
  package var temporaryDirectory: String?
  /// Creates the machine when the first process starts on a host whose role needs none.
  package var createMachine: () throws -> Void = { preconditionFailure("this host cannot start processes") }
  /// How the commands of the host's most recent role start. Background tasks start theirs in the same way.
  package var launcher = Launcher()
  package var schedule = HostSchedule()
  package var seeds = ProcessSeeds(incarnationSeed: 0)
  package var dispensableCalls = DispensableCalls()
  package var usage = HostUsage()
  package var clock = Instant.zero

  package func install(_ machine: VirtualMachine) {
    usage.close(self.machine)
    self.machine = machine
  }

  /// Returns the work of the processes so far.
  package func usage(of name: String, isClient: Bool) -> [PhaseUsage] {
    var usage = usage
    usage.close(self.machine)
    return usage.phases(of: name, isClient: isClient)
  }

  /// Schedules the processes to run in the current step.
  package func wake() { schedule.run(at: clock) }

  /// Starts a process and schedules it to run in the current step.
  ///
  /// - Parameter number: identifies the process within the incarnation, so that each process gets its own random
  ///   seed.
  package func launch(_ command: ProcessCommand, number: UInt64, hasInput: Bool = false, mergesOutput: Bool) throws
    -> HostedProcess
  {
    if machine == nil { try createMachine() }
    guard let machine else { preconditionFailure("a host must install the machine that it creates") }
    var command = command
    let path = command.environment["PATH"] ?? ""
    command.arguments[0] =
      image?.program(command.arguments[0], searching: path, in: machine.root) ?? command.arguments[0]
    if let temporaryDirectory { command.environment["TMPDIR"] = temporaryDirectory }
    wake()
    return try machine.start(
      command, seed: seeds.seed(ofProcess: number), hasInput: hasInput, mergesOutput: mergesOutput)
  }

  /// Writes a line to the standard input of a process and schedules it to run in the current step.
  package func write(_ line: [UInt8], to process: HostedProcess) {
    process.write(line)
    wake()
  }
}

/// The environment, user and directory with which the commands of a node or a client start.
package struct Launcher: Sendable {
  /// The values may contain placeholders and secrets.
  package var environment: [String: String] = [:]
  package var shufflesThreads = false
  package var isContended = false
  /// Nil outside of an image.
  package var container: (account: ContainerImage.Account, directory: String)?

  package init() {}
}

extension HostContext {
  /// Expands the placeholders in a command. Only a node list can expand to several arguments.
  ///
  /// - Parameter extraValues: the values of additional placeholders.
  package func prepare(_ command: ServerCommand, _ extraValues: [String: String] = [:]) -> ProcessCommand {
    let launcher = processes.launcher
    var prepared = ProcessCommand(
      command.mapStrings(expandLists).arguments.map { expand(secrets.revealed(in: $0), extraValues) },
      environment: launcher.environment.mapValues { expand(secrets.revealed(in: $0)) },
      shufflesThreads: launcher.shufflesThreads)
    prepared.isContended = launcher.isContended
    guard let (account, directory) = launcher.container else { return prepared }
    prepared.account = account
    prepared.directory = directory
    prepared.environment["HOME"] = prepared.environment["HOME"] ?? account.home
    return prepared
  }
}
