import Foundation
import Testing

/// A run of a small mesh, in a directory with the given files.
struct MeshRun {
  let answer: Tool.Answer
  private let summary: [String: Any]

  static let scenario = """
    faultline: 1
    name: small
    duration: 60s
    cluster:
      nodes: 6
      program: mesh
      restart_after: 5s
      mesh: {requests: 120/s, timeout: 1s, work: {exponential: {mean: 15ms}}, healing: {interval: 2s, council: 3}}
    network: {transport: datagram, latency: 1ms..5ms}
    expect: [safety]
    """
  static let noisyNeighbor = "faults=[{at: 10s, for: 45s, load: {nodes: n4, cpu: 95%, of: host}}]"

  /// - Parameter settings: for `--set`. A key that begins with a dot is one of `cluster.mesh`.
  init(_ settings: String..., files: [String: String] = [:], options: [String] = []) throws {
    let words = settings.flatMap { ["--set", $0.hasPrefix(".") ? "cluster.mesh" + $0 : $0] }
    answer = try Tool.within { directory in
      for (name, text) in files.merging(["small.yaml": Self.scenario], uniquingKeysWith: { $1 }) {
        try text.write(toFile: "\(directory)/\(name)", atomically: true, encoding: .utf8)
      }
      return try Tool.run(
        ["run", "small.yaml", "--format", "json", "--artifacts", "none"] + options + words, in: directory)
    }
    summary = answer.output.isEmpty ? [:] : try Tool.object(answer.output)
  }

  func measure(_ name: String, _ statistic: String = "mean") throws -> Double {
    let measures = summary["measures"] as? [String: [String: Any]]
    return try #require((measures?[name]?[statistic] as? NSNumber)?.doubleValue, "\(answer.text)")
  }

  var requests: Int { (summary["operations"] as? [String: Int])?["invoked"] ?? 0 }
}
