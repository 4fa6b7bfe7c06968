import FaultlineNode
import FaultlinePrimitives

/// The combined effect of the active faults on a host. Faults are applied in the order in which they began.
package struct HostState: Hashable, Sendable {
  /// Whether a fault keeps the process down.
  package var isDown = false
  package var isPaused = false
  /// The processing time per input; nil if processing is instantaneous.
  package var service: Distribution?
  package var disk = DiskProfile.standard
  /// The drift of the monotonic and wall clocks, in parts per million. `slew` is the wall clock's additional drift.
  package var drift: Int64 = 0
  package var slew: Int64 = 0
  package var clocksAreFrozen = false
  /// The CPU fraction consumed by background load, in parts per million.
  package var load: UInt64 = 0
  /// The memory that the process leaks, in bytes per second.
  package var leak: UInt64 = 0
  /// The incorrect CPU and memory utilization that a sensor fault reports to the process, in parts per million. If
  /// a value is nil, the process sees the actual utilization.
  package var reportedCPU, reportedMemory: UInt64?
  /// Whether a fault is keeping threads of a real program suspended.
  package var holdsThreads = false
  package var callErrors: [CallError] = []
  /// The signal and grace period with which to stop a real server; nil if the server should keep running.
  package var stop: ServerStop?
  package var isAbsent = false
  /// The faults that act on the connections, name lookups or address of a real program.
  package var networkFaults: [FaultAction] = []
  /// The fault that changes the operations and the pace of this client.
  package var burst: Burst?

  package init() {}
}

/// A currently active fault, with its selectors resolved to hosts.
package struct ActiveFault: Hashable, Sendable {
  package internal(set) var number: UInt32
  /// The index of the fault in the plan.
  package let index: Int
  /// The index of this occurrence in the fault's record.
  let occurrence: Int
  package let choiceKey: PlannedFault.ChoiceKey
  package let action: FaultAction
  package internal(set) var hosts: [NodeID]
  /// For each host, the process incarnation that the fault affects, or `none` if the process was down when the
  /// fault began. Empty unless the fault's `endsWithProcess` is true.
  var incarnations: [UInt32]
  package internal(set) var links: LinkPattern?
  /// The number of completed phases of a multi-phase fault.
  var phases: UInt32 = 0
  /// Whether the fault is in an idle phase, such as when flapping links are up.
  var isIdle = false
  /// The progress of a procedure; nil for other faults and after the last instruction.
  var progress: ProcedureProgress?
  /// The kinds of effects attributed to the fault, as a bit mask with one bit for each effect's raw value.
  let effects: UInt64

  static let none = UInt32.max

  var isActionInProgress: Bool { progress != nil && action.fault is any Action }

  func acts(on host: NodeID, incarnation: UInt32) -> Bool {
    guard links == nil, !isIdle, let position = hosts.firstIndex(of: host) else { return false }
    return incarnations.isEmpty || incarnations[position] == incarnation
  }

  func acts(from: NodeID, to: NodeID) -> Bool { !isIdle && (links?.matches(from: from, to: to) ?? false) }

  func causes(_ effect: FaultRecord.Effect) -> Bool { effects >> UInt64(effect.rawValue) & 1 == 1 }
}

/// Tracks a run's active and waiting faults, and the effects of each fault.
@usableFromInline struct FaultTracker: Sendable {
  /// A fault whose selector has not found a target yet.
  struct Waiting: Hashable, Sendable {
    var number: UInt32
    let fault: Int
    let branch: Int
    let choiceKey: PlannedFault.ChoiceKey
    var action: FaultAction
    var until: Instant
    /// The deadline by which an occurrence of a repeating fault must begin; otherwise it is dropped.
    let expires: Instant
    var trigger: FaultRecord.Trigger?
    /// The node on which the fault's trigger has fired.
    var eventNode: NodeID?
  }

  /// A fault that is waiting for the event that starts or ends it.
  struct Armed: Sendable {
    let fault: Waiting
    let trigger: FaultTrigger
    let since: Instant
    /// The number of the active fault that the trigger ends; nil if the trigger starts `fault`.
    var endedFault: UInt32?
    /// The number of matching cluster events so far.
    var eventCount = 0
    /// The last values of each watched node, if the event depends on values.
    var values: [Int: [String: Detail]] = [:]
    /// The number of successful operations when the last fault ended; nil while a fault is active.
    var successesAtHeal: UInt64?
    /// The node on which the trigger has fired, and the end of its delay.
    var firing: (host: NodeID?, due: Instant)?

    func awaits(_ event: FaultTrigger.Event, on index: Int? = nil) -> Bool {
      firing == nil && trigger.event == event && (index == nil || trigger.nodes.contains { $0.index == index })
    }
  }

  var records: [FaultRecord]
  var active: [ActiveFault] = []
  var timeline = FaultTimeline()
  var waiting: [Waiting] = []
  var armed: [Armed] = [] {
    didSet { observesEveryStep = armed.contains { !$0.values.isEmpty || $0.trigger.event == .cluster(.recovered) } }
  }
  /// Whether any fault needs cluster events or selects nodes by their state.
  @usableFromInline let observesCluster: Bool
  /// Whether a trigger waits for an event that need not change the status of a process.
  @usableFromInline var observesEveryStep = false
  var burst: Burst? { didSet { burstThink = burst?.think } }
  /// The think time of `burst`, for inlined code.
  @usableFromInline private(set) var burstThink: Nanoseconds?
  var leaders = LeaderHistory()
  /// The hosts that each step has targeted, keyed by its index in the plan.
  var targets: [Int: [NodeID]] = [:]
  var missedEvents: [MissedEvent] = []
  var interrupted: [InterruptedAction] = []
  /// Whether the run injects no more faults.
  var isStopped = false
  private var nextNumber: UInt32 = 0
  /// The index of the last fault to which a link effect was attributed; -1 if there is none. Used by `EventTrace`.
  @usableFromInline var lastCredited: Int32 = -1
  /// The number of times each fault began, including attempts that found no target.
  var begun: [UInt64]
  @usableFromInline var unreadClocks: ContiguousArray<UnreadClock> = []
  /// For each fault, the hosts whose disks it damaged and the hosts that `DiskBudget` exempted from damage.
  var disks: [(damaged: Set<NodeID>, spared: Set<NodeID>)]
  /// The hosts on which a fault corrupted a real program's files. The simulator cannot tell whether the files were
  /// repaired.
  var damagedHosts: Set<Int> = []

  /// - Parameter acceptsRequests: whether tests may add faults during the run.
  init(_ planned: [PlannedFault], acceptsRequests: Bool) {
    observesCluster = acceptsRequests || planned.contains(where: \.observesCluster)
    begun = Array(repeating: 0, count: planned.count)
    disks = Array(repeating: ([], []), count: planned.count)
    records = planned.map { fault in
      let isTimed = if case .once = fault.schedule { true } else { false }
      return FaultRecord(id: fault.id, name: fault.name, timed: isTimed)
    }
  }

  /// Adds the record of a fault that a test has requested.
  mutating func add(_ fault: PlannedFault) {
    begun.append(0)
    disks.append(([], []))
    records.append(FaultRecord(id: fault.id, name: fault.name, timed: true))
    records[records.count - 1].isRequested = true
  }

  /// Allocates a unique ID for a new fault occurrence.
  mutating func takeNumber() -> UInt32 {
    nextNumber += 1
    return nextNumber - 1
  }

  /// Whether an occurrence of the fault is active or is waiting for a target or trigger.
  func isBusy(_ fault: Int) -> Bool {
    active.contains { $0.index == fault } || waiting.contains { $0.fault == fault }
      || armed.contains { $0.fault.fault == fault }
  }

  /// Drops the waiting faults for which `isOver` returns true, and records that they found no target in time.
  mutating func dropWaiting(where isOver: (Waiting) -> Bool) {
    for fault in waiting where isOver(fault) { records[fault.fault].withoutTarget += 1 }
    waiting.removeAll(where: isOver)
  }

  @usableFromInline var hasActiveFaults: Bool { !active.isEmpty }
  @usableFromInline var hasWaitingFaults: Bool { !waiting.isEmpty }

  // MARK: Links

  /// Updates the link's `isCut` and `isHeld` flags from the active faults.
  func cut(_ link: inout Link) {
    link.isCut = false
    link.isHeld = false
    for each in active {
      guard let cut = each.action.fault.cut, each.acts(from: link.from, to: link.to) else { continue }
      if cut == .held { link.isHeld = true } else { link.isCut = true }
    }
  }

  /// Recomputes the link's profile by applying the active faults in the order in which they began.
  func change(_ link: inout Link, _ network: NetworkPlan) {
    let changes = active.filter { $0.action.fault.cut == nil && $0.acts(from: link.from, to: link.to) }
    link.isChanged = !changes.isEmpty
    link.dependsOnKind = changes.contains { $0.action.fault.messageKinds != .max }
    link.profile = profile(from: link.from, to: link.to, network)
  }

  /// Returns a link's profile for one message kind, with active faults applied. If `kind` is nil, kind-specific
  /// faults are ignored.
  @usableFromInline func profile(
    from: NodeID, to: NodeID, _ network: NetworkPlan, kind: UInt8? = nil
  ) -> LinkProfile {
    var profile = network.profile(from: from, to: to)
    let mask: UInt32 = kind.map { 1 << UInt32($0) } ?? 0
    for isLast in [false, true] {
      for each in active where each.acts(from: from, to: to) {
        let fault = each.action.fault
        let matches = fault.messageKinds == .max || fault.messageKinds & mask != 0
        if matches, fault.changesLast == isLast { fault.change(&profile) }
      }
    }
    return profile
  }
}

/// Attributes observed effects to the faults that caused them. A fault may take effect late or not at all. For
/// example, a clock change matters only once a program reads the clock, a lost sync matters only after a crash, and
/// the disk budget may prevent damage entirely.
extension FaultTracker {
  /// A clock that a fault changed and that the host's program has not used since.
  @usableFromInline typealias UnreadClock = (host: NodeID, fault: Int32, affectsTimers: Bool)

  @usableFromInline mutating func credit(_ effect: FaultRecord.Effect, fault: Int32, count: UInt64 = 1) {
    guard fault >= 0 else { return }
    records[Int(fault)].effects[effect.rawValue] += count
  }

  /// Attributes `effect` to the fault that has most recently injected `action`.
  mutating func credit(_ effect: FaultRecord.Effect, to action: FaultAction) {
    let starts = records.map { $0.occurrences.last { $0.action == action }?.from }
    guard let latest = starts.compactMap(\.self).max(), let index = starts.lastIndex(of: latest) else { return }
    credit(effect, fault: Int32(index))
  }

  // MARK: Hosts

  /// Attributes `effect` to every active fault on `host` that can cause it.
  @usableFromInline mutating func credit(_ effect: FaultRecord.Effect, on host: NodeID, incarnation: UInt32) {
    for each in active where each.causes(effect) && each.acts(on: host, incarnation: incarnation) {
      credit(effect, fault: Int32(each.index))
    }
  }

  /// Records, for each active memory leak fault on `host`, the number of bytes that it leaked during `time`.
  @usableFromInline mutating func creditLeaks(of host: NodeID, over time: Nanoseconds) {
    for each in active where each.causes(.memoryLeaked) && each.hosts.contains(host) {
      var state = HostState()
      each.action.fault.change(&state)
      credit(.memoryLeaked, fault: Int32(each.index), count: time.amount(perSecond: state.leak))
    }
  }

  // MARK: Links

  /// Attributes an effect on a message to the faults that are active on the message's link. If several partitions
  /// apply, only the first is credited, because the others make no difference. Every matching message filter or
  /// corruption fault is credited.
  mutating func credit(_ effect: FaultRecord.Effect, from: NodeID, to: NodeID, kind: UInt8 = 0) {
    for each in active {
      let fault = each.action.fault
      guard each.causes(effect), fault.messageKinds >> UInt32(kind) & 1 == 1, each.acts(from: from, to: to) else {
        continue
      }
      credit(effect, fault: Int32(each.index))
      lastCredited = Int32(each.index)
      if fault.cut != nil { return }
    }
  }

  /// Increments the affected-message count of each active fault that changes how the link treats messages of this
  /// kind. If a fault changes only the loss rate, its count is incremented only if `isLost` is true.
  @usableFromInline mutating func creditChanges(
    from: NodeID, to: NodeID, kind: UInt8, isLost: Bool = false, _ network: NetworkPlan
  ) {
    let baseProfile = network.profile(from: from, to: to)
    for each in active {
      let fault = each.action.fault
      guard fault.cut == nil, fault.messageKinds >> UInt32(kind) & 1 == 1, each.acts(from: from, to: to) else {
        continue
      }
      var changed = baseProfile
      fault.change(&changed)
      let loses = !changed.loss.isZero && changed.loss != baseProfile.loss
      changed.loss = baseProfile.loss
      guard isLost ? loses : changed != baseProfile else { continue }
      credit(.messagesAffected, fault: Int32(each.index))
      lastCredited = Int32(each.index)
    }
  }

  // MARK: Disks

  /// Returns the index of the most recent active fault that causes `effect` on the host's disk, or -1 if the disk's
  /// base settings cause it.
  func source(of effect: FaultRecord.Effect, on host: NodeID) -> Int32 {
    active.last { $0.causes(effect) && $0.hosts.contains(host) }.map { Int32($0.index) } ?? -1
  }

  /// Records that the fault destroyed data on `host` that was durable or reported as durable.
  mutating func noteDamage(to host: NodeID, by fault: Int32) {
    guard fault >= 0 else { return }
    disks[Int(fault)].damaged.insert(host)
    countSparedDisks(of: fault)
  }

  /// Records that the disk budget prevented the fault from damaging `records` records on `host`.
  mutating func noteSpared(_ records: Int, of host: NodeID, by fault: Int32) {
    guard fault >= 0, records > 0 else { return }
    credit(.recordsSpared, fault: fault, count: UInt64(records))
    disks[Int(fault)].spared.insert(host)
    countSparedDisks(of: fault)
  }

  private mutating func countSparedDisks(of fault: Int32) {
    let (damaged, spared) = disks[Int(fault)]
    records[Int(fault)].effects[FaultRecord.Effect.disksSpared.rawValue] = UInt64(spared.subtracting(damaged).count)
  }

  // MARK: Clocks

  mutating func changeClocks(of hosts: [NodeID], by fault: Int, affectsTimers: Bool) {
    credit(.clocksChanged, fault: Int32(fault), count: UInt64(hosts.count))
    unreadClocks += hosts.map { ($0, Int32(fault), affectsTimers) }
  }

  /// Records that a step just ran on `host`. If the step read a clock that faults have changed, attributes one
  /// clock read to each of those faults.
  @usableFromInline mutating func noteStep(on host: NodeID, readsWall: Bool) {
    func isRead(_ clock: UnreadClock) -> Bool { clock.host == host && (readsWall || clock.affectsTimers) }
    guard unreadClocks.contains(where: isRead) else { return }
    for clock in unreadClocks where isRead(clock) { credit(.clocksRead, fault: clock.fault) }
    unreadClocks.removeAll(where: isRead)
  }

  /// Records that a clock fault no longer affects timers. The wall clock keeps its offset, so a later read still
  /// counts as an effect of the fault.
  mutating func endClockChange(by fault: Int) {
    for position in unreadClocks.indices where unreadClocks[position].fault == fault {
      unreadClocks[position].affectsTimers = false
    }
  }
}
