import CFaultlineTracer
import FaultlineConfiguration
import FaultlineNode
import FaultlineSystem
import Foundation

/// Fetches and unpacks one image into the cache, using skopeo and umoci.
///
///     verified/DIGEST/   config.json, original.json and rootfs; created atomically; see also `ImageBytecode`
///     sources/NAME       a symlink to the config.json of the image last loaded from this source
///     stamps/NAME        a fingerprint of the source at that time
///     work/              scratch space for the holder of the cache lock
package struct ImageCache {
  private enum Kind: Equatable { case reference, engine(ContainerEngine), archive, layout, root }

  /// The prefix of a tool's command line. A tool has its own process group, and would otherwise keep running after
  /// Ctrl-C.
  static var toolWrapper: [String] { CommandResolver.resolve(["setpriv", "--pdeathsig=KILL"], in: "/dev") ?? [] }

  package static var directory: String {
    let variables = ProcessInfo.processInfo.environment.filter { !$0.value.isEmpty }
    let cacheHome = variables["XDG_CACHE_HOME"] ?? (variables["HOME"] ?? NSHomeDirectory()) + "/.cache"
    return absolutePath(variables["FAULTLINE_CACHE"] ?? cacheHome + "/faultline", in: "")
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
      // A locally built image is not in any registry.
      let local = ContainerEngine.find(source)
      kind = local.map { .engine($0.engine) } ?? .reference
      stamp = source + (local?.id ?? "")
      return
    }
    guard CommandResolver.exists(path) else { throw ProcessError(description: "no such file or directory") }
    kind =
      CommandResolver.exists(path + "/oci-layout")
      ? .layout : CommandResolver.exists(path + "/.") ? .root : .archive
    // skopeo would truncate the path at the colon, and open a path that was not authorized.
    guard kind == .root || !path.utf8.contains(UInt8(ascii: ":")) else {
      throw ProcessError(description: "found a colon in the image path; expected a path without colons")
    }
    if kind == .layout {
      do { try ConfinedPath("", below: path).rejectSymlinksRecursively() } catch {
        throw ProcessError(description: "\(error)")
      }
    }
    stamp = try source + Self.run(["sh", "-c", #"find -H "$0" -xdev -printf '%P %s %i %C@\n' | sha256sum"#, path])
  }

  func load() throws -> ContainerImage {
    let image = try loadFiles()
    guard !ImageBytecode.missing(in: image).isEmpty, VirtualMachine.overlayUnavailableReason == nil else {
      return image
    }
    let lock = lockCache()
    defer { close(lock) }
    for bytecode in ImageBytecode.missing(in: image) {
      announce("Compiling the Python standard library of")
      try bytecode.compile()
    }
    return image
  }

  /// Waits until no other process changes the cache. Closing the returned descriptor releases the lock.
  private func lockCache() -> Int32 {
    let lock = open(directory, O_RDONLY | O_CLOEXEC)
    flock(lock, LOCK_EX)
    return lock
  }

  private func announce(_ work: String) {
    guard isatty(2) == 1 else { return }
    FileHandle.standardError.write(Data("\(work) image \(quoted(source, limit: 200)).\n".utf8))
  }

  private func loadFiles() throws -> ContainerImage {
    let name = String(
      String(source.unicodeScalars.map { $0 == "/" || !$0.isASCII ? "_" : Character($0) }).suffix(200))
    let record = "\(directory)/sources/\(name)"
    let stampFile = "\(directory)/stamps/\(name)"
    func cached() -> ContainerImage? {
      guard (try? String(contentsOfFile: stampFile, encoding: .utf8)) == stamp else { return nil }
      let configuration = URL(fileURLWithPath: record).resolvingSymlinksInPath()
      return try? ContainerImage(in: configuration.deletingLastPathComponent(), record: record)
    }
    if let image = cached() { return image }
    for part in ["verified", "sources", "stamps"] { try makeDirectory("\(directory)/\(part)") }
    let lock = lockCache()
    defer { close(lock) }
    if let image = cached() { return image }
    Self.remove(work)
    defer { Self.remove(work) }
    try makeDirectory(work)
    announce("Unpacking and caching")
    let digest = try kind == .root ? copyRoot() : unpack()
    // Two sources can map to the same name. After an interruption, one's stamp must not validate the other's image.
    unlink(stampFile)
    _ = try tool("ln", "-sfn", "../verified/\(digest)/config.json", record)
    try stamp.write(toFile: stampFile, atomically: false, encoding: .utf8)
    return try ContainerImage(in: URL(fileURLWithPath: "\(directory)/verified/\(digest)"), record: record)
  }

  // MARK: Unpacking

  /// Copies a root directory into the cache as a single-layer image, and returns its digest.
  private func copyRoot() throws -> String {
    _ = try tool(
      "tar", "-cf", "\(work)/layer", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
      "--one-file-system", "--exclude=./dev/*", "-C", source, ".")
    let text =
      #"{"architecture":"amd64","os":"linux","rootfs":{"diff_ids":["sha256:\#(try hash("\(work)/layer"))"]}}"#
    try text.write(toFile: "\(work)/config.json", atomically: false, encoding: .utf8)
    return try store("\(work)/config.json") {
      try makeDirectory("\(work)/bundle/rootfs")
      _ = try tool("tar", "-xpf", "\(work)/layer", "--no-same-owner", "-C", "\(work)/bundle/rootfs")
    }
  }

  /// Fetches, validates and unpacks the image into the cache, and returns its digest.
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
      throw ProcessError(description: "found image platform \(quoted(platform)); expected linux/amd64")
    }
    // umoci compares each layer of the manifest with its digest in the configuration, but does not notice missing ones.
    let layerCount = manifest["layers"]?.list?.count ?? 0
    let expectedCount = configuration["rootfs"]?["diff_ids"]?.list?.count ?? 0
    guard layerCount == expectedCount else {
      throw ProcessError(
        description: "manifest layer count is \(layerCount); expected \(expectedCount), as in the image config"
      )
    }
    return try store(blob(manifest["config"])) {
      // umoci would silently extract a path with `..` inside the root.
      for layer in manifest["layers"]?.list ?? [] {
        let paths = try tool("tar", "-tPf", blob(layer)).split(separator: "\n")
        guard let path = paths.first(where: { $0.split(separator: "/").contains("..") }) else { continue }
        throw ProcessError(
          description: "a layer has the path \(quoted(String(path))), which points outside the image root")
      }
      try makeDirectory("\(work)/bundle")
      try original.write(toFile: "\(work)/bundle/original.json", atomically: false, encoding: .utf8)
      _ = try tool(
        "umoci", "raw", "unpack", "--rootless", "--image", "\(work)/layout:image", "\(work)/bundle/rootfs")
    }
  }

  /// Copies the image into an OCI layout. Returns its original configuration, because the OCI format drops Docker's
  /// health check.
  private func fetch() throws -> String {
    // skopeo rejects a tag beside a digest. For Docker, the digest decides.
    var address = kind == .layout ? "oci:\(source)" : "docker://\(source.replacing(/:[\w.-]+@/, with: "@"))"
    if case .engine(let engine) = kind {
      try engine.save(source, to: "\(work)/saved")
      address = "docker-archive:\(work)/saved"
    }
    if kind == .archive {
      let names = (try? tool("tar", "-tf", source))?.split(separator: "\n").map { $0.trimmingPrefix("./") } ?? []
      guard names.contains("manifest.json") || names.contains("oci-layout") else {
        throw ProcessError(description: "the file is corrupt or not an image; expected a `docker save` archive")
      }
      // skopeo unpacks an OCI archive, and would follow its symlinks to host files.
      if !names.contains("manifest.json"),
        try tool("tar", "-tvf", source).split(separator: "\n").contains(where: { !"-d".contains($0.prefix(1)) })
      {
        throw ProcessError(description: "the archive has a link or special file; expected files or directories")
      }
      address = (names.contains("manifest.json") ? "docker-archive:" : "oci-archive:") + source
    }
    // Docker does not require TLS on loopback either.
    let isLoopback = source.hasPrefix("localhost:") || source.hasPrefix("127.0.0.1:")
    // skopeo labels every Docker-format layer as gzip, and umoci cannot read zstd, so all layers become gzip.
    _ = try tool(
      "skopeo", "--insecure-policy=\(!CommandResolver.exists("/etc/containers/policy.json"))", "--tmpdir", work,
      "copy", "--quiet", "--remove-signatures", "--src-tls-verify=\(!isLoopback)", "--dest-compress-format=gzip",
      "--dest-compress-level=1", address,
      "oci:\(work)/layout:image")
    // Append a newline, because only complete output lines are read.
    return try tool(
      "sh", "-c", #""$0" "$@" && echo"#, "skopeo", "--tmpdir", work, "inspect", "--config", "--raw",
      "--tls-verify=\(!isLoopback)", address)
  }

  /// Stores an unpacked image in the cache, and returns its digest.
  ///
  /// - Parameter unpack: creates `bundle/rootfs` in the work directory. It runs even if the image is already
  ///   cached, because unpacking verifies the layers. Otherwise, an image could gain access to another image's
  ///   cached files just by copying its configuration.
  private func store(_ configuration: String, unpack: () throws -> Void) throws -> String {
    let digest = try hash(configuration)
    try unpack()
    guard !CommandResolver.exists("\(directory)/verified/\(digest)") else { return digest }
    // All programs run as one host user, which needs the same access as root.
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

  /// Runs a tool and returns its output. Redirects temporary files and skopeo's layer cache (`XDG_DATA_HOME`) to
  /// the work directory.
  private func tool(_ arguments: String...) throws -> String {
    try Self.run(arguments, environment: ["TMPDIR": work, "XDG_DATA_HOME": work])
  }

  /// Removes a directory tree, first granting any permissions that removal requires.
  static func remove(_ path: String) { _ = try? run(["sh", "-c", #"chmod -R u+rwX "$0"; rm -rf "$0""#, path]) }

  private static func run(_ arguments: [String], environment: [String: String?] = [:]) throws -> String {
    guard let program = CommandResolver.resolve([arguments[0]], in: "/dev") else {
      throw ProcessError(
        description: "\(arguments[0]) is required; install it (on Debian: sudo apt-get install skopeo umoci)")
    }
    let child = try ChildProcess(
      toolWrapper + program + arguments.dropFirst(), errors: .kept,
      environment: environment.merging(["LC_ALL": "C"]) { $1 })
    let output = child.rest()
    guard child.wait().status != 0 else { return output }
    let lines = child.errorOutput.split(separator: "\n").filter {
      !$0.contains("level=warning") && !$0.contains("•")
    }
    let line = String(lines.first ?? "no error message")
    let reason = line.firstMatch(of: /msg="(.*)"/).map { $0.1.replacing("\\", with: "") } ?? line[...]
    throw ProcessError(
      description: "\(arguments[0]) failed: \(quoted(String(reason.drop { !$0.isLetter }), limit: 600))")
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
