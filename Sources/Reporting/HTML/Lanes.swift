import FaultlineEngine
import FaultlineText

/// The timeline lane of each process, as a list of segments. Shared by the static, interactive and text renderings.
struct Lanes {
  /// A labeled time interval in a process's timeline lane.
  struct Segment {
    /// The start time, in nanoseconds of virtual time.
    let from: Int64
    fileprivate(set) var until: Int64
    /// The segment's CSS classes, such as `leader term-3`.
    let kind: String
    /// The label at the start of the segment.
    fileprivate let first: String
    fileprivate var last: String

    var label: String { first == last ? first : "from \(first) to \(last)" }
  }

  /// The segments of one process's lane, ordered by time.
  struct Lane {
    /// The segments that show the process's status (such as down or paused) and role (such as leader).
    fileprivate(set) var role: [Segment] = []
    /// The intervals in which the process's clock is off by at least a millisecond.
    fileprivate(set) var clock: [Segment] = []
    /// The intervals in which the process's disk has unsynced writes.
    fileprivate(set) var disk: [Segment] = []
    /// The output of a real process. Lines that are close in time share a segment.
    fileprivate(set) var output: [Segment] = []
  }

  /// The lanes, indexed by process. If the run has no event trace, they contain only membership and output.
  let all: [Lane]
  /// The indices of the processes whose lanes are drawn. Clients that stay up for the whole run are omitted.
  let rows: [Int]
  let incidents: IncidentRows

  init(_ record: RunRecord) {
    var all = record.processes.map { _ in Lane() }
    let end = record.trace?.end.nanoseconds ?? record.summary.virtualNS
    let initial = LaneState(isMesh: record.isMesh, values: record.trace == nil ? ["condition": "up"] : [:])
    var states = all.map { _ in initial }
    for (process, at, name, value) in Self.changes(record) {
      switch name {
      case "clock":
        let kind = value.contains(EventTrace.behind) ? "clock behind" : "clock"
        all[process].clock.change(to: value.isEmpty ? nil : (kind, value), at: at, until: end, merges: true)
      case "disk": all[process].disk.change(to: value.isEmpty ? nil : ("disk", ""), at: at, until: end)
      default:
        states[process].values[name] = value.isEmpty ? nil : value
        if name == "condition", value != "down" { states[process].values["started"] = "yes" }
        all[process].role.change(to: states[process].appearance, at: at, until: end)
      }
    }
    let spacing = max(1, record.summary.virtualNS / 2_000)
    for (_, lines) in record.output.lines.grouped(by: { [Int64($0.process), $0.at.nanoseconds / spacing] }) {
      let at = lines[0].at.nanoseconds
      let highlighted = lines.filter(\.isHighlighted)
      let shown = (highlighted.isEmpty ? lines : highlighted).prefix(4).map { String($0.text.prefix(200)) }
      let label =
        shown.joined(separator: "\n") + (lines.count > shown.count ? "\nand \(lines.count - shown.count) more" : "")
      all[lines[0].process].output.append(
        Segment(
          from: at, until: at + 1, kind: highlighted.isEmpty ? "output" : "output highlighted", first: label,
          last: label))
    }
    self.all = all
    incidents = IncidentRows(record.summary)
    let nodes = record.trace?.nodes ?? all.count
    rows = all.indices.filter { $0 < nodes || all[$0].role.contains { $0.kind != "up" } }
  }

  /// Returns the changes from the event trace and from the history of the consensus group, ordered by time.
  private static func changes(_ record: RunRecord) -> [LaneState.Change] {
    let names = LaneState.tracedNames.union(["clock", "disk"])
    let traced = record.trace.map { Array($0.changes(of: names)) } ?? []
    guard let group = record.summary.group else { return traced }
    let nodes = record.processes.prefix(record.trace?.nodes ?? .max)
    return (group.laneChanges(of: Array(nodes)) + traced).sorted { $0.at < $1.at }
  }
}

extension RunRecord {
  var isMesh: Bool { trace?.names.contains("adverts") == true }
}

extension [Lanes.Segment] {
  /// Records a state change at time `now` by starting a new segment. An unchanged state extends the last segment.
  ///
  /// - Parameters:
  ///   - new: the CSS classes and label of the new state, or nil to leave the lane empty from `now` on.
  ///   - merges: whether to extend a segment when only its label changes.
  fileprivate mutating func change(
    to new: (kind: String, label: String)?, at now: Int64, until end: Int64, merges: Bool = false
  ) {
    if let last, last.until == end {
      // Of several changes at one moment, only the last one counts.
      if last.from == now { removeLast() } else { self[count - 1].until = now }
    }
    guard let new else { return }
    if let last, last.until == now, last.kind == new.kind, merges || last.last == new.label {
      self[count - 1].until = end
      self[count - 1].last = new.label
    } else {
      append(Lanes.Segment(from: now, until: end, kind: new.kind, first: new.label, last: new.label))
    }
  }
}
