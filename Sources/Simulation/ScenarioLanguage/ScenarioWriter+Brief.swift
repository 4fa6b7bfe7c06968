import FaultlineConfiguration
import FaultlinePrimitives
import FaultlineScenarios
import FaultlineStorage
import FaultlineSystem

extension ScenarioWriter {
  /// Returns a short form of a scenario, without values that equal their defaults. Reading it gives an equal scenario.
  ///
  /// - Parameters:
  ///   - comments: comment lines for the beginning of the file, without `#`.
  ///   - directory: the output directory, to which paths are made relative; nil to keep them unchanged.
  package static func brief(_ scenario: Scenario, comments: [String] = [], in directory: String? = nil) -> String {
    let head = comments.map(commentLine).joined()
    var portable = scenario
    if let directory, let settings = scenario.cluster.program.processes {
      portable.cluster.program.settings = settings.portable(in: directory)
    }
    var full = tree(portable, isBrief: true)
    if let directory { full = full.withPortablePaths(in: directory) }
    // The defaults are those of a minimal scenario with the same duration, program and number of nodes.
    guard let plain = try? ScenarioReader.read(written: bare(scenario)) else {
      return head + CanonicalYAML.document(full)
    }
    let short = omitting(tree(plain).whole, from: full, at: [], in: scenario)
    // Some defaults depend on other values, so leaving out a key may have changed the scenario.
    let file = FileLocation(file: directory.map { $0 + "/scenario.yaml" } ?? "")
    let again = try? ScenarioReader.read(written: short.canonical(at: file))
    return head + CanonicalYAML.document(again == scenario ? short : full)
  }

  /// Formats a sanitized YAML comment. The text may quote program output, whose line breaks or control characters
  /// would corrupt the file.
  private static func commentLine(_ text: String) -> String {
    let scalars = text.unicodeScalars.map { scalar -> Unicode.Scalar in
      if scalar.properties.isWhitespace { return " " }
      return SourceText.isText(scalar) && scalar.properties.generalCategory != .format ? scalar : "\u{FFFD}"
    }
    return text.isEmpty ? "#\n" : "# \(String(String.UnicodeScalarView(scalars)))\n"
  }

  private static func bare(_ scenario: Scenario) -> Tree {
    // Real processes have no default command, so the defaults of the other sections are read with another program.
    let own = scenario.cluster.program.kind
    let program = own.usesRealProcesses ? Scenario.programs[0] : own
    var pairs: Tree.Pairs = [
      ("faultline", .number(1)), ("name", .plain("bare")), ("duration", .duration(scenario.duration)),
      ("cluster", .map([("nodes", .number(scenario.cluster.nodes.count)), ("program", .plain(program.name))])),
      ("expect", .list([.map([("measure", .plain("messages_sent")), ("at_least", .number(0))])])),
    ]
    if scenario.workload != nil { pairs.append(("workload", .map("rate", .plain("1/s")))) }
    return .map(pairs)
  }

  /// Returns a section without the lines that `defaults` has too.
  private static func omitting(_ defaults: Field?, from section: Tree, at path: [String], in scenario: Scenario)
    -> Tree
  {
    guard section.isBlock, case .map(let entries) = section.content else { return section }
    var short = section
    let kept = entries.compactMap { original -> Tree.Entry? in
      var entry = original
      let path = path + [entry.key]
      // The scenario of the defaults has no real file system.
      let standard =
        path == ["disks", "filesystem"]
        ? Tree.plain(FileSystemRules.ext4.rawValue) : defaults?.inner(entry.key)?.value
      if entry.value == standard, !entry.value.isBlock { return isRequired(path, in: scenario) ? entry : nil }
      entry.value = omitting(defaults?.inner(entry.key), from: entry.value, at: path, in: scenario)
      return entry.value.isBlock && entry.value.content == .map([]) ? nil : entry
    }
    short.content = .map(kept)
    return short
  }

  /// Whether a key must be written even if it has the default value.
  private static func isRequired(_ path: [String], in scenario: Scenario) -> Bool {
    switch path {
    case ["faultline"], ["name"], ["duration"], ["cluster", "nodes"], ["workload", "rate"], ["workload", "think"]:
      true
    // The default program does not have to be named.
    case ["cluster", "program"]: scenario.cluster.program.name != Scenario.programs[0].name
    // Workloads other than `register` have a different default mix.
    case ["workload", "mix"]: scenario.workload?.operations.base.name != "register"
    default: false
    }
  }
}
