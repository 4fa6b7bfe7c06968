import FaultlineConfiguration
import FaultlinePrimitives
import Foundation

/// The layout of the file in which a live run stores its `ProcessTimeline`. A change needs a new version of
/// `RunFormat`.
struct TimelineFile: Codable {
  private enum Kind: String, Codable { case killed, stopped, continued }

  private struct Change: Codable {
    let kind: Kind
    let process: Int
    let at: Int64
  }

  static let name: String = "processes.json"

  private let origin: Int64
  private let changes: [Change]

  static func encode(_ timeline: ProcessTimeline) throws -> [UInt8] {
    let changes: [Change] = timeline.changes.map { change in
      let kind: Kind =
        switch change.kind {
        case .killed: .killed
        case .stopped: .stopped
        case .continued: .continued
        }
      return Change(kind: kind, process: change.process, at: change.at)
    }
    return Array(try JSONEncoder().encode(Self(origin: timeline.origin, changes: changes)))
  }

  static func decode(_ bytes: [UInt8], at path: String) throws -> ProcessTimeline {
    guard let file = try? JSONDecoder().decode(Self.self, from: Data(bytes)), file.origin >= 0 else {
      throw ScenarioError(at: FileLocation(file: path), "the file is corrupt; expected the timeline of a live run")
    }
    var timeline: ProcessTimeline = ProcessTimeline(origin: Instant(nanoseconds: file.origin))
    timeline.changes = file.changes.map { change in
      let kind: ProcessTimeline.Change.Kind =
        switch change.kind {
        case .killed: .killed
        case .stopped: .stopped
        case .continued: .continued
        }
      return ProcessTimeline.Change(kind: kind, process: change.process, at: change.at)
    }
    return timeline
  }
}
