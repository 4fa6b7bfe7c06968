import FaultlineReports
import FaultlineWorld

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

  /// The lanes, indexed by process. If the run has no event trace, they contain only process output.
  let all: [Lane]
  /// The indices of the processes whose lanes are drawn. Clients that stay up for the whole run are omitted.
  let rows: [Int]

  init(_ record: RunRecord) {
    var all = record.processes.map { _ in Lane() }
    if let trace = record.trace {
      let end = trace.end.nanoseconds
      var scenes = all.map { _ in [String: String]() }
      let names: Set = ["condition", "role", "term", "mode", "incidents", "service", "clock", "disk"]
      for (process, at, name, value) in trace.changes(of: names) {
        scenes[process][name] = value.isEmpty ? nil : value
        switch name {
        case "clock":
          let kind = value.contains("behind") ? "clock behind" : "clock"
          all[process].clock.change(to: value.isEmpty ? nil : (kind, value), at: at, until: end, merges: true)
        case "disk": all[process].disk.change(to: value.isEmpty ? nil : ("disk", ""), at: at, until: end)
        default: all[process].role.change(to: Self.role(scenes[process]), at: at, until: end)
        }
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
    let nodes = record.trace?.nodes ?? all.count
    rows = all.indices.filter { $0 < nodes || all[$0].role.contains { $0.kind != "up" } }
  }

  /// Returns the CSS classes and label for a process state, such as `paused · leader · term 5`.
  private static func role(_ scene: [String: String]) -> (kind: String, label: String) {
    let condition = scene["condition"] ?? "down"
    guard condition != "down" else { return ("down", "down") }
    var kinds = condition == "up" ? [] : [condition]
    var labels = kinds
    if let role = scene["role"] ?? scene["mode"] {
      kinds.append(role == "pre-candidate" ? "candidate" : role)
      labels.append(role)
    }
    if scene["role"] != nil, let term = scene["term"].flatMap({ UInt64($0) }) {
      kinds.append("term-\(term % 8)")
      labels.append("term \(term)")
    }
    if let service = scene["service"] {
      kinds.append("idle")
      labels.insert(service, at: 0)
    }
    if let incidents = scene["incidents"] { labels.append(incidents) }
    return (kinds.isEmpty ? "up" : kinds.joined(separator: " "), labels.joined(separator: " · "))
  }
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
