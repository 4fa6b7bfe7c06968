import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// Checks receivers' authentication decisions against the simulator's ground truth.
struct LinkChecker {
  enum Verdict {
    case accepted
    /// The message was accepted, although the sender is an attacker or its SVID is revoked.
    case exposed
    case refused
    /// The message was rejected, although the sender is legitimate.
    case lockedOut
  }

  /// The revocation or the theft of a host's SVID.
  private struct Exposure: Hashable {
    let host: UInt32
    let since: Instant
  }

  private let names: [String]
  private(set) var violations: [Violation] = []
  private var refused = 0, exposed = 0, lockedOut = 0
  /// For each link that currently rejects a legitimate sender, the time at which the rejections began.
  private var lockedOutSince: [Int: Instant] = [:]
  /// For each sender, the longest period during which a receiver wrongly rejected its messages.
  private var longestLockout: [Nanoseconds]
  /// For each link, the revocations and thefts that affect the sender's SVID but that the receiver has not
  /// detected.
  private var undetected: [Int: [Exposure]] = [:]
  /// For each SVID revocation or theft, the last time that a message with the affected SVID was accepted.
  private var lastAccepted: [Exposure: Instant] = [:]
  /// The number of decisions to reject a legitimate sender, by reason.
  private var reasons: [String: Int] = [:]

  init(names: [String], agents: Int) {
    self.names = names
    longestLockout = Array(repeating: .zero, count: agents)
  }

  mutating func evaluate(
    _ decision: PeerDecision, _ presented: Presentation, attackedSince: Instant?, receiver: Agent, link: Int,
    _ issuance: IssuanceChecker,
    at now: Instant
  ) -> Verdict {
    let sender = decision.peer
    let revocation = presented.svid.flatMap(issuance.revocation)
    let isLegitimate = attackedSince == nil && revocation == nil
    if let rejection = decision.rejection, isLegitimate, !issuance.isExcluded(sender.rawValue) {
      reasons["\(rejection.label)", default: 0] += 1
      return .lockedOut
    }
    lockedOutSince[link] = nil
    guard decision.rejection == nil else { return .refused }
    func report(_ invariant: StaticText, _ problem: String) {
      guard violations.count < Violation.maxRecorded else { return }
      let detail = "\(names[receiver.id.index]) accepted a message from \(names[sender.index]) \(problem)"
      violations.append(Violation(invariant: invariant, at: now, process: receiver.id.index, detail: detail))
    }
    if let problem = problem(of: presented, decision, issuance) {
      report("authenticated-messages", problem)
    } else if let svid = presented.svid, let problem = withdrawal(of: svid, decision, receiver, issuance) {
      report("withdrawn-trust-ends", problem)
    }
    undetected[link] = [revocation?.at, attackedSince].compactMap {
      $0.map { Exposure(host: sender.rawValue, since: $0) }
    }
    return isLegitimate ? .accepted : .exposed
  }

  private func withdrawal(
    of svid: SymbolicSVID, _ decision: PeerDecision, _ receiver: Agent, _ issuance: IssuanceChecker
  )
    -> String?
  {
    if issuance.lacksEntry(svid.subject, before: svid.serial) {
      return "with an SVID that was issued after its registration entry was deleted"
    }
    return issuance.withdrawals.problem(
      of: svid, decision, sequence: receiver.persisted.sequence, revokedBy: issuance.revocation(of: svid)?.index,
      receiver.deployment.settings.revocation.mode)
  }

  private func problem(of presented: Presentation, _ decision: PeerDecision, _ issuance: IssuanceChecker) -> String?
  {
    guard let svid = presented.svid, issuance.record.issued[svid.serial] == svid else {
      return "without an SVID that the servers issued"
    }
    guard presented.hasKey else { return "without proof of key possession" }
    guard svid.subject == decision.peer.rawValue else { return "with the SVID of \(names[Int(svid.subject)])" }
    let isValid =
      svid.validity.notBefore <= decision.validDuring.lowerBound
      && decision.validDuring.upperBound - 1 <= svid.validity.notAfter
    return isValid ? nil : "outside its SVID's validity period"
  }

  /// Records the authentication outcome of one message in the acceptance and rejection statistics.
  mutating func count(_ verdict: Verdict, from sender: Int, link: Int, at now: Instant) {
    switch verdict {
    case .accepted: break
    case .exposed:
      exposed += 1
      for exposure in undetected[link] ?? [] { lastAccepted[exposure] = now }
    case .refused: refused += 1
    case .lockedOut:
      let since = lockedOutSince[link] ?? now
      lockedOut += 1
      lockedOutSince[link] = since
      longestLockout[sender] = max(longestLockout[sender], now - since)
    }
  }

  var remark: String? {
    reasons.max { ($0.value, $0.key) < ($1.value, $1.key) }.map {
      "`identity` wrongly rejected \(HumanFormat.count(UInt64(lockedOut), "message")), most often with the reason `\($0.key)`"
    }
  }

  func figures(_ issuance: IssuanceChecker) -> [Figures] {
    let revocations = issuance.changes.filter(\.isRevocation).map {
      (Exposure(host: $0.command.host, since: $0.at), $0.at)
    }
    let exposures = lastAccepted.merging(revocations, uniquingKeysWith: max).map { $1 - $0.since }
    return [
      Figures(.messagesRefused, [Double(refused + lockedOut)]), Figures(.wronglyRefused, [Double(lockedOut)]),
      Figures(.wronglyAccepted, [Double(exposed)]), Figures(.lockoutTime, longestLockout.map { Double($0.count) }),
      Figures(.exposureTime, exposures.map { Double($0.count) }),
    ]
  }
}
