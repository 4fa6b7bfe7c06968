import FaultlineSystem

/// Escapes output so that CI runners do not interpret it as workflow commands.
package enum WorkflowCommands {
  /// The command prefixes that GitHub Actions, Azure Pipelines and TeamCity recognize after `##` anywhere in a
  /// line.
  private static let markers = ["[", "vso[", "teamcity["]

  package static func escaped(inText text: String) -> String {
    let text = markers.reduce(text) { $0.replacingBytes(of: "##" + $1, with: "##\\" + $1) }
    // GitHub Actions also recognizes `::` at the start of a line, after any white space.
    var result = String.UnicodeScalarView()
    var rest = text.unicodeScalars[...]
    var isLineStart = true
    while let scalar = rest.popFirst() {
      if isLineStart, scalar == ":", rest.first == ":" { result.append("\\") }
      result.append(scalar)
      isLineStart = scalar == "\n" || scalar == "\r" || isLineStart && scalar.properties.isWhitespace
    }
    return String(result)
  }

  /// Escapes workflow commands in JSON without changing its decoded value.
  package static func escaped(inJSON bytes: [UInt8]) -> [UInt8] {
    guard bytes.contains(UInt8(ascii: "#")) else { return bytes }
    let json = String(decoding: bytes, as: UTF8.self)
    return Array(markers.reduce(json) { $0.replacingBytes(of: "##" + $1, with: "#\\u0023" + $1) }.utf8)
  }
}
