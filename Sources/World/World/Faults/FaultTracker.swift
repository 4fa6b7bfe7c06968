import FaultlineNode
import FaultlinePrimitives

/// What the active faults make of a host. Each changes a part of it, in the order in which the faults began.
package struct HostState: Hashable, Sendable {
  /// Whether a fault keeps the process down, or paused.
  package var isDown = false
  package var isPaused = false
  /// The time that each input takes; nil for no time.
  package var service: Distribution?
  package var disk = DiskProfile.standard
  /// How fast the host's clocks run, and how fast the wall clock runs in addition, both in parts per million.
  package var drift: Int64 = 0
  package var slew: Int64 = 0
  package var clocksAreFrozen = false
  /// The share of the processor that other load takes, in millionths.
  package var load: UInt64 = 0
  /// The memory that the process leaks, in bytes per second.
  package var leak: UInt64 = 0
  /// The usage of the processor and of the memory that the process reads, in millionths; nil for the true one.
  package var shownCPU, shownMemory: UInt64?
  /// Of a real program: whether threads that a fault has stopped stay so, and the calls that fail.
  package var holdsThreads = false
  package var callErrors: [CallError] = []
  /// Of a real server: how it is stopped; nil if it is to run.
  package var stop: ServerStop?
  package var isAbsent = false

  package init() {}
}

/// A fault that acts at the moment, with its selectors resolved to hosts.
package struct ActiveFault: Hashable, Sendable {
  package internal(set) var number: UInt32
  /// The index of the fault in the plan.
  package let index: Int
  /// The index of this occurrence in the fault's record.
  let occurrence: Int
  package let choiceKey: PlannedFault.ChoiceKey
  package let action: FaultAction
  package internal(set) var hosts: [NodeID]
  /// For a fault that ends with the process: the incarnation of each host's process that it affects; `none` if the
  /// process was down when the fault began.
  var incarnations: [UInt32]
  package internal(set) var links: LinkPattern?
  /// The number of phases that are over, for a fault with several phases.
  var phases: UInt32 = 0
  /// Whether the current phase is one in which the fault does nothing, such as that in which flapping links are up.
  var rests = false
  var rolling: RollingRestart.Progress?
  /// nil unless it is an action with steps left.
  var progress: ActionProgress?
  /// The effects with which the fault is credited, as a set of raw values.
  let effects: UInt64

  static let none = UInt32.max

  func acts(on host: NodeID, incarnation: UInt32) -> Bool {
    guard links == nil, !rests, let place = hosts.firstIndex(of: host) else { return false }
    return incarnations.isEmpty || incarnations[place] == incarnation
  }

  func acts(from: NodeID, to: NodeID) -> Bool { !rests && (links?.matches(from: from, to: to) ?? false) }

  func causes(_ effect: FaultRecord.Effect) -> Bool { effects >> UInt64(effect.rawValue) & 1 == 1 }
}

/// The active faults of a run, those that wait for a target, and the effects of each.
@usableFromInline struct FaultTracker: Sendable {
  /// A fault whose selector has not found a target yet.
  struct Waiting: Hashable, Sendable {
    let number: UInt32
    let fault: Int
    let branch: Int
    let choiceKey: PlannedFault.ChoiceKey
    var action: FaultAction
    var until: Instant
    /// A repeating fault must begin before this moment, or is dropped.
    let expires: Instant
    var trigger: FaultRecord.Trigger?
  }

  /// A fault that waits for a place in a real program.
  struct Armed: Sendable {
    let fault: Waiting
    let place: FaultPlace
    let since: Instant
  }

  var records: [FaultRecord]
  var active: [ActiveFault] = []
  var waiting: [Waiting] = []
  var armed: [Armed] = []
  var interrupted: [InterruptedAction] = []
  /// No fault begins before this moment.
  var stoppedUntil = Instant.zero
  private var nextNumber: UInt32 = 0
  /// The last fault that was credited with an effect on a link; -1 for none. Used by the `EventTrace`.
  @usableFromInline var lastCredited: Int32 = -1
  /// How often each fault has begun, including attempts without a target.
  var begun: [UInt64]
  @usableFromInline var unreadClocks: ContiguousArray<UnreadClock> = []
  /// By fault: the hosts on which it has damaged the disk, and those on which the disk budget has prevented damage.
  var disks: [(damaged: Set<NodeID>, spared: Set<NodeID>)]
  /// The hosts of real programs whose files were damaged. Nothing shows whether they have repaired them.
  var damagedHosts: Set<Int> = []

  init(_ planned: [PlannedFault]) {
    begun = Array(repeating: 0, count: planned.count)
    disks = Array(repeating: ([], []), count: planned.count)
    records = planned.map { fault in
      let isTimed = if case .once = fault.schedule { true } else { false }
      return FaultRecord(id: fault.id, name: fault.name, timed: isTimed)
    }
  }

  /// Returns the number of a new occurrence.
  mutating func takeNumber() -> UInt32 {
    nextNumber += 1
    return nextNumber - 1
  }

  /// Whether an occurrence of this fault is active, or waits for a target or a place.
  func isBusy(_ fault: Int) -> Bool {
    active.contains { $0.index == fault } || waiting.contains { $0.fault == fault }
      || armed.contains { $0.fault.fault == fault }
  }

  /// Drops waiting faults that have not found a target in time, and counts them.
  mutating func dropWaiting(where isOver: (Waiting) -> Bool) {
    for fault in waiting where isOver(fault) { records[fault.fault].withoutTarget += 1 }
    waiting.removeAll(where: isOver)
  }

  @usableFromInline var someAct: Bool { !active.isEmpty }
  @usableFromInline var someWait: Bool { !waiting.isEmpty }

  // MARK: Links

  /// Cuts or holds a link, if an active fault does so.
  func cut(_ link: inout Link) {
    link.isCut = false
    link.isHeld = false
    for each in active {
      guard let cut = each.action.fault.cut, each.acts(from: link.from, to: link.to) else { continue }
      if cut == .held { link.isHeld = true } else { link.isCut = true }
    }
  }

  /// Gives a link its profile with all active changes, in the order in which the faults began.
  func change(_ link: inout Link, _ network: NetworkPlan) {
    let changes = active.filter { $0.action.fault.cut == nil && $0.acts(from: link.from, to: link.to) }
    link.isChanged = !changes.isEmpty
    link.dependsOnKind = changes.contains { $0.action.fault.messageKinds != .max }
    link.profile = profile(from: link.from, to: link.to, network)
  }

  /// The profile of a link with all active changes for this `kind` of messages, or only those for all kinds.
  @usableFromInline func profile(
    from: NodeID, to: NodeID, _ network: NetworkPlan, kind: UInt8? = nil
  ) -> LinkProfile {
    var profile = network.profile(from: from, to: to)
    let mask: UInt16 = kind.map { 1 << UInt16($0) } ?? 0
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

/// Accounting for the effects of faults. Some effects show only later, or never: a clock that no program reads, a lost
/// sync that no crash reveals, and damage that the disk budget prevented.
extension FaultTracker {
  /// A clock that a fault has changed, and that the program on its host has not used since.
  @usableFromInline typealias UnreadClock = (host: NodeID, fault: Int32, affectsTimers: Bool)

  @usableFromInline mutating func credit(_ effect: FaultRecord.Effect, fault: Int32, count: UInt64 = 1) {
    guard fault >= 0 else { return }
    records[Int(fault)].effects[effect.rawValue] += count
  }

  // MARK: Hosts

  /// Credits every active fault on this host that causes this effect.
  @usableFromInline mutating func credit(_ effect: FaultRecord.Effect, on host: NodeID, incarnation: UInt32) {
    for each in active where each.causes(effect) && each.acts(on: host, incarnation: incarnation) {
      credit(effect, fault: Int32(each.index))
    }
  }

  /// Credits every active fault that leaks memory on this host with the bytes that it leaked during `time`.
  @usableFromInline mutating func creditLeaks(of host: NodeID, over time: Nanoseconds) {
    for each in active where each.causes(.memoryLeaked) && each.hosts.contains(host) {
      var state = HostState()
      each.action.fault.change(&state)
      credit(.memoryLeaked, fault: Int32(each.index), count: time.amount(perSecond: state.leak))
    }
  }

  // MARK: Links

  /// Credits the faults that affect a message on this link. Of several cuts or holds only the first is credited,
  /// because the others change nothing then; filters and corruption are all credited.
  mutating func credit(_ effect: FaultRecord.Effect, from: NodeID, to: NodeID, kind: UInt8 = 0) {
    for each in active {
      let fault = each.action.fault
      guard each.causes(effect), fault.messageKinds >> UInt16(kind) & 1 == 1, each.acts(from: from, to: to) else {
        continue
      }
      credit(effect, fault: Int32(each.index))
      lastCredited = Int32(each.index)
      if fault.cut != nil { return }
    }
  }

  /// Credits every active fault that changes the behavior of this link for this kind of message. A fault that only
  /// changes the loss rate is credited only with messages that are lost (`isLost`).
  @usableFromInline mutating func creditChanges(
    from: NodeID, to: NodeID, kind: UInt8, isLost: Bool = false, _ network: NetworkPlan
  ) {
    let usual = network.profile(from: from, to: to)
    for each in active {
      let fault = each.action.fault
      guard fault.cut == nil, fault.messageKinds >> UInt16(kind) & 1 == 1, each.acts(from: from, to: to) else {
        continue
      }
      var changed = usual
      fault.change(&changed)
      let loses = !changed.loss.isZero && changed.loss != usual.loss
      changed.loss = usual.loss
      guard isLost ? loses : changed != usual else { continue }
      credit(.messagesAffected, fault: Int32(each.index))
      lastCredited = Int32(each.index)
    }
  }

  // MARK: Disks

  /// The last active fault that causes this effect on the host's disk; -1 if the plan's own settings cause it.
  func source(of effect: FaultRecord.Effect, on host: NodeID) -> Int32 {
    active.last { $0.causes(effect) && $0.hosts.contains(host) }.map { Int32($0.index) } ?? -1
  }

  /// Records that the fault has cost this host data that was durable, or had been reported as durable.
  mutating func noteDamage(to host: NodeID, by fault: Int32) {
    guard fault >= 0 else { return }
    disks[Int(fault)].damaged.insert(host)
    countSparedDisks(of: fault)
  }

  /// Records that the disk budget has prevented the fault from damaging this number of the host's records.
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

  /// The program on this host has taken a step. Credits the faults that changed a clock which the program now uses.
  @usableFromInline mutating func noteStep(on host: NodeID, readsWall: Bool) {
    func isRead(_ clock: UnreadClock) -> Bool { clock.host == host && (readsWall || clock.affectsTimers) }
    guard unreadClocks.contains(where: isRead) else { return }
    for clock in unreadClocks where isRead(clock) { credit(.clocksRead, fault: clock.fault) }
    unreadClocks.removeAll(where: isRead)
  }

  /// The clock runs at its own rate again, but the wall clock keeps its error, so reading that still counts.
  mutating func endClockChange(by fault: Int) {
    for place in unreadClocks.indices where unreadClocks[place].fault == fault {
      unreadClocks[place].affectsTimers = false
    }
  }
}
