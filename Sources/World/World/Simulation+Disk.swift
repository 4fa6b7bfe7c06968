import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives
import FaultlineStorage
import FaultlineTelemetry

/// Writes to disk. A write is durable when its sync completes, and not earlier.
extension Simulation {
  /// Keeps the disk busy for the duration of an append, truncation, discard or replacement.
  @inlinable
  mutating func occupyDisk(of index: Int) {
    let time = disks[index].write
    if case .constant(.zero) = time, !choices.someAreFixed { return }
    let number = processes[index].disk.written
    processes[index].disk.written &+= 1
    let duration = choices.choose(.diskWrite, Entities(processes[index].endpoint.word), number, from: time)
    processes[index].disk.freeAt = max(now, processes[index].disk.freeAt) + duration
  }

  @inlinable
  mutating func beginSync(_ token: WriteToken, directory: Bool, of index: Int) {
    if faults.someAct { credit(.syncsAffected, on: index) }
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
    if disks[index].isFull, processes[index].disk.lastSyncNeedsRoom { return .failed }
    if choices.choose(.diskFailure, key, number, chance: disks[index].failure) { return .failed }
    let lost = disks[index].lost
    return (!lost.isZero || choices.someAreFixed) && choices.choose(.diskLoss, key, number, chance: lost)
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
    give(
      succeeded ? .writeCompleted(token) : .writeFailed(token), to: index, nil,
      mark: (succeeded ? 4 : 5) | token.rawValue << 8)
  }

  /// Handles the result of a sync when the process is told of it. Messages that waited for the sync leave only now,
  /// because a paused process sends nothing. If the sync failed, they are dropped.
  @inlinable
  mutating func finishSync(_ token: WriteToken, of index: Int, succeeded: Bool) {
    if succeeded {
      processes[index].completed = token
      releaseHeld(of: index)
    } else {
      processes[index].held = Outbox(processes[index].held.filter { $0.after != token })
    }
  }

  /// Completes the syncs that ended while their disk stalled, on all disks that no longer stall.
  mutating func releaseStalledSyncs() {
    guard stalledSyncs.contains(where: { !disks[Int($0.process)].stalls }) else { return }
    let stalled = stalledSyncs
    stalledSyncs = []
    let late = late { lane in lane.from == lane.to && stalled.contains { UInt32($0.process) == lane.to } }
    for sync in stalled {
      if disks[Int(sync.process)].stalls {
        stalledSyncs.append(sync)
      } else {
        queue.push(.sync(sync.process, incarnation: sync.incarnation, sync.token, sync.outcome), at: now)
      }
    }
    putBehind(late)
  }
}
