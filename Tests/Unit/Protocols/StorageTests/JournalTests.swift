import FaultlineStorage
import Testing

/// Byte files that support writes at any offset, like those of real programs.
private struct ByteFiles: Medium {
  enum Change {
    case write(String, at: Int, String)
    case truncate(String, to: Int)
  }

  var files: [String: [Character]] = [:]
  var areNamed = false

  mutating func apply(_ change: Change) {
    switch change {
    case .write(let file, let offset, let text):
      var content = files[file] ?? []
      content += repeatElement(".", count: max(0, offset + text.count - content.count))
      content.replaceSubrange(offset..<offset + text.count, with: text)
      files[file] = content
    case .truncate(let file, let size): files[file] = Array(files[file, default: []].prefix(size))
    }
  }

  mutating func fail(_ change: Change) {}
  mutating func syncNames() { areNamed = true }

  subscript(file: String) -> String { String(files[file] ?? []) }

  /// Simulates a crash with four-byte sectors. Bit n of `fate` decides whether item n + 1 survives.
  mutating func crash(_ journal: inout Journal<Change>, fate: Int) {
    var rule = CrashRule<String>(sectorSize: 4) { fate >> Int($0 - 1) & 1 == 1 }
    for (change, _) in journal.crash() {
      switch change {
      case .write(let file, let offset, let text):
        for part in rule.survivingParts(of: offset..<offset + text.count, in: file) {
          apply(
            .write(file, at: part.lowerBound, String(text.dropFirst(part.lowerBound - offset).prefix(part.count))))
        }
      case .truncate(let file, _): if rule.keepsOrderedChange(of: file) { apply(change) }
      }
    }
  }
}

@Suite("Disk journal")
struct JournalTests {
  /// Returns every possible content of file `a`, initially a durable `AAAAAAAA`, after these changes and a crash.
  private static func states(after changes: ByteFiles.Change...) -> Set<String> {
    Set(
      (0..<16).map { fate in
        var disk = ByteFiles(files: ["a": Array("AAAAAAAA")])
        var journal = Journal<ByteFiles.Change>()
        for change in changes { journal.pending.append(change) }
        disk.crash(&journal, fate: fate)
        return disk["a"]
      })
  }

  @Test("A write over two sectors can be torn in either direction")
  func torn() {
    #expect(Self.states(after: .write("a", at: 2, "xxxx")) == ["AAAAAAAA", "AAxxAAAA", "AAAAxxAA", "AAxxxxAA"])
  }

  @Test("A sector never has a later write without an earlier one")
  func sameSector() {
    let states = Self.states(after: .write("a", at: 0, "x"), .write("b", at: 0, "y"), .write("a", at: 1, "z"))
    #expect(states == ["AAAAAAAA", "xzAAAAAA"])
  }

  @Test("A write after a truncation survives only with the truncation")
  func ordered() {
    #expect(Self.states(after: .truncate("a", to: 0), .write("a", at: 0, "x")) == ["AAAAAAAA", "", "x"])
  }

  @Test("A sync persists the writes made before it started, and file names only on request")
  func sync() {
    var disk = ByteFiles()
    var journal = Journal<ByteFiles.Change>()
    journal.pending.append(.write("a", at: 0, "x"))
    journal.beginSync(1, directory: false)
    journal.pending.append(.write("a", at: 1, "y"))
    journal.endSync(.written, on: &disk)
    disk.crash(&journal, fate: 0)
    #expect(disk["a"] == "x")
    #expect(!disk.areNamed)
  }

  @Test("The next sync persists the writes of a lost sync, but never those of a failed sync")
  func badSyncs() {
    var disk = ByteFiles()
    var journal = Journal<ByteFiles.Change>()
    for (offset, outcome) in [SyncOutcome.failed, .lost, .written].enumerated() {
      #expect(disk["a"] == "")
      journal.pending.append(.write("a", at: offset, "x"))
      journal.beginSync(1, directory: true)
      journal.endSync(outcome, on: &disk)
    }
    #expect(disk["a"] == ".xx")
  }

  @Test("Renames survive in their order")
  func renames() {
    var rule = CrashRule<String>(sectorSize: 4) { $0 != 2 }
    #expect(rule.survivingRenames(of: 3) == 1)
  }
}
