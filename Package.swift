// swift-tools-version: 6.2
import PackageDescription

// Warnings stop Faultline's own CI and nothing else: a newer compiler's new warning must not lock a user out.
let settings: [SwiftSetting] =
  [.enableUpcomingFeature("ExistentialAny")]
  + (Context.environment["FAULTLINE_CI"] == nil ? [] : [.treatAllWarnings(as: .error)])

// The launcher names the commit that it builds. Other builds do not know it, and `--version` says so.
let commit = Context.environment["FAULTLINE_COMMIT"].flatMap { $0.isEmpty ? nil : $0 }

let yams = Target.Dependency.product(name: "Yams", package: "Yams")
let arguments = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")

/// A product that is fetched and built only if the trait `Live` is enabled.
func live(_ product: String, _ package: String) -> Target.Dependency {
  .product(name: product, package: package, condition: .when(traits: ["Live"]))
}

/// The same for the trait `Certificates`.
func cryptography(_ product: String, _ package: String) -> Target.Dependency {
  .product(name: product, package: package, condition: .when(traits: ["Certificates"]))
}

/// The module of a directory. The prefix lets other packages have targets such as `Raft` or `Telemetry` of their own.
func module(_ directory: String) -> String {
  let isC = directory.hasPrefix("C") && directory.dropFirst().first?.isUppercase == true && directory != "CRDT"
  return isC ? "CFaultline\(directory.dropFirst())" : directory == "Faultline" ? directory : "Faultline\(directory)"
}

/// - Parameter directories: the names of this package's targets without the prefix, separated by spaces.
func own(_ directories: String) -> [Target.Dependency] {
  directories.split(whereSeparator: \.isWhitespace).map { .target(name: module(String($0))) }
}

/// - Parameter path: the floor and the directory, such as `Protocols/Raft`.
func name(of path: String) -> String {
  let directory = String(path.drop { $0 != "/" }.dropFirst())
  return module(path.hasPrefix("Programs/") ? directory + "Program" : directory)
}

/// These modules do no work for each event or operation. The optimizer would take four fifths of their time in a build.
let unoptimized = ["Library/Command", "Tools/Transcripts", "Tools/Mutants", "Tools/Yardsticks"]

/// The modules that do the work of each simulated event. `./faultline pgo` records how often their branches are taken.
let profiled = [
  "Base/Primitives", "World/Kernel", "Protocols/Raft", "Protocols/CRDT", "Protocols/Replication",
  "Protocols/Membership", "Protocols/Routing", "Protocols/ControlLoop", "Programs/RaftKV", "Programs/Mesh",
  "Programs/Replica",
]

let recordsProfile = Context.environment["FAULTLINE_RECORD_PROFILE"] != nil

/// The flags with which a release build optimizes a module. results/benchmarks.md has their gains.
func optimization(of path: String) -> [String] {
  if unoptimized.contains(path) { return ["-Onone"] }
  // The replicated types are generic, and other modules can specialize only what they see.
  var flags = ["Protocols/CRDT", "Protocols/Replication"].contains(path) ? ["-cross-module-optimization"] : []
  #if compiler(>=6.3)
  guard profiled.contains(path) else { return flags }
  let profile = "\(Context.packageDirectory)/Sources/release.profdata"
  flags += ["-Xfrontend", recordsProfile ? "-ir-profile-generate" : "-ir-profile-use=\(profile)"]
  // Otherwise the compiler keeps the objects that it has made with another profile.
  flags += ["-Xfrontend", "-disable-incremental-llvm-codegen"]
  // LLVM inlines hot calls only within one of its modules, and otherwise has one for each file.
  flags += ["-Xfrontend", "-enable-single-module-llvm-emission"]
  // Otherwise the names of private functions in the profile contain the directory of the build.
  flags += ["-Xllvm", "-static-func-full-module-prefix=false"]
  #endif
  return flags
}

/// - Parameter embeds: small files that travel inside the program. Each 100 KB cost the optimizer 20 s, so larger ones
///   are in a module in C.
func target(
  _ path: String, _ directories: String = "", _ products: [Target.Dependency] = [], embeds: [String] = [],
  exclude: [String] = []
) -> Target {
  .target(
    name: name(of: path), dependencies: own(directories) + products, path: "Sources/\(path)", exclude: exclude,
    resources: embeds.map { .embedInCode($0) },
    swiftSettings: settings + [.unsafeFlags(optimization(of: path), .when(configuration: .release))])
}

func program(_ directory: String, _ directories: String, exclude: [String] = []) -> Target {
  target(
    "Programs/\(directory)", "Primitives Telemetry Node Language World Outcomes Scenarios \(directories)", exclude: exclude
  )
}

func executable(_ directory: String, _ directories: String, exclude: [String] = []) -> Target {
  .executableTarget(
    name: module(directory), dependencies: own("Command IncludedPrograms \(directories)") + [arguments],
    path: "Sources/Tools/\(directory)", exclude: exclude, swiftSettings: settings,
    linkerSettings: recordsProfile ? [.unsafeFlags(["-profile-generate"])] : [])
}

/// - Parameter simulates: whether the tests themselves do work that must be fast. Optimising the others takes longer than it
///   saves: they call modules that are optimised.
func tests(
  _ path: String, _ directories: String, _ products: [Target.Dependency] = [], exclude: [String] = [],
  simulates: Bool = false
) -> Target {
  .testTarget(
    name: path.drop { $0 != "/" }.dropFirst() + "Tests", dependencies: own(directories) + products,
    path: "Tests/\(path)Tests", exclude: exclude,
    swiftSettings: settings + (simulates ? [] : [.unsafeFlags(["-Onone"])]))
}

// The floors, from the lowest one on. docs/internals/architecture.md explains them.

let base: [Target] = [
  .systemLibrary(name: module("CPrefetch"), path: "Sources/Base/CPrefetch"),
  .systemLibrary(name: module("CZlib"), path: "Sources/Base/CZlib", providers: [.apt(["zlib1g-dev"])]),
  target("Base/Primitives", "CPrefetch"),
  target("Base/Compression", "CZlib"),
  target("Base/Telemetry", "Primitives"),
  target("Base/Language", "Primitives"),
  target("Base/Node", "Primitives Telemetry"),
  target("Base/System", "Primitives Language Node"),
]

let protocols: [Target] = [
  target("Protocols/RPC", "Primitives"),
  target("Protocols/Raft", "Primitives"),
  target("Protocols/RaftHosting", "Primitives Language Node Raft"),
  target("Protocols/CRDT", "Primitives"),
  target("Protocols/Replication", "CRDT Compression"),
  target("Protocols/Membership", "Primitives"),
  target("Protocols/Routing", "Primitives"),
  target("Protocols/ControlLoop", "Primitives"),
  target("Protocols/Policies", "ControlLoop System"),
  target("Protocols/Sockets", "Primitives"),
  target("Protocols/Storage", "Primitives"),
  target("Protocols/Identity", "Primitives"),
  target(
    "Protocols/Certificates", "Primitives Identity",
    [cryptography("X509", "swift-certificates"), cryptography("JWTKit", "jwt-kit")]),
]

let workloads: [Target] = [
  target("Workloads/Histories", "Primitives Telemetry Node"),
  target("Workloads/Workloads", "Language Histories"),
]

let world: [Target] = [
  target("World/Kernel", "Primitives"),
  target("World/World", "Primitives Telemetry Language Node RPC Storage Kernel"),
  target("World/Outcomes", "Primitives World"),
  target("World/Scenarios", "Primitives Telemetry Language Node RPC Storage World Outcomes Workloads"),
  .target(name: module("CVirtualTime"), path: "Sources/World/CVirtualTime"),
  target("World/Processes", "Primitives Language Node System Sockets Storage World Scenarios CVirtualTime"),
]

let programs: [Target] = [
  program("RaftKV", "RPC Raft Compression RaftHosting"),
  program("Gossip", ""),
  program("Replica", "CRDT Replication"),
  program("Mesh", "Raft CRDT Membership Routing ControlLoop Policies RaftHosting"),
  program("Identity", "RPC Raft RaftHosting ControlLoop Identity Certificates"),
  .target(name: module("CClients"), path: "Sources/Programs/CClients"),
  program("Machine", "Compression Sockets Storage Processes CClients", exclude: ["Clients"]),
]

let experiments: [Target] = [
  .systemLibrary(name: module("CMalloc"), path: "Sources/Experiments/CMalloc"),
  .systemLibrary(
    name: module("CSQLite"), path: "Sources/Experiments/CSQLite", providers: [.apt(["libsqlite3-dev"])]),
  target("Experiments/SQL", "CSQLite"),
  target("Experiments/ScenarioLanguage", "Scenarios System", [yams]),
  target("Experiments/Experiments", "Kernel Histories ScenarioLanguage Compression"),
  target("Experiments/Search", "Experiments CMalloc"),
  target("Experiments/Reports", "Primitives Telemetry Node System World Histories Outcomes"),
  .target(name: module("CPage"), path: "Sources/Experiments/CPage"),
  target("Experiments/Pages", "Reports CPage", exclude: ["Page"]),
  target("Experiments/Results", "SQL Reports Pages"),
  target("Experiments/Observability", "Experiments Reports Results"),
]

let liveClusters: [Target] = [
  target("Live/Recordings", "RaftKVProgram Experiments"),
  target("Live/LiveHost", "Reports Recordings"),
  // Generated by api/generate.
  .target(
    name: module("LiveProtocol"), dependencies: [live("SwiftProtobuf", "swift-protobuf")],
    path: "Sources/Live/LiveProtocol"),
  target(
    "Live/Live", "SQL Observability LiveHost LiveProtocol Identity Certificates",
    [
      live("X509", "swift-certificates"), live("NIOPosix", "swift-nio"), live("NIOSSL", "swift-nio-ssl"),
      live("GRPCCore", "grpc-swift-2"), live("GRPCNIOTransportHTTP2Posix", "grpc-swift-nio-transport"),
      live("Hummingbird", "hummingbird"), live("HummingbirdHTTP2", "hummingbird"),
      live("AsyncHTTPClient", "async-http-client"),
    ], embeds: ["Node/openapi.yaml", "Service/service.html"]),
]

let library: [Target] = [
  .target(
    name: module("CCommit"), path: "Sources/Library/CCommit",
    cSettings: commit.map { [.define("FAULTLINE_COMMIT", to: $0)] } ?? []),
  target("Library/Hosted", "Scenarios"),
  target("Library/Faultline", "CCommit Hosted Experiments Reports Pages"),
  target("Library/Testing", "Faultline"),
  target("Library/Command", "Faultline Search Policies Processes Observability Recordings Results", [arguments]),
]

let tools: [Target] = [
  target(
    "Tools/IncludedPrograms",
    "ScenarioLanguage RaftKVProgram GossipProgram ReplicaProgram MeshProgram IdentityProgram MachineProgram"
  ),
  executable("Main", ""),
  executable("LiveCommand", "Live"),
  target("Tools/Transcripts", "Primitives Raft"),
  target("Tools/Yardsticks", "RaftKVProgram Search Results"),
  target("Tools/Mutants", "Experiments Results"),
  // The benchmarks compile their references when they run.
  executable("Lab", "Transcripts Yardsticks Mutants", exclude: ["Benchmarks/Reference"]),
]

let allTests: [Target] = [
  // Adds the included programs when the tests are loaded, as an executable does when it starts.
  .target(name: module("CTestStart"), path: "Tests/Support/CTestStart"),
  .target(
    name: module("TestSupport"), dependencies: own("CTestStart IncludedPrograms"), path: "Tests/Support/TestSupport"
  ),
  tests("Base/Primitives", "Primitives"),
  tests("Base/Compression", "Compression"),
  tests("Protocols/Sockets", "Sockets"),
  tests("Protocols/Identity", "Identity IdentityProgram"),
  tests("Protocols/RPC", "RPC"),
  tests("Protocols/Raft", "Raft Transcripts", exclude: ["Transcripts"], simulates: true),
  tests("Protocols/CRDT", "CRDT Replication", simulates: true),
  tests("Protocols/Membership", "Membership", simulates: true),
  tests("Protocols/ControlLoop", "ControlLoop"),
  tests("Protocols/Routing", "Routing", simulates: true),
  tests("Protocols/Storage", "Storage"),
  tests("Workloads/Workloads", "Workloads", simulates: true),
  tests("World/Kernel", "Kernel", simulates: true),
  tests("World/World", "World", simulates: true),
  tests("World/Processes", "Processes", exclude: ["Programs"]),
  tests("Programs/Programs", "TestSupport"),
  tests("Programs/Checkers", "TestSupport", simulates: true),
  tests("Experiments/Scenarios", "TestSupport"),
  tests("Experiments/Experiments", "TestSupport Search Reports Results"),
  tests("Experiments/Telemetry", "TestSupport Observability"),
  tests("Experiments/Reports", "Reports"),
  tests("Experiments/Pages", "Pages Mutants"),
  tests("Experiments/Results", "SQL Results"),
  tests("Live/LiveHost", "TestSupport LiveHost", exclude: ["Corpus"]),
  tests("Library/Faultline", "Faultline Testing", simulates: true),
  // Runs the built programs.
  tests("Tools/Command", "Primitives", exclude: ["Programs"]),
  tests("Tools/Mutants", "Mutants"),
  tests("Tools/Yardsticks", "TestSupport Yardsticks"),
  // Reads the sources.
  tests("Tools/House", ""),
]

/// Adds the indirect dependencies of each target to its direct ones.
///
/// SwiftPM compiles a target again only if a direct dependency has changed (swiftlang/swift-package-manager#10502). After an
/// edit or a `git pull`, some modules would keep the old layout of a type, and the program would corrupt its memory.
func withIndirectDependencies(_ targets: [Target]) -> [Target] {
  func names(_ target: Target) -> [String] {
    target.dependencies.compactMap { if case .targetItem(let name, _) = $0 { name } else { nil } }
  }
  let direct = Dictionary(uniqueKeysWithValues: targets.map { ($0.name, names($0)) })
  for target in targets {
    var reached = Set(names(target))
    var waiting = names(target)[...]
    while let next = waiting.popFirst() {
      for name in direct[next] ?? [] where reached.insert(name).inserted {
        target.dependencies.append(.target(name: name))
        waiting.append(name)
      }
    }
  }
  return targets
}

let package = Package(
  name: "faultline",
  products: [
    .executable(name: "faultline", targets: ["FaultlineMain"]),
    .executable(name: "faultline-live", targets: ["FaultlineLiveCommand"]),
    .executable(name: "faultline-lab", targets: ["FaultlineLab"]),
  ]
    + ["Faultline", "Testing", "Command", "IncludedPrograms", "ControlLoop", "Replication", "Certificates", "Live"]
    .map { .library(name: module($0), targets: [module($0)]) },
  traits: [
    .trait(name: "Certificates", description: "A certificate authority and a validator with OCSP and CRLs."),
    .trait(
      name: "Live", description: "Real clusters over gRPC and HTTP, their client, and the APIs of SPIRE.",
      enabledTraits: ["Certificates"]),
  ],
  dependencies: [
    .package(url: "https://github.com/jpsim/Yams", from: "6.2.2"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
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
  targets: withIndirectDependencies(
    [base, protocols, workloads, world, programs, experiments, liveClusters, library, tools, allTests].flatMap {
      $0
    }),
  swiftLanguageModes: [.v6]
)
