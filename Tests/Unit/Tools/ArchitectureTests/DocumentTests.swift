import Foundation
import Testing

@Suite("Documentation")
struct DocumentTests {
  private static let root = ArchitectureTests.sources.deletingLastPathComponent()

  private static func text(_ path: String) throws -> String {
    try String(contentsOf: root.appendingPathComponent(path), encoding: .utf8)
  }

  private static func pages(in directory: String) throws -> [String] {
    try FileManager.default.subpathsOfDirectory(atPath: "\(root.path)/\(directory)").filter {
      // The subdirectories of `results` hold run artifacts.
      $0.hasSuffix(".md") && (directory == "docs" || !$0.contains("/"))
    }
  }

  @Test("The index of the documentation names every page")
  func index() throws {
    let index = try Self.text("docs/README.md")
    for page in try Self.pages(in: "docs") where page != "README.md" { #expect(index.contains("(\(page))")) }
    for page in try Self.pages(in: "results") { #expect(index.contains("(../results/\(page))")) }
  }

  @Test("Every link between documents leads to a file")
  func links() throws {
    let pages = try ["docs", "results"].flatMap { directory in try Self.pages(in: directory).map { (directory, $0) }
    }
    for (directory, page) in pages + [(".", "README.md")] {
      let parent = Self.root.appendingPathComponent("\(directory)/\(page)").deletingLastPathComponent().path
      for link in try Self.text("\(directory)/\(page)").matches(of: /\]\(([\w.\/-]+)[#)]/) {
        #expect(
          FileManager.default.fileExists(atPath: "\(parent)/\(link.1)"), "\(page): \(link.1)")
      }
    }
  }

  @Test(
    "All Swift code in the tutorials is part of a test or an example",
    arguments: [
      ("how-to/your-own-nodes", 4), ("reference/crdt", 3), ("reference/workloads", 1), ("how-to/policies", 1),
      ("how-to/raft-variants", 3),
    ])
  func swiftCode(name: String, least: Int) throws {
    let page = try String(contentsOf: Self.root.appendingPathComponent("docs/\(name).md"), encoding: .utf8)
    let directories = ["Tests/Unit/Library/FaultlineTests", "Examples"].map { Self.root.appendingPathComponent($0) }
    let code = try directories.flatMap { directory in
      try FileManager.default.subpathsOfDirectory(atPath: directory.path)
        .filter { $0.hasSuffix(".swift") && !$0.contains(".build/") }
        .map { try String(contentsOf: directory.appendingPathComponent($0), encoding: .utf8) }
    }
    let blocks = page.replacingOccurrences(of: "/path/to/faultline", with: "../..").components(
      separatedBy: "```swift\n"
    ).dropFirst().map { $0.components(separatedBy: "```")[0] }
    #expect(blocks.count >= least)
    for block in blocks { #expect(code.contains { $0.contains(block) }, "\(block)") }
  }

  @Test("The client that the documentation shows is the one that a scenario runs")
  func client() throws {
    #expect(try Self.text("docs/how-to/clients.md").contains(Self.text("scenarios/servers/workloads/lists.py")))
  }

  @Test(
    "Every public declaration of the library has a comment",
    arguments: ["Library/Faultline", "Library/Testing", "Live/Live"])
  func comments(module: String) throws {
    // Their comments are in the protocol.
    let inherited = ["init(stringLiteral", "provideScope", "var description", "let description"]
    for (name, lines) in try ArchitectureTests.files(of: module) {
      var isDefault = false
      for (number, line) in lines.enumerated() {
        if line.hasPrefix("extension ") { isDefault = line.hasSuffix("Node {") }
        if line == "}" { isDefault = false }
        let code = line.drop { $0 == " " }
        guard code.hasPrefix("public "), !isDefault, !inherited.contains(where: { code.contains($0) }) else {
          continue
        }
        let before = lines[..<number].last { !$0.drop { $0 == " " }.hasPrefix("@") } ?? ""
        #expect(before.drop { $0 == " " }.hasPrefix("///"), "\(name):\(number + 1): \(code)")
      }
    }
  }
}
