import FaultlineTestTraits
import Foundation
import Testing

/// Architecture rules, checked by reading the sources.
@Suite("Architecture rules")
struct ArchitectureTests {
  static let sources = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    .deletingLastPathComponent()
    .deletingLastPathComponent().deletingLastPathComponent().appendingPathComponent("Sources")

  /// The layers, which are the directories in `Sources`, from lowest to highest.
  static let layers = [
    "Base", "Protocols", "Simulation", "Checking", "Host", "Programs", "Reporting", "Campaigns", "Live", "Library",
    "Tools",
  ]

  /// All modules, such as `Protocols/Raft`.
  static let modules = layers.flatMap { layer in
    let directory = sources.appendingPathComponent(layer).path
    return ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []).sorted().map {
      "\(layer)/\($0)"
    }
  }

  /// The modules that a simulation runs, except those that need the operating system.
  static let pure = modules.prefix { !$0.hasPrefix("Reporting/") }.filter {
    ![
      "Base/System", "Base/DataFiles", "Protocols/Certificates", "Protocols/Policies",
      "Simulation/ScenarioLanguage", "Checking/Run",
      "Checking/HistoryChecking", "Host/Processes", "Host/Compose",
    ].contains($0)
  }

  static func layer(of module: String) -> String { String(module.prefix { $0 != "/" }) }

  static func files(of module: String) throws -> [(name: String, lines: [String])] {
    let directory = sources.appendingPathComponent(module)
    return try FileManager.default.subpathsOfDirectory(atPath: directory.path).filter { $0.hasSuffix(".swift") }.map
    {
      let text = try String(contentsOf: directory.appendingPathComponent($0), encoding: .utf8)
      return ("\(module)/\($0)", text.components(separatedBy: "\n"))
    }
  }

  /// The modules of this package that each module imports.
  static let imports: [String: Set<String>] = {
    let byName = Dictionary(uniqueKeysWithValues: modules.map { (name(of: $0), $0) })
    let pairs = modules.map { module in
      let lines = ((try? files(of: module)) ?? []).flatMap(\.lines).filter { $0.contains("import ") }
      let names = lines.compactMap { $0.wholeMatch(of: /\s*(?:@_exported )?import (\w+)/)?.1 }
      return (module, Set(names.compactMap { byName[String($0)] }))
    }
    return Dictionary(uniqueKeysWithValues: pairs)
  }()

  /// The name under which a module is imported.
  private static func name(of module: String) -> String {
    let directory = module.split(separator: "/")[1]
    if directory.contains(/^C[A-Z][a-z]/) { return "CFaultline\(directory.dropFirst())" }
    if layer(of: module) == "Programs" { return "Faultline\(directory)Program" }
    return directory == "Faultline" ? "Faultline" : "Faultline\(directory)"
  }

  private static func closure(of start: String, _ edges: [String: Set<String>]) -> Set<String> {
    var reached = edges[start] ?? []
    while case let next = reached.union(reached.flatMap { edges[$0] ?? [] }), next != reached { reached = next }
    return reached
  }

  private static func architecture() throws -> String {
    let page = sources.deletingLastPathComponent().appendingPathComponent("docs/internals/architecture.md")
    return try String(contentsOf: page, encoding: .utf8)
  }

  @Test("A module imports nothing from a higher layer")
  func downwards() throws {
    let names = try FileManager.default.contentsOfDirectory(atPath: Self.sources.path)
    #expect(Set(names) == Set(Self.layers + ["release.profdata"]))
    let height = { Self.layers.firstIndex(of: Self.layer(of: $0))! }
    for (module, imports) in Self.imports {
      for other in imports { #expect(height(other) <= height(module), "\(module) imports \(other)") }
    }
  }

  @Test("Only the tools and live clusters import a program")
  func leaves() {
    for (module, imports) in Self.imports where !["Tools", "Live"].contains(Self.layer(of: module)) {
      #expect(imports.filter { Self.layer(of: $0) == "Programs" || $0 == "Host/Machine" } == [], "\(module)")
    }
  }

  @Test("The library does not depend on programs, process hosting or search")
  func library() {
    let needed = Self.closure(of: "Library/Testing", Self.imports)
    #expect(needed.contains("Simulation/Kernel"))
    #expect(needed.isDisjoint(with: ["Host/Processes", "Campaigns/Fuzzer", "Protocols/Raft"]))
    #expect(!needed.contains { ["Programs", "Live", "Tools"].contains(Self.layer(of: $0)) })
  }

  @Test("The engine depends on no protocols except RPC and Storage, and reports do not depend on runs")
  func independentModules() {
    let protocols = Self.closure(of: "Simulation/Engine", Self.imports).filter { Self.layer(of: $0) == "Protocols" }
    #expect(protocols == ["Protocols/RPC", "Protocols/Storage"])
    #expect(!Self.closure(of: "Campaigns/Store", Self.imports).contains("Checking/Run"))
    #expect(!Self.closure(of: "Reporting/HTML", Self.imports).contains("Checking/Run"))
  }

  @Test("The architecture diagram shows every module and matches the imports")
  func diagram() throws {
    var below: [String: Set<String>] = [:]
    for (module, imports) in Self.imports {
      let layer = Self.layer(of: module)
      below[layer, default: []].formUnion(imports.map(Self.layer).filter { $0 != layer })
    }
    var picture = "```mermaid\nflowchart TD\n"
    for layer in Self.layers.reversed() {
      let names = Self.modules.filter { Self.layer(of: $0) == layer }.map { $0.dropFirst(layer.count + 1) }
      picture += "  \(layer)[\"<b>\(layer)</b><br>\(names.joined(separator: ", "))\"]\n"
      // Transitive dependencies are omitted.
      let indirect = below[layer]!.flatMap { Self.closure(of: $0, below) }
      for other in below[layer]!.subtracting(indirect).sorted() { picture += "  \(layer) --> \(other)\n" }
    }
    #expect(
      try Self.architecture().contains(picture + "```"), "docs/internals/architecture.md should have:\n\(picture)")
  }

  @Test(
    "Code that a simulation runs uses no real time, randomness, concurrency or Foundation", .slow, arguments: pure)
  func nothingAmbient(target: String) throws {
    let banned = [
      "import Foundation", "import Glibc", "import Dispatch", "import Synchronization", "Date(", ".now", ".random(",
      ".shuffled(", ".randomElement(", "SystemRandomNumberGenerator", "Task {", "Task.", "async ", "await ",
      "DispatchQueue", "getenv", "ProcessInfo", "nonisolated(unsafe)", "print(",
    ]
    for (name, lines) in try Self.files(of: target) {
      for (number, line) in lines.enumerated() {
        // `simulation.now` is virtual time.
        let code = line.components(separatedBy: "//")[0].replacingOccurrences(of: "simulation.now", with: "")
        for word in banned { #expect(!Self.contains(word, code), "\(name):\(number + 1) has \(word)") }
      }
    }
  }

  /// Whether a line of code contains `word`, other than as the suffix of a longer word.
  private static func contains(_ word: String, _ code: String) -> Bool {
    guard strstr(code, word) != nil else { return false }
    return code.ranges(of: word).contains { occurrence in
      let isLonger =
        occurrence.lowerBound > code.startIndex && code[code.index(before: occurrence.lowerBound)].isLetter
      return !(isLonger && word.first!.isLetter)
    }
  }

  @Test("Every purpose of a random choice has a unique number")
  func purposes() throws {
    var locations: [Substring: [String]] = [:]
    for target in Self.modules {
      for (name, lines) in try Self.files(of: target) {
        for line in lines where strstr(line, "Purpose(") != nil {
          guard let found = line.firstMatch(of: /Purpose\((\d+), "/) else { continue }
          locations[found.1, default: []].append(name)
        }
      }
    }
    #expect(locations.count > 20)
    for (number, files) in locations { #expect(files.count == 1, "\(number) is in \(files)") }
  }

  static let maxTypeLines = 1_500
  /// The ceilings of the types that exceed `maxTypeLines`. Lower a ceiling when its type shrinks, and never raise it.
  static let largeTypes = ["Simulation/Engine": ["Simulation": 3_750]]
  /// How far a ceiling in `largeTypes` may be above its type's size.
  static let maxSlack = 200

  /// Returns the number of lines in the declaration and the extensions of each top-level type, including nested
  /// types. Relies on swift-format's layout, in which only top-level declarations are not indented.
  private static func typeSizes(in lines: [String]) -> [String: Int] {
    let keywords: Set<Substring> = ["struct", "class", "enum", "actor", "protocol", "extension"]
    var sizes: [String: Int] = [:]
    var current: (name: String, start: Int)?
    for (number, line) in lines.enumerated() {
      guard let first = line.utf8.first, first != UInt8(ascii: " "), first != UInt8(ascii: "/") else { continue }
      if current == nil,
        let word = line.split(separator: " ").drop(while: { !keywords.contains($0) }).dropFirst().first
      {
        current = (String(word.prefix { $0.isLetter || $0.isNumber || $0 == "_" }), number)
      }
      guard let type = current, line == "}" || number == type.start && line.hasSuffix("}") else { continue }
      sizes[type.name, default: 0] += number - type.start + 1
      current = nil
    }
    return sizes
  }

  @Test("The size of a type includes its extensions and nested types, and nothing between them")
  func typeSize() {
    let source = """
      /// A struct with a comment.
      @usableFromInline package struct Box<Value>: Sendable
      where Value: Sendable {
        enum Inner {
        }
      #if DEBUG
      #endif
      }

      func free() {
      }

      extension Box: Equatable {}
      final class Other {}
      extension Box.Inner {
      }
      """
    #expect(Self.typeSizes(in: source.components(separatedBy: "\n")) == ["Box": 10, "Other": 1])
  }

  @Test("No type exceeds its limit of lines", arguments: modules.filter { $0 != "Live/LiveProtocol" })
  func typeLimit(module: String) throws {
    let sizes = Self.typeSizes(in: try Self.files(of: module).flatMap(\.lines))
    let ceilings = Self.largeTypes[module] ?? [:]
    for (type, size) in sizes {
      #expect(size <= ceilings[type] ?? Self.maxTypeLines, "move a part of \(type) and its state into a new type")
    }
    for (type, ceiling) in ceilings {
      let size = sizes[type] ?? 0
      #expect(size > Self.maxTypeLines, "remove \(type) from largeTypes")
      #expect(ceiling - size <= Self.maxSlack, "lower the ceiling of \(type)")
    }
  }

  @Test("Each function in the architecture document is in the stated file")
  func map() throws {
    let map = try Self.architecture()
    let locations = map.matches(of: /`\w+\.(\w+)` in `([\w\/+]+\.swift)`/)
    #expect(locations.count > 7)
    for occurrence in locations {
      let member = occurrence.output.1
      let file = occurrence.output.2
      let text = try String(contentsOf: Self.sources.appendingPathComponent("\(file)"), encoding: .utf8)
      #expect(text.contains("func \(member)(") || text.contains("var \(member):"), "\(member) in \(file)")
    }
  }

  @Test("Each source path in the architecture document exists")
  func paths() throws {
    let paths = try Self.architecture().matches(of: /`([A-Z]\w+\/[\w\/+.]+)`/).map { String($0.1) }
    #expect(paths.count > 40)
    for path in paths {
      let base = path.contains(/^(Tests|Benchmarks)\//) ? Self.sources.deletingLastPathComponent() : Self.sources
      #expect(FileManager.default.fileExists(atPath: base.appendingPathComponent(path).path), "\(path)")
    }
  }
}
