/// A random mesh and its load, before a `MeshFamily` adds faults.
struct MeshDraft {
  /// The largest mesh that may have a topology with long routes.
  private static let maxSparseNodes = 16
  private static let maxPlanarNodes = 60
  /// A trace's peak, in percent of the nominal request rate.
  private static let tracePeak = 140
  /// The CPU time per request above which clients get twice the timeout, in microseconds.
  private static let longWork = 35_000

  var dice: Dice
  let nodes: Int
  /// The start and the length of the fault, in seconds.
  let start: Int
  let length: Int
  /// The CPU utilization of a regular node at the nominal request rate, in percent.
  var utilization: Int
  var spares: [Int] = []
  var traffic: [String] = []
  /// Additional entries of `cluster.mesh` and of `cluster.mesh.healing`.
  var meshKeys: [String] = []
  var healingKeys: [String] = []
  var faults: [String] = []

  private let topology: String
  private let hasTrace: Bool
  /// The nominal requests per second of a regular node. Large meshes get fewer, to limit the cost of a run.
  private let rate: Int
  private let queue: Int
  private let clusterKeys: String
  private let network: String
  /// The nodes without a role yet, in random order.
  private var unused: [Int]

  /// Draws a mesh. `topology` and `trace` are paths, as YAML strings, that replace the random choices.
  init(_ source: Dice, nodes: Int, topology: String?, trace: String?) {
    var dice = source
    self.nodes = nodes
    self.topology = topology.map { "{file: \($0)}" } ?? Self.topology(of: nodes, &dice)
    start = dice.roll(8...35)
    length = dice.roll(30...50)
    utilization = dice.roll(20...50)
    rate = dice.roll(nodes <= 20 ? 12...22 : nodes <= 60 ? 8...12 : 5...7)
    queue = dice.pick([48, 64, 96])
    unused = dice.shuffle(Array(1...nodes))
    clusterKeys = "restart_after: \(dice.roll(3...8))s"
    network = "latency: 1ms..\(dice.roll(2...10))ms"
    meshKeys = ["reconnect: \(dice.roll(8...12))s"]
    healingKeys = ["interval: \(dice.pick(["1s", "2s", "2s", "3s"]))", "handover: \(dice.roll(100...500))ms"]
    hasTrace = trace != nil
    traffic = trace.map { ["{trace: {file: \($0), for: \(Suite.seconds)s}}"] } ?? Self.trend(&dice)
    if dice.flip() { traffic.append(Self.bursts(at: rate, &dice)) }
    self.dice = dice
  }

  private static func topology(of nodes: Int, _ dice: inout Dice) -> String {
    let seed = "seed: \(dice.roll(1...1_000_000))"
    var kinds = [
      "{small_world: {shortcuts: \(dice.roll(1...2)), \(seed)}}",
      "{scale_free: {links: \(dice.roll(2...3)), \(seed)}}",
    ]
    if nodes <= maxPlanarNodes {
      kinds.append("{grid: {columns: \(Int(Double(nodes).squareRoot()))}}")
      kinds.append("{random: {degree: \(dice.roll(4...6)), \(seed)}}")
    }
    if nodes <= maxSparseNodes { kinds.append(dice.pick(["ring", "{tree: {children: 3}}"])) }
    return dice.pick(kinds)
  }

  private static func trend(_ dice: inout Dice) -> [String] {
    let daily = "{daily: {every: \(dice.roll(50...150))s, low: 0.6, high: 1.3}}"
    let random = "{random: {every: \(dice.roll(8...20))s, low: 0.6, high: 1.3}}"
    let ramp = "{ramp: {at: \(dice.roll(5...40))s, for: 40s, factor: \(dice.pick(["0.6", "1.3"]))}}"
    return dice.pick([[], [daily], [random], [ramp]])
  }

  /// Returns short bursts that fit into a node's queue, but not into that of a throttled node.
  private static func bursts(at rate: Int, _ dice: inout Dice) -> String {
    let requestsPerNode = dice.roll(8...14)
    let milliseconds = dice.roll(100...200)
    let factor = requestsPerNode * 1_000 / (rate * milliseconds)
    let period = dice.roll(50...100) * 1_000 / rate
    return "{burst: {at: 2s, for: \(milliseconds)ms, factor: \(factor), every: \(period)ms}}"
  }

  /// Reserves nodes that have no other role.
  mutating func take(_ count: Int) -> [Int] { (0..<count).map { _ in unused.removeLast() } }

  /// Reserves a random share of the nodes, and at least one.
  mutating func take(percent: ClosedRange<Int>) -> [Int] { take(max(nodes * dice.roll(percent) / 100, 1)) }

  /// Adds a fault that lasts for the scenario's fault period.
  mutating func inject(_ action: String) { faults.append("{at: \(start)s, for: \(length)s, \(action)}") }

  /// Adds one fault for each node, at random times in the first half of the fault period.
  mutating func stagger(_ numbers: [Int], _ action: (_ node: String, inout Dice) -> String) {
    for number in numbers {
      let at = start + dice.roll(0...length / 2)
      let duration = min(dice.roll(20...40), Suite.seconds - at)
      faults.append("{at: \(at)s, for: \(duration)s, \(action("n\(number)", &dice))}")
    }
  }

  /// Adds a fault that recurs during the fault period.
  mutating func recur(every period: String, for duration: String, _ action: String) {
    faults.append(
      "{every: \(period), between: [\(start)s, \(start + length)s], one_of: [{\(action), for: \(duration)}]}")
  }

  var yaml: String {
    let work = utilization * 10_000 / rate
    let requests = rate * (nodes - spares.count) * (hasTrace ? Self.tracePeak : 100) / 100
    let healing = healingKeys + (spares.isEmpty ? [] : ["spares: \(nodeList(spares))"])
    let mesh =
      [
        "topology: \(topology)", "requests: \(requests)/s", "work: {exponential: {mean: \(work)us}}",
        "timeout: \(work > Self.longWork ? 2 : 1)s", "queue: \(queue)", "memory: 1MiB",
      ] + (traffic.isEmpty ? [] : ["traffic: [\(traffic.joined(separator: ", "))]"]) + meshKeys
      + ["healing: {\(healing.joined(separator: ", "))}"]
    return """
      cluster:
        nodes: \(nodes)
        program: mesh
        \(clusterKeys)
        mesh:\(mesh.map { "\n    \($0)" }.joined())
      network: {transport: datagram, \(network)}
      resources: {memory: 512MiB, idle: 128MiB}
      faults:\(faults.isEmpty ? " []" : faults.map { "\n  - \($0)" }.joined())
      """
  }
}
