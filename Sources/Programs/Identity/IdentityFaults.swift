import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives
import FaultlineWorld

/// A fault that acts on the simulated SPIRE alone.
protocol IdentityFault: Fault {}

extension IdentityFault {
  var scope: FaultScope { .companion }

  static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {
    if context.hosts.companions.isEmpty { throw field.keyError("this fault needs `identity`, and there is none") }
  }

  /// Gives an administrator's order to each server that is up. The fault has an effect once the order is committed.
  fileprivate func order<P, J>(_ order: Call, by fault: ActiveFault, in simulation: inout Simulation<P, J>) {
    var order = order
    order.number = UInt64(fault.index + 1) << 48 | UInt64(fault.number) << 16 | UInt64(order.host)
    for server in (simulation.program(0) as? Spire)?.agent?.deployment.servers ?? [] {
      simulation.give(order, to: server, by: fault, hasEffect: false)
    }
  }
}

extension Call {
  /// The index of the fault that gave this order; nil if it follows from an agent's report.
  var fault: Int? { number == 0 ? nil : Int(number >> 48) - 1 }
}

struct Revoke: IdentityFault, HostFault {
  static let key = "revoke"
  static let blank = Revoke(hosts: .random)
  var hosts: Selector
  var bans = true
  var instantName: String? { "a command" }

  static func keys(_ context: FaultContext) -> [Key<Revoke>] {
    settings("The SVIDs of some hosts are revoked. The hosts go on using them.") {
      Key("nodes", \.hosts, .selector(context), "The hosts.").required
      Key("ban", \.bans, .flag, "Whether their agents are banned. Otherwise they may attest again.")
    }
  }

  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts {
      order(Call(kind: bans ? .ban : .evict, host: host.rawValue), by: fault, in: &simulation)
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
    settings("The registration entries of some workloads are changed, deleted or created again.") {
      Key("nodes", \.hosts, .selector(context), "The hosts of the workloads.").required
      Key(
        "ttl", \.lifetime, { _ in Format.wholeSeconds(from: 10).orNothing("none") },
        "The lifetime of their SVIDs, or `none` to delete the entries."
      ).required
    }
  }

  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts {
      order(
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
    settings("A new root is added to the trust bundle.") {
      Key("activate_after", \.activation, .wholeSeconds(from: 0), "The time until the new root signs.").required
      Key(
        "retire_after", \.retirement, .wholeSeconds(from: 0),
        "The time from then until the old roots leave the bundle."
      )
      .otherwise("when they expire")
    }
  }

  func name(_ hosts: Hosts) -> String { "rotate the root" }
  func mapSelectors(_ other: (Selector) -> Selector?) -> RotateRoot? { self }
  func resolved(by targets: TargetChoice) -> ResolvedFault? { ResolvedFault(FaultAction(self), hosts: []) }

  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    let call = Call(
      kind: .rotateRoot, value: UInt64(activation.wholeSeconds), detail: retirement.map { UInt64($0.wholeSeconds) })
    order(call, by: fault, in: &simulation)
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
    [Key(key, \.hosts, .selector(context), "The agents renew the SVIDs of their workloads at once.")]
  }

  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts where simulation.isUp(host.index) { simulation.give(Command(), to: host, by: fault) }
  }
}

/// `AuthenticatedLinks` carries it out.
struct Impersonation: IdentityFault, HostFault {
  enum Means: String, CaseIterable {
    case certificate, key
    case otherKey = "other_key"
    case foreignAuthority = "foreign_authority"
  }

  static let key = "impersonate"
  static let blank = Impersonation(hosts: .random)
  var hosts: Selector
  var means = Means.key
  static var showsSettings: Bool { true }

  static func keys(_ context: FaultContext) -> [Key<Impersonation>] {
    settings("The messages of some hosts count as an attacker's, who shows what it had when the fault began.") {
      Key("nodes", \.hosts, .selector(context), "The hosts in whose place the attacker sends.").required
      Key(
        "with", \.means, .word,
        "What the attacker has: the host's `certificate` alone, also its `key`, the certificate and key of the next host (`other_key`), or a certificate with the same names from a `foreign_authority`."
      ).required
    }
  }
}
