import FaultlineSystem
import Foundation

/// A Markdown file of the user's in which Faultline maintains the table between two markers.
package struct MarkdownPage {
  private static let begin: String = "<!-- begin table -->"
  private static let end: String = "<!-- end table -->"

  private let document: UserDocument

  /// Throws if the file cannot be written, or has content but no markers.
  package init(_ path: String) throws {
    document = UserDocument(path)
    try document.prepare(createsDirectory: false) { try placing("", in: $0) }
  }

  package static func marked(_ markdown: String) -> String { "\(begin)\n\(markdown)\(end)\n" }

  package func place(_ markdown: String) throws { try document.apply { try placing(markdown, in: $0) } }

  private func placing(_ markdown: String, in page: Data) throws -> Data {
    guard !page.isEmpty else { return Data(Self.marked(markdown).utf8) }
    guard let begin = page.range(of: Data(Self.begin.utf8)),
      let end = page.range(of: Data(Self.end.utf8), in: begin.upperBound..<page.endIndex)
    else {
      throw OutputError.collision(
        path: document.path, reason: "this file lacks the lines \(Self.begin) and \(Self.end)")
    }
    let lineEnd = page[begin.upperBound] == UInt8(ascii: "\r") ? "\r\n" : "\n"
    let table = Data(("\n" + markdown).replacing("\n", with: lineEnd).utf8)
    return page[..<begin.upperBound] + table + page[end.lowerBound...]
  }
}
