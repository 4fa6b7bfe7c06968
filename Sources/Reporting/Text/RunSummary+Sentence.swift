import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives

extension RunSummary {
  /// The run's outcome and its reason, such as `failed: election-safety violated at 12.437 s on n3: two leaders in
  /// term 5`. Callers prepend the scenario name or seed. Has no final period, and uses U+00A0 between numbers and
  /// units.
  package var sentence: String { [outcome.what, reason].compactMap(\.self).joined(separator: ": ") }

  /// The rest of `sentence`, which says why; nil if there is no more to say.
  package var reason: String? {
    let why = outcome.why.map { $0.hasSuffix(".") ? String($0.dropLast()) : $0 }
    guard let nondeterminismReason else { return why }
    let warning = verdict == .nondeterminism ? why : (why.map { "\($0); " } ?? "") + "it may not be reproducible"
    return "\(warning ?? ""), because \(nondeterminismReason)"
  }

  /// What happened, and why.
  package var outcome: (what: String, why: String?) {
    switch verdict {
    case .pass where expectations.isEmpty: ("passed", "no invariant was violated")
    case .pass where expectations.allSatisfy { $0.name == Finding.replay }:
      ("passed", "the replay matched the recording")
    case .pass: ("passed (\(HumanFormat.count(UInt64(expectations.count), "check")))" + restartCount, nil)
    case .violation: violationDescription
    case .inconclusive: ("is inconclusive", inconclusiveReason)
    case .nondeterminism: ("is not deterministic", "the same run produced a different digest" + digests)
    case .crashed, .outOfMemory, .hung: (workerEnding ?? verdict.displayName, nil)
    }
  }

  /// A description of the run's outcome, or nil if there is nothing to point out: the run passed, is reproducible,
  /// and had no automatic restarts.
  package var remark: String? {
    verdict == .pass && nondeterminismReason == nil && restarts.isEmpty ? nil : sentence
  }

  private var digests: String { otherDigest.map { ", first \(digest), then \($0)" } ?? "" }

  private var restartCount: String {
    restarts.isEmpty ? "" : ", with automatic restarts of \(HumanFormat.count(UInt64(restarts.count), "node"))"
  }

  private var violationDescription: (String, String?) {
    if let violation = violations.first {
      let location = violation.node.map { " on \($0)" } ?? ""
      let others = Self.more(violations.count - 1, isCut: violations.count >= FaultlineNode.Violation.maxRecorded)
      return Self.parts(
        "failed: \(violation.invariant) violated at \(HumanFormat.moment(violation.atNS))\(location)",
        violation.detail, others)
    }
    guard let expectation = expectations.first(where: { $0.outcome == .violated }) else {
      return ("failed", "no details of the violation were recorded")
    }
    let others = Self.more(expectations.count { $0.outcome == .violated } - 1)
    let property = expectation.name == "linearizable" ? "linearizability" : expectation.name
    return Self.parts(
      expectation.name == Finding.test ? "failed" : "failed: \(property) violated", expectation.detail, others)
  }

  private var inconclusiveReason: String {
    if let cause = expectations.first(where: {
      [Finding.limit, Finding.service, Finding.client, Finding.liveness].contains($0.name)
    }) {
      return cause.detail
    }
    if let expectation = expectations.first(where: { $0.outcome == .inconclusive }) {
      let detail = expectation.detail.trimmingPrefix("not checked: ")
      return "\(expectation.name) could not be checked\(detail.isEmpty ? "" : ": \(detail)")"
    }
    if let fault = faults.first(where: \.wasIneffective) { return fault.inconclusiveReason }
    if operations.invoked > 0, operations.ok == 0 { return "no operation succeeded" }
    return "nothing was verified"
  }

  private static func more(_ count: Int, isCut: Bool = false) -> String {
    count > 0 ? " (and \(isCut ? "at least " : "")\(HumanFormat.count(UInt64(count))) more)" : ""
  }

  private static func parts(_ what: String, _ detail: String, _ others: String) -> (String, String?) {
    // The caller ends the sentence, so a period at the end of the detail is removed.
    detail.isEmpty
      ? (what + others, nil) : (what, (detail.hasSuffix(".") ? String(detail.dropLast()) : detail) + others)
  }
}

extension RunSummary.Incident {
  /// What happened and what the control loop did, such as `n1 stopped responding at 3 s, and n4 replaced it at 8.8 s.`
  package var sentence: String {
    let end = HumanFormat.moment(endNS ?? atNS)
    if cause == "member_down", let successor, let onset = onsetNS.map(HumanFormat.moment), let replacedNS {
      return
        "\(subject) stopped responding at \(onset), and \(successor) replaced it at \(HumanFormat.moment(replacedNS))."
    }
    let evidence = [diagnosedBy, isTrue ? nil : "no fault explains it"].compactMap(\.self).joined(separator: "; ")
    let steps = actions.map { action in
      let target = action.subject == subject ? "" : " to \(action.subject)"
      let outcome = action.isOpen ? " (unfinished)" : action.outcome == "done" ? "" : " (\(action.outcome))"
      return "applied \(action.remediation.inWords)\(target)\(outcome)"
    }
    let endings = [
      "closed": "saw it resolved at \(end)", "contained": "had contained it at \(end)",
      "withdrawn": "withdrew the diagnosis at \(end)", "lost": "stopped at \(end)",
    ]
    let diagnosis = "\(node) diagnosed “\(cause.inWords)” for \(subject) at \(HumanFormat.moment(atNS))"
    let ending = endings[self.end] ?? "had not resolved it when the run ended"
    let clauses =
      [diagnosis + (evidence.isEmpty ? "" : " (\(evidence))")] + steps.distinct
      + [successor.map { "replaced it with \($0)" }, alerted.map { "alerted \($0)" }].compactMap(\.self)
    return "\(clauses.joined(separator: ", ")), and \(ending)."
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
