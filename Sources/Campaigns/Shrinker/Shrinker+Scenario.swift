import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives
import FaultlineRPC
import FaultlineRun
import FaultlineScenarios
import FaultlineWorkloads

extension Shrinker {
  // MARK: Expectations

  /// Removes all expectations from the scenario except the one that failed.
  mutating func keepFailedExpectation() {
    guard let run = details else { return }
    let broken = run.findings.firstIndex { $0.outcome == .violated }
    var scenario = best.scenario
    // A default check has no expectation of its own.
    if run.violations.isEmpty, let broken, broken < scenario.expectations.count {
      scenario.expectations = [scenario.expectations[broken]]
    } else {
      scenario.expectations = [.safety]
    }
    _ = acceptFirst([scenario], "expectations")
  }

  private var isMeasured: Bool {
    if case .measure? = best.scenario.expectations.first { best.scenario.expectations.count == 1 } else { false }
  }

  // MARK: Time

  /// Ends the run right after the failure.
  mutating func truncateAfterFailure() {
    guard !isMeasured else { return }
    let duration = best.scenario.duration
    let seen = best.outline.failedAfter
    // Try fractions of the duration if the failure time is unknown, or lies in the verify phase, which moves with
    // the end of the run.
    let isInVerification = usesRealProcesses && seen ?? .zero >= duration
    let ends =
      (isInVerification ? nil : seen).map { [$0 + .milliseconds(1)] } ?? [
        duration / 4, duration / 2, duration / 4 * 3,
      ]
    for end in ends where end < duration && end.count > 0 {
      let cut = best.scenario.cut(to: end)
      // Clients that would start after the new end may not be needed.
      let isIdle = best.scenario.workload.map { $0.start >= .zero + end } ?? false
      if acceptFirst((isIdle ? [cut.withoutWorkload] : []) + [cut], "duration") != nil { return }
    }
  }

  // MARK: Operations

  mutating func minimizeOperations() {
    // A measured expectation depends on all operations.
    guard best.scenario.workload != nil, !isMeasured else { return }
    keepProof()
    let made = details?.plannedInvocations.map(\.operation).sorted() ?? []
    guard !made.isEmpty else { return }
    let before = best
    if best.scenario.workload?.only != made {
      guard acceptFirst([best.scenario.with(operations: made)], "operations by number") != nil else { return }
    }
    let left = minimize(made, "operations") { $0.with(operations: $1) }
    // The time budget is exhausted. Listing all operations, possibly thousands, would only make the scenario harder
    // to read.
    if left == made, !shouldContinue { best = before }
    // If no operation is needed, the clients may not be needed either.
    if left.isEmpty { _ = acceptFirst([best.scenario.changed { $0.workload = nil }], "clients") }
  }

  /// Tries to reduce the workload to the operations in the anomaly proof. If the failure disappears, adds back the
  /// final reads and then nearby operations. Bisection would need hundreds of runs for the same result.
  private mutating func keepProof() {
    guard let run = details, let proof = run.proof, let end = proof.end,
      let start = proof.operations.map(\.call).min()
    else {
      return
    }
    let invocations = run.plannedInvocations
    let own = Set(proof.operations.map(\.number)).intersection(invocations.map(\.operation))
    let final = own.union(invocations.map(\.operation).filter { $0 >= RequestID.firstFinal })
    let wider = [0, 1, 4].map { (factor: Int64) in
      final.union(
        invocations.filter { (start - factor * (end - start)...end).contains($0.at.nanoseconds) }.map(\.operation))
    }
    let candidates = ([own, final] + wider).filter { $0.count < invocations.count }
    _ = acceptFirst(candidates.map { best.scenario.with(operations: $0.sorted()) }, "proof operations")
  }

  // MARK: Parameters

  /// Replaces seed-dependent settings with their concrete values, so that the settings stay fixed when other seeds
  /// are tried.
  mutating func pinRandomizedSettings() {
    let seed = best.scenario.seed
    let drifts = best.outline.clockDrifts
    tryEach(
      [
        { scenario in
          scenario.changed {
            guard let settings = scenario.cluster.program.drawn else { return }
            $0.cluster.program = .init(settings.drawn(by: seed, in: scenario))
          }
        },
        { scenario in
          guard scenario.clocks.base.slowest != scenario.clocks.base.fastest || !scenario.clocks.exceptions.isEmpty
          else {
            return scenario
          }
          return scenario.changed {
            $0.clocks = .init(
              base: .exact,
              exceptions: drifts.enumerated().filter { $0.element != 0 }.map { host, drift in
                .init(hosts: [NodeID(UInt32(host))], profile: ClockProfile(slowest: drift, fastest: drift))
              })
          }
        },
      ], "randomized settings")
  }

  mutating func simplifyParameters() {
    let ofProgram = best.scenario.cluster.program.drawn.map { type(of: $0).scenarioSimplifications } ?? []
    let ofWorkload: [(Scenario) -> Scenario] = (best.scenario.workload?.operations.base.erasedSimplifications ?? [])
      .map { change in { $0.changed { if $0.workload != nil { change(&$0.workload!.operations) } } } }
    tryEach(
      [
        { $0.changed { $0.network = NetworkPlan() } },
        { $0.changed { $0.network.exceptions = [] } },
        { $0.changed { $0.network.base = .standard.with(transport: $0.network.base.transport) } },
        { $0.changed { $0.network.base.latency = .constant(.milliseconds(1)) } },
        { $0.changed { $0.network.base.duplication = .zero } },
        { $0.changed { $0.network.base.reordering = .zero } },
        { $0.changed { $0.network.base.loss = .zero } }, { $0.changed { $0.network.base.drop = .zero } },
        { $0.changed { $0.network.base = $0.network.base.connectingInstantly } },
        { $0.changed { $0.network.encodesMessages = false } },
        { $0.changed { $0.disks = .init(base: .standard) } },
        { $0.changed { $0.disks.base.sync = .constant(.milliseconds(1)) } },
        { $0.changed { $0.disks.exceptions = [] } },
        { $0.changed { $0.clocks = .init(base: .exact) } }, { $0.changed { $0.clocks.exceptions = [] } },
        { $0.changed { $0.ties = .sequence } }, { $0.changed { $0.heals = .all } },
        {
          $0.changed {
            $0.cluster.zones = []
            $0.cluster.racks = []
          }
        },
        { $0.changed { $0.schedule = .earliest } },
        { $0.changed { $0.cluster.restartAfter = .seconds(1) } },
      ] + ofProgram + [
        { $0.changed { $0.workload?.timeout = .seconds(1) } },
        { $0.changed { $0.workload?.usesSessions = true } },
        {
          $0.changed {
            $0.workload?.calls = CallPolicy(attemptTimeout: CallPolicy.attemptTimeout(within: .seconds(1)))
          }
        },
      ] + ofWorkload + [
        { $0.changed { $0.workload?.valueSize = 8 } },
        { $0.changed { $0.workload?.reads = ReadMode.readIndex.exclusiveWeights } },
        { $0.changed { $0.setFinalReads(nil) } },
      ], "parameters", seeds: 4)
    _ = minimize(best.scenario.clocks.exceptions, "clocks") { scenario, exceptions in
      scenario.changed { $0.clocks.exceptions = exceptions }
    }
    let clients = best.scenario.workload?.clients ?? 0
    tryEach(
      [1, 2, clients / 2].filter { $0 >= 1 && $0 < clients }.map { count in
        { $0.changed { $0.workload?.clients = count } }
      }, "clients", seeds: 8)
  }

  /// Tries to remove each node, beginning with the last one.
  mutating func removeNodes() {
    var index = best.scenario.cluster.nodes.count - 1
    while index >= 0, best.scenario.cluster.nodes.count > 1, shouldContinue {
      let node = index
      tryEach([{ $0.without(node: node) }], "nodes", seeds: 8)
      index -= 1
    }
  }
}

extension RunResult {
  /// The operation invocations that the shrinker can remove by setting `workload.only`. Operations of the settle
  /// and verify phases are not included, because they always run.
  var plannedInvocations: [HistoryEvent] {
    let end = recovery == nil ? .never : recording.readyAt + scenario.duration
    return recording.history.filter { $0.kind == .invoke && $0.at < end }
  }
}

extension Scenario {
  fileprivate func with(operations: [UInt64]) -> Scenario { changed { $0.workload?.only = operations } }

  fileprivate mutating func setFinalReads(_ time: Instant?) {
    workload?.finalReads = time
    workload?.spreadFinalReads(until: .zero + duration)
  }

  /// Returns a longer version of this scenario that ends with the same recovery period and final reads as
  /// `original`. Returns nil if final reads are unnecessary or already present.
  func withFinalReads(of original: Scenario) -> Scenario? {
    guard let workload, workload.needsFinalReads, workload.finalReads == nil,
      let stop = original.workload?.stop, let first = original.workload?.finalReads
    else { return nil }
    let count = UInt64(workload.maxFinalReads(through: cluster.nodes.count))
    let reads = (0..<count).map { RequestID.firstFinal + $0 }
    let start = max(Instant.zero + duration + (first - stop), min(first, .zero + delays.end))
    return changed {
      $0.duration = original.duration + (start - first)
      $0.setFinalReads(start)
      $0.workload?.only = workload.only.map { $0.filter { $0 < RequestID.firstFinal } + reads }
    }
  }

  /// Bounds on the delays that the scenario's one-time faults can cause. A delayed message or slow sync also holds
  /// up the messages or syncs queued behind it.
  private var delays: DelayBounds {
    DelayBounds(
      faults.compactMap { fault in
        guard case .once(let at, let until, _) = fault.schedule else { return nil }
        return ((at - Instant.zero)..<(until - Instant.zero), fault)
      })
  }

  /// Returns the scenario truncated at `end`, leaving earlier events unchanged.
  fileprivate func cut(to end: Nanoseconds) -> Scenario {
    let last = Instant.zero + end
    let faults = self.faults.compactMap { fault -> PlannedFault? in
      var fault = fault
      switch fault.schedule {
      case .once(let at, let until, let action):
        guard at < last else { return nil }
        fault.schedule = .once(at: at, until: min(until, last), action)
      case .repeating(var nemesis):
        let longest = nemesis.branches.map(\.duration).max() ?? .zero
        nemesis.to = min(nemesis.to, last - longest)
        guard nemesis.from < nemesis.to else { return nil }
        fault.schedule = .repeating(nemesis)
      }
      return fault
    }
    return changed {
      $0.duration = end
      $0.healAt = min($0.healAt, last)
      if let workload = $0.workload {
        // Clients that would start after the new end start at zero instead. Without a workload, a scenario that expects
        // only safety is invalid.
        let start = workload.start < last ? workload.start : .zero
        $0.workload?.start = start
        $0.workload?.stop = max(min(workload.stop, last), start + Nanoseconds(1))
        $0.setFinalReads(workload.finalReads.flatMap { $0 < last ? $0 : nil })
      }
      $0.faults = faults
    }
  }

  fileprivate var withoutWorkload: Scenario {
    changed {
      $0.workload = nil
      let nodes = $0.cluster.nodes.count
      $0.clocks.exceptions.removeAll { $0.hosts.contains { $0.index >= nodes } }
    }
  }

  /// Returns the scenario without the node at the given index. Later nodes are renumbered, and settings that apply
  /// only to the removed node are dropped.
  fileprivate func without(node: Int) -> Scenario {
    // Removing a node would change the meaning of the names.
    for case .available(_, let members) in expectations where !members.isEmpty { return self }
    guard let settings = cluster.program.settings.without(node: node) else { return self }
    func moved(_ host: NodeID) -> NodeID? {
      host.index == node ? nil : host.index > node ? NodeID(host.rawValue - 1) : host
    }
    // Zones and racks are replaced by their nodes, because their numbers change if another one becomes empty.
    func moved(_ action: FaultAction) -> FaultAction? {
      let named = action.mapSelectors { selector in
        guard case .domain(let domain, .number(let number)) = selector else { return selector }
        return .hosts((domain == .zone ? cluster.zones : cluster.racks)[number].hosts)
      }
      return named?.mapHosts(moved)
    }
    func moved(_ domains: [HostGroup]) -> [HostGroup] {
      var domains = domains
      for index in domains.indices { domains[index].hosts = domains[index].hosts.compactMap(moved) }
      return domains.filter { !$0.hosts.isEmpty }
    }
    let faults = self.faults.compactMap { fault -> PlannedFault? in
      var fault = fault
      switch fault.schedule {
      case .once(let at, let until, let action):
        let nodes = fault.trigger?.nodes.compactMap(moved)
        let endNodes = fault.endTrigger?.nodes.compactMap(moved)
        guard let action = moved(action), nodes != [] || fault.trigger?.nodes == [] else { return nil }
        fault.trigger?.nodes = nodes ?? []
        fault.endTrigger?.nodes = endNodes ?? []
        fault.schedule = .once(at: at, until: until, action)
      case .repeating(var nemesis):
        nemesis.branches = nemesis.branches.compactMap { branch in
          moved(branch.action).map { .init(action: $0, duration: branch.duration, weight: branch.weight) }
        }
        guard !nemesis.branches.isEmpty else { return nil }
        fault.schedule = .repeating(nemesis)
      }
      return fault
    }
    return changed {
      $0.cluster.nodes = $0.cluster.program.kind.nodeNames(count: $0.cluster.nodes.count - 1)
      $0.cluster.program = ProgramChoice(settings)
      $0.network.exceptions = $0.network.exceptions.map {
        .init(from: $0.from.compactMap(moved), to: $0.to.compactMap(moved), change: $0.change)
      }.filter { !$0.from.isEmpty && !$0.to.isEmpty }
      $0.disks.exceptions = $0.disks.exceptions.map {
        .init(hosts: $0.hosts.compactMap(moved), profile: $0.profile)
      }
      .filter { !$0.hosts.isEmpty }
      $0.clocks.exceptions = $0.clocks.exceptions.map {
        .init(hosts: $0.hosts.compactMap(moved), profile: $0.profile)
      }
      .filter { !$0.hosts.isEmpty }
      $0.cluster.zones = moved($0.cluster.zones)
      $0.cluster.racks = moved($0.cluster.racks)
      $0.choices = []
      $0 = $0.with(faults: faults)
    }
  }
}

extension LinkProfile {
  fileprivate func with(transport: Transport) -> LinkProfile {
    var profile = self
    profile.transport = transport
    return profile
  }
}
