import CFaultlineTracer
import Foundation

/// A process whose threads are all stopped. Valid until its machine runs again.
package struct StoppedProcess {
  /// The indices of `rbp`, `rip` and `rsp` in `struct user_regs_struct`.
  private static let frame = 4
  private static let instruction = 16
  private static let stack = 19
  private static let pageSize = 4_096

  private let threads: [vt_thread]
  /// The signal that is terminating the process, or 0 if there is none.
  private let signal: Int32

  init(_ threads: [vt_thread], signal: Int32 = 0) {
    precondition(!threads.isEmpty, "a process must have at least one thread")
    self.threads = threads.sorted { $0.virtual_tid < $1.virtual_tid }
    self.signal = signal
  }

  /// The process ID that programs see.
  private var number: Int32 { threads[0].virtual_pid }
  package var name: String { Self.name(of: threads[0].pid) }
  /// The sorted names of the system calls in which the process's threads are blocked.
  package var blockingCalls: [String] { Set(threads.compactMap { VirtualMachine.name(ofCall: $0.call) }).sorted() }
  package var threadCount: Int { threads.count }
  package var descriptorCount: Int { FileTree.names(in: "/proc/\(threads[0].tid)/fd").count }
  /// The path of the process's executable, as programs see it.
  private var executable: String {
    (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(threads[0].tid)/exe")) ?? name
  }

  private static func file(_ name: String, of thread: Int32) -> [UInt8] {
    Array((try? FileHandle(forReadingAtPath: "/proc/\(thread)/\(name)")?.readToEnd()) ?? Data())
  }

  private static func name(of thread: Int32) -> String {
    String(decoding: file("comm", of: thread).dropLast(), as: UTF8.self)
  }

  /// Writes a core file to `directory`. Returns the stack traces and a gdb command that opens the file.
  ///
  /// - Parameter image: the machine's image, or nil if the process uses the host's file system.
  package func dump(into directory: String, _ image: MachineImage?) throws -> String {
    let core = "\(directory)/core.\(number)"
    // Files that programs created are in the copy of the disk.
    func hostPath(_ path: String) -> String {
      image.map { $0.hostPath(of: path) ?? "\(directory)/disk\(path)" } ?? path
    }
    try writeCore(to: core, hostPath: hostPath)
    return stacks + "  gdb \(hostPath(executable)) \(core)\n\n"
  }

  // MARK: Stacks

  func functions(of thread: Int, atMost count: Int) -> [String] {
    let registers = withUnsafeBytes(of: threads[thread].registers) { Array($0.bindMemory(to: UInt64.self)) }
    var point = vt_trigger_point()
    point.tid = threads[thread].tid
    point.instruction = registers[Self.instruction]
    point.stack = registers[Self.stack]
    point.frame = registers[Self.frame]
    return StackTrace.functions(of: point, atMost: count)
  }

  /// A listing of each thread's current system call and stack trace, innermost frame first.
  private var stacks: String {
    let end = signal == 0 ? "" : ", terminated by signal \(signal)"
    var lines = ["process \(number), \(executable)\(end)"]
    for (index, thread) in threads.enumerated() {
      let call = VirtualMachine.name(ofCall: thread.call).map { ", in the system call \($0)" } ?? ""
      lines.append("  thread \(thread.virtual_tid), \(Self.name(of: thread.tid))\(call)")
      let functions = functions(of: index, atMost: 64)
      lines += (functions.isEmpty ? ["(no symbols)"] : functions).map { "    \($0)" }
    }
    return lines.joined(separator: "\n") + "\n"
  }

  // MARK: Core files

  private struct Mapping {
    let addresses: Range<UInt64>
    let permissions: Substring
    let offset: UInt64
    let path: String
    /// The number of bytes of the mapping that are included in the core file.
    var size: UInt64 = 0
  }

  /// The memory mappings to dump. As on Linux, file-backed data is omitted, except for the first page, which
  /// identifies the file.
  private var mappings: [Mapping] {
    var mappings: [Mapping] = []
    for line in String(decoding: Self.file("smaps", of: threads[0].tid), as: UTF8.self).split(separator: "\n") {
      let fields = line.split(separator: " ", maxSplits: 5)
      let ends = fields[0].split(separator: "-").compactMap { UInt64($0, radix: 16) }
      if ends.count == 2, fields.count >= 5, let offset = UInt64(fields[2], radix: 16) {
        let path = fields.count > 5 ? String(fields[5].drop { $0 == " " }) : ""
        var mapping = Mapping(addresses: ends[0]..<ends[1], permissions: fields[1], offset: offset, path: path)
        if path.hasPrefix("/"), offset == 0 { mapping.size = UInt64(Self.pageSize) }
        mappings.append(mapping)
      } else if let last = mappings.last, fields.count > 1, fields[1] != "0",
        fields[0] == "Anonymous:" || fields[0] == "Rss:" && (last.permissions.last == "s" || last.path == "[vdso]")
      {
        mappings[mappings.count - 1].size = UInt64(last.addresses.count)
      }
    }
    // The segment count in an ELF header has 16 bits.
    return Array(mappings.prefix(65_000))
  }

  /// Writes an ELF core file (core(5), and `fs/binfmt_elf.c` of Linux for its notes).
  ///
  /// - Parameter hostPath: converts a machine path to a path that a debugger can open.
  private func writeCore(to path: String, hostPath: (String) -> String) throws {
    let mappings = mappings
    let notes = notes(mappings, hostPath)
    var head = LittleEndianBytes()
    head.bytes = [0x7F, 0x45, 0x4C, 0x46, 2, 1, 1] + Array(repeating: 0, count: 9)
    head.add(UInt16(4), UInt16(62), UInt32(1), UInt64(0), UInt64(64), UInt64(0), UInt32(0))
    head.add(UInt16(64), UInt16(56), UInt16(mappings.count + 1), UInt16(64), UInt32(0))
    let notesOffset = 64 + 56 * (mappings.count + 1)
    head.add(UInt32(4), UInt32(0), notesOffset, 0, 0, notes.count, 0, 4)
    var offsets = [UInt64((notesOffset + notes.count) / Self.pageSize + 1) * UInt64(Self.pageSize)]
    for mapping in mappings {
      let flags = zip(mapping.permissions, [4, 2, 1] as [UInt32]).reduce(0) { $0 + ($1.0 == "-" ? 0 : $1.1) }
      let offset = offsets[offsets.count - 1]
      head.add(UInt32(1), flags, offset, mapping.addresses.lowerBound, 0, mapping.size)
      head.add(mapping.addresses.count, Self.pageSize)
      offsets.append(offset + mapping.size)
    }
    try Data(head.bytes + notes).write(to: URL(fileURLWithPath: path))
    let core = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
    let memory = open("/proc/\(threads[0].tid)/mem", O_RDONLY | O_CLOEXEC)
    defer { close(memory) }
    var chunk = [UInt8](repeating: 0, count: 16 * Self.pageSize)
    let zeros = chunk
    for (mapping, offset) in zip(mappings, offsets) {
      for start in stride(from: 0, to: mapping.size, by: chunk.count) {
        let address = Int(truncatingIfNeeded: mapping.addresses.lowerBound + start)
        let count = pread(memory, &chunk, min(zeros.count, Int(mapping.size - start)), address)
        // Leave holes for zeroed memory, because runtimes reserve large regions that they never use.
        guard count > 0, memcmp(chunk, zeros, count) != 0 else { continue }
        try core.seek(toOffset: offset + start)
        try core.write(contentsOf: chunk[..<count])
      }
    }
    try core.truncate(atOffset: offsets[offsets.count - 1])
    try core.close()
  }

  private func notes(_ mappings: [Mapping], _ hostPath: (String) -> String) -> [UInt8] {
    var notes = LittleEndianBytes()
    func note(_ type: UInt32, _ content: [UInt8]) {
      notes.add(UInt32(5), UInt32(content.count), type)
      notes.bytes += Array("CORE\0\0\0\0".utf8) + content + Array(repeating: 0, count: -content.count & 3)
    }
    for thread in threads {
      // NT_PRSTATUS: the signal, two masks, four process IDs, four times, and the registers.
      var status = LittleEndianBytes()
      status.add(signal, 0, signal, 0, 0, thread.virtual_tid, Int32(1), number, number, 0, 0, 0, 0, 0, 0, 0, 0)
      note(1, status.bytes + withUnsafeBytes(of: thread.registers, Array.init) + Array(repeating: 0, count: 8))
    }
    // NT_PRPSINFO
    var process = LittleEndianBytes()
    process.add(0, 0, 0, number, Int32(1), number, number)
    let arguments = Self.file("cmdline", of: threads[0].tid).map { $0 == 0 ? 32 : $0 }
    for (text, size) in [(Array(name.utf8), 16), (arguments, 80)] {
      process.bytes += text.prefix(size - 1) + Array(repeating: 0, count: max(1, size - text.count))
    }
    note(3, process.bytes)
    note(6, Self.file("auxv", of: threads[0].tid))
    // NT_FILE
    let files = mappings.filter { $0.path.hasPrefix("/") }
    var list = LittleEndianBytes()
    list.add(files.count, Self.pageSize)
    for file in files {
      list.add(file.addresses.lowerBound, file.addresses.upperBound, file.offset / UInt64(Self.pageSize))
    }
    note(0x4649_4C45, list.bytes + files.flatMap { hostPath($0.path).utf8 + [0] })
    return notes.bytes
  }
}

/// Serializes integers in little-endian order, each with the width of its type. An integer literal takes eight
/// bytes.
private struct LittleEndianBytes {
  var bytes: [UInt8] = []

  mutating func add(_ numbers: any FixedWidthInteger...) {
    for number in numbers {
      bytes += withUnsafeBytes(of: UInt64(truncatingIfNeeded: number).littleEndian) {
        $0.prefix(number.bitWidth / 8)
      }
    }
  }
}
