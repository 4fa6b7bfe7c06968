import FaultlinePrimitives

/// When an SVID is renewed.
package struct RenewalPolicy: Hashable, Sendable {
  /// The share of the lifetime after which an SVID is renewed at the latest.
  package var fraction = Ratio(1, 2)
  /// The share of the lifetime by which a renewal may be earlier, so that SVIDs of the same age are not renewed at once.
  package var jitter = Ratio(1, 10)

  package init() {}

  /// The times among which the holder chooses that of the renewal. They follow from the certificate, whose lifetime may be
  /// shorter than what was asked for.
  ///
  /// - Parameter now: the time at which the holder received the SVID. If its clock is far ahead, a new SVID seems due at once,
  ///   so the holder keeps it for at least a twentieth of its lifetime.
  package func window(for validity: Validity, receivedAt now: UnixTime) -> ClosedRange<UnixTime> {
    func part(_ ratio: Ratio) -> Int64 { Int64(Double(max(0, validity.lifetime)) * ratio.double) }
    let soonest = now + max(1, validity.lifetime / 20)
    let latest = validity.notBefore + part(fraction)
    return max(soonest, latest - part(jitter))...max(soonest, latest)
  }
}

/// A root of a trust domain. Roots are numbered from 1.
package struct Root: Hashable, Sendable, Codable {
  package var number: UInt32
  package var validity: Validity

  package init(_ number: UInt32, _ validity: Validity) { (self.number, self.validity) = (number, validity) }
}

/// The roots in the bundle of a trust domain, and their rollover.
///
/// As in SPIRE (pkg/server/ca/manager), the next root is published after half of the active root's lifetime, and signs from
/// five sixths on. A root leaves the bundle when it expires.
package struct RootSchedule: Hashable, Sendable, Codable {
  /// Oldest first.
  package private(set) var roots: [Root]
  /// The root that signs.
  package private(set) var active: Root
  /// The sequence number of the bundle.
  package private(set) var sequence: UInt64 = 1
  /// When the newest root begins to sign; nil if it does already.
  private var activation: UnixTime?
  /// When the roots before the active one are removed although they have not expired.
  private var retirement: UnixTime?
  /// In seconds.
  package var lifetime: Int64
  private let backdate: Int64

  /// - Parameter backdate: the seconds by which a certificate is valid before it is issued, for clocks that are behind.
  package init(lifetime: Int64, backdate: Int64, at now: UnixTime) {
    self.lifetime = lifetime
    self.backdate = backdate
    active = Root(1, Validity(from: now - backdate, through: now + lifetime))
    roots = [active]
  }

  /// Makes all changes that are due, and returns whether there were any.
  @discardableResult
  package mutating func advance(to now: UnixTime) -> Bool {
    let before = self
    // After a long outage the next root has expired too, and a third one is needed.
    repeat {
      let end = active.validity.notAfter
      let lifetime = active.validity.lifetime - backdate
      if activation == nil, now >= end - lifetime / 2 {
        prepare(at: now, activation: end - lifetime / 6, retirement: retirement)
      }
      if let due = activation, now >= min(due, end) { (active, activation) = (roots[roots.count - 1], nil) }
    } while active.validity.notAfter < now
    let retires = retirement.map { now >= $0 } ?? false
    let kept = roots.filter { $0.number >= active.number || !retires && now <= $0.validity.notAfter }
    if kept != roots { (roots, sequence) = (kept, sequence + 1) }
    if retires { retirement = nil }
    return self != before
  }

  /// Publishes a new root.
  package mutating func prepare(at now: UnixTime, activation: UnixTime, retirement: UnixTime?) {
    roots.append(Root(roots[roots.count - 1].number + 1, Validity(from: now - backdate, through: now + lifetime)))
    (self.activation, self.retirement, sequence) = (activation, retirement, sequence + 1)
  }

  /// The validity of an SVID that is issued now. It does not outlast its root.
  package func validity(lasting seconds: Int64, at now: UnixTime) -> Validity {
    Validity(from: now - backdate, through: min(now + seconds, active.validity.notAfter))
  }
}
