import FaultlineEngine
import FaultlineNode
import FaultlineOutcomes
import FaultlinePrimitives

/// The interval in which a run's failure became inevitable, and the events in that interval.
package struct CriticalInterval: Sendable {
  private static let maxEvents = 60

  package let sentence: String
  /// The interval's events in time order. If there are more than `maxEvents`, faults and highlighted output are
  /// kept first, followed by the most recent other events.
  package private(set) var events: [(at: Instant, host: String, text: String)] = []

  /// Finds the interval in which the failure became inevitable. The interval starts at the last branch point from
  /// which fewer than 90 % of the branches fail. Returns nil if there is no such point.
  ///
  /// - Parameter end: the time at which the run failed.
  package init?(_ points: [BranchPoint], until end: Instant, _ recording: Recording) {
    guard let open = points.lastIndex(where: { $0.share.value < 0.9 }) else { return nil }
    let from = points[open].at
    let until = open + 1 < points.count ? points[open + 1].at : max(end, points[open].at)
    sentence =
      "The failure became inevitable between \(HumanFormat.moment(from.nanoseconds)) and \(HumanFormat.moment(until.nanoseconds))."
    var all: [(at: Instant, host: String, text: String, matters: Bool)] = []
    for fault in recording.faults {
      for occurrence in fault.occurrences {
        let hosts = occurrence.hosts.filter { $0.index < recording.processes.count }.map {
          recording.processes[$0.index]
        }
        all.append((occurrence.from, hosts.joined(separator: ","), "“\(fault.name)” begins", true))
        guard let end = occurrence.until, end > occurrence.from else { continue }
        all.append((end, hosts.joined(separator: ","), "“\(fault.name)” ends", true))
      }
    }
    all += recording.output.lines.map { ($0.at, recording.processes[$0.process], $0.text, $0.isHighlighted) }
    // The output of real clients already lists their operations.
    for event in recording.output.lines.isEmpty ? recording.history : [] where event.kind == .invoke {
      let fields = event.fields.map { "\($0.name) \($0.value)" }.joined(separator: ", ")
      all.append((event.at, recording.processes[event.process], "\(event.name) \(fields)", false))
    }
    let within = all.filter { $0.at > from && $0.at <= until }
    let chosen = (within.filter { !$0.matters }.sorted { $0.at < $1.at } + within.filter(\.matters)).suffix(
      Self.maxEvents)
    events = chosen.sorted { $0.at < $1.at }.map { ($0.at, $0.host, String($0.text.prefix(200))) }
  }
}
