import FaultlineLanguage
import FaultlinePrimitives
import FaultlineScenarios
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
    var full = yaml(portable, isBrief: true)
    if let directory { full = withPortablePaths(full, in: directory) }
    // The defaults are those of a minimal scenario with the same duration, program and number of nodes.
    guard let plain = try? ScenarioReader.read(text: bare(scenario), file: "") else { return head + full }
    let defaults = Set(Leaf.all(of: yaml(plain, isBrief: true)).map(\.path) + ["disks:\n  filesystem: ext4"])
    let kept = Leaf.all(of: full).filter {
      !defaults.contains($0.path) || $0.isRequired(hasType: scenario.workload?.operations.base.name != "register")
    }
    let text = head + Leaf.text(kept)
    // Some defaults depend on other values, so leaving out a line may have changed the scenario.
    let file = directory.map { $0 + "/scenario.yaml" } ?? ""
    guard let again = try? ScenarioReader.read(text: text, file: file), again == scenario else {
      return head + full
    }
    return text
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

  private static func bare(_ scenario: Scenario) -> String {
    // Real processes have no default command, so the defaults of the other sections are read with another program.
    let own = scenario.cluster.program.kind
    let program = own.usesRealProcesses ? Scenario.programs[0] : own
    var text =
      "faultline: 1\nname: bare\nduration: \(Units.text(scenario.duration))\n"
      + "cluster: {nodes: \(scenario.cluster.nodes.count), program: \(program.name)}\n"
    if scenario.workload != nil { text += "workload: {rate: 1/s}\n" }
    return text + "expect: [{measure: messages_sent, at_least: 0}]\n"
  }

  /// A line of canonical YAML, together with the lines of its parent keys.
  private struct Leaf {
    let path: String
    /// The lines that open the enclosing maps and lists, the outermost first.
    let parents: [String]
    let line: String

    /// Whether the line must be written even if it equals the default.
    func isRequired(hasType: Bool) -> Bool {
      let first = parents.first ?? line
      let isRequired = ["faultline:", "name:", "duration:", "expect"].contains { first.hasPrefix($0) }
      if first.hasPrefix("cluster") {
        // The default program does not have to be named.
        let isProgram = line.hasPrefix("  program:") && !line.hasSuffix(" \(Scenario.programs[0].name)")
        return line.hasPrefix("  nodes:") || isProgram
      }
      // Workloads other than `register` have a different default mix.
      if line.hasPrefix("  mix:"), hasType { return true }
      return isRequired || first.hasPrefix("workload") && (line.hasPrefix("  rate:") || line.hasPrefix("  think:"))
    }

    static func all(of text: String) -> [Leaf] {
      var leaves: [Leaf] = []
      var parents: [(indent: Int, line: String)] = []
      for line in text.split(separator: "\n").map(String.init) {
        let indent = line.prefix { $0 == " " }.count
        parents.removeAll { $0.indent >= indent }
        if line.hasSuffix(":") {
          parents.append((indent, line))
        } else {
          let lines = parents.map(\.line)
          leaves.append(Leaf(path: (lines + [line]).joined(separator: "\n"), parents: lines, line: line))
          // The first line of a list item holds its first key. Its other keys are indented below it.
          if line.drop(while: { $0 == " " }).hasPrefix("- "), !line.hasSuffix("}") {
            parents.append((indent, line))
          }
        }
      }
      return leaves
    }

    static func text(_ leaves: [Leaf]) -> String {
      var text = ""
      var open: [String] = []
      for leaf in leaves {
        for (level, parent) in leaf.parents.enumerated() where level >= open.count || open[level] != parent {
          open.removeSubrange(min(level, open.count)...)
          open.append(parent)
          if parent.hasSuffix(":") { text += parent + "\n" }
        }
        open.removeSubrange(min(leaf.parents.count, open.count)...)
        text += leaf.line + "\n"
      }
      return text
    }
  }
}
