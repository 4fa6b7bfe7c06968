import FaultlineSystem

/// A variable of the user's environment, or a value that their command gives to a variable or to a credential's option.
struct Assignment {
  let name: String
  let value: String

  /// Whether the value is known not to be a secret.
  var isPublic: Bool {
    ["PATH", "LANG", "LC_ALL", "TZ", "USER", "LOGNAME"].contains(name) || !Self.paths(in: value).isEmpty
  }

  /// Whether the name or the value suggests a secret.
  var looksSecret: Bool {
    EmbeddedCredential.isName(name) || EmbeddedCredential.looksGenerated(value)
      || !EmbeddedCredential.all(in: value).isEmpty
  }

  /// Returns the existing files in a value that consists of paths, such as that of `PYTHONPATH`.
  static func paths(in value: String) -> [String] {
    let parts = value.split(separator: ":").map(String.init)
    guard !value.contains("://"), parts.allSatisfy({ $0.hasPrefix("/") || CommandResolver.exists($0) }) else {
      return []
    }
    return parts.filter(CommandResolver.exists).map { absolutePath($0, in: "") }
  }

  /// Returns the assignments in a command.
  static func all(in arguments: [String]) -> [Assignment] {
    let options = zip(arguments, arguments.dropFirst() + [""]).compactMap(credential)
    return operandsOfEnv(in: arguments) + options + arguments.flatMap(all(inScript:))
  }

  /// Parses `NAME=value`.
  private static func whole(_ argument: String) -> Assignment? {
    argument.wholeMatch(of: /(?s)([\w.-]+)=(.*)/).map { Assignment(name: String($0.1), value: String($0.2)) }
  }

  private static func operandsOfEnv(in arguments: [String]) -> [Assignment] {
    var operands: [Assignment] = []
    var followsEnv = false
    for (previous, argument) in zip([""] + arguments, arguments) {
      let isOption = argument.hasPrefix("-") || previous.contains(/^(?:-\w*[uCS]|--unset|--chdir|--split-string)$/)
      if followsEnv, isOption { continue }
      if followsEnv, let operand = whole(argument) {
        operands.append(operand)
      } else {
        followsEnv = argument.pathParts.last == "env"
      }
    }
    return operands
  }

  /// Parses `--password=value`, or `--password` and the argument after it.
  private static func credential(option: String, next: String) -> Assignment? {
    guard option.hasPrefix("-"), !option.hasPrefix("--no-") else { return nil }
    let assignment = whole(option) ?? Assignment(name: option, value: next.hasPrefix("-") ? "" : next)
    guard EmbeddedCredential.isName(assignment.name) else { return nil }
    return Assignment(name: assignment.name.uppercased(), value: assignment.value)
  }

  /// Finds the assignments in what may be a shell script, except for those whose value the shell computes.
  private static func all(inScript text: String) -> [Assignment] {
    guard text.containsBytes(of: "=") else { return [] }
    let assignment =
      /(?:^|[\s;&|('"=])([A-Z_][A-Z0-9_]*)=(?:'([^']+)'|"([^"$`]+)"|([^\s;&|()<>'"$`]+)(?![^\s;&|)'"]))/
    return text.matches(of: assignment).map {
      Assignment(name: String($0.1), value: String($0.2 ?? $0.3 ?? $0.4 ?? ""))
    }
  }
}
