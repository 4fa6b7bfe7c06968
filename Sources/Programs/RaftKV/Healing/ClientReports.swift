import FaultlineControlLoop
import FaultlineHealing
import FaultlineNode
import FaultlinePrimitives

/// What a client tells a voter about the service in each cycle.
package struct ClientReport: Sendable {
  /// A period of zero announces that the client has nothing more to do.
  let failures: FailureReport
  /// The median time of the requests that were served; zero if none was.
  let latency: Nanoseconds
  /// For how long most requests have failed. A server that keeps restarting cannot tell that by itself.
  var outage = Nanoseconds.zero
  /// The time for a round trip to the receiver; zero if it has not replied lately.
  var roundTrip = Nanoseconds.zero

  var isFailing: Bool { failures.entries.reduce(0) { $0 + $1.fraction } >= 0.5 }
}

/// Sends the reports of a client, for as long as it has requests.
struct ClientReporter: Sendable {
  static let timer = TimerID(1)
  /// A sample of the clients is enough.
  static let maxReporters = 16
  private static let maxIdleTime = Nanoseconds.seconds(5)

  private let interval: Nanoseconds
  private var isRunning = false
  private var counter = CallCounter()
  private var latencies: [Nanoseconds] = []
  /// Stands for the cycles in which no request ends.
  private var report: ClientReport?
  private var activeAt = Instant.zero
  private var failingSince: Instant?
  private var failuresInARow = 0
  /// Never iterated.
  private var replies: [NodeID: (roundTrip: Nanoseconds, at: Instant)] = [:]

  init(interval: Nanoseconds) { self.interval = interval }

  mutating func start(at now: Instant, _ effects: inout Effects<RaftKV>) {
    activeAt = now
    if !exchange(&isRunning, with: true) { effects.append(.setTimer(Self.timer, after: .zero)) }
  }

  /// Counts a request that has ended. `latency` is nil if it has failed.
  mutating func count(requestTo server: NodeID, latency: Nanoseconds?) {
    counter.countRequest()
    failuresInARow = latency == nil ? failuresInARow + 1 : 0
    if let latency { latencies.append(latency) } else { counter.countFailure(of: server) }
  }

  mutating func receivedReply(from voter: NodeID, sentAt: Instant, at now: Instant) {
    if .zero <= sentAt, sentAt <= now { replies[voter] = (max(now - sentAt, Nanoseconds(1)), now) }
  }

  /// - Parameter oldest: the request that has been pending for the longest time.
  mutating func cycle(
    voters: [NodeID], oldest: (server: NodeID, since: Instant)?, at now: Instant, _ effects: inout Effects<RaftKV>
  ) {
    if let oldest {
      activeAt = now
      // A timeout can be much longer than an operator wants to wait.
      if latencies.isEmpty, now - oldest.since > interval { count(requestTo: oldest.server, latency: nil) }
    }
    isRunning = now - activeAt < Self.maxIdleTime
    // One failure before a pause is no outage.
    if failuresInARow == 1 { report = nil }
    if counter.requests > 0 || report == nil || !isRunning {
      let failures = FailureReport(period: isRunning ? interval : .zero, entries: counter.takeFailures(owners: 1))
      report = ClientReport(failures: failures, latency: exchange(&latencies, with: []).median ?? .zero)
    }
    guard var own = report else { preconditionFailure("the first cycle makes a report") }
    failingSince = own.isFailing ? failingSince ?? now : nil
    own.outage = now - (failingSince ?? now)
    for voter in voters {
      own.roundTrip = replies[voter].map { now - $0.at <= interval * 2 ? $0.roundTrip : .zero } ?? .zero
      effects.send(KVMessage(.clientReport(sentAt: now, own)), to: Endpoint(voter))
    }
    if isRunning { effects.append(.setTimer(Self.timer, after: interval)) } else { report = nil }
  }
}

/// The latest reports that a voter has from the clients.
struct ClientReports: Sendable {
  /// The number of cycles without a report after which a client is out of reach, and after which it is forgotten.
  private static let cyclesUntilSilent = 3
  private static let cyclesUntilForgotten = 60

  /// Iterated only for counts and medians, so the order does not matter.
  private var latest: [NodeID: (report: ClientReport, age: Int)] = [:]

  private var heard: [ClientReport] { latest.values.filter { $0.age <= Self.cyclesUntilSilent }.map(\.report) }

  /// For how long most clients say that they have not been served.
  var outage: Nanoseconds { heard.map(\.outage).sorted().dropLast(heard.count / 2).last ?? .zero }

  mutating func record(_ report: ClientReport, from client: NodeID) {
    latest[client] = report.failures.period == .zero ? nil : (report, 0)
  }

  /// Ends a cycle, and adds the clients' view to the voter's own report.
  ///
  /// - Parameter elsewhere: the most clients that another voter reaches.
  mutating func measure(into own: inout MemberReport, elsewhere: Int, isLeader: Bool) {
    latest = latest.compactMapValues { $0.age < Self.cyclesUntilForgotten ? ($0.report, $0.age + 1) : nil }
    let heard = heard
    let roundTrips = heard.map(\.roundTrip).filter { $0 > .zero }
    own[.callers] = Double(roundTrips.count)
    own[.callerRoundTrip] = roundTrips.median?.seconds ?? 0
    own[.callerLatency] = heard.map(\.latency).filter { $0 > .zero }.median?.seconds ?? 0
    // Nobody serves a client that cannot reach the leader, or that has fallen silent everywhere.
    let silent = heard.isEmpty && elsewhere == 0 ? latest.count : isLeader ? max(elsewhere - heard.count, 0) : 0
    own[.failingCallers] = Double(heard.count(where: \.isFailing) + silent) / Double(max(heard.count + silent, 1))
  }
}

extension [Nanoseconds] {
  fileprivate var median: Nanoseconds? { isEmpty ? nil : sorted()[count / 2] }
}
