import FaultlineCompression
import FaultlineSystem
import Foundation

extension StoredFormat {
  /// The only key that a JSON record has in every version.
  private struct Marker: Decodable { let format: Int? }

  /// Throws if the `format` key of a JSON object names a later version. Malformed JSON is left to the decoder of
  /// the record, which reports it as corrupt.
  package func check(json: [UInt8], at path: String) throws(TooNew) {
    try version(declared: (try? JSONDecoder().decode(Marker.self, from: Data(json)))?.format, at: path)
  }

  /// Throws if `frame` begins with the intact header of a later frame version. Damage is left to `Frame.unwrap`.
  package func check(frame: [UInt8], as magic: StaticString, at path: String) throws(TooNew) {
    do throws(Frame.FormatError) {
      _ = try Frame.unwrap(Array(frame.prefix(Frame.headerSize)), as: magic, limit: 0)
    } catch {
      guard case .version(let declared) = error else { return }
      try StoredFormat(name, current: Int(Frame.version)).version(declared: Int(declared), at: path)
    }
  }
}
