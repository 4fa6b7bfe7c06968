import FaultlineConfiguration
import FaultlineConsole
import FaultlineScenarioLanguage
import FaultlineSystem
import Foundation

/// Puts references back where the shell has expanded a secret variable in a `--set` option.
///
/// Literals stay, unlike in a `ConcealedCommand`, because a setting is a part of a scenario and may have placeholders.
package struct ConcealedSettings {
  /// The arguments of this process in the form that may be stored or printed.
  package static let arguments: [String] = {
    var settings = ConcealedSettings()
    return settings.conceal(Array(CommandLine.arguments.dropFirst()))
  }()

  private static let option: String = "--set"

  private var used: Set<String> = []

  private mutating func conceal(_ typed: [String]) -> [String] {
    let options = Array(typed.prefix { $0 != "--" })
    let concealed: [String] = zip([""] + options, options).map { previous, word in
      if previous == Self.option { return conceal(setting: word) }
      let prefix = Self.option + "="
      return word.hasPrefix(prefix) ? prefix + conceal(setting: String(word.dropFirst(prefix.count))) : word
    }
    guard !used.isEmpty else { return typed }
    let references = Tree.list(used.sorted().map { .string("env:\($0)") })
    return concealed + [Self.option, "\(Secrets.referencesKey)=\(references)"] + typed.dropFirst(options.count)
  }

  /// A setting that cannot be parsed stays as it is, and is rejected with its scenario.
  private mutating func conceal(setting: String) -> String {
    guard let (key, value) = try? ScenarioFiles.settings([setting]).first else { return setting }
    let secrets = Self.secrets(in: value)
    guard !secrets.isEmpty, let tree = try? YAMLTree.read(text: value, file: Self.option) else { return setting }
    let concealed = conceal(secrets, in: tree, at: key.split(separator: ".").map(String.init))
    return concealed == tree ? setting : "\(key)=\(concealed)"
  }

  /// The longest come first, because one can contain another.
  private static func secrets(in text: String) -> [Assignment] {
    ProcessInfo.processInfo.environment.map { Assignment(name: $0, value: $1) }.filter { variable in
      variable.value.utf8.count >= Secrets.minLength && text.containsBytes(of: variable.value)
        && !variable.value.contains("${") && !variable.name.contains(/[^A-Za-z0-9_]/)
        && !EmbeddedCredential.isPlaceholder(variable.value) && !variable.isPublic && variable.looksSecret
    }.sorted { ($1.value.count, $0.name) < ($0.value.count, $1.name) }
  }

  private mutating func conceal(_ secrets: [Assignment], in tree: Tree, at path: [String]) -> Tree {
    var result = tree
    switch tree.content {
    case .list(let elements): result.content = .list(elements.map { conceal(secrets, in: $0, at: path) })
    case .map(var entries):
      for (index, entry) in entries.enumerated() {
        entries[index].value = conceal(secrets, in: entry.value, at: path + [entry.key])
      }
      result.content = .map(entries)
    case .text(var text, _) where Self.resolvesReferences(at: path):
      for secret in secrets where text.containsBytes(of: secret.value) {
        text = text.replacingBytes(of: secret.value, with: "${env:\(secret.name)}")
        used.insert(secret.name)
        result.content = .text(text, plain: false)
      }
    case .text: break
    }
    return result
  }

  /// Whether a key reaches a server or its clients. Policies and Maelstrom programs have no references.
  private static func resolvesReferences(at path: [String]) -> Bool {
    ["cluster", "faults", "hunt"].contains(path.first) && !path.contains(where: ["policy", "program"].contains)
      && path.contains(where: ["environment", "command", "options"].contains)
  }
}
