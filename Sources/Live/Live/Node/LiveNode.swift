#if Live
import Foundation
import FaultlineLiveHost
import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRaftKVProgram
import FaultlineRecordings
import FaultlineReports
import Synchronization
import FaultlineTelemetry

/// A server of the key-value store as a real process: the program, its disk, its links to peers and its two listeners.
package final class LiveNode: Sendable {
  let config: NodeConfiguration
  let version: String
  let credentials: Credentials
  let host: RealHost<RaftKV>
  let telemetry: LiveTelemetry
  let gate: Gate
  let callers: Callers
  let peers: Peers
  let leaderCommit = LeaderCommit()
  let isStopping = Atomic(false)

  private let recorder: InputRecorder?
  private let restarts: UInt64
  private let since = LiveTelemetry.now
  private let lifetime = Lifetime()

  /// Opens the data directory, and starts the program.
  ///
  /// - Parameter isNew: whether the data directory may be created.
  package init(_ config: NodeConfiguration, version: String, isNew: Bool) throws {
    var access = config.access
    access.spiffe?.id = try config.access.spiffe?.id(ofNode: config.name)
    (self.config, self.version, credentials) = (config, version, try Credentials(access))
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
    // Any time above zero makes the program leave its snapshots to the host.
    raft.snapshots?.buildTime = .milliseconds(1)
    let program = RaftKV(server: config.id, of: names.count, raft)
    recorder = try config.record.map { directory in
      try InputRecorder(
        .init(
          version: version, cluster: config.access.cluster, nodes: names, process: config.id.index, seed: seed,
          program),
        directory: directory, name: config.name, incarnation: recovered.restarts, limit: config.recordLimit
      ) { log("recording_ended", ["reason": $0]) }
    }
    let telemetry = LiveTelemetry(
      process: config.id.index, names: names, sampler: config.otlp == nil ? nil : config.sampler)
    (self.telemetry, restarts) = (telemetry, recovered.restarts)
    host = RealHost(program, seed: seed, disk: disk, recorder: recorder, telemetry: telemetry) { $0.takeWork() }
    gate = Gate(limit: config.maxConnections) { telemetry.add(SeriesKey(.refusals, $0)) }
    callers = Callers(telemetry)
    peers = Peers(config, host, credentials)
    host.start(recovered, deliver: deliver)
  }

  /// A node that forgets its vote, or that differs from the others about who voted first, can elect a second leader. So a
  /// missing directory and a changed configuration are errors.
  private static func open(_ config: NodeConfiguration, isNew: Bool) throws -> DataDirectory<RaftRecord> {
    if isNew { try DataDirectory<RaftRecord>.create(config.data) }
    guard DataDirectory<RaftRecord>.exists(config.data) else {
      throw StorageError(
        config.data,
        "there is no data directory; give --new if this node has never run, and otherwise replace it by a new member"
      )
    }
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

  /// Serves until `shouldStop`, and then transfers the leadership and lets the calls in progress end. The process must exit afterwards.
  ///
  /// - Throws: if an address is in use, or the disk fails.
  package func run(until shouldStop: @escaping @Sendable () -> Bool) async throws {
    let exporter = try NodeExporter(self)
    log(
      "starting",
      ["name": config.name, "grpc": config.addresses.grpc, "http": config.addresses.http, "restarts": restarts])
    lifetime.start(serveGRPC, serveHTTP, peers.run, reloadCredentials)
    try await lifetime.wait(until: shouldStop)
    await drain()
    await exporter?.finish()
    host.stop()
    log("stopped", recorder.map { ["digest": Digest.hexadecimal($0.digest)] } ?? [:])
  }

  private func deliver(_ outputs: [RealHost<RaftKV>.Output]) {
    var answers: [Endpoint: [KVMessage]] = [:]
    for output in outputs {
      switch output {
      case .send(let message, let to, let context):
        if to.host.index < config.access.members.count {
          peers.add((message, context), to: to.host)
        } else {
          answers[to, default: []].append(message)
        }
      case .status(let status):
        let tags = RaftKV.tags.filter { status.has($0.bit) }.map(\.name.description)
        log("role", ["role": tags.joined(separator: ","), "term": status.epoch])
      case .exit(let reason): lifetime.fail(StorageError(config.name, reason))
      case .reply: break
      }
    }
    peers.flush()
    for (endpoint, messages) in answers { callers.answer(endpoint, messages) }
  }

  /// A new certificate is used for the next connection. After a change of the authorities or the token, all callers must connect again.
  private func reloadCredentials() async throws {
    var problem: String?
    while true {
      try await Task.sleep(for: .seconds(1))
      do {
        let before = (credentials.tls?.files.first, credentials.token)
        if try credentials.reload() { log("credentials_reloaded") }
        if (credentials.tls?.files.first, credentials.token) != before { gate.closeAll() }
        problem = nil
      } catch {
        if exchange(&problem, with: error.message) != error.message { log("credentials_kept", ["reason": error]) }
      }
      for reason in await credentials.closeDistrustedConnections() { log("connection_closed", ["reason": reason]) }
    }
  }

  private func drain() async {
    isStopping.store(true, ordering: .relaxed)
    let deadline = .monotonic + config.raft.rules.timing.maxElectionTimeout * 4
    if let status = try? await transfer(.init(), APICall(deadline: deadline)) {
      log("leadership_transferred", ["to": status.leader])
    }
    repeat { try? await Task.sleep(for: .milliseconds(20)) } while callers.areWaiting && .monotonic < deadline
  }

  /// The current metrics, or these spans.
  func source(_ traces: Traces? = nil) async -> TelemetrySource {
    var metrics = SampledMetrics()
    if traces == nil {
      // A copy is measured, because that visits every key.
      let program = await host.inspect { $0 }
      var gauges = await inBackground {
        var gauges = Gauges()
        program.measure(&gauges, at: .monotonic)
        return gauges
      }
      for tag in RaftKV.tags { gauges.set(.processTag, tag.name, to: program.status.has(tag.bit) ? 1 : 0) }
      gauges.set(.processUp, to: 1)
      gauges.set(.processRestarts, to: restarts)
      gauges.set(.connectionsOpen, to: gate.count)
      metrics = telemetry.metrics(with: gauges)
    }
    return TelemetrySource(
      traces ?? Traces(), metrics, nodes: config.access.names, cluster: config.access.cluster, version: version,
      since: since)
  }
}
#endif
