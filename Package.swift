// swift-tools-version: 6.2
import PackageDescription

// Warnings stop a CI build and nothing else: a newer compiler's new warning must not lock a user out.
let settings: [SwiftSetting] =
  [.enableUpcomingFeature("ExistentialAny")]
  + (Context.environment["CI"] == nil ? [] : [.treatAllWarnings(as: .error)])

// The launcher names the commit that it builds. Other builds do not know it, and `--version` says so.
let commit = Context.environment["FAULTLINE_COMMIT"].flatMap { $0.isEmpty ? nil : $0 }

let yams = Target.Dependency.product(name: "Yams", package: "Yams")
let grdb = Target.Dependency.product(name: "GRDB", package: "GRDB.swift")
let arguments = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")

/// A product that is fetched and built only if the trait `Live` is enabled.
func live(_ product: String, _ package: String) -> Target.Dependency {
  .product(name: product, package: package, condition: .when(traits: ["Live"]))
}

/// The same for the trait `Certificates`.
func cryptography(_ product: String, _ package: String) -> Target.Dependency {
  .product(name: product, package: package, condition: .when(traits: ["Certificates"]))
}

/// The programs that can run on the nodes of a cluster, each in a folder of its own.
let programs = [
  program("RaftKV", ["RPC", "Raft", "Compression", "KeyValue", "RaftHosting"]),
  program("Gossip", []),
  program("Replica", ["CRDT", "Replication"]),
  program("Mesh", ["Raft", "CRDT", "Membership", "Routing", "ControlLoop", "KeyValue", "RaftHosting"]),
  program("Identity", ["RPC", "Raft", "RaftHosting", "ControlLoop", "Identity", "Certificates"]),
  program("External", ["KeyValue", "Processes"]),
  program("Server", ["KeyValue", "Sockets", "Processes"]),
]

/// Hosts the nodes of other packages. Scenarios do not name it, so it is in no list.
let hosted = program("Hosted", [])

func floor(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
  .target(name: name, dependencies: dependencies, swiftSettings: settings)
}

func program(_ folder: String, _ protocols: [Target.Dependency]) -> Target {
  .target(
    name: "\(folder)Program",
    dependencies: ["Primitives", "Telemetry", "Node", "Language", "World", "Outcomes", "Scenarios"] + protocols,
    path: "Sources/Programs/\(folder)", swiftSettings: settings)
}

/// - Parameter simulates: whether the tests themselves do work that must be fast. Optimising the others takes longer than it
///   saves: they call modules that are optimised.
func tests(
  _ name: String, _ dependencies: [Target.Dependency], exclude: [String] = [], simulates: Bool = false
) -> Target {
  .testTarget(
    name: name, dependencies: dependencies, exclude: exclude,
    swiftSettings: settings + (simulates ? [] : [.unsafeFlags(["-Onone"])]))
}

let package = Package(
  name: "faultline",
  products: [
    .executable(name: "faultline", targets: ["Command"]),
    .executable(name: "faultline-live", targets: ["LiveCommand"]),
    .library(name: "Faultline", targets: ["Faultline"]),
    .library(name: "Replication", targets: ["Replication"]),
    .library(name: "Certificates", targets: ["Certificates", "Identity"]),
    .library(name: "Live", targets: ["Live"]),
    .library(name: "FaultlineTesting", targets: ["FaultlineTesting"]),
    .library(name: "FaultlineCommand", targets: ["FaultlineCommand"]),
  ],
  traits: [
    .trait(name: "Certificates", description: "A certificate authority and a validator with OCSP and CRLs."),
    .trait(
      name: "Live", description: "Real clusters over gRPC and HTTP, their client, and the APIs of SPIRE.",
      enabledTraits: ["Certificates"]),
  ],
  dependencies: [
    .package(url: "https://github.com/jpsim/Yams", from: "6.2.2"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
    .package(url: "https://github.com/groue/GRDB.swift", from: "7.10.0"),
    // Only for the trait `Certificates`
    .package(url: "https://github.com/apple/swift-certificates", from: "1.21.1"),
    .package(url: "https://github.com/vapor/jwt-kit", from: "5.7.1"),
    // Only for the trait `Live`
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
    .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.6"),
    .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0"),
    .package(url: "https://github.com/grpc/grpc-swift-2", from: "2.4.3"),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport", from: "2.9.2"),
    .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1", traits: []),
    .package(url: "https://github.com/swift-server/async-http-client", from: "1.37.0"),
  ],
  targets: [
    // Floor 0
    .systemLibrary(name: "CPrefetch"),
    floor("Primitives", ["CPrefetch"]),
    // Floor 1: protocols, each alone, and the contract that programs keep
    floor("Telemetry", ["Primitives"]),
    floor("RPC", ["Primitives"]),
    floor("Raft", ["Primitives"]),
    floor("CRDT", ["Primitives"]),
    floor("Membership", ["Primitives"]),
    floor("Routing", ["Primitives"]),
    floor("ControlLoop", ["Primitives"]),
    floor("Sockets", ["Primitives"]),
    floor("Identity", ["Primitives"]),
    floor(
      "Certificates",
      ["Primitives", "Identity", cryptography("X509", "swift-certificates"), cryptography("JWTKit", "jwt-kit")]),
    floor("Node", ["Primitives", "Telemetry"]),
    .systemLibrary(name: "CZlib", providers: [.apt(["zlib1g-dev"])]),
    floor("Compression", ["CZlib"]),
    // Floor 2: the world, and the scenarios that describe it
    floor("Kernel", ["Primitives"]),
    floor("Language", ["Primitives"]),
    floor("World", ["Primitives", "Telemetry", "Language", "Node", "RPC", "Kernel"]),
    floor("Outcomes", ["Primitives", "World"]),
    floor("KeyValue", ["Primitives", "Telemetry", "Node"]),
    floor("Histories", ["Primitives"]),
    floor("RaftHosting", ["Primitives", "Language", "Node", "Raft"]),
    floor("Replication", ["CRDT", "Compression"]),
    floor("Transcripts", ["Primitives", "Raft"]),
    floor("Scenarios", ["Primitives", "Telemetry", "Language", "Node", "RPC", "World", "Outcomes", "KeyValue"]),
    // Real processes on virtual time
    .target(name: "CVirtualTime"),
    floor("Processes", ["Primitives", "Language", "Node", "Sockets", "CVirtualTime"]),
    // Floor 4: experiments
    .systemLibrary(name: "CMalloc"),
    floor(
      "ScenarioLanguage",
      [
        "Primitives", "Telemetry", "Language", "Node", "RPC", "World", "Outcomes", "KeyValue", "Scenarios", yams,
      ] + programs.map { .target(name: $0.name) }),
    floor(
      "Experiments",
      [
        "Primitives", "Language", "Telemetry", "Node", "RPC", "Kernel", "World", "Histories", "Outcomes",
        "KeyValue",
        "Scenarios", "ScenarioLanguage", "Compression", "CMalloc",
      ]),
    floor("Reports", ["Primitives", "Telemetry", "Node", "World", "Histories", "Outcomes"]),
    // What runs in a page travels inside the program.
    .target(
      name: "Pages", dependencies: ["Primitives", "World", "Outcomes", "Reports"],
      resources: ["run", "axis", "timeline", "spacetime", "look", "order", "page"].map {
        .embedInCode("Page/\($0).js")
      }
        + [.embedInCode("Page/page.css")],
      swiftSettings: settings),
    floor("Results", ["Primitives", "World", "Outcomes", "Reports", "Pages", grdb]),
    // Export, dashboards and alerts.
    floor(
      "Observability",
      [
        "Primitives", "Telemetry", "Compression", "Language", "Node", "World", "Outcomes", "ScenarioLanguage",
        "Experiments", "Reports", "Results",
      ]),
    // What others have published, and whether it comes out here.
    floor(
      "Yardsticks",
      [
        "Primitives", "Language", "World", "Outcomes", "Scenarios", "RaftKVProgram", "ScenarioLanguage",
        "Experiments",
        "Results",
      ]),
    // Known defects, planted in copies of the sources.
    floor("Mutants", ["Primitives", "Experiments"]),
    // The inputs of real processes, and their replay.
    floor(
      "Recordings",
      [
        "Primitives", "Compression", "Language", "Node", "World", "Outcomes", "KeyValue", "RaftHosting",
        "Scenarios", "RaftKVProgram", "ScenarioLanguage", "Experiments",
      ]),
    // A program on real time and a real disk.
    floor(
      "LiveHost",
      ["Primitives", "Telemetry", "Compression", "Node", "World", "RaftKVProgram", "Reports", "Recordings"]),
    // Floor 5: what other packages import
    .target(name: "CCommit", cSettings: commit.map { [.define("FAULTLINE_COMMIT", to: $0)] } ?? []),
    floor(
      "Faultline",
      [
        "CCommit", "Primitives", "Telemetry", "Language", "Node", "Compression", "World", "Outcomes", "Scenarios",
        "HostedProgram", "ScenarioLanguage", "Experiments", "Reports", "Pages",
      ]),
    floor("FaultlineTesting", ["Faultline"]),
    .target(
      name: "FaultlineCommand",
      dependencies: [
        "Faultline", "Primitives", "Language", "Compression", "World", "Histories", "Transcripts", "Outcomes",
        "Processes", "Telemetry", "Observability", "Recordings",
        "Scenarios", "ScenarioLanguage", "Experiments", "Reports", "Pages", "Results", "Yardsticks", "Mutants",
        arguments,
      ],
      swiftSettings: settings),
    // Generated by api/generate.
    .target(name: "LiveProtocol", dependencies: [live("SwiftProtobuf", "swift-protobuf")]),
    .target(
      name: "Live",
      dependencies: [
        "Primitives", "Telemetry", "Compression", "RPC", "Raft", "Node", "Language", "World", "Outcomes",
        "KeyValue", "RaftHosting", "Scenarios", "RaftKVProgram", "ScenarioLanguage", "Experiments", "Reports",
        "Observability", "Recordings", "LiveHost", "LiveProtocol", "Identity", "Certificates", grdb,
        live("X509", "swift-certificates"), live("NIOPosix", "swift-nio"), live("NIOSSL", "swift-nio-ssl"),
        live("GRPCCore", "grpc-swift-2"),
        live("GRPCNIOTransportHTTP2Posix", "grpc-swift-nio-transport"), live("Hummingbird", "hummingbird"),
        live("HummingbirdHTTP2", "hummingbird"), live("AsyncHTTPClient", "async-http-client"),
      ],
      resources: [.embedInCode("Node/openapi.yaml"), .embedInCode("Service/service.html")], swiftSettings: settings),
    // Floor 6: tools
    .executableTarget(name: "LiveCommand", dependencies: ["Live", "FaultlineCommand"], swiftSettings: settings),
    .executableTarget(name: "Command", dependencies: ["FaultlineCommand"], swiftSettings: settings),
    .executableTarget(
      name: "faultline-bench",
      dependencies: [
        "Faultline", "Primitives", "Node", "Raft", "Kernel", "World", "KeyValue", "Scenarios", "RaftKVProgram",
        "MeshProgram", "Reports", "Replication", "Compression",
        "ScenarioLanguage", "Experiments", arguments,
      ],
      // Compiled by the benchmark itself, when it runs.
      exclude: ["Reference"],
      swiftSettings: settings),
    // Tests
    tests("PrimitivesTests", ["Primitives"]),
    tests("CompressionTests", ["Compression"]),
    tests("KernelTests", ["Primitives", "Kernel"], simulates: true),
    tests("SocketsTests", ["Primitives", "Sockets"]),
    tests("IdentityTests", ["Primitives", "Identity", "IdentityProgram"]),
    tests("RPCTests", ["Primitives", "RPC"]),
    tests("RaftTests", ["Primitives", "Raft", "Transcripts"], exclude: ["Transcripts"], simulates: true),
    tests("CRDTTests", ["Primitives", "CRDT", "Replication"], simulates: true),
    tests("MembershipTests", ["Primitives", "Membership"], simulates: true),
    tests("ControlLoopTests", ["Primitives", "ControlLoop"]),
    tests("RoutingTests", ["Primitives", "Routing"], simulates: true),
    tests(
      "ProgramsTests",
      [
        "Primitives", "Telemetry", "Node", "RPC", "Raft", "CRDT", "Membership", "Routing", "ControlLoop",
        "KeyValue",
        "RaftHosting", "RaftKVProgram", "GossipProgram", "ReplicaProgram", "MeshProgram", "Replication",
      ]),
    tests(
      "CheckersTests",
      [
        "Primitives", "Telemetry", "Node", "Raft", "CRDT", "Membership", "Routing", "ControlLoop", "KeyValue",
        "RaftHosting", "Histories", "Scenarios", "RaftKVProgram", "GossipProgram", "ReplicaProgram", "MeshProgram",
        "Replication",
      ], simulates: true),
    tests("WorldTests", ["Primitives", "Telemetry", "Node", "RPC", "Kernel", "World"], simulates: true),
    tests(
      "ScenariosTests",
      [
        "Primitives", "Language", "Node", "Raft", "ControlLoop", "World", "KeyValue", "Scenarios", "RaftKVProgram",
        "MeshProgram", "ScenarioLanguage",
      ]),
    tests(
      "ExperimentsTests",
      [
        "Primitives", "Language", "Telemetry", "Node", "Raft", "ControlLoop", "World", "Histories", "Outcomes",
        "Scenarios", "RaftKVProgram", "MeshProgram", "ScenarioLanguage", "Experiments", "Reports", "Identity",
        "IdentityProgram",
      ]),
    tests("ProcessesTests", ["Processes"], exclude: ["Programs"]),
    tests(
      "TelemetryTests",
      [
        "Primitives", "Telemetry", "Language", "World", "Scenarios", "ScenarioLanguage", "Experiments", "Reports",
        "Observability",
      ]),
    tests(
      "LiveHostTests",
      [
        "Primitives", "Compression", "Raft", "Node", "World", "KeyValue", "RaftHosting", "RaftKVProgram",
        "Recordings", "LiveHost",
      ], exclude: ["Corpus"]),
    tests("MutantsTests", ["Primitives", "Mutants"]),
    // Reads the sources.
    tests("HouseTests", []),
    // Runs the built program.
    tests("CommandTests", ["Primitives"], exclude: ["Programs"]),
    tests("ReportsTests", ["Primitives", "Telemetry", "Node", "World", "Outcomes", "Reports"]),
    tests("FaultlineTests", ["Compression", "Faultline", "FaultlineTesting"], simulates: true),
    tests("PagesTests", ["Primitives", "Outcomes", "Reports", "Pages"]),
    tests(
      "YardsticksTests",
      ["Primitives", "Language", "Scenarios", "RaftKVProgram", "ScenarioLanguage", "Experiments", "Yardsticks"]),
    tests("ResultsTests", ["Primitives", "World", "Outcomes", "Reports", "Pages", "Results", grdb]),
  ] + programs + [hosted],
  swiftLanguageModes: [.v6]
)
