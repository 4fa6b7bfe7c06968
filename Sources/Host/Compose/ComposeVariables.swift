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
    /// The number of the env file that defines each of the added variables.
    fileprivate var files: [String: Int] = [:]
  }

  var scope = Scope()
  var values: [String: String] { scope.values }
  /// The variables that were used but have neither a value nor a default.
  private(set) var unset: Set<String> = []
  var secretFiles: Set<String> = []
  private var dotenv: String?
  private var envFiles: [String] = []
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
    scope.values.merge(try read(file: file)) { own, _ in own }
  }

  /// Loads the env files of an included project. Variables that already have a value keep it.
  mutating func addDefaults(from paths: [String]) throws(ScenarioError) {
    let outer = values
    for path in paths {
      let number = number(ofFile: path)
      for (name, value) in try read(file: path) where outer[name] == nil {
        scope.values[name] = value
        scope.files[name] = number
      }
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
    referenced.values.reduce(text) { $0.replacingBytes(of: $1.reference.marked, with: $1.value) }
  }

  /// Reads an env file and returns its variables, keyed by name. Each value is replaced with a reference to the
  /// variable, so that secrets are not copied into the scenario.
  mutating func references(inFile path: String) throws(ScenarioError) -> [String: String] {
    let number = number(ofFile: path)
    var references: [String: String] = [:]
    for (name, value) in try read(file: path) {
      references[name] = conceal(value, as: VariableReference(file: number, name: name))
    }
    return references
  }

  /// Resolves an `environment` entry that has no explicit value. The entry is either a variable name or a reference
  /// that expands to `NAME=value`.
  mutating func assignment(_ entry: String) -> (name: String, value: String?) {
    let text = revealed(entry)
    let name = String(text.prefix { $0 != "=" })
    guard name == text else { return (name, String(text.dropFirst(name.count + 1))) }
    guard let value = values[name] else { return (name, nil) }
    return (name, conceal(value, as: VariableReference(file: scope.files[name], name: name)))
  }

  /// Rewrites a command line so that spaces and quotes inside variable values appear literally. A reference to such
  /// a value becomes one reference per word. This is needed because Compose splits a command line into arguments
  /// after it interpolates variables.
  mutating func exposingSeparators(in commandLine: String) -> String {
    var result = commandLine
    for (reference, value) in referenced.values where reference.word == nil {
      let words = VariableReference.words(of: value)
      guard words != [value[...]] else { continue }
      var replacement = ""
      var end = value.startIndex
      for (index, word) in words.enumerated() {
        replacement += value[end..<word.startIndex]
        replacement += conceal(
          String(word), as: VariableReference(file: reference.file, name: reference.name, word: index + 1))
        end = word.endIndex
      }
      result = result.replacingBytes(of: reference.marked, with: replacement + value[end...])
    }
    return result
  }

  /// Builds the scenario's `variables` section, which lists the referenced variables and the files that define
  /// them. Returns nil if the scenario uses no variables or secret files.
  func sources(usedIn scenario: Tree) -> Tree? {
    let text = CanonicalYAML.flow(scenario)
    let used = referenced.keys.filter { reference in text.withCString { strstr($0, "${\(reference)}") != nil } }
    guard !used.isEmpty || !secretFiles.isEmpty else { return nil }
    let lists = ["references": used.sorted(), "env_files": envFiles, "secret_files": secretFiles.sorted()]
    var keys = lists.mapValues { Tree($0, at: scenario.location) }
    keys["dotenv"] = dotenv.map { Tree($0, at: scenario.location) }
    return Tree(keys, at: scenario.location)
  }

  // MARK: Interpolation

  /// Parses `NAME=value` lines. A quoted value can span several lines.
  mutating func read(file: String) throws(ScenarioError) -> [String: String] {
    let outer = values
    defer { scope.values = outer }
    var found: [String: String] = [:]
    let text = try SourceText.read(path: file).replacing("\r\n", with: "\n") + "\n"
    let assignment =
      /\h*(?:export\h+)?([\w.-]+)\h*(?:[=:]\h*(?:'([^']*)'|"((?:\\.|[^"\\])*)"|([^'"\s].*?|)))?(?:\h+#.*)?\h*\n/
    var rest = text[...]
    while !rest.isEmpty {
      if let comment = rest.prefixMatch(of: /\h*(?:#.*)?\n/) {
        rest = rest[comment.range.upperBound...]
        continue
      }
      let location = FileLocation(file: file, line: 1 + text.utf8[..<rest.startIndex].count { $0 == 10 })
      guard let (line, key, single, double, plain) = rest.prefixMatch(of: assignment)?.output else {
        throw ScenarioError(
          at: location, "found \(quoted(String(rest.prefix { $0 != "\n" }))); expected NAME=value")
      }
      rest = rest[line.endIndex...]
      let name = String(key)
      found[name] = single.map(String.init) ?? outer[name]
      let unescaped = double?.replacing(/\\(["\\nt$])/) { ["n": "\n", "t": "\t", "$": "$$"][$0.1] ?? $0.1 }
      if let text = unescaped ?? plain { found[name] = try expand(text, at: location) }
      scope.values[name] = outer[name] ?? found[name]
    }
    return found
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
        guard let end, depth < 16 else { throw Self.malformed("$\(rest)", at: location) }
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
    let value = values[name]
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
    return conceals ? conceal(value ?? "", as: VariableReference(file: scope.files[name], name: name)) : value ?? ""
  }

  private static func name(in text: Substring) -> Substring {
    text.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") && text.first?.isNumber == false }
  }

  private static func malformed(_ text: String, at location: FileLocation) -> ScenarioError {
    ScenarioError(
      at: location, "found \(quoted(text)); expected a variable such as ${NAME:-default}, or $$ for a dollar sign")
  }
}
