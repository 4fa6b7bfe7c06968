import FaultlineCompose
import FaultlineConfiguration
import FaultlineTestTraits
import Testing

/// Tests/System/oracles compares env files with Docker Compose itself.
@Suite("Env files")
struct EnvFileTests {
  private static let pieces = [
    "a", "é", " ", "#", " #", "=", "'", "\"", "\n", "\r", "\t", "\u{1B}", "export ", "$",
  ]

  @Test("Any value can be quoted and read back, between comments and other statements", arguments: 1...20)
  func roundTrip(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    var text = ""
    var expected: [(name: String, content: EnvFile.Content, line: Int)] = []
    for index in 0..<30 {
      text += random.pick(["", "\n", "# it's a \"comment\n", "  \r\n"]) + random.pick(["", "  ", "export "])
      let line = 1 + text.utf8.count { $0 == 10 }
      let value = random.text(of: Self.pieces, limit: 8)
      let quote: Unicode.Scalar = random.pick(["'", "\""])
      let escaped = value.unicodeScalars.map { $0 == quote ? "\\\($0)" : "\($0)" }.joined()
      text += "V\(index)\(random.pick(["=", " = ", ": "]))\(quote)\(escaped)\(quote)"
      text += random.pick(["\n", "\r\n", " # remark\n"])
      expected.append(("V\(index)", quote == "'" ? .literal(value) : .template(value), line))
    }
    let entries = try EnvFile(text, path: "env").entries
    #expect(entries.map(\.name) == expected.map(\.name) && entries.map(\.content) == expected.map(\.content))
    #expect(entries.map(\.location.line) == expected.map(\.line))
  }

  @Test("Any text gives entries with names, or an error in one of its lines", arguments: 1...20)
  func anyText(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    for _ in 0..<100 {
      let text = random.text(of: Self.pieces + ["\\", "\\0", "7", "A=", "\0"], limit: 12)
      do throws(ScenarioError) {
        let names = try EnvFile(text, path: "env").entries.map(\.name)
        #expect(!names.contains { $0.isEmpty || $0.contains("=") })
      } catch {
        #expect((1...1 + text.utf8.count { $0 == 10 }).contains(error.line))
      }
    }
  }
}
