#if Live
import FaultlineControlLoop
import FaultlineLiveHost
import FaultlineNode
import FaultlinePolicies
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import FaultlineRecordings
import FaultlineTelemetry
import FaultlineText
import Foundation
import Synchronization

/// A key-value server that runs as a real process. Owns the `RaftKV` state machine, its storage, the links to its
/// peers, and the gRPC and HTTP listeners.
package final class LiveNode: Sendable {
  let config: NodeConfiguration
  let version: String
  let credentials: Credentials
  let host: RealHost<RaftKV>
  let telemetry: LiveTelemetry
  let limiter: ConnectionLimiter
  let callers: CallerRegistry
  let peers: Peers
  let leaderCommit = LeaderCommit()
  let isStopping = Atomic(false)

  private let recorder: InputRecorder?
  private let actions: ActionRunner?
  private let restarts: UInt64
  private let since = LiveTelemetry.now
  private let serverTasks = ServerTasks()

  /// Opens the data directory and starts the key-value server from the recovered state.
  ///
  /// - Parameter isNew: whether the data directory may be created.
  package init(_ config: NodeConfiguration, version: String, isNew: Bool) throws {
    var access = config.access
    access.spiffe?.id = try config.access.spiffe?.id(ofNode: config.name)
    self.config = config
    self.version = version
    credentials = try Credentials(access)
    // The HTTP client also checks the DNS name of a server.
    let holder = access.tls?.certificate ?? (access.transport == .grpc ? nil : access.spiffe?.id?.description)
    if let holder, credentials.tls?.names.contains(config.name) != true {
      throw LiveError(
        .invalidArgument, "\(holder): expected the DNS name \(config.name) among its alternative names")
    }
    let disk = try Self.open(config, isNew: isNew)
    let recovered = try disk.recover()
    let names = config.access.names
    if disk.tornBytes > 0 { log("torn_write_removed", ["bytes": disk.tornBytes]) }
    let seed = (config.seed ?? .random(in: 0 ... .max)) &+ recovered.restarts
    var raft = config.raft
    // A nonzero build time makes the program delegate snapshot building to the host.
    raft.snapshots?.buildTime = .milliseconds(1)
    raft.healing = config.preparedHealing()
    actions = raft.healing.map { ActionRunner(config, $0) }
    let program = RaftKV(server: config.id, of: names.count, raft)
    recorder = try config.record.map { directory in
      try InputRecorder(
        .init(
          version: version, cluster: config.access.cluster, nodes: names, process: config.id.index, seed: seed,
          program),
        directory: directory, name: config.name, incarnation: recovered.restarts, limit: config.recordLimit
      ) { log("recording_ended", ["reason": $0]) }
    }
    if let policy = program.policyProcesses { try Self.start(policy, recorder) }
    let telemetry = LiveTelemetry(
      process: config.id.index, names: names, sampler: config.otlp == nil ? nil : config.sampler)
    self.telemetry = telemetry
    restarts = recovered.restarts
    host = RealHost(
      program, seed: seed, disk: disk, recorder: recorder, telemetry: telemetry, takeWork: { $0.takeWork() },
      afterStep: IncidentLogger(config.access).observe)
    limiter = ConnectionLimiter(limit: config.maxConnections) { telemetry.add(SeriesKey(.refusals, $0)) }
    callers = CallerRegistry(telemetry)
    peers = Peers(config, host, credentials)
    host.start(recovered, deliver: deliver)
  }

  /// Starts a policy ahead of its first call, because the node handles no messages while it waits for a response.
  private static func start(_ policy: PolicyProcesses, _ recorder: InputRecorder?) throws {
    policy.onResponse = { recorder?.add($0) }
    try closeDescriptorsOnExec()
    do { try policy.prepare() } catch { throw LiveError(.invalidArgument, "the policy \(policy.name) \(error)") }
  }

  /// Opens and locks the data directory. A missing directory or a changed configuration is an error, because a node
  /// that forgets its vote or disagrees about the initial voters could elect a second leader.
  private static func open(_ config: NodeConfiguration, isNew: Bool) throws -> DataDirectory<RaftRecord> {
    if isNew { try DataDirectory<RaftRecord>.create(config.data) }
    let disk = try DataDirectory<RaftRecord>(locking: config.data)
    let names = config.access.names
    let identity =
      "name: \(config.name), cluster: \(config.access.cluster), "
      + "raft.voters: \(config.voters.map { names[$0.index] }.joined(separator: " ")), members: \(names.joined(separator: " "))"
    let stored = try disk.text("identity")
    if let stored, !(identity + " ").hasPrefix(stored + " ") {
      throw LiveError(
        .invalidArgument, "\(config.data): the directory is for {\(stored)}; the configuration has {\(identity)}")
    }
    if stored != identity { try disk.store(identity, as: "identity") }
    return disk
  }

  /// Serves until `shouldStop` returns true, then transfers leadership and drains in-flight calls. The process must
  /// exit afterward.
  ///
  /// - Throws: if an address is in use, or the disk fails.
  package func run(until shouldStop: @escaping @Sendable () -> Bool) async throws {
    let exporter = NodeExporter(self)
    log(
      "starting",
      ["name": config.name, "grpc": config.addresses.grpc, "http": config.addresses.http, "restarts": restarts])
    for remediation in config.actions.missing
    where config.raft.healing?.loop.remediations.contains(remediation) == true {
      log("remediation_disabled", ["remediation": remediation.word, "reason": "`actions` has no command for it"])
    }
    serverTasks.start(serveGRPC, serveHTTP, peers.run, reloadCredentials)
    try await serverTasks.wait(until: shouldStop)
    await drain()
    await exporter?.finish()
    host.stop()
    log("stopped", recorder.map { ["digest": Digest.hexadecimal($0.digest)] } ?? [:])
  }

  private func deliver(_ outputs: [RealHost<RaftKV>.Output]) {
    var responses: [Endpoint: [KVMessage]] = [:]
    for output in outputs {
      switch output {
      case .send(let message, let to, let context):
        if to.host.index < config.access.members.count {
          peers.add((message, context), to: to.host)
        } else {
          responses[to, default: []].append(message)
        }
      case .status(let status):
        let tags = RaftKV.tags.filter { status.has($0.bit) }.map(\.name.description)
        log("role", ["role": tags.joined(separator: ","), "term": status.epoch])
      case .exit(let reason): serverTasks.fail(StorageError(config.name, reason))
      case .restart(let process): actions?.restart(process.host)
      case .identity(let request): handle(request)
      case .reply: break
      }
    }
    peers.flush()
    for (endpoint, messages) in responses { callers.deliver(endpoint, messages) }
  }

  private func handle(_ request: IdentityRequest) {
    guard let tls = credentials.tls else { return }
    switch request {
    case .status:
      var status = IdentityStatus()
      status.age = tls.age
      host.submit(.admin(status))
    case .renew: actions?.renewIdentity()
    // A live node cannot tell whether the issuer is available, so the loop never blames a node for a failed renewal.
    case .sync: break
    }
  }

  /// Reloads the credentials every second. A new certificate applies to new connections; a CA or token change
  /// closes all incoming connections.
  private func reloadCredentials() async throws {
    var problem: String?
    var skippedRoots: [String] = []
    while true {
      let skipped = credentials.tls?.check?.skippedRoots ?? []
      for reason in skipped where !skippedRoots.contains(reason) { log("root_skipped", ["reason": reason]) }
      skippedRoots = skipped
      try await Task.sleep(for: .seconds(1))
      do {
        let before = (credentials.tls?.files.first, credentials.token)
        if try credentials.reload() { log("credentials_reloaded") }
        if (credentials.tls?.files.first, credentials.token) != before { limiter.closeAll() }
        problem = nil
      } catch {
        let event = credentials.withdrawal == nil ? "credentials_kept" : "credentials_withdrawn"
        if exchange(&problem, with: error.message) != error.message { log(event, ["reason": error]) }
      }
      for reason in await credentials.closeUntrustedConnections() { log("connection_closed", ["reason": reason]) }
    }
  }

  private func drain() async {
    isStopping.store(true, ordering: .relaxed)
    let deadline = .monotonic + config.raft.rules.timing.maxElectionTimeout * 4
    if let status = try? await transfer(.init(), APICall(deadline: deadline)) {
      log("leadership_transferred", ["to": status.leader])
    }
    repeat { try? await Task.sleep(for: .milliseconds(20)) } while callers.hasPendingCalls && .monotonic < deadline
  }

  /// Returns a telemetry source containing `traces`, or the current metrics if `traces` is nil.
  func source(_ traces: Traces? = nil) async -> TelemetrySource {
    var metrics = SampledMetrics()
    if traces == nil {
      // Measuring visits every key, so do it on a copy in the background.
      let program = await host.inspect { $0 }
      var gauges = await inBackground {
        var gauges = Gauges()
        program.measure(&gauges, at: .monotonic)
        return gauges
      }
      for tag in RaftKV.tags { gauges.set(.processTag, tag.name, to: program.status.has(tag.bit) ? 1 : 0) }
      gauges.set(.processUp, to: 1)
      gauges.set(.processRestarts, to: restarts)
      gauges.set(.connectionsOpen, to: limiter.count)
      metrics = telemetry.metrics(with: gauges)
    }
    return TelemetrySource(
      traces ?? Traces(), metrics, nodes: config.access.names, cluster: config.access.cluster, version: version,
      since: since)
  }
}
#endif
