import Foundation
import Testing

@Suite("Documentation")
struct DocumentTests {
  private static let root = HouseTests.sources.deletingLastPathComponent()

  @Test(
    "All Swift code in the tutorials is part of a test or an example",
    arguments: [("your-own-nodes", 4), ("replication", 3)])
  func swiftCode(name: String, least: Int) throws {
    let page = try String(contentsOf: Self.root.appendingPathComponent("docs/\(name).md"), encoding: .utf8)
    let folders = ["Tests/FaultlineTests", "Examples"].map { Self.root.appendingPathComponent($0) }
    let code = try folders.flatMap { folder in
      try FileManager.default.subpathsOfDirectory(atPath: folder.path)
        .filter { $0.hasSuffix(".swift") && !$0.contains(".build/") }
        .map { try String(contentsOf: folder.appendingPathComponent($0), encoding: .utf8) }
    }
    let blocks = page.replacingOccurrences(of: "/path/to/faultline", with: "../..").components(
      separatedBy: "```swift\n"
    ).dropFirst().map { $0.components(separatedBy: "```")[0] }
    #expect(blocks.count >= least)
    for block in blocks { #expect(code.contains { $0.contains(block) }, "\(block)") }
  }

  @Test(
    "Every public declaration of the library has a comment", arguments: ["Faultline", "FaultlineTesting", "Live"])
  func comments(module: String) throws {
    // Their comments are in the protocol.
    let inherited = ["init(stringLiteral", "provideScope", "var description", "let description"]
    for (name, lines) in try HouseTests.files(of: module) {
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
