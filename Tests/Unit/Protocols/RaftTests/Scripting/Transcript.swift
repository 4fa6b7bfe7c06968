/// A test that consists of blocks of commands, each followed by a line `----` and the expected output.
package struct Transcript: Sendable {
  /// The lines before the `----` separator, including comments, and the expected output after it.
  private struct Block {
    var commands: [String] = []
    var expected: [String] = []
  }

  private let blocks: [Block]

  package static let rule = "----"

  /// Parses a transcript. A block ends at the first empty line after its `----` separator. Empty lines before the
  /// separator belong to the block.
  package init(_ text: String) {
    var blocks: [Block] = []
    var block = Block()
    var isAfterSeparator = false
    for line in Lines.all(in: text) {
      if isAfterSeparator, line.isEmpty {
        blocks.append(block)
        block = Block()
        isAfterSeparator = false
      } else if isAfterSeparator {
        block.expected.append(line)
      } else if line == Self.rule {
        isAfterSeparator = true
      } else if !line.isEmpty || !block.commands.isEmpty {
        block.commands.append(line)
      }
    }
    while block.commands.last?.isEmpty ?? false { block.commands.removeLast() }
    if !block.commands.isEmpty || isAfterSeparator { blocks.append(block) }
    self.blocks = blocks
  }

  /// A transcript block whose output differs from the expected output. Starting at the first differing line,
  /// `description` marks expected lines with `-` and actual lines with `+`.
  package struct Difference: Sendable, CustomStringConvertible {
    let commands: [String]
    let expected: [String]
    let found: [String]

    package var description: String {
      let same = zip(expected, found).prefix { $0 == $1 }.count
      let lines =
        commands.map { "    \($0)" } + [Transcript.rule] + expected[..<same].map { "    \($0)" }
        + expected[same...].map { "  - \($0)" } + found[same...].map { "  + \($0)" }
      return lines.joined(separator: "\n")
    }
  }

  /// Runs all blocks.
  ///
  /// - Returns: the transcript with the actual output, and the blocks whose output was not as expected.
  package func run() -> (text: String, differences: [Difference]) {
    var script = Script()
    var differences: [Difference] = []
    var texts: [String] = []
    for block in blocks {
      let found = Self.output(of: block.commands, in: &script)
      if found != block.expected {
        differences.append(Difference(commands: block.commands, expected: block.expected, found: found))
      }
      texts.append((block.commands + [Self.rule] + found).joined(separator: "\n") + "\n")
    }
    return (texts.joined(separator: "\n"), differences)
  }

  /// Returns the output of a block. If it has several commands, each is echoed before its own output.
  private static func output(of commands: [String], in script: inout Script) -> [String] {
    var outputs: [(command: String, lines: [String])] = []
    for line in commands {
      do throws(ScriptError) {
        guard let lines = try script.execute(line) else { continue }
        outputs.append((line, lines))
      } catch {
        outputs.append((line, ["error at \(error)"]))
      }
    }
    guard outputs.count > 1 else { return outputs.first?.lines ?? [] }
    return outputs.flatMap { ["> \($0.command)"] + $0.lines }
  }
}
