import CFaultlineZlib

/// Gzip compression (RFC 1952) for a run's output files. The header has no timestamp or operating system, so the
/// output is deterministic.
package enum Gzip {
  /// Compresses `bytes`, which must be shorter than 2³² − 1 bytes. All output files of a run are below this limit.
  package static func compressed(_ bytes: [UInt8]) -> [UInt8] {
    var stream = z_stream()
    precondition(faultline_gzip_begin(&stream) == Z_OK, "zlib is out of memory")
    defer { deflateEnd(&stream) }
    precondition(bytes.count < Int(UInt32.max), "gzip input must be smaller than 4 GiB")
    let capacity = Int(deflateBound(&stream, UInt(bytes.count)))
    guard let output = stream.run(deflate, on: bytes, capacity: capacity) else {
      preconditionFailure("the compressed output exceeded deflateBound")
    }
    return output
  }

  /// The first bytes of every gzip file.
  package static let magic: [UInt8] = [0x1F, 0x8B]

  /// Decompresses one or more concatenated gzip files. Returns nil if the input is invalid, truncated or expands to
  /// more than 4 GiB.
  package static func decompressed(_ bytes: [UInt8]) -> [UInt8]? {
    var stream = z_stream()
    precondition(faultline_gunzip_begin(&stream) == Z_OK, "zlib is out of memory")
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
