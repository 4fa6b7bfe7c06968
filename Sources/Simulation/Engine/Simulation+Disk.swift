import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage
import FaultlineTelemetry

/// Simulates disk writes. A write becomes durable only when its sync completes.
extension Simulation {
  /// Keeps the disk busy for the duration of an append, truncation, discard or replacement.
  @inlinable
  mutating func occupyDisk(of index: Int) {
    let time = disks[index].write
    if case .constant(.zero) = time, !choices.hasFixedChoices { return }
    let number = processes[index].disk.written
    processes[index].disk.written &+= 1
    let duration = choices.choose(.diskWrite, Entities(processes[index].endpoint.word), number, from: time)
    processes[index].disk.freeAt = max(now, processes[index].disk.freeAt) + duration
  }

  @inlinable
  mutating func beginSync(_ token: WriteToken, directory: Bool, of index: Int) {
    if faults.hasActiveFaults { credit(.syncsAffected, on: index) }
    if telemetry.measures { telemetry.beginSync(of: index, at: now) }
    let number = processes[index].disk.synced
    processes[index].disk.synced &+= 1
    processes[index].disk.journal.beginSync(token.rawValue, directory: directory)
    let key = Entities(processes[index].endpoint.word)
    let ends =
      max(now, processes[index].disk.freeAt) + choices.choose(.diskSync, key, number, from: disks[index].sync)
    processes[index].disk.freeAt = ends
    let outcome = outcome(ofSync: number, key, of: index)
    if outcome != .written { noteBadSync(outcome, of: index) }
    queue.push(.sync(Int32(index), incarnation: processes[index].incarnation, token, outcome), at: ends)
  }

  @inlinable
  func outcome(ofSync number: UInt64, _ key: Entities, of index: Int) -> SyncOutcome {
    if disks[index].isFull, processes[index].disk.lastSyncNeedsSpace { return .failed }
    if choices.choose(.diskFailure, key, number, chance: disks[index].failure) { return .failed }
    let lost = disks[index].lost
    return (!lost.isZero || choices.hasFixedChoices) && choices.choose(.diskLoss, key, number, chance: lost)
      ? .lost : .written
  }

  @inlinable
  mutating func endSync(_ token: WriteToken, of index: Int, incarnation: UInt32, _ outcome: SyncOutcome) {
    guard processes[index].incarnation == incarnation else { return }
    if disks[index].stalls {
      credit(.syncsStalled, on: index)
      stalledSyncs.append((Int32(index), incarnation, token, outcome))
      return
    }
    let succeeded = outcome != .failed
    let misdirects = succeeded && !disks[index].misdirected.isZero
    let before = misdirects ? processes[index].disk.files.durable.map(\.end) : []
    processes[index].disk.endSync(outcome)
    if hasSystem { endRealSync(token, of: index, outcome) }
    if misdirects { misdirect(of: index, after: before) }
    if telemetry.measures { telemetry.endSync(of: index, succeeded: succeeded, at: now) }
    dispatch(
      succeeded ? .writeCompleted(token) : .writeFailed(token), to: index, nil,
      fingerprint: (succeeded ? 4 : 5) | token.rawValue << 8)
  }

  /// Sends the messages that were waiting for a sync, or drops them if the sync failed. This is deferred until the
  /// process receives the sync's result, because a paused process must not send messages.
  @inlinable
  mutating func finishSync(_ token: WriteToken, of index: Int, succeeded: Bool) {
    if succeeded {
      processes[index].completed = token
      releaseHeld(of: index)
    } else {
      processes[index].held = Outbox(processes[index].held.filter { $0.after != token })
    }
  }

  /// Completes the stalled syncs on all disks that are no longer stalled.
  mutating func releaseStalledSyncs() {
    guard stalledSyncs.contains(where: { !disks[Int($0.process)].stalls }) else { return }
    let stalled = stalledSyncs
    stalledSyncs = []
    let dueEvents = dueEvents { lane in lane.from == lane.to && stalled.contains { UInt32($0.process) == lane.to } }
    for sync in stalled {
      if disks[Int(sync.process)].stalls {
        stalledSyncs.append(sync)
      } else {
        queue.push(.sync(sync.process, incarnation: sync.incarnation, sync.token, sync.outcome), at: now)
      }
    }
    requeueLast(dueEvents)
  }
}
