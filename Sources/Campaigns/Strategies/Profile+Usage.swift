import FaultlinePrimitives
import FaultlineScenarios
import FaultlineText

extension HuntReport.Profile {
  /// Adds up the usage of several runs. Returns nil if no run had real processes.
  init?(_ usage: [PhaseUsage]) {
    func total(_ parts: [PhaseUsage]) -> ProcessUsage { parts.reduce(into: ProcessUsage()) { $0 += $1.usage } }
    let phases = usage.grouped(by: \.phase).map { (phase: $0.key, cpuNs: total($0.elements).cpuNs) }
    guard let largest = phases.max(by: { $0.cpuNs < $1.cpuNs }), largest.cpuNs > 0 else { return nil }
    let parts = usage.grouped { [$0.node, $0.phase.rawValue] }.map { key, parts in
      let sum = total(parts)
      return Part(node: key[0], phase: key[1], cpuNs: sum.cpuNs, calls: sum.calls, starts: sum.starts)
    }
    let share = HumanFormat.percent(100 * Double(largest.cpuNs) / Double(total(usage).cpuNs))
    let (subject, remediation) = largest.phase.advice
    self.init(
      parts: parts.sorted { $0.cpuNs > $1.cpuNs },
      advice: "\(subject) took \(share) of the CPU time. \(remediation)")
  }
}

extension CPUPhase {
  /// The name of the phase as the subject of a sentence, and how a user can make the phase cheaper.
  fileprivate var advice: (subject: String, remediation: String) {
    switch self {
    case .sandbox:
      ("Creating sandboxes", "Use a longer `duration`, so that each run has time for more faults.")
    case .firstStart:
      (
        "The first starts of the servers",
        "Use a longer `duration`, so that each run has time for more faults, or load less code at startup."
      )
    case .restart:
      (
        "Restarts",
        "Each one runs the program from its beginning, because a copy of a started process would repeat its random "
          + "numbers. Load less code at startup, or test the other faults separately with "
          + "`hunt: {without: [crash, power, stop]}`."
      )
    case .running:
      ("The running servers", "To get more runs, use fewer operations, longer heartbeat intervals or less logging.")
    case .commands:
      (
        "Setup commands, checks and actions",
        "Set `reuse_setup: true`, check less often, or detect readiness and the leader by a port or a log line."
      )
    case .clients:
      (
        "Client programs",
        "The built-in clients `http`, `redis` and `etcd` need no process. Otherwise, use one long-running `command` "
          + "instead of one for each operation, or fewer operations."
      )
    case .simulator:
      ("The simulation and its checks", "To get more runs, use fewer operations or less logging.")
    }
  }
}
