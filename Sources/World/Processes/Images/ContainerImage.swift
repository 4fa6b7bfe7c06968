import FaultlineLanguage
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

  private static let known = Mutex<[String: Result<ContainerImage, ProcessError>]>([:])

  /// The SHA-256 of its configuration, which has the digests of its layers.
  package let digest: String
  /// A real file that is named after its source, and whose SHA-256 is the digest that this source has at present.
  package let record: String
  let files: FileTree
  package let entrypoint: [String]
  package let command: [String]
  package let environment: [String: String]
  package let user: String
  package let directory: String
  package let volumes: [String]
  /// `CMD` or `CMD-SHELL` with its words; empty if it has no health check.
  package let healthTest: [String]
  package let stopSignal: String

  /// Fetches and unpacks the image unless the cache has it.
  ///
  /// - Parameter source: a reference, or the absolute path of an OCI directory, an archive or a root directory.
  package static func at(_ source: String) throws(ProcessError) -> ContainerImage {
    try known.withLock { known in
      let result =
        known[source] ?? Result { try ImageCache(source).load() }.mapError { ImageCache.explain($0, source) }
      known[source] = result
      return result
    }.get()
  }

  /// - Parameter place: its directory in the cache.
  init(in place: URL, record: String) throws {
    let settings = try Value(json: [UInt8](Data(contentsOf: place.appending(path: "config.json"))))["config"]
    func texts(_ key: String) -> [String] { settings?[key]?.list?.compactMap(\.text) ?? [] }
    self.record = record
    digest = place.lastPathComponent
    files = FileTree(place.path + "/rootfs")
    entrypoint = texts("Entrypoint")
    command = texts("Cmd")
    let variables = texts("Env").map { line in
      let name = line.prefix { $0 != "=" }
      return (String(name), String(line.dropFirst(name.count + 1)))
    }
    environment = Dictionary(variables) { $1 }
    user = settings?["User"]?.text ?? ""
    directory = "/" + (settings?["WorkingDir"]?.text ?? "").trimmingPrefix("/")
    volumes = settings?["Volumes"]?.map?.keys.sorted() ?? []
    stopSignal = settings?["StopSignal"]?.text ?? "SIGTERM"
    let original = try? Value(json: [UInt8](Data(contentsOf: place.appending(path: "original.json"))))
    let test = original?["config"]?["Healthcheck"]?["Test"]?.list?.compactMap(\.text) ?? []
    healthTest = test.first == "NONE" ? [] : test
  }

  /// - Parameter name: `user` or `user:group`, each a name or a number; empty for root.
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
    if row.count > 5 { (account.group, account.home) = (UInt32(row[3]) ?? 0, String(row[5])) }
    if parts.count > 1 { account.group = try find(parts[1], in: "/etc/group").id }
    return account
  }
}
