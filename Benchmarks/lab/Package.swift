// swift-tools-version: 6.2
// The maintainers' tools. They are a package of their own, so that `swift build` and `swift test` in the main package do
// not compile them. Run them with `./faultline lab`, and their tests with `swift test --package-path Benchmarks/lab`.
// The launcher shares the main package's build directory, and therefore passes `--disable-build-manifest-caching`. SwiftPM
// would otherwise look for these targets in the main package's build plan.
import PackageDescription

/// The name that SwiftPM gives the compiler for the main package: the name of the clone's directory, as an identifier.
let mainPackageName: String = {
  let directory = Context.packageDirectory.split(separator: "/").dropLast(2).last?.lowercased() ?? ""
  let identity = directory.hasSuffix(".git") ? directory.dropLast(".git".count) : directory[...]
  let characters = identity.enumerated().map { offset, character -> Character in
    character.isLetter || (character.isNumber && offset > 0) ? character : "_"
  }
  return String(characters)
}()

/// Set by the launcher if it uses the native build system. Swift Build fails with these flags.
let wholeModule: [SwiftSetting] =
  Context.environment["FAULTLINE_WHOLE_MODULE"] == "1"
  ? [.unsafeFlags(["-wmo", "-disable-batch-mode", "-num-threads", "1", "-no-emit-module-separately-wmo"])] : []

let settings: [SwiftSetting] =
  [
    .enableUpcomingFeature("ExistentialAny"),
    // The tools use the `package` declarations of the main package, so they are compiled as a part of it.
    .unsafeFlags(["-package-name", mainPackageName]),
  ] + wholeModule + (Context.environment["FAULTLINE_CI"] == nil ? [] : [.treatAllWarnings(as: .error)])

/// The two libraries bring all other modules with them. SwiftPM compiles a target again only if a direct dependency has
/// changed, which would leave the tools with old layouts of types. The executable changes whenever any module does.
let faultline: [Target.Dependency] = ["FaultlineCommand", "FaultlineIncludedPrograms", "faultline"].map {
  .product(name: $0, package: "faultline")
}

/// Set by `scripts/record-profile`, which needs an instrumented executable.
let recordsProfile = Context.environment["FAULTLINE_RECORD_PROFILE"] != nil

let package = Package(
  name: "Lab",
  products: [.executable(name: "faultline-lab", targets: ["FaultlineLab"])],
  dependencies: [.package(name: "faultline", path: "../..")],
  targets: [
    .target(
      name: "FaultlineReferenceExperiments", dependencies: faultline, path: "Sources/ReferenceExperiments",
      packageAccess: false, swiftSettings: settings),
    // The benchmarks compile their references when they run.
    .executableTarget(
      name: "FaultlineLab", dependencies: faultline + ["FaultlineReferenceExperiments"], path: "Sources/Lab",
      exclude: ["Benchmarks/Reference"], packageAccess: false, swiftSettings: settings,
      linkerSettings: recordsProfile ? [.unsafeFlags(["-profile-generate"])] : []),
    .testTarget(
      name: "ReferenceExperimentsTests", dependencies: faultline + ["FaultlineReferenceExperiments"],
      packageAccess: false, swiftSettings: settings),
  ])
