/// The work of real processes, together with the work of tracing them.
package struct ProcessUsage: Hashable, Codable, Sendable {
  /// The real CPU time in nanoseconds. Unlike the counts, it depends on the host.
  package var cpuNs: Int64 = 0
  /// The number of system calls that the tracer handled.
  package var calls: Int64 = 0
  /// The number of executables that were started.
  package var starts: Int64 = 0

  package init(cpuNs: Int64 = 0, calls: Int64 = 0, starts: Int64 = 0) {
    self.cpuNs = cpuNs
    self.calls = calls
    self.starts = starts
  }

  package static func += (sum: inout Self, other: Self) {
    sum = Self(cpuNs: sum.cpuNs + other.cpuNs, calls: sum.calls + other.calls, starts: sum.starts + other.starts)
  }

  package static func - (later: Self, earlier: Self) -> Self {
    Self(
      cpuNs: later.cpuNs - earlier.cpuNs, calls: later.calls - earlier.calls, starts: later.starts - earlier.starts)
  }
}

/// What the CPU time of a run was spent on.
package enum CPUPhase: String, CaseIterable, Codable, Sendable {
  /// Creating a host's namespaces, mounts and files.
  case sandbox
  /// A server's work until it is ready and listens.
  case firstStart = "first_start"
  case restart
  case running
  /// Setup commands, checks and actions.
  case commands
  case clients
  /// Everything else: the simulated network and disks, the built-in clients without a process, and the checks.
  case simulator
}

/// The usage of one node in one phase.
package struct PhaseUsage: Hashable, Codable, Sendable {
  /// The name of a node, `clients`, or `faultline` for the phase `simulator`.
  package let node: String
  package let phase: CPUPhase
  package var usage: ProcessUsage

  package init(node: String, phase: CPUPhase, _ usage: ProcessUsage) {
    self.node = node
    self.phase = phase
    self.usage = usage
  }
}
