import Foundation
import Testing

/// Architecture rules, checked by reading the sources.
@Suite("Architecture rules")
struct HouseTests {
  static let sources = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    .deletingLastPathComponent().appendingPathComponent("Sources")

  static let protocols: Set = [
    "Telemetry", "Compression", "RPC", "Raft", "CRDT", "Membership", "Routing", "ControlLoop", "Sockets", "Node",
    "Identity",
  ]
  /// Floor 2.
  static let world: Set = [
    "Kernel", "Language", "World", "Outcomes", "KeyValue", "Histories", "RaftHosting", "Transcripts", "Scenarios",
    "Replication",
  ]
  /// Floor 3: one for each folder in `Sources/Programs`.
  static let programs: Set<String> = {
    let folder = sources.appendingPathComponent("Programs").path
    return Set(((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).map { "\($0)Program" })
  }()

  /// The targets of this package that each target of floors 0 to 4 may import.
  static let allowed: [String: Set<String>] = {
    let experiments = world.union(["Primitives", "Telemetry", "Compression", "RPC", "Node"])
    var allowed: [String: Set<String>] = [
      "Primitives": [],
      "Compression": [],
      "Node": ["Primitives", "Telemetry"],
      // Cryptography, which needs the randomness of the machine.
      "Certificates": ["Primitives", "Identity"],
      "Kernel": ["Primitives"],
      "Language": ["Primitives"],
      "World": ["Primitives", "Telemetry", "Language", "Node", "RPC", "Kernel"],
      "Outcomes": ["Primitives", "World"],
      "KeyValue": ["Primitives", "Telemetry", "Node"],
      "Histories": ["Primitives"],
      "RaftHosting": ["Primitives", "Language", "Node", "Raft"],
      "Replication": ["CRDT", "Compression"],
      "Transcripts": ["Primitives", "Raft"],
      "Scenarios": ["Primitives", "Telemetry", "Language", "Node", "RPC", "World", "Outcomes", "KeyValue"],
      // Real processes, which need the machine.
      "Processes": ["Primitives", "Language", "Node", "Sockets"],
      "ScenarioLanguage": experiments.union(programs),
      "Experiments": experiments.union(["ScenarioLanguage"]),
      "Reports": ["Primitives", "Telemetry", "Node", "World", "Histories", "Outcomes"],
      "Pages": ["Primitives", "World", "Outcomes", "Reports"],
      "Results": ["Primitives", "World", "Outcomes", "Reports", "Pages"],
      "Observability": experiments.union(["ScenarioLanguage", "Experiments", "Reports", "Results"]),
      // Published experiments are about Raft.
      "Yardsticks": experiments.union(["RaftKVProgram", "ScenarioLanguage", "Experiments", "Reports", "Results"]),
      "Mutants": ["Primitives", "Experiments"],
      "Faultline": experiments.union(["HostedProgram", "ScenarioLanguage", "Experiments", "Reports", "Pages"]),
      "Recordings": experiments.union(["RaftKVProgram", "ScenarioLanguage", "Experiments"]),
      "LiveHost": experiments.union(["RaftKVProgram", "Reports", "Recordings"]),
      "Live": experiments.union([
        "Raft", "RaftKVProgram", "ScenarioLanguage", "Experiments", "Reports", "Observability", "Recordings",
        "LiveHost", "Identity", "Certificates",
      ]),
      "FaultlineTesting": ["Faultline"],
    ]
    for each in protocols where allowed[each] == nil { allowed[each] = ["Primitives"] }
    for program in programs { allowed[program] = protocols.union(world).union(["Primitives"]) }
    for program in ["ExternalProgram", "ServerProgram"] { allowed[program]!.insert("Processes") }
    allowed["IdentityProgram"]!.insert("Certificates")
    return allowed
  }()

  /// Floors 0 to 3.
  static let pure = protocols.union(world).union(programs).union(["Primitives"]).sorted()

  static func files(of target: String) throws -> [(name: String, lines: [String])] {
    let isProgram = programs.contains(target)
    let folder = sources.appendingPathComponent(isProgram ? "Programs/\(target.dropLast("Program".count))" : target)
    return try FileManager.default.subpathsOfDirectory(atPath: folder.path).filter { $0.hasSuffix(".swift") }.map {
      let text = try String(contentsOf: folder.appendingPathComponent($0), encoding: .utf8)
      return ("\(target)/\($0)", text.components(separatedBy: "\n"))
    }
  }

  @Test("A target imports only the targets listed for it", arguments: allowed.keys.sorted())
  func imports(target: String) throws {
    let ours = Set(Self.allowed.keys)
    for (name, lines) in try Self.files(of: target) {
      for line in lines where line.hasPrefix("import ") {
        let module = String(line.dropFirst("import ".count))
        if ours.contains(module) { #expect(Self.allowed[target]!.contains(module), "\(name) imports \(module)") }
      }
    }
  }

  @Test("`ScenarioLanguage` imports programs in a single file only")
  func oneList() throws {
    #expect(Self.programs.count >= 4)
    for (name, lines) in try Self.files(of: "ScenarioLanguage")
    where name != "ScenarioLanguage/Scenario+Programs.swift" {
      #expect(!lines.contains { line in Self.programs.contains { line == "import \($0)" } }, "\(name)")
    }
  }

  @Test("Code below the experiments uses no real time, randomness, concurrency or Foundation", arguments: pure)
  func nothingAmbient(target: String) throws {
    let banned = [
      "import Foundation", "import Glibc", "import Dispatch", "import Synchronization", "Date(", ".now", ".random(",
      ".shuffled(", ".randomElement(", "SystemRandomNumberGenerator", "Task {", "Task.", "async ", "await ",
      "DispatchQueue", "getenv", "ProcessInfo", "nonisolated(unsafe)", "print(",
    ]
    for (name, lines) in try Self.files(of: target) {
      for (number, line) in lines.enumerated() {
        let code = line.components(separatedBy: "//")[0]
        for word in banned { #expect(!Self.contains(word, code), "\(name):\(number + 1) has \(word)") }
      }
    }
  }

  /// Whether a line of code contains this word, and not as the end of a longer one.
  private static func contains(_ word: String, _ code: String) -> Bool {
    code.ranges(of: word).contains { place in
      let isLonger = place.lowerBound > code.startIndex && code[code.index(before: place.lowerBound)].isLetter
      return !(isLonger && word.first!.isLetter)
    }
  }

  @Test("Every purpose of a random choice has a unique number")
  func purposes() throws {
    var places: [Substring: [String]] = [:]
    for target in Self.allowed.keys {
      for (name, lines) in try Self.files(of: target) {
        for line in lines {
          guard let found = line.firstMatch(of: /Purpose\((\d+), "/) else { continue }
          places[found.1, default: []].append(name)
        }
      }
    }
    #expect(places.count > 20)
    for (number, files) in places { #expect(files.count == 1, "\(number) is in \(files)") }
  }

  @Test("No source file has more than 400 lines", arguments: allowed.keys.sorted())
  func length(target: String) throws {
    for (name, lines) in try Self.files(of: target) { #expect(lines.count <= 400, "\(name)") }
  }

  @Test("Each function that the map names is in the file that it names")
  func map() throws {
    let docs = Self.sources.deletingLastPathComponent().appendingPathComponent("docs/architecture.md")
    let map = try String(contentsOf: docs, encoding: .utf8)
    let places = map.matches(of: /`\w+\.(\w+)` in `([\w\/+]+\.swift)`/)
    #expect(places.count > 7)
    for place in places {
      let (member, file) = (place.output.1, place.output.2)
      let text = try String(contentsOf: Self.sources.appendingPathComponent("\(file)"), encoding: .utf8)
      #expect(text.contains("func \(member)(") || text.contains("var \(member):"), "\(member) in \(file)")
    }
  }
}
