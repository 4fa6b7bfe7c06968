// swift-tools-version: 6.2
import PackageDescription

let package = Package(
  name: "Note",
  dependencies: [.package(name: "faultline", path: "../..")],
  targets: [
    .target(
      name: "Note", dependencies: [.product(name: "FaultlineReplication", package: "faultline")], path: "Sources"),
    .testTarget(name: "NoteTests", dependencies: ["Note"], path: "Tests"),
  ])
