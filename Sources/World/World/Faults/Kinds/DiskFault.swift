import FaultlineLanguage
import FaultlinePrimitives

/// Disks behave differently.
package struct DiskFault: HostFault {
  package static let key = "disk"
  package static let blank = DiskFault(hosts: .random, change: DiskChange())
  package var hosts: Selector
  package var change: DiskChange

  package static func keys(_ context: FaultContext) -> [Key<DiskFault>] {
    settings("Disks behave differently for a while, as in [`disks`](#disks).") {
      nodes("The hosts whose disks are affected.", context)
      DiskChange.faultKeys.keys.map { $0.within(\.change) }
    } check: { fault, fields throws(ScenarioError) in
      guard fault.change == DiskChange() else { return }
      let expected = alternatives(DiskChange.faultKeys.names)
      throw ScenarioError(at: fields.place, "\(fields.name): nothing is different here; expected \(expected)")
    }
  }

  package func name(_ hosts: Hosts) -> String { "disk of \(hosts.name(self.hosts))" }
  package static var showsSettings: Bool { true }

  package var effects: [FaultRecord.Effect] {
    (change.write != nil || change.sync != nil || change.unsynced != nil ? [.syncsAffected] : [])
      + (change.failure != nil || change.isFull != nil ? [.syncsFailed] : [])
      + (change.lost != nil ? [.syncsLost] : []) + (change.stalls != nil ? [.syncsStalled] : [])
      + (change.misdirected != nil ? [.writesMisdirected] : [])
  }

  package func change(_ host: inout HostState) { host.disk = change.applied(to: host.disk) }
}

/// Durable records are damaged. A process finds the damage when it next starts and reads them.
package struct Damage: HostFault {
  package static let key = "damage"
  package static let blank = Damage(hosts: .random, records: 1)
  package var hosts: Selector
  /// On each host.
  package var records: Int
  /// Of a real program: a pattern for the files that may be damaged, and how. nil stands for any.
  package var path: String?
  package var kind: Kind?

  package enum Kind: String, CaseIterable, Sendable { case flip, zero, truncate, remove }

  package static func keys(_ context: FaultContext) -> [Key<Damage>] {
    let section = Section("The hosts, and the number of records that are damaged on each.", blank) {
      nodes("The hosts whose records are damaged.", context)
      Key("records", \.records, .integer(1...1_000_000), "The number of records that are damaged on each host.")
      Key("path", \.path, .text, "For real programs: a pattern for the paths or names of the files: `*.wal`.")
      Key(
        "how", \.kind, .word,
        "For real programs: `flip` a bit, `zero` a sector, `truncate` the file, or `remove` it."
      ).otherwise("`flip`")
    } check: { _, fields throws(ScenarioError) in
      if let field = fields.optional("path") ?? fields.optional("how") { try context.requireRealPrograms(field) }
    }
    let selector = Format<Selector>.selector(context)
    let format = Format<Damage>(
      read: { field throws(ScenarioError) in
        // A selector can be a map too, such as {zone: east}.
        if section.names.contains(where: { field.inner($0) != nil }) {
          return try section.read(field)
        }
        return Damage(hosts: try selector.read(field), records: 1)
      },
      write: { Spelling.map(section.write($0)) }, schema: ["anyOf": [selector.schema, section.schema]])
    return [
      Key(
        key, \.self, format,
        "Durable records are damaged at once: one on each host, or with `{nodes: n2, records: 20}` several. A process finds the damage when it starts and reads the record. For real programs, each record is a place in a file."
      ).listing(section)
    ]
  }

  package static var showsSettings: Bool { true }
  package var instantName: String? { "damage" }
  package var makesChoices: Bool { true }

  package func begin<P, J>(_ fault: ActiveFault, in simulation: inout Simulation<P, J>) where J.Watched == P {
    for host in fault.hosts {
      let damaged =
        simulation.hasSystem
        ? simulation.damageFiles(of: host.index, self, by: fault)
        : simulation.damage(host.index, count: records, by: fault.index, fault.choiceKey)
      simulation.faults.credit(.recordsDamaged, fault: Int32(fault.index), count: UInt64(damaged))
    }
  }
}

extension FaultAction {
  package static func disk(_ hosts: Selector, _ change: DiskChange) -> FaultAction {
    FaultAction(DiskFault(hosts: hosts, change: change))
  }
  package static func damage(_ hosts: Selector, records: Int) -> FaultAction {
    FaultAction(Damage(hosts: hosts, records: records))
  }
}
