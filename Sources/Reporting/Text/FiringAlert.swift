/// An interval during which an alert fired. `faultline alerts` stores a list of these in the run's `alerts.json`.
package struct FiringAlert: Hashable, Sendable, Codable {
  package static let file = "alerts.json"

  package let name: String
  /// The alert's `instance` label, if any.
  package let instance: String?
  /// The start of the interval, in nanoseconds of virtual time.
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
