/// A data file that a scenario references, such as a load trace. Serialized scenarios include the file's digest, so
/// that a replay or a resumed sweep detects changes to the file.
package struct DataFile: Hashable, Sendable {
  /// The absolute path of the file.
  package let path: String
  package let digest: String
  /// Warnings about the parts of the file that its reader did not use.
  package var notes: [String] = []

  package init(path: String, digest: String) {
    self.path = path
    self.digest = digest
  }

  /// The keys that a scenario uses to reference a data file.
  package static let keys = ["file", "digest"]

  package var written: Tree.Pairs {
    [("file", Tree.string(path)), ("digest", Tree.string(digest))]
  }

  /// Returns the JSON Schema of a file reference, with the additional keys in `others`.
  package static func schema(_ explanation: String, _ others: [(key: String, value: SchemaValue)] = [])
    -> SchemaValue
  {
    ScenarioSchema.map(
      explanation, required: ["file"], [("file", ["type": "string"]), ("digest", ["type": "string"])] + others)
  }
}
