#if Live
import FaultlineExperiments
import FaultlineSystem
import Foundation
import FaultlineLiveHost
import FaultlineLiveProtocol
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftHosting
import Synchronization

/// Measures puts on three nodes with `fsync`, beside the bare write-ahead log and etcd on the same disk.
package struct Throughput: Sendable {
  package struct Measurement: Sendable {
    package var perSecond = 0.0
    /// In nanoseconds, ascending.
    package var latencies: [Double] = []
    /// The number of cores that the servers and the clients kept busy.
    package var serverCores = 0.0, clientCores = 0.0
  }

  /// How the clients reach the cluster.
  package enum Style: Sendable {
    /// They share a `LiveClient`, and so its batches.
    case shared
    /// Each put is a call of the public API, and each client has a connection of its own.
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

  /// The best case of group commit: one thread, and a record of each client in every sync.
  package func log() throws -> Measurement {
    let local = try LocalCluster.temporary(in: directory, name: "bench", nodes: ["n1"], .grpc, usesTLS: false)
    defer { local.remove() }
    let disk = try DataDirectory<RaftRecord>(locking: local.directory + "/n1")
    _ = try disk.recover()
    // As large as the entry of a put.
    let record = RaftRecord.entry(Entry(term: 1, command: Self.value + [UInt8](repeating: 1, count: 40)))
    var found = Measurement()
    let start = Instant.monotonic
    let cpu = Self.ownCPU
    while case let begin = Instant.monotonic, begin < start + duration, !isInterrupted() {
      try disk.commit(Array(repeating: .append(record, RaftRecord.logFile), count: Self.clients))
      found.latencies.append(Double((.monotonic - begin).count))
    }
    found.latencies.sort()
    (found.perSecond, found.serverCores) = (
      Double(found.latencies.count * Self.clients) / duration.seconds, (Self.ownCPU - cpu) / duration.seconds
    )
    return found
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

  /// Starts the nodes for the time of `measure`.
  ///
  /// - Throws: also as soon as a node fails. A put cannot be canceled, so `measure` then goes on until its timeout.
  private func withNodes<Found: Sendable>(
    of local: LocalCluster, measure: @escaping @Sendable ([WatchedProcess]) async throws -> Found
  ) async throws -> Found {
    let (results, result) = AsyncThrowingStream.makeStream(of: Found.self)
    let nodes = try local.access.names.map { name in
      let lastLine = Mutex("")
      return try WatchedProcess([WatchedProcess.program, "node", "--config", "\(local.directory)/\(name).yaml"]) {
        line in
        lastLine.withLock { $0 = line }
      } ended: { status in
        guard status != 0, !isInterrupted() else { return }
        let line = lastLine.withLock { $0 }
        result.finish(throwing: LiveError(.unavailable, "\(name) has failed; its last line is: \(line)"))
      }
    }
    defer { for node in nodes { node.end() } }
    Task {
      do { result.yield(try await measure(nodes)) } catch { result.finish(throwing: error) }
    }
    for try await found in results { return found }
    throw CancellationError()
  }

  /// The puts of one client during a phase of `largeSnapshot`.
  package struct Phase: Sendable {
    package let name: String
    package let duration: Nanoseconds
    package let elections: UInt64
    /// In nanoseconds, ascending.
    package let latencies: [Double]
  }

  /// Measures the latency of puts while three nodes take a snapshot of a store of this size, while they do nothing else, and while
  /// the leader sends the snapshot to a new member. The phase without a snapshot is the first one of the result.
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

    /// A phase ends when it has been done for a second.
    func phase(_ name: String, until isDone: () -> Bool) async throws -> Phase {
      let start = Instant.monotonic
      var latencies: [Double] = []
      var end = Instant.never
      while case let begin = Instant.monotonic, begin < end, !isInterrupted() {
        try await client.put([0], Self.value)
        latencies.append(Double((.monotonic - begin).count))
        try await Task.sleep(for: .milliseconds(2))
        guard begin - start < .seconds(1_200) else {
          throw LiveError(.deadlineExceeded, "\(name) has taken 20 minutes")
        }
        if latencies.count % 50 == 0 { end = isDone() ? min(end, .monotonic + .seconds(1)) : .never }
      }
      let before = exchange(&term, with: try await client.status(of: "n1").term)
      return Phase(
        name: name, duration: .monotonic - start, elections: term - before, latencies: latencies.sorted())
    }

    // Keys and headers count too, so the snapshot is due shortly before the last of these values.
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
      ["n1", "n2", "n3"].allSatisfy(hasSnapshot) && !nodes.contains(where: \.holdsRemovedFiles)
    }
    let end = Instant.monotonic + duration
    let quiet = try await phase("no snapshot") { .monotonic > end }
    _ = try await client.changeMembership(learn: ["n4"])
    return [quiet, taking, try await phase("sending it to a new member") { hasSnapshot("n4") }]
  }

  /// Loads etcd with the same client, whose requests have the same field numbers, and then with `etcdctl check perf`.
  ///
  /// - Returns: nil if etcd is not installed.
  package func etcd(checksItself: Bool) async throws -> (Measurement, own: String?)? {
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
    func control(_ words: String...) throws -> [Substring] {
      let endpoints = members.map { "\($0.addresses.grpc)" }.joined(separator: ",")
      let child = try ChildProcess(
        [etcdctl, "--endpoints", endpoints, "--command-timeout=20s"] + words, errors: .output)
      defer { child.end() }
      return child.rest(isInterrupted: isInterrupted).split(whereSeparator: \.isNewline)
    }
    _ = try control("put", "ready", "yes")
    let leads = try control("endpoint", "status").first { $0.contains(", true,") }
    guard let leader = leads.flatMap({ Address(String($0.prefix { $0 != "," })) }) else {
      throw LiveError(.unavailable, "etcd has elected no leader")
    }
    let found = try await load(nodes, Method("Put", "", service: "etcdserverpb.KV")) {
      try GRPCConnection(to: leader)
    }
    return (
      found,
      checksItself
        ? try control("check", "perf", "--load=xl").first { $0.contains("Throughput") }.map(String.init) : nil
    )
  }

  private func load(_ nodes: [WatchedProcess], _ method: Method, connect: () throws -> any Connection) async throws
    -> Measurement
  {
    let connections = try (0..<Self.clients).map { _ in try connect() }
    defer { for connection in connections { connection.close() } }
    return try await load(nodes) { client, key in
      let request = PutRequest.with { ($0.key, $0.value) = (Data(key), Data(Self.value)) }
      do { let _: WriteResponse = try await connections[client].call(method, request, timeout: .seconds(10)) } catch
      { throw LiveError(error) }
    }
  }

  /// Each client sends its next put when the last one has returned. The first second is not measured.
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
