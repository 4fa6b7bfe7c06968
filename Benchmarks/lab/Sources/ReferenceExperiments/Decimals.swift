import Foundation

/// Formats a number in fixed-point notation, such as `0.057`, regardless of the user's locale.
func decimal(_ value: Double, places: Int) -> String {
  String(format: "%.\(places)f", locale: Locale(identifier: "en_US_POSIX"), value)
}

/// Formats a number in scientific notation, such as `3.1e-5`, regardless of the user's locale.
func scientific(_ value: Double) -> String {
  String(format: "%.1e", locale: Locale(identifier: "en_US_POSIX"), value)
}
