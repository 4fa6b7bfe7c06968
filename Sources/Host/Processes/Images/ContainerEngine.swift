import FaultlineConfiguration
import FaultlineSystem
import Foundation

/// A tool on the host that stores and builds images.
package enum ContainerEngine: String, CaseIterable, Sendable {
  case docker, podman, buildah

  /// The inputs of a build. There are no options that would give a build access to the host, such as its network.
  package struct Recipe {
    package var context: String
    package var dockerfile: String
    package var target: String?
    /// The build arguments, each as `NAME=value`.
    package var arguments: [String] = []

    package init(context: String, dockerfile: String) {
      self.context = context
      self.dockerfile = dockerfile
    }
  }

  package static var installed: [ContainerEngine] { allCases.filter { $0.program != nil } }

  private var program: [String]? { CommandResolver.resolve([rawValue], in: "/dev") }

  /// Returns the first engine that stores an image, and the image's ID there.
  package static func find(_ reference: String) -> (engine: ContainerEngine, id: String)? {
    // Not all engines accept `--` before the name.
    guard !reference.hasPrefix("-") else { return nil }
    for engine in installed {
      let query =
        engine == .buildah
        ? ["images", "--quiet", "--no-trunc", reference]
        : ["image", "inspect", "--format", "{{.Id}}", "--", reference]
      if let id = try? engine.run(query), !id.isEmpty { return (engine, id) }
    }
    return nil
  }

  /// Writes an image to a file in the format of `docker save`.
  func save(_ reference: String, to path: String) throws(ProcessError) {
    _ = try run(
      self == .buildah
        ? ["push", "--quiet", reference, "docker-archive:\(path)"] : ["save", "--output", path, "--", reference])
  }

  package func build(_ recipe: Recipe, as reference: String) throws(ProcessError) {
    var arguments = ["build", "-t", reference, "-f", recipe.dockerfile]
    // The OCI format has no health checks.
    if self != .docker { arguments += ["--format", "docker"] }
    if let target = recipe.target { arguments += ["--target", target] }
    arguments += recipe.arguments.flatMap { ["--build-arg", $0] }
    _ = try run(arguments + [recipe.context], keepsErrors: true)
  }

  /// Runs the tool and returns its output.
  ///
  /// - Parameter keepsErrors: whether the output includes standard error. A build reports its failure at the end.
  private func run(_ arguments: [String], keepsErrors: Bool = false) throws(ProcessError) -> String {
    guard let program else { throw ProcessError(description: "\(rawValue) is not installed") }
    let child: ChildProcess
    do {
      child = try ChildProcess(ImageCache.toolWrapper + program + arguments, errors: keepsErrors ? .output : .kept)
    } catch {
      throw ProcessError(description: "\(error)")
    }
    let output = child.rest()
    guard child.wait().status != 0 else { return output }
    let lines = (output + child.errorOutput).split(whereSeparator: \.isNewline)
    let reason = lines.last { $0.lowercased().contains("error") } ?? lines.last ?? "no error message"
    throw ProcessError(description: "\(rawValue) failed: \(quoted(String(reason), limit: 300))")
  }
}
