import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineWorld
import Foundation

/// The content of `ledger.json`: what each fault did. Times are nanoseconds of virtual time. Effects that did not occur
/// are left out.
package struct Ledger: Codable {
  fileprivate struct Fault: Codable {
    struct Occurrence: Codable {
      let from_ns: Int64
      /// If the run ended before the fault did, the inner value is nil, which is written as null.
      let until_ns: Int64??
      let branch: Int
      /// The action in words; nil if it was not recorded.
      let what: String?
      let hosts: [String]
      /// Where and why an action has failed.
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

  /// - Parameters:
  ///   - hosts: the names of the hosts by number.
  ///   - words: describes an action in words.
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
      throw RunRecord.Unreadable("the file is damaged, or no ledger; no fault is shown")
    }
  }

  /// The names of all hosts that faults were injected into, with repeats.
  var hosts: [String] { faults.flatMap(\.occurrences).flatMap(\.hosts) }

  /// What each occurrence of each fault did, in words; nil if the file does not say.
  var words: [[String?]] { faults.map { $0.occurrences.map { $0.what == "" ? nil : $0.what } } }

  /// - Parameter hosts: the names of the hosts by number. Hosts that are not among them are ignored.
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
