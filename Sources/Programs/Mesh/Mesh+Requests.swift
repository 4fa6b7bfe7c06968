import FaultlineControlLoop
import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry

/// Request handling: accepts client requests and routes each to the owner of its key.
extension Mesh {
  mutating func ask(
    _ request: RequestID, _ operation: MeshOperation, at now: Instant, _ effects: inout Effects<Mesh>
  ) {
    let owner = owner(of: operation.key)
    calls.countRequest()
    guard owner != id else {
      guard settings.value.usesResources else { return end(request, .served(by: id), &effects) }
      wait(for: request, from: owner, at: now, &effects)
      return begin(request, operation, for: id, at: now, &effects)
    }
    let span = SpanKey(.operation, request.clientRequest.rawValue)
    guard members.status(of: owner) != .dead, send(.ask(request, operation), to: owner, under: span, &effects)
    else {
      if heals { calls.countFailure(of: owner) }
      return end(request, .unreachable, &effects)
    }
    wait(for: request, from: owner, at: now, &effects)
  }

  private mutating func wait(
    for request: RequestID, from owner: NodeID, at now: Instant, _ effects: inout Effects<Mesh>
  ) {
    pendingRequests.append(request, owner: owner, due: now + settings.value.timeout)
    if pendingRequests.count == 1 { effects.append(.setTimer(Self.requestTimer, after: settings.value.timeout)) }
  }

  /// Reports the outcome of a request. Only the first outcome is reported.
  mutating func completeRequest(_ request: RequestID, _ outcome: MeshOutcome, _ effects: inout Effects<Mesh>) {
    guard pendingRequests.remove(request) else { return }
    end(request, outcome, &effects)
  }

  /// Ends an attempt, and responds to the client unless the request will be retried.
  private mutating func end(_ attempt: RequestID, _ outcome: MeshOutcome, _ effects: inout Effects<Mesh>) {
    guard retries?.value.shouldRetry(attempt, after: outcome) != true else { return }
    effects.append(.reply(attempt.clientRequest, outcome))
  }

  mutating func expireRequests(at now: Instant, _ effects: inout Effects<Mesh>) {
    while let expired = pendingRequests.popExpired(at: now) {
      if heals { calls.countFailure(of: expired.owner) }
      end(expired.request, .timedOut, &effects)
    }
    if let due = pendingRequests.nextDeadline { effects.append(.setTimer(Self.requestTimer, after: due - now)) }
  }

  // MARK: Serving

  /// Handles another node's request for a key that this node owns, or owned before.
  mutating func serve(
    _ request: RequestID, _ operation: MeshOperation, _ packet: MeshPacket, at now: Instant,
    _ effects: inout Effects<Mesh>
  ) {
    let owner = owner(of: operation.key)
    if owner == id {
      // A request of this node may be forwarded back to it, if it owns the key by now. It may have timed out in the
      // meantime.
      guard packet.source != id || pendingRequests.contains(request) else { return }
      if trace.isOn { effects.report(.start(SpanKey(.serve, request.rawValue), parent: .incoming)) }
      return begin(request, operation, for: packet.source, at: now, &effects)
    }
    // A node with an older registry asks the previous owner, which forwards the request.
    var packet = packet
    packet.destination = owner
    forwardPacket(packet, &effects)
  }

  /// Starts serving a request for a key that this node owns.
  ///
  /// - Parameter source: the node that waits for the response; it may be this node.
  private mutating func begin(
    _ request: RequestID, _ operation: MeshOperation, for source: NodeID, at now: Instant,
    _ effects: inout Effects<Mesh>
  ) {
    guard settings.value.usesResources else { return respond(source, of: request, .served(by: id), &effects) }
    let job = Dependencies.Job(request: request, operation: operation, source: source)
    if dependencies == nil { admit(job, at: now, &effects) } else { fetch(for: job, at: now, &effects) }
  }

  mutating func admit(_ job: Dependencies.Job, at now: Instant, _ effects: inout Effects<Mesh>) {
    guard let work = serving.admit(RequestQueue.Job(request: job.request, source: job.source, since: now)) else {
      return respond(job.source, of: job.request, .overloaded, &effects)
    }
    let handover = heals ? exchange(&healing.handoverWork, with: .zero) : .zero
    effects.append(.work(work, Demand(time: job.operation.work + handover, memory: settings.value.memory)))
  }

  mutating func finish(_ work: WorkID, at now: Instant, _ effects: inout Effects<Mesh>) {
    guard let job = serving.finish(work, at: now, timeout: settings.value.timeout),
      !log(Dependencies.Job(request: job.request, source: job.source), at: now, &effects)
    else { return }
    respond(job.source, of: job.request, .served(by: id), &effects)
  }

  mutating func respond(
    _ source: NodeID, of request: RequestID, _ outcome: MeshOutcome, _ effects: inout Effects<Mesh>
  ) {
    let isDegraded = dependencies?.value.degrading.remove(request) != nil && outcome.kind == .ok
    let outcome = isDegraded ? .degraded(by: id) : outcome
    let (content, error): (MeshPacket.Content, StaticText?) =
      switch outcome {
      case .overloaded: (.rejection(request), "overloaded")
      case .dependencyFailed: (.dependency(.failed(request)), "dependency failed")
      case .degraded: (.dependency(.degraded(request)), nil)
      default: (.answer(request), nil)
      }
    if trace.isOn { effects.report(.end(SpanKey(.serve, request.rawValue), error.map { .error($0) } ?? .ok)) }
    if source == id { return completeRequest(request, outcome, &effects) }
    send(content, to: source, &effects)
  }
}

// MARK: - Dependencies

/// Request processing with dependencies: the key's owner resolves the upstream nodes, fetches the data from one,
/// does the work, and writes a log record.
extension Mesh {
  mutating func fetch(for job: Dependencies.Job, at now: Instant, _ effects: inout Effects<Mesh>) {
    guard let upstream = dependencies!.value.nextUpstream, !dependencies!.value.cached.contains(job.operation.key)
    else {
      return admit(job, at: now, &effects)
    }
    // A node that does not wait for the name service uses the expired addresses (as in RFC 8767).
    if now >= dependencies!.value.addressesExpire, let names = dependencies!.value.health(of: .nameService),
      !names.isSkipped
    {
      return call(names.target, for: job, at: now, &effects)
    }
    dependencies!.value.fetches += 1
    call(upstream.target, for: upstream.isCircuitOpen ? nil : job, at: now, &effects)
    guard upstream.isCircuitOpen else { return }
    dependencies!.value.degrading.insert(job.request)
    admit(job, at: now, &effects)
  }

  /// Logs a request to disk if logging is enabled. Returns whether the response must wait for the write.
  mutating func log(_ job: Dependencies.Job, at now: Instant, _ effects: inout Effects<Mesh>) -> Bool {
    guard let disk = dependencies?.value.health(of: .disk) else { return false }
    if disk.isCircuitOpen { dependencies!.value.degrading.insert(job.request) }
    call(disk.target, for: disk.isCircuitOpen ? nil : job, at: now, &effects)
    return !disk.isCircuitOpen
  }

  /// Reports each dependency's failure rate to the control loop. Also sends a health check to each dependency, so
  /// that idle dependencies are measured too.
  mutating func observeDependencies(at now: Instant, _ effects: inout Effects<Mesh>) {
    for health in dependencies?.value.health ?? [] {
      if health.ended > 0 {
        healing.loop.observe(Sample(health.target, health.failed * 1_000_000 / health.ended, at: now))
      }
      dependencies!.value.resetCounts(of: health.target)
      call(health.target, for: nil, at: now, &effects)
    }
  }

  // MARK: Calls

  private mutating func call(
    _ target: Dependencies.Target, for job: Dependencies.Job?, at now: Instant, _ effects: inout Effects<Mesh>
  ) {
    let timeout = DependencySettings.timeout
    let number = dependencies!.value.beginCall(to: target, for: job, due: now + timeout)
    if dependencies!.value.calls.count == 1 { effects.append(.setTimer(Self.dependencyTimer, after: timeout)) }
    if target.metric == .disk {
      syncLog(&effects)
    } else if target.metric == .upstream, let job,
      dependencies!.value.isAddressWrong(of: job.operation.key, at: now)
    {
      // Nobody responds at that address, so the call times out.
    } else if target.subject == id {
      receive(.result(number), from: id, at: now, &effects)
    } else {
      send(.dependency(.call(number)), to: target.subject, &effects)
    }
  }

  mutating func receive(
    _ message: DependencyMessage, from source: NodeID, at now: Instant, _ effects: inout Effects<Mesh>
  ) {
    switch message {
    case .call(let number): send(.dependency(.result(number)), to: source, &effects)
    case .result(let number):
      endCalls(succeeded: true, at: now, &effects) {
        $0.number == number && $0.target.subject == source && $0.target.metric != .disk
      }
    case .failed(let request): completeRequest(request, .dependencyFailed, &effects)
    case .degraded(let request): completeRequest(request, .degraded(by: source), &effects)
    }
  }

  mutating func callsTimedOut(at now: Instant, _ effects: inout Effects<Mesh>) {
    endCalls(succeeded: false, at: now, &effects) { $0.due <= now }
    guard let next = dependencies!.value.calls.first else { return }
    effects.append(.setTimer(Self.dependencyTimer, after: next.due - now))
  }

  private mutating func endCalls(
    succeeded: Bool, at now: Instant, _ effects: inout Effects<Mesh>, where isOver: (Dependencies.Call) -> Bool
  ) {
    guard let ended = dependencies?.value.takeCalls(where: isOver) else { return }
    for call in ended {
      dependencies!.value.recordOutcome(of: call, succeeded: succeeded, at: now)
      guard let job = call.job else { continue }
      guard succeeded || dependencies!.value.isSkipped(call.target) else {
        serving.noteFailure(wasServed: call.target.metric == .disk)
        respond(job.source, of: job.request, .dependencyFailed, &effects)
        continue
      }
      if !succeeded, call.target.metric != .nameService { dependencies!.value.degrading.insert(job.request) }
      switch call.target.metric {
      case .nameService: fetch(for: job, at: now, &effects)
      case .upstream:
        if succeeded { cache(job.operation.key, &effects) }
        admit(job, at: now, &effects)
      default: respond(job.source, of: job.request, .served(by: id), &effects)
      }
    }
  }

  // MARK: The cache and the disk

  private mutating func cache(_ key: UInt64, _ effects: inout Effects<Mesh>) {
    guard dependencies!.value.cache(key) else { return }
    effects.append(.retain(bytes: dependencies!.value.cacheBytes))
  }

  mutating func clearCache(_ effects: inout Effects<Mesh>) {
    dependencies?.value.clearCache()
    effects.append(.retain(bytes: 0))
  }

  /// Starts a group commit for all requests logged so far, unless a sync is already in flight. The records are
  /// never read, so only the last one is kept.
  private mutating func syncLog(_ effects: inout Effects<Mesh>) {
    guard dependencies!.value.sync == nil, !heals || healing.restart.pending?.write == nil else { return }
    writes += 1
    dependencies!.value.sync = (WriteToken(writes), dependencies!.value.nextCall)
    effects.append(.truncate(MeshRecord.restartFile, keeping: heals && healing.restart.last != nil ? 1 : 0))
    effects.append(.append(.requests(upTo: dependencies!.value.nextCall), to: MeshRecord.restartFile))
    effects.append(.sync(WriteToken(writes), directory: false))
  }

  mutating func logWasWritten(_ token: WriteToken, at now: Instant, _ effects: inout Effects<Mesh>) {
    guard let sync = dependencies?.value.sync, sync.token <= token else { return }
    dependencies!.value.sync = nil
    endCalls(succeeded: true, at: now, &effects) { $0.target.metric == .disk && $0.number < sync.before }
    if dependencies!.value.calls.contains(where: { $0.target.metric == .disk }) { syncLog(&effects) }
  }
}
