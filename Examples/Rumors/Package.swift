// swift-tools-version: 6.2
import PackageDescription

let package = Package(
  name: "Rumors",
  dependencies: [.package(name: "faultline", path: "../..")],
  targets: [
    .target(name: "Rumors", dependencies: [.product(name: "Faultline", package: "faultline")], path: "Sources"),
    .executableTarget(
      name: "spread-rumors", dependencies: ["Rumors", .product(name: "FaultlineCommand", package: "faultline")],
      path: "Command"),
    .testTarget(
      name: "RumorsTests",
      dependencies: ["Rumors", .product(name: "FaultlineTesting", package: "faultline")], path: "Tests"),
  ])
