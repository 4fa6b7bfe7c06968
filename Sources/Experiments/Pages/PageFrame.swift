import CFaultlinePage

/// The common frame of all pages. Each page is a single, self-contained file.
package enum PageFrame {
  /// The style sheet, for drawings outside a page.
  package static var style: String { styleSheet.text }
  private static let styleSheet = Markup(resource: faultline_page_style)

  /// - Parameter words: what the page is about, for the line above its verdict.
  package static func page(
    _ title: String, _ words: [String], _ content: (inout Markup) -> Void, after: (inout Markup) -> Void = { _ in }
  ) -> [UInt8] {
    var html: Markup = "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
    html += "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
    html.element("title", "\(title) — Faultline")
    html += "<link rel=\"icon\" href=\"data:,\">\n<style>\n\(styleSheet)</style>\n</head>\n<body>\n<main>\n"
    html.element("header") { html in
      html.element("b", "Faultline")
      for word in words { html.element("span", word) }
    }
    content(&html)
    html += "</main>\n"
    after(&html)
    html += "</body>\n</html>\n"
    return Array(html.text.utf8)
  }

  /// - Parameter kind: `pass`, `violation` or `inconclusive`, which determines the color and the mark.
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
