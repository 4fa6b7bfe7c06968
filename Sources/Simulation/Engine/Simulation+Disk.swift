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

// MARK: - Disk faults

/// Applies disk faults within the limits of the `DiskBudget`.
extension Simulation {
  /// Records that a process's latest disk sync will fail or be silently dropped.
  @usableFromInline mutating func noteBadSync(_ outcome: SyncOutcome, of index: Int) {
    guard outcome == .lost else {
      incidents.syncsFailed &+= 1
      return credit(.syncsFailed, on: index)
    }
    incidents.syncsLost &+= 1
    credit(.syncsLost, on: index)
    let last = processes[index].disk.journal.syncs.count - 1
    processes[index].disk.journal.syncs[last].lostBy = faults.source(
      of: .syncsLost, on: processes[index].endpoint.host)
  }

  // MARK: Crashes

  /// Decides which of the process's unsynced writes survive a crash.
  mutating func crashDisk(of index: Int, keepsSectors: Bool) -> ProcessDisk<P.Record>.CrashOutcome {
    let key = Entities(processes[index].endpoint.word, UInt64(processes[index].incarnation))
    let choices = choices
    // A quarter of crashes lose everything, a quarter lose nothing, and the rest keep a random subset of the
    // sectors.
    let survivalMode: UInt64 =
      if keepsSectors, plan.system != nil {
        1
      } else {
        disks[index].unsynced == .lost || !keepsSectors ? 0 : choices.choose(.crashSurvival, key, 0, below: 4)
      }
    let kept = cachedOperationsToKeep(of: index)
    if processes[index].disk.journal.cached.count > kept { checker.observeDataLoss(process: index) }
    // If the crash loses nothing, the budget had nothing to prevent.
    let spared = survivalMode == 1 ? [] : processes[index].disk.faultsOfCachedRecords(among: kept)
    var crashOutcome = processes[index].disk.crash(keeping: kept) { number in
      switch survivalMode {
      case 0: false
      case 1: true
      default: choices.choose(.sectorSurvival, key, number, below: 2) == 1
      }
    }
    let host = processes[index].endpoint.host
    for fault in crashOutcome.reportedAndLost {
      faults.credit(.syncedRecordsLost, fault: fault)
      faults.noteDamage(to: host, by: fault)
    }
    for fault in spared { faults.noteSpared(1, of: host, by: fault) }
    crashOutcome.spared = spared.count
    return crashOutcome
  }

  /// Returns how many of the cached disk operations must survive a crash to stay within the `DiskBudget`. A record
  /// may be lost only if it is at the end of its file, and a majority of the cluster still stores it at the same
  /// position on other nodes.
  private func cachedOperationsToKeep(of index: Int) -> Int {
    let disk = processes[index].disk
    guard plan.diskBudget == .recoverable, !disk.journal.cached.isEmpty else { return 0 }
    guard index < plan.nodes, !plan.sparesDisks else { return disk.journal.cached.count }
    var ends = disk.files.durable.map(\.end)
    var kept = 0
    for (number, operation) in disk.journal.cached.enumerated() {
      switch operation {
      case .append(let record, let file):
        let position = ends[Int(file.rawValue)]
        ends[Int(file.rawValue)] += 1
        if !hasMajority(of: record, file, position, without: index) { kept = number + 1 }
        continue
      case .truncate(let file, let keeping): ends[Int(file.rawValue)] = min(ends[Int(file.rawValue)], keeping)
      case .discard(let file, let position): ends[Int(file.rawValue)] = max(ends[Int(file.rawValue)], position)
      case .replace: break
      }
      kept = number + 1
    }
    return kept
  }

  /// Whether a majority of the nodes stores the record, not counting node `index`.
  private func hasMajority(of record: P.Record, _ file: FileID, _ position: Int, without index: Int) -> Bool {
    guard plan.interface.layout.replicated.contains(file) else { return false }
    let fingerprint = record.fingerprint
    var copies = 0
    for other in 0..<plan.nodes where other != index {
      let disk = processes[other].disk
      guard disk.files.durable[Int(file.rawValue)][position]?.fingerprint == fingerprint,
        !disk.files.damagedRecords.contains(where: { $0.file == file && $0.position <= position })
      else { continue }
      copies += 1
    }
    return copies > plan.nodes / 2
  }

  // MARK: Damage

  /// Corrupts up to `count` durable records, each in a randomly chosen file. Returns the number corrupted.
  mutating func damage(_ index: Int, count: Int, by fault: Int, _ choiceKey: PlannedFault.ChoiceKey) -> Int {
    let host = processes[index].endpoint.host
    let stored = processes[index].disk.files.durable.reduce(0) { $0 + $1.count }
    guard mayImpair(index) else {
      faults.noteSpared(min(count, stored), of: host, by: Int32(fault))
      return 0
    }
    var done = 0
    for number in 0..<UInt64(count) {
      let files = processes[index].disk.files.durable.indices.filter {
        !processes[index].disk.files.durable[$0].isEmpty && mayDamage(FileID(UInt8($0)), of: index)
      }
      guard !files.isEmpty else {
        faults.noteSpared(min(count, stored) - done, of: host, by: Int32(fault))
        break
      }
      let key = Entities(UInt64(choiceKey.fault), UInt64(index) << 32 | number)
      let occurrence = choiceKey.number
      let file = files[Int(choices.choose(.damagedFile, key, UInt64(occurrence), below: UInt64(files.count)))]
      let content = processes[index].disk.files.durable[file]
      let offset = choices.choose(.damagedRecord, key, UInt64(occurrence), below: UInt64(content.count))
      let position = content.first + Int(offset)
      let isOld = processes[index].disk.files.damagedRecords.contains {
        Int($0.file.rawValue) == file && $0.position == position
      }
      guard !isOld else { continue }
      recordDamage(index, FileID(UInt8(file)), position, .damaged, by: Int32(fault))
      done += 1
    }
    return done
  }

  /// Schedules corruption of a real program's files for its next start. Returns the number of affected records.
  mutating func damageFiles(of index: Int, _ damage: Damage, by fault: ActiveFault) -> Int {
    let host = processes[index].endpoint.host
    guard mayImpair(index) else {
      faults.noteSpared(damage.records, of: host, by: Int32(fault.index))
      return 0
    }
    let key = Entities(UInt64(fault.choiceKey.fault), UInt64(index))
    let seed = choices.choose(.damagedFile, key, UInt64(fault.choiceKey.number), below: .max)
    plan.system?.damage(index, damage, seed: seed, by: fault.index)
    faults.noteDamage(to: host, by: Int32(fault.index))
    processes[index].disk.isImpaired = true
    faults.damagedHosts.insert(index)
    return damage.records
  }

  /// Randomly misdirects newly appended records onto earlier records of the same file. `before` holds each file's
  /// previous end position.
  @usableFromInline mutating func misdirect(of index: Int, after before: [Int]) {
    let host = processes[index].endpoint.host
    for file in before.indices {
      let first = processes[index].disk.files.durable[file].first
      let end = processes[index].disk.files.durable[file].end
      for position in max(first, min(before[file], end))..<end where position > first {
        let key = Entities(processes[index].endpoint.word, UInt64(file))
        let number = processes[index].disk.misdirections
        processes[index].disk.misdirections &+= 1
        let id = FileID(UInt8(file))
        guard choices.choose(.misdirection, key, number, chance: disks[index].misdirected) else { continue }
        let fault = faults.source(of: .writesMisdirected, on: host)
        guard mayImpair(index), mayDamage(id, of: index) else {
          faults.noteSpared(1, of: host, by: fault)
          continue
        }
        let offset = choices.choose(.misdirectionTarget, key, number, below: UInt64(position - first))
        let target = first + Int(offset)
        recordDamage(index, id, target, .misplaced(from: position), by: fault)
        recordDamage(index, id, position, .torn, by: fault)
        faults.credit(.writesMisdirected, fault: fault)
        incidents.writesMisdirected += 1
      }
    }
  }

  private mutating func recordDamage(
    _ index: Int, _ file: FileID, _ position: Int, _ kind: StoredFile<P.Record>.DamagedRecord.Kind, by fault: Int32
  ) {
    processes[index].disk.files.damagedRecords.removeAll { $0.file == file && $0.position == position }
    processes[index].disk.files.damagedRecords.append(
      .init(file: file, position: position, kind: kind, fault: fault))
    faults.noteDamage(to: processes[index].endpoint.host, by: fault)
    processes[index].disk.isImpaired = true
  }

  // MARK: Disk budget

  /// Whether the disk budget allows data loss on a host: a majority of the nodes must remain intact.
  mutating func mayImpair(_ index: Int) -> Bool {
    guard plan.diskBudget == .recoverable else { return true }
    guard index < plan.nodes, !plan.sparesDisks || plan.groupSize != nil else { return false }
    for node in 0..<plan.nodes where processes[node].disk.isImpaired && isRepaired(node) {
      processes[node].disk.isImpaired = false
    }
    let others = (0..<plan.nodes).count { $0 != index && processes[$0].disk.isImpaired }
    return others < ((plan.groupSize ?? plan.nodes) - 1) / 2
  }

  private func isRepaired(_ node: Int) -> Bool {
    guard processes[node].state == .up, processes[node].disk.files.damagedRecords.isEmpty,
      !processes[node].disk.files.isNew, !faults.damagedHosts.contains(node)
    else {
      return false
    }
    // A pending replacement may be the program's recovery marker, which a crash would undo.
    for case .replace in processes[node].disk.journal.pending { return false }
    return plan.interface.layout.impaired.map { !processes[node].status.has($0) } ?? true
  }

  /// Whether the disk budget allows corrupting `file`: the program must be able to recover it from a replica or
  /// mirror.
  private func mayDamage(_ file: FileID, of index: Int) -> Bool {
    guard plan.diskBudget == .recoverable else { return true }
    if plan.interface.layout.replicated.contains(file) { return true }
    for (one, other) in plan.interface.layout.mirrors where one == file || other == file {
      let mirror = one == file ? other : one
      return !processes[index].disk.files.durable[Int(mirror.rawValue)].isEmpty
        && !processes[index].disk.files.damagedRecords.contains { $0.file == mirror }
    }
    return false
  }
}
