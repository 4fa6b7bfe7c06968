import FaultlineConfiguration
import FaultlinePrimitives

/// A fault that adds background CPU load to hosts.
package struct Load: HostFault {
  package static let key = "load"
  package static let blank = Load(hosts: .random, share: 0, owner: .process)
  package var hosts: Selector
  /// The CPU fraction consumed, in parts per million; less than 100 %.
  package var share: UInt64
  package var owner: Owner
  package var scope: FaultScope { .both }

  package enum Owner: String, Sendable, CaseIterable { case process, host }

  package static func keys(_ context: FaultContext) -> [Key<Load>] {
    settings("Adds background CPU load.") {
      nodes("The hosts to put under load.", context)
      Key("cpu", \.share, .threshold, "The share of CPU time that the load consumes, from 1% to 99%.").required
      Key(
        "of", \.owner, .word,
        "What the load is attached to. With `process`, the load ends when the process exits. With `host`, it "
          + "continues until the fault ends.")
    }
  }

  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    if context.hosts.companions.isEmpty { try context.requireResources(field) }
  }

  package func name(_ hosts: Hosts) -> String {
    "\(owner == .process ? "runaway" : "load") on \(hosts.name(self.hosts))"
  }
  package static var showsSettings: Bool { true }
  package var endsWithProcess: Bool { owner == .process }
  package var effects: [FaultRecord.Effect] { [.workDelayed] }
  package func change(_ host: inout HostState) { host.load += share }
}

/// A fault that makes processes leak memory. The leak persists across restarts.
package struct Leak: HostFault {
  package static let key = "leak"
  package static let blank = Leak(hosts: .random, rate: 0)
  package var hosts: Selector
  /// The leak rate in bytes per second.
  package var rate: UInt64

  package static func keys(_ context: FaultContext) -> [Key<Leak>] {
    settings(
      "Makes processes leak memory, even after a restart. A process that reaches its memory limit is killed."
    ) {
      nodes("The hosts whose processes leak memory.", context)
      Key("rate", \.rate, .bandwidth, "The rate at which each process leaks memory, such as `10MB/s`.").required
    }
  }

  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    try context.requireResources(field)
    guard context.resources.limit == nil else { return }
    throw field.keyError("found no memory limit; expected one, as in resources: {memory: 512MiB}")
  }

  package func name(_ hosts: Hosts) -> String { "leak on \(hosts.name(self.hosts))" }
  package static var showsSettings: Bool { true }
  package var effects: [FaultRecord.Effect] { [.memoryLeaked, .processesKilled] }
  package func change(_ host: inout HostState) { host.leak &+= rate }
}

extension FaultContext {
  func requireResources(_ field: Field) throws(ScenarioError) {
    guard !hosts.program.usesResources else { return }
    throw field.keyError(
      "nodes of '\(hosts.program.name)' use no simulated CPU time in this scenario; "
        + "expected program: raft-kv or mesh, with 'work' for its requests")
  }
}

extension FaultAction {
  package static func load(_ hosts: Selector, share: UInt64, endsWithProcess: Bool) -> FaultAction {
    FaultAction(Load(hosts: hosts, share: share, owner: endsWithProcess ? .process : .host))
  }
  package static func leak(_ hosts: Selector, bytesPerSecond rate: UInt64) -> FaultAction {
    FaultAction(Leak(hosts: hosts, rate: rate))
  }
}
