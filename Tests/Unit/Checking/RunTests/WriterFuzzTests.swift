import FaultlineConfiguration
import FaultlineHTML
import FaultlinePrimitives
import FaultlineScenarioLanguage
import FaultlineStore
import FaultlineTestTraits
import FaultlineText
import Foundation
import FoundationXML
import Testing

@Suite("Program output is escaped in every format")
struct WriterFuzzTests {
  private static let printable =
    [" ", ": ", " #", "- ", "? ", "{file: ", "policy: {command: [", "\u{301}", "\u{600}", "é", "😀"]
    + ##"a " ' \ # : :: ::error:: ##[ ##vso[ ##teamcity[ { } [ ] , * & % ! | --- < > </p> <script> <!-- ]]> &amp; ../"##
    .components(separatedBy: " ")
  private static let special = [
    "\n", "\r", "\t", "\0", "\u{1B}[2J", "\u{7F}", "\u{85}", "\u{9B}", "\u{A0}", "\u{2028}", "\u{2029}", "\u{202E}",
    "\u{3000}", "\u{FEFF}", "\u{FFFF}", "\u{10FFFD}", "\nseed: 99\n", "[[ATTACHMENT|/etc/passwd]]",
  ]

  /// Returns each fragment alone, followed by `count` random sequences of fragments.
  private func strings(_ count: UInt64, of fragments: [String] = printable + special) -> [String] {
    let sequences = (0..<count).map { (seed: UInt64) -> String in
      let draws: [UInt64] = (0...seed % 12).map { avalanche(seed << 8 | $0) }
      return draws.map { fragments[Int($0 % UInt64(fragments.count))] }.joined()
    }
    return fragments + sequences
  }

  @Test("A scenario round-trips regardless of the content of its strings and comments", .slow)
  func yaml() throws {
    for text in strings(150) {
      let string = CanonicalYAML.quoted("x" + text)
      let scenario = try ScenarioReader.read(
        text: """
          {faultline: 1, privileges: {read: /project}, name: a, description: \(string), duration: 1s, expect: [safety],
           cluster: {nodes: 1, program: server, server: {command: [\(string), \(string)], notes: \(string),
             environment: {\(string): \(string)}, processes: {\(string): \(string)}}},
           faults: [{at: 0s, crash: n1}]}
          """, file: "/project/a.yaml")
      let brief = ScenarioWriter.brief(scenario, comments: [text], in: "/project/results")
      for written in [brief, ScenarioWriter.yaml(scenario)] {
        let isSame = try ScenarioReader.read(text: written, file: "/project/results/a.yaml") == scenario
        #expect(isSame, "\(written)")
      }
    }
  }

  @Test("Terminal text has no control characters or workflow commands, even after wrapping", .slow)
  func terminal() {
    for text in strings(2_000) {
      var wrapped = TerminalText(style: .plain, width: 20)
      wrapped.line([StyledText(text)])
      for sanitized in [text.sanitized, wrapped.text] {
        let printed = WorkflowCommands.escaped(inText: sanitized).unicodeScalars
        #expect(printed.filter { $0 != "\\" }.elementsEqual(sanitized.unicodeScalars.filter { $0 != "\\" }))
        for line in Array(printed).split(separator: "\n") {
          #expect(line.allSatisfy { $0 == "\t" || $0.properties.generalCategory != .control })
          #expect(!line.drop { $0.properties.isWhitespace }.starts(with: "::".unicodeScalars))
        }
        #expect(!hasMarker(Array(String(printed).utf8)))
      }
    }
  }

  @Test("Escaping workflow commands preserves the JSON value")
  func json() throws {
    for text in strings(1_000) {
      let printed = WorkflowCommands.escaped(inJSON: JSONText.document(["x" + text], .indented))
      #expect(try JSONDecoder().decode([String].self, from: Data(printed)) == ["x" + text])
      #expect(!hasMarker(printed))
    }
  }

  private func hasMarker(_ bytes: [UInt8]) -> Bool {
    ["##[", "##vso[", "##teamcity["].contains { bytes.firstRange(of: $0.utf8) != nil }
  }

  @Test("HTML keeps its structure, and printable text round-trips", arguments: [true, false])
  func html(isPrintable: Bool) throws {
    for text in strings(500, of: Self.printable + (isPrintable ? [] : Self.special)) {
      let markup: Markup = "<p a=\"\(text)\" b='\(text)'>x\(text)</p>"
      let root = try #require(try XMLDocument(xmlString: markup.text).rootElement())
      #expect(root.attributes?.count == 2 && root.children?.map(\.kind) == [.text])
      guard isPrintable else { continue }
      #expect(root.stringValue == "x" + text && root.attributes?.map(\.stringValue) == [text, text])
    }
  }

  @Test("JUnit XML keeps its structure, and printable text round-trips", arguments: [true, false])
  func junit(isPrintable: Bool) throws {
    for text in strings(500, of: Self.printable + (isPrintable ? ["\n", "\r", "\t"] : Self.special)) {
      var xml = JUnitXML()
      let failure = JUnitXML.Case(
        seed: 1, verdict: .violation, fingerprint: text, sentence: text, replay: text, wallNS: 0)
      xml.suite(scenario: text, settings: text, file: text, cases: [failure])
      xml.suite(inconclusiveReasons: [text])
      let document = try XMLDocument(xmlString: xml.text)
      #expect(try document.nodes(forXPath: "//*").count == 7 && !xml.text.contains("[[ATTACHMENT|"))
      guard isPrintable else { continue }
      #expect(try document.nodes(forXPath: "//failure/@message").map(\.stringValue) == [text, text])
    }
  }
}
