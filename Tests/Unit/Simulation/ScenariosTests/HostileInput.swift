import Testing

/// An invalid scenario, and the error message that it causes.
struct HostileInput: Sendable, CustomTestStringConvertible {
  let title: String
  let text: String
  let diagnostic: String

  init(_ title: String, _ text: String, _ diagnostic: String) {
    self.title = title
    self.text = text
    self.diagnostic = diagnostic
  }

  var testDescription: String { title }

  static var all: [HostileInput] {
    files + headers + clusters + meshes + healings + resources + networks + workloads + faults + memberships
      + beginnings + retries
      + choices
      + expectations + heals + sweeps + schedules + rareEvents
  }

  /// Returns a scenario with `lines` starting on line 5.
  static func section(_ lines: String) -> String {
    "faultline: 1\nname: a\nduration: 40s\ncluster: {nodes: 5}\n" + lines
      + "expect: [{measure: elections, at_most: 5}]\n"
  }

  /// Returns a scenario with two zones and the given fault, a YAML flow map, on line 5.
  static func zoned(_ fault: String) -> String {
    "faultline: 1\nname: a\nduration: 40s\ncluster: {nodes: 3, zones: {east: n1, west: [n2, n3]}}\n"
      + "faults: [{at: 3s, \(fault.dropFirst())]\nexpect: [{measure: elections, at_most: 5}]\n"
  }

  /// Returns a scenario with two variants, a client and the given fault, a YAML flow map, on line 5.
  static func varied(_ fault: String) -> String {
    "faultline: 1\nname: a\nduration: 40s\ncluster: {nodes: 3, variants: {eager: {raft: {batch: 1}}}}\n"
      + "faults: [{at: 3s, \(fault.dropFirst())]\nworkload: {rate: 1/s, mix: {get: 100%}}\nexpect: [safety]\n"
  }

  /// Returns a scenario with the given cluster on line 4.
  static func cluster(_ value: String) -> String {
    "faultline: 1\nname: a\nduration: 40s\ncluster: \(value)\nexpect: [{measure: elections, at_most: 5}]\n"
  }

  /// Returns a scenario with the given expectations on line 5.
  static func expect(_ value: String) -> String {
    "faultline: 1\nname: a\nduration: 40s\ncluster: {nodes: 5}\nexpect: \(value)\n"
  }

  /// Returns a YAML bomb: each anchor contains the previous one ten times, which expands to 10²⁰ strings.
  static func bomb(_ last: String) -> String {
    var text = "k0: &k0 x\n"
    for level in 1...20 {
      text +=
        "k\(level): &k\(level) [" + Array(repeating: "*k\(level - 1)", count: 10).joined(separator: ", ") + "]\n"
    }
    return text + last + ": 1\n"
  }
}
