import FaultlinePrimitives

extension String {
  /// The string with `${` escaped, so that a server scenario does not interpret any part of it as a placeholder.
  package var escapingPlaceholders: String { replacing("${", with: "${dollar}{") }
}

/// Serializes trees and strings as canonical YAML.
package enum CanonicalYAML {
  package static func list(_ elements: [String]) -> String { "[" + elements.joined(separator: ", ") + "]" }

  package static func moment(_ instant: Instant) -> String { Units.text(instant - .zero) }

  /// Returns any part of a scenario as YAML on one line.
  package static func flow(_ tree: Tree) -> String {
    if tree.isNull { return "null" }
    return switch tree.content {
    case .text(let text, let plain): plain && isPlain(text) ? text : quoted(text)
    case .list(let elements): list(elements.map(flow))
    case .map(let entries): "{" + entries.map { "\(key(of: $0)): \(flow($0.value))" }.joined(separator: ", ") + "}"
    }
  }

  /// Returns the text of a file.
  package static func document(_ tree: Tree) -> String { lines(tree).map { $0 + "\n" }.joined() }

  private static func lines(_ tree: Tree) -> [String] {
    func indented(_ lines: some Sequence<String>) -> [String] { lines.map { "  " + $0 } }
    switch tree.content {
    case .map(let entries) where tree.isBlock:
      return entries.flatMap { entry -> [String] in
        guard entry.value.isBlock else { return ["\(key(of: entry)): \(flow(entry.value))"] }
        return ["\(key(of: entry)):"] + indented(lines(entry.value))
      }
    case .list(let elements) where tree.isBlock:
      return elements.map(lines).flatMap { ["- " + $0[0]] + indented($0.dropFirst()) }
    default: return [flow(tree)]
    }
  }

  private static func key(of entry: Tree.Entry) -> String {
    entry.quotesKey || !isPlain(entry.key) ? quoted(entry.key) : entry.key
  }

  /// Whether a string can be written without quotes in any position.
  package static func isPlain(_ text: String) -> Bool {
    let isSafe = text.utf8.allSatisfy { byte in
      (97...122).contains(byte) || (65...90).contains(byte) || (48...57).contains(byte)
        || "._%/+-".utf8.contains(byte)
    }
    return isSafe && !text.isEmpty && text != "-" && !text.hasPrefix("---") && !text.hasPrefix("%")
  }

  // MARK: Strings

  /// Whether a YAML parser could read a name as something other than a string.
  package static func isAmbiguous(_ name: String) -> Bool {
    let others = ["null", "true", "false", "yes", "no", "on", "off", "y", "n"]
    let digit = name.utf8.first.map { (48...57).contains($0) } ?? true
    return digit || others.contains(name)
  }

  /// Serializes any string as a single-line, double-quoted scalar.
  package static func quoted(_ text: String) -> String {
    var result = "\""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\"": result += "\\\""
      case "\\": result += "\\\\"
      case "\n": result += "\\n"
      case "\t": result += "\\t"
      case " "..."~": result.unicodeScalars.append(scalar)
      default: result += escaped(scalar)
      }
    }
    return result + "\""
  }

  private static func escaped(_ scalar: Unicode.Scalar) -> String {
    let value = scalar.value
    let separator = (0x2028...0x2029).contains(value)
    // Printable characters are kept. All others are escaped.
    let isPrintable =
      (0xA1...0xD7FF).contains(value) || (0xE000...0xFDCF).contains(value)
      || (0xFDF0...0xFEFE).contains(value) || (0xFF00...0xFFFD).contains(value)
      || (0x10000...0x1FFFD).contains(value)
    // Characters that change the text direction are escaped too. The zero-width joiner is kept for emoji.
    let isFormatControl = scalar.properties.generalCategory == .format && scalar != "\u{200D}"
    guard separator || isFormatControl || !isPrintable else { return String(scalar) }
    let code = String(value, radix: 16, uppercase: true)
    return "\\U" + String(repeating: "0", count: 8 - code.count) + code
  }
}

// MARK: - Building trees

extension Tree: CustomStringConvertible {
  package typealias Pairs = [(key: String, value: Tree)]

  /// The location of values that no file contains.
  package static let unlocated = FileLocation(file: "")

  package var description: String { CanonicalYAML.flow(self) }

  /// A keyword or a quantity.
  package static func plain(_ text: String) -> Tree { Tree(location: unlocated, content: .text(text, plain: true)) }
  package static func number(_ number: some BinaryInteger) -> Tree { plain(String(number)) }
  package static func duration(_ duration: Nanoseconds) -> Tree { plain(Units.text(duration)) }
  /// Any text, which is written in quotes.
  package static func string(_ text: String) -> Tree {
    Tree(location: unlocated, content: .text(text, plain: false))
  }
  /// A name, which is written in quotes only if it needs them.
  package static func word(_ name: String) -> Tree { CanonicalYAML.isAmbiguous(name) ? string(name) : plain(name) }
  package static func list(_ elements: [Tree]) -> Tree { Tree(location: unlocated, content: .list(elements)) }

  /// - Parameter quotesKey: whether to write a key in quotes even if it needs none.
  package static func map(_ pairs: Pairs, quoting quotesKey: (String) -> Bool = { _ in false }) -> Tree {
    let entries = pairs.map { key, value in
      var entry = Entry(key: key, location: unlocated, value: value)
      entry.quotesKey = quotesKey(key)
      return entry
    }
    return Tree(location: unlocated, content: .map(entries))
  }

  /// A map whose keys are any text, in their sort order.
  package static func map(sorting values: [String: Tree]) -> Tree {
    map(values.sorted { $0.key < $1.key }, quoting: { _ in true })
  }

  /// A map with one entry.
  package static func map(_ key: String, _ value: Tree) -> Tree { map([(key, value)]) }

  /// The tree with each entry or element on a line of its own.
  package var block: Tree {
    var tree = self
    tree.isBlock = true
    return tree
  }

  /// Returns a parsed tree as it would be written. Two trees are then equal if they have the same canonical YAML.
  package func canonical(at location: FileLocation = Tree.unlocated) -> Tree {
    let content: Content =
      switch self.content {
      case .text where isNull: .text("null", plain: true)
      case .text(let text, let plain): .text(text, plain: plain && CanonicalYAML.isPlain(text))
      case .list(let elements): .list(elements.map { $0.canonical(at: location) })
      case .map(let entries):
        .map(entries.map { Entry(key: $0.key, location: location, value: $0.value.canonical(at: location)) })
      }
    return Tree(location: location, content: content)
  }

  /// A distribution as `5ms`, `1ms..5ms` or a map. Parsing the result gives an equal distribution.
  package static func distribution(_ distribution: Distribution) -> Tree {
    func named(_ kind: String, _ parameters: [(String, Nanoseconds)]) -> Tree {
      map(kind, map(parameters.map { ($0, duration($1)) }))
    }
    return switch distribution {
    case .constant(let value): duration(value)
    case .uniform(let low, let high): plain("\(Units.text(low))..\(Units.text(high))")
    case .exponential(let minimum, let mean): named("exponential", [("mean", mean), ("min", minimum)])
    case .truncatedNormal(let mean, let deviation, let low, let high):
      named("normal", [("mean", mean), ("deviation", deviation), ("min", low), ("max", high)])
    case .logNormal(let minimum, let median, let p99):
      named("lognormal", [("median", median), ("p99", p99)] + (minimum > .zero ? [("min", minimum)] : []))
    }
  }
}
