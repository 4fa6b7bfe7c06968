/// Decides which candidate remediations the measurements justify. Only the included policies use this type, because
/// a policy that is being scored must not be handed their answer.
///
/// A symptom alone never justifies a costly remediation: the fault must also affect requests. In addition, a node
/// is taken out of service only if the other nodes have capacity for its keys. Envoy's outlier detection and
/// Kubernetes disruption budgets apply similar limits.
struct Justification {
  /// The fraction of the timeout above which a response is slow.
  private static let slowShare = 0.5
  /// The fraction of the timeout from which a growing queue is cut short, before its responses become slow.
  private static let throttleShare = 0.25
  /// Loads that a node which is merely busy sees in few cycles, and in very few.
  private static let likelyOverload = 1.1
  private static let clearOverload = 1.2
  private static let maxUnserved = 0.05
  /// A transfer for the clients' sake must promise them more than the first factor, and any other more than the second.
  private static let clearSpeedup = 1.5
  private static let tolerableSpeedup = 0.5

  private let question: Question
  private let settings: LoopSettings
  private var situation: Situation { question.situation }

  init(_ question: Question, _ settings: LoopSettings) {
    self.question = question
    self.settings = settings
  }

  /// The candidate remediations, in their original order, without those that could do much more harm than the fault
  /// itself.
  var remediations: [Remediation] {
    if let subject = question.cluster?[question.subject] {
      return question.remediations.filter { question.unsafeRemediations[$0] == nil && helps($0, subject) }
    }
    guard situation.isMeasured else { return question.remediations }
    let cause = question.cause
    return question.remediations.filter { remediation in
      switch remediation {
      case .restart where cause == .nodeDown: true
      // Restarting a cut vertex would partition the mesh. After a failover, the node still forwards packets.
      case .restart where cause == .runaway && situation[.cutVertex] > 0: false
      // A failover helps as much and keeps the clients. The loop asks again if the fault outlasts `restartDelay`.
      case .restart where settings.defersRestart(against: cause):
        isIdle && !question.remediations.contains(.failover)
      case .failover where settings.defersRestart(against: cause) && isIdle: true
      case .restart, .failover, .quarantine: mustLeave && situation.value(.peerLoad) <= maxPeerLoad
      // A shorter queue rejects more requests, which only helps if the present one makes them slow.
      case .throttle: isOverloaded && timeToServe(.admitted) > Self.slowShare
      case .scaleUp: areRequestsAffected
      default: true
      }
    }
  }

  /// Returns whether the service or the redundancy of a cluster is at risk, and the remediation should lower that risk.
  private func helps(_ remediation: Remediation, _ subject: ClusterView.Member) -> Bool {
    guard remediation == .transferLeadership else { return question.cause != .cpuStarved || !subject.isCaughtUp }
    guard subject[.speedup] > 0, question.cause != .harmfulTransfer else { return true }
    let risksOnlyService = [.slowLeader, .cpuStarved, .serviceDown].contains(question.cause)
    return subject[.speedup] > (risksOnlyService ? Self.clearSpeedup : Self.tolerableSpeedup)
  }

  private var isIdle: Bool { situation[.keyShare] == 0 }

  /// The fraction of the CPU that other processes leave to this node.
  private var speed: Double { max(1 - situation.value(.foreignLoad), 0.01) }

  /// Returns the time that the node needs for a number of requests, as a fraction of the timeout.
  private func timeToServe(_ requests: Situation.Quantity) -> Double {
    situation.value(requests) * situation.value(.work) / speed / situation.value(.timeout)
  }

  /// The latency of the last cycle, or the time for the backlog if that is longer, as a fraction of the timeout.
  private var delay: Double { max(situation.value(.latency) / situation.value(.timeout), timeToServe(.backlog)) }

  private var areRequestsAffected: Bool { delay > Self.slowShare || situation.value(.unserved) > Self.maxUnserved }

  /// The CPU time that the arriving requests need, as a multiple of what is available.
  private var load: Double { situation.value(.arrivals) * situation.value(.work) / speed }

  /// Whether the queue is unlikely to drain by itself. The longer it is, the less evidence of excess load is needed.
  private var isOverloaded: Bool {
    if delay > Self.slowShare, situation.value(.unserved) > Self.maxUnserved || load > Self.likelyOverload {
      return true
    }
    return delay > 1 || delay > Self.throttleShare && load > Self.clearOverload
  }

  /// Whether other processes use so much CPU that the node can serve less than half of its requests.
  private var isStarved: Bool { load > 2 }

  private var mustLeave: Bool {
    switch question.cause {
    // High but stable memory usage does not get the process killed.
    case .memoryPressure: situation[.memoryGrowth] > 0
    case .nodeDown, .unresponsive: true
    // If all links in the mesh are degraded, moving the keys does not help.
    case .nodeDegraded: situation.value(.linkExcess) > 0.04
    // A node that can still serve many requests sheds load first. A short stall ends before the node could return
    // to service.
    case .runaway, .cpuSaturation: areRequestsAffected && (isStarved || !question.remediations.contains(.throttle))
    default: areRequestsAffected
    }
  }

  /// The maximum projected CPU utilization at which peers may take over a node's keys. The limit is lower for less
  /// harmful faults and when more nodes are out of service, to leave headroom for additional traffic and faults.
  private var maxPeerLoad: Double {
    switch question.cause {
    case .nodeDown: 0.9
    case .memoryPressure, .nodeDegraded, .unresponsive: 0.6 - situation.value(.absentShare)
    default: 0.8
    }
  }
}
