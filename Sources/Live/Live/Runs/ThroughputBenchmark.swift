#if Live
import FaultlineLiveHost
import FaultlineLiveProtocol
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import FaultlineRun
import FaultlineSystem
import Foundation
import Synchronization

/// Benchmarks put operations on a three-node cluster with `fsync` enabled. For comparison, it also benchmarks the
/// write-ahead log alone and etcd on the same disk.
package struct ThroughputBenchmark: Sendable {
  package struct Measurement: Sendable {
    package var perSecond = 0.0
    /// The latencies in nanoseconds, sorted in ascending order.
    package var latencies: [Double] = []
    /// The average number of CPU cores used by the servers and by the clients.
    package var serverCores = 0.0, clientCores = 0.0
  }

  /// How the benchmark clients send their requests to the cluster.
  package enum Style: Sendable {
    /// All clients share one `LiveClient`, so their requests are batched.
    case shared
    /// Each client has its own connection and makes one public API call per put.
    case calls
  }

  package static let clients = 64
  private static let value = [UInt8](repeating: 42, count: 100)

  private let directory: String
  private let duration: Nanoseconds
  private let isInterrupted: @Sendable () -> Bool

  package init(in directory: String, for duration: Nanoseconds, isInterrupted: @escaping @Sendable () -> Bool) {
    self.directory = directory
    self.duration = duration
    self.isInterrupted = isInterrupted
  }

  /// Measures the throughput and latency of the write-ahead log under ideal group commit: a single thread writes
  /// one record per client in every sync.
  package func log() throws -> Measurement {
    let local = try LocalCluster.temporary(in: directory, name: "bench", nodes: ["n1"], .grpc, usesTLS: false)
    defer { local.remove() }
    let disk = try DataDirectory<RaftRecord>(locking: local.directory + "/n1")
    _ = try disk.recover()
    // Match the size of the log entry for a put.
    let record = RaftRecord.entry(Entry(term: 1, command: Self.value + [UInt8](repeating: 1, count: 40)))
    var measurement = Measurement()
    let start = Instant.monotonic
    let cpu = Self.ownCPU
    while case let begin = Instant.monotonic, begin < start + duration, !isInterrupted() {
      try disk.commit(Array(repeating: .append(record, RaftRecord.logFile), count: Self.clients))
      measurement.latencies.append(Double((.monotonic - begin).count))
    }
    measurement.latencies.sort()
    measurement.perSecond = Double(measurement.latencies.count * Self.clients) / duration.seconds
    measurement.serverCores = (Self.ownCPU - cpu) / duration.seconds
    return measurement
  }

  package func cluster(_ transport: TransportKind, _ style: Style) async throws -> Measurement {
    let local = try LocalCluster.temporary(
      in: directory, name: "bench", nodes: ["n1", "n2", "n3"], transport, usesTLS: false)
    defer { local.remove() }
    return try await withNodes(of: local) { nodes in
      let client = try LiveClient(local.access, timeout: .seconds(20))
      try await client.put([0], [])
      guard style == .calls else {
        return try await load(nodes) { _, key in try await client.put(key, Self.value) }
      }
      let leader = try local.access.node(named: await client.transferLeadership().leader ?? "")
      return try await load(nodes, .put) { try local.access.connect(to: leader, Credentials(local.access)) }
    }
  }

  /// Starts the nodes, runs `measure`, and terminates the nodes.
  ///
  /// - Throws: if `measure` throws, or as soon as a node fails. After a node failure, `measure` keeps running until
  ///   it times out, because its put requests cannot be canceled.
  private func withNodes<Value: Sendable>(
    of local: LocalCluster, measure: @escaping @Sendable ([WatchedProcess]) async throws -> Value
  ) async throws -> Value {
    let (results, result) = AsyncThrowingStream.makeStream(of: Value.self)
    let nodes = try local.access.names.map { name in
      let lastLine = Mutex("")
      return try WatchedProcess([WatchedProcess.program, "node", "--config", "\(local.directory)/\(name).yaml"]) {
        line in
        lastLine.withLock { $0 = line }
      } ended: { status in
        guard status != 0, !isInterrupted() else { return }
        let line = lastLine.withLock { $0 }
        result.finish(throwing: LiveError(.unavailable, "\(name) failed; last output line: \(line)"))
      }
    }
    defer { for node in nodes { node.end() } }
    Task {
      do { result.yield(try await measure(nodes)) } catch { result.finish(throwing: error) }
    }
    for try await measurement in results { return measurement }
    throw CancellationError()
  }

  /// The put latencies of one client during one phase of `largeSnapshot`.
  package struct Phase: Sendable {
    package let name: String
    package let duration: Nanoseconds
    package let elections: UInt64
    /// The latencies in nanoseconds, sorted in ascending order.
    package let latencies: [Double]
  }

  /// Measures put latency with a store of the given size. Returns the results of three phases, in this order:
  /// without snapshot activity, while three nodes take a snapshot, and while the leader sends its snapshot to a new
  /// member.
  package func largeSnapshot(mebibytes: Int) async throws -> [Phase] {
    let local = try LocalCluster.temporary(
      in: directory, name: "bench", nodes: ["n1", "n2", "n3", "n4"], .grpc, usesTLS: false)
    defer { local.remove() }
    let raft =
      "raft: {election_timeout: 500ms..1s, heartbeat: 100ms, voters: [n1, n2, n3], "
      + "snapshots: {size: \(mebibytes)MiB, entries: 1000000000, keep: 0, compression: 0, in_flight: 256KiB}}\n"
    for name in local.access.names {
      try local.write(
        "name: \(name)\ndata: \(name)\n" + ClusterAccess.keys.document(local.access(for: name)) + raft,
        to: name + ".yaml")
    }
    return try await withNodes(of: local) { try await phases(ofSnapshot: mebibytes, in: local, $0) }
  }

  private func phases(ofSnapshot mebibytes: Int, in local: LocalCluster, _ nodes: [WatchedProcess]) async throws
    -> [Phase]
  {
    let client = try LiveClient(local.access, timeout: .seconds(60))
    try await client.put([0], [])
    var term = try await client.status(of: "n1").term
    func hasSnapshot(_ node: String) -> Bool { access("\(local.directory)/\(node)/files/3.record", F_OK) == 0 }

    /// Measures the latency of put operations, stopping one second after `isDone` returns true.
    func phase(_ name: String, until isDone: () -> Bool) async throws -> Phase {
      let start = Instant.monotonic
      var latencies: [Double] = []
      var end = Instant.never
      while case let begin = Instant.monotonic, begin < end, !isInterrupted() {
        try await client.put([0], Self.value)
        latencies.append(Double((.monotonic - begin).count))
        try await Task.sleep(for: .milliseconds(2))
        guard begin - start < .seconds(1_200) else {
          throw LiveError(.deadlineExceeded, "the benchmark phase '\(name)' timed out after 20 minutes")
        }
        if latencies.count % 50 == 0 { end = isDone() ? min(end, .monotonic + .seconds(1)) : .never }
      }
      let before = exchange(&term, with: try await client.status(of: "n1").term)
      return Phase(
        name: name, duration: .monotonic - start, elections: term - before, latencies: latencies.sorted())
    }

    // Keys and headers count toward the threshold, so the snapshot starts shortly before the last value is written.
    let commands = mebibytes * 256
    let value = [UInt8](repeating: 42, count: 4_096)
    try await withThrowingDiscardingTaskGroup { group in
      for first in 0..<Self.clients {
        group.addTask {
          for key in stride(from: first, to: commands, by: Self.clients) where !isInterrupted() {
            try await client.put(withUnsafeBytes(of: key, Array.init), value)
          }
        }
      }
    }
    let taking = try await phase("taking the snapshot") {
      ["n1", "n2", "n3"].allSatisfy(hasSnapshot) && !nodes.contains(where: \.hasOpenDeletedFiles)
    }
    let end = Instant.monotonic + duration
    let quiet = try await phase("no snapshot") { .monotonic > end }
    _ = try await client.changeMembership(learn: ["n4"])
    return [quiet, taking, try await phase("sending it to a new member") { hasSnapshot("n4") }]
  }

  /// Benchmarks etcd with Faultline's gRPC client, whose put request is wire-compatible with etcd's. Also runs
  /// `etcdctl check perf` if `runsCheckPerf` is true.
  ///
  /// - Returns: nil if etcd is not installed.
  package func etcd(runsCheckPerf: Bool) async throws -> (Measurement, own: String?)? {
    guard let etcd = Self.tool("etcd"), let etcdctl = Self.tool("etcdctl") else { return nil }
    let local = try LocalCluster.temporary(
      in: directory, name: "bench", nodes: ["n1", "n2", "n3"], .grpc, usesTLS: false)
    defer { local.remove() }
    let members = local.access.members
    let nodes = try members.map { member in
      let clients = "http://\(member.addresses.grpc)"
      let peers = "http://\(member.addresses.http)"
      return try WatchedProcess([
        etcd, "--name", member.name, "--data-dir", "\(local.directory)/etcd-\(member.name)", "--listen-client-urls",
        clients,
        "--advertise-client-urls", clients, "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers,
        "--initial-cluster", members.map { "\($0.name)=http://\($0.addresses.http)" }.joined(separator: ","),
      ])
    }
    defer { for node in nodes { node.end() } }
    func control(_ arguments: String...) throws -> [Substring] {
      let endpoints = members.map { "\($0.addresses.grpc)" }.joined(separator: ",")
      let child = try ChildProcess(
        [etcdctl, "--endpoints", endpoints, "--command-timeout=20s"] + arguments, errors: .output)
      defer { child.end() }
      return child.rest(isInterrupted: isInterrupted).split(whereSeparator: \.isNewline)
    }
    _ = try control("put", "ready", "yes")
    let leads = try control("endpoint", "status").first { $0.contains(", true,") }
    guard let leader = leads.flatMap({ Address(String($0.prefix { $0 != "," })) }) else {
      throw LiveError(.unavailable, "etcd did not elect a leader")
    }
    let measurement = try await load(nodes, Method("Put", "", service: "etcdserverpb.KV")) {
      try GRPCConnection(to: leader)
    }
    return (
      measurement,
      runsCheckPerf
        ? try control("check", "perf", "--load=xl").first { $0.contains("Throughput") }.map(String.init) : nil
    )
  }

  private func load(_ nodes: [WatchedProcess], _ method: Method, connect: () throws -> any Connection) async throws
    -> Measurement
  {
    let connections = try (0..<Self.clients).map { _ in try connect() }
    defer { for connection in connections { connection.close() } }
    return try await load(nodes) { client, key in
      let request = PutRequest.with {
        $0.key = Data(key)
        $0.value = Data(Self.value)
      }
      do { let _: WriteResponse = try await connections[client].call(method, request, timeout: .seconds(10)) } catch
      { throw LiveError(error) }
    }
  }

  /// Runs a closed-loop load, in which each client waits for one put before sending the next. The first second is
  /// an unmeasured warm-up.
  private func load(_ nodes: [WatchedProcess], put: @escaping @Sendable (Int, [UInt8]) async throws -> Void)
    async throws -> Measurement
  {
    func run(for time: Nanoseconds) async throws -> [Double] {
      let end = Instant.monotonic + time
      return try await withThrowingTaskGroup { group in
        for client in 0..<Self.clients {
          group.addTask {
            var latencies: [Double] = []
            while case let begin = Instant.monotonic, begin < end, !isInterrupted() {
              try await put(client, [107, 101, 121, 45, UInt8(client), UInt8(latencies.count % 16)])
              latencies.append(Double((.monotonic - begin).count))
            }
            return latencies
          }
        }
        return try await group.reduce([], +)
      }
    }
    func serverCPU() -> Double { nodes.reduce(0) { $0 + ($1.usage?.cpuSeconds ?? 0) } }
    _ = try await run(for: .seconds(1))
    let start = Instant.monotonic
    let servers = serverCPU()
    let own = Self.ownCPU
    let latencies = try await run(for: duration)
    let seconds = (.monotonic - start).seconds
    let clientCPU = Self.ownCPU - own
    return Measurement(
      perSecond: Double(latencies.count) / seconds, latencies: latencies.sorted(),
      serverCores: (serverCPU() - servers) / seconds,
      clientCores: clientCPU / seconds)
  }

  private static var ownCPU: Double { ProcessUsage(getpid())?.cpuSeconds ?? 0 }

  private static func tool(_ name: String) -> String? {
    ProcessInfo.processInfo.environment["PATH"]?.split(separator: ":").map { "\($0)/\(name)" }.first {
      access($0, X_OK) == 0
    }
  }
}
#endif
