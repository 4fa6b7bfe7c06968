import FaultlineMutants
import FaultlineRun
import FaultlineSystem
import Foundation
import Testing

@Suite("Regression scenarios for mutants")
struct RegressionTests {
  static let directory = "\(Package.root)/scenarios/regressions"

  static let files = ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? [])
    .filter { $0.hasSuffix(".yaml") }.sorted()

  @Test("Every regression is named after an existing mutant and the checker that fails", arguments: files)
  func named(file: String) throws {
    let regression = try #require(Regression(path: "\(Self.directory)/\(file)"))
    let text = try String(contentsOfFile: regression.path, encoding: .utf8)
    let sentence = try Package.read(regression.mutant).sentence
    #expect(text.hasPrefix("# \(regression.mutant): \(sentence)\n"))
    #expect(text.contains(regression.checker))
    let expected = file.dropLast(".yaml".count).lowercased().map { $0 == "_" ? "-" : $0 }
    #expect(text.contains("\nname: \(String(expected))\n"))
  }

  @Test("There are at least twenty regressions, for at least eight mutants")
  func many() {
    let regressions = Self.files.compactMap { Regression(path: $0) }
    #expect(regressions.count >= 20 && Set(regressions.map(\.mutant)).count >= 8)
  }

  @Test("Every mutant that is not in the published results has a regression")
  func others() {
    let mutants = Set(Self.files.compactMap { Regression(path: $0)?.mutant })
    #expect(Package.others.count >= 6 && mutants.isSuperset(of: Package.others.map(\.1)))
  }

  @Test("No regression has a repeating fault, whose times would depend on the seed")
  func settled() throws {
    for file in Self.files {
      let text = try String(contentsOfFile: "\(Self.directory)/\(file)", encoding: .utf8)
      #expect(!text.contains("every:"), "\(file)")
    }
  }

  @Test(
    "The file name of a regression contains a mutant, a checker and a number",
    arguments: [
      ("a/D01-election-safety-2.yaml", "D01", "election-safety"),
      ("D44a-linearizable-10.yaml", "D44a", "linearizable"),
      ("D11-operations_ok-1.yaml", "D11", "operations_ok"),
    ])
  func reading(path: String, mutant: String, checker: String) throws {
    let regression = try #require(Regression(path: path))
    #expect(regression.mutant == mutant && regression.checker == checker && regression.path == path)
  }

  @Test(
    "Other file names are rejected",
    arguments: [
      "D01.yaml", "D01-2.yaml", "D01-election-safety.yaml", "D01-safety-2.yml", "-safety-2.yaml", "D01--2.yaml",
    ])
  func rejected(path: String) { #expect(Regression(path: path) == nil) }

  /// A shell script in place of the simulator. It reports the given verdict for every seed.
  private func program(_ directory: URL, _ name: String, _ verdict: String, checker: String = "") throws -> String {
    let violation = checker.isEmpty ? "" : "{\\\"invariant\\\":\\\"\(checker)\\\",\\\"detail\\\":\\\"d\\\"}"
    let script = """
      #!/bin/sh
      first=${4%..*}; last=${4#*..}
      while [ "$first" -le "$last" ]; do
        echo "{\\"seed\\":$first,\\"verdict\\":\\"\(verdict)\\",\\"violations\\":[\(violation)],\\"expectations\\":[]}"
        first=$((first + 1))
      done
      """
    let file = directory.appendingPathComponent(name).path
    try Data(script.utf8).write(to: URL(fileURLWithPath: file + ".txt"))
    // A subprocess writes the executable. Otherwise a child spawned by another test could briefly inherit the file
    // descriptor, and running the file would fail with "Text file busy".
    try #require(try ChildProcess(["/usr/bin/install", "-m", "755", file + ".txt", file]).wait().status == 0)
    return file
  }

  @Test("A regression is valid only if the mutant fails its checker and the original passes")
  func validation() throws {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent(
      "regressions-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    let broken = try program(directory, "broken", "violation", checker: "log-matching")
    let sound = try program(directory, "sound", "pass")
    let idle = try program(directory, "idle", "inconclusive")
    let matching = try #require(Regression(path: "D02-log-matching-1.yaml"))
    func problem(_ regression: Regression, _ mutant: String, _ core: String) throws -> String? {
      try regression.problem(
        mutant, core: core, firstSeed: 3, log: directory.appendingPathComponent("log").path,
        isInterrupted: { false })
    }
    #expect(try problem(matching, broken, sound) == nil)
    #expect(
      try problem(matching, sound, sound)?.contains("D02 passes this regression scenario with seed 3") == true)
    #expect(
      try problem(matching, broken, broken)?.contains("the unmodified program fails this regression scenario")
        == true)
    #expect(try problem(matching, broken, idle)?.contains("inconclusive on") == true)
    let other = try #require(Regression(path: "D02-election-safety-1.yaml"))
    #expect(try problem(other, broken, sound)?.contains("found log-matching with seed 3") == true)
  }
}
