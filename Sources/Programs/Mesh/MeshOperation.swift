import FaultlineNode
import FaultlinePrimitives
import FaultlineTelemetry
import FaultlineWorkloads

/// A request that is served by the owner of its key.
public struct MeshOperation: RecordedOperation, Hashable {
  public let key: UInt64
  /// How long the request takes on a CPU that is otherwise idle.
  public let work: Nanoseconds

  public init(key: UInt64, work: Nanoseconds = .zero) {
    self.key = key
    self.work = work
  }

  public var name: StaticText { "ask" }
  public var arguments: [(name: StaticText, value: Value)] { [("key", .integer(Int64(clamping: key)))] }
  public func fold(into digest: inout Digest) { digest.fold(key, UInt64(bitPattern: work.count)) }
}

/// The outcome of a request, as seen by the node that received it from the client.
public enum MeshOutcome: RecordedOutcome, Hashable {
  /// The owner of the key has served the request.
  case served(by: NodeID)
  /// The key's owner sent a degraded response, which lacks upstream data or a durable log record.
  case degraded(by: NodeID)
  /// The request was not sent, because the key's owner is considered dead or there is no route to it.
  case unreachable
  /// The request timed out.
  case timedOut
  /// The key's owner rejected the request because it is overloaded.
  case overloaded
  /// A call to an upstream node, the name service or the owner's disk timed out.
  case dependencyFailed

  public var kind: OutcomeKind {
    switch self {
    case .served, .degraded: .ok
    case .unreachable, .overloaded, .dependencyFailed: .fail
    case .timedOut: .info
    }
  }

  public var results: [(name: StaticText, value: Value)] {
    switch self {
    case .served(let owner): [("by", .text(owner.name))]
    case .degraded(let owner): [("by", .text(owner.name)), ("degraded", .truth(true))]
    case .unreachable: [("error", .text("unreachable"))]
    case .timedOut: [("error", .text("timeout"))]
    case .overloaded: [("error", .text("overloaded"))]
    case .dependencyFailed: [("error", .text("dependency failed"))]
    }
  }

  public func fold(into digest: inout Digest) {
    switch self {
    case .served(let owner): digest.fold(0, UInt64(owner.rawValue))
    case .unreachable: digest.fold(1)
    case .timedOut: digest.fold(2)
    case .overloaded: digest.fold(3)
    case .dependencyFailed: digest.fold(4)
    case .degraded(let owner): digest.fold(5, UInt64(owner.rawValue))
    }
  }
}

/// A workload of requests for random keys.
public struct MeshSource: RequestSource {
  public typealias Request = MeshOperation
  public typealias Response = MeshOutcome

  public static let defaultKeys = KeyDistribution.uniform(count: 65_536)

  /// The distribution of the CPU time per request, or nil if requests take no CPU time.
  let work: Distribution?
  private let keys: KeyDistribution
  private let weights: [UInt64]

  public init(work: Distribution? = nil, keys: KeyDistribution = defaultKeys) {
    self.work = work
    self.keys = keys
    weights = keys.cumulativeWeights
  }

  public func request(number: UInt64, choices: Choices) -> MeshOperation {
    MeshOperation(
      key: UInt64(keys.choose(.meshKey, Entities(number), choices, weights: weights)),
      // Chosen when the request is made, and not by the server, so that the workload is the same however the mesh is
      // partitioned.
      work: work.map { choices.choose(.meshWork, Entities(number), 0, from: $0) } ?? .zero)
  }
}

extension Purpose {
  static let meshKey = Purpose(73, "mesh-key")
  static let meshWork = Purpose(77, "mesh-work")
  static let meshProbe = Purpose(74, "mesh-probe")
  static let meshExploration = Purpose(78, "mesh-exploration")
  static let meshPhase = Purpose(75, "mesh-phase")
  static let meshRetry = Purpose(79, "mesh-retry")
  static let meshTraffic = Purpose(84, "mesh-traffic")
}
