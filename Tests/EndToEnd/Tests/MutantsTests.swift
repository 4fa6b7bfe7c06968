import Foundation
import Testing

/// A small package with one patch, and a fake toolchain that produces a test script as its build output.
struct ToyPackage {
  let directory: String

  static let patch = """
    id: toy
    sentence: Two and two are five.
    source: none
    kind: safety

    --- a/Sources/Protocols/Raft/A.swift
    +++ b/Sources/Protocols/Raft/A.swift
    @@ -1 +1 @@
    -let four = 2 + 2
    +let four = 2 + 3

    """

  /// - Parameter verdicts: branches of a shell `case` over the seed `$a`; each sets `$verdict` or ends the program.
  init(in directory: String, verdicts: String) throws {
    self.directory = directory
    try write("Package.swift", "")
    try write("Sources/Tools/Main/main.swift", "")
    try write("Sources/Protocols/Raft/A.swift", "let four = 2 + 2\n")
    try write("Tests/Mutants/toy.patch", Self.patch)
    try FileManager.default.createDirectory(
      atPath: "\(directory)/.build/release", withIntermediateDirectories: true)
    try Tool.install(Tool.path, as: "\(directory)/.build/release/faultline")
    try Tool.install(Tool.lab, as: "\(directory)/.build/release/faultline-lab")
    try write("scenarios/hunt/steady.yaml", try String(contentsOfFile: Tool.leaderCrash, encoding: .utf8))
    try script(
      "bin/swift",
      """
      while [ $# -gt 0 ]; do
        case $1 in --package-path) tree=$2 ;; --scratch-path) scratch=$2 ;; -c) configuration=$2 ;; esac
        shift
      done
      echo built >>'\(directory)/builds'
      grep -q '2 + 3' "$tree/Sources/Protocols/Raft/A.swift" || exit 1
      mkdir -p "$scratch/$configuration" && cp '\(directory)/mutant' "$scratch/$configuration/faultline"
      """)
    try script(
      "mutant",
      """
      a=${4%%..*} b=${4##*..}
      while [ $a -le $b ]; do
        verdict=pass
        case $a in
      \(verdicts)
        esac
        violations=
        [ $verdict = pass ] || violations='{"invariant":"log-matching","detail":"they differ"}'
        echo "{\\"seed\\":$a,\\"verdict\\":\\"$verdict\\",\\"violations\\":[$violations],\\"expectations\\":[]}"
        a=$((a + 1))
      done
      """)
  }

  private func write(_ path: String, _ text: String) throws {
    let url = URL(fileURLWithPath: "\(directory)/\(path)")
    try FileManager.default.createDirectory(
      at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
    try Data(text.utf8).write(to: url)
  }

  private func script(_ path: String, _ text: String) throws {
    let url = URL(fileURLWithPath: "\(directory)/\(path)")
    try FileManager.default.createDirectory(
      at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
    try Tool.install(script: "#!/bin/sh\n\(text)\n", as: url.path)
  }

  /// Runs the `mutants` command with the package's own copy of the executable.
  func mutants(_ arguments: String..., path: String? = nil) throws -> Tool.ProcessResult {
    try Tool.run(
      ["mutants"] + arguments, environment: ["PATH": path ?? "\(directory)/bin:/usr/bin:/bin"],
      program: "\(directory)/.build/release/faultline-lab")
  }

  func text(_ path: String) throws -> String { try String(contentsOfFile: "\(directory)/\(path)", encoding: .utf8) }
}

@Suite("faultline-lab mutants")
struct MutantsTests {
  @Test("A mutant is built once, run until ten seeds have found it, and stored in the results", .slow)
  func detected() throws {
    try Tool.within { (directory: String) throws -> Void in
      let toy = try ToyPackage(in: directory, verdicts: "*[05]) verdict=violation ;;")
      let result = try toy.mutants("--seeds", "200")
      #expect(result.status == 0, "\(result.errors)")
      #expect(result.output == "1 of 1 defects found: safety 1 of 1\n")
      let board = try toy.text("results/mutants.md")
      #expect(board.contains("log-matching 10 | 5.0 (") && board.contains("| toy | 10 in 50 |"))
      #expect(
        try toy.text("Sources/Protocols/Raft/A.swift") == "let four = 2 + 2\n", "the package itself is not touched")
      // A second call builds nothing and runs no seeds.
      let hunts = try toy.text(".build/mutants/hunts.jsonl")
      #expect(try toy.mutants("--seeds", "200").status == 0)
      #expect(try toy.text("builds") == "built\n" && toy.text(".build/mutants/hunts.jsonl") == hunts)
      #expect(try toy.text("results/mutants.md") == board)
    }
  }

  @Test("A mutant that no seed finds gets a lower bound, and a later call continues with more seeds")
  func notFound() throws {
    try Tool.within { (directory: String) throws -> Void in
      let toy = try ToyPackage(in: directory, verdicts: "*[0-9]75) verdict=violation ;;")
      #expect(try toy.mutants("--seeds", "30").output == "0 of 1 defects found: safety 0 of 1\n")
      #expect(try toy.text("results/mutants.md").contains("**not found** | > 10 |"))
      #expect(try toy.mutants("--seeds", "100").output == "1 of 1 defects found: safety 1 of 1\n")
      #expect(try toy.text("results/mutants.md").contains("| toy | 1 in 100 |"))
    }
  }

  @Test("A crash of a mutant counts as a detection at the seed that caused it", .slow)
  func crash() throws {
    try Tool.within { (directory: String) throws -> Void in
      let toy = try ToyPackage(in: directory, verdicts: "*7) kill -ILL $$ ;;")
      #expect(try toy.mutants("--seeds", "30").status == 0)
      #expect(try toy.text("results/mutants.md").contains("| toy | 3 in 30 |"))
      let hunts = try toy.text(".build/mutants/hunts.jsonl")
      #expect(hunts.components(separatedBy: "\"checker\":\"crash\"").count == 4)
    }
  }

  @Test("A mutant that does not build is named, and the exit code is 70")
  func unbuildable() throws {
    try Tool.within { (directory: String) throws -> Void in
      let toy = try ToyPackage(in: directory, verdicts: "x) ;;")
      try Data("#!/bin/sh\necho 'A.swift:1:5: error: no'\nexit 1\n".utf8).write(
        to: URL(fileURLWithPath: "\(directory)/bin/swift"))
      let result = try toy.mutants("--quiet")
      #expect(result.status == 70)
      #expect(
        result.errors.contains("toy.patch: does not build") && result.errors.contains("A.swift:1:5: error: no"))
    }
  }

  @Test("A missing toolchain exits with 69")
  func noToolchain() throws {
    try Tool.within { (directory: String) throws -> Void in
      let result = try ToyPackage(in: directory, verdicts: "x) ;;").mutants(path: "/nowhere")
      #expect(result.status == 69 && result.errors.contains("swift"))
    }
  }

  @Test("A patch that does not apply, a directory without patches or an unknown name exits with 65")
  func badInput() throws {
    try Tool.within { (directory: String) throws -> Void in
      let toy = try ToyPackage(in: directory, verdicts: "x) ;;")
      let none = try toy.mutants("\(directory)/bin")
      #expect(none.status == 65 && none.errors.contains("\(directory)/bin: found no *.patch files"))
      let unknown = try toy.mutants("--only", "other")
      #expect(unknown.status == 65 && unknown.errors.contains("no other.patch; expected one of toy"))
      try Data("let four = 4\n".utf8).write(to: URL(fileURLWithPath: "\(directory)/Sources/Protocols/Raft/A.swift"))
      let misfit = try toy.mutants()
      #expect(misfit.status == 65)
      #expect(misfit.errors.contains("toy.patch: patch failed: Sources/Protocols/Raft/A.swift:1; update"))
      #expect(!FileManager.default.fileExists(atPath: "\(directory)/.build/mutants"))
    }
    #expect(try Tool.run(["mutants", "--seeds", "0"], program: Tool.lab).status == 64)
  }
}
