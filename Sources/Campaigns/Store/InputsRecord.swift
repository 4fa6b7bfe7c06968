/// The stored form of a `SystemVersion`. A change to it needs a new `ResultSchema.format`.
package struct InputsRecord: Codable {
  struct Listing: Codable {
    let names: [String]
    let outputs: [String]
  }

  let values: [String: String]
  let files: [String: String]
  let listings: [String: Listing]

  init(_ version: SystemVersion) {
    values = version.values
    files = version.files
    listings = version.listings.mapValues { Listing(names: $0.names.sorted(), outputs: $0.outputs.sorted()) }
  }

  var version: SystemVersion {
    var version = SystemVersion()
    version.values = values
    version.files = files
    version.listings = listings.mapValues { .init(names: Set($0.names), outputs: Set($0.outputs)) }
    return version
  }
}
