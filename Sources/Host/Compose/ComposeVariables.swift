import FaultlineConfiguration
import FaultlineScenarioLanguage
import FaultlineSystem
import Foundation

/// The variables of a Compose file (The Compose Specification, "Interpolation").
///
/// A variable that is used in a command or an environment entry is replaced with a `VariableReference` placeholder,
/// so that the variable's value does not appear in the scenario.
struct ComposeVariables {
  /// The variables that one project sees. An included project adds its own.
  struct Scope {
    fileprivate(set) var values = ProcessInfo.processInfo.environment
    /// The numbers of the env files that define each of the added variables.
    fileprivate var files: [String: [Int]] = [:]
  }

  var scope = Scope()
  var values: [String: String] { scope.values }
  /// The variables that were used but have neither a value nor a default.
  private(set) var unset: Set<String> = []
  var secretFiles: Set<String> = []
  private var dotenv: String?
  private var envFiles: [String] = []
  /// Services often share their env files.
  private var parsed: [String: [EnvFile.Entry]] = [:]
  /// The variables that the env file being read has defined, and the others that it has asked for.
  private var local: [String: String] = [:]
  private var lookups: Set<String> = []
  /// The variable references found so far and their values, keyed by the text of the reference.
  private var referenced: [String: (reference: VariableReference, value: String)] = [:]

  /// The key paths within a service or a config whose values are passed to processes without being interpreted.
  /// Variable references in these values can therefore stay unexpanded, which keeps secrets out of the scenario.
  private static let concealedKeys = [
    "services": [["command"], ["entrypoint"], ["environment"], ["healthcheck", "test"]], "configs": [["content"]],
  ]

  /// Loads a `.env` file. Variables from the process environment take precedence.
  mutating func add(file: String) throws(ScenarioError) {
    dotenv = file
    scope.values.merge(try read([file])) { own, _ in own }
  }

  /// Loads the env files of an included project. Variables that already have a value keep it.
  mutating func addDefaults(from paths: [String]) throws(ScenarioError) {
    let outer = values
    let numbers = paths.map { number(ofFile: $0) }
    for (name, value) in try read(paths) where outer[name] == nil {
      scope.values[name] = value
      scope.files[name] = numbers
    }
  }

  private mutating func number(ofFile path: String) -> Int {
    if let index = envFiles.firstIndex(of: path) { return index + 1 }
    envFiles.append(path)
    return envFiles.count
  }

  // MARK: References

  private mutating func conceal(_ value: String, as reference: VariableReference) -> String {
    guard !value.isEmpty else { return "" }
    referenced[reference.text] = (reference, value)
    return reference.marked
  }

  func revealed(_ text: String) -> String {
    text.replacingReferences(after: VariableReference.marker) { referenced[$0]?.value }
  }

  /// Reads an env file and returns its variables, keyed by name. Each value is replaced with a reference to the
  /// variable, so that secrets are not copied into the scenario.
  ///
  /// - Parameter earlier: the service's other env files, whose variables this one may use.
  /// - Returns: also the names that the file uses without defining them.
  mutating func references(inFile path: String, after earlier: [String]) throws(ScenarioError)
    -> (references: [String: String], lookups: Set<String>)
  {
    let inherited = try read(earlier)
    let values = try read([path], after: inherited)
    let files = ((lookups.contains { inherited[$0] != nil } ? earlier : []) + [path]).map { number(ofFile: $0) }
    var references: [String: String] = [:]
    for (name, value) in values {
      references[name] = conceal(value, as: VariableReference(files: files, name: name))
    }
    return (references, lookups)
  }

  /// Resolves an `environment` entry that has no explicit value. The entry is either a variable name or a reference
  /// that expands to `NAME=value`.
  mutating func assignment(_ entry: String) -> (name: String, value: String?) {
    let text = revealed(entry)
    let name = String(text.prefix { $0 != "=" })
    guard name == text else { return (name, String(text.dropFirst(name.count + 1))) }
    guard let value = values[name] else { return (name, nil) }
    return (name, conceal(value, as: VariableReference(files: scope.files[name] ?? [], name: name)))
  }

  /// Rewrites a command line so that spaces and quotes inside variable values appear literally. A reference to such
  /// a value becomes one reference per word. This is needed because Compose splits a command line into arguments
  /// after it interpolates variables.
  mutating func exposingSeparators(in commandLine: String) -> String {
    commandLine.replacingReferences(after: VariableReference.marker) { text in
      guard let (reference, value) = referenced[text], reference.word == nil else { return nil }
      let words = VariableReference.words(of: value)
      guard words != [value[...]] else { return nil }
      var replacement = ""
      var end = value.startIndex
      for (index, word) in words.enumerated() {
        replacement += value[end..<word.startIndex]
        replacement += conceal(
          String(word), as: VariableReference(files: reference.files, name: reference.name, word: index + 1))
        end = word.endIndex
      }
      return replacement + value[end...]
    }
  }

  /// Builds the scenario's `variables` section, which lists the referenced variables and the files that define
  /// them. Returns nil if the scenario uses no variables or secret files.
  func sources(usedIn scenario: Tree) -> Tree? {
    var used: Set<String> = []
    _ = CanonicalYAML.flow(scenario).replacingReferences(after: "${") { text in
      if referenced[text] != nil { used.insert(text) }
      return nil
    }
    guard !used.isEmpty || !secretFiles.isEmpty else { return nil }
    let lists = ["references": used.sorted(), "env_files": envFiles, "secret_files": secretFiles.sorted()]
    var keys = lists.mapValues { Tree($0, at: scenario.location) }
    keys["dotenv"] = dotenv.map { Tree($0, at: scenario.location) }
    return Tree(keys, at: scenario.location)
  }

  // MARK: Interpolation

  /// Returns the variables of env files. A value can use the environment, and else what was defined before it.
  mutating func read(_ paths: [String], after inherited: [String: String] = [:]) throws(ScenarioError)
    -> [String: String]
  {
    (local, lookups) = (inherited, [])
    defer { local = [:] }
    var found: [String: String] = [:]
    for path in paths {
      if parsed[path] == nil { parsed[path] = try EnvFile(path: path).entries }
      for entry in parsed[path] ?? [] {
        let value: String? =
          switch entry.content {
          case .inherited: lookUp(entry.name)
          case .literal(let text): text
          case .template(let text): text.containsBytes(of: "$") ? try expand(text[...], at: entry.location) : text
          }
        guard let value else { continue }
        found[entry.name] = value
        local[entry.name] = value
      }
    }
    lookups = lookups.filter { found[$0] == nil || inherited[$0] != nil || values[$0] != nil }
    return found
  }

  private mutating func lookUp(_ name: String) -> String? {
    lookups.insert(name)
    return values[name] ?? local[name]
  }

  /// Interpolates variables in a YAML tree. Extension keys (`x-…`) are skipped: `x-faultline` contains scenario
  /// placeholders instead of Compose variables, and other extensions take effect only where a YAML alias copies
  /// them.
  ///
  /// - Parameter keys: the path to the tree in its file.
  mutating func expand(_ tree: Tree, at keys: [String] = []) throws(ScenarioError) -> Tree {
    var tree = tree
    switch tree.content {
    case .text(let text, _) where text.contains("$"):
      let conceals = Self.concealedKeys[keys.first ?? ""]?.contains { keys.dropFirst(2).starts(with: $0) } ?? false
      tree.content = .text(try expand(text[...], at: tree.location, conceals: conceals), plain: false)
    case .text: break
    case .list(var elements):
      for index in elements.indices { elements[index] = try expand(elements[index], at: keys) }
      tree.content = .list(elements)
    case .map(var entries):
      for index in entries.indices where !entries[index].key.hasPrefix("x-") {
        let key = entries[index].key
        entries[index].value = try expand(
          entries[index].value, at: MergeTag(rawValue: key) == nil ? keys + [key] : keys)
      }
      tree.content = .map(entries)
    }
    return tree
  }

  private mutating func expand(_ text: Substring, at location: FileLocation, conceals: Bool = false, depth: Int = 0)
    throws(ScenarioError) -> String
  {
    var result = ""
    var rest = text
    while let dollar = rest.firstIndex(of: "$") {
      result += rest[..<dollar]
      rest = rest[dollar...].dropFirst()
      if rest.first == "{" {
        var open = 0
        let end = rest.firstIndex { character in
          open += character == "{" ? 1 : character == "}" ? -1 : 0
          return open == 0
        }
        guard let end = end ?? rest.lastIndex(of: "}"), depth < 16 else {
          throw Self.malformed("$\(rest)", at: location)
        }
        result += try value(of: rest[..<end].dropFirst(), at: location, conceals: conceals, depth: depth)
        rest = rest[end...].dropFirst()
      } else if case let name = Self.name(in: rest), !name.isEmpty {
        result += try value(of: name, at: location, conceals: conceals, depth: depth)
        rest = rest[name.endIndex...]
      } else {
        result += "$"
        rest = rest.trimmingPrefix("$")
      }
      guard result.utf8.count <= 1 << 20 else {
        throw ScenarioError(at: location, "the string is longer than 1 MiB after interpolation")
      }
    }
    return result + rest
  }

  /// Evaluates a variable expression such as `${NAME:-default}`, given the text between the braces.
  private mutating func value(of body: Substring, at location: FileLocation, conceals: Bool, depth: Int)
    throws(ScenarioError)
    -> String
  {
    let name = String(Self.name(in: body))
    guard !name.isEmpty else { throw Self.malformed("${\(body)}", at: location) }
    let value = lookUp(name)
    let modifier = body.dropFirst(name.count)
    let isMissing = value == nil || modifier.first == ":" && value == ""
    let operation = modifier.trimmingPrefix(":")
    switch (operation.first, isMissing) {
    case ("-", true), ("+", false):
      return try expand(operation.dropFirst(), at: location, conceals: conceals, depth: depth + 1)
    case ("?", true):
      throw ScenarioError(
        at: location, "the variable \(name) has no value: \(quoted(String(operation.dropFirst()), limit: 200))")
    case (nil, true): unset.insert(name)
    case (nil, _), ("-", _), ("+", _), ("?", _): break
    default: throw Self.malformed("${\(body)}", at: location)
    }
    return conceals
      ? conceal(value ?? "", as: VariableReference(files: scope.files[name] ?? [], name: name)) : value ?? ""
  }

  private static func name(in text: Substring) -> Substring {
    text.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") && text.first?.isNumber == false }
  }

  private static func malformed(_ text: String, at location: FileLocation) -> ScenarioError {
    ScenarioError(
      at: location, "found \(quoted(text)); expected a variable such as ${NAME:-default}, or $$ for a dollar sign")
  }
}
