import FaultlineConfiguration
import FaultlineProcesses
import FaultlineRuntime
import FaultlineSystem

/// A node's container image and the scenario's overrides of the image configuration.
struct ContainerSettings: Hashable, Sendable {
  var source: String?
  var entrypoint: [String]?
  var user: String?
  var directory: String?
  var volumes: [Volume] = []
  var temporary: [String] = []

  /// The loaded image, or nil if the node uses the host's software. Load errors are reported before the run starts.
  var image: ContainerImage? { source.flatMap { try? ContainerImage.at($0) } }

  @KeyList<Self>
  static var keys: [Key<Self>] {
    Key(
      "image", \Self.source, .image,
      "The container image to run: an image reference, or the path to an OCI layout, "
        + "a `docker save` archive or a root file system."
    ).page("how-to/compose.md#container-images")
    Key(
      "entrypoint", \Self.entrypoint, .list("a program and its arguments"),
      "The container's entry point, which receives `command` as its arguments."
    )
    .otherwise("from the image")
    Key("user", \Self.user, .text, "The user that the container runs as, such as `postgres` or `999:999`.")
      .otherwise("from the image")
    Key("workdir", \Self.directory, .text, "The working directory inside the container.").otherwise(
      "from the image")
    Key(
      "volumes", \Self.volumes, .volumes,
      "Additional volumes to mount, such as `[/var/lib/app, \"logs:/logs\", \"./app.conf:/etc/app.conf:ro\"]`."
    ).written { !$0.volumes.isEmpty }.otherwise("none").page("how-to/compose.md#volumes")
    Key("tmpfs", \Self.temporary, .list("absolute paths"), "Container directories that are kept in memory.")
      .written { !$0.temporary.isEmpty }.otherwise("none")
  }

  /// Returns the full server command. As in Docker, overriding the entry point discards the image's default
  /// arguments.
  func command(_ given: ServerCommand?) -> ServerCommand? {
    guard let image else { return given }
    let first = entrypoint ?? image.entrypoint.map(\.escapingPlaceholders)
    let arguments =
      first + (given?.arguments ?? (entrypoint == nil ? image.command.map(\.escapingPlaceholders) : []))
    return arguments.isEmpty ? nil : .list(arguments)
  }

  mutating func makePortable(in base: String) {
    source = source?.relative(to: base)
    for index in volumes.indices { volumes[index].source = volumes[index].source.relative(to: base) }
  }
}

extension String {
  /// Converts an absolute path to a path relative to `base`, with a leading dot so that it cannot be mistaken for
  /// an image or volume name. Returns other strings unchanged.
  func relative(to base: String) -> String {
    guard hasPrefix("/"), case let path = relativePath(self, from: base) else { return self }
    return path.hasPrefix(".") ? path : "./" + path
  }
}

extension Format<[Volume]> {
  fileprivate static let volumes = Format(
    read: { field throws(ScenarioError) in try field.list("a list of volumes").map(Volume.init(reading:)) },
    write: { volumes in
      Tree.list(
        volumes.map { $0.content == nil ? Tree.string($0.text) : Volume.fileKeys.format.write($0) })
    }, schema: ["type": "array", "items": ["anyOf": [["type": "string"], Volume.fileKeys.schema]]])
}

extension Volume {
  private static let optionNames: Set<Substring> = ["ro", "nocopy"]

  fileprivate static let fileKeys = Section("A file whose content is part of the scenario.", Volume("")) {
    Key("target", \.target, .text, "The absolute path of the file.").required
    Key("content", \.content, .text, "The content of the file.").required
    Key("mode", \.mode, .integer(0...0o777), "The permissions of the file, as a decimal number.")
  } check: { volume, fields throws(ScenarioError) in
    if !volume.target.hasPrefix("/") { throw try fields.required("target").mismatch(expected: "an absolute path") }
  }

  fileprivate init(reading field: Field) throws(ScenarioError) {
    guard field.entries == nil else {
      self = try Self.fileKeys.read(field)
      return
    }
    let expected = "TARGET, SOURCE:TARGET or SOURCE:TARGET:ro, with an absolute path as the target"
    var parts = try field.text(expected).split(separator: ":").map(String.init)
    let options = Set(parts.last?.split(separator: ",") ?? [])
    let hasOptions = !options.isEmpty && options.isSubset(of: Self.optionNames)
    if hasOptions { parts.removeLast() }
    guard parts.count <= 2, let target = parts.popLast(), target.hasPrefix("/") else {
      throw field.mismatch(expected: expected)
    }
    self.init(target)
    isReadOnly = hasOptions && options.contains("ro")
    startsEmpty = hasOptions && options.contains("nocopy")
    source = parts.first ?? ""
    guard source.hasPrefix(".") || isHostPath else { return }
    source = try TrustBoundary.current.authorize(
      absolutePath(source, in: field.value.location.directory), namedBy: field)
  }

  fileprivate var text: String {
    let options = (isReadOnly ? ["ro"] : []) + (startsEmpty ? ["nocopy"] : [])
    return [source, target, options.joined(separator: ",")].filter { !$0.isEmpty }.joined(separator: ":")
  }
}
