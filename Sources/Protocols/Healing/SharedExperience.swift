import FaultlineCRDT
import FaultlineControlLoop
import FaultlinePrimitives

/// The incident and remediation statistics that the nodes replicate as a CRDT. The same type represents
/// both the full state and deltas.
package struct SharedExperience: Sendable {
  /// The counters for remediation statistics. Each key packs a cause, a remediation and a `Count` into one integer.
  private var counts = AscendingMap<UInt64, GCounter>()
  /// The incidents that are open on any node, identified by node, incarnation and incident number.
  package private(set) var open = ORSet<UInt64>()
  /// The number of open incidents, incremented when an incident opens and decremented when it ends.
  package private(set) var balance = PNCounter()
  /// The learned alarm thresholds, keyed by metric. Each is expressed in parts per million of the metric's default
  /// threshold.
  package private(set) var thresholds = LWWMap<UInt64, UInt64>()
  /// The ID of the most recently opened incident.
  package private(set) var latest = LWWRegister<UInt64>()
  /// The version vector of the included updates. A node that merges a delta must already have all earlier updates
  /// from the delta's origin.
  package private(set) var known = VersionVector()

  package init() {}

  /// The counters kept for each pair of cause and remediation.
  private enum Count: UInt64, CaseIterable {
    case tries, successes, milliseconds
  }

  private static func key(_ cause: Cause, _ remediation: Remediation, _ count: Count) -> UInt64 {
    UInt64(cause.rawValue) << 16 | UInt64(remediation.rawValue) << 8 | count.rawValue
  }

  /// The latest timestamp in this state.
  package var latestTimestamp: HybridTimestamp? {
    [latest.written?.at, thresholds.latest].lazy.compactMap(\.self).max()
  }

  /// The statistics and thresholds that the control loop uses for diagnosis and planning.
  package func experience(of system: ManagedSystem) -> Experience {
    let causes = system.causes
    var experience = Experience()
    for entry in counts.entries {
      guard let cause = causes.first(numbered: UInt8(truncatingIfNeeded: entry.key >> 16)),
        let remediation = system.remediations.first(numbered: UInt8(truncatingIfNeeded: entry.key >> 8)),
        let count = Count(rawValue: entry.key & 0xFF)
      else { continue }
      let value = Int64(clamping: entry.value.value)
      switch count {
      case .tries: experience[cause, remediation].tries = value
      case .successes: experience[cause, remediation].successes = value
      case .milliseconds: experience[cause, remediation].milliseconds = value
      }
    }
    for metric in thresholds.keys {
      guard let known = system.metrics.first(numbered: UInt8(truncatingIfNeeded: metric)),
        let value = thresholds[metric]
      else {
        continue
      }
      experience.thresholds[known] = Int64(clamping: value)
    }
    return experience
  }

  // MARK: Learning

  /// Updates the shared experience from a control loop report.
  ///
  /// - Parameter moment: a closure that provides a timestamp for the change. Called only if the change needs one.
  /// - Returns: the delta, or nil if the report does not affect the shared state.
  package mutating func learn(
    _ report: Report, as replica: ReplicaID, at moment: () -> HybridTimestamp
  ) -> SharedExperience? {
    var delta = SharedExperience()
    switch report {
    case .diagnosed(let id, _, _):
      let incident = Self.name(id, of: replica)
      delta.open = open.add(incident, by: replica)
      delta.balance = balance.add(1, by: replica)
      delta.latest = latest.write(incident, at: moment())
    case .closed(let id, _, _, _), .withdrawn(let id, _, _):
      let incident = Self.name(id, of: replica)
      guard open.contains(incident) else { return nil }
      delta.open = open.remove(incident)
      delta.balance = balance.add(-1, by: replica)
    case .checked(let cause, let remediation, let success, let time):
      add(1, to: Self.key(cause, remediation, .tries), as: replica, &delta)
      if success {
        add(1, to: Self.key(cause, remediation, .successes), as: replica, &delta)
        add(
          UInt64(clamping: time.count / 1_000_000), to: Self.key(cause, remediation, .milliseconds), as: replica,
          &delta)
      }
    case .threshold(let metric, let share):
      delta.thresholds = thresholds.write(UInt64(clamping: share), under: UInt64(metric.rawValue), at: moment())
    case .observed, .contained, .began, .ended, .escalated, .alerted, .changedMode: return nil
    }
    delta.known[replica] = known.next(replica).number
    return delta
  }

  /// Removes the incidents that earlier incarnations of this node left open.
  ///
  /// - Returns: the delta; nil if there are none.
  package mutating func abandon(as replica: ReplicaID) -> SharedExperience? {
    let own = replica.rawValue << 16 & 0xFFFF_FFFF_FFFF_0000
    let orphans = open.elements.filter { $0 >> 48 == own >> 48 && $0 & ~0xFFFF != own }
    guard !orphans.isEmpty else { return nil }
    var delta = SharedExperience()
    for incident in orphans {
      delta.open.merge(open.remove(incident))
      delta.balance = balance.add(-1, by: replica)
    }
    delta.known[replica] = known.next(replica).number
    return delta
  }

  /// Returns a delta with the changes in this state that `other` lacks.
  package func subtracting(_ other: SharedExperience) -> SharedExperience {
    var delta = SharedExperience()
    for entry in counts.entries {
      let known = other.counts[entry.key]
      let counter = entry.value.subtracting(known ?? GCounter())
      if known == nil || counter != GCounter() { delta.counts[entry.key] = counter }
    }
    delta.open = open.subtracting(other.open)
    delta.balance = balance.subtracting(other.balance)
    delta.thresholds = thresholds.subtracting(other.thresholds)
    if other.latest.merged(with: latest) != other.latest { delta.latest = latest }
    delta.known = known.subtracting(other.known)
    return delta
  }

  /// Returns a cluster-wide incident ID that packs the low 16 bits of the node ID, the incarnation, and the low 16
  /// bits of the incident number.
  private static func name(_ id: Incident.ID, of replica: ReplicaID) -> UInt64 {
    replica.rawValue << 16 & 0xFFFF_FFFF_FFFF_0000 | UInt64(id.rawValue & 0xFFFF)
  }

  private mutating func add(
    _ amount: UInt64, to key: UInt64, as replica: ReplicaID, _ delta: inout SharedExperience
  ) {
    var counter = counts[key] ?? GCounter()
    delta.counts[key] = counter.add(amount, by: replica)
    counts[key] = counter
  }
}

extension SharedExperience: CRDT {
  @discardableResult
  package mutating func merge(_ other: SharedExperience) -> Bool {
    let changes = [
      counts.join(other.counts) { _, mine, theirs in
        guard let mine, let theirs else { return mine ?? theirs }
        return mine.merged(with: theirs)
      },
      open.merge(other.open), balance.merge(other.balance), thresholds.merge(other.thresholds),
      latest.merge(other.latest), known.merge(other.known),
    ]
    return changes.contains(true)
  }

  package var wireSize: Int {
    counts.wireSize + open.wireSize + balance.wireSize + thresholds.wireSize + latest.wireSize + known.wireSize
  }

  package func encode(into writer: inout WireWriter) {
    counts.encode(into: &writer)
    open.encode(into: &writer)
    balance.encode(into: &writer)
    thresholds.encode(into: &writer)
    latest.encode(into: &writer)
    known.encode(into: &writer)
  }

  package static func decode(from reader: inout WireReader) throws(WireError) -> SharedExperience {
    var sharedExperience = SharedExperience()
    sharedExperience.counts = try AscendingMap.decode(from: &reader)
    sharedExperience.open = try ORSet.decode(from: &reader)
    sharedExperience.balance = try PNCounter.decode(from: &reader)
    sharedExperience.thresholds = try LWWMap.decode(from: &reader)
    sharedExperience.latest = try LWWRegister.decode(from: &reader)
    sharedExperience.known = try VersionVector.decode(from: &reader)
    return sharedExperience
  }

  package func fold(into digest: inout Digest) {
    counts.fold(into: &digest)
    open.fold(into: &digest)
    balance.fold(into: &digest)
    thresholds.fold(into: &digest)
    latest.fold(into: &digest)
    known.fold(into: &digest)
  }
}

/// A node's replica of the shared experience, and its synchronization state for each neighbor.
package struct ExperienceReplica: Sendable {
  package private(set) var sharedExperience = SharedExperience()
  /// The shared state, converted to the form that the control loop uses.
  package private(set) var experience = Experience()
  private var clock = HybridClock()
  private var sync: DeltaSync<SharedExperience>
  private let id: NodeID
  private let system: ManagedSystem

  /// The number of recent deltas to retain. A neighbor that lacks older deltas receives the full state.
  private static let kept = 64

  /// Creates an empty replica. Experience is not persisted, so every incarnation starts empty.
  package init(id: NodeID, incarnation: UInt32, system: ManagedSystem = .mesh) {
    self.system = system
    self.id = id
    sync = DeltaSync(incarnation: incarnation, capacity: Self.kept)
  }

  package var replica: ReplicaID { ReplicaID(id, incarnation: sync.incarnation) }

  package mutating func learn(_ report: Report, at wall: Instant) {
    var clock = self.clock
    let replica = self.replica
    guard let delta = sharedExperience.learn(report, as: replica, at: { clock.tick(wall, replica) }) else { return }
    self.clock = clock
    sync.record(delta)
    experience = sharedExperience.experience(of: system)
  }

  /// Returns the next batch of updates for a neighbor, or nil if the neighbor is up to date.
  package func parcel(for neighbor: NodeID) -> ExperienceParcel? {
    sync.mayLackDeltas(neighbor) ? ExperienceParcel(sync.parcel(for: neighbor, of: sharedExperience)) : nil
  }

  /// Merges a batch of updates from a neighbor.
  ///
  /// - Returns: the delta number to acknowledge and this node's incarnation; nil if the parcel depends on deltas
  ///   that this node lacks.
  package mutating func take(
    _ parcel: DeltaSync<SharedExperience>.Parcel, from neighbor: NodeID
  ) -> (number: UInt64, incarnation: UInt32)? {
    sync.observe(neighbor, in: parcel.incarnation)
    guard sync.canMerge(parcel) else { return nil }
    // Only the new part is kept and passed on. In a mesh with cycles, whole parcels would soon be as large as the state (Enes et al.,
    // "Efficient synchronization of state-based CRDTs", 2019: removal of redundant state).
    let delta = parcel.state.subtracting(sharedExperience)
    if sharedExperience.merge(delta) {
      if let last = delta.latestTimestamp { clock.receive(last) }
      sync.record(delta, from: ReplicaID(neighbor, incarnation: parcel.incarnation))
      if let removal = sharedExperience.abandon(as: replica) { sync.record(removal) }
      experience = sharedExperience.experience(of: system)
    }
    return (parcel.number, sync.incarnation)
  }

  package mutating func acknowledge(_ number: UInt64, of ours: UInt32, by neighbor: NodeID, in theirs: UInt32) {
    sync.observe(neighbor, in: theirs)
    sync.acknowledge(number, of: ours, by: neighbor, in: theirs)
  }
}

/// A message that carries `SharedExperience` updates to a neighbor.
public struct ExperienceParcel: Hashable, Sendable {
  package let content: DeltaSync<SharedExperience>.Parcel

  package init(_ content: DeltaSync<SharedExperience>.Parcel) { self.content = content }
}
