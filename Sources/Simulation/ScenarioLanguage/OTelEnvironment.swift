import FaultlineConfiguration
import FaultlineTelemetry
import Foundation

/// Reads the OpenTelemetry environment variables, treating empty ones as unset. The specification allows ignoring
/// unknown values, but they are errors here so that a run never silently records the wrong telemetry.
package struct OTelEnvironment {
  /// An environment variable has an invalid value.
  package struct InvalidVariable: Error, CustomStringConvertible {
    package let description: String
  }

  private let variables: [String: String]

  package init(_ variables: [String: String] = ProcessInfo.processInfo.environment) {
    self.variables = variables.mapValues { $0.trimmingCharacters(in: .whitespaces) }.filter { !$0.value.isEmpty }
  }

  /// Returns the sampler and propagator settings as `--set` values.
  package func settings() throws -> [String] {
    try [sampler().map { "telemetry.sampler=\($0)" }, propagation().map { "telemetry.propagation=\($0)" }]
      .compactMap(\.self)
  }

  package func headers() throws -> Headers {
    try (variables["OTEL_EXPORTER_OTLP_HEADERS"] ?? "").split(separator: ",").map { member in
      guard let header = member.removingPercentEncoding.flatMap(Self.header) else {
        // Omit the value from the error, because it may be a secret.
        throw InvalidVariable(
          description:
            "OTEL_EXPORTER_OTLP_HEADERS: a header is malformed; expected name=value,name=value")
      }
      return header
    }
  }

  /// Parses a header in the form `name=value`.
  package static func header(_ text: String) -> (name: String, value: String)? {
    text.wholeMatch(of: /[ ]*([A-Za-z0-9_.-]+)[ ]*=[ ]*([!-~][ -~]*)/).map {
      (String($0.output.1), String($0.output.2))
    }
  }

  private func sampler() throws -> String? {
    guard let name = variables["OTEL_TRACES_SAMPLER"]?.lowercased() else {
      guard variables["OTEL_TRACES_SAMPLER_ARG"] != nil else { return nil }
      throw mismatch(
        "OTEL_TRACES_SAMPLER_ARG", "OTEL_TRACES_SAMPLER to be set too, for example to parentbased_traceidratio")
    }
    let roots = ["always_on", "always_off", "traceidratio"]
    var root = String(name.trimmingPrefix("parentbased_"))
    guard roots.contains(root) else {
      throw mismatch("OTEL_TRACES_SAMPLER", alternatives(roots + roots.map { "parentbased_" + $0 }))
    }
    if root == "traceidratio" {
      guard let ratio = Double(variables["OTEL_TRACES_SAMPLER_ARG"] ?? "1"), (0...1).contains(ratio) else {
        throw mismatch("OTEL_TRACES_SAMPLER_ARG", "a number from 0 to 1")
      }
      root = "{ratio: \(Units.decimalText(UInt64((ratio * 1e8).rounded()), scale: 6))%}"
    }
    return name.hasPrefix("parentbased_") ? "{parent_based: {root: \(root)}}" : root
  }

  private func propagation() throws -> String? {
    guard let text = variables["OTEL_PROPAGATORS"] else { return nil }
    let names = text.lowercased().components(separatedBy: ",").map { $0.trimmingCharacters(in: .whitespaces) }
    let known = Propagator.allCases.map(\.rawValue) + ["none"]
    guard names.allSatisfy({ known.contains($0) }) else {
      throw mismatch("OTEL_PROPAGATORS", "a list of \(alternatives(known))")
    }
    return CanonicalYAML.list(names)
  }

  private func mismatch(_ name: String, _ expected: String) -> InvalidVariable {
    InvalidVariable(description: "\(name): found \(quoted(variables[name] ?? "")); expected \(expected)")
  }
}
