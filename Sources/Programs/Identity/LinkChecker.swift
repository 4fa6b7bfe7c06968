import FaultlineIdentity
import FaultlineNode
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineTelemetry

/// Compares the decisions of receivers with the truth, which they do not know.
struct LinkChecker {
  enum Verdict {
    case accepted
    /// Accepted, although the sender is an attacker or its SVID is revoked.
    case exposed
    case refused
    /// Refused, although the sender should have service.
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
  /// When the present series of wrong refusals began, by link.
  private var lockedOutSince: [Int: Instant] = [:]
  /// By sender.
  private var longestLockout: [Nanoseconds]
  /// What the receiver does not know about the SVID that it accepts, by link.
  private var overlooked: [Int: [Exposure]] = [:]
  /// When a message was accepted last in spite of each.
  private var lastAccepted: [Exposure: Instant] = [:]
  /// How often receivers decided to refuse a legitimate sender, by reason.
  private var reasons: [String: Int] = [:]

  init(names: [String], agents: Int) {
    (self.names, longestLockout) = (names, Array(repeating: .zero, count: agents))
  }

  mutating func judge(
    _ contact: Contact, _ shown: Presentation, attackedSince: Instant?, receiver: Agent, link: Int,
    _ truth: IssuanceChecker,
    at now: Instant
  ) -> Verdict {
    let sender = contact.peer
    let revocation = shown.svid.flatMap(truth.revocation)
    let isLegitimate = attackedSince == nil && revocation == nil
    if let refusal = contact.refusal, isLegitimate, !truth.isExcluded(sender.rawValue) {
      reasons["\(refusal.label)", default: 0] += 1
      return .lockedOut
    }
    lockedOutSince[link] = nil
    guard contact.refusal == nil else { return .refused }
    func report(_ invariant: StaticText, _ flaw: String) {
      guard violations.count < Violation.most else { return }
      let detail = "\(names[receiver.id.index]) accepted a message of \(names[sender.index]) \(flaw)"
      violations.append(Violation(invariant: invariant, at: now, process: receiver.id.index, detail: detail))
    }
    if let flaw = flaw(of: shown, contact, truth) {
      report("authenticated-messages", flaw)
    } else if let svid = shown.svid, let flaw = withdrawal(of: svid, contact, receiver, truth) {
      report("withdrawn-trust-ends", flaw)
    }
    overlooked[link] = [revocation?.at, attackedSince].compactMap {
      $0.map { Exposure(host: sender.rawValue, since: $0) }
    }
    return isLegitimate ? .accepted : .exposed
  }

  private func withdrawal(of svid: SymbolicSVID, _ contact: Contact, _ receiver: Agent, _ truth: IssuanceChecker)
    -> String?
  {
    if truth.lacksEntry(svid.subject, before: svid.serial) {
      return "with an SVID that was issued after its entry was deleted"
    }
    return truth.withdrawals.flaw(
      of: svid, contact, sequence: receiver.held.sequence, revokedBy: truth.revocation(of: svid)?.index,
      receiver.deployment.settings.revocation.mode)
  }

  private func flaw(of shown: Presentation, _ contact: Contact, _ truth: IssuanceChecker) -> String? {
    guard let svid = shown.svid, truth.record.issued[svid.serial] == svid else {
      return "without an SVID that the servers issued"
    }
    guard shown.hasKey else { return "without a proof of its key" }
    guard svid.subject == contact.peer.rawValue else { return "with the SVID of \(names[Int(svid.subject)])" }
    let isValid =
      svid.validity.notBefore <= contact.holds.lowerBound && contact.holds.upperBound - 1 <= svid.validity.notAfter
    return isValid ? nil : "for a time in which its SVID is not valid"
  }

  /// Counts a message.
  mutating func count(_ verdict: Verdict, from sender: Int, link: Int, at now: Instant) {
    switch verdict {
    case .accepted: break
    case .exposed:
      exposed += 1
      for exposure in overlooked[link] ?? [] { lastAccepted[exposure] = now }
    case .refused: refused += 1
    case .lockedOut:
      let since = lockedOutSince[link] ?? now
      (lockedOut, lockedOutSince[link]) = (lockedOut + 1, since)
      longestLockout[sender] = max(longestLockout[sender], now - since)
    }
  }

  var remark: String? {
    reasons.max { ($0.value, $0.key) < ($1.value, $1.key) }.map {
      "`identity` wrongly refused \(HumanFormat.count(UInt64(lockedOut), "message")), most often as \($0.key)"
    }
  }

  func figures(_ truth: IssuanceChecker) -> [Figures] {
    let revocations = truth.changes.filter(\.isRevocation).map {
      (Exposure(host: $0.order.host, since: $0.at), $0.at)
    }
    let exposures = lastAccepted.merging(revocations, uniquingKeysWith: max).map { $1 - $0.since }
    return [
      Figures(.messagesRefused, [Double(refused + lockedOut)]), Figures(.wronglyRefused, [Double(lockedOut)]),
      Figures(.wronglyAccepted, [Double(exposed)]), Figures(.lockoutTime, longestLockout.map { Double($0.count) }),
      Figures(.exposureTime, exposures.map { Double($0.count) }),
    ]
  }
}
