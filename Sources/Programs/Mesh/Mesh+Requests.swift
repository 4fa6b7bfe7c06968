import FaultlineMembership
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
