import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives

extension RunSummary {
  /// The run's outcome and its reason, such as `failed: election-safety violated at 12.437 s on n3: two leaders in
  /// term 5`. Callers prepend the scenario name or seed. Has no final period, and uses U+00A0 between numbers and
  /// units.
  package var sentence: String {
    guard let nondeterminismReason else { return outcome }
    let warning = verdict == .nondeterminism ? "" : "; it may not be reproducible"
    return "\(outcome)\(warning), because \(nondeterminismReason)"
  }

  private var outcome: String {
    switch verdict {
    case .pass: passDescription + restartCount
    case .violation: violationDescription
    case .inconclusive: "is inconclusive: \(inconclusiveReason)"
    case .nondeterminism: nondeterminismDescription
    case .crashed, .outOfMemory, .hung: workerEnding ?? verdict.displayName
    }
  }

  /// A description of the run's outcome, or nil if there is nothing to point out: the run passed, is reproducible,
  /// and had no automatic restarts.
  package var remark: String? {
    verdict == .pass && nondeterminismReason == nil && restarts.isEmpty ? nil : sentence
  }

  /// A one-sentence summary, such as `leader-crash, seed 7, passed (6 checks).`
  package var headline: String { "\(scenario), seed \(seed), \(sentence)." }

  private var passDescription: String {
    switch expectations.count {
    case 1... where expectations.allSatisfy({ $0.name == Finding.replay }):
      "passed: the replay matched the recording"
    case 0: "passed: no invariant was violated"
    default: "passed (\(HumanFormat.count(UInt64(expectations.count), "check")))"
    }
  }

  private var restartCount: String {
    restarts.isEmpty ? "" : ", with automatic restarts of \(HumanFormat.count(UInt64(restarts.count), "node"))"
  }

  private var violationDescription: String {
    if let violation = violations.first {
      let location = violation.node.map { " on \($0)" } ?? ""
      return "failed: \(violation.invariant) violated at \(HumanFormat.moment(violation.atNS))\(location)"
        + Self.clause(violation.detail)
        + Self.more(violations.count - 1, isCut: violations.count >= FaultlineNode.Violation.maxRecorded)
    }
    guard let expectation = expectations.first(where: { $0.outcome == .violated }) else {
      return "failed: no details of the violation were recorded"
    }
    let others = expectations.count { $0.outcome == .violated } - 1
    if expectation.name == Finding.test { return "failed" + Self.clause(expectation.detail) + Self.more(others) }
    let property = expectation.name == "linearizable" ? "linearizability" : expectation.name
    return "failed: \(property) violated" + Self.clause(expectation.detail) + Self.more(others)
  }

  private var inconclusiveReason: String {
    if let cause = expectations.first(where: {
      [Finding.limit, Finding.service, Finding.client, Finding.liveness].contains($0.name)
    }) {
      return cause.detail.hasSuffix(".") ? String(cause.detail.dropLast()) : cause.detail
    }
    if let expectation = expectations.first(where: { $0.outcome == .inconclusive }) {
      return "\(expectation.name) could not be checked"
        + Self.clause(String(expectation.detail.trimmingPrefix("not checked: ")))
    }
    if let fault = faults.first(where: \.wasIneffective) { return fault.inconclusiveReason }
    if operations.invoked > 0, operations.ok == 0 { return "no operation succeeded" }
    return "nothing was verified"
  }

  private var nondeterminismDescription: String {
    let what = "is not deterministic: the same run produced a different digest"
    return otherDigest.map { "\(what), first \(digest), then \($0)" } ?? what
  }

  private static func more(_ count: Int, isCut: Bool = false) -> String {
    count > 0 ? " (and \(isCut ? "at least " : "")\(HumanFormat.count(UInt64(count))) more)" : ""
  }

  private static func clause(_ detail: String) -> String {
    guard !detail.isEmpty else { return "" }
    // The caller ends the sentence, so a period at the end of the detail is removed.
    return ": " + (detail.hasSuffix(".") ? String(detail.dropLast()) : detail)
  }
}

extension FaultRecord {
  /// A description of the fault's effects, such as `1 process crashed, 3 unsynced records lost`. Each number is
  /// followed by a non-breaking space.
  package var inWords: String {
    var phrases = Effect.allCases.filter { count($0) > 0 }.map { Self.phrase($0, count($0)) + caveat(after: $0) }
    if count(.recordsSpared) > 0 {
      phrases[phrases.count - 1] += " by the disk budget (\(Self.unlimitedBudget) removes this limit)"
    }
    if withoutTarget > 0 {
      let times = withoutTarget == 1 ? "once" : "\(HumanFormat.count(withoutTarget))\u{A0}times"
      phrases.append("\(times) without a target")
    }
    if !hadEffect { phrases.insert("no effect", at: 0) }
    return phrases.joined(separator: ", ")
  }

  /// The scenario setting that removes the limit on how much disk damage faults may cause.
  private static let unlimitedBudget = "'disks.budget: unlimited'"

  /// Why this fault makes the run inconclusive.
  fileprivate var inconclusiveReason: String {
    let disks = count(.disksSpared)
    if disks > 0 {
      return
        "the disk budget kept “\(name)” from harming \(HumanFormat.count(disks, "disk")); \(Self.unlimitedBudget) removes this limit"
    }
    let isUnread = count(.clocksChanged) > 0 && count(.clocksRead) == 0
    return "“\(name)” had no effect" + (isUnread ? ": no program read the clock that it changed" : "")
  }

  private func count(_ effect: Effect) -> UInt64 { effects[effect.rawValue] }

  /// Returns a suffix such as ` but never read` if a fault had the given effect but no program could have noticed
  /// it. Otherwise, returns an empty string.
  private func caveat(after effect: Effect) -> String {
    switch effect {
    case .clocksChanged where count(.clocksRead) == 0: " but never read"
    case .recordsDamaged where count(.damageFound) == 0: " but never read"
    case .processesSlowed where count(.inputsDelayed) == 0: " but no input delayed"
    case .syncsLost where count(.syncedRecordsLost) == 0 && count(.recordsSpared) == 0: " but no record lost"
    default: ""
    }
  }

  private static func phrase(_ effect: Effect, _ count: UInt64) -> String {
    switch effect {
    case .processesCrashed: HumanFormat.count(count, one: "process crashed", many: "processes crashed")
    case .recordsLost: HumanFormat.count(count, one: "unsynced record lost", many: "unsynced records lost")
    case .processesPaused: HumanFormat.count(count, one: "process paused", many: "processes paused")
    case .inputsDelayed: HumanFormat.count(count, one: "input delayed", many: "inputs delayed")
    case .messagesCut: HumanFormat.count(count, one: "message cut", many: "messages cut")
    case .messagesHeld: HumanFormat.count(count, one: "message held", many: "messages held")
    case .messagesAffected: HumanFormat.count(count, one: "message affected", many: "messages affected")
    case .syncsAffected: HumanFormat.count(count, one: "sync affected", many: "syncs affected")
    case .recordsTorn: HumanFormat.count(count, one: "unsynced record torn", many: "unsynced records torn")
    case .recordsSurvived: HumanFormat.count(count, one: "unsynced record kept", many: "unsynced records kept")
    case .recordsDamaged: HumanFormat.count(count, one: "record damaged", many: "records damaged")
    case .damageFound: HumanFormat.count(count, one: "damaged record found", many: "damaged records found")
    case .disksWiped: HumanFormat.count(count, one: "disk wiped", many: "disks wiped")
    case .syncsFailed: HumanFormat.count(count, one: "sync failed", many: "syncs failed")
    case .syncsLost: HumanFormat.count(count, one: "sync lost", many: "syncs lost")
    case .syncsStalled: HumanFormat.count(count, one: "sync stalled", many: "syncs stalled")
    case .processesSlowed: HumanFormat.count(count, one: "process slowed", many: "processes slowed")
    case .clocksChanged: HumanFormat.count(count, one: "clock changed", many: "clocks changed")
    case .processesReconfigured:
      HumanFormat.count(count, one: "process reconfigured", many: "processes reconfigured")
    case .commandsGiven: HumanFormat.count(count, one: "command given", many: "commands given")
    case .messagesFiltered: HumanFormat.count(count, one: "message filtered", many: "messages filtered")
    case .messagesCorrupted: HumanFormat.count(count, one: "message corrupted", many: "messages corrupted")
    case .workDelayed: HumanFormat.count(count, one: "work item delayed", many: "work items delayed")
    case .memoryLeaked: HumanFormat.count(count, one: "byte leaked", many: "bytes leaked")
    case .processesKilled: HumanFormat.count(count, one: "process out of memory", many: "processes out of memory")
    case .clocksRead: "read by " + HumanFormat.count(count, one: "process", many: "processes")
    case .syncedRecordsLost: HumanFormat.count(count, one: "synced record lost", many: "synced records lost")
    case .recordsSpared: HumanFormat.count(count, one: "record spared", many: "records spared")
    case .disksSpared: HumanFormat.count(count, one: "disk spared", many: "disks spared")
    case .changesLost: HumanFormat.count(count, one: "unsynced change lost", many: "unsynced changes lost")
    case .hostsStopped: HumanFormat.count(count, one: "idle host stopped", many: "idle hosts stopped")
    case .serversStopped: HumanFormat.count(count, one: "server stopped", many: "servers stopped")
    case .serversKilled:
      HumanFormat.count(count, one: "killed at its time limit", many: "killed at their time limit")
    case .serversStarted: HumanFormat.count(count, one: "server started", many: "servers started")
    case .nodesRetired: HumanFormat.count(count, one: "node retired", many: "nodes retired")
    case .actionsFailed: HumanFormat.count(count, one: "action failed", many: "actions failed")
    case .connectionsForgotten: HumanFormat.count(count, one: "connection forgotten", many: "connections forgotten")
    case .connectionsCut: HumanFormat.count(count, one: "connection cut", many: "connections cut")
    case .responsesLost: HumanFormat.count(count, one: "response lost", many: "responses lost")
    case .requestsLost: HumanFormat.count(count, one: "request lost", many: "requests lost")
    case .lookupsAffected: HumanFormat.count(count, one: "lookup affected", many: "lookups affected")
    case .burstOperations: HumanFormat.count(count, one: "operation sent", many: "operations sent")
    case .threadsHeld: HumanFormat.count(count, one: "thread held", many: "threads held")
    case .callsFailed: HumanFormat.count(count, one: "system call failed", many: "system calls failed")
    case .readingsFalsified: HumanFormat.count(count, one: "wrong reading", many: "wrong readings")
    case .writesMisdirected: HumanFormat.count(count, one: "write misdirected", many: "writes misdirected")
    }
  }
}
