import CFaultlinePage

/// The HTML skeleton shared by all reports. Each report is a single, self-contained file.
package enum PageFrame {
  /// The report style sheet, for embedding in standalone SVG files.
  package static var style: String { styleSheet.text }
  private static let styleSheet = Markup(resource: faultline_page_style)

  /// Renders a complete HTML document, with `headerItems` on the line above the verdict.
  package static func page(
    _ title: String, _ headerItems: [String], _ content: (inout Markup) -> Void,
    after: (inout Markup) -> Void = { _ in }
  ) -> [UInt8] {
    var html: Markup = "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
    html += "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
    html.element("title", "\(title) — Faultline")
    html += "<link rel=\"icon\" href=\"data:,\">\n<style>\n\(styleSheet)</style>\n</head>\n<body>\n<main>\n"
    html.element("header") { html in
      html.element("b", "Faultline")
      for item in headerItems { html.element("span", item) }
    }
    content(&html)
    html += "</main>\n"
    after(&html)
    html += "</body>\n</html>\n"
    return Array(html.text.utf8)
  }

  /// Appends the verdict section. `kind` (`pass`, `violation` or `inconclusive`) selects the color and symbol.
  package static func verdict(
    _ html: inout Markup, _ kind: String, _ headline: String, _ content: (inout Markup) -> Void = { _ in }
  ) {
    let mark = kind == "pass" ? "✓ " : kind == "inconclusive" ? "? " : "✗ "
    html += "<section class=\"verdict \(kind)\" id=\"verdict\">\n"
    html += "<h1><span class=\"mark\">\(mark)</span>\(headline)</h1>\n"
    content(&html)
    html += "</section>\n"
  }
}
