import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives

/// A fault that affects only the simulated SPIRE deployment.
protocol IdentityFault: Fault {}

extension IdentityFault {
  var scope: FaultScope { .companion }

  static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    if context.hosts.companions.isEmpty { throw field.keyError("this fault requires an `identity` section") }
  }

  /// Sends an admin command to every running server. The fault counts as effective once the command is committed.
  fileprivate func submit<P, J>(_ command: Call, by fault: ActiveFault, in simulation: inout Simulation<P, J>) {
    var command = command
    command.number = UInt64(fault.index + 1) << 48 | UInt64(fault.number) << 16 | UInt64(command.host)
    for server in (simulation.program(0) as? Spire)?.agent?.deployment.servers ?? [] {
      simulation.dispatch(command, to: server, by: fault, hasEffect: false)
    }
  }
}

extension Call {
  /// The index of the fault that issued this admin command, or nil if the command resulted from an agent reporting
  /// a stolen SVID.
  var fault: Int? { number == 0 ? nil : Int(number >> 48) - 1 }
}

struct Revoke: IdentityFault, HostFault {
  static let key = "revoke"
  static let blank = Revoke(hosts: .random)
  var hosts: Selector
  var bans = true
  var instantName: String? { "a command" }

  static func keys(_ context: FaultContext) -> [Key<Revoke>] {
    settings("Revokes the SVIDs of the selected hosts. The hosts keep presenting the revoked SVIDs.") {
      Key("nodes", \.hosts, .selector(context), "The hosts whose SVIDs are revoked.").required
      Key("ban", \.bans, .flag, "Whether to also ban the hosts' SPIRE agents from attesting again.")
    }
  }

  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts {
      submit(Call(kind: bans ? .ban : .evict, host: host.rawValue), by: fault, in: &simulation)
    }
  }
}

struct EntryChange: IdentityFault, HostFault {
  static let key = "entry"
  static let blank = EntryChange(hosts: .random)
  var hosts: Selector
  var lifetime: Nanoseconds?
  var instantName: String? { "a command" }
  static var showsSettings: Bool { true }

  static func keys(_ context: FaultContext) -> [Key<EntryChange>] {
    settings("Updates, deletes or recreates the registration entries of the selected workloads.") {
      Key("nodes", \.hosts, .selector(context), "The hosts whose registration entries are changed.").required
      Key(
        "ttl", \.lifetime, { _ in Format.wholeSeconds(from: 10).orNil("none") },
        "The new SVID lifetime, or `none` to delete the registration entries."
      ).required
    }
  }

  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts {
      submit(
        Call(kind: .setEntry, host: host.rawValue, value: UInt64(lifetime?.wholeSeconds ?? 0)), by: fault,
        in: &simulation)
    }
  }
}

struct RotateRoot: IdentityFault {
  static let key = "rotate_root"
  static let blank = RotateRoot()
  var activation = Nanoseconds.zero
  var retirement: Nanoseconds?
  var instantName: String? { "a command" }

  static func keys(_ context: FaultContext) -> [Key<RotateRoot>] {
    settings("Rotates the root CA by adding a new root certificate to the trust bundle.") {
      Key(
        "activate_after", \.activation, .wholeSeconds(from: 0),
        "The delay until the new root CA starts signing SVIDs."
      )
      .required
      Key(
        "retire_after", \.retirement, .wholeSeconds(from: 0),
        "How long the old root CAs stay in the trust bundle after the new one is activated."
      )
      .otherwise("when they expire")
    }
  }

  func name(_ hosts: Hosts) -> String { "rotate the root" }
  func mapSelectors(_ other: (Selector) -> Selector?) -> RotateRoot? { self }
  func resolved(by targets: TargetResolver) -> ResolvedFault? { ResolvedFault(FaultAction(self), hosts: []) }

  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    let call = Call(
      kind: .rotateRoot, value: UInt64(activation.wholeSeconds), detail: retirement.map { UInt64($0.wholeSeconds) })
    submit(call, by: fault, in: &simulation)
  }
}

struct ForcedRenewal: IdentityFault, HostFault {
  struct Command: AdministratorCommand {
    var summary: String { "renew its SVID" }
    func fold(into digest: inout Digest) {}
  }

  static let key = "renew"
  static let blank = ForcedRenewal(hosts: .all)
  var hosts: Selector
  var instantName: String? { "a command" }

  static func keys(_ context: FaultContext) -> [Key<ForcedRenewal>] {
    [Key(key, \.hosts, .selector(context), "Forces the selected agents to renew their workload SVIDs immediately.")]
  }

  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts where simulation.isUp(host.index) {
      simulation.dispatch(Command(), to: host, by: fault)
    }
  }
}

/// A fault in which an attacker sends messages as another host. Implemented by `AuthenticatedLinks`.
struct Impersonation: IdentityFault, HostFault {
  enum AttackerCredentials: String, CaseIterable {
    case certificate, key
    case otherKey = "other_key"
    case foreignAuthority = "foreign_authority"
  }

  static let key = "impersonate"
  static let blank = Impersonation(hosts: .random)
  var hosts: Selector
  var credentials = AttackerCredentials.key
  static var showsSettings: Bool { true }

  static func keys(_ context: FaultContext) -> [Key<Impersonation>] {
    settings(
      "Simulates an attacker who impersonates the selected hosts with credentials taken when the fault starts."
    ) {
      Key("nodes", \.hosts, .selector(context), "The hosts that the attacker impersonates.").required
      Key(
        "with", \.credentials, .word,
        "The credentials that the attacker presents: `certificate` (the host's certificate without its key), "
          + "`key` (the host's certificate and key), `other_key` (the next host's certificate and key) or "
          + "`foreign_authority` (a certificate with the host's names from an untrusted CA)."
      ).required
    }
  }
}
