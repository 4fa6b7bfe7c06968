import FaultlineConfiguration
import FaultlineTelemetry
import Foundation

/// Reads the OpenTelemetry environment variables, treating empty ones as unset. As the specification asks, a value
/// that cannot be used is ignored with a warning. It is often meant for the user's own application.
package struct OTelEnvironment {
  private let variables: [String: String]
  private let warn: (String) -> Void

  package init(
    _ variables: [String: String] = ProcessInfo.processInfo.environment, warn: @escaping (String) -> Void
  ) {
    self.variables = variables.mapValues { $0.trimmingCharacters(in: .whitespaces) }.filter { !$0.value.isEmpty }
    self.warn = warn
  }

  /// Returns the sampler and propagator settings as `--set` values.
  package func settings() -> [String] {
    [sampler().map { "telemetry.sampler=\($0)" }, propagation().map { "telemetry.propagation=\($0)" }]
      .compactMap(\.self)
  }

  package func headers() -> Headers {
    (variables["OTEL_EXPORTER_OTLP_HEADERS"] ?? "").split(separator: ",").enumerated().compactMap { index, member in
      if let header = member.removingPercentEncoding.flatMap(Self.header) { return header }
      // Omit the value from the warning, because it may be a secret.
      warn("OTEL_EXPORTER_OTLP_HEADERS: ignored header \(index + 1); expected name=value,name=value")
      return nil
    }
  }

  /// Parses a header in the form `name=value`.
  package static func header(_ text: String) -> (name: String, value: String)? {
    text.wholeMatch(of: /[ ]*([A-Za-z0-9_.-]+)[ ]*=[ ]*([!-~][ -~]*)/).map {
      (String($0.output.1), String($0.output.2))
    }
  }

  private func sampler() -> String? {
    guard let name = variables["OTEL_TRACES_SAMPLER"]?.lowercased() else {
      guard let argument = variables["OTEL_TRACES_SAMPLER_ARG"] else { return nil }
      ignore(argument, of: "OTEL_TRACES_SAMPLER_ARG", "OTEL_TRACES_SAMPLER to be set too")
      return nil
    }
    let roots = ["always_on", "always_off", "traceidratio"]
    var root = String(name.trimmingPrefix("parentbased_"))
    guard roots.contains(root) else {
      ignore(name, of: "OTEL_TRACES_SAMPLER", alternatives(roots + roots.map { "parentbased_" + $0 }))
      return nil
    }
    if root == "traceidratio" {
      let argument = variables["OTEL_TRACES_SAMPLER_ARG"] ?? "1"
      let ratio = Double(argument).flatMap { (0...1).contains($0) ? $0 : nil }
      if ratio == nil { ignore(argument, of: "OTEL_TRACES_SAMPLER_ARG", "a number from 0 to 1") }
      root = "{ratio: \(Units.decimalText(UInt64(((ratio ?? 1) * 1e8).rounded()), scale: 6))%}"
    }
    return name.hasPrefix("parentbased_") ? "{parent_based: {root: \(root)}}" : root
  }

  private func propagation() -> String? {
    let text = variables["OTEL_PROPAGATORS"] ?? ""
    let known = Propagator.allCases.map(\.rawValue) + ["none"]
    var names: [String] = []
    for name in text.lowercased().split(separator: ",").map({ $0.trimmingCharacters(in: .whitespaces) })
    where !names.contains(name) {
      if known.contains(name) {
        names.append(name)
      } else {
        ignore(name, of: "OTEL_PROPAGATORS", alternatives(known))
      }
    }
    return names.isEmpty ? nil : CanonicalYAML.list(names)
  }

  private func ignore(_ value: String, of name: String, _ expected: String) {
    warn("\(name): ignored \(quoted(value)); expected \(expected)")
  }
}
