import CFaultlineTracer
import Foundation

/// Unwinds the stack of a stopped thread.
enum StackTrace {
  /// Returns the function names on the thread's stack, innermost first. Frames without a symbol are omitted.
  static func functions(of point: vt_trigger_point, atMost maxFrames: Int = 12) -> [String] {
    let memory = open("/proc/\(point.tid)/mem", O_RDONLY | O_CLOEXEC)
    defer { close(memory) }
    func word(_ address: UInt64) -> UInt64 {
      var word: UInt64 = 0
      return pread(memory, &word, 8, Int(truncatingIfNeeded: address)) == 8 ? word : 0
    }
    let mappings = mappings(of: point.tid)
    var instruction = point.instruction
    var stack = point.stack
    var frame = point.frame
    var names: [String] = []
    for depth in 0..<4 * maxFrames where names.count < maxFrames {
      // A return address can point just past the end of its function.
      let inner = instruction &- (depth == 0 ? 0 : 1)
      guard let mapping = mappings.first(where: { $0.addresses.contains(inner) }),
        let file = Executable.at(mapping.path),
        let address = file.address(of: inner - mapping.addresses.lowerBound &+ mapping.offset)
      else { break }
      names += file.function(at: address).map { [$0] } ?? []
      // Go has no unwind rules, but uses frame pointers in all non-leaf functions.
      let rule =
        file.frameRule(at: address)
        ?? (depth == 0 ? FrameRule() : FrameRule(usesFramePointer: true, offset: 16, saved: -16))
      stack = (rule.usesFramePointer ? frame : stack) &+ UInt64(bitPattern: rule.offset)
      if let saved = rule.saved { frame = word(stack &+ UInt64(bitPattern: saved)) }
      instruction = word(stack &- 8)
    }
    return names
  }

  private static func mappings(of thread: Int32) -> [(addresses: Range<UInt64>, offset: UInt64, path: String)] {
    let text = (try? FileHandle(forReadingAtPath: "/proc/\(thread)/maps")?.readToEnd()) ?? Data()
    return String(decoding: text, as: UTF8.self).split(separator: "\n").compactMap { line in
      let fields = line.split(separator: " ", maxSplits: 5)
      guard fields.count == 6, fields[1].contains("x"), let offset = UInt64(fields[2], radix: 16) else {
        return nil
      }
      let ends = fields[0].split(separator: "-").compactMap { UInt64($0, radix: 16) }
      return (ends[0]..<ends[1], offset, "/proc/\(thread)/root" + fields[5].drop { $0 == " " })
    }
  }
}

/// A rule for computing the caller's stack pointer from the registers. The default values describe the state at the
/// entry of a function.
struct FrameRule: Sendable {
  /// Whether `offset` is relative to `rbp` rather than `rsp`.
  var usesFramePointer = false
  var offset: Int64 = 8
  /// The offset of the saved `rbp` from the caller's stack pointer, or nil if the register is unchanged.
  var saved: Int64?
}

/// Parses `.eh_frame` as x86-64 compilers emit it (DWARF 4, section 6.4; Linux Standard Base, "Exception Frames").
extension Executable {
  fileprivate func frameRule(at address: UInt64) -> FrameRule? {
    // The search is linear, and the triggers of a hunt fire at the same few places.
    if let rule = frameRules.withLock({ $0[address] }) { return rule }
    let rule = findFrameRule(at: address)
    frameRules.withLock { $0[address] = .some(rule) }
    return rule
  }

  private func findFrameRule(at address: UInt64) -> FrameRule? {
    guard let section = frames else { return nil }
    var position: UInt64 = 0
    while position < section.size, case let entry = section.offset &+ position, bytes[entry, 4] > 0 {
      // The function's start address is relative to the field that stores it.
      let start =
        section.address &+ position &+ 8
        &+ UInt64(truncatingIfNeeded: Int32(truncatingIfNeeded: bytes[entry &+ 8, 4]))
      let isDescription = bytes[entry &+ 4, 4] != 0
      if isDescription, address &- start < bytes[entry &+ 12, 4] { return rule(of: entry, after: address &- start) }
      position += 4 + bytes[entry, 4]
    }
    return nil
  }

  /// Interprets a frame description entry up to `distance` bytes from the start of its function.
  private func rule(of entry: UInt64, after distance: UInt64) -> FrameRule {
    var cursor = entry &+ 16
    var location = UInt64(0)
    func take(_ size: UInt64) -> UInt64 {
      cursor &+= size
      return bytes[cursor &- size, size]
    }
    @discardableResult func number() -> Int64 {
      var value = Int64(0)
      var shift = 0
      var byte = UInt64(0x80)
      while byte & 0x80 != 0, shift < 56 {
        byte = take(1)
        value |= Int64(byte & 0x7F) << shift
        shift += 7
      }
      return value
    }
    func skipBlock() { cursor = UInt64(number()) &+ cursor }
    skipBlock()
    var rule = FrameRule()
    var remembered = [FrameRule]()
    while cursor < entry &+ 4 &+ min(bytes[entry, 4], 1 << 20), location <= distance {
      switch take(1) {
      case let code where code >> 6 == 1: location += code & 63
      case 0x86: rule.saved = number() &* -8
      case 0xC6: rule.saved = nil
      case let code where code >> 6 == 2: number()
      case let code where (2...4).contains(code): location += take(1 << (code - 2))
      case 0x0A: remembered.append(rule)
      case 0x0B: rule = remembered.popLast() ?? rule
      case 0x0C:
        rule.usesFramePointer = number() == 6
        rule.offset = number()
      case 0x0D: rule.usesFramePointer = number() == 6
      case 0x0E: rule.offset = number()
      case 0x06...0x08, 0x2E: number()
      case 0x05, 0x09, 0x11: _ = (number(), number())
      case 0x0F: skipBlock()
      case 0x10: _ = (number(), skipBlock())
      default: break
      }
    }
    return rule
  }
}
