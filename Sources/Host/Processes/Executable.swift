import FaultlineConfiguration
import Foundation
import Synchronization

/// The function symbols of an x86-64 executable or shared library.
///
/// Names come from the symbol tables (System V ABI, "Object Files"), from a separate debug symbol file, and from
/// the table that Go keeps for stack traces even in stripped files (`runtime/symtab.go`, Go 1.16 and later).
final class Executable: Sendable {
  struct Function: Sendable {
    let name: String
    let addresses: Range<UInt64>
  }

  struct Segment: Sendable {
    let kind: UInt32
    let offset, address, size: UInt64
  }

  private static let cache = Mutex<[[Int]: Executable?]>([:])

  let bytes: FileBytes
  /// The `.eh_frame` section, which contains the stack unwinding rules.
  let frames: FileBytes.Section?
  let isGo: Bool
  /// The functions eligible for coverage probes, computed on first use.
  let probeTable = Mutex<FunctionProbes.Table?>(nil)
  /// The unwinding rules that have been looked up, keyed by address.
  let frameRules = Mutex<[UInt64: FrameRule?]>([:])
  private let segments: [Segment]
  /// All functions, sorted by address.
  private let functions: [Function]

  /// Returns the parsed file at `path`, or nil if it is not an ELF file. Results are cached.
  static func at(_ path: String) -> Executable? {
    var status = stat()
    guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
    let identity = [
      Int(status.st_dev), Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_ctim.tv_nsec,
    ]
    return cache.withLock { cache in
      if let file = cache[identity] { return file }
      // A program that `setup` builds is a new file in each run.
      if cache.count >= 256 { cache.removeAll() }
      cache[identity] = .some(FileBytes(elfAt: path).map(Executable.init))
      return cache[identity] ?? nil
    }
  }

  private init(_ bytes: FileBytes) {
    self.bytes = bytes
    frames = bytes.sections.first { $0.name == ".eh_frame" }
    segments = (0..<bytes[56, 2]).map { number in
      let at = bytes[32] &+ number * 56
      return Segment(
        kind: UInt32(bytes[at, 4]), offset: bytes[at &+ 8], address: bytes[at &+ 16], size: bytes[at &+ 32])
    }
    let separate = bytes.buildID.flatMap {
      FileBytes(elfAt: "/usr/lib/debug/.build-id/\($0.prefix(2))/\($0.dropFirst(2)).debug")
    }
    let goFunctions = bytes.goFunctions
    isGo = !goFunctions.isEmpty
    let all = bytes.symbols + (separate?.symbols ?? []) + goFunctions
    // Sort the shortest alias last, so that it is displayed. It is usually the name that programs use.
    functions = all.sorted {
      ($0.addresses.lowerBound, $1.name.utf8.count) < ($1.addresses.lowerBound, $0.name.utf8.count)
    }
  }

  /// Converts a link-time address to a file offset.
  func offset(of address: UInt64) -> UInt64? {
    segments.first { $0.kind == 1 && address &- $0.address < $0.size }.map { address &- $0.address &+ $0.offset }
  }

  func address(of offset: UInt64) -> UInt64? {
    segments.first { $0.kind == 1 && offset &- $0.offset < $0.size }.map { offset &- $0.offset &+ $0.address }
  }

  func function(at address: UInt64) -> String? {
    var low = 0
    var high = functions.count
    while low < high {
      let middle = (low + high) / 2
      if functions[middle].addresses.lowerBound <= address { low = middle + 1 } else { high = middle }
    }
    return low > 0 && functions[low - 1].addresses.contains(address) ? Self.shortName(functions[low - 1].name) : nil
  }

  /// The functions in `.text` at which a breakpoint can be set, sorted by address. Aliases are omitted.
  var entries: [(name: String, address: UInt64, firstByte: UInt8)] {
    guard let text = bytes.sections.first(where: { $0.name == ".text" }) else { return [] }
    return functions.indices.compactMap { index in
      let address = functions[index].addresses.lowerBound
      let isAlias = index + 1 < functions.count && functions[index + 1].addresses.lowerBound == address
      guard !isAlias, functions[index].addresses.upperBound - address > 1, address &- text.address < text.size
      else { return nil }
      let byte = UInt8(bytes[text.offset &+ address &- text.address, 1])
      return byte == 0xCC ? nil : (functions[index].name, address, byte)
    }
  }

  /// Returns the entry addresses of the functions with the given name. The path of a Go package may be omitted.
  func functions(named name: String) -> [UInt64] {
    let end = Array(("/" + name).utf8)
    let found = functions.filter {
      $0.name.utf8.elementsEqual(name.utf8) || $0.name.utf8.suffix(end.count).elementsEqual(end)
    }
    return Set(found.map(\.addresses.lowerBound)).sorted()
  }

  /// Returns up to five function names similar to `name`, as suggestions.
  static func names(like name: String, in files: [Executable]) -> [String] {
    let names = Set(files.flatMap(\.functions).map { shortName($0.name) }).sorted {
      ($0.utf8.count, $0) < ($1.utf8.count, $1)
    }
    let word = name.split { !$0.isLetter && !$0.isNumber && $0 != "_" }.last?.lowercased() ?? name
    let closest = nearest(to: name, among: names)
    let others = names.lazy.filter { $0 != closest && $0.lowercased().contains(word) }
    return Array(((closest.map { [$0] } ?? []) + others.prefix(5)).prefix(5))
  }

  /// Strips the Go package path, turning `go.etcd.io/etcd/mvcc.(*store).Compact` into `mvcc.(*store).Compact`.
  private static func shortName(_ name: String) -> String {
    name.prefix { $0 != "[" }.lastIndex(of: "/").map { String(name[$0...].dropFirst()) } ?? name
  }
}

/// A memory-mapped file. Out-of-bounds reads return zeros, so that a malformed file cannot cause a trap.
struct FileBytes: Sendable {
  private let data: Data

  fileprivate init?(elfAt path: String) {
    guard let data = try? Data(contentsOf: URL(fileURLWithPath: path), options: .alwaysMapped),
      data.starts(with: [0x7F, 0x45, 0x4C, 0x46, 2, 1])
    else { return nil }
    self.data = data
  }

  /// Reads a little-endian integer of up to 8 bytes. Returns 0 if it lies outside the file.
  subscript(offset: UInt64, size: UInt64 = 8) -> UInt64 {
    guard offset < data.count, size <= UInt64(data.count) - offset else { return 0 }
    var number: UInt64 = 0
    data.withUnsafeBytes { _ = memcpy(&number, $0.baseAddress! + Int(offset), Int(size)) }
    return number
  }

  func text(at offset: UInt64) -> String {
    data.withUnsafeBytes {
      String(decoding: $0.dropFirst(Int(clamping: offset)).prefix(4_096).prefix { $0 != 0 }, as: UTF8.self)
    }
  }

  typealias Section = (name: String, kind: UInt64, address: UInt64, offset: UInt64, size: UInt64, link: Int)

  fileprivate var sections: [Section] {
    let names = self[self[40] &+ self[62, 2] * 64 &+ 24]
    return (0..<self[60, 2]).map { number in
      let at = self[40] &+ number * 64
      let size = min(self[at &+ 32], UInt64(data.count))
      return (
        text(at: names &+ self[at, 4]), self[at &+ 4, 4], self[at &+ 16], self[at &+ 24], size,
        Int(self[at &+ 40, 4])
      )
    }
  }

  fileprivate var buildID: String? {
    sections.first { $0.name == ".note.gnu.build-id" && (17...80).contains($0.size) }.map { note in
      (16..<note.size).map { String(format: "%02x", Int(self[note.offset &+ $0, 1])) }.joined()
    }
  }

  /// The defined functions in `SHT_SYMTAB` and `SHT_DYNSYM`.
  fileprivate var symbols: [Executable.Function] {
    let sections = sections
    return sections.filter { [2, 11].contains($0.kind) && sections.indices.contains($0.link) }.flatMap { table in
      (0..<table.size / 24).compactMap { number in
        let at = table.offset &+ number * 24
        guard self[at &+ 4, 1] & 15 == 2, self[at &+ 6, 2] != 0 else { return nil }
        let name = text(at: sections[table.link].offset &+ self[at, 4])
        return function(name, from: self[at &+ 8], to: self[at &+ 8] &+ self[at &+ 16])
      }
    }
  }

  fileprivate var goFunctions: [Executable.Function] {
    let sections = sections
    guard let start = goTable(in: sections) else { return [] }
    // Since Go 1.18, addresses are 4-byte offsets from the start of the code, which is an additional header field.
    let isOld = self[start, 4] == 0xFFFF_FFFA
    let size: UInt64 = isOld ? 8 : 4
    let fields: UInt64 = isOld ? start &+ 24 : start &+ 32
    let code = isOld ? 0 : goCodeStart(table: start, sections)
    let names = start &+ self[fields]
    let table = start &+ self[fields &+ 32]
    return (0..<min(self[start &+ 8], UInt64(data.count) / 8)).compactMap { number in
      let at = table &+ number * 2 * size
      let name = text(at: names &+ self[table &+ self[at &+ size, size] &+ size, 4])
      return function(name, from: code &+ self[at, size], to: code &+ self[at &+ 2 * size, size])
    }
  }

  /// Returns the address of Go's first function. An external linker puts C code before it in `.text`.
  private func goCodeStart(table: UInt64, _ sections: [Section]) -> UInt64 {
    let fieldInHeader: UInt64 = 24
    // Since Go 1.26, the header field is zero, and only `moduledata.text` has the address.
    let fieldInModule: UInt64 = 176
    let module = sections.first { $0.name == ".go.module" }
    let text = sections.first { $0.name == ".text" }
    let candidates = [self[table &+ fieldInHeader], module.map { self[$0.offset &+ fieldInModule] }, text?.address]
    return candidates.compactMap(\.self).first { $0 != 0 } ?? 0
  }

  /// Returns the file offset of Go's function table, which an external linker may have merged into another section.
  private func goTable(in sections: [Section]) -> UInt64? {
    guard sections.contains(where: { $0.name.hasPrefix(".go") && $0.name != ".got" && $0.name != ".got.plt" })
    else { return nil }
    let headers: [UInt64] = [0x0801_0000_FFFF_FFF1, 0x0801_0000_FFFF_FFF0, 0x0801_0000_FFFF_FFFA]
    let candidates =
      sections.filter { $0.name.hasSuffix(".gopclntab") } + sections.filter { $0.name == ".data.rel.ro" }
    return candidates.lazy.flatMap { stride(from: $0.offset, to: max($0.offset, $0.offset &+ $0.size), by: 8) }
      .first {
        headers.contains(self[$0])
      }
  }

  private func function(_ name: String, from start: UInt64, to end: UInt64) -> Executable.Function? {
    start <= end ? Executable.Function(name: name, addresses: start..<end) : nil
  }
}
