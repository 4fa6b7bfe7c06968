import FaultlineCompression
import FaultlineHistories
import Foundation

/// The text of a history from a file, a pipe or standard input, after decoding gzip and Jepsen's binary formats.
/// `bytes` is valid for the lifetime of the object.
package final class HistoryFile {
  package struct Unreadable: Error {
    package enum Cause: Sendable { case badInput, inputOutput }

    package let cause: Cause
    package let reason: String
  }

  private var memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
  private var isMapped = false
  package var bytes: UnsafeBufferPointer<UInt8> { UnsafeBufferPointer(memory.bindMemory(to: UInt8.self)) }

  package init(_ path: String) throws(Unreadable) {
    let isInput = path == "-" || path == "/dev/stdin"
    let descriptor = isInput ? STDIN_FILENO : open(path, O_RDONLY)
    guard descriptor >= 0 || errno != ENOENT else {
      throw Unreadable(cause: .badInput, reason: "there is no such file")
    }
    let unreadable = Unreadable(cause: .inputOutput, reason: "cannot read the history file")
    guard descriptor >= 0 else { throw unreadable }
    let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: !isInput)
    var status = stat()
    if !isInput, fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
      let start = mmap(nil, Int(status.st_size), PROT_READ, MAP_PRIVATE, descriptor, 0), start != MAP_FAILED
    {
      memory = UnsafeMutableRawBufferPointer(start: start, count: Int(status.st_size))
      isMapped = true
    } else {
      do { keep(try handle.readToEnd() ?? Data()) } catch { throw unreadable }
    }
    withExtendedLifetime(handle) {}
    if bytes.starts(with: Gzip.magic) {
      guard let plain = Gzip.decompressed(Array(bytes)) else {
        throw Unreadable(cause: .badInput, reason: "the file is damaged; expected gzip data")
      }
      keep(plain)
    }
    do { if let text = try JepsenStore.history(in: bytes) { keep(text) } } catch {
      throw Unreadable(
        cause: .badInput,
        reason: "byte \(error.offset): Jepsen's binary file is damaged; expected \(error.expected)"
      )
    }
  }

  deinit { free() }

  private func keep(_ content: some Collection<UInt8>) {
    free()
    memory = .allocate(byteCount: content.count, alignment: 8)
    memory.copyBytes(from: content)
    isMapped = false
  }

  private func free() { if isMapped { munmap(memory.baseAddress, memory.count) } else { memory.deallocate() } }

  /// Lets the kernel evict the mapped pages before `offset`, because a history can be larger than RAM.
  package func release(upTo offset: Int) {
    if isMapped { madvise(memory.baseAddress, offset & ~0xFFFF, MADV_DONTNEED) }
  }
}
