import FaultlineCRDT
import FaultlineControlLoop
import FaultlineHealing
import FaultlinePrimitives
import FaultlineRaft

/// What a server has measured about itself.
package struct MemberReport: WireValue, Hashable {
  /// The sensors that a server reports, in wire order.
  static let metrics: [Metric] = [
    .roundTrip, .unreachablePeers, .syncTime, .dataLoss, .foreignCPU, .identityAge, .revoked, .callers,
    .callerRoundTrip, .callerLatency, .failingCallers,
  ]

  var incarnation: UInt32 = 0
  /// Increases with each report, which shows other members that the server is alive.
  var sequence: UInt32 = 0
  /// The values of `metrics`, in millionths of their units.
  private var values = SIMD16<UInt32>.zero

  subscript(metric: Metric) -> Double {
    get { Double(values[Self.metrics.firstIndex(of: metric)!]) / 1e6 }
    set { values[Self.metrics.firstIndex(of: metric)!] = UInt32(clamping: metric.sample(newValue)) }
  }

  package var wireSize: Int { 8 + 4 * Self.metrics.count }

  package func encode(into writer: inout WireWriter) {
    writer.write(incarnation)
    writer.write(sequence)
    for index in Self.metrics.indices { writer.write(values[index]) }
  }

  package static func decode(from reader: inout WireReader) throws(WireError) -> MemberReport {
    var report = MemberReport()
    report.incarnation = try reader.word32()
    report.sequence = try reader.word32()
    for index in metrics.indices { report.values[index] = try reader.word32() }
    return report
  }

  package func fold(into digest: inout Digest) {
    let mixed = Self.metrics.indices.reduce(UInt64(0)) { ($0 ^ UInt64(values[$1])) &* MixingConstant.a }
    digest.fold(UInt64(incarnation) << 32 | UInt64(sequence), mixed)
  }
}

/// The latest report of each server by node ID, replicated as a CRDT.
package typealias Observations = LWWMap<UInt64, MemberReport>

/// A message between the control loops of a self-healing cluster, or between a loop and a client.
public struct HealingMessage: Sendable {
  package enum Content: Sendable {
    /// Measures the round-trip time and spreads observations.
    case probe(sentAt: Instant, Observations)
    /// A spare responds with its own report. Members spread theirs in probes.
    case probeReply(sentAt: Instant, Observations)
    case experience(DeltaSync<SharedExperience>.Parcel)
    case experienceMerged(number: UInt64, of: UInt32, in: UInt32)
    /// The sender is about to exit, because its disk has rejected a write.
    case writeFailed
    /// The order for `Raft.readmit`.
    case readmit(term: Term, incarnation: UInt64)
    /// The receiver must ask its identity agent for a new certificate.
    case renewIdentity
    /// The receiver responds with a `probeReply`.
    case clientReport(sentAt: Instant, ClientReport)
    case listVoters
    /// The voters at the sender's commit index. Sent to clients, and to a server that has missed its own removal.
    case voters([NodeID], commit: LogIndex)
  }

  private enum Tag: UInt8 {
    case probe, probeReply, experienceState, experienceDelta, experienceMerged, writeFailed, readmit, listVoters,
      voters, renewIdentity, clientReport
  }

  /// The longest time that is decoded, in nanoseconds. Sums of such times do not overflow.
  private static let maxTime: UInt64 = 1 << 60

  package let content: Content

  package init(_ content: Content) { self.content = content }

  private var tag: Tag {
    switch content {
    case .probe: .probe
    case .probeReply: .probeReply
    case .experience(let parcel): parcel.receiver == nil ? .experienceState : .experienceDelta
    case .experienceMerged: .experienceMerged
    case .writeFailed: .writeFailed
    case .readmit: .readmit
    case .renewIdentity: .renewIdentity
    case .clientReport: .clientReport
    case .listVoters: .listVoters
    case .voters: .voters
    }
  }

  var summary: String {
    switch content {
    case .probe: "probe"
    case .probeReply: "probe reply"
    case .experience(let parcel): "experience up to delta \(parcel.number)"
    case .experienceMerged(let number, _, _): "merged up to delta \(number)"
    case .writeFailed: "write failed"
    case .readmit(let term, _): "readmitted in term \(term)"
    case .renewIdentity: "renew identity"
    case .clientReport(_, let report): report.isFailing ? "client report: failing" : "client report"
    case .listVoters: "list voters"
    case .voters(let voters, _): "voters " + voters.map(\.name).joined(separator: ", ")
    }
  }

  var wireSize: Int {
    switch content {
    case .probe(_, let observations), .probeReply(_, let observations): 1 + 8 + observations.wireSize
    case .experience(let parcel): 1 + parcel.wireSize
    case .experienceMerged, .readmit: 1 + 16
    case .writeFailed, .listVoters, .renewIdentity: 1
    case .clientReport(_, let report): 1 + 4 * 8 + 13 + 8 * report.failures.entries.count
    case .voters(let voters, _): 1 + 12 + 4 * voters.count
    }
  }

  func encode(into writer: inout WireWriter) {
    writer.write(tag.rawValue)
    switch content {
    case .probe(let sentAt, let observations), .probeReply(let sentAt, let observations):
      writer.write(UInt64(bitPattern: sentAt.nanoseconds))
      observations.encode(into: &writer)
    case .experience(let parcel): parcel.encode(into: &writer)
    case .experienceMerged(let number, let theirs, let ours):
      writer.write(number)
      writer.write(theirs)
      writer.write(ours)
    case .readmit(let term, let incarnation):
      writer.write(term)
      writer.write(incarnation)
    case .clientReport(let sentAt, let report):
      writer.write(UInt64(bitPattern: sentAt.nanoseconds))
      report.failures.encode(into: &writer)
      for time in [report.latency, report.outage, report.roundTrip] { writer.write(UInt64(bitPattern: time.count)) }
    case .writeFailed, .listVoters, .renewIdentity: break
    case .voters(let voters, let commit):
      writer.write(UInt32(voters.count))
      for voter in voters { writer.write(voter.rawValue) }
      writer.write(commit)
    }
  }

  init(from reader: inout WireReader) throws(WireError) {
    let tag: Tag = try reader.value(expected: "a kind of healing message")
    switch tag {
    case .probe, .probeReply:
      let sentAt = Instant(nanoseconds: Int64(bitPattern: try reader.word64()))
      let observations = try Observations.decode(from: &reader)
      content = tag == .probe ? .probe(sentAt: sentAt, observations) : .probeReply(sentAt: sentAt, observations)
    case .experienceState, .experienceDelta:
      content = .experience(try .decode(isFullState: tag == .experienceState, from: &reader))
    case .experienceMerged:
      content = .experienceMerged(number: try reader.word64(), of: try reader.word32(), in: try reader.word32())
    case .writeFailed: content = .writeFailed
    case .readmit: content = .readmit(term: try reader.word64(), incarnation: try reader.word64())
    case .renewIdentity: content = .renewIdentity
    case .clientReport:
      func time() throws(WireError) -> Nanoseconds { Nanoseconds(Int64(min(try reader.word64(), Self.maxTime))) }
      let sentAt = Instant(nanoseconds: Int64(bitPattern: try reader.word64()))
      let failures = try FailureReport(from: &reader)
      let report = try ClientReport(failures: failures, latency: time(), outage: time(), roundTrip: time())
      content = .clientReport(sentAt: sentAt, report)
    case .listVoters: content = .listVoters
    case .voters:
      var voters: [NodeID] = []
      for _ in 0..<(try reader.word32()) { voters.append(NodeID(try reader.word32())) }
      content = .voters(voters, commit: try reader.word64())
    }
  }

  func fold(into digest: inout Digest) {
    switch content {
    // These are frequent, so they are not encoded first.
    case .probe(let sentAt, let observations), .probeReply(let sentAt, let observations):
      digest.fold(UInt64(tag.rawValue), UInt64(bitPattern: sentAt.nanoseconds))
      observations.fold(into: &digest)
    default:
      var writer = WireWriter(capacity: wireSize)
      encode(into: &writer)
      digest.fold(bytes: writer.bytes)
    }
  }
}
