import FaultlineConfiguration
import FaultlineScenarios

/// Parses variants, which are alternative settings with which nodes can be restarted.
extension ScenarioReader {
  static func readVariants(_ field: Field?, of program: inout Scenario.ProgramChoice) throws(ScenarioError) {
    guard let field else { return }
    guard var settings = program.varied else {
      throw field.keyError("the program '\(program.name)' has no variants; remove them")
    }
    let section = program.kind.section
    let expected = "a map of names and settings, such as {eager: {raft: {heartbeat: 20ms}}}"
    guard case .map(let entries) = field.value.content, !entries.isEmpty else {
      throw field.mismatch(expected: expected)
    }
    for entry in entries {
      guard isName(entry.key, limit: 32), entry.key != Scenario.baseVariant else {
        throw ScenarioError(
          at: entry.location,
          "\(field.name): found the name \(quoted(entry.key)); expected at most 32 lowercase letters, "
            + "digits and hyphens, with no leading hyphen, and not 'base', which is the initial variant")
      }
      let fields = try FieldReader(entry.value, name: "\(field.name).\(entry.key)", keys: [section])
      try settings.read(fields.required(section), ofVariant: entry.key)
    }
    program.settings = settings
  }
}
