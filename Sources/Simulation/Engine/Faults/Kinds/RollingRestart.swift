import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives

/// A fault that restarts processes one at a time. A process is down for the duration `each`, and must then stay up
/// for the duration `between` before the next process is stopped.
package struct RollingRestart: HostFault {
  package static let key = "rolling_restart"
  package static let blank = RollingRestart(hosts: .random, each: .zero, between: .zero)
  package var hosts: Selector
  package var each: Nanoseconds
  package var between: Nanoseconds
  /// The program variant to restart each process with; nil keeps the current variant.
  package var variant: Int?

  package struct Progress: Hashable, Sendable {
    let hosts: [NodeID]
    var done = 0
    /// Whether the current host is in its down phase, as opposed to the waiting period after its restart.
    var isDown = false
    /// The incarnation of the process that was just restarted, or nil while another fault keeps the process down.
    /// This incarnation must stay up for a while before the next host is restarted.
    var incarnation: UInt32?
    /// The time at which the restarted process will have been up long enough for the next restart to begin.
    var isDoneAt = Instant.zero
  }

  package static func keys(_ context: FaultContext) -> [Key<RollingRestart>] {
    settings("Restarts the selected processes one at a time. The fault ends after the last restart.") {
      nodes("The nodes whose processes restart.", context)
      Key("each", \.each, .positiveDuration, "How long each process is down.").required
      Key("between", \.between, .positiveDuration, "How long a process must stay up before the next one restarts.")
        .required
      Key(
        "variant", \.variant, .variant(context),
        "The variant in `cluster.variants` that each process runs after its restart."
      ).otherwise("unchanged")
    }
  }

  /// Rejects a rolling restart that could not restart all of its processes before the fault ends.
  package func check(lasting length: Nanoseconds, _ field: Field, _ context: FaultContext) throws(ScenarioError) {
    let maximum = Int64(context.hosts.maxHosts(hosts))
    guard each + between > length / max(1, maximum) else { return }
    let subject = maximum == 1 ? "a process" : "up to \(maximum) processes"
    throw field.error(
      "\(subject), down for \(Units.text(each)) and then up for \(Units.text(between)), "
        + "cannot finish restarting within \(Units.text(length)); make the fault last longer")
  }

  package func name(_ hosts: Hosts) -> String {
    "rolling restart of \(hosts.name(self.hosts))" + (variant.map { " as \(hosts.variants[$0])" } ?? "")
  }

  /// Marks the host as down. It is called only for the host that is currently being restarted.
  package func change(_ host: inout HostState) { host.isDown = true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    simulation.takeDown(self, Progress(hosts: fault.hosts), of: fault)
  }

  package func endPhase<P, J>(of fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    simulation.continueRolling(self, fault)
  }
}

extension Simulation {
  /// Advances a rolling restart. Starts the current process if it is down, or stops the next process if the current
  /// one has been up long enough.
  fileprivate mutating func continueRolling(_ roll: RollingRestart, _ fault: ActiveFault) {
    // After a core of the cluster is healed, the fault keeps its last host down permanently.
    guard core.isEmpty, var progress = fault.rolling else { return }
    let host = progress.hosts[progress.done]
    if progress.isDown {
      progress.isDown = false
      progress.incarnation = nil
      changeFault(fault.number) {
        $0.rolling = progress
        $0.hosts = []
      }
      update(host)
      // If another fault keeps the process down, `watchStart` continues.
      if !processes[host.index].isKeptDown { watch(roll, progress, of: fault) }
    } else if isUp(host.index), processes[host.index].incarnation == progress.incarnation, now >= progress.isDoneAt
    {
      progress.done += 1
      if progress.done < progress.hosts.count {
        takeDown(roll, progress, of: fault)
      } else if let position = faults.active.firstIndex(where: { $0.number == fault.number }) {
        endFault(at: position)
      }
    }
  }

  /// Notifies rolling restarts that a process started. If a rolling restart is waiting for this process, its
  /// `between` delay starts over.
  mutating func watchStart(of index: Int) {
    // The process may have exited in its first step.
    guard processes[index].state != .down else { return }
    for fault in faults.active {
      guard let progress = fault.rolling, !progress.isDown, progress.hosts[progress.done].index == index,
        progress.incarnation != processes[index].incarnation, let roll = fault.action.fault as? RollingRestart
      else { continue }
      watch(roll, progress, of: fault)
    }
  }

  fileprivate mutating func takeDown(
    _ roll: RollingRestart, _ progress: RollingRestart.Progress, of fault: ActiveFault
  ) {
    var progress = progress
    let host = progress.hosts[progress.done]
    progress.isDown = true
    changeFault(fault.number) {
      $0.rolling = progress
      $0.hosts = [host]
    }
    if let variant = roll.variant { reconfigure(host, as: variant, by: fault) }
    crash(host, by: fault)
    update(host)
    queue.push(.faultPhaseEnds(fault.number), at: now + roll.each)
  }

  fileprivate mutating func watch(
    _ roll: RollingRestart, _ progress: RollingRestart.Progress, of fault: ActiveFault
  ) {
    var progress = progress
    progress.incarnation = processes[progress.hosts[progress.done].index].incarnation
    progress.isDoneAt = now + roll.between
    changeFault(fault.number) { $0.rolling = progress }
    queue.push(.faultPhaseEnds(fault.number), at: progress.isDoneAt)
  }
}

extension FaultAction {
  package static func roll(
    _ hosts: Selector, each: Nanoseconds, between: Nanoseconds, variant: Int? = nil
  ) -> FaultAction {
    FaultAction(RollingRestart(hosts: hosts, each: each, between: between, variant: variant))
  }
}
