import FaultlineConfiguration
import FaultlinePrimitives

/// A fault that temporarily overrides disk settings.
package struct DiskFault: HostFault {
  package static let key = "disk"
  package static let blank = DiskFault(hosts: .random, change: DiskChange())
  package var hosts: Selector
  package var change: DiskChange

  package static func keys(_ context: FaultContext) -> [Key<DiskFault>] {
    settings("Temporarily overrides the settings in [`disks`](#disks).") {
      nodes("The hosts whose disks are affected.", context)
      DiskChange.faultKeys.keys.map { $0.within(\.change) }
    } check: { fault, fields throws(ScenarioError) in
      guard fault.change == DiskChange() else { return }
      let expected = alternatives(DiskChange.faultKeys.names)
      throw ScenarioError(at: fields.location, "\(fields.name): found no settings to change; expected \(expected)")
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

/// A fault that corrupts durable records. A process detects the corruption when it reads them at its next start.
package struct Damage: HostFault {
  package static let key = "damage"
  package static let blank = Damage(hosts: .random, records: 1)
  package var hosts: Selector
  /// The number of records to corrupt on each host.
  package var records: Int
  /// A glob pattern for the files of a real program that may be corrupted; nil matches any file.
  package var path: String?
  package var kind: Kind?

  package enum Kind: String, CaseIterable, Sendable { case flip, zero, truncate, remove }

  package static func keys(_ context: FaultContext) -> [Key<Damage>] {
    let section = Section("The target hosts and the number of records to corrupt on each.", blank) {
      nodes("The hosts whose records are corrupted.", context)
      Key("records", \.records, .integer(1...1_000_000), "The number of records to corrupt on each host.")
      Key(
        "path", \.path, .text,
        "The files of a real program to corrupt, as a glob for the path or name, such as `*.wal`.")
      Key(
        "how", \.kind, .word,
        "How a real program's file is corrupted: `flip` a bit, `zero` a sector, `truncate` it, or `remove` it."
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
      write: { Tree.map(section.write($0)) }, schema: ["anyOf": [selector.schema, section.schema]])
    return [
      Key(
        key, \.self, format,
        "Corrupts one durable record per host, or several with `{nodes: n2, records: 20}`. A process detects the corruption when it reads the record at startup. For real programs, a record is an offset in a file."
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
  package static func disk<Value>(_ hosts: Selector, _ setting: WritableKeyPath<DiskChange, Value?>, _ value: Value)
    -> FaultAction
  {
    var change = DiskChange()
    change[keyPath: setting] = value
    return disk(hosts, change)
  }
  package static func slowSyncs(_ hosts: Selector, taking time: Nanoseconds) -> FaultAction {
    disk(hosts, \.sync, .constant(time))
  }
  package static func stalledDisk(_ hosts: Selector) -> FaultAction { disk(hosts, \.stalls, true) }
  package static func damage(_ hosts: Selector, records: Int) -> FaultAction {
    FaultAction(Damage(hosts: hosts, records: records))
  }
}

// MARK: - Hunts

extension DiskFault: HuntedFault {
  package static func traits(in space: FaultSpace) -> HuntTraits? { HuntTraits(weight: 1) }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    let hosts = source.widened(target)
    let sync = source.draws.time(length / 200, length / 2)
    return [source.draws.one(of: [.slowSyncs(hosts, taking: sync), .stalledDisk(hosts)])]
  }

  package func mutated(_ draws: Draws) -> DiskFault {
    guard case .constant(let sync)? = change.sync else { return self }
    var fault = self
    fault.change.sync = .constant(draws.time(sync / 2, sync * 3 / 2))
    return fault
  }
}

extension Damage: HuntedFault {
  package static var isDestructive: Bool { true }
  package static func traits(in space: FaultSpace) -> HuntTraits? {
    HuntTraits(weight: 3, revealedBy: .crash, isLatent: true)
  }

  package static func generate(on target: Selector, lasting length: Nanoseconds, _ source: FaultSource)
    -> [FaultAction]
  {
    guard source.space.isReal else { return [.damage(target, records: 1)] }
    let files = source.writtenFiles
    let hitsBusyFile = !files.isEmpty && source.draws.happens(.damagesBusyFile)
    let path = hitsBusyFile ? files[source.draws.index(weighted: files.map { Double($0.count) })].path : nil
    return [FaultAction(Damage(hosts: target, records: 1, path: path, kind: source.draws.one(of: Kind.allCases)))]
  }

  package static func variants(on target: Selector, _ source: FaultSource) -> [(name: String, action: FaultAction)]
  {
    guard source.space.isReal else { return [(key, .damage(target, records: 1))] }
    let paths: [String?] = source.busiestFiles.isEmpty ? [nil] : source.busiestFiles
    return paths.flatMap { path in
      Kind.allCases.map { kind in
        let name = "\(key) (\(kind.rawValue))" + (path.map { " of \($0)" } ?? "")
        return (name, FaultAction(Damage(hosts: target, records: 1, path: path, kind: kind)))
      }
    }
  }

  package var simplified: [Damage] { records > 1 ? [Damage(hosts: hosts, records: 1, path: path, kind: kind)] : [] }
}
