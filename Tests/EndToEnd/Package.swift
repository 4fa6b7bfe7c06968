// swift-tools-version: 6.2
// The slow tests of the built executables. They are a package of their own, so that `swift test` in the main package
// does not compile them. Run them with `./faultline test EndToEnd`.
import PackageDescription

let settings: [SwiftSetting] =
  [.unsafeFlags(["-wmo", "-disable-batch-mode", "-num-threads", "1", "-no-emit-module-separately-wmo"])]
  + (Context.environment["FAULTLINE_CI"] == nil ? [] : [.treatAllWarnings(as: .error)])

let package = Package(
  name: "EndToEnd", targets: [.testTarget(name: "EndToEndTests", path: "Tests", swiftSettings: settings)])
