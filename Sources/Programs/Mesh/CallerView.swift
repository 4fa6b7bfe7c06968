import FaultlineControlLoop
import FaultlineHealing
import FaultlinePrimitives

/// Finds the key owners that fail their callers although the failure detector does not declare them dead.
///
/// The leader of the coordinator group averages the reports of all callers, so that one caller with a bad link cannot
/// evict an owner.
struct CallerView: Sendable {
  /// The recent failures of one owner.
  private struct Outages: Sendable {
    var count = 0
    /// The start of the current outage; nil between outages.
    var since: Instant?
    var lastFailure: Instant
    /// The number of liveness checks that the owner has answered during the current outage.
    var answeredChecks = 0
    /// The sum of the callers' failure shares, in ppm, smoothed over the cycles of the current outage.
    var severity: UInt64 = 0
  }

  /// The fraction of failed requests from which an owner has an outage, in ppm.
  private static let outageShare: UInt64 = 200_000
  /// Two outages within this time make an owner intermittent.
  private static let outageWindow = Nanoseconds.seconds(60)
  /// One answered check is not enough, because reports still arrive for a cycle after an outage has ended.
  private static let checksForGrayFailure = 2
  /// If more than one in this many owners fail, the cause is probably overload or the network. Only an owner that
  /// fails more than `percentOfMedian` of the typical one is then blamed.
  private static let outlierRatio = 3
  private static let percentOfMedian: UInt64 = 150
  /// An owner is blamed only if it fails nearly as often as the worst one.
  private static let percentOfWorst: UInt64 = 75

  /// The latest report of each caller. Iterated only to add up integers, so the order does not matter.
  private var reports: [NodeID: (report: FailureReport, expiry: Instant)] = [:]
  /// Never iterated without sorting.
  private var outages: [NodeID: Outages] = [:]
  /// When keys or routes last moved. Earlier failures may have been caused by a node that has left service.
  private var movedAt = Instant(nanoseconds: .min)
  /// The owners that the control loop was last told are unresponsive, in ascending order.
  var unresponsive: [NodeID] = []

  var isEmpty: Bool { reports.isEmpty && outages.isEmpty && unresponsive.isEmpty }

  var hasOutage: Bool { outages.values.contains { $0.since != nil } }

  /// The owners that have an outage, in ascending order.
  var failing: [NodeID] { outages.filter { $0.value.since != nil }.keys.sorted() }

  mutating func record(_ report: FailureReport, from caller: NodeID, at now: Instant) {
    guard now - report.period >= movedAt else { return }
    // A caller sends nothing after a cycle without failures. The margin covers the delay of its next report.
    reports[caller] = (report, now + report.period + report.period / 4)
  }

  /// Discards the evidence of current outages, except of those for which an owner has just left service.
  mutating func recordMove(at now: Instant, isOwner: (NodeID) -> Bool) {
    movedAt = now
    reports = [:]
    for owner in failing where isOwner(owner) {
      outages[owner]?.since = nil
      outages[owner]?.count -= 1
    }
  }

  mutating func recordAnsweredCheck(by owner: NodeID) { outages[owner]?.answeredChecks += 1 }

  /// Starts and ends outages according to the current reports.
  ///
  /// - Parameter callers: the number of nodes that send requests.
  mutating func update(at now: Instant, callers: Int, isOwner: (NodeID) -> Bool) {
    reports = reports.filter { $0.value.expiry > now }
    var totals: [NodeID: UInt64] = [:]
    let limit = Self.outageShare * UInt64(callers)
    for entry in reports.values.flatMap(\.report.entries) {
      // The estimates are noisy, so one caller could otherwise reach the limit alone.
      totals[entry.owner, default: 0] += min(UInt64(entry.share), limit / 2)
    }
    let failing = totals.filter { owner, total in
      total >= limit && isOwner(owner) && reports[owner]?.report.isOverloaded != true
    }.keys

    for owner in outages.keys.sorted() where !failing.contains(owner) { outages[owner]?.since = nil }
    outages = outages.filter { now - $0.value.lastFailure < Self.outageWindow }
    for owner in failing.sorted() {
      var record = outages[owner] ?? Outages(lastFailure: now)
      if record.since == nil { record = Outages(count: record.count + 1, since: now, lastFailure: now) }
      record.lastFailure = now
      let total = totals[owner, default: 0]
      record.severity = record.severity == 0 ? total : (record.severity + total) / 2
      outages[owner] = record
    }
  }

  /// Returns the owners with a gray, intermittent or lasting failure, in ascending order. A first outage without
  /// answered checks is left to the failure detector for `detectionTime`.
  func unresponsiveOwners(among owners: Int, at now: Instant, detectionTime: Nanoseconds) -> [NodeID] {
    let failing = failing
    let severities = failing.compactMap { outages[$0]?.severity }.sorted()
    guard let worst = severities.last else { return [] }
    let isWidespread = failing.count * Self.outlierRatio > max(owners, Self.outlierRatio)
    // An owner that loses responses also loses those that it forwards, so that other owners fail to a lesser degree.
    let nearWorst = worst * Self.percentOfWorst / 100
    let aboveMedian = severities[severities.count / 2] * Self.percentOfMedian / 100
    let least = isWidespread ? max(nearWorst, aboveMedian) : nearWorst
    return failing.filter { owner in
      guard let record = outages[owner], let since = record.since, record.severity >= least else { return false }
      return record.answeredChecks >= Self.checksForGrayFailure || record.count > 1 || now - since >= detectionTime
    }
  }
}
