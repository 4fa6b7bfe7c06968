import FaultlineNode
import FaultlinePrimitives

/// Faults that begin at a place in a real program. The operating system halts the program there, and the fault begins after the
/// step in which that has happened. So the packets of that step have left, and nothing else has happened.
extension Simulation {
  /// Lets a fault wait for its place.
  mutating func arm(_ fault: FaultTracker.Waiting, at place: FaultPlace) {
    faults.armed.append(FaultTracker.Armed(fault: fault, place: place, since: now))
    plan.system?.watch(place, for: fault.number)
  }

  /// Lets most injections of a repeating fault wait for one of the next system calls, because nothing can happen between two of
  /// them at a random time. If no such call comes in the shortest interval, the fault begins then. Returns false if it begins now.
  mutating func armAtRandom(_ fault: FaultTracker.Waiting, of nemesis: PlannedFault.Nemesis) -> Bool {
    let events = fault.action.fault.preferredPlaces
    guard hasSystem, !events.isEmpty, let found = fault.action.fault.resolved(by: targets(fault.choiceKey)) else {
      return false
    }
    let nodes = found.hosts.filter { $0.index < plan.nodes }
    guard let event = events[draw(0, for: fault.choiceKey, below: events.count)], !nodes.isEmpty else {
      return false
    }
    var place = FaultPlace(event, on: nodes, nth: [1, 1, 2, 3, 5][draw(1, for: fault.choiceKey, below: 5)])
    place.needsUnsynced = found.action.fault is PowerLoss
    var resolved = fault
    resolved.action = found.action
    arm(resolved, at: place)
    queue.push(.faultPhaseEnds(fault.number), at: min(now + nemesis.every.minimum, nemesis.to) - Nanoseconds(1))
    return true
  }

  /// In some of the cases, lets a repeating fault crash a real program while it starts, or take its power right after its disk has
  /// failed. Both windows are too short for a random time to hit them.
  ///
  /// - Parameter ended: the injection that has just ended; nil at the start of the run.
  mutating func armFollower(of index: Int, after ended: ActiveFault?) {
    guard hasSystem, case .repeating(let nemesis) = plan.faults[index].schedule,
      (nemesis.from..<nemesis.to).contains(now)
    else { return }
    let previous = ended.map {
      nemesis.branches[faults.records[index].occurrences[$0.occurrence].branch].action.fault
    }
    let branches = nemesis.branches.indices.filter { branch in
      guard let next = nemesis.branches[branch].action.fault as? any HostFault, next is Crash || next is PowerLoss
      else {
        return false
      }
      guard let previous else { return true }
      let follows =
        previous is Crash || previous is PowerLoss
        || next is PowerLoss && (previous is DiskFault || previous is CallError)
      return follows && (previous as? any HostFault)?.hosts == next.hosts
    }
    // These injections have numbers of their own, so that they do not change the choices of the others.
    let key = PlannedFault.ChoiceKey(
      fault: plan.faults[index].id, number: (ended?.choiceKey.number ?? 1 << 20) &+ 1 << 21)
    guard !branches.isEmpty, draw(2, for: key, below: ended == nil ? 2 : 3) == 0 else { return }
    let branch = branches[draw(3, for: key, below: branches.count)]
    let planned = nemesis.branches[branch]
    let action =
      ended.flatMap { ended in planned.action.mapSelectors { _ in .hosts(ended.hosts) } } ?? planned.action
    let fault = FaultTracker.Waiting(
      number: faults.takeNumber(), fault: index, branch: branch, choiceKey: key, action: action,
      until: now + length(planned.length, for: key), expires: nemesis.to)
    _ = armAtRandom(fault, of: nemesis)
  }

  private func draw(_ part: UInt64, for key: PlannedFault.ChoiceKey, below bound: Int) -> Int {
    Int(choices.choose(.faultPlace, Entities(UInt64(key.fault), part), UInt64(key.number), below: UInt64(bound)))
  }

  /// Begins a fault that waits for a place; does nothing for any other.
  ///
  /// - Parameter host: the host that has reached the place; nil if none has in time.
  mutating func release(_ number: UInt32, reachedBy host: NodeID?) {
    guard let position = faults.armed.firstIndex(where: { $0.fault.number == number }) else { return }
    let armed = faults.armed.remove(at: position)
    plan.system?.unwatch(number)
    if let patience = armed.place.patience, now - armed.since > patience { return }
    var fault = armed.fault
    fault.until = now + (fault.until - armed.since)
    if let host {
      fault.trigger = FaultRecord.Trigger(place: armed.place, since: armed.since)
      fault.action = fault.action.mapSelectors { $0 == .random ? .hosts([host]) : $0 } ?? fault.action
    }
    start(fault)
  }

  mutating func disarmAll() {
    for armed in exchange(&faults.armed, with: []) { plan.system?.unwatch(armed.fault.number) }
  }

  /// Takes what the last step of a real program means for the faults.
  @usableFromInline mutating func followSystem(of index: Int) {
    for news in plan.system?.takeNews(of: index) ?? [] {
      switch news {
      case .reached(let number): release(number, reachedBy: processes[index].endpoint.host)
      case .callFailed: credit(.callsFailed, on: index)
      case .damaged(let fault): faults.credit(.damageFound, fault: Int32(fault))
      case .finished(let number, let failure):
        finishOrder(of: number, on: processes[index].endpoint.host, failure: failure)
      case .killed:
        for fault in faults.active
        where fault.action.fault is any Action && fault.hosts.contains(NodeID(UInt32(index))) {
          faults.credit(.serversKilled, fault: Int32(fault.index))
        }
      case .wakes(let other): wake(other)
      case .clusterIsReady: finishStartUp()
      case .stopsFaults(let length): stopFaults(for: length)
      case .needsTime(let length): extend(by: length)
      }
    }
    continueActions()
  }
}
