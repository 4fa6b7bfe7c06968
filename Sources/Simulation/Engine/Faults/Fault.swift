import FaultlineConfiguration
import FaultlineNode
import FaultlinePrimitives

/// A kind of fault: how scenarios express it, which hosts or links it affects, and what it changes.
///
/// The state of a host or link is always derived from the currently active faults, so a fault has nothing to undo
/// when it ends. To add a kind, define a type in its own file and list it in `FaultContext.kinds`. Hunts
/// inject it if it also conforms to `HuntedFault`.
package protocol Fault: Hashable, Sendable {
  /// The scenario key that selects this kind of fault, such as `crash`.
  static var key: String { get }
  /// A default instance of the fault. Parsing starts from this instance and applies the values of `keys` to it.
  static var blank: Self { get }
  /// Returns the fault's main scenario key, followed by its optional sibling keys.
  static func keys(_ context: FaultContext) -> [Key<Self>]
  /// Rejects the fault if the scenario's program or hosts do not support it. Called before the settings are parsed.
  static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError)
  /// Rejects a duration that is too short for the fault.
  func check(lasting length: Nanoseconds, _ field: Field, _ context: FaultContext) throws(ScenarioError)

  /// Returns the fault's display name for reports, such as `crash leader`.
  func name(_ hosts: Hosts) -> String
  /// Whether reports show all settings of the fault instead of its name.
  static var showsSettings: Bool { get }
  /// The name of an instantaneous fault in error messages, such as "a restart"; nil for a fault with a duration.
  var instantName: String? { get }
  /// Whether the fault makes random choices other than selecting its hosts.
  var makesChoices: Bool { get }
  /// The candidate triggers when this fault is injected repeatedly into a real program. Each occurrence picks one
  /// at random; a nil element means no trigger.
  var preferredTriggers: [FaultTrigger.Event?] { get }

  /// Returns a copy with each selector transformed, or nil if the transform returns nil for a required selector.
  func mapSelectors(_ transform: (Selector) -> Selector?) -> Self?
  /// Returns a copy with `transform` applied to each host that the fault lists directly, without a selector.
  /// Returns nil if too few hosts remain.
  func mapNamedHosts(_ transform: (NodeID) -> NodeID?) -> Self?
  /// Finds the hosts or links that the fault affects now; nil if there are none.
  func resolved(by targets: TargetResolver) -> ResolvedFault?

  /// Applies the fault's immediate effects. Ongoing effects belong in `change`.
  func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P
  /// Called when the current phase of a multi-phase fault ends.
  func endPhase<P, J>(of fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P
  func change(_ host: inout HostState)
  func change(_ link: inout LinkProfile)
  /// Whether the fault modifies link profiles after all other faults, regardless of which fault began first.
  var changesLast: Bool { get }
  /// Whether the fault drops or holds the messages on its links; nil if it only changes the link profile.
  var cut: LinkCut? { get }
  /// A bit mask of the message kinds that the fault affects.
  var messageKinds: UInt32 { get }
  /// Whether the fault stops affecting a process once that process restarts.
  var endsWithProcess: Bool { get }
  /// The effects that are attributed to the fault if they occur on its hosts while it is active.
  var effects: [FaultRecord.Effect] { get }
  var scope: FaultScope { get }
}

extension Fault {
  package static func check(_ field: Field, _ context: FaultContext) throws(ScenarioError) {}
  package func check(lasting length: Nanoseconds, _ field: Field, _ context: FaultContext) throws(ScenarioError) {}
  package static var showsSettings: Bool { false }
  package var instantName: String? { nil }
  package var makesChoices: Bool { false }
  package var preferredTriggers: [FaultTrigger.Event?] { [] }
  package func mapNamedHosts(_ transform: (NodeID) -> NodeID?) -> Self? { self }
  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {}
  package func endPhase<P, J>(of fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {}
  package func change(_ host: inout HostState) {}
  package func change(_ link: inout LinkProfile) {}
  package var changesLast: Bool { false }
  package var cut: LinkCut? { nil }
  package var messageKinds: UInt32 { .max }
  package var endsWithProcess: Bool { false }
  package var effects: [FaultRecord.Effect] { [] }
  package var scope: FaultScope { .program }

  /// Builds the scenario key for a fault whose value is a map of settings.
  package static func settings(
    _ explanation: String, @KeyList<Self> keys: () -> [Key<Self>],
    check: @escaping @Sendable (inout Self, FieldReader) throws(ScenarioError) -> Void = { _, _ in }
  ) -> [Key<Self>] {
    [Key(key, within: Section(explanation, blank, keys: keys, check: check))]
  }
}

/// A fault that targets the hosts matched by one selector. A conforming fault that affects links must return them
/// from `resolved(by:)`.
package protocol HostFault: Fault {
  var hosts: Selector { get set }
}

extension HostFault {
  package func name(_ hosts: Hosts) -> String { "\(Self.key) \(hosts.name(self.hosts))" }

  /// Builds the scenario key for a fault whose only setting is its host selector.
  static func onlyHosts(_ explanation: String, _ context: FaultContext) -> [Key<Self>] {
    [Key(key, \.hosts, .selector(context), explanation)]
  }

  /// Builds the required `nodes` key of a fault's settings.
  static func nodes(_ explanation: String, _ context: FaultContext) -> Key<Self> {
    Key("nodes", \.hosts, .selector(context), explanation).required
  }

  package func mapSelectors(_ transform: (Selector) -> Selector?) -> Self? {
    guard let hosts = transform(hosts) else { return nil }
    var fault = self
    fault.hosts = hosts
    return fault
  }

  package func resolved(by targets: TargetResolver) -> ResolvedFault? {
    guard let hosts = targets.hosts(hosts) else { return nil }
    return mapSelectors { _ in .hosts(hosts) }.map { ResolvedFault(FaultAction($0), hosts: hosts) }
  }
}

/// Specifies how a partition treats messages on a cut link.
package enum LinkCut: Hashable, Sendable {
  case lost
  /// Messages are held until the partition ends.
  case held
}

/// A fault whose selectors are resolved to specific hosts.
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

/// A type-erased, hashable `Fault`.
@usableFromInline package struct FaultAction: Hashable, Sendable {
  package let fault: any Fault

  package init(_ fault: some Fault) { self.fault = fault }

  @usableFromInline package static func == (left: FaultAction, right: FaultAction) -> Bool {
    func equals<F: Fault>(_ fault: F) -> Bool { fault == right.fault as? F }
    return equals(left.fault)
  }

  @usableFromInline package func hash(into hasher: inout Hasher) { fault.hash(into: &hasher) }

  package var kind: String { type(of: fault).key }
  /// Whether the fault is instantaneous and has no duration.
  package var isInstant: Bool { fault.instantName != nil }
  /// Whether the fault takes processes down, so that they restart from their disks.
  package var stopsProcesses: Bool {
    var state = HostState()
    fault.change(&state)
    return state.isDown
  }

  /// Returns a copy with each selector transformed, or nil if the transform returns nil for a required selector.
  package func mapSelectors(_ transform: (Selector) -> Selector?) -> FaultAction? {
    func map<F: Fault>(_ fault: F) -> FaultAction? { fault.mapSelectors(transform).map { FaultAction($0) } }
    return map(fault)
  }

  /// Returns a copy with `hosts` in place of a selector. If `hosts` is nil, the selector stays and finds no target.
  func replacing(_ state: Selector.State, with hosts: [NodeID]?) -> FaultAction {
    guard let hosts else { return self }
    return mapSelectors { $0 == .state(state) ? .hosts(hosts) : $0 } ?? self
  }

  /// Returns a copy of the action with each host replaced by the result of `transform`, dropping hosts that map to
  /// nil. Returns nil if that leaves the action with no host to target or nothing to partition.
  package func mapHosts(_ transform: (NodeID) -> NodeID?) -> FaultAction? {
    func map<F: Fault>(_ fault: F) -> FaultAction? { fault.mapNamedHosts(transform).map { FaultAction($0) } }
    return map(fault)?.mapSelectors { selector in
      guard case .hosts(let hosts) = selector else { return selector }
      let rest = hosts.compactMap(transform)
      return rest.isEmpty ? nil : .hosts(rest)
    }
  }

  /// The hosts that each of the fault's selectors lists explicitly. The list is empty for a dynamic selector, such
  /// as `leader`.
  package var sides: [[NodeID]] { selectors.map { if case .hosts(let hosts) = $0 { hosts } else { [] } } }

  package var selectors: [Selector] {
    var selectors: [Selector] = []
    _ = mapSelectors { selector in
      selectors.append(selector)
      return selector
    }
    return selectors
  }

  /// The smaller variants of this fault to try when shrinking. Each variant omits one host from a multi-host
  /// selector.
  package var smaller: [FaultAction] {
    sides.enumerated().flatMap { side, hosts -> [FaultAction] in
      guard hosts.count > 1 else { return [] }
      return hosts.compactMap { host in
        var position = -1
        return mapSelectors { selector in
          position += 1
          return position == side ? .hosts(hosts.filter { $0 != host }) : selector
        }
      }
    }
  }
}
