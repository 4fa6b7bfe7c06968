import FaultlinePrimitives

/// Determines when an SVID is renewed.
package struct RenewalPolicy: Hashable, Sendable {
  /// The maximum fraction of an SVID's lifetime that elapses before renewal.
  package var fraction = Ratio(1, 2)
  /// How early a renewal may happen, as a fraction of the SVID's lifetime. This jitter keeps SVIDs of the same age
  /// from being renewed simultaneously.
  package var jitter = Ratio(1, 10)

  package init() {}

  /// Returns the time range from which an SVID's holder picks its renewal time. The range is based on the
  /// certificate's actual lifetime, which may be shorter than requested.
  ///
  /// - Parameter now: the time the holder received the SVID. The holder keeps an SVID for at least 5% of its
  ///   lifetime. Otherwise, a holder whose clock is far ahead would renew every new SVID immediately.
  package func window(for validity: Validity, receivedAt now: UnixTime) -> ClosedRange<UnixTime> {
    func part(_ ratio: Ratio) -> Int64 { Int64(Double(max(0, validity.lifetime)) * ratio.double) }
    let soonest = now + max(1, validity.lifetime / 20)
    let latest = validity.notBefore + part(fraction)
    return max(soonest, latest - part(jitter))...max(soonest, latest)
  }
}

/// A root CA of a trust domain. Roots are numbered from 1.
package struct Root: Hashable, Sendable {
  package var number: UInt32
  package var validity: Validity

  package init(_ number: UInt32, _ validity: Validity) {
    self.number = number
    self.validity = validity
  }
}

/// The root CAs in a trust domain's bundle and their rotation schedule.
///
/// As in SPIRE (pkg/server/ca/manager), the next root is published at 1/2 of the active root's lifetime and
/// activated at 5/6. A root is removed from the bundle when it expires.
package struct RootSchedule: Hashable, Sendable {
  /// The root CAs in the trust bundle, oldest first.
  package private(set) var roots: [Root]
  /// The root CA that signs new SVIDs.
  package private(set) var active: Root
  /// The trust bundle's sequence number, which increases whenever its root CAs change.
  package private(set) var sequence: UInt64 = 1
  /// The time at which the newest root CA starts signing SVIDs, or nil if it is already active.
  package private(set) var activation: UnixTime?
  /// The time at which roots older than the active one are removed even if they have not expired.
  package private(set) var retirement: UnixTime?
  /// The lifetime of new root certificates, in seconds.
  package var lifetime: Int64
  package let backdate: Int64

  /// Creates a rotation schedule with one active root CA.
  ///
  /// - Parameter backdate: how many seconds before issuance a certificate becomes valid, to tolerate clock skew.
  package init(lifetime: Int64, backdate: Int64, at now: UnixTime) {
    self.lifetime = lifetime
    self.backdate = backdate
    active = Root(1, Validity(from: now - backdate, through: now + lifetime))
    roots = [active]
  }

  /// Restores a stored schedule.
  package init(
    roots: [Root], active: Root, sequence: UInt64, activation: UnixTime?, retirement: UnixTime?, lifetime: Int64,
    backdate: Int64
  ) {
    self.roots = roots
    self.active = active
    self.sequence = sequence
    self.activation = activation
    self.retirement = retirement
    self.lifetime = lifetime
    self.backdate = backdate
  }

  /// Applies all rotation steps that are due, and returns true if anything changed.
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
      if let due = activation, now >= min(due, end) {
        active = roots[roots.count - 1]
        activation = nil
      }
    } while active.validity.notAfter < now
    let retires = retirement.map { now >= $0 } ?? false
    let kept = roots.filter { $0.number >= active.number || !retires && now <= $0.validity.notAfter }
    if kept != roots {
      roots = kept
      sequence += 1
    }
    if retires { retirement = nil }
    return self != before
  }

  /// Adds a new root CA to the trust bundle, and schedules its activation and the removal of older roots.
  package mutating func prepare(at now: UnixTime, activation: UnixTime, retirement: UnixTime?) {
    roots.append(Root(roots[roots.count - 1].number + 1, Validity(from: now - backdate, through: now + lifetime)))
    self.activation = activation
    self.retirement = retirement
    sequence += 1
  }

  /// Returns the validity period for an SVID issued at `now`, capped at the active root's expiry.
  package func validity(lasting seconds: Int64, at now: UnixTime) -> Validity {
    Validity(from: now - backdate, through: min(now + seconds, active.validity.notAfter))
  }
}
