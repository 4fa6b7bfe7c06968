import FaultlineConfiguration
import FaultlineEngine
import FaultlineNode
import FaultlinePrimitives

/// Parses pinned random choices, such as `{message: VoteReply, from: n2, to: n1, number: 0, drop: true}`.
extension ScenarioReader {
  static func choices(
    _ field: Field?, _ hosts: Hosts, _ faults: [PlannedFault], workload: Bool
  ) throws(ScenarioError) -> [NamedChoice] {
    let reader = ChoiceReader(hosts: hosts, faults: faults.map(\.id), workload: workload)
    var choices: [NamedChoice] = []
    var made: Set<NamedChoice> = []
    for element in try field?.list("a list of choices") ?? [] {
      for choice in try reader.choices(element) {
        // The same choice with any value counts as a duplicate.
        let name = NamedChoice(choice.subject, number: choice.number, choice.purpose, .truth(true))
        guard made.insert(name).inserted else { throw element.error("this choice appears twice; expected it once") }
        choices.append(choice)
      }
    }
    return choices
  }
}

/// Reads one choice, or several that apply to the same message, process, fault or operation.
private struct ChoiceReader {
  let hosts: Hosts
  /// The ids of the faults, in the order of the scenario.
  let faults: [UInt32]
  private let known: Set<UInt64>
  let workload: Bool

  init(hosts: Hosts, faults: [UInt32], workload: Bool) {
    self.hosts = hosts
    self.faults = faults
    known = Set(faults.map(UInt64.init))
    self.workload = workload
  }

  func choices(_ element: Field) throws(ScenarioError) -> [NamedChoice] {
    guard case .map(let entries) = element.value.content else {
      throw element.mismatch(
        expected: "a map such as {message: VoteReply, from: n2, to: n1, number: 0, drop: true}")
    }
    let subjects = Grammar.choiceSubjects
    guard let subject = entries.map(\.key).first(where: subjects.contains) else {
      throw element.error("this choice has no subject; expected one of \(alternatives(subjects))")
    }
    let words = Grammar.choiceWords(subject, hosts.program)
    let others = subject == "message" ? ["from", "to", "number"] : subject == "operation" ? [] : ["number"]
    let fields = try FieldReader(
      element.value, name: element.name, keys: [subject] + others + words.map(NamedChoice.Purposes.word))
    let (about, number) = try self.subject(subject, fields)
    var choices: [NamedChoice] = []
    for purpose in words {
      guard let field = fields.optional(NamedChoice.Purposes.word(purpose)) else { continue }
      choices.append(NamedChoice(about, number: number, purpose, try value(field, purpose)))
    }
    guard !choices.isEmpty else {
      throw element.error(
        "this choice has no value; expected \(alternatives(words.map(NamedChoice.Purposes.word)))")
    }
    return choices
  }

  private func subject(
    _ subject: String, _ fields: FieldReader
  ) throws(ScenarioError) -> (NamedChoice.Subject, number: UInt64) {
    let field = try fields.required(subject)
    if subject == "operation" {
      guard workload else { throw field.keyError("there are no operations; add a workload to the scenario") }
      return (.operation, try field.integer(in: 0...UInt64.max))
    }
    let number = try fields.optional("number")?.integer(in: 0...UInt64.max) ?? 0
    switch subject {
    case "message":
      let kinds = hosts.program.messageKinds
      let kind = UInt8(kinds.firstIndex(of: try field.word(of: kinds)) ?? 0)
      return (
        .message(kind: kind, from: try host(fields.required("from")), to: try host(fields.required("to"))), number
      )
    case "node": return (.node(try host(field)), number)
    default:
      let id = try field.integer(in: 1...UInt64(UInt32.max))
      guard known.contains(id) else {
        throw field.mismatch(expected: "the id of a fault, \(alternatives(faults.prefix(8).map { "\($0)" }))")
      }
      return (.fault(UInt32(id)), number)
    }
  }

  private func host(_ field: Field) throws(ScenarioError) -> NodeID {
    let found = try hosts.hosts(field)
    guard found.count == 1 else { throw field.mismatch(expected: "the name of one host") }
    return found[0]
  }

  private func value(_ field: Field, _ purpose: Purpose) throws(ScenarioError) -> FixedChoice.Value {
    switch NamedChoice.Purposes.sample(purpose) {
    case .truth: .truth(try field.flag())
    case .number: .number(try field.integer(in: 0...1_000_000))
    case .length: .length(try field.duration())
    }
  }
}

extension Grammar {
  static let choiceSubjects = ["message", "node", "fault", "operation"]

  /// Returns the kinds of random choices that a scenario can pin for `subject` (a message, node, fault or
  /// operation), in serialization order.
  static func choiceWords(_ subject: String, _ program: ProgramTraits) -> [Purpose] {
    switch subject {
    case "message": NamedChoice.Purposes.message
    case "node": program.lengths + NamedChoice.Purposes.node
    case "fault": NamedChoice.Purposes.fault
    default: NamedChoice.Purposes.operation
    }
  }
}
