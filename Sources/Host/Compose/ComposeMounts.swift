import FaultlineConfiguration
import FaultlineProcesses
import FaultlineScenarioLanguage
import FaultlineSystem

/// Translates the `volumes`, `tmpfs`, `configs` and `secrets` of a service.
struct ComposeMounts {
  /// One entry of `volumes`, in either syntax.
  struct Mount {
    var source = ""
    var target = ""
    var options: [String] = []

    init(_ field: Field) throws(ScenarioError) {
      guard let target = try field.given("target")?.text("a path") else {
        var parts = try field.text("SOURCE:TARGET, or a map with `target`").split(separator: ":").map(String.init)
        if parts.count > 2 || parts.count == 2 && parts[1] == "ro" {
          options = parts.removeLast().split(separator: ",").map(String.init).filter(["ro", "nocopy"].contains)
        }
        guard let target = parts.popLast(), parts.count <= 1 else {
          throw field.mismatch(expected: "SOURCE:TARGET")
        }
        self.target = target
        source = parts.first ?? ""
        return
      }
      self.target = target
      source = try field.given("source")?.text("a path or the name of a volume") ?? ""
      if try field.given("type")?.text("a type") == "bind", !isHostPath { source = "./" + source }
      let subpath = try field.given("volume")?.given("subpath")?.text("a path")
      if let subpath, !source.isEmpty { source += "/" + subpath.pathParts.joined(separator: "/") }
      if field.given("read_only")?.isFalse == false { options.append("ro") }
      if field.given("volume")?.given("nocopy")?.isFalse == false || subpath != nil { options.append("nocopy") }
    }

    var isHostPath: Bool { [".", "/", "~"].contains(where: source.hasPrefix) }
    var text: String {
      [source, target, options.joined(separator: ",")].filter { !$0.isEmpty }.joined(separator: ":")
    }
  }

  /// Machines are in UTC, and no service depends on the host's time zone to work.
  private static let timeZoneFiles = ["/etc/localtime", "/etc/timezone"]
  private static let engineSockets = ["docker.sock", "podman.sock", "containerd.sock"]

  private let service: ComposeFile.Service
  private(set) var volumes: [Tree] = []
  private(set) var temporary: [String] = []

  init(of service: ComposeFile.Service, in file: inout ComposeFile) throws(ScenarioError) {
    self.service = service
    for entry in service.field.given("tmpfs")?.elements ?? [] {
      let text = try entry.text("a path")
      if text.contains(":") { file.warnings.ignore("tmpfs options", entry, in: service.name) }
      addTemporary(String(text.prefix { $0 != ":" }), entry, &file)
    }
    for entry in service.field.given("volumes")?.elements ?? [] { try addVolume(entry, &file) }
    for (kind, directory) in [("configs", "/"), ("secrets", "/run/secrets/")] {
      for entry in service.field.given(kind)?.elements ?? [] { try addFile(entry, of: kind, in: directory, &file) }
    }
  }

  /// Returns whether a path can be a mount point, and warns if it cannot.
  private func canMount(at target: String, _ entry: Field, _ file: inout ComposeFile) -> Bool {
    let path = absolutePath(target, in: "/")
    guard path == "/" || ContainerFiles.reservedPaths.contains(where: path.isWithin) else { return true }
    // Every machine has its own shared memory.
    guard path != "/dev/shm" else {
      file.warnings.ignore("the volume /dev/shm", entry, in: service.name)
      return false
    }
    file.warnings.replace(
      "the mount at \(path)", entry, in: service.name, by: "is left out, because the machine provides that path")
    return false
  }

  private mutating func addTemporary(_ path: String, _ entry: Field, _ file: inout ComposeFile) {
    if path == "/dev/shm" || canMount(at: path, entry, &file) { temporary.append(path) }
  }

  private mutating func addVolume(_ entry: Field, _ file: inout ComposeFile) throws(ScenarioError) {
    var mount = try Mount(entry)
    let type = try entry.given("type")?.text("a type") ?? "volume"
    guard type != "tmpfs" else { return addTemporary(mount.target, entry, &file) }
    guard ["volume", "bind"].contains(type) else {
      return file.warnings.replace("the volume of type \(quoted(type))", entry, in: service.name, by: "is left out")
    }
    guard !Self.timeZoneFiles.contains(mount.source) else {
      return file.warnings.ignore("the volume \(mount.source)", entry, in: service.name)
    }
    guard canMount(at: mount.target, entry, &file) else { return }
    if mount.isHostPath {
      resolveHostPath(of: &mount, entry, &file)
    } else if let name = mount.source.pathParts.first, let definition = file.top("volumes")?.inner(name) {
      // Entries with the same name in Docker are one volume.
      let engineName = file.engineName(of: name, in: "volumes")
      let first = file.top("volumes")?.entries?.first { file.engineName(of: $0.key, in: "volumes") == engineName }
      mount.source = (first?.key ?? name) + mount.source.dropFirst(name.count)
      definition.accept("driver", ifEqualTo: "local")
      file.warnings.ignoreUnconsumed(below: definition, ["volumes"], in: service.name)
    }
    volumes.append(Tree(mount.text, at: entry.value.location))
  }

  /// Replaces a host path that the project cannot use with a named volume that starts empty.
  private func resolveHostPath(of mount: inout Mount, _ entry: Field, _ file: inout ComposeFile) {
    let written = mount.source
    let expanded = written.hasPrefix("~") ? (file.variables.values["HOME"] ?? "") + written.dropFirst() : written
    let path = file.paths.absolute(expanded, at: entry.value.location)
    let isSocket = Self.engineSockets.contains(path.pathParts.last ?? "")
    guard isSocket || !Self.isGranted(path) else {
      mount.source = Self.source(path, at: entry.value.location)
      return
    }
    mount.source = Self.volumeName(
      replacing: written.hasPrefix(".") ? relativePath(path, from: file.directory) : written)
    if !mount.options.contains("nocopy") { mount.options.append("nocopy") }
    let consequence =
      isSocket
      ? "is replaced by an empty volume, because there is no container engine" : Self.denial(of: path, "volume")
    file.warnings.replace("the host path \(written)", entry, in: service.name, by: consequence)
  }

  private static func isGranted(_ path: String) -> Bool { TrustBoundary.current.privileges?.allows(path) == true }

  private static func denial(of path: String, _ replacement: String) -> String {
    "is outside of the project, and is replaced by an empty \(replacement); if the project may read it, "
      + "allow it with \(Privileges.option(granting: resolvedPath(path) ?? path))"
  }

  /// Writes a host path relative to its file, because the path of the project may contain a colon.
  private static func source(_ path: String, at location: FileLocation) -> String {
    "./" + relativePath(path, from: location.directory)
  }

  /// Returns a volume name that no Compose file can use. The names of nested paths are nested too, except that `/`
  /// and `..` do not contain other paths.
  private static func volumeName(replacing path: String) -> String {
    let parts = path.pathParts.filter { $0 != "." }
    let levelsUp = parts.prefix { $0 == ".." }.count
    let base = path.hasPrefix("/") ? "@host" : "@up\(levelsUp)"
    let rest = parts.dropFirst(levelsUp)
    return rest.isEmpty ? base + "-top" : ([base] + rest).joined(separator: "/").replacing(":", with: "_")
  }

  // MARK: Configs and secrets

  private mutating func addFile(_ entry: Field, of kind: String, in directory: String, _ file: inout ComposeFile)
    throws(ScenarioError)
  {
    let name = try (entry.given("source") ?? entry).text("a name")
    guard let definition = file.top(kind)?.inner(name) else {
      throw entry.error("found \(quoted(name)); expected a name that the top-level `\(kind)` defines")
    }
    var target = try entry.given("target")?.text("a path") ?? name
    if !target.hasPrefix("/") { target = directory + target }
    guard canMount(at: target, entry, &file) else { return }
    defer { file.warnings.ignoreUnconsumed(below: definition, [kind], in: service.name) }
    guard let source = definition.given("file") else {
      return try addFile(content(of: definition, usedAt: entry, &file), at: target, entry)
    }
    let written = try source.text("a path")
    let path = file.paths.absolute(written, at: source.value.location)
    guard Self.isGranted(path) else {
      file.warnings.replace("the host path \(written)", source, in: service.name, by: Self.denial(of: path, "file"))
      return try addFile("", at: target, entry)
    }
    if kind == "secrets" { file.variables.secretFiles.insert(path) }
    let location = entry.value.location
    volumes.append(Tree("\(Self.source(path, at: location)):\(target):ro", at: location))
  }

  private func content(of definition: Field, usedAt entry: Field, _ file: inout ComposeFile) throws(ScenarioError)
    -> String
  {
    if let content = definition.given("content") { return try content.text("a string") }
    guard let variable = try definition.given("environment")?.text("the name of a variable") else {
      throw entry.error("\(definition.name) is not part of the project; give it a `file` in an override file")
    }
    guard let value = file.variables.assignment(variable).value else {
      throw entry.error("the variable \(variable) has no value; set it for \(definition.name)")
    }
    return value
  }

  private mutating func addFile(_ content: String, at target: String, _ entry: Field) throws(ScenarioError) {
    let location = entry.value.location
    var keys = ["target": Tree(target, at: location), "content": Tree(content.asScenarioString, at: location)]
    if let field = entry.given("mode") {
      keys["mode"] = Tree(location: location, content: .text("\(try Self.mode(field))", plain: true))
    }
    volumes.append(Tree(keys, at: location))
  }

  /// Parses permissions. They are octal, unless they are a YAML number without a leading zero.
  private static func mode(_ field: Field) throws(ScenarioError) -> UInt32 {
    let expected = "permissions such as 0440"
    let text = try field.text(expected)
    let isDecimal = field.value.content == .text(text, plain: true) && !text.hasPrefix("0")
    guard let mode = UInt32(text.trimmingPrefix("0o"), radix: isDecimal ? 10 : 8) else {
      throw field.mismatch(expected: expected)
    }
    return mode & 0o777
  }
}
