/// A transaction isolation guarantee. Names follow Elle (jepsen-io/elle, `consistency_model.clj`), and
/// docs/how-to/histories.md defines them.
@usableFromInline package struct IsolationModel: Hashable, Sendable {
  package enum Level: String, Sendable, CaseIterable {
    case readUncommitted = "read-uncommitted"
    case readCommitted = "read-committed"
    case cursorStability = "cursor-stability"
    case monotonicAtomicView = "monotonic-atomic-view"
    case readAtomic = "read-atomic"
    case causal
    case consistentView = "consistent-view"
    case repeatableRead = "repeatable-read"
    case snapshotIsolation = "snapshot-isolation"
    case serializable

    private var weaker: [Level] {
      switch self {
      case .readUncommitted: []
      case .readCommitted: [.readUncommitted]
      case .cursorStability, .monotonicAtomicView: [.readCommitted]
      case .readAtomic: [.monotonicAtomicView]
      case .causal: [.readAtomic]
      case .consistentView: [.cursorStability, .monotonicAtomicView]
      case .repeatableRead: [.consistentView]
      case .snapshotIsolation: [.consistentView, .causal]
      case .serializable: [.repeatableRead, .snapshotIsolation]
      }
    }

    package func includes(_ other: Level) -> Bool { self == other || weaker.contains { $0.includes(other) } }
  }

  /// An ordering of transactions beyond their data dependencies, such as process order or real-time order. An
  /// isolation model may enforce such an order, and an anomaly may depend on one.
  @usableFromInline package enum Order: UInt8, Sendable, CaseIterable, Comparable {
    case none, process, realtime

    @inlinable package static func < (left: Order, right: Order) -> Bool { left.rawValue < right.rawValue }
  }

  package let level: Level
  package let order: Order

  package init(_ level: Level, _ order: Order) {
    self.level = level
    self.order = order
  }

  /// All models, ordered so that weaker models precede stronger ones.
  package static let all: [IsolationModel] = {
    let strong: [Level] = [.readUncommitted, .readCommitted, .snapshotIsolation, .serializable]
    let sessions = Level.allCases.filter((strong + [.monotonicAtomicView, .readAtomic, .causal]).contains)
    return Level.allCases.filter { $0 != .causal }.map { Self($0, .none) } + sessions.map { Self($0, .process) }
      + strong.map { Self($0, .realtime) }
  }()

  package static let strictSerializable = IsolationModel(.serializable, .realtime)

  /// Looks up a model by name, accepting underscores in place of hyphens.
  package init?(named name: String) {
    let name = String(name.map { $0 == "_" ? "-" : $0 })
    guard
      let model = Self.all.first(where: {
        $0.name == name || $0 == .strictSerializable && name == "strong-serializable"
      })
    else { return nil }
    self = model
  }

  package var name: String {
    if order == .none || level == .causal { return level.rawValue }
    return (self == .strictSerializable ? "strict-" : order == .process ? "strong-session-" : "strong-")
      + level.rawValue
  }

  package func includes(_ other: IsolationModel) -> Bool { level.includes(other.level) && order >= other.order }

  package func forbids(_ anomaly: IsolationAnomaly) -> Bool {
    order >= anomaly.order && anomaly.kind.levels.contains(where: level.includes)
  }
}

/// A pattern in a transaction history that some isolation models forbid (Adya, "Weak Consistency", 1999; Kingsbury
/// and Alvaro, "Elle", 2020).
@usableFromInline package struct IsolationAnomaly: Hashable, Sendable, Comparable {
  /// The type of an anomaly. Basic anomalies are listed first, because they can cause the anomalies listed after
  /// them.
  @usableFromInline package enum Kind: Int, Sendable, CaseIterable {
    case duplicateElements, garbageRead, g1a, g1b, dirtyUpdate, incompatibleOrder, futureRead
    case g0, g1c, lostUpdate, `internal`, gSingle, gNonadjacent, g2
    case nonMonotonicRead, fracturedRead, causalityViolation

    /// The weakest isolation levels that forbid the anomaly.
    fileprivate var levels: [IsolationModel.Level] {
      switch self {
      case .duplicateElements, .garbageRead, .g0: [.readUncommitted]
      case .g1a, .g1b, .dirtyUpdate, .incompatibleOrder, .futureRead, .g1c: [.readCommitted]
      case .lostUpdate: [.cursorStability]
      case .internal: [.readAtomic]
      case .gSingle: [.consistentView]
      case .gNonadjacent: [.snapshotIsolation, .repeatableRead]
      case .g2: [.repeatableRead]
      case .nonMonotonicRead: [.monotonicAtomicView]
      case .fracturedRead: [.readAtomic, .consistentView]
      case .causalityViolation: [.causal]
      }
    }

    fileprivate var name: String {
      switch self {
      case .duplicateElements: "duplicate-elements"
      case .garbageRead: "garbage-read"
      case .g1a: "G1a"
      case .g1b: "G1b"
      case .dirtyUpdate: "dirty-update"
      case .incompatibleOrder: "incompatible-order"
      case .futureRead: "future-read"
      case .g0: "G0"
      case .g1c: "G1c"
      case .lostUpdate: "lost-update"
      case .internal: "internal"
      case .gSingle: "G-single-item"
      case .gNonadjacent: "G-nonadjacent-item"
      case .g2: "G2-item"
      case .nonMonotonicRead: "non-monotonic-read"
      case .fracturedRead: "fractured-read"
      case .causalityViolation: "causality-violation"
      }
    }
  }

  package let kind: Kind
  package let order: IsolationModel.Order

  package init(_ kind: Kind, _ order: IsolationModel.Order = .none) {
    self.kind = kind
    self.order = order
  }

  /// The anomalies that are checked in every history. The remaining anomalies are checked only if they would rule
  /// out additional isolation models.
  package static let basic = Kind.allCases.filter { $0.rawValue <= Kind.g2.rawValue }.map { Self($0) }

  package var name: String { order == .none || kind == .causalityViolation ? kind.name : "\(kind.name)-\(order)" }

  @usableFromInline package static func < (left: Self, right: Self) -> Bool {
    (left.order, left.kind.rawValue) < (right.order, right.kind.rawValue)
  }
}

/// The property that a history is checked against.
package enum IsolationCriterion: Hashable, Sendable {
  case model(IsolationModel)
  /// The history must not contain this anomaly. Other anomalies are allowed.
  case without(IsolationAnomaly)

  /// The name used in scenarios, such as `snapshot_isolation` or `without G2-item`.
  package var name: String {
    switch self {
    case .model(let model): String(model.name.map { $0 == "-" ? "_" : $0 })
    case .without(let anomaly): "without \(anomaly.name)"
    }
  }
}
