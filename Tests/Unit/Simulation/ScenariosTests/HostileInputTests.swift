import FaultlineConfiguration
import FaultlineScenarioLanguage
import FaultlineTestTraits
import Foundation
import Testing

@Suite struct HostileInputTests {
  @Test(arguments: HostileInput.all)
  func `an invalid scenario is rejected with the right position and message`(_ input: HostileInput) {
    let diagnostic = #expect(throws: ScenarioError.self) {
      try ScenarioReader.read(text: input.text, file: "a.yaml")
    }
    #expect(diagnostic?.description == "a.yaml:" + input.diagnostic)
  }

  @Test(
    .slow,
    arguments: [
      "- ", "? ", "[", "{", "{a: [", "[a: ", "{? ", "- ? ", "&a [", "!!seq [", "!", "&", "*", "'", "\"", "%", "|",
      "> ",
    ])
  func `a token repeated a hundred thousand times is rejected without a crash`(_ part: String) {
    let text = String(repeating: part, count: 100_000)
    #expect(throws: ScenarioError.self) { try ScenarioReader.read(text: text, file: "a.yaml") }
    #expect(throws: ScenarioError.self) { try ScenarioReader.read(text: "name: " + text + "\n", file: "a.yaml") }
  }

  @Test func `fourteen hundred nested maps are rejected`() {
    let text = (0..<1_400).map { String(repeating: " ", count: $0) + "a:\n" }.joined()
    let diagnostic = #expect(throws: ScenarioError.self) { try ScenarioReader.read(text: text, file: "a.yaml") }
    #expect(diagnostic?.message == "lists and maps are nested more than 64 deep")
  }

  @Test func `a thousand aliases are accepted and one more is rejected`() throws {
    func text(_ count: Int) -> String {
      let faults = Array(repeating: "*f", count: count).joined(separator: ", ")
      return "faultline: 1\nname: a\ndescription: &f d\nduration: 40s\ncluster: {nodes: 3}\nfaults: [\(faults)]\n"
    }
    let enough = #expect(throws: ScenarioError.self) {
      try ScenarioReader.read(text: text(1_000) + "expect: [safety]", file: "a")
    }
    #expect(enough?.message == "faults: found 'd'; expected a map such as {at: 10s, for: 5s, crash: leader}")
    let more = #expect(throws: ScenarioError.self) {
      try ScenarioReader.read(text: text(1_001) + "expect: [safety]", file: "a")
    }
    #expect(more?.message == "more than 1,000 alias expansions; expected at most 1,000")
  }
}

@Suite struct UnreadableFileTests {
  private let directory: URL

  init() throws {
    directory = FileManager.default.temporaryDirectory.appendingPathComponent("faultline-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
  }

  private func diagnostic(about bytes: [UInt8]) throws -> String? {
    let file = directory.appendingPathComponent("a.yaml")
    try Data(bytes).write(to: file)
    defer { try? FileManager.default.removeItem(at: directory) }
    do {
      _ = try ScenarioReader.read(path: file.path)
      return nil
    } catch { return "\(error.line):\(error.column): \(error.message)" }
  }

  @Test func `a missing file and a directory are rejected at 1:1`() throws {
    defer { try? FileManager.default.removeItem(at: directory) }
    let missing = #expect(throws: ScenarioError.self) {
      try ScenarioReader.read(path: directory.path + "/none.yaml")
    }
    #expect(
      missing?.description == "\(directory.path)/none.yaml:1:1: cannot open the file: No such file or directory")
    let error = #expect(throws: ScenarioError.self) { try ScenarioReader.read(path: directory.path) }
    #expect(error?.description == "\(directory.path):1:1: this is a directory; expected a file")
    #expect(throws: ScenarioError.self) { try ScenarioReader.read(path: "") }
  }

  @Test(.slow) func `a file of one mebibyte is accepted`() throws {
    let filling = [UInt8](repeating: UInt8(ascii: "#"), count: (1 << 20) - Texts.smallest.utf8.count)
    #expect(try diagnostic(about: Array(Texts.smallest.utf8) + filling) == nil)
  }

  @Test func `a file of more than one mebibyte is rejected`() throws {
    let bytes = [UInt8](repeating: UInt8(ascii: "#"), count: (1 << 20) + 1)
    #expect(
      try diagnostic(about: bytes) == "1:1: the file is larger than 1 MiB; expected at most 1,048,576 bytes")
  }

  @Test(
    arguments: [
      ([0x61, 0xFF], "1:2: found an invalid UTF-8 byte; expected a UTF-8 text file"),
      ([0x61, 0x0A, 0xC3], "2:1: found an invalid UTF-8 byte; expected a UTF-8 text file"),
      ([0xED, 0xA0, 0x80], "1:1: found an invalid UTF-8 byte; expected a UTF-8 text file"),
      ([0xFE, 0xFF, 0x00, 0x61], "1:1: found an invalid UTF-8 byte; expected a UTF-8 text file"),
      ([0x61, 0x00], "1:2: the character U+0000 is not allowed; expected a text file in UTF-8"),
      ([0x7F, 0x45, 0x4C, 0x46], "1:1: the character U+007F is not allowed; expected a text file in UTF-8"),
      ([], "1:1: the file is empty; expected a scenario, which begins with 'faultline: 1'"),
      ([0xEF, 0xBB, 0xBF], "1:1: the file is empty; expected a scenario, which begins with 'faultline: 1'"),
    ] as [([UInt8], String)])
  func `bytes that are not valid text are rejected with their position`(_ bytes: [UInt8], _ expected: String) throws
  {
    #expect(try diagnostic(about: bytes) == expected)
  }

  @Test func `a byte order mark and carriage returns have no effect`() throws {
    let plain = try ScenarioReader.read(text: Texts.design, file: "a")
    let windows =
      "\u{FEFF}" + Texts.design.split(separator: "\n", omittingEmptySubsequences: false).joined(separator: "\r\n")
    #expect(try ScenarioReader.read(text: windows, file: "a") == plain)
    try FileManager.default.removeItem(at: directory)
  }
}
