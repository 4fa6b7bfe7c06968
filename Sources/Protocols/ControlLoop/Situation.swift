/// The input of a policy: a node's configuration and its measurements from the last cycle. Contains only
/// information that is available locally on the node.
public struct Situation: Hashable, Sendable {
  public enum Quantity: Int, CaseIterable, Sendable {
    /// `arrivals` is the number of requests that arrive per 1,000 seconds. `work` is the CPU time per request, in
    /// microseconds.
    case arrivals, work
    /// The fraction of the CPU that other processes use, in ppm.
    case foreignLoad
    /// The number of requests in progress, the admission limit, and the client timeout in µs.
    case backlog, admitted, timeout
    /// Memory usage, in ppm of the memory limit: the total, the usage per request, the cache size, and the
    /// growth per second that requests do not explain.
    case memory, requestMemory, cacheMemory, memoryGrowth
    /// The fraction of requests that fail because of the diagnosed dependency, in ppm.
    case failures
    /// The number of nodes in service.
    case servingNodes
    /// The fraction of the CPU that is in use, in ppm.
    case cpu
    /// The mean time from admitting a request to completing it, in µs.
    case latency
    /// The fraction of requests that were rejected, failed or were served too late, in ppm.
    case unserved
    /// The projected CPU utilization of the other nodes if this node and all unhealthy nodes handed over their
    /// keys, in ppm. Estimated from neighbor reports; 100 % if all neighbors are unhealthy.
    case peerLoad
    /// The fraction of the keys that the node owns, in ppm.
    case keyShare
    /// The fraction of nodes that are out of service, not counting spares, in ppm.
    case absentShare
    /// Whether removing this node would partition the mesh: 1,000,000 ppm if so, otherwise 0.
    case cutVertex
    /// How much worse the node's links are than its neighbors' links, in ppm. This is the fraction of requests that
    /// the node's median link drops or delays, minus twice the typical fraction for its neighbors.
    case linkExcess
  }

  private var values = [Int64](repeating: 0, count: Quantity.allCases.count)

  public init() {}

  /// The raw value of a quantity, clamped to the range from 0 to 2⁴⁰.
  public subscript(quantity: Quantity) -> Int64 {
    get { values[quantity.rawValue] }
    set { values[quantity.rawValue] = min(max(newValue, 0), 1 << 40) }
  }

  /// Returns a quantity in its natural unit: requests, seconds, requests per second, or a fraction from 0 to 1.
  public func value(_ quantity: Quantity) -> Double {
    switch quantity {
    case .backlog, .admitted, .servingNodes: Double(self[quantity])
    case .arrivals: Double(self[quantity]) / 1e3
    default: Double(self[quantity]) / 1e6
    }
  }

  /// Whether measurements are available. False before the node's first cycle.
  public var isMeasured: Bool { self[.timeout] > 0 }
}
