import FaultlineConfiguration
import FaultlineConsole
import FaultlineSystem
import Foundation

/// The command after `--`, with a `SecretReference` in place of each secret. Only this form may be stored or printed.
///
/// The shell has already expanded the user's variables, so secrets are recognized by their values and names. A wrong
/// guess changes nothing that the command gets, but a replay then needs one more variable.
package struct ConcealedCommand {
  package private(set) var arguments: [String]
  private var values: [SecretReference: String] = [:]
  private let environment = ProcessInfo.processInfo.environment

  /// Conceals a command, which may have references already.
  ///
  /// - Throws: `CommandError` if the variable of such a reference is not set.
  package init(_ typed: [String]) throws {
    arguments = typed
    for (reference, _) in typed.flatMap(SecretReference.all) {
      guard let value = reference.value(in: environment) else {
        throw CommandError(.badInput, Secrets.missing(reference.name, in: "the environment"))
      }
      values[reference] = value
    }

    // Variables come first, because a replay finds them without any help.
    for variable in secretVariables { conceal(variable.value, as: variable.name) }
    concealLiterals(Assignment.all(in: arguments).filter(\.looksSecret))
    // In a script, a credential may be an expression for the shell.
    let credentials = arguments.flatMap(EmbeddedCredential.all).filter { !$0.text.contains(/^[$`]/) }
    concealLiterals(credentials.map { Assignment(name: $0.name.uppercased(), value: $0.text) })
  }

  package var references: [SecretReference] { values.keys.sorted { $0.name < $1.name } }

  /// Masks the secrets of the command.
  var secrets: Secrets {
    var secrets = Secrets()
    for value in values.values { secrets.mask(value) }
    return secrets
  }

  /// Lets this process and its workers resolve the references, and says which variables a later process will lack.
  package func export(isQuiet: Bool) {
    for (reference, value) in values { setenv(reference.ownVariable, value, 1) }
    for reference in references where !isQuiet && reference.value(in: environment) != values[reference] {
      Terminal.log(
        "The command has a secret, which is stored as \(reference.placeholder). "
          + "Set \(reference.name) to its value for later runs.\n")
    }
  }

  func revealed(_ text: String) -> String {
    values.reduce(text) { $0.replacingBytes(of: $1.key.placeholder, with: $1.value) }
  }

  /// Conceals the same secrets in a string that was derived from the revealed command.
  func concealed(_ text: String) -> String {
    let secrets = values.filter { $1.utf8.count >= Secrets.minLength }
    return secrets.sorted { ($0.value.count, $0.key.name) > ($1.value.count, $1.key.name) }.reduce(text) {
      Self.replacing($1.value, with: $1.key, in: $0)
    }
  }

  /// Converts a concealed string to scenario syntax, in which its references are the only placeholders.
  func escaped(_ text: String) -> String {
    references.reduce(text.escapingPlaceholders) {
      $0.replacingBytes(of: $1.placeholder.escapingPlaceholders, with: $1.placeholder)
    }
  }

  /// The private variables that the command passes on, or that look secret and occur in it. An ordinary word in the
  /// command is probably not meant as the value of a variable.
  private var secretVariables: [Assignment] {
    let assignments = Assignment.all(in: arguments).filter { !$0.isPublic }
    let variables = environment.map { Assignment(name: $0, value: $1) }.filter { variable in
      arguments.contains { $0.containsBytes(of: variable.value) } && !variable.isPublic
        && !variable.name.hasPrefix("FAULTLINE_") && !variable.name.contains(/[^A-Za-z0-9_]/)
        && (variable.looksSecret || assignments.contains { $0.value == variable.value })
    }
    // One value can contain another, and several variables can have the same one.
    func rank(_ variable: Assignment) -> (Int, Int, String) {
      (-variable.value.count, assignments.contains { $0.name == variable.name } ? 0 : 1, variable.name)
    }
    return variables.sorted { rank($0) < rank($1) }
  }

  private mutating func concealLiterals(_ literals: [Assignment]) {
    for literal in literals.sorted(by: { $0.value.count > $1.value.count }) where !literal.isPublic {
      conceal(literal.value, as: literal.name.split(separator: /[^A-Za-z0-9_]+/).joined(separator: "_"))
    }
  }

  private mutating func conceal(_ value: String, as name: String) {
    guard value.utf8.count >= Secrets.minLength, !EmbeddedCredential.isPlaceholder(value) else { return }
    var reference = SecretReference(name: name)
    var number = 1
    while values[reference, default: value] != value {
      number += 1
      reference = SecretReference(name: "\(name)_\(number)")
    }

    let before = arguments
    for (index, argument) in before.enumerated() {
      // The program and the files have to be found before anything is revealed.
      let isFile = index == 0 && !argument.contains("=") || !Assignment.paths(in: argument).isEmpty
      if !isFile { arguments[index] = Self.replacing(value, with: reference, in: argument) }
    }
    if arguments != before { values[reference] = value }
  }

  /// Replaces a value wherever it is not part of a reference.
  private static func replacing(_ value: String, with reference: SecretReference, in text: String) -> String {
    var result = ""
    var rest = text[...]
    for (_, range) in SecretReference.all(in: text) {
      result += String(rest[..<range.lowerBound]).replacingBytes(of: value, with: reference.placeholder)
      result += text[range]
      rest = text[range.upperBound...]
    }
    return result + String(rest).replacingBytes(of: value, with: reference.placeholder)
  }
}
