import FaultlineConfiguration
import FaultlinePrimitives

/// A fault that makes the clients of real servers send to some nodes quickly, without waiting long for responses.
///
/// Clients that wait for each response leave only a few uncommitted entries on a partitioned leader, and bugs in log
/// truncation and snapshots often need many. Such clients are also blocked while that leader could serve stale reads.
package struct Burst: HostFault {
  package static let key = "burst"
  private static let programName = "server"
  package static let blank = Burst(hosts: .random)
  /// The servers that receive the burst.
  package var hosts: Selector
  package var reads = false
  package var think = Nanoseconds.milliseconds(1)
  package var timeout = Nanoseconds.milliseconds(20)

  package static func keys(_ context: FaultContext) -> [Key<Burst>] {
    settings("Makes the clients send only writes, or only reads, to the selected servers.") {
      Key("nodes", \.hosts, .selector(context).ofNodes(context), "The servers that receive the burst.").required
      Key("reads", \.reads, .flag, "Sends reads instead of writes, while the first client writes to other servers.")
      Key("think", \.think, .positiveDuration, "The longest time between the operations of a client.")
      Key("timeout", \.timeout, .positiveDuration, "How long a client waits for a response.")
    } check: { burst, fields throws(ScenarioError) in
      if context.hosts.clients == 0 {
        throw try fields.required("nodes").keyError("a burst needs clients; add a workload")
      }
      if burst.reads, context.hosts.clients == 1 {
        throw try fields.required("reads").keyError("found one client; expected one that writes and one that reads")
      }
    }.map { $0.page("how-to/hunt.md#bursts") }
  }

  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    guard context.hosts.program.name != programName else { return }
    throw field.keyError("this fault requires the program '\(programName)'; remove the fault")
  }

  package func name(_ hosts: Hosts) -> String {
    "burst of \(reads ? "reads" : "writes") to \(hosts.name(self.hosts))"
  }

  package func resolved(by targets: TargetResolver) -> ResolvedFault? {
    guard let servers = targets.hosts(hosts), let clients = targets.hosts(.clients) else { return nil }
    var resolved = self
    resolved.hosts = .hosts(servers)
    return ResolvedFault(FaultAction(resolved), hosts: clients)
  }

  package func change(_ host: inout HostState) { host.burst = self }

  /// Whether the client with a zero-based number sends reads. The first client writes, so that reads can be stale.
  package func isReader(_ client: Int) -> Bool { reads && client > 0 }

  /// Readers wait for different times, so that one has an old read pending when another sends a new one.
  package func timeout(of client: Int) -> Nanoseconds { isReader(client) ? timeout * Int64(client) : timeout }
}

extension Burst: HuntedFault {
  /// Writes cost CPU time, and each timeout may restart a client program, so the number of writes is limited.
  private static let writesPerClient: Int64 = 40

  package static func traits(in space: FaultSpace) -> HuntTraits? {
    space.allowsBursts ? HuntTraits(weight: 1, .immediate) : nil
  }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    let interval = max(.milliseconds(5), length / writesPerClient)
    return [
      FaultAction(Burst(hosts: target, think: interval / 2, timeout: source.draws.time(interval, interval * 2)))
    ]
  }
}

extension FaultAction {
  package static func readBurst(_ hosts: Selector, think: Nanoseconds, timeout: Nanoseconds) -> FaultAction {
    FaultAction(Burst(hosts: hosts, reads: true, think: think, timeout: timeout))
  }
}
