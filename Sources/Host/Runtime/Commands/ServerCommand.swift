import FaultlineConfiguration
import FaultlineEngine
import FaultlineProcesses

/// A command in a scenario. It may contain placeholders such as `${name}`.
package enum ServerCommand: Hashable, Sendable {
  /// A command line for the shell.
  case text(String)
  /// A program and its arguments.
  case list([String])

  /// The program and its arguments. A command line without shell syntax runs without a shell.
  package var arguments: [String] {
    switch self {
    case .list(let arguments): return arguments
    case .text(let text):
      let arguments = text.split(whereSeparator: \.isWhitespace).map(String.init)
      let isPlain = text.replacingPlaceholders { _ in "" }.allSatisfy {
        $0.isLetter || $0.isNumber || " \n-_./:,=@%+".contains($0)
      }
      let isProgram =
        arguments.first.map { !$0.contains("=") && !["exec", "exit", "cd", ".", ":"].contains($0) } ?? false
      return isPlain && isProgram && !text.dropLast().contains("\n") ? arguments : ["/bin/sh", "-c", text]
    }
  }

  package func mapStrings(_ change: (String) -> String) -> ServerCommand {
    switch self {
    case .text(let text): .text(change(text))
    case .list(let arguments): .list(arguments.map(change))
    }
  }

  /// The command on one line, for the log.
  package var line: String {
    let arguments = if case .text(let text) = self { [text] } else { arguments }
    return arguments.flatMap { $0.split(whereSeparator: \.isNewline) }.joined(separator: " ")
  }
}

/// A placeholder for a list of nodes: `${peers|%name=http://%ip:2380|,}`.
package struct NodeList {
  /// The node groups available in addition to role names: `nodes` (all nodes), `peers` (the nodes with the host's
  /// role) and `others` (the peers excluding the host).
  static let builtInGroups = ["nodes", "peers", "others"]

  let group: String
  let format: String
  let separator: String
}

extension String {
  /// Replaces each placeholder for a list of nodes with the string that `value` returns, or leaves it unchanged if
  /// `value` returns nil. Any braces inside the placeholder must be balanced.
  package func replacingLists(_ value: (NodeList) -> String?) -> String {
    guard let start = firstRange(of: "${") else { return self }
    let rest = self[start.upperBound...]
    let group = rest.prefix { $0.isLowercase || $0.isNumber || $0 == "-" }
    var depth = 1
    let end = rest.firstIndex { character in
      depth += character == "{" ? 1 : character == "}" ? -1 : 0
      return depth == 0
    }
    if let end, rest[group.endIndex] == "|" {
      let parts = rest[group.endIndex..<end].dropFirst().split(
        separator: "|", maxSplits: 1, omittingEmptySubsequences: false)
      let separator = parts.count > 1 ? parts[1].replacing("\\n", with: "\n") : ","
      if let text = value(NodeList(group: String(group), format: String(parts[0]), separator: String(separator))) {
        return self[..<start.lowerBound] + text + String(rest[end...].dropFirst()).replacingLists(value)
      }
    }
    return self[..<start.upperBound] + String(rest).replacingLists(value)
  }

  /// Replaces each `${name}` for which `value` returns a string. Names consist of lowercase letters, digits, `-`
  /// and `.`, so that `${HOME}` and `${1}` are left to the shell.
  func replacingPlaceholders(_ value: (String) -> String?) -> String {
    let parts = split(separator: "${", omittingEmptySubsequences: false)
    return parts.dropFirst().reduce(String(parts.first ?? "")) { text, part in
      let name = part.prefix { $0.isLowercase || $0.isNumber || $0 == "-" || $0 == "." }
      let rest = part[name.endIndex...]
      guard rest.first == "}", name.contains(where: \.isLetter), let value = value(String(name)) else {
        return text + "${" + part
      }
      return text + value + rest.dropFirst()
    }
  }
}

/// The placeholders allowed in a scenario string.
package struct Placeholders: Sendable {
  package let nodes: [String]
  /// Additional placeholder names, such as an operation's arguments.
  package let extraNames: [String]

  package init(nodes: [String], extraNames: [String] = []) {
    self.nodes = nodes
    self.extraNames = extraNames
  }

  package func check(_ text: String, _ field: Field) throws(ScenarioError) {
    let plain = extraNames + ["name", "ip", "number"]
    let known = plain + nodes.map { "\($0).ip" } + ["dollar"]
    var unknown: String?
    _ = text.replacingPlaceholders { name in
      if unknown == nil, !known.contains(name) { unknown = name }
      return nil
    }
    let groups = NodeList.builtInGroups + Hosts.roles(of: nodes)
    var wrong: NodeList?
    _ = text.replacingLists { list in
      if !groups.contains(list.group) || !["%name", "%ip", "%number"].contains(where: list.format.contains) {
        wrong = list
      }
      return nil
    }
    if let wrong {
      throw field.error(
        "found a list of \(quoted(wrong.group)) with the format \(quoted(wrong.format)); expected one of "
          + "\(alternatives(groups)), with %name, %ip or %number in its format")
    }
    guard let unknown else { return }
    throw field.error(
      "found the placeholder ${\(unknown)}; expected \(alternatives(Array(known.prefix(plain.count + 1))))"
        + " (write shell variables without braces)" + suggestion(for: unknown, among: known))
  }

  package var texts: Format<[String: String]> {
    Format.texts.checked { texts, field throws(ScenarioError) in
      for (name, entry) in field.entries ?? [] { try check(texts[name] ?? "", entry) }
    }
  }

  /// The scenario format for files to create in the working directory: a map from file name to content.
  package var files: Format<[String: String]> {
    texts.checked { files, field throws(ScenarioError) in
      guard let name = files.keys.sorted().first(where: { $0.contains("/") || $0.allSatisfy { $0 == "." } }) else {
        return
      }
      throw (field.inner(name) ?? field).keyError(
        "found a path; expected a file name (`setup` can move the file)")
    }
  }

  /// The format of a regular expression that may contain placeholders.
  package var pattern: Format<String> {
    Format.text.checked { text, field throws(ScenarioError) in
      try check(text, field)
      guard TextPattern(text.replacingPlaceholders { _ in "x" }) == nil else { return }
      _ = try Format<TextPattern>.pattern.read(field)
    }
  }

  package var commands: Format<[String: ServerCommand]> { command.keyed("a map from names to commands") }

  package var command: Format<ServerCommand> {
    Format(
      read: { field throws(ScenarioError) in
        let expected = "a command line, or a list containing a program and its arguments"
        let arguments = try field.oneOrMore(expected).map { word throws(ScenarioError) in try word.text(expected) }
        guard !arguments[0].allSatisfy(\.isWhitespace) else { throw field.mismatch(expected: expected) }
        for word in arguments { try check(word, field) }
        if case .list = field.value.content { return .list(arguments) } else { return .text(arguments[0]) }
      },
      write: {
        if case .text(let text) = $0 {
          Tree.string(text)
        } else {
          Tree.list($0.arguments.map(Tree.string))
        }
      }, schema: ["type": ["string", "array"], "items": ["type": ["string", "number", "boolean"]]])
  }
}
