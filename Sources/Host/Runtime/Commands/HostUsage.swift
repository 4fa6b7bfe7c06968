import FaultlinePrimitives
import FaultlineProcesses
import FaultlineScenarios

/// Attributes the work of a host's machine to phases. This measurement never affects the run.
package struct HostUsage {
  /// The time after which a server that is ready counts as started even if it does not listen on a port.
  private static let maxTimeToListen = Nanoseconds.seconds(1)

  private var totals: [CPUPhase: ProcessUsage] = [:]
  private var serverPhase = CPUPhase.running
  private var serverStart: Instant?
  /// What the present machine had used at the last call of `collect`.
  private var collected = MachineUsage()

  package mutating func recordServerStart(on machine: VirtualMachine?, at now: Instant) {
    collect(from: machine)
    serverPhase = serverStart == nil ? .firstStart : .restart
    serverStart = now
  }

  /// Ends the phase of a server's start once the server is ready and listens.
  package mutating func observe(
    _ machine: VirtualMachine?, isReady: @autoclosure () -> Bool, _ network: MachineNetwork
  ) {
    guard serverPhase != .running, let serverStart, isReady() else { return }
    guard network.stack.acceptsConnections || network.stack.clock - serverStart > Self.maxTimeToListen else {
      return
    }
    collect(from: machine)
    serverPhase = .running
  }

  /// Adds the remaining usage of a machine that is replaced, or whose run has ended.
  mutating func close(_ machine: VirtualMachine?) {
    collect(from: machine)
    collected = MachineUsage()
  }

  private mutating func collect(from machine: VirtualMachine?) {
    guard let usage = machine?.usage else { return }
    totals[.sandbox, default: ProcessUsage()] += usage.sandbox - collected.sandbox
    totals[serverPhase, default: ProcessUsage()] += usage.server - collected.server
    totals[.commands, default: ProcessUsage()] += usage.commands - collected.commands
    collected = usage
  }

  /// Returns the usage of each phase. All clients share one name, and their programs share one phase.
  func phases(of name: String, isClient: Bool) -> [PhaseUsage] {
    CPUPhase.allCases.compactMap { phase in
      guard let usage = totals[phase], usage != ProcessUsage() else { return nil }
      guard isClient else { return PhaseUsage(node: name, phase: phase, usage) }
      return PhaseUsage(node: "clients", phase: phase == .sandbox ? phase : .clients, usage)
    }
  }
}
