import Foundation

/// A password or a token inside a longer string, such as a URL, a connection string or a list of options.
///
/// `URLComponents` cannot find these. It rejects several hosts and unescaped passwords, which drivers accept, and most
/// of the formats are no URLs.
package struct EmbeddedCredential: Hashable, Sendable {
  /// The name of the parameter, or `password` for the user information of a URL.
  package let name: String
  /// The credential as it is written, without its quotes.
  package let text: String

  /// What a program may get by parsing `text`.
  var decodings: [String] {
    let unquoted = ["'", "\"", "}"].map { text.replacingBytes(of: $0 + $0, with: $0) }
    let unescaped = text.containsBytes(of: "\\") ? [text.replacing(/\\(.)/) { $0.1 }] : []
    let decoded = [text, text.replacingBytes(of: "+", with: " ")].compactMap(\.removingPercentEncoding)
    return unquoted + unescaped + decoded
  }

  /// Returns the credentials in a string. They can overlap, because formats disagree about where a value ends.
  package static func all(in text: String) -> [EmbeddedCredential] {
    let users = text.containsBytes(of: "@") ? userInformation.flatMap { $0.pairs(in: text) } : []
    // A password that equals its user, as in `guest:guest`, is a well-known default.
    let passwords = users.filter { $0.name != $0.value }.map(\.value)
    let tokens = userWithoutPassword.pairs(in: text).map(\.value).filter(looksGenerated)
    let found =
      (passwords + tokens).map { EmbeddedCredential(name: "password", text: $0) }
      + parameters.flatMap { $0.pairs(in: text) }.map { EmbeddedCredential(name: $0.name, text: $0.value) }
    return found.filter { !isPlaceholder($0.text) }
  }

  /// Whether a variable, an option or a parameter with this name holds a credential.
  package static func isName(_ text: String) -> Bool { !wholeName.pairs(in: text).isEmpty }

  /// Whether a string has a long word that mixes digits and letters, or both cases, as tokens do. One digit is
  /// common in names such as `eu-central-1`.
  package static func looksGenerated(_ text: String) -> Bool {
    text.split { !$0.isLetter && !$0.isNumber && !"-_+".contains($0) }.contains { word in
      guard word.count >= 10, word.contains(where: \.isLetter) else { return false }
      let digits = word.count(where: \.isNumber)
      let hasBothCases = word.contains(where: \.isUppercase) && word.contains(where: \.isLowercase)
      return digits > 1 || hasBothCases && (digits > 0 || word.count >= 20)
    }
  }

  /// Whether a password is a usual stand-in. Masking it would hide nothing, and would damage ordinary messages.
  package static func isPlaceholder(_ text: String) -> Bool {
    ["password", "postgres", "secret"].contains(text.lowercased())
  }

  // MARK: Syntax

  // Each pattern is anchored, and has bounded or possessive repetitions, so that a long value takes linear time.

  private static let name =
    #"(?<![\w.$-])([\w.-]{0,64}?(?:pass(?:word|wd|phrase)|(?<!by)pass|pwd|secret|token|credentials?|signature"#
    + #"|(?:api|access|account|private|secret)key|(?<![a-z])(?:key|pw|sig)|(?<=[_?&])auth)[_\d]{0,4})"#
  private static let wholeName = PairPattern("^\(name)()$")

  /// A password may contain an unescaped `@` or `/`. A number before a path is a port.
  private static func password(upTo length: Int) -> String {
    #"(?!//|\d{1,5}[/?#,])((?:(?!://)[^\s@"]){1,\#(length)}+(?:@[^\s@/?,;]*+(?=@)){0,8}+)@"#
  }
  private static let userWithoutScheme = #"(?<![^\s="',;(])(?!mailto:)([\w.%-]*+):"#

  private static let userInformation: [PairPattern] = [
    #"://([^\s:/?#\[]*+):"# + password(upTo: 4_096),
    userWithoutScheme + password(upTo: 128) + "(?!sha256:)",
    // Go's MySQL driver, which takes any password without escapes.
    userWithoutScheme + #"(\S{1,128})@(?:tcp|unix)\w*\("#,
    #"\bjdbc:oracle:\w++:(\w++)/([^\s@]{1,256}+)@"#,
  ].map(PairPattern.init)
  private static let userWithoutPassword = PairPattern(#"://()([^\s:/?#@]++)(?::(?:x-oauth-basic)?)?@"#)

  /// A character of a value without quotes. A quote at its end belongs to the text around it.
  private static let character = #"(?:[^\s'"]|['"](?=\w))"#

  private static let parameters: [PairPattern] = [
    // The query of a URL.
    #"(?<=[?&])\#(name)=((?:(?![&#])\#(character))++)"#,
    // libpq, JDBC, ADO.NET and options. A separator is part of the value unless another parameter follows.
    #"(?<![?&])\#(name)(?:=|(?<=password) = )(?![='"{])"#
      + #"((?:(?![;,&](?:[\w.-]{1,64}=|(?-i:[A-Z])[\w ]{1,64}=|\s|$))\#(character))++)"#,
    // ADO.NET and ODBC allow spaces.
    #"(?:^|;|; (?=(?-i:P)))(password|pwd) ?= ?(?![ '"{])([^;\n]++)"#,
    // Quoted values, also in JSON.
    #"\#(name)["']? ?[=:] ?'((?:\\.|''|[^'\\]){1,4096}+)'"#,
    #"\#(name)["']? ?[=:] ?"((?:\\.|""|[^"\\]){1,4096}+)""#,
    #"\#(name) ?= ?\{((?:\}\}|[^}]){1,256}+)\}"#,
    #"(?=--(?!no-))\#(name) ++(?!-)['"]?(\#(character)++)"#,
    #"\b(authorization)[:=] ?(?:bearer|basic|token)(?: |%20)([\w.~+/=%-]++)"#,
  ].map(PairPattern.init)
}

/// A regular expression that ignores case, and captures a name and a value.
private struct PairPattern {
  private let expression: NSRegularExpression

  init(_ pattern: String) {
    guard let expression = try? NSRegularExpression(pattern: pattern, options: .caseInsensitive) else {
      preconditionFailure("a built-in pattern must be valid")
    }
    self.expression = expression
  }

  func pairs(in text: String) -> [(name: String, value: String)] {
    let units = Array(text.utf16)
    return expression.matches(in: text, range: NSRange(location: 0, length: units.count)).map { match in
      func group(_ number: Int) -> String {
        let range = match.range(at: number)
        return String(decoding: units[range.lowerBound..<range.upperBound], as: UTF16.self)
      }
      return (group(1), group(2))
    }
  }
}
