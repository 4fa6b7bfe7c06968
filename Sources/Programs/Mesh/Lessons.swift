import FaultlineCRDT
import FaultlineControlLoop
import FaultlinePrimitives

/// What the nodes of a mesh learn from each other about faults and the remedies that help. This is both the shared
/// state and the type of its deltas, each of which contains one lesson.
package struct Lessons: Sendable {
  /// Counters by cause, remedy and `Count`.
  private var counts = AscendingMap<UInt64, GCounter>()
  /// Incidents that a node is working on, by node, incarnation and number.
  package private(set) var open = ORSet<UInt64>()
  /// The number of incidents that were opened, minus those that have ended.
  package private(set) var balance = PNCounter()
  /// The learned thresholds by metric, in millionths of their defaults.
  package private(set) var thresholds = LWWMap<UInt64, UInt64>()
  /// The incident that was opened last.
  package private(set) var latest = LWWRegister<UInt64>()
  /// Each lesson has a number. A node that merges a delta is assumed to have all earlier lessons of the delta's origin.
  package private(set) var known = VersionVector()

  package init() {}

  /// What is counted for each remedy against a cause.
  private enum Count: UInt64, CaseIterable {
    case tries, successes, milliseconds
  }

  private static func key(_ cause: Cause, _ remedy: Remedy, _ count: Count) -> UInt64 {
    UInt64(cause.rawValue) << 16 | UInt64(remedy.rawValue) << 8 | count.rawValue
  }

  /// The latest timestamp in these lessons.
  package var lastMoment: HybridTimestamp? {
    [latest.written?.at, thresholds.latest].lazy.compactMap(\.self).max()
  }

  /// The part of the lessons that the control loop uses for diagnosis and planning.
  package var experience: Experience {
    var experience = Experience()
    for entry in counts.entries {
      guard let cause = Cause(rawValue: UInt8(truncatingIfNeeded: entry.key >> 16)),
        let remedy = Remedy(rawValue: UInt8(truncatingIfNeeded: entry.key >> 8)),
        let count = Count(rawValue: entry.key & 0xFF)
      else { continue }
      let value = Int64(clamping: entry.value.value)
      switch count {
      case .tries: experience[cause, remedy].tries = value
      case .successes: experience[cause, remedy].successes = value
      case .milliseconds: experience[cause, remedy].milliseconds = value
      }
    }
    for metric in thresholds.keys {
      guard let known = Metric(rawValue: UInt8(truncatingIfNeeded: metric)), let value = thresholds[metric] else {
        continue
      }
      experience.thresholds[known] = Int64(clamping: value)
    }
    return experience
  }

  // MARK: Learning

  /// - Parameter moment: provides the timestamp, if one is needed.
  /// - Returns: the delta; nil if other nodes cannot learn anything from the report.
  package mutating func learn(
    _ report: Report, as replica: ReplicaID, at moment: () -> HybridTimestamp
  ) -> Lessons? {
    var delta = Lessons()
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
    case .checked(let cause, let remedy, let success, let time):
      add(1, to: Self.key(cause, remedy, .tries), as: replica, &delta)
      if success {
        add(1, to: Self.key(cause, remedy, .successes), as: replica, &delta)
        add(
          UInt64(clamping: time.count / 1_000_000), to: Self.key(cause, remedy, .milliseconds), as: replica, &delta)
      }
    case .threshold(let metric, let share):
      delta.thresholds = thresholds.write(UInt64(clamping: share), under: UInt64(metric.rawValue), at: moment())
    case .observed, .contained, .began, .ended, .escalated, .handedOver, .changedMode: return nil
    }
    delta.known[replica] = known.next(replica).number
    return delta
  }

  /// Removes the incidents that earlier incarnations of this node left open.
  ///
  /// - Returns: the delta; nil if there are none.
  package mutating func abandon(as replica: ReplicaID) -> Lessons? {
    let own = replica.rawValue << 16 & 0xFFFF_FFFF_FFFF_0000
    let orphans = open.elements.filter { $0 >> 48 == own >> 48 && $0 & ~0xFFFF != own }
    guard !orphans.isEmpty else { return nil }
    var delta = Lessons()
    for incident in orphans {
      delta.open.merge(open.remove(incident))
      delta.balance = balance.add(-1, by: replica)
    }
    delta.known[replica] = known.next(replica).number
    return delta
  }

  /// The part of these lessons that would change `other` in a merge.
  package func subtracting(_ other: Lessons) -> Lessons {
    var delta = Lessons()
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

  /// Combines the lower half of the node's number, its incarnation, and the lower half of the incident's number.
  private static func name(_ id: Incident.ID, of replica: ReplicaID) -> UInt64 {
    replica.rawValue << 16 & 0xFFFF_FFFF_FFFF_0000 | UInt64(id.rawValue & 0xFFFF)
  }

  private mutating func add(_ amount: UInt64, to key: UInt64, as replica: ReplicaID, _ delta: inout Lessons) {
    var counter = counts[key] ?? GCounter()
    delta.counts[key] = counter.add(amount, by: replica)
    counts[key] = counter
  }
}

extension Lessons: CRDT {
  @discardableResult
  package mutating func merge(_ other: Lessons) -> Bool {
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

  package static func decode(from reader: inout WireReader) throws(WireError) -> Lessons {
    var lessons = Lessons()
    lessons.counts = try AscendingMap.decode(from: &reader)
    lessons.open = try ORSet.decode(from: &reader)
    lessons.balance = try PNCounter.decode(from: &reader)
    lessons.thresholds = try LWWMap.decode(from: &reader)
    lessons.latest = try LWWRegister.decode(from: &reader)
    lessons.known = try VersionVector.decode(from: &reader)
    return lessons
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

/// A node's copy of the lessons, and what it still has to send to its neighbors.
package struct Learning: Sendable {
  package private(set) var lessons = Lessons()
  /// The lessons in the form that the control loop uses.
  package private(set) var experience = Experience()
  private var clock = HybridClock()
  private var sync: DeltaSync<Lessons>
  private let id: NodeID

  /// The number of recent deltas that are kept. A neighbor that lacks older ones is sent all lessons.
  private static let kept = 64

  /// - Parameter incarnation: the node's incarnation. Each one starts without lessons.
  package init(id: NodeID, incarnation: UInt32) {
    self.id = id
    sync = DeltaSync(incarnation: incarnation, capacity: Self.kept)
  }

  package var replica: ReplicaID { ReplicaID(id, incarnation: sync.incarnation) }

  package mutating func learn(_ report: Report, at wall: Instant) {
    var clock = self.clock
    let replica = self.replica
    guard let delta = lessons.learn(report, as: replica, at: { clock.tick(wall, replica) }) else { return }
    self.clock = clock
    sync.record(delta)
    experience = lessons.experience
  }

  /// - Returns: the message for the neighbor; nil if the neighbor has all lessons.
  package func parcel(for neighbour: NodeID) -> LessonsParcel? {
    sync.mayLackDeltas(neighbour) ? LessonsParcel(sync.parcel(for: neighbour, of: lessons)) : nil
  }

  /// - Returns: the number to acknowledge, and this node's incarnation; nil if the parcel requires lessons that this
  ///   node lacks.
  package mutating func take(
    _ parcel: DeltaSync<Lessons>.Parcel, from neighbour: NodeID
  ) -> (number: UInt64, incarnation: UInt32)? {
    sync.observe(neighbour, in: parcel.incarnation)
    guard sync.canMerge(parcel) else { return nil }
    // Only the new part is kept and passed on. In a mesh with cycles, whole parcels would soon be as large as the state (Enes et al.,
    // "Efficient synchronization of state-based CRDTs", 2019: removal of redundant state).
    let delta = parcel.state.subtracting(lessons)
    if lessons.merge(delta) {
      if let last = delta.lastMoment { clock.receive(last) }
      sync.record(delta, from: ReplicaID(neighbour, incarnation: parcel.incarnation))
      if let removal = lessons.abandon(as: replica) { sync.record(removal) }
      experience = lessons.experience
    }
    return (parcel.number, sync.incarnation)
  }

  package mutating func acknowledge(_ number: UInt64, of ours: UInt32, by neighbour: NodeID, in theirs: UInt32) {
    sync.observe(neighbour, in: theirs)
    sync.acknowledge(number, of: ours, by: neighbour, in: theirs)
  }
}

/// A message with lessons for a neighbor.
public struct LessonsParcel: Hashable, Sendable {
  package let content: DeltaSync<Lessons>.Parcel

  package init(_ content: DeltaSync<Lessons>.Parcel) { self.content = content }
}
