import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineProcesses
import FaultlineSystem

/// The main activity of a host during one incarnation, such as a server or a client. Throwing `ProcessFailure` ends
/// the incarnation.
package protocol HostRole: AnyObject {
  /// The time at which `advance` must be called next, on the host's monotonic clock.
  var deadline: Instant { get }
  /// Starts and terminates processes and reads their output. Called when the role's deadline is reached, and after
  /// each time that the machine's processes run.
  func advance(on host: HostContext) throws
}

/// A background task, such as the command of an operator action, that runs on a host in addition to its `HostRole`.
package protocol HostTask: AnyObject {
  var deadline: Instant { get }
  /// Advances the task. The host calls this method whenever it calls `HostRole.advance`. Returns false once the
  /// task is finished.
  func advance(on host: HostContext) throws -> Bool
  /// Releases the task's resources when the host's incarnation ends.
  func end(on host: HostContext)
}

extension HostTask {
  package func end(on host: HostContext) {}
}

/// What roles and tasks may know about the cluster as a whole.
package protocol ClusterProgress: AnyObject {
  var isReady: Bool { get }
  func servesClients(_ node: Int) -> Bool
  /// Returns the nodes that lists such as `${peers}` omit on the given host.
  func unlisted(for host: Int) -> Set<Int>
}

/// What a host has done in its current step, in order. The simulation carries it out.
package final class Outbox {
  package enum Effect {
    case output(String, isHighlighted: Bool, isNote: Bool)
    case send(MachineMessage, to: Endpoint)
    case begin(RequestID, Operation)
    case reply(RequestID, Outcome)
  }

  package var effects: [Effect] = []
}

/// The parts of a simulated host that its role and its tasks work with. It persists across incarnations, and only
/// the simulation thread accesses it.
package final class HostContext {
  package let index: Int
  package let cluster: MachineCluster
  package let lifecycle: any ClusterProgress
  package let observer: MachineObserver
  package let outbox = Outbox()
  package let log: HostLog
  package let interface: NetworkInterface
  package let processes: HostProcesses
  /// The values of placeholders, with the addresses that the nodes had at this host's last start.
  package var placeholders: [String: String] = [:]
  package var faults = HostState()
  /// The host's wall clock time in the current step.
  package var wall = Instant.zero
  /// The background tasks of the current incarnation.
  package var tasks: [any HostTask] = []

  /// - Parameter connectsHosts: whether the host's sockets can reach the other hosts.
  package init(
    _ index: Int, of cluster: MachineCluster, _ lifecycle: any ClusterProgress, _ observer: MachineObserver,
    secrets: Secrets, connectsHosts: Bool
  ) {
    precondition(cluster.names.indices.contains(index), "a host must belong to its cluster")
    self.index = index
    self.cluster = cluster
    self.lifecycle = lifecycle
    self.observer = observer
    log = HostLog(outbox, observer, secrets: secrets)
    interface = NetworkInterface(of: index, in: cluster, connectsHosts: connectsHosts, log, observer)
    processes = HostProcesses()
  }

  package var name: String { cluster.names[index] }
  package var network: MachineNetwork { interface.network }
  package var secrets: Secrets { log.secrets }
  package var disk: HostedDisk? { observer.disk }

  /// The host's monotonic time in the current step.
  package var clock: Instant {
    get { network.stack.clock }
    set {
      network.stack.clock = newValue
      log.clock = newValue
      processes.clock = newValue
      disk?.clock = newValue
    }
  }

  /// Expands the placeholders in a string.
  package func expand(_ text: String, _ extraValues: [String: String] = [:]) -> String {
    expandLists(text).replacingPlaceholders { extraValues[$0] ?? placeholders[$0] }
  }

  package func expandLists(_ text: String) -> String {
    text.replacingLists { cluster.list($0, for: index, lifecycle.unlisted(for: index)) }
  }

  /// Compiles a regular expression, replacing each placeholder with a pattern that matches its value.
  package func pattern(_ text: String) -> TextPattern? {
    // The address 10.0.0.1 must not match 10.0.0.10.
    TextPattern(text.replacingPlaceholders { placeholders[$0].map { #"(?<!\d)\Q\#($0)\E(?!\d)"# } })
  }

  /// Returns the indices of the hosts that have a lowercase name or alias.
  package func hosts(named name: String) -> [Int] {
    (processes.image?.hosts ?? []).filter { $0.name.lowercased() == name }.compactMap { cluster.owner(of: $0.ip) }
  }

  /// Creates the failure for an unexpected process exit, including possible causes.
  package func failure(
    after end: ProcessEnd, of process: HostedProcess, subject: String = "", hasServed: Bool = false
  ) -> ProcessFailure {
    var remarks =
      end == .exited(0) && !(hasServed && lifecycle.isReady) ? ["A server must stay in the foreground"] : []
    if let refusal = network.failedAttempt { remarks.append("It had tried to \(refusal)") }
    return log.output.recent.failure(
      after: end, and: processes.dispensableCalls.suspect(in: process), subject: subject, remarks: remarks,
      isIsolated: processes.image != nil && processes.image?.container == nil, at: clock)
  }
}
