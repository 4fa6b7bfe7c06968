import FaultlinePrimitives
import FaultlineStorage
import FaultlineTestTraits
import Testing

/// A directory of text files.
private struct Directory {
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

  /// The distinct states after 300 power losses, such as `a=old b=`. A sector of equal bytes is shown as one
  /// character, and a zero as a dot.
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

@Suite("File system state after a power loss")
struct FileSystemTests {
  @Test("Each sector of an overwrite is old or new", .slow, arguments: FileSystemRules.allCases)
  func overwrite(rules: FileSystemRules) {
    var directory = Directory(rules, ["a": sectors("oo")])
    directory.write(sectors("nn"), to: "a")
    #expect(directory.states == ["a=oo", "a=on", "a=no", "a=nn"])
    directory.sync("a")
    #expect(directory.states == ["a=nn"] && directory.system.isClean)
  }

  @Test(
    "An append's size can persist before its data only without a journal",
    arguments: [
      (FileSystemRules.ext4, ["a=o", "a=on"]), (.xfs, ["a=o", "a=on"]), (.posix, ["a=o", "a=o.", "a=on"]),
    ])
  func append(rules: FileSystemRules, states: [String]) {
    var directory = Directory(rules, ["a": "o"])
    directory.write("n", to: "a", at: 1)
    #expect(directory.states == Set(states))
  }

  @Test("Only ext4 flushes a file before it is renamed over another", arguments: FileSystemRules.allCases)
  func replacement(rules: FileSystemRules) {
    var directory = Directory(rules, ["a": "o"])
    directory.write("n", to: "t")
    directory.rename("t", to: "a")
    #expect(directory.states.contains("a=") == (rules != .ext4))
    #expect(directory.states.isSuperset(of: ["a=o", "a=n"]))
  }

  @Test("A replacement with both syncs is atomic and durable", arguments: FileSystemRules.allCases)
  func safeReplacement(rules: FileSystemRules) {
    var directory = Directory(rules, ["a": "o"])
    directory.write("n", to: "t")
    directory.sync("t")
    directory.rename("t", to: "a")
    #expect(directory.states.isSubset(of: ["a=o", "a=o t=n", "a=n"]) && directory.states.count > 1)
    directory.sync(".")
    #expect(directory.states == ["a=n"])
  }

  @Test(
    "With a journal, directory operations stay ordered, and syncing a new file persists its name",
    arguments: FileSystemRules.allCases)
  func names(rules: FileSystemRules) {
    var directory = Directory(rules)
    for name in ["a", "b"] { directory.write("", to: name) }
    #expect(directory.states.contains("b=") == (rules == .posix))
    directory.sync("b")
    #expect((directory.states == ["a= b="]) == (rules != .posix))
  }

  @Test("Old changes are written back, except under the weakest rules", arguments: FileSystemRules.allCases)
  func writeBack(rules: FileSystemRules) {
    var directory = Directory(rules)
    directory.write("n", to: "a")
    directory.system.clock = .zero + .seconds(29)
    #expect(directory.states.count > 1)
    directory.system.clock = .zero + .seconds(31)
    #expect((directory.states == ["a=n"]) == (rules != .posix))
  }

  @Test("The pages of a failed sync stay readable, and reach the disk only if they are written again")
  func failedSync() {
    var directory = Directory(.ext4, ["a": "oo"])
    directory.write("n", to: "a")
    directory.system.failSync(directory["a"], upTo: directory.system.changes)
    directory.sync("a")
    #expect(directory.states == ["a=oo"] && directory.system.content(of: directory["a"]).bytes == Array("no".utf8))
    #expect(!directory.system.isClean)
    #expect(directory.system.crash(keeping: .everything).losses[0].description.hasSuffix("an earlier sync failed"))
    directory.write("m", to: "a", at: 1)
    directory.sync("a")
    #expect(directory.states == ["a=nm"])
  }

  @Test("No crash state has a directory cycle or a dangling entry")
  func directories() {
    var system = FileSystem(.posix)
    func entry(_ name: String, _ directory: Int) -> FileSystem.Entry {
      FileSystem.Entry(Array(name.utf8), in: directory)
    }
    let a = system.add(mode: 0o040_700)
    let b = system.add(mode: 0o040_700)
    let p = system.add(mode: 0o040_700)
    let file = system.add(mode: 0o100_600)
    let c = system.add(mode: 0o040_700)
    for (node, name, directory) in [(a, "a", 0), (b, "b", a), (c, "c", b), (p, "p", 0), (file, "f", 0)] {
      system.link(node, as: entry(name, directory), isDurable: true)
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

  @Test("A sync does not cover writes made while it is in progress")
  func laterWrite() {
    var directory = Directory(.posix, ["a": "o"])
    directory.write("1", to: "a")
    let begun = directory.system.changes
    directory.write("2", to: "a")
    directory.system.sync(directory["a"], upTo: begun)
    #expect(directory.states == ["a=1", "a=2"])
  }

  @Test("Losses are reported newest first")
  func lossDescriptions() {
    var directory = Directory(.xfs, ["a": "old", "t": "x"])
    directory.system.clock = .zero + .milliseconds(3_100)
    directory.write("longer", to: "a")
    directory.system.clock = .zero + .seconds(4)
    directory.rename("t", to: "b")
    let sentences = directory.system.crash(keeping: .nothing).losses.map {
      $0.description.replacing("\u{A0}", with: " ")
    }
    #expect(
      sentences == [
        "the rename of t to b was undone: the directory was not synced",
        "a has 3 of 6 bytes; written at 3.1 s, never synced",
      ])
  }

  @Test(
    "States with the same identity have the same files, also at different moments", .slow,
    arguments: FileSystemRules.allCases)
  func identity(rules: FileSystemRules) {
    var directory = Directory(rules, ["a": sectors("oo")])
    var known: [UInt64: String] = [:]
    let steps: [(inout Directory) -> Void] = [
      { $0.write(sectors("nn"), to: "a") }, { $0.write("x", to: "t") }, { $0.sync("a") },
      { $0.rename("t", to: "a") },
      { $0.sync("a") }, { $0.system.resize($0["a"], to: 0) }, { $0.write("y", to: "a") }, { $0.sync(".") },
    ]
    for step in steps {
      step(&directory)
      for state in (0..<100).map({ directory.system.crash(keeping: .part($0)) }) {
        #expect(
          known.updateValue(directory.show(state), forKey: state.identity) ?? directory.show(state)
            == directory.show(state))
      }
    }
    #expect(known.count < 60)
  }
}

@Suite("Consistency of the storage models")
struct StorageModelTests {
  @Test(
    "Simulated records and real files lose the same sets of sectors under `posix`")
  func sameSectors() {
    var directory = Directory(.posix, ["f": ""])
    directory.write(String(repeating: "x", count: 3 * 512), to: "f")
    let ofFiles = directory.states.map { state in state.dropFirst(2).enumerated().filter { $1 == "x" }.map(\.offset)
    }
    let ofRecords = (0..<UInt64(8)).map { bits in
      var rule = CrashRule<Int>(sectorSize: FileSystem.sectorSize) { bits >> ($0 - 1) & 1 == 1 }
      return rule.survivingParts(of: 0..<3 * 512, in: 0).map { $0.lowerBound / 512 }
    }
    #expect(Set(ofFiles) == Set(ofRecords) && Set(ofRecords).count == 8)
  }
}
