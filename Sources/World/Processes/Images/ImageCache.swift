import CFaultlineVirtualTime
import FaultlineLanguage
import FaultlineNode
import FaultlineSystem
import Foundation

/// Brings one image into the cache, with skopeo and umoci.
///
///     verified/DIGEST/   config.json, original.json and rootfs; it appears in one step, and never changes
///     sources/NAME       a link to the config.json of the image that this source had when it was last used
///     stamps/NAME        what the source looked like then
///     work/              belongs to whoever holds the lock on the cache
package struct ImageCache {
  private enum Kind { case reference, engine, archive, layout, root }

  package static var directory: String {
    let variables = ProcessInfo.processInfo.environment.filter { !$0.value.isEmpty }
    let usual = variables["XDG_CACHE_HOME"] ?? (variables["HOME"] ?? NSHomeDirectory()) + "/.cache"
    return absolutePath(variables["FAULTLINE_CACHE"] ?? usual + "/faultline", in: "")
  }

  private let source: String
  private let kind: Kind
  private let stamp: String
  private let directory = Self.directory
  private var work: String { directory + "/work" }
  private var manager: FileManager { .default }

  init(_ source: String) throws {
    self.source = source
    guard let path = imagePath(of: source) else {
      // An image that was built on this machine is in no registry.
      let local = try? Self.run(["docker", "image", "inspect", "--format", "{{.Id}}", "--", source])
      (kind, stamp) = (local == nil ? .reference : .engine, source + (local ?? ""))
      return
    }
    guard CommandWords.exists(path) else { throw ProcessError(description: "there is no such file or directory") }
    kind = CommandWords.exists(path + "/oci-layout") ? .layout : CommandWords.exists(path + "/.") ? .root : .archive
    // skopeo would end the path at the colon, and open one that has not been authorized.
    guard kind == .root || !path.utf8.contains(UInt8(ascii: ":")) else {
      throw ProcessError(description: "its path has a colon; expected one without")
    }
    if kind == .layout {
      do { try ConfinedPath("", below: path).rejectSymlinksRecursively() } catch {
        throw ProcessError(description: "\(error)")
      }
    }
    stamp = try source + Self.run(["sh", "-c", #"find -H "$0" -xdev -printf '%P %s %i %C@\n' | sha256sum"#, path])
  }

  func load() throws -> ContainerImage {
    let name = String(
      String(source.unicodeScalars.map { $0 == "/" || !$0.isASCII ? "_" : Character($0) }).suffix(200))
    let record = "\(directory)/sources/\(name)"
    let stampFile = "\(directory)/stamps/\(name)"
    func cached() -> ContainerImage? {
      guard (try? String(contentsOfFile: stampFile, encoding: .utf8)) == stamp else { return nil }
      let configuration = URL(fileURLWithPath: record).resolvingSymlinksInPath()
      // Earlier versions kept images in another directory, without verifying all layers.
      guard configuration.pathComponents.dropLast(2).last == "verified" else { return nil }
      return try? ContainerImage(in: configuration.deletingLastPathComponent(), record: record)
    }
    if let image = cached() { return image }
    for part in ["verified", "sources", "stamps"] { try makeDirectory("\(directory)/\(part)") }
    let lock = open(directory, O_RDONLY | O_CLOEXEC)
    defer { close(lock) }
    flock(lock, LOCK_EX)
    if let image = cached() { return image }
    Self.remove(work)
    defer { Self.remove(work) }
    try makeDirectory(work)
    if isatty(2) == 1 {
      FileHandle.standardError.write(Data("Unpacking the image \(quoted(source, limit: 200)), once.\n".utf8))
    }
    let digest = try kind == .root ? copyRoot() : unpack()
    // Two sources can have the same name. After an interruption, the stamp of one must not vouch for the image of the other.
    unlink(stampFile)
    _ = try tool("ln", "-sfn", "../verified/\(digest)/config.json", record)
    try stamp.write(toFile: stampFile, atomically: false, encoding: .utf8)
    return try ContainerImage(in: URL(fileURLWithPath: "\(directory)/verified/\(digest)"), record: record)
  }

  // MARK: Unpacking

  /// Returns the digest.
  private func copyRoot() throws -> String {
    _ = try tool(
      "tar", "-cf", "\(work)/layer", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
      "--one-file-system",
      "--exclude=./dev/*", "-C", source, ".")
    let text =
      #"{"architecture":"amd64","os":"linux","rootfs":{"diff_ids":["sha256:\#(try hash("\(work)/layer"))"]}}"#
    try text.write(toFile: "\(work)/config.json", atomically: false, encoding: .utf8)
    return try store("\(work)/config.json") {
      try makeDirectory("\(work)/bundle/rootfs")
      _ = try tool("tar", "-xpf", "\(work)/layer", "--no-same-owner", "-C", "\(work)/bundle/rootfs")
    }
  }

  /// Returns the digest.
  private func unpack() throws -> String {
    func blob(_ descriptor: Value?) -> String {
      "\(work)/layout/blobs/sha256/\((descriptor?["digest"]?.text ?? "").suffix(64).filter(\.isHexDigit))"
    }
    func json(_ path: String) throws -> Value {
      try Value(json: [UInt8](Data(contentsOf: URL(fileURLWithPath: path))))
    }
    let original = try fetch()
    let manifest = try json(blob(json("\(work)/layout/index.json")["manifests"]?.list?.first))
    let configuration = try json(blob(manifest["config"]))
    let platform = ["os", "architecture"].map { configuration[$0]?.text ?? "" }.joined(separator: "/")
    guard platform == "linux/amd64" else {
      throw ProcessError(description: "it is for \(quoted(platform)); expected linux/amd64")
    }
    // umoci compares each layer of the manifest with its digest in the configuration, but does not notice missing ones.
    let layerCount = manifest["layers"]?.list?.count ?? 0
    let expectedCount = configuration["rootfs"]?["diff_ids"]?.list?.count ?? 0
    guard layerCount == expectedCount else {
      throw ProcessError(
        description: "the number of its layers is \(layerCount); expected \(expectedCount), as in its configuration"
      )
    }
    return try store(blob(manifest["config"])) {
      // umoci would put such a file inside of the root, and say nothing.
      for layer in manifest["layers"]?.list ?? [] {
        let paths = try tool("tar", "-tPf", blob(layer)).split(separator: "\n")
        guard let path = paths.first(where: { $0.split(separator: "/").contains("..") }) else { continue }
        throw ProcessError(
          description: "a layer has the path \(quoted(String(path))), which points outside of its root")
      }
      try makeDirectory("\(work)/bundle")
      try original.write(toFile: "\(work)/bundle/original.json", atomically: false, encoding: .utf8)
      _ = try tool(
        "umoci", "raw", "unpack", "--rootless", "--image", "\(work)/layout:image", "\(work)/bundle/rootfs")
    }
  }

  /// Returns the configuration as the source has it. The format of OCI has no place for Docker's health check.
  private func fetch() throws -> String {
    var address = kind == .layout ? "oci:\(source)" : "docker://\(source)"
    if kind == .engine {
      _ = try tool("docker", "save", "--output", "\(work)/saved", "--", source)
      address = "docker-archive:\(work)/saved"
    }
    if kind == .archive {
      let names = (try? tool("tar", "-tf", source))?.split(separator: "\n").map { $0.trimmingPrefix("./") } ?? []
      guard names.contains("manifest.json") || names.contains("oci-layout") else {
        throw ProcessError(description: "it is damaged or no image; expected an archive as `docker save` writes it")
      }
      // skopeo unpacks an OCI archive, and would follow its symlinks to files of the host.
      if !names.contains("manifest.json"),
        try tool("tar", "-tvf", source).split(separator: "\n").contains(where: { !"-d".contains($0.prefix(1)) })
      {
        throw ProcessError(description: "it contains a link or a special file; expected only files and directories")
      }
      address = (names.contains("manifest.json") ? "docker-archive:" : "oci-archive:") + source
    }
    // skopeo calls each layer of Docker's format a compressed one, so it has to be one.
    let compression = kind == .layout ? "--dest-oci-accept-uncompressed-layers" : "--dest-compress-level=1"
    // Docker does not ask for TLS on loopback either.
    let isLoopback = source.hasPrefix("localhost:") || source.hasPrefix("127.0.0.1:")
    _ = try tool(
      "skopeo", "--insecure-policy=\(!CommandWords.exists("/etc/containers/policy.json"))", "--tmpdir", work,
      "copy",
      "--quiet", "--remove-signatures", "--src-tls-verify=\(!isLoopback)", compression,
      address,
      "oci:\(work)/layout:image")
    // Only whole lines of the output are read, and this one has no end.
    return try tool(
      "sh", "-c", #""$0" "$@" && echo"#, "skopeo", "--tmpdir", work, "inspect", "--config", "--raw",
      "--tls-verify=\(!isLoopback)", address)
  }

  /// Returns the digest.
  ///
  /// - Parameter unpack: makes `bundle/rootfs` in the working directory. That verifies the layers, so it is also called if the
  ///   cache has the image: a configuration alone must not give access to another source's files.
  private func store(_ configuration: String, unpack: () throws -> Void) throws -> String {
    let digest = try hash(configuration)
    try unpack()
    guard !CommandWords.exists("\(directory)/verified/\(digest)") else { return digest }
    // Programs have one real user, who needs the access that root has.
    _ = try tool("chmod", "-R", "u+rwX,a-s", "\(work)/bundle")
    if geteuid() == 0 { _ = try? tool("chown", "-hR", "\(VT_NOBODY):\(VT_NOBODY)", "\(work)/bundle/rootfs") }
    _ = try tool("install", "-m", "644", configuration, "\(work)/bundle/config.json")
    try manager.moveItem(atPath: "\(work)/bundle", toPath: "\(directory)/verified/\(digest)")
    return digest
  }

  // MARK: Tools

  private func makeDirectory(_ path: String) throws { _ = try Self.run(["mkdir", "-p", "-m", "700", path]) }
  private func hash(_ path: String) throws -> String {
    String(try tool("sh", "-c", #"sha256sum <"$0""#, path).prefix(64))
  }

  /// skopeo keeps notes about layers in `XDG_DATA_HOME`.
  private func tool(_ words: String...) throws -> String {
    try Self.run(words, environment: ["TMPDIR": work, "XDG_DATA_HOME": work])
  }

  /// A directory may lack the permission for that.
  static func remove(_ path: String) { _ = try? run(["sh", "-c", #"chmod -R u+rwX "$0"; rm -rf "$0""#, path]) }

  private static func run(_ words: [String], environment: [String: String?] = [:]) throws -> String {
    guard let program = CommandWords.resolve([words[0]], in: "/dev") else {
      throw ProcessError(
        description: "that needs \(words[0]); install it (on Debian: sudo apt-get install skopeo umoci)")
    }
    // The tool has its own process group, and would otherwise go on after Ctrl-C.
    let guardian = CommandWords.resolve(["setpriv", "--pdeathsig=KILL"], in: "/dev") ?? []
    let child = try ChildProcess(
      guardian + program + words.dropFirst(), errors: .kept,
      environment: environment.merging(["LC_ALL": "C"]) { $1 })
    let output = child.rest()
    guard child.wait().status != 0 else { return output }
    let lines = child.said.split(separator: "\n").filter { !$0.contains("level=warning") && !$0.contains("•") }
    let line = String(lines.first ?? "no reason")
    let reason = line.firstMatch(of: /msg="(.*)"/).map { $0.1.replacing("\\", with: "") } ?? line[...]
    throw ProcessError(description: "\(words[0]) says \(quoted(String(reason.drop { !$0.isLetter }), limit: 600))")
  }

  static func explain(_ error: any Error, _ source: String) -> ProcessError {
    var reason = (error as? ProcessError)?.description ?? error.localizedDescription
    let isFull = ["no space left", "quota exceeded", "wrote only"].contains(where: reason.lowercased().contains)
    if isFull || (error as? CocoaError)?.code == .fileWriteOutOfSpace {
      reason = "the cache \(directory) is full; remove it, or set FAULTLINE_CACHE to another directory"
    } else if !source.hasPrefix("/"), reason.hasPrefix("skopeo") {
      reason = "it is not in the cache, and \(reason)"
    }
    return ProcessError(description: "cannot use the image \(source): \(reason)")
  }
}
