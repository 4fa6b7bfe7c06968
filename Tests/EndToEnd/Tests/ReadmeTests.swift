import Foundation
import Testing

/// Checks that the examples in `README.md` match the program's output. An example is a block that begins with
/// `$ ./faultline`; a line with only an ellipsis stands for any lines.
@Suite("README")
struct ReadmeTests {
  private static let text = [
    "README.md", "docs/guide/1-first-scenario.md", "docs/reference/workloads.md", "docs/reference/identity.md",
    "docs/reference/crdt.md",
    "docs/reference/healing.md",
  ].compactMap {
    try? String(contentsOfFile: "\(Tool.root)/\($0)", encoding: .utf8)
  }.joined()

  /// Commands with their expected output, without the indentation.
  private static let examples: [(command: String, lines: [String])] = {
    var examples: [(command: String, lines: [String])] = []
    var isInside = false
    for line in text.components(separatedBy: "\n") {
      if line.hasPrefix("    $ ./faultline ") {
        examples.append((String(line.dropFirst("    $ ./faultline ".count)), []))
        isInside = true
      } else if line.hasPrefix("    "), isInside {
        examples[examples.count - 1].lines.append(line.trimmingCharacters(in: .whitespaces))
      } else if !line.isEmpty {
        isInside = false
      }
    }
    return examples
  }()

  /// The README's scenario, followed by the scenario of the guide's first chapter.
  private static let yamlBlocks = text.matches(of: /```yaml\n([\s\S]*?)```/).map { String($0.output.1) }

  @Test("The scenario in the README is the one that its command runs")
  func scenario() throws {
    let lines = try String(contentsOfFile: "\(Tool.root)/scenarios/healing/members-die.yaml", encoding: .utf8)
      .split(separator: "\n")
    for line in try #require(Self.yamlBlocks.first).split(separator: "\n") { #expect(lines.contains(line)) }
  }

  /// Hides wall time, which depends on the machine.
  private static func masked(_ line: String) -> String {
    line.trimmingCharacters(in: .whitespaces).replacing(/virtual in .* ·/, with: "virtual in …")
  }

  /// Whether the lines match in this order, with other lines in between only at an ellipsis.
  private static func matches(_ expected: ArraySlice<String>, _ found: ArraySlice<String>) -> Bool {
    guard let line = expected.first else { return found.isEmpty }
    if line == "…" {
      let rest = expected.dropFirst()
      return (found.startIndex...found.endIndex).contains { matches(rest, found[$0...]) }
    }
    return found.first == line && matches(expected.dropFirst(), found.dropFirst())
  }

  @Test(
    "Every example in the README and in some other pages prints the documented output", .slow, arguments: 0..<13)
  func example(number: Int) throws {
    #expect(Self.examples.count == 13)
    let (command, lines) = try #require(Self.examples.indices.contains(number) ? Self.examples[number] : nil)
    let yaml = try #require(Self.yamlBlocks.dropFirst().first)
    try Tool.within { (directory: String) throws -> Void in
      try FileManager.default.createSymbolicLink(
        atPath: "\(directory)/scenarios", withDestinationPath: "\(Tool.root)/scenarios")
      let isMisspelt = lines.contains { $0.contains("'isolat'") }
      try yaml.replacing("isolate", with: isMisspelt ? "isolat" : "isolate")
        .write(toFile: "\(directory)/my-first.yaml", atomically: true, encoding: .utf8)
      let result = try Tool.run(command.split(separator: " ").map(String.init), in: directory)
      let text = result.output.isEmpty ? result.errors : result.output
      let found = text.components(separatedBy: "\n").map(Self.masked).filter { !$0.isEmpty }
      let expected = lines.map(Self.masked).filter { !$0.isEmpty }
      #expect(Self.matches(expected[...], found[...]), "\(command) prints:\n\(text)")
    }
  }

  @Test("The run directories named in the documentation are the ones the program creates", .slow)
  func directories() throws {
    let pages = try FileManager.default.subpathsOfDirectory(atPath: "\(Tool.root)/docs").filter {
      $0.hasSuffix(".md")
    }
    var named: Set<String> = []
    for page in pages {
      let text = try String(contentsOfFile: "\(Tool.root)/docs/\(page)", encoding: .utf8)
      for match in text.matches(of: /results\/runs\/([a-z0-9-]+)\/[0-9]+-[0-9a-f]{8}/) {
        named.insert("\(match.output.0)")
      }
    }
    #expect(!named.isEmpty)
    let scenarios = [
      "members-die": "healing", "leader-crash": "raft", "lazy-fsync": "failing",
      "leader-answers-by-itself": "failing",
    ]
    for directory in named {
      let name = directory.split(separator: "/")[2]
      let place = try #require(scenarios[String(name)], "\(directory): which scenario makes it?")
      try Tool.within { (home: String) throws -> Void in
        let file = "\(Tool.root)/scenarios/\(place)/\(name).yaml"
        _ = try Tool.run("run", file, "--no-report", "--quiet", in: home)
        #expect(FileManager.default.fileExists(atPath: "\(home)/\(directory)"), "\(directory)")
      }
    }
  }
}
