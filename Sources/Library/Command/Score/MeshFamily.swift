/// A kind of incident in a mesh. The examples in `scenarios/mesh/suite` and `Tests/Fixtures/Scenarios/mesh/suite` name the
/// public reports behind most of them.
enum MeshFamily: String, CaseIterable {
  case commonCause = "common-cause", crashLoop = "crash-loop", failSlowDisk = "fail-slow-disk", flapping
  case flashCrowd = "flash-crowd", grayFailure = "gray-failure", littleHeadroom = "little-headroom"
  case loopCutOff = "loop-cut-off", lossyNodes = "lossy-nodes", memoryLeak = "memory-leak"
  case nameService = "name-service", noisyNeighbor = "noisy-neighbor", quiet, retryStorm = "retry-storm", runaway
  case siteLoss = "site-loss", upstreamFailure = "upstream-failure", wrongSensor = "wrong-sensor"

  var summary: String {
    switch self {
    case .commonCause: "All hosts lose most of their CPU at once, so there is no healthy failover target."
    case .crashLoop: "Some nodes keep crashing or stalling, and come back before they are declared dead."
    case .failSlowDisk: "Some disks slow down without failing."
    case .flapping: "Hosts stall for a few seconds, and recover before a remediation takes effect."
    case .flashCrowd:
      "The traffic rises above the capacity and falls again. Spares take time to start and have a cost."
    case .grayFailure: "Some nodes answer probes, but lose their responses to requests."
    case .littleHeadroom: "Some hosts in a busy mesh slow down. Moving their keys overloads the others."
    case .loopCutOff: "A coordinator is partitioned while other nodes are overloaded."
    case .lossyNodes: "The links of some nodes lose messages or become slow."
    case .memoryLeak: "Many nodes leak memory, and may be killed at about the same time."
    case .nameService: "The name service is unreachable for longer than its TTL, and expired addresses go wrong."
    case .noisyNeighbor: "Other tenants take the CPU of one host after another. A restart does not help."
    case .quiet: "Nothing fails, so every remediation is a loss."
    case .retryStorm: "A burst fills the queues, and retries keep them full after it ends."
    case .runaway: "One process after another spins until it is restarted."
    case .siteLoss: "Consecutively numbered nodes lose power together."
    case .upstreamFailure: "One of the upstream nodes crashes or loses messages."
    case .wrongSensor: "Nodes get false readings of their CPU or memory."
    }
  }

  func apply(to mesh: inout MeshDraft) {
    switch self {
    case .commonCause:
      let needed = mesh.utilization * mesh.dice.roll(90...130) / 100
      mesh.inject("load: {nodes: all, cpu: \(100 - needed)%, of: host}")
    case .crashLoop:
      let action = mesh.dice.pick(["crash", "pause"])
      for node in mesh.take(percent: 5...15) {
        mesh.recur(every: "\(mesh.dice.roll(8...10))s", for: "\(mesh.dice.roll(4...7))s", "\(action): n\(node)")
      }
    case .failSlowDisk:
      mesh.meshKeys.append("dependencies: {log: true}")
      mesh.inject("disk: {nodes: \(nodeList(mesh.take(percent: 15...30))), sync: \(mesh.dice.roll(200...600))ms}")
    case .flapping:
      let load = "load: {nodes: some, cpu: \(mesh.dice.roll(65...90))%, of: host}"
      mesh.recur(every: "4s..8s", for: "\(mesh.dice.roll(3...6))s", load)
    case .flashCrowd:
      mesh.utilization = mesh.dice.roll(40...60)
      mesh.spares = mesh.take(percent: 30...45)
      mesh.healingKeys.append("spare_start: \(mesh.dice.roll(2...8))s")
      let factor = Double(mesh.dice.roll(100...150) * 10 / mesh.utilization) / 10
      mesh.traffic.append("{burst: {at: \(mesh.start)s, for: \(mesh.length)s, factor: \(factor)}}")
    case .grayFailure:
      let nodes = nodeList(mesh.take(percent: 5...20))
      mesh.inject("link: {from: \(nodes), to: all, kinds: [Answer], drop: \(mesh.dice.roll(50...100))%}")
    case .littleHeadroom:
      mesh.utilization = mesh.dice.roll(60...75)
      let nodes = nodeList(mesh.take(percent: 20...35))
      mesh.inject("load: {nodes: \(nodes), cpu: \(mesh.dice.roll(45...90))%, of: host}")
    case .loopCutOff:
      mesh.inject("load: {nodes: \(nodeList(mesh.take(percent: 10...25))), cpu: 95%, of: host}")
      mesh.faults.append("{at: \(mesh.start - 1)s, for: \(mesh.dice.roll(15...30))s, partition: {isolate: n1}}")
    case .lossyNodes:
      let damage = mesh.dice.pick([
        "loss: \(mesh.dice.roll(15...40))%", "latency: 100ms..\(mesh.dice.roll(400...900))ms",
      ])
      mesh.inject("link: {from: \(nodeList(mesh.take(percent: 10...20))), to: all, \(damage)}")
    case .memoryLeak:
      mesh.inject("leak: {nodes: \(nodeList(mesh.take(percent: 20...50))), rate: \(mesh.dice.roll(8...20))MB/s}")
    case .nameService:
      let names = mesh.take(1)[0]
      let expiry = "ttl: \(mesh.dice.roll(4...10))s, address_lifetime: \(mesh.dice.roll(30...180))s"
      mesh.meshKeys.append(
        "dependencies: {upstream: \(nodeList(mesh.take(2))), name_service: n\(names), \(expiry)}")
      mesh.inject("partition: {isolate: n\(names)}")
    case .noisyNeighbor:
      mesh.stagger(mesh.take(percent: 20...40)) { "load: {nodes: \($0), cpu: \($1.roll(70...98))%, of: host}" }
    case .quiet: mesh.utilization = mesh.dice.roll(30...65)
    case .retryStorm:
      mesh.utilization = mesh.dice.roll(45...65)
      mesh.meshKeys.append("retry: {attempts: \(mesh.dice.roll(2...4))}")
      mesh.traffic.append("{burst: {at: \(mesh.start)s, for: \(mesh.dice.roll(5...12))s, factor: 2.5}}")
    case .runaway:
      mesh.utilization = mesh.dice.roll(30...65)
      mesh.stagger(mesh.take(percent: 20...40)) { "load: {nodes: \($0), cpu: \($1.roll(85...98))%}" }
    case .siteLoss:
      let count = max(mesh.nodes * mesh.dice.roll(10...25) / 100, 1)
      let first = mesh.dice.roll(1...mesh.nodes - count + 1)
      mesh.inject("crash: \(nodeList(first..<first + count))")
    case .upstreamFailure:
      let upstream = mesh.take(mesh.dice.roll(2...3))
      mesh.meshKeys.append("dependencies: {upstream: \(nodeList(upstream))}")
      mesh.inject(mesh.dice.pick(["crash: n\(upstream[0])", "link: {from: n\(upstream[0]), to: all, loss: 40%}"]))
    case .wrongSensor:
      let nodes = nodeList(mesh.take(percent: 30...100))
      mesh.inject("sensor: {nodes: \(nodes), \(mesh.dice.pick(["cpu: 99%", "memory: 95%"]))}")
    }
  }
}
