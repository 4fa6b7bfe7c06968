import FaultlineEngine
import FaultlineOutcomes
import FaultlinePrimitives
import Foundation

/// The contents of `ledger.json`, which records the occurrences and effects of each fault. Times are in nanoseconds
/// of virtual time. Effects that did not occur are omitted.
package struct Ledger: Codable {
  fileprivate struct Fault: Codable {
    struct Occurrence: Codable {
      let from_ns: Int64
      /// The time at which the fault ended, in nanoseconds. If the fault was still active at the end of the run,
      /// the value is `.some(nil)`, which is encoded as JSON null.
      let until_ns: Int64??
      let branch: Int
      /// A description of the fault action, or nil if none was recorded.
      let what: String?
      let hosts: [String]
      /// A description of where and why the fault action failed, or nil if it did not fail.
      let failure: String?
    }

    let id: UInt32
    let name: String
    let kind: String
    let bit: Bool?
    let without_target: UInt64
    let effects: ByName<MarkCount>
    let occurrences: [Occurrence]
  }

  private let faults: [Fault]

  /// Builds the ledger of a run.
  ///
  /// - Parameters:
  ///   - hosts: the host names, indexed by host number.
  ///   - words: returns the description of an action.
  package init(_ recording: Recording, hosts: [String], words: (FaultAction) -> String) {
    faults = recording.faults.map { fault in
      Fault(
        id: fault.id, name: fault.name, kind: fault.timed ? "timed" : "random", bit: fault.hadEffect,
        without_target: fault.withoutTarget, effects: ByName(fault.counts),
        occurrences: fault.occurrences.map {
          Fault.Occurrence(
            from_ns: $0.from.nanoseconds, until_ns: .some($0.until?.nanoseconds), branch: $0.branch,
            what: $0.action.map(words), hosts: $0.hosts.map { hosts[$0.index] }, failure: $0.failure)
        })
    }
  }

  init(json bytes: [UInt8]) throws(RunRecord.Unreadable) {
    do {
      self = try JSONDecoder().decode(Ledger.self, from: Data(bytes))
    } catch {
      throw RunRecord.Unreadable("the file is damaged or not a ledger; faults are not shown")
    }
  }

  /// The names of all hosts that faults were injected into, including duplicates.
  var hosts: [String] { faults.flatMap(\.occurrences).flatMap(\.hosts) }

  /// The description of each occurrence of each fault, or nil where none was recorded.
  var descriptions: [[String?]] { faults.map { $0.occurrences.map { $0.what == "" ? nil : $0.what } } }

  /// Converts the ledger to fault records. `hosts` lists the host names by index; unknown hosts are ignored.
  func faults(hosts: [String]) -> [FaultRecord] {
    let numbers = Dictionary(hosts.enumerated().map { ($1, NodeID(UInt32($0))) }) { first, _ in first }
    return faults.map { fault in
      var record = FaultRecord(id: fault.id, name: fault.name, timed: fault.kind == "timed", effects: fault.effects)
      record.withoutTarget = fault.without_target
      record.occurrences = fault.occurrences.map { occurrence in
        FaultRecord.Occurrence(
          from: Instant(nanoseconds: RunRecord.moment(occurrence.from_ns)),
          until: (occurrence.until_ns ?? nil).map { Instant(nanoseconds: RunRecord.moment($0)) },
          hosts: occurrence.hosts.compactMap { numbers[$0] }, branch: occurrence.branch)
      }
      return record
    }
  }
}
