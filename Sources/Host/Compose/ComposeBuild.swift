import FaultlineConfiguration
import FaultlineProcesses
import FaultlineScenarioLanguage
import FaultlineSystem
import Foundation

/// Finds or builds the image of a service that has a `build` section.
struct ComposeBuild {
  /// The value in `images` with which the user grants the build of one service.
  static let request = "build"
  /// The environment variable that grants all builds with one engine, or disables them.
  private static let builderVariable = "FAULTLINE_BUILDER"
  /// The keys that a build may fail without, but that would give it access to the host.
  private static let unsafeKeys = ["additional_contexts", "entitlements", "privileged", "secrets", "ssh"]

  private let service: ComposeFile.Service
  private let section: Field
  private let project: String
  /// Whether the user, and not the project, has set the service's image to `request`.
  private let isRequested: Bool

  init(_ section: Field, of service: ComposeFile.Service, project: String, isRequested: Bool) {
    self.isRequested = isRequested
    self.section = section
    self.service = service
    self.project = String(project.lowercased().replacing(/[^a-z0-9_-]/, with: "").drop(while: "_-".contains))
  }

  /// Returns the reference of the service's image.
  func image(in file: inout ComposeFile) throws(ScenarioError) -> String {
    // The name appears in commands that the user may paste into a shell.
    guard service.name.wholeMatch(of: /[A-Za-z0-9._-]+/.matchingSemantics(.unicodeScalar)) != nil else {
      throw service.field.keyError(
        "found \(quoted(service.name)); expected a name of letters, digits, '.', '_' and '-'")
    }
    let named = try service.field.given("image")?.text("an image")
    // Compose v1 and podman-compose use an underscore.
    let candidates = named.map { [$0] } ?? ["-", "_"].map { project + $0 + service.name.lowercased() }
    if !isRequested, let existing = candidates.first(where: { ContainerEngine.find($0) != nil }) { return existing }
    // An untrusted project chooses its names, so it must not be able to replace the user's own images. The names go
    // into the tag, because Podman and Buildah resolve a short name to any repository that ends with it.
    let name = "\(project)-\(service.name)".lowercased().split { !$0.isASCII || !$0.isLetter && !$0.isNumber }
    let reference = "localhost/faultline-build:" + name.joined(separator: "-")
    guard let reason = try build(as: reference, in: &file) else { return reference }
    if let named, (try? ContainerImage.at(named)) != nil {
      file.warnings.warn("the published image \(named) is used, because \(reason)", section, in: service.name)
      return named
    }
    throw section.keyError(
      "there is no image \(candidates[0]), and \(reason); run `docker compose build \(service.name)`, "
        + "or name an image with --set images.\(service.name)=IMAGE")
  }

  /// Builds the image with the first engine that works. Returns the reason if none does.
  private func build(as reference: String, in file: inout ComposeFile) throws(ScenarioError) -> String? {
    let choice = ProcessInfo.processInfo.environment[Self.builderVariable] ?? ""
    let engines = ContainerEngine.installed.filter { choice.isEmpty || choice == $0.rawValue }
    guard !engines.isEmpty else {
      return choice.isEmpty
        ? "none of docker, podman and buildah is installed"
        : "\(Self.builderVariable) is \(quoted(choice)), which is not an installed builder"
    }
    guard isRequested || !choice.isEmpty else {
      return "you have not granted a build outside the sandbox (--set images.\(service.name)=\(Self.request))"
    }
    if let key = Self.unsafeKeys.first(where: { section.given($0)?.isFalse == false }) {
      return "Faultline does not build images with `\(key)`"
    }
    let context =
      section.entries == nil
      ? section : section.given("context") ?? section.element(Tree(".", at: section.value.location))
    guard try !context.text("a directory").contains(/^(\w+:\/\/|git@)/) else {
      return "Faultline does not build remote contexts"
    }
    let scratch = NSTemporaryDirectory() + "/faultline-build-" + UUID().uuidString
    defer { try? FileManager.default.removeItem(atPath: scratch) }
    let recipe = try recipe(
      context: file.paths.hostPath(context), scratch: scratch, variables: file.variables.values)
    if isatty(STDERR_FILENO) == 1 {
      FileHandle.standardError.write(Data("Building the image of \(quoted(service.name)).\n".utf8))
    }
    var failures: [String] = []
    for engine in engines {
      do {
        try engine.build(recipe, as: reference)
        return nil
      } catch {
        failures.append("\(error)")
      }
    }
    return failures.joined(separator: ", and ")
  }

  /// - Parameter scratch: an unused path, at which a directory is created for an inline Dockerfile.
  private func recipe(context: String, scratch: String, variables: [String: String]) throws(ScenarioError)
    -> ContainerEngine.Recipe
  {
    var recipe = ContainerEngine.Recipe(context: context, dockerfile: scratch + "/Dockerfile")
    if let inline = section.given("dockerfile_inline") {
      let text = try inline.text("a Dockerfile")
      guard mkdir(scratch, S_IRWXU) == 0,
        FileManager.default.createFile(atPath: recipe.dockerfile, contents: Data(text.utf8))
      else { throw inline.error("cannot write to \(scratch); set TMPDIR to a writable directory") }
    } else {
      let name = try section.given("dockerfile")?.text("a path") ?? "Dockerfile"
      recipe.dockerfile = try TrustBoundary.current.authorize(
        absolutePath(name, in: context), namedBy: section.given("dockerfile") ?? section)
    }
    recipe.target = try section.given("target")?.text("the name of a build stage")
    for (name, given) in try (section.given("args")?.pairs() ?? [:]).sorted(by: { $0.key < $1.key }) {
      guard let value = given.isNull ? variables[name] : try section.element(given).text("a string") else {
        continue
      }
      recipe.arguments.append("\(name)=\(value)")
    }
    return recipe
  }
}
