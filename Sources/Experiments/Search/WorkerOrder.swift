import Foundation

/// One line of instructions for a worker process: seeds to run at a point. The first order for a point includes its
/// scenario.
package struct WorkerOrder: Codable, Sendable {
  package var point: Int
  /// Canonical YAML; nil if the worker already has it.
  package var scenario: String?
  package var seeds: [UInt64]

  package var line: [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = .withoutEscapingSlashes
    // Encoding numbers and texts cannot fail.
    return Array(try! encoder.encode(self)) + [UInt8(ascii: "\n")]
  }
}
