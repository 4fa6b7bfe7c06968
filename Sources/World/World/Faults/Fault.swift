import FaultlineLanguage
import FaultlineNode
import FaultlinePrimitives

/// A kind of fault: how scenarios express it, which hosts or links it affects, and what it changes.
///
/// What a host or a link is like at any moment is derived from the faults that act on it at that moment, so a fault
/// undoes nothing when it ends. A new kind is a type in a file of its own, and a line in `FaultContext.kinds`.
package protocol Fault: Hashable, Sendable {
  /// The key in scenarios, such as `crash`.
  static var key: String { get }
  /// The settings before any of `keys` is read.
  static var blank: Self { get }
  /// The key with the fault's settings, followed by those that may stand beside it.
  static func keys(_ context: FaultContext) -> [Key<Self>]
  /// Rejects a fault that the scenario's program or hosts cannot have. Called before its settings are read.
  static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError)
  /// Rejects a duration that is too short for the fault.
  func check(lasting length: Nanoseconds, _ field: Field, _ context: FaultContext) throws(ScenarioError)

  /// The description in reports, such as `crash leader`.
  func name(_ hosts: Hosts) -> String
  /// Whether reports show all settings of the fault instead of its name.
  static var showsSettings: Bool { get }
  /// What a fault that is over at once is called in errors, such as "a restart"; nil for a fault that lasts.
  var instantName: String? { get }
  /// Whether the fault makes random choices besides that of its hosts.
  var makesChoices: Bool { get }
  /// Where a repeating fault lets it begin in a real program. One of them is drawn; nil stands for no particular place.
  var preferredPlaces: [FaultPlace.Event?] { get }

  /// The same fault with each selector replaced. It is nil if `other` returns nil for a selector that it needs.
  func mapSelectors(_ other: (Selector) -> Selector?) -> Self?
  /// The same fault with each host replaced that it names without a selector; nil if too few are left.
  func mapNamedHosts(_ other: (NodeID) -> NodeID?) -> Self?
  /// Finds the hosts or links that the fault affects now; nil if there are none.
  func resolved(by targets: TargetChoice) -> ResolvedFault?

  /// What happens at once when the fault begins. What it changes while it lasts is in `change`.
  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P
  /// The current phase of a fault with several phases is over.
  func endPhase<P, J>(of fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P
  func change(_ host: inout HostState)
  func change(_ link: inout LinkProfile)
  /// Whether the fault changes links after all faults that do not, even if it began before them.
  var changesLast: Bool { get }
  /// What the fault does with messages on its links; nil if it only changes the links' behavior.
  var cut: LinkCut? { get }
  /// The kinds of messages that the fault affects, one bit for each.
  var messageKinds: UInt16 { get }
  /// Whether the fault acts only on the processes that run when it begins, and not on their later incarnations.
  var endsWithProcess: Bool { get }
  /// The effects with which the fault is credited when they happen on its hosts while it acts.
  var effects: [FaultRecord.Effect] { get }
  var scope: FaultScope { get }
}

extension Fault {
  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {}
  package func check(lasting length: Nanoseconds, _ field: Field, _ context: FaultContext) throws(ScenarioError) {}
  package static var showsSettings: Bool { false }
  package var instantName: String? { nil }
  package var makesChoices: Bool { false }
  package var preferredPlaces: [FaultPlace.Event?] { [] }
  package func mapNamedHosts(_ other: (NodeID) -> NodeID?) -> Self? { self }
  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {}
  package func endPhase<P, J>(of fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {}
  package func change(_ host: inout HostState) {}
  package func change(_ link: inout LinkProfile) {}
  package var changesLast: Bool { false }
  package var cut: LinkCut? { nil }
  package var messageKinds: UInt16 { .max }
  package var endsWithProcess: Bool { false }
  package var effects: [FaultRecord.Effect] { [] }
  package var scope: FaultScope { .program }

  /// The key of a fault whose value is a map of settings.
  package static func settings(
    _ explanation: String, @KeyList<Self> keys: () -> [Key<Self>],
    check: @escaping @Sendable (inout Self, FieldReader) throws(ScenarioError) -> Void = { _, _ in }
  ) -> [Key<Self>] {
    [Key(key, within: Section(explanation, blank, keys: keys, check: check))]
  }
}

/// A fault that affects hosts, which one selector finds. For a fault that affects links, `resolved(by:)` has to return
/// them.
package protocol HostFault: Fault {
  var hosts: Selector { get set }
}

extension HostFault {
  package func name(_ hosts: Hosts) -> String { "\(Self.key) \(hosts.name(self.hosts))" }

  /// The key of a fault whose only setting is its hosts.
  static func onlyHosts(_ explanation: String, _ context: FaultContext) -> [Key<Self>] {
    [Key(key, \.hosts, .selector(context), explanation)]
  }

  /// The key `nodes` in the settings of a fault.
  static func nodes(_ explanation: String, _ context: FaultContext) -> Key<Self> {
    Key("nodes", \.hosts, .selector(context), explanation).required
  }

  package func mapSelectors(_ other: (Selector) -> Selector?) -> Self? {
    guard let hosts = other(hosts) else { return nil }
    var fault = self
    fault.hosts = hosts
    return fault
  }

  package func resolved(by targets: TargetChoice) -> ResolvedFault? {
    guard let hosts = targets.hosts(hosts) else { return nil }
    return mapSelectors { _ in .hosts(hosts) }.map { ResolvedFault(FaultAction($0), hosts: hosts) }
  }
}

/// What a partition does with messages on a cut link.
package enum LinkCut: Hashable, Sendable {
  case lost
  /// They wait until the partition ends.
  case held
}

/// A fault whose selectors are replaced by the hosts that they found.
package struct ResolvedFault {
  package let action: FaultAction
  package let hosts: [NodeID]
  /// The affected links; nil if the fault affects hosts.
  package let links: LinkPattern?

  package init(_ action: FaultAction, hosts: [NodeID], links: LinkPattern? = nil) {
    self.action = action
    self.hosts = hosts
    self.links = links
  }
}

/// A fault of any kind, as a value.
@usableFromInline package struct FaultAction: Hashable, Sendable {
  package let fault: any Fault

  package init(_ fault: some Fault) { self.fault = fault }

  @usableFromInline package static func == (left: FaultAction, right: FaultAction) -> Bool {
    func equals<F: Fault>(_ fault: F) -> Bool { fault == right.fault as? F }
    return equals(left.fault)
  }

  @usableFromInline package func hash(into hasher: inout Hasher) { fault.hash(into: &hasher) }

  package var kind: String { type(of: fault).key }
  /// Whether the fault takes effect at one moment and does not last.
  package var isInstant: Bool { fault.instantName != nil }

  /// The same action with each selector replaced; nil if `other` returns nil for one that it needs.
  package func mapSelectors(_ other: (Selector) -> Selector?) -> FaultAction? {
    func map<F: Fault>(_ fault: F) -> FaultAction? { fault.mapSelectors(other).map { FaultAction($0) } }
    return map(fault)
  }

  /// The same action without the hosts for which `other` returns nil; nil if no host or partition is left.
  package func mapHosts(_ other: (NodeID) -> NodeID?) -> FaultAction? {
    func map<F: Fault>(_ fault: F) -> FaultAction? { fault.mapNamedHosts(other).map { FaultAction($0) } }
    return map(fault)?.mapSelectors { selector in
      guard case .hosts(let hosts) = selector else { return selector }
      let rest = hosts.compactMap(other)
      return rest.isEmpty ? nil : .hosts(rest)
    }
  }

  /// The hosts that each selector names; none for a selector that is resolved when the fault begins.
  package var sides: [[NodeID]] {
    var sides: [[NodeID]] = []
    _ = mapSelectors { selector in
      if case .hosts(let hosts) = selector { sides.append(hosts) } else { sides.append([]) }
      return selector
    }
    return sides
  }

  /// Variants of this action with one host removed: one variant for each host of each side that has several.
  package var smaller: [FaultAction] {
    sides.enumerated().flatMap { side, hosts -> [FaultAction] in
      guard hosts.count > 1 else { return [] }
      return hosts.compactMap { host in
        var place = -1
        return mapSelectors { selector in
          place += 1
          return place == side ? .hosts(hosts.filter { $0 != host }) : selector
        }
      }
    }
  }
}
