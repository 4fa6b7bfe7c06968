import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTimeline

/// A period in which a host or a set of links did not work normally. This is the ground truth, which no node can see.
struct Impairment {
  enum Target: Hashable {
    case host(NodeID)
    case links(FaultTimeline.Disturbance)
    case pair(Set<NodeID>)
    /// An operator action can change any node.
    case cluster
  }

  enum Kind {
    /// A fault certainly keeps the target from working.
    case failed
    /// The target may work, but too slowly or too unreliably for the clients.
    case degraded
    /// The node is down because of the program or its loop, which excuses no outage.
    case stopped
    /// The node's process keeps exiting, so it provides no redundancy even while it runs.
    case crashLooping
    /// The node does not keep up with the log, so it provides no redundancy either.
    case lagging
  }

  let target: Target
  let kind: Kind
  let times: Range<Instant>

  func separates(_ one: NodeID, _ other: NodeID) -> Bool {
    switch target {
    case .links(let fault): fault.affects(between: one, and: other)
    case .pair(let hosts): one != other && hosts.contains(one) && hosts.contains(other)
    case .host, .cluster: false
    }
  }

  /// Returns whether the impairment affects a host, or its link to one of `peers`.
  func affects(_ host: NodeID, peers: [NodeID]) -> Bool {
    target == .cluster || target == .host(host) || peers.contains { separates(host, $0) }
  }
}

/// Derives the impairments of a run from its recording.
struct ImpairmentCollector {
  /// The longest interval between TCP retransmissions, and between connection attempts.
  private static let maxBackoff = Nanoseconds.seconds(120)

  let clients: ClientMeasures
  let plan: GroupPlan
  let record: GroupRecord?

  private var timeline: FaultTimeline { clients.recording.faultTimeline }

  /// All impairments, in the order in which they began.
  var all: [Impairment] {
    let rejections = timeline.rejections.map {
      Impairment(target: .pair($0.hosts), kind: .failed, times: $0.from..<$0.until)
    }
    let injected = ofActiveFaults + ofPastFaults + absences + rejections
    let all = injected + downtimes(after: injected) + crashLoops(besides: injected)
    return all.sorted { $0.times.lowerBound < $1.times.lowerBound }
  }

  /// Returns the periods in which consecutive phases have the same item.
  private func periods<Item: Hashable>(of items: (FaultTimeline.Phase) -> [Item]) -> [(
    item: Item, times: Range<Instant>
  )] {
    var periods: [(item: Item, times: Range<Instant>)] = []
    var open: [Int] = []
    for phase in timeline.phases {
      let current = items(phase)
      var new = Set(current)
      for index in open where new.remove(periods[index].item) == nil {
        periods[index].times = periods[index].times.lowerBound..<phase.from
      }
      open.removeAll { periods[$0].times.upperBound != .never }
      for item in current where new.remove(item) != nil {
        open.append(periods.count)
        periods.append((item, phase.from..<Instant.never))
      }
    }
    return periods
  }

  private struct Effect: Hashable {
    let action: FaultAction
    let target: Impairment.Target
  }

  private var ofActiveFaults: [Impairment] {
    let effects = periods { phase in
      phase.disturbances.flatMap { fault in
        var targets: [Impairment.Target] = fault.affectsLinks ? [.links(fault)] : fault.hosts.map { .host($0) }
        if fault.isInProgress, fault.action.runsCommands { targets.append(.cluster) }
        return targets.map { Effect(action: fault.action, target: $0) }
      }
    }
    let delaying = effects.filter { $0.item.action.longestWait > .zero }
    return effects.flatMap { effect, times -> [Impairment] in
      // A wrong sensor reading can mislead the loop, but does not impair the node.
      guard !(effect.action.fault is WrongSensor) else { return [] }
      let active = Impairment(
        target: effect.target, kind: effect.action.isTotal ? .failed : .degraded, times: times)
      guard times.upperBound != .never else { return [active] }
      var aftermath = leavesBacklog(effect) ? min(times.length, Self.maxBackoff) : .zero
      if effect.action.longestWait > .zero {
        // The delays of overlapping faults add up.
        aftermath = Set(delaying.filter { $0.times.overlaps(times) }.map(\.item.action)).reduce(aftermath) {
          $0 + $1.longestWait
        }
      }
      guard aftermath > .zero else { return [active] }
      return [
        active,
        Impairment(target: effect.target, kind: .degraded, times: times.upperBound..<times.upperBound + aftermath),
      ]
    }
  }

  /// Returns whether queues or exponential backoff can prolong a fault by as long as it lasted.
  private func leavesBacklog(_ effect: Effect) -> Bool {
    let fault = effect.action.fault
    if let change = (fault as? LinkFault)?.change,
      change.bandwidth != nil || change.setupFailure != nil || change.setup != nil
    {
      return true
    }
    guard clients.isReal else { return !clients.scenario.network.base.connectsInstantly }
    return fault is Partition || fault is LinkFault || fault is PowerLoss
  }

  /// The instantaneous faults, and the faults whose effect may be permanent.
  private var ofPastFaults: [Impairment] {
    let all = clients.faults
    return all.flatMap { fault -> [Impairment] in
      guard let action = fault.action else { return [] }
      return fault.hosts.compactMap { host in
        let end: Instant
        if action.losesData, !plan.reportsDataLoss, !(action.fault is Wipe) || mayBeMember(host, at: fault.from) {
          end = nextPromotion(of: host, after: fault.from)
        } else if suspendsServer(action) {
          // The next signal may resume the server.
          let next = all.filter {
            $0.from > fault.from && $0.action?.kind == action.kind && $0.hosts.contains(host)
          }
          end = (next.map(\.from) + [nextResponse(of: host, after: fault.from)]).min() ?? .never
        } else if action.isInstant || action.fault is any Action {
          end = fault.from + Nanoseconds(1)
        } else {
          return nil
        }
        return Impairment(target: .host(host), kind: .degraded, times: fault.from..<end)
      }
    }
  }

  private func suspendsServer(_ action: FaultAction) -> Bool {
    (action.fault as? any Action)?.suspendsServers ?? false
  }

  /// Returns whether the host is a voter or a learner, or the members are unknown.
  private func mayBeMember(_ host: NodeID, at time: Instant) -> Bool {
    guard let membership = record?.memberships.last(where: { $0.atNS <= time.nanoseconds }) else { return true }
    let members = membership.voters + membership.outgoing + membership.learners
    return members.contains(clients.recording.processes[host.index])
  }

  /// Returns when an unresponsive server responds again, for example because the loop has restarted it.
  private func nextResponse(of host: NodeID, after time: Instant) -> Instant {
    let name = clients.recording.processes[host.index]
    let change = record?.conditions.first {
      $0.node == name && $0.condition == .intact && $0.atNS > time.nanoseconds
    }
    return change.map { Instant(nanoseconds: $0.atNS) } ?? .never
  }

  private func nextPromotion(of host: NodeID, after time: Instant) -> Instant {
    let name = clients.recording.processes[host.index]
    let later = record?.memberships.drop { $0.atNS <= time.nanoseconds || $0.voters.contains(name) }
    return later?.first { $0.voters.contains(name) }.map { Instant(nanoseconds: $0.atNS) } ?? .never
  }

  private var absences: [Impairment] {
    let retirements = clients.faults.filter { ($0.action?.fault as? any Action)?.retires == true }
    return periods(of: \.absent).map { host, times in
      let isRetired = retirements.contains { ($0.from...($0.until ?? .never)).contains(times.lowerBound) }
      return Impairment(target: .host(host), kind: isRetired || record == nil ? .failed : .stopped, times: times)
    }
  }

  /// Returns the periods in which a process was down or had lost data. A process that exits during a fault on its
  /// host, such as a disk error, is excused until it restarts.
  private func downtimes(after injected: [Impairment]) -> [Impairment] {
    let disks = clients.scenario.disks.profiles(clients.recording.processes.count)
    var found = periods(of: \.down).map { host, times in
      let isExcused =
        !disks[host.index].failure.isZero
        || injected.contains {
          $0.target == .host(host) && $0.kind != .stopped && $0.times.contains(times.lowerBound)
        }
      return Impairment(target: .host(host), kind: isExcused ? .failed : .stopped, times: times)
    }
    let changes = record?.conditions ?? []
    for (index, change) in changes.enumerated() where change.condition != .intact {
      let end = changes[(index + 1)...].first { $0.node == change.node }.map { Instant(nanoseconds: $0.atNS) }
      found += clients.scenario.nodes(named: [change.node]).map {
        Impairment(
          target: .host($0), kind: change.condition == .damaged ? .failed : .stopped,
          times: Instant(nanoseconds: change.atNS)..<(end ?? .never))
      }
    }
    return found
  }

  /// Returns the periods from the second exit of a crash loop to its last restart. Injected crashes are not exits.
  private func crashLoops(besides injected: [Impairment]) -> [Impairment] {
    let downtimes = periods(of: \.down)
    return Set(downtimes.map(\.item)).sorted().flatMap { host in
      let own = downtimes.filter { $0.item == host }.map(\.times)
      let exits = zip([.zero] + own.map(\.upperBound), own).filter { _, times in
        !injected.contains { $0.target == .host(host) && $0.kind == .failed && $0.times.contains(times.lowerBound) }
      }
      let crashes = exits.map { start, times in
        CrashLoop.Crash(at: times.lowerBound, uptime: times.lowerBound - start)
      }
      return CrashLoop.all(in: crashes).map { loop in
        let times =
          exits[loop.crashes.lowerBound + 1].1.lowerBound..<exits[loop.crashes.upperBound - 1].1.upperBound
        return Impairment(target: .host(host), kind: .crashLooping, times: times)
      }
    }
  }

  /// The periods in which a node lagged behind the commit index. They are effects of faults, and explain no alarm.
  var lags: [Impairment] {
    (record?.lags ?? []).map {
      let times = Instant(nanoseconds: $0.fromNS)..<Instant(nanoseconds: $0.untilNS)
      return Impairment(target: .host(NodeID(UInt32($0.node))), kind: .lagging, times: times)
    }
  }
}

extension FaultAction {
  /// The longest time that a sync or a message can take if it begins during this fault. It can exceed the length of the fault.
  package var longestWait: Nanoseconds {
    let waits: [Distribution?] =
      switch fault {
      case let latency as AddedLatency: [.constant(latency.added)]
      case let disk as DiskFault: [disk.change.write, disk.change.sync]
      case let link as LinkFault: [link.change.latency, link.change.reorderDelay]
      default: []
      }
    return waits.reduce(.zero) { $0 + ($1?.limit ?? .zero) }
  }

  /// Whether the fault keeps its hosts or links from working at all.
  fileprivate var isTotal: Bool {
    var host = HostState()
    fault.change(&host)
    if host.isDown || host.isPaused || host.stop != nil || host.disk.isFull || host.disk.stalls { return true }
    var link = LinkProfile.standard
    fault.change(&link)
    return fault.cut != nil || fault.messageKinds == .max && (link.drop == .one || link.loss == .one)
  }

  fileprivate var losesData: Bool {
    var host = HostState()
    fault.change(&host)
    return fault is Wipe || fault is Damage || !host.disk.lost.isZero || !host.disk.misdirected.isZero
  }

  var runsCommands: Bool { kind == "run" || kind == "procedure" }
}

extension Scenario {
  func nodes(named names: [String]) -> [NodeID] {
    let names = Set(names)
    return cluster.nodes.indices.filter { names.contains(cluster.nodes[$0]) }.map { NodeID(UInt32($0)) }
  }
}
