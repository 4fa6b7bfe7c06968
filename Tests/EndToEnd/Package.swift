// swift-tools-version: 6.2
// The slow tests of the built executables. They are a package of their own, so that `swift test` in the main package
// does not compile them. Run them with `./faultline test EndToEnd`.
import PackageDescription

/// Set by the launcher if it uses the native build system. Swift Build fails with these flags.
let wholeModule: [SwiftSetting] =
  Context.environment["FAULTLINE_WHOLE_MODULE"] == "1"
  ? [.unsafeFlags(["-wmo", "-disable-batch-mode", "-num-threads", "1", "-no-emit-module-separately-wmo"])] : []

let settings: [SwiftSetting] =
  wholeModule + (Context.environment["FAULTLINE_CI"] == nil ? [] : [.treatAllWarnings(as: .error)])

let package = Package(
  name: "EndToEnd", targets: [.testTarget(name: "EndToEndTests", path: "Tests", swiftSettings: settings)])
