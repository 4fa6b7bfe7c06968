import Foundation

/// A single-line request to a worker process to run seeds at a sweep point. The first request for a point includes
/// its scenario.
package struct WorkerRequest: Codable, Sendable {
  package var point: Int
  /// The scenario as canonical YAML; nil if the worker already has it.
  package var scenario: String?
  package var seeds: [UInt64]

  package var line: [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = .withoutEscapingSlashes
    // Encoding numbers and strings cannot fail.
    return Array(try! encoder.encode(self)) + [UInt8(ascii: "\n")]
  }
}
