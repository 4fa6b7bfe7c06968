import FaultlinePrimitives

/// What the faults did to hosts and links over time. Unlike the fault records, it shows which host a rolling restart
/// held at each moment, and when a flapping link was up.
package struct FaultTimeline: Hashable, Sendable {
  /// A fault that acts on hosts or links.
  package struct Disturbance: Hashable, Sendable {
    package let action: FaultAction
    /// The affected hosts; empty if the fault affects links.
    package let hosts: [NodeID]
    /// Whether this is an operator action that has instructions left.
    package let isInProgress: Bool
    fileprivate let links: LinkPattern?

    package var affectsLinks: Bool { links != nil }

    /// Returns whether the fault affects at least one direction between two hosts.
    package func affects(between one: NodeID, and other: NodeID) -> Bool {
      links.map { $0.matches(from: one, to: other) || $0.matches(from: other, to: one) } ?? false
    }
  }

  /// A state that lasts until the next phase begins.
  package struct Phase: Hashable, Sendable {
    package let from: Instant
    package let disturbances: [Disturbance]
    package let absent: [NodeID]
    /// The hosts whose process has terminated for any reason, and has not restarted yet.
    package let down: [NodeID]
  }

  /// A period in which two hosts failed to authenticate each other.
  package struct Rejection: Hashable, Sendable {
    package let hosts: Set<NodeID>
    package let from: Instant
    package fileprivate(set) var until: Instant
  }

  /// How long a link counts as rejected after a rejected message.
  private static let rejectionMemory = Nanoseconds.seconds(3)

  package fileprivate(set) var phases: [Phase] = []
  package private(set) var rejections: [Rejection] = []

  /// Returns a timeline in which a process is also down while it is down in `recorded`. A real process starts later
  /// than the simulation that controls it assumes, or never.
  func addingDowntimes(of recorded: FaultTimeline) -> FaultTimeline {
    var merged = self
    merged.phases = Set((phases + recorded.phases).map(\.from)).sorted().map { time in
      let planned = phases.last { $0.from <= time }
      let actual = recorded.phases.last { $0.from <= time }
      let down = Set(planned?.down ?? []).union(actual?.down ?? [])
      return Phase(
        from: time, disturbances: planned?.disturbances ?? [], absent: planned?.absent ?? [], down: down.sorted())
    }
    return merged
  }

  mutating func recordRejection(between hosts: Set<NodeID>, at now: Instant) {
    let until = now + Self.rejectionMemory
    if let last = rejections.lastIndex(where: { $0.hosts == hosts }), rejections[last].until >= now {
      rejections[last].until = until
    } else {
      rejections.append(Rejection(hosts: hosts, from: now, until: until))
    }
  }
}

extension Simulation {
  @usableFromInline mutating func dropUnauthenticated(on link: Int) {
    drop(.unauthenticated)
    guard plan.recordsFaultTimeline else { return }
    faults.timeline.recordRejection(between: [links.links[link].from, links.links[link].to], at: now)
  }

  /// Adds the current state to the timeline, if the plan requests one.
  mutating func recordFaultPhase() {
    guard plan.recordsFaultTimeline else { return }
    let disturbances = faults.active.filter { !$0.isIdle }.map { fault in
      FaultTimeline.Disturbance(
        action: fault.action,
        hosts: fault.hosts.filter { fault.acts(on: $0, incarnation: processes[$0.index].incarnation) },
        isInProgress: fault.isActionInProgress, links: fault.links)
    }
    let down = processes.indices.filter { processes[$0].state == .down && processes[$0].incarnation > 0 }
    let phase = FaultTimeline.Phase(
      from: now, disturbances: disturbances, absent: absent, down: down.map { NodeID(UInt32($0)) })
    if faults.timeline.phases.last?.from == now { faults.timeline.phases.removeLast() }
    faults.timeline.phases.append(phase)
  }
}
