import CFaultlineZlib

/// Gzip compression for a run's files (RFC 1952). The header contains no time and no operating system, so that equal
/// input gives equal output.
package enum Gzip {
  /// - Precondition: `bytes` has less than 2³² − 1 bytes, which is true for all files of a run.
  package static func compressed(_ bytes: [UInt8]) -> [UInt8] {
    var stream = z_stream()
    precondition(faultline_gzip_begin(&stream) == Z_OK, "zlib has no memory")
    defer { deflateEnd(&stream) }
    precondition(bytes.count < Int(UInt32.max), "a file of a run has less than 4 GiB")
    let room = Int(deflateBound(&stream, UInt(bytes.count)))
    guard let output = stream.run(deflate, on: bytes, room: room) else {
      preconditionFailure("the bound is an upper bound")
    }
    return output
  }

  /// The first bytes of every gzip file.
  package static let magic: [UInt8] = [0x1F, 0x8B]

  /// nil if the input is not one or more complete gzip files, or if it contains more than 4 GiB.
  package static func decompressed(_ bytes: [UInt8]) -> [UInt8]? {
    var stream = z_stream()
    precondition(faultline_gunzip_begin(&stream) == Z_OK, "zlib has no memory")
    defer { inflateEnd(&stream) }
    guard bytes.count < Int(UInt32.max) else { return nil }
    var input = bytes
    var output: [UInt8] = []
    var chunk = [UInt8](repeating: 0, count: 1 << 16)
    return input.withUnsafeMutableBufferPointer { input in
      stream.next_in = input.baseAddress
      stream.avail_in = UInt32(input.count)
      while true {
        let (status, count) = chunk.withUnsafeMutableBufferPointer { chunk in
          stream.next_out = chunk.baseAddress
          stream.avail_out = UInt32(chunk.count)
          return (inflate(&stream, Z_NO_FLUSH), chunk.count - Int(stream.avail_out))
        }
        output += chunk[..<count]
        if status == Z_STREAM_END {
          guard stream.avail_in > 0 else { return output }
          // Concatenated gzip files are a valid gzip file (RFC 1952, section 2.2).
          guard inflateReset(&stream) == Z_OK else { return nil }
          continue
        }
        guard status == Z_OK, output.count < Int(UInt32.max) else { return nil }
      }
    }
  }
}
