import FaultlineEngine

/// Encoding and decoding of `summary.json`.
extension RunSummary: Codable {
  /// The version of the layout of a run's directory. docs/reference/stored-data.md says when it must change.
  package static let format: Int = 1

  private enum CodingKeys: String, CodingKey {
    case format
    case scenario, description, seed, version, verdict, digest, live, machine, approximations, verification,
      restarts
    case nondeterminismReason = "not_repeatable"
    case virtualNS = "virtual_ns"
    case readyNS = "ready_ns"
    case pinnedChoices = "pinned_choices"
    case wallNS = "wall_ns"
    case events, messages, operations, expectations, violations, tests, faults, incidents, group, measures, marks,
      replay,
      file,
      artifacts
  }

  package func encode(to encoder: any Encoder) throws {
    var json = encoder.container(keyedBy: CodingKeys.self)
    try json.encode(scenario, forKey: .scenario)
    try json.encode(description, forKey: .description)
    try json.encode(seed, forKey: .seed)
    try json.encode(version, forKey: .version)
    try json.encode(verdict, forKey: .verdict)
    try json.encode(digest, forKey: .digest)
    try json.encodeIfPresent(nondeterminismReason, forKey: .nondeterminismReason)
    try json.encodeIfPresent(live, forKey: .live)
    try json.encode(virtualNS, forKey: .virtualNS)
    try json.encodeIfPresent(readyNS, forKey: .readyNS)
    try json.encode(wallNS, forKey: .wallNS)
    try json.encode(events, forKey: .events)
    try json.encode(messages, forKey: .messages)
    try json.encode(operations, forKey: .operations)
    try json.encode(expectations, forKey: .expectations)
    try json.encode(violations, forKey: .violations)
    if !tests.isEmpty { try json.encode(tests, forKey: .tests) }
    try json.encode(faults.map(StoredFault.init), forKey: .faults)
    if !incidents.isEmpty { try json.encode(incidents, forKey: .incidents) }
    try json.encodeIfPresent(group, forKey: .group)
    try json.encode(ByName(measures), forKey: .measures)
    try json.encode(ByName(marks), forKey: .marks)
    try json.encodeIfPresent(verification, forKey: .verification)
    try json.encodeIfPresent(pinnedChoices, forKey: .pinnedChoices)
    if !restarts.isEmpty { try json.encode(restarts, forKey: .restarts) }
    if !approximations.isEmpty { try json.encode(approximations, forKey: .approximations) }
    try json.encodeIfPresent(machine, forKey: .machine)
    try json.encode(replay, forKey: .replay)
    try json.encode(Self.format, forKey: .format)
    try json.encodeIfPresent(file, forKey: .file)
    try json.encodeIfPresent(artifacts, forKey: .artifacts)
  }

  /// Decodes a summary. Unknown fields are ignored, and most others are optional.
  package init(from decoder: any Decoder) throws {
    let json = try decoder.container(keyedBy: CodingKeys.self)
    func read<Value: Decodable>(_ key: CodingKeys, into value: inout Value) throws {
      if let found = try json.decodeIfPresent(Value.self, forKey: key) { value = found }
    }
    self.init(seed: try json.decode(UInt64.self, forKey: .seed), verdict: .inconclusive)
    scenario = try json.decode(String.self, forKey: .scenario)
    version = try json.decode(String.self, forKey: .version)
    digest = try json.decode(String.self, forKey: .digest)
    virtualNS = try json.decode(Int64.self, forKey: .virtualNS)
    let word = try json.decode(String.self, forKey: .verdict)
    guard let verdict = Verdict(rawValue: word) else {
      throw DecodingError.dataCorruptedError(forKey: .verdict, in: json, debugDescription: "the verdict “\(word)”")
    }
    self.verdict = verdict
    try read(.description, into: &description)
    nondeterminismReason = try json.decodeIfPresent(String.self, forKey: .nondeterminismReason)
    live = try json.decodeIfPresent(String.self, forKey: .live)
    machine = try json.decodeIfPresent(HostEnvironment.self, forKey: .machine)
    try read(.approximations, into: &approximations)
    try read(.verification, into: &verification)
    try read(.pinnedChoices, into: &pinnedChoices)
    try read(.restarts, into: &restarts)
    readyNS = try json.decodeIfPresent(Int64.self, forKey: .readyNS)
    try read(.wallNS, into: &wallNS)
    try read(.events, into: &events)
    try read(.messages, into: &messages)
    try read(.operations, into: &operations)
    try read(.expectations, into: &expectations)
    try read(.violations, into: &violations)
    faults = try json.decodeIfPresent([StoredFault].self, forKey: .faults)?.map(\.record) ?? []
    try read(.tests, into: &tests)
    try read(.incidents, into: &incidents)
    try read(.group, into: &group)
    measures = try json.decodeIfPresent(ByName<Measure>.self, forKey: .measures)?.elements ?? []
    marks = try json.decodeIfPresent(ByName<MarkCount>.self, forKey: .marks)?.elements ?? []
    try read(.replay, into: &replay)
  }
}

/// The JSON representation of a fault in `summary.json` and `ledger.json`. Only `ledger.json` includes the fault's
/// individual occurrences.
private struct StoredFault: Codable {
  let id: UInt32
  let name: String
  let effects: ByName<MarkCount>

  init(_ fault: FaultRecord) {
    id = fault.id
    name = fault.name
    effects = ByName(fault.counts)
  }

  var record: FaultRecord { FaultRecord(id: id, name: name, timed: true, effects: effects) }
}

extension FaultRecord {
  /// The name and count of each effect that the fault had at least once.
  package var counts: [MarkCount] {
    Effect.allCases.filter { effects[$0.rawValue] > 0 }.map {
      MarkCount(name: "\($0.name)", count: effects[$0.rawValue])
    }
  }

  /// Creates a fault record from effect counts keyed by name. Unknown effect names are ignored.
  package init(id: UInt32, name: String, timed: Bool, effects counts: ByName<MarkCount>) {
    self.init(id: id, name: name, timed: timed)
    for effect in Effect.allCases {
      effects[effect.rawValue] = counts.elements.first { $0.name == "\(effect.name)" }?.count ?? 0
    }
  }
}
