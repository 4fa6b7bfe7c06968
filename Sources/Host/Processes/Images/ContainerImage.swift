import FaultlineConfiguration
import FaultlineNode
import FaultlineSystem
import Foundation
import Synchronization

/// An unpacked image with its configuration (OCI Image Format Specification 1.1, "Image Configuration").
package struct ContainerImage: Hashable, Sendable {
  package struct Account: Hashable, Sendable {
    var user: UInt32 = 0
    var group: UInt32 = 0
    package fileprivate(set) var home = "/"
  }

  private static let cache = Mutex<[String: Result<ContainerImage, ProcessError>]>([:])

  /// The SHA-256 of the image configuration, which includes the layer digests.
  package let digest: String
  /// The path of the cache file that records which image the source currently refers to. The file's SHA-256 is the
  /// image digest.
  package let record: String
  let files: FileTree
  package let entrypoint: [String]
  package let command: [String]
  package let environment: [String: String]
  package let user: String
  package let directory: String
  package let volumes: [String]
  /// The program and arguments of the health check, or nil if the image has none.
  package let healthCommand: [String]?
  package let stopSignal: String

  /// Returns the image, fetching and unpacking it if it is not cached.
  ///
  /// - Parameter source: an image reference, or the absolute path of an OCI directory, an archive or a root
  ///   directory.
  package static func at(_ source: String) throws(ProcessError) -> ContainerImage {
    try cache.withLock { cache in
      let result =
        cache[source] ?? Result { try ImageCache(source).load() }.mapError { ImageCache.explain($0, source) }
      cache[source] = result
      return result
    }.get()
  }

  /// Loads an unpacked image from its directory in the cache.
  init(in cacheEntry: URL, record: String) throws {
    let settings = try Value(json: [UInt8](Data(contentsOf: cacheEntry.appending(path: "config.json"))))["config"]
    func strings(_ key: String) -> [String] { settings?[key]?.list?.compactMap(\.text) ?? [] }
    self.record = record
    digest = cacheEntry.lastPathComponent
    files = FileTree(cacheEntry.path + "/rootfs")
    entrypoint = strings("Entrypoint")
    command = strings("Cmd")
    let variables = strings("Env").map { line in
      let name = line.prefix { $0 != "=" }
      return (String(name), String(line.dropFirst(name.count + 1)))
    }
    environment = Dictionary(variables) { $1 }
    user = settings?["User"]?.text ?? ""
    directory = "/" + (settings?["WorkingDir"]?.text ?? "").trimmingPrefix("/")
    volumes = settings?["Volumes"]?.map?.keys.sorted() ?? []
    stopSignal = settings?["StopSignal"]?.text.flatMap { $0.isEmpty ? nil : $0 } ?? "SIGTERM"
    let original = try? Value(json: [UInt8](Data(contentsOf: cacheEntry.appending(path: "original.json"))))
    let test = original?["config"]?["Healthcheck"]?["Test"]?.list?.compactMap(\.text) ?? []
    let shell = test.first == "CMD-SHELL" ? ["/bin/sh", "-c"] : []
    healthCommand = test.count > 1 && test.first != "NONE" ? shell + test.dropFirst() : nil
  }

  /// Resolves `user` or `user:group` in the image. Each part is a name or a numeric ID, and an empty string means
  /// root.
  package func account(_ name: String) throws(ProcessError) -> Account {
    func find(_ key: Substring, in file: String) throws(ProcessError) -> (id: UInt32, row: [Substring]) {
      let rows = files.text(of: file).split(separator: "\n").map {
        $0.split(separator: ":", omittingEmptySubsequences: false)
      }
      let row = rows.first { $0.count > 3 && ($0[0] == key || $0[2] == key) }
      guard let id = key == "root" ? 0 : UInt32(row?[2] ?? key) else {
        throw ProcessError(description: "the image has no \(quoted(String(key))) in \(file)")
      }
      return (id, row ?? [])
    }
    let parts = name.split(separator: ":")
    let (user, row) = try find(parts.first ?? "0", in: "/etc/passwd")
    var account = Account(user: user)
    if row.count > 5 {
      account.group = UInt32(row[3]) ?? 0
      account.home = String(row[5])
    }
    if parts.count > 1 { account.group = try find(parts[1], in: "/etc/group").id }
    return account
  }
}
