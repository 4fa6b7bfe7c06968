import FaultlineEngine
import FaultlinePrimitives

/// Derives a run from a saved one. The new run repeats the saved trial until about the time of a site, and then
/// injects different faults.
struct SiteMutator {
  let schedule: ScheduleBuilder
  let site: Site
  private var draws: Draws { schedule.draws }
  private var point: HuntPoint { schedule.point }
  private var span: Nanoseconds { schedule.span }
  private var timeScale: Nanoseconds { schedule.timeScale }

  /// - Parameter tries: the number of runs that already targeted the site.
  func mutate(_ parent: HuntTrial, tries: Int) {
    let moment = draws.one(of: site.moments)
    schedule.trial.faults = parent.faults.filter { $0.begins <= moment.at }.sorted { $0.begins < $1.begins }
    schedule.trial.setup.clientsStop = parent.setup.clientsStop.flatMap { $0 <= moment.at ? $0 : nil }
    // The later episodes of the parent are gone, so the run need not be as long.
    schedule.trial.setup.windowEnd = parent.setup.windowEnd.map { min($0, moment.at + span / 2) }
    let kinds = targetedKinds.filter { point.kinds.contains($0) && ($0 != .partition || !point.space.isSingleNode) }
    // Add randomness, because runs in progress are not yet counted in `tries`.
    let turn = draws.happens(.randomMutation) ? draws.below(kinds.count + 2) : tries % (kinds.count + 2)
    if turn < kinds.count {
      addTargetedFault(kinds[turn], moment)
      let losesData = [.crash, .power, .callError].contains(kinds[turn])
      if losesData, schedule.maybeStopClients(at: moment.at + .microseconds(1)) { return }
    } else if !schedule.faults.isEmpty, draws.happens(.changesRecentFault) {
      changeRecentFault(before: moment.at)
    } else if !schedule.sources.isEmpty {
      let start = moment.at + draws.time(timeScale / 1_000, timeScale / 2)
      schedule.add(draws.one(of: schedule.sources), on: subject(of: moment), at: start)
    }
    // Additional faults test recovery, but can also mask the effect of the first one.
    let window = schedule.window
    let start = min(max(moment.at, window.lowerBound), window.upperBound)
    let end = draws.one(of: [window.upperBound, min(window.upperBound, start + timeScale * 2), nil])
    if let end { RandomFaults(schedule: schedule).fill(start..<end) }
  }

  /// The fault kinds to inject when the site's behavior occurs, in the order in which to try them.
  private var targetedKinds: [HuntKind] {
    switch site.kind {
    case .call where site.trigger?.event == .after([.sync]): [.callError, .power, .callError, .holdThread, .power]
    case .call: [.power, .crash, .callError, .power, .holdThread, .power]
    case .line: [.pause, .crash, .partition, .power]
    case .function: [.holdThread, .crash, .holdThread]
    case .progress: []
    }
  }

  private func subject(of moment: Site.Moment) -> Selector {
    moment.node.flatMap { schedule.victims.contains($0) ? .hosts([$0]) : nil } ?? schedule.drawSubject()
  }

  /// Repeats, shortens, extends, delays or mutates one of the last faults before `time`. Those faults are the most
  /// likely cause of the behavior that the hunt is exploring.
  private func changeRecentFault(before time: Nanoseconds) {
    let index = schedule.faults.count - draws.logarithmic(1...min(3, schedule.faults.count))
    var fault = schedule.faults[index]
    guard fault.length > .zero, !fault.action.selectors.contains(.state(.previousTarget)) else { return }
    // Custom actions keep their configured durations, because the program need not tolerate others.
    if let action = point.action(of: fault) { return schedule.add(action, at: max(time, fault.ends)) }
    if draws.happens(site.kind == .progress ? .repeatsFaultOnProgress : .repeatsFault) {
      let start = max(time, fault.ends) + draws.time(fault.length / 8, fault.length * 2)
      return schedule.append(
        fault.action.mutated(draws), at: start, for: fault.length, when: fault.trigger.map { ($0, start) })
    }
    switch draws.below(3) {
    case 0: fault.length = time - fault.begins + draws.time(timeScale / 1_000, timeScale / 10)
    case 1: fault.length = draws.time(fault.length, fault.length * 4)
    default: fault = fault.delayed(by: draws.time(timeScale / 1_000, timeScale / 4))
    }
    if fault.ends <= schedule.window.upperBound { schedule.trial.faults[index] = fault }
  }

  private func addTargetedFault(_ kind: HuntKind, _ moment: Site.Moment) {
    let subject = subject(of: moment)
    let isCrash = kind == .crash || kind == .power
    // Other faults matter only if they outlast a timeout.
    let length = isCrash ? draws.time(span / 300, span / 8) : draws.time(span / 12, span / 2)
    let isOnSubject = moment.node.map { subject == .hosts([$0]) } ?? false
    if kind == .callError, isOnSubject, failCall(moment, lasting: length) { return }
    let (start, armed) = timing(of: kind, moment)
    guard kind != .holdThread || isOnSubject && armed != nil else { return }
    if kind == .pause { return schedule.append(.pause(subject), at: start, for: length, when: armed) }
    schedule.append(kind, on: subject, at: start, for: length, when: armed)
  }

  /// Chooses when a targeted fault starts.
  private func timing(of kind: HuntKind, _ moment: Site.Moment) -> (Nanoseconds, ScheduleBuilder.ArmedTrigger?) {
    // Unsynced data may matter only later, once clients rely on it.
    if kind == .power, draws.happens(.latePowerLoss) { return (moment.at + draws.time(span / 100, span / 4), nil) }
    guard let node = moment.node, var trigger = site.trigger else {
      return (moment.at + draws.time(timeScale / 1_000, timeScale / 10), nil)
    }
    // A log line or function call often precedes a few disk changes.
    if [.crash, .power].contains(kind), site.kind != .call, draws.happens(.crashAfterDiskChange) {
      let change = FaultTrigger(
        .after([.write, .sync, .rename, .remove]), on: [node], nth: draws.logarithmic(1...16))
      return (moment.at, (change, moment.at))
    }
    if kind == .power, trigger.event == .after([.send]) {
      var send = trigger.on(node, nth: draws.logarithmic(1...4))
      send.needsUnsynced = true
      return (moment.at, (send, moment.at))
    }
    if kind == .power, trigger.event == .after([.sync]) { trigger.event = .before([.sync]) }
    let nth = site.kind == .function ? draws.logarithmic(1...8) : moment.nth
    return (moment.at, (trigger.on(node, nth: nth), moment.since))
  }

  /// Makes the site's system call fail. Returns false if the call is not on a file.
  private func failCall(_ moment: Site.Moment, lasting length: Nanoseconds) -> Bool {
    guard let node = moment.node, case .after(let calls)? = site.trigger?.event, let path = site.trigger?.path
    else { return false }
    let before = FaultTrigger(.before(calls), on: [node], path: path, nth: moment.nth)
    var start = moment.at
    schedule.append(
      .callError(.hosts([node]), calls[0], path: path), at: start, for: length / 50, when: (before, moment.since))
    // An operator retries a failed action and trusts a reported success.
    if let action = schedule.faults.compactMap(point.action(of:)).last {
      start = start + length / 4
      schedule.add(action, at: start)
    }
    schedule.reveal(.callError, on: .hosts([node]), after: start)
    return true
  }
}
