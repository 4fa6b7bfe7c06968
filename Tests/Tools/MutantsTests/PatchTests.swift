import FaultlineMutants
import FaultlineTestTraits
import Foundation
import Testing

/// The mutant patches in this repository.
enum Package {
  static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    .deletingLastPathComponent().deletingLastPathComponent().path

  static let directory = "\(root)/Tests/Mutants"

  /// The IDs of mutants that reproduce bugs from other Raft implementations.
  static let ids = patches(in: directory)

  /// Mutants for past bugs in this package, and for known bugs in replicated data types and control loops. Each has
  /// a regression scenario, and none is in the published results.
  static let others = ["fixed", "crdt", "mesh"].flatMap { kind in
    patches(in: "\(directory)/\(kind)").map { (kind, $0) }
  }

  /// The IDs of mutants that are detected by tests rather than by scenarios.
  static let tested = patches(in: "\(directory)/tested")

  /// The IDs of mutants of the cluster healer, which hunts must find.
  static let healing = patches(in: "\(directory)/healing")

  private static func patches(in directory: String) -> [String] {
    ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? [])
      .filter { $0.hasSuffix(".patch") }.map { String($0.dropLast(".patch".count)) }.sorted()
  }

  static func read(_ id: String) throws -> Mutant {
    let kind =
      others.first { $0.1 == id }.map { "/\($0.0)" }
      ?? (tested.contains(id) ? "/tested" : healing.contains(id) ? "/healing" : "")
    return try #require(try MutantDirectory.read("\(directory)\(kind)", only: [id]).first)
  }
}

@Suite("The repository's mutants")
struct OwnMutantTests {
  @Test(
    "Every patch is complete and applies to the current sources", .slow,
    arguments: Package.ids + Package.others.map(\.1) + Package.tested + Package.healing)
  func applies(id: String) throws {
    let mutant = try Package.read(id)
    #expect(mutant.id == id && mutant.sentence.hasSuffix("."))
    #expect(mutant.fault != nil || mutant.oracle != nil)
    let sources = try WorkTree(packageRoot: Package.root).sources()
    let planted = try mutant.planted(in: sources)
    let changed = sources.keys.filter { planted[$0] != sources[$0] }
    #expect(Set(changed) == Set(mutant.paths) && planted.count == sources.count)
    let isOfRaft = changed.allSatisfy { path in
      ["Protocols/Raft", "Protocols/RaftHosting", "Programs"].contains { path.hasPrefix("Sources/\($0)/") }
    }
    #expect(isOfRaft || !Package.ids.contains(id))
  }

  @Test("Every patch changes at most twelve lines, at exactly the line numbers that it names")
  func small() throws {
    let mutants = try (Package.ids + Package.others.map(\.1)).map(Package.read)
    #expect(mutants.count >= 25)
    let sources = try WorkTree(packageRoot: Package.root).sources()
    for mutant in mutants {
      var file = [Substring]()
      var changed = 0
      // The next line of the file that the patch names.
      var next = 0
      for line in mutant.text.split(separator: "\n", omittingEmptySubsequences: false).drop(while: {
        !$0.hasPrefix("--- ")
      }) {
        if line.hasPrefix("+++ b/") {
          file = sources[String(line.dropFirst(6))]!.split(separator: "\n", omittingEmptySubsequences: false)
        } else if line.hasPrefix("@@ -") {
          next = Int(line.dropFirst(4).prefix { $0.isNumber })! - 1
        } else if line.hasPrefix(" ") || line.hasPrefix("-"), !line.hasPrefix("--- ") {
          #expect(file[next] == line.dropFirst(), "\(mutant.path): line \(next + 1) has moved")
          next += 1
        }
        if line.hasPrefix("+") != line.hasPrefix("-"), !line.hasPrefix("+++ "), !line.hasPrefix("--- ") {
          changed += 1
        }
      }
      #expect((1...12).contains(changed), "\(mutant.id) changes \(changed) lines")
    }
  }

  @Test("Every known defect is either planted as a mutant or explained in the README")
  func table() throws {
    let text = try String(contentsOfFile: "\(Package.directory)/README.md", encoding: .utf8)
    let rows = text.split(separator: "\n").filter { $0.hasPrefix("| D") }.map { $0.split(separator: " ")[1] }
    let known = (1...34).map { "D" + ($0 < 10 ? "0\($0)" : "\($0)") } + ["D44", "D45", "D46"]
    for id in known {
      let isListed = rows.contains { $0 == id }
      let isPlanted = Package.ids.contains { $0.prefix(3) == id }
      #expect(isListed != isPlanted, "\(id) is planted or its absence explained, and not both")
    }
  }
}

@Suite("Parsing and applying patches")
struct PatchTests {
  static let header = "id: x\nsentence: It is wrong.\nsource: y#1\nkind: safety\n\n"
  static let diff = """
    --- a/Sources/Protocols/Raft/A.swift
    +++ b/Sources/Protocols/Raft/A.swift
    @@ -2,3 +2,3 @@
     two
    -three
    +THREE
     four

    """
  static let file = "one\ntwo\nthree\nfour\nfive\n"

  private func plant(into text: String) throws -> String? {
    try Mutant(Self.header + Self.diff, path: "p/x.patch").planted(in: ["Sources/Protocols/Raft/A.swift": text])
      .values.first
  }

  @Test("The reader returns all fields of a patch")
  func reading() throws {
    let mutant = try Mutant(
      "id: x\nsentence: A: b.\nsource: y#1\nkind: liveness\nfault: crash\noracle: z\n" + Self.diff,
      path: "p/x.patch")
    #expect(mutant.sentence == "A: b." && mutant.source == "y#1" && mutant.kind == .liveness)
    #expect(mutant.fault == "crash" && mutant.oracle == "z" && mutant.paths == ["Sources/Protocols/Raft/A.swift"])
  }

  @Test("A patch applies at its line numbers, or where its lines have moved to")
  func planting() throws {
    #expect(try plant(into: Self.file) == "one\ntwo\nTHREE\nfour\nfive\n")
    #expect(try plant(into: "new\nnew\n" + Self.file) == "new\nnew\none\ntwo\nTHREE\nfour\nfive\n")
  }

  @Test("A patch that does not apply is reported with its file and line")
  func mismatch() {
    let error = #expect(throws: MutantError.self) { try plant(into: "one\ntwo\nthird\nfour\n") }
    #expect(error?.description.contains("p/x.patch: patch failed: Sources/Protocols/Raft/A.swift:2") == true)
  }

  @Test(
    "An invalid patch is rejected with an error that quotes the problem",
    arguments: [
      ("", "no 'id'"), ("id: x\n", "no 'sentence'"), ("id: x\nid: x\n" + diff, "p/x.patch:2: found 'id: x'"),
      ("id: z\nsentence: A.\nsource: b\nkind: safety\n" + diff, "the id 'z'"),
      ("id: x\nsentence: A.\nsource: b\nkind: danger\n" + diff, "the kind 'danger'"),
      ("id: x\nsentence:\n" + diff, "sentence"), ("author: me\n", "'author: me'"),
      (header, "no change to a source file"),
      (header + "--- a/README.md\n+++ b/README.md\n", "no change to a source file"),
    ])
  func rejected(text: String, found: String) {
    let error = #expect(throws: MutantError.self) { try Mutant(text, path: "p/x.patch") }
    #expect(error?.description.contains(found) == true, "\(error!)")
  }
}
