/// A time during which an alert fired. `alerts.json` in the directory of a rehearsed run is a list of them.
package struct FiringAlert: Hashable, Sendable, Codable {
  package static let file = "alerts.json"

  package let name: String
  /// The alert's label `instance`, if it has one.
  package let instance: String?
  /// In nanoseconds of virtual time.
  package let from: Int64
  package var until: Int64

  private enum CodingKeys: String, CodingKey {
    case name, instance
    case from = "from_ns"
    case until = "until_ns"
  }

  package init(name: String, instance: String?, from: Int64, until: Int64) {
    self.name = name
    self.instance = instance
    self.from = from
    self.until = until
  }
}
