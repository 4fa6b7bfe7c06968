import FaultlinePrimitives
import FaultlineStorage
import Testing

/// A folder with files of text.
private struct Folder {
  var system: FileSystem

  init(_ rules: FileSystemRules, _ durable: [String: String] = [:]) {
    system = FileSystem(rules, identifiesStates: true)
    for (name, text) in durable.sorted(by: <) {
      system.link(
        system.add(mode: 0o100_600, content: SparseBytes(Array(text.utf8))), as: entry(name), isDurable: true)
    }
  }

  private func entry(_ name: String) -> FileSystem.Entry { FileSystem.Entry(Array(name.utf8), in: 0) }
  subscript(name: String) -> FileSystem.Node { name == "." ? 0 : system.names[entry(name)]! }

  mutating func write(_ text: String, to name: String, at offset: Int = 0) {
    if system.names[entry(name)] == nil { system.link(system.add(mode: 0o100_600), as: entry(name)) }
    system.write(Array(text.utf8), at: offset, to: self[name])
  }

  mutating func sync(_ name: String) { system.sync(self[name], upTo: system.changes) }
  mutating func rename(_ old: String, to new: String) { system.rename(entry(old), to: entry(new)) }

  /// What 300 losses of power leave, such as `a=old b=`. A sector of equal bytes is shown as one, and a zero as a dot.
  var states: Set<String> {
    Set(([.nothing, .everything] + (0..<300).map(Survival.part)).map { show(system.crash(keeping: $0)) })
  }

  func show(_ state: CrashState) -> String {
    state.names.map { entry, node in
      let bytes = (state.contents[node] ?? system.content(of: node)).bytes
      let short = bytes.count < 512 ? bytes : stride(from: 0, to: bytes.count, by: 512).map { bytes[$0] }
      return String(decoding: entry.name + [61] + short.map { $0 == 0 ? 46 : $0 }, as: UTF8.self)
    }.sorted().joined(separator: " ")
  }
}

private func sectors(_ letters: String) -> String { letters.map { String(repeating: $0, count: 512) }.joined() }

@Suite("What a loss of power leaves of real files")
struct FileSystemTests {
  @Test("Each sector of an overwrite is old or new", arguments: FileSystemRules.allCases)
  func overwrite(rules: FileSystemRules) {
    var folder = Folder(rules, ["a": sectors("oo")])
    folder.write(sectors("nn"), to: "a")
    #expect(folder.states == ["a=oo", "a=on", "a=no", "a=nn"])
    folder.sync("a")
    #expect(folder.states == ["a=nn"] && folder.system.isClean)
  }

  @Test(
    "Only without a journal can the size of an append be there before its data",
    arguments: [
      (FileSystemRules.ext4, ["a=o", "a=on"]), (.xfs, ["a=o", "a=on"]), (.posix, ["a=o", "a=o.", "a=on"]),
    ])
  func append(rules: FileSystemRules, states: [String]) {
    var folder = Folder(rules, ["a": "o"])
    folder.write("n", to: "a", at: 1)
    #expect(folder.states == Set(states))
  }

  @Test("Only ext4 writes a file before it replaces another one", arguments: FileSystemRules.allCases)
  func replacement(rules: FileSystemRules) {
    var folder = Folder(rules, ["a": "o"])
    folder.write("n", to: "t")
    folder.rename("t", to: "a")
    #expect(folder.states.contains("a=") == (rules != .ext4))
    #expect(folder.states.isSuperset(of: ["a=o", "a=n"]))
  }

  @Test("A replacement with both syncs is atomic and durable", arguments: FileSystemRules.allCases)
  func safeReplacement(rules: FileSystemRules) {
    var folder = Folder(rules, ["a": "o"])
    folder.write("n", to: "t")
    folder.sync("t")
    folder.rename("t", to: "a")
    #expect(folder.states.isSubset(of: ["a=o", "a=o t=n", "a=n"]) && folder.states.count > 1)
    folder.sync(".")
    #expect(folder.states == ["a=n"])
  }

  @Test(
    "With a journal, names keep their order, and the sync of a new file covers its name",
    arguments: FileSystemRules.allCases)
  func names(rules: FileSystemRules) {
    var folder = Folder(rules)
    for name in ["a", "b"] { folder.write("", to: name) }
    #expect(folder.states.contains("b=") == (rules == .posix))
    folder.sync("b")
    #expect((folder.states == ["a= b="]) == (rules != .posix))
  }

  @Test("Old changes are written back, except by the weakest rules", arguments: FileSystemRules.allCases)
  func writeBack(rules: FileSystemRules) {
    var folder = Folder(rules)
    folder.write("n", to: "a")
    folder.system.clock = .zero + .seconds(29)
    #expect(folder.states.count > 1)
    folder.system.clock = .zero + .seconds(31)
    #expect((folder.states == ["a=n"]) == (rules != .posix))
  }

  @Test("The pages of a failed sync stay readable, and reach the disk only if they are written again")
  func failedSync() {
    var folder = Folder(.ext4, ["a": "oo"])
    folder.write("n", to: "a")
    folder.system.failSync(folder["a"], upTo: folder.system.changes)
    folder.sync("a")
    #expect(folder.states == ["a=oo"] && folder.system.content(of: folder["a"]).bytes == Array("no".utf8))
    #expect(!folder.system.isClean)
    #expect(folder.system.crash(keeping: .everything).losses[0].sentence.hasSuffix("a sync of them had failed"))
    folder.write("m", to: "a", at: 1)
    folder.sync("a")
    #expect(folder.states == ["a=nm"])
  }

  @Test("No state has a cycle of folders, or a name without its file")
  func folders() {
    var system = FileSystem(.posix)
    func entry(_ name: String, _ folder: Int) -> FileSystem.Entry { FileSystem.Entry(Array(name.utf8), in: folder) }
    let (a, b, p) = (system.add(mode: 0o040_700), system.add(mode: 0o040_700), system.add(mode: 0o040_700))
    let (file, c) = (system.add(mode: 0o100_600), system.add(mode: 0o040_700))
    for (node, name, folder) in [(a, "a", 0), (b, "b", a), (c, "c", b), (p, "p", 0), (file, "f", 0)] {
      system.link(node, as: entry(name, folder), isDurable: true)
    }
    system.link(file, as: entry("g", p))
    system.unlink(entry("g", p))
    system.unlink(entry("f", 0))
    system.sync(0, upTo: system.changes)
    #expect(system.files[file] != nil)
    system.rename(entry("b", a), to: entry("b", p))
    system.rename(entry("a", 0), to: entry("a", c))
    system.sync(c, upTo: system.changes)
    #expect(system.crash(keeping: .nothing).names[entry("b", p)] == b)
  }

  @Test("A sync does not cover what is written while it runs")
  func laterWrite() {
    var folder = Folder(.posix, ["a": "o"])
    folder.write("1", to: "a")
    let begun = folder.system.changes
    folder.write("2", to: "a")
    folder.system.sync(folder["a"], upTo: begun)
    #expect(folder.states == ["a=1", "a=2"])
  }

  @Test("The losses are told, the latest first")
  func sentences() {
    var folder = Folder(.xfs, ["a": "old", "t": "x"])
    folder.system.clock = .zero + .milliseconds(3_100)
    folder.write("longer", to: "a")
    folder.system.clock = .zero + .seconds(4)
    folder.rename("t", to: "b")
    let sentences = folder.system.crash(keeping: .nothing).losses.map { $0.sentence.replacing("\u{A0}", with: " ") }
    #expect(
      sentences == [
        "the rename of t to b was undone: the folder was not synced",
        "a has 3 of 6 bytes; written at 3.1 s, never synced",
      ])
  }

  @Test(
    "States with the same identity have the same files, also at different moments",
    arguments: FileSystemRules.allCases)
  func identity(rules: FileSystemRules) {
    var folder = Folder(rules, ["a": sectors("oo")])
    var known: [UInt64: String] = [:]
    let steps: [(inout Folder) -> Void] = [
      { $0.write(sectors("nn"), to: "a") }, { $0.write("x", to: "t") }, { $0.sync("a") },
      { $0.rename("t", to: "a") },
      { $0.sync("a") }, { $0.system.resize($0["a"], to: 0) }, { $0.write("y", to: "a") }, { $0.sync(".") },
    ]
    for step in steps {
      step(&folder)
      for state in (0..<100).map({ folder.system.crash(keeping: .part($0)) }) {
        #expect(
          known.updateValue(folder.show(state), forKey: state.identity) ?? folder.show(state) == folder.show(state))
      }
    }
    #expect(known.count < 60)
  }
}

@Suite("One model of storage")
struct StorageModelTests {
  @Test(
    "The records of simulated programs lose the same sets of sectors as the files of real ones do under `posix`")
  func sameSectors() {
    var folder = Folder(.posix, ["f": ""])
    folder.write(String(repeating: "x", count: 3 * 512), to: "f")
    let ofFiles = folder.states.map { state in state.dropFirst(2).enumerated().filter { $1 == "x" }.map(\.offset) }
    let ofRecords = (0..<UInt64(8)).map { bits in
      var rule = CrashRule<Int>(sectorSize: FileSystem.sectorSize) { bits >> ($0 - 1) & 1 == 1 }
      return rule.survivingParts(of: 0..<3 * 512, in: 0).map { $0.lowerBound / 512 }
    }
    #expect(Set(ofFiles) == Set(ofRecords) && Set(ofRecords).count == 8)
  }
}
