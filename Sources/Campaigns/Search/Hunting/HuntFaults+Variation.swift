import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios

extension HuntFaults {
  /// Derives a new trial from a saved one. The new run repeats the saved trial until about the time of `site`, and
  /// then injects different faults.
  ///
  /// - Parameter tries: the number of runs that already targeted the site.
  mutating func mutate(_ kept: HuntTrial, at site: Site, tries: Int) {
    let moment = draws.one(of: site.moments)
    faults = kept.faults.filter { $0.begins <= moment.at }.sorted { $0.begins < $1.begins }
    if let stop = kept.clientsStop?.wrappedValue, stop <= moment.at { clientsStop = stop }
    if let nodes = moment.participants, let group = point.group {
      return interrupt(nodes, at: moment.at, in: group)
    }
    let kinds = Self.kinds(for: site).filter {
      point.kinds.contains($0) && ($0 != .partition || point.baseline.cluster.nodes.count > 1)
    }
    // Add randomness, because runs in progress are not yet counted in `tries`.
    let turn = draws.happens(onceIn: 4) ? draws.below(kinds.count + 2) : tries % (kinds.count + 2)
    if turn < kinds.count {
      addTargetedFault(kinds[turn], at: site, moment)
      if [.crash, .power, .callError].contains(kinds[turn]), maybeStopClients(at: moment.at + .microseconds(1)) {
        return
      }
    } else if !faults.isEmpty, !draws.happens(onceIn: 4) {
      changeRecentFault(before: moment.at, repeats: draws.below(4) < (site.kind == .progress ? 3 : 1))
    } else if !sources.isEmpty {
      add(
        draws.one(of: sources), on: subject(of: moment),
        at: moment.at + draws.time(timeScale / 1_000, timeScale / 2))
    }
    // Additional faults test recovery, but can also mask the effect of the first one.
    let start = max(moment.at, window.lowerBound)
    switch draws.below(3) {
    case 0: fill(start..<window.upperBound)
    case 1: fill(start..<min(window.upperBound, start + timeScale * 2))
    default: break
    }
  }

  /// Returns the fault kinds to inject when the behavior at `site` occurs, in the order in which to try them.
  private static func kinds(for site: Site) -> [HuntPlan.Kind] {
    switch site.kind {
    case .call where site.trigger?.hasPrefix("after: sync") == true:
      [.callError, .power, .callError, .holdThread, .power]
    case .call: [.power, .crash, .callError, .power, .holdThread, .power]
    case .unsynced: Array(repeating: .power, count: 8)
    case .line: [.pause, .crash, .partition, .power]
    case .function: [.holdThread, .crash, .holdThread]
    case .progress, .mark, .remediation: []
    }
  }

  private mutating func subject(of moment: Site.Moment) -> String {
    moment.node.flatMap { victims.contains($0) ? $0 : nil } ?? drawSubject()
  }

  /// Repeats, shortens, extends or delays one of the last faults before `time`. Those faults are the most likely
  /// cause of the behavior that the hunt is exploring.
  private mutating func changeRecentFault(before time: Nanoseconds, repeats: Bool) {
    let index = faults.count - draws.logarithmic(1...min(3, faults.count))
    var fault = faults[index]
    guard fault.length > .zero else { return }
    // Custom actions keep their configured durations, because the program need not tolerate others.
    if let action = point.action(of: fault) {
      return add(.action(action), on: fault.subject, at: max(time, fault.ends))
    }
    if repeats {
      let start = max(time, fault.ends) + draws.time(fault.length / 8, fault.length * 2)
      let triggerSpec = fault.trigger.map { TriggerSpec(trigger: $0, since: start) }
      return append(fault.action, on: fault.subject, at: start, for: fault.length, triggerSpec: triggerSpec)
    }
    switch draws.below(3) {
    case 0: fault.length = time - fault.begins + draws.time(timeScale / 1_000, timeScale / 10)
    case 1: fault.length = draws.time(fault.length, fault.length * 4)
    default:
      let delay = draws.time(timeScale / 1_000, timeScale / 4)
      fault.at = fault.at + delay
      fault.begins = fault.begins + delay
    }
    if fault.ends <= window.upperBound { faults[index] = fault }
  }

  private mutating func addTargetedFault(_ kind: HuntPlan.Kind, at site: Site, _ moment: Site.Moment) {
    let subject = subject(of: moment)
    let isCrash = kind == .crash || kind == .power
    // Other faults matter only if they outlast a timeout.
    let length = isCrash ? draws.time(span / 300, span / 8) : draws.time(span / 12, span / 2)
    var start = moment.at
    var triggerSpec = TriggerSpec?.none
    switch (kind, site.trigger, moment.node) {
    case (.callError, let trigger?, subject) where trigger.contains("path:"):
      let call = trigger.trimmingPrefix("after")
      triggerSpec = TriggerSpec(
        trigger: "nodes: \(subject), before\(call), nth: \(moment.nth)", since: moment.since)
      append(
        "io_error: {nodes: \(subject), calls\(call)}", on: subject, at: start, for: length / 50,
        triggerSpec: triggerSpec)
      // An operator retries a failed action and trusts a reported success.
      if let action = faults.compactMap(point.action(of:)).last {
        start = start + length / 4
        add(.action(action), on: subject, at: start)
      }
      return reveal(.callError, on: subject, after: start)
    case (.power, _, _) where site.kind == .unsynced:
      let hosts = draws.happens(onceIn: 3) ? subject : CanonicalYAML.list(victims)
      start = start + .microseconds(1)
      append("power: \(hosts), keeps: nothing", on: subject, at: start, for: length / 4)
      return isolateAnotherNode(than: subject, at: start, beyond: length / 4)
    // Unsynced data may matter only later, once clients rely on it.
    case (.power, _, _) where draws.happens(onceIn: 4): start = start + draws.time(span / 100, span / 4)
    // A log line or function call often precedes a few disk changes.
    case (_, _, let node?) where isCrash && site.kind != .call && draws.happens(onceIn: 2):
      triggerSpec = TriggerSpec(
        trigger: "nodes: \(node), after: [write, sync, rename, remove], nth: \(draws.logarithmic(1...16))",
        since: start)
    case (.power, "after: send", let node?):
      triggerSpec = TriggerSpec(
        trigger: "nodes: \(node), after: send, unsynced: true, nth: \(draws.logarithmic(1...4))", since: start)
    case (_, var trigger?, let node?):
      if kind == .power { trigger = trigger.replacing("after: sync", with: "before: sync") }
      let nth = site.kind == .function ? draws.logarithmic(1...8) : moment.nth
      triggerSpec = TriggerSpec(trigger: "nodes: \(node), \(trigger), nth: \(nth)", since: moment.since)
    default: start = start + draws.time(timeScale / 1_000, timeScale / 10)
    }
    guard kind != .holdThread || moment.node == subject else { return }
    let action = kind == .pause ? "pause: \(subject)" : text(of: kind, on: subject, lasting: length)
    // Other replicas mask one node's data loss unless they lose the same data or are partitioned.
    guard isCrash, victims.count > 1, site.kind == .call, let trigger = site.trigger, draws.happens(onceIn: 2)
    else {
      append(action, on: subject, at: start, for: length, triggerSpec: triggerSpec)
      if isCrash { isolateAnotherNode(than: subject, at: start + .microseconds(1), beyond: length) }
      return
    }
    let since = max(.zero, start - span / 50)
    for node in victims {
      let own = TriggerSpec(trigger: "nodes: \(node), \(trigger)", since: since)
      append("\(kind.rawValue): \(node)", on: node, at: start, for: length, triggerSpec: own)
    }
  }
}
