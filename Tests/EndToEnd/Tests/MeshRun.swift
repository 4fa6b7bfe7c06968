import Foundation
import Testing

/// A run of a small mesh, in a directory with the given files.
struct MeshRun {
  let result: Tool.ProcessResult
  private let summary: [String: Any]

  static let scenario = """
    faultline: 1
    name: small
    duration: 60s
    cluster:
      nodes: 6
      program: mesh
      restart_after: 5s
      mesh: {requests: 120/s, timeout: 1s, work: {exponential: {mean: 15ms}}, healing: {interval: 2s, coordinators: 3}}
    network: {transport: datagram, latency: 1ms..5ms}
    expect: [safety]
    """
  static let noisyNeighbor = "faults=[{at: 10s, for: 45s, load: {nodes: n4, cpu: 95%, of: host}}]"

  /// - Parameter settings: values for `--set`. A key that starts with a dot is relative to `cluster.mesh`.
  init(_ settings: String..., files: [String: String] = [:], options: [String] = []) throws {
    let words = settings.flatMap { ["--set", $0.hasPrefix(".") ? "cluster.mesh" + $0 : $0] }
    result = try Tool.within { directory in
      for (name, text) in files.merging(["small.yaml": Self.scenario], uniquingKeysWith: { $1 }) {
        try text.write(toFile: "\(directory)/\(name)", atomically: true, encoding: .utf8)
      }
      return try Tool.run(
        ["run", "small.yaml", "--format", "json", "--artifacts", "none"] + options + words, in: directory)
    }
    summary = result.output.isEmpty ? [:] : try Tool.object(result.output)
  }

  func measure(_ name: String, _ statistic: String = "mean") throws -> Double {
    let measures = summary["measures"] as? [String: [String: Any]]
    return try #require((measures?[name]?[statistic] as? NSNumber)?.doubleValue, "\(result.text)")
  }

  var requests: Int { (summary["operations"] as? [String: Int])?["invoked"] ?? 0 }
}
