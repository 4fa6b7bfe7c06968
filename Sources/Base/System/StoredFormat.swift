/// A kind of data that Faultline stores, and the version of its layout that this build writes.
///
/// A reader checks the version before it interprets anything else, so that data of a newer release is never taken for
/// damage. docs/reference/stored-data.md lists the formats.
package struct StoredFormat: Sendable {
  /// Data whose version is later than the one that this build writes. It must be left untouched.
  package struct TooNew: Error, Hashable, CustomStringConvertible {
    package let description: String
  }

  /// What the data is, such as `result store`.
  package let name: String
  package let current: Int

  package init(_ name: String, current: Int) {
    self.name = name
    self.current = current
  }

  /// Returns the version of the data at `path`, given the number that it declares. Data without one is version 1.
  @discardableResult
  package func version(declared: Int?, at path: String) throws(TooNew) -> Int {
    let version: Int = declared ?? 1
    guard version <= current else {
      throw TooNew(
        description:
          "\(path): a newer Faultline wrote this \(name), in format version \(version), but this one reads "
          + "versions up to \(current); upgrade Faultline. Nothing was changed.")
    }
    return version
  }
}
