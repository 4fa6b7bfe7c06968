import FaultlineLanguage
import FaultlineProcesses
import FaultlineSystem

/// The container image of a node, and what the scenario changes in its configuration.
struct ContainerSettings: Hashable, Sendable {
  var source: String?
  var entrypoint: [String]?
  var user: String?
  var directory: String?
  var volumes: [Volume] = []
  var temporary: [String] = []

  /// nil if the node has the software of the real machine. A run does not start with an image that cannot be loaded.
  var image: ContainerImage? { source.flatMap { try? ContainerImage.at($0) } }

  @KeyList<Self>
  static var keys: [Key<Self>] {
    Key(
      "image", \Self.source, .image,
      "A container image: a reference, or the path of an OCI directory, an archive of `docker save` or a root directory."
    ).page("how-to/images.md")
    Key("entrypoint", \Self.entrypoint, .list("a program and its arguments"), "The words before `command`.")
      .otherwise("that of the image")
    Key("user", \Self.user, .text, "The user of all commands in the image: `postgres` or `999:999`.")
      .otherwise("that of the image")
    Key("workdir", \Self.directory, .text, "Their working directory.").otherwise("that of the image")
    Key(
      "volumes", \Self.volumes, .volumes,
      "Further volumes of the image: `[/var/lib/app, \"logs:/logs\", \"./app.conf:/etc/app.conf:ro\"]`."
    ).written { !$0.volumes.isEmpty }.otherwise("none").page("how-to/images.md#files")
    Key("tmpfs", \Self.temporary, .list("absolute paths"), "Folders of the image that are in memory.")
      .written { !$0.temporary.isEmpty }.otherwise("none")
  }

  /// The command of the server. As with Docker, another entry point does not get the image's arguments.
  func command(_ given: ServerCommand?) -> ServerCommand? {
    guard let image else { return given }
    let first = entrypoint ?? image.entrypoint.map(\.withoutPlaceholders)
    let words = first + (given?.words ?? (entrypoint == nil ? image.command.map(\.withoutPlaceholders) : []))
    return words.isEmpty ? nil : .list(words)
  }

  mutating func makePortable(in place: String) {
    source = source?.relative(to: place)
    for index in volumes.indices { volumes[index].source = volumes[index].source.relative(to: place) }
  }
}

extension String {
  /// A name stays as it is, and a path stays one that no reader takes for a name.
  func relative(to place: String) -> String {
    guard hasPrefix("/"), case let path = relativePath(self, from: place) else { return self }
    return path.hasPrefix(".") ? path : "./" + path
  }
}

extension Format<String> {
  static let image = Format(
    read: { field throws(ScenarioError) in
      let source = imageSource(
        try field.text("an image, such as redis:7 or ./redis.tar"), in: field.value.place.directory)
      if let path = imagePath(of: source) { try TrustBoundary.current.authorize(path, namedBy: field) }
      return source
    },
    write: Spelling.quoted, schema: ["type": "string"])
}

extension Format<[Volume]> {
  fileprivate static let volumes = Format(
    read: { field throws(ScenarioError) in try field.list("a list of volumes").map(Volume.init(reading:)) },
    write: { Spelling.list($0.map { Spelling.quoted($0.text) }) },
    schema: ["type": "array", "items": ["type": "string"]])
}

extension Volume {
  fileprivate init(reading field: Field) throws(ScenarioError) {
    let expected = "TARGET, SOURCE:TARGET or SOURCE:TARGET:ro, with an absolute path as the target"
    var parts = try field.text(expected).split(separator: ":").map(String.init)
    let isReadOnly = parts.last == "ro"
    if isReadOnly { parts.removeLast() }
    guard parts.count <= 2, let target = parts.popLast(), target.hasPrefix("/") else {
      throw field.mismatch(expected: expected)
    }
    self.init(target)
    self.isReadOnly = isReadOnly
    source = parts.first ?? ""
    guard source.hasPrefix(".") || isReal else { return }
    source = try TrustBoundary.current.authorize(absolutePath(source, in: field.value.place.directory), namedBy: field)
  }

  fileprivate var text: String { (source.isEmpty ? "" : source + ":") + target + (isReadOnly ? ":ro" : "") }
}
