// swift-tools-version: 6.2
// Faultline has two configurations. The default one (debug) optimizes only the modules that a typical run spends its
// time in, and builds quickly. The release configuration optimizes nearly all of them. Both give the same digests.
import PackageDescription

/// The modules that the default build optimizes. results/performance.md compares the two builds.
let hot = [
  "Base/Primitives", "Base/Telemetry", "Base/Node", "Simulation/Kernel", "Protocols/Raft", "Protocols/RaftHosting",
  "Simulation/Timeline", "Checking/RaftChecking", "Programs/RaftKV",
]

/// The modules that do no work per event or operation, and that not even a release build optimizes.
let cold = [
  "Reporting/Artifacts", "Reporting/Console", "Campaigns/Executor", "Campaigns/Runner", "Campaigns/Triage",
  "Campaigns/Strategies", "Library/Hunting", "Library/Command", "Checking/HistoryChecking",
]

/// The modules that a release build optimizes with the branch counts in `Sources/release.profdata`.
let profiled = [
  "Base/Primitives", "Simulation/Kernel", "Protocols/Raft", "Protocols/CRDT", "Protocols/Replication",
  "Protocols/Membership", "Protocols/Routing", "Protocols/ControlLoop", "Programs/RaftKV", "Programs/Mesh",
  "Programs/Replica", "Checking/RaftChecking",
]

/// Set by `scripts/record-profile`, which needs an instrumented executable.
let recordsProfile = Context.environment["FAULTLINE_RECORD_PROFILE"] != nil
/// Set by the launcher. In other builds, `--version` reports the commit as unknown.
let commit = Context.environment["FAULTLINE_COMMIT"].flatMap { $0.isEmpty ? nil : $0 }
/// Warnings are errors only in Faultline's own CI, so that a new compiler warning cannot break a user's build.
let isCI = Context.environment["FAULTLINE_CI"] != nil
/// Set by the launcher if it uses the native build system. Swift Build fails if a target's flags contain `-wmo`, and a
/// manifest cannot tell which build system reads it.
let compilesWholeModules = Context.environment["FAULTLINE_WHOLE_MODULE"] == "1"

let yams = Target.Dependency.product(name: "Yams", package: "Yams")
let arguments = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")

/// A product that is fetched and built only if the trait `Live` is enabled.
func live(_ product: String, _ package: String) -> Target.Dependency {
  .product(name: product, package: package, condition: .when(traits: ["Live"]))
}

/// A product that is fetched and built only if the trait `Certificates` is enabled.
func cryptography(_ product: String, _ package: String) -> Target.Dependency {
  .product(name: product, package: package, condition: .when(traits: ["Certificates"]))
}

/// Returns the module name for a directory. The prefix lets other packages have targets such as `Raft` or `Telemetry` of their own.
func module(_ directory: String) -> String {
  let isC = directory.hasPrefix("C") && directory.dropFirst().first?.isUppercase == true && directory != "CRDT"
  return isC ? "CFaultline\(directory.dropFirst())" : directory == "Faultline" ? directory : "Faultline\(directory)"
}

/// Returns dependencies on targets of this package, given their unprefixed names separated by spaces.
func own(_ directories: String) -> [Target.Dependency] {
  directories.split(whereSeparator: \.isWhitespace).map { .target(name: module(String($0))) }
}

/// Returns the module name for a path below `Sources`, such as `Protocols/Raft`.
func name(of path: String) -> String {
  let directory = String(path.drop { $0 != "/" }.dropFirst())
  return module(path.hasPrefix("Programs/") ? directory + "Program" : directory)
}

func frontend(_ flags: String...) -> [String] { flags.flatMap { ["-Xfrontend", $0] } }

func debugFlags(of path: String) -> [String] {
  // One job for each module takes 40 % less time than one for each batch of files.
  var flags = compilesWholeModules ? ["-wmo", "-disable-batch-mode", "-num-threads", "1"] : []
  flags += ["-index-ignore-system-modules"]
  #if compiler(>=6.3)
  // These save a fifth of the time. In a release build, the compiler still verifies its own output.
  if compilesWholeModules { flags += frontend("-enable-single-module-llvm-emission") }
  flags += frontend("-sil-verify-none", "-disable-llvm-verify")
  #endif
  // The optimizer removes most variables, and describing the others to a debugger would slow it down.
  if hot.contains(path) { flags += ["-O"] + frontend("-gline-tables-only") }
  return flags
}

/// results/performance.md has the gains of these flags.
func releaseFlags(of path: String) -> [String] {
  // Debug information makes the build slower. Backtraces have function names without it.
  var flags = frontend("-gnone")
  if cold.contains(path) { flags += ["-Onone"] }
  // The replicated types are generic, and other modules can specialize only what they see.
  if ["Protocols/CRDT", "Protocols/Replication"].contains(path) { flags += ["-cross-module-optimization"] }
  #if compiler(>=6.3)
  guard profiled.contains(path) else { return flags }
  let profile = "\(Context.packageDirectory)/Sources/release.profdata"
  flags += frontend(recordsProfile ? "-ir-profile-generate" : "-ir-profile-use=\(profile)")
  // Otherwise the compiler keeps the objects that it has made with another profile.
  flags += frontend("-disable-incremental-llvm-codegen")
  // LLVM inlines hot calls only within one of its modules, and otherwise has one for each file.
  flags += frontend("-enable-single-module-llvm-emission")
  // Otherwise the names of private functions in the profile contain the directory of the build.
  flags += ["-Xllvm", "-static-func-full-module-prefix=false"]
  // With the default threshold, the checker is too large to be inlined into the event loop, which costs 4 %.
  if path == "Programs/RaftKV" { flags += ["-Xllvm", "-hot-callsite-threshold=12000"] }
  #endif
  return flags
}

func settings(of path: String) -> [SwiftSetting] {
  [
    .enableUpcomingFeature("ExistentialAny"),
    // Otherwise the compiler checks every module twice, once for its interface and once for its code.
    .unsafeFlags(["-no-emit-module-separately-wmo"]),
    .unsafeFlags(debugFlags(of: path), .when(configuration: .debug)),
    .unsafeFlags(releaseFlags(of: path), .when(configuration: .release)),
  ] + (isCI ? [.treatAllWarnings(as: .error)] : [])
}

/// Declares a library target.
///
/// - Parameter embeds: small resources that are compiled into the executable. Every 100 KB cost the optimizer 20 s, so
///   larger resources belong in a C module.
func target(
  _ path: String, _ directories: String = "", _ products: [Target.Dependency] = [], embeds: [String] = [],
  exclude: [String] = []
) -> Target {
  .target(
    name: name(of: path), dependencies: own(directories) + products, path: "Sources/\(path)", exclude: exclude,
    resources: embeds.map { .embedInCode($0) }, swiftSettings: settings(of: path))
}

/// Declares a C target, which is optimized in both configurations.
func cTarget(_ path: String, _ settings: [CSetting] = []) -> Target {
  .target(name: name(of: path), path: "Sources/\(path)", cSettings: [.unsafeFlags(["-O2"])] + settings)
}

func program(_ directory: String, _ directories: String, exclude: [String] = []) -> Target {
  target(
    "Programs/\(directory)", "Primitives Telemetry Node Configuration Engine Outcomes Scenarios \(directories)",
    exclude: exclude
  )
}

func executable(_ directory: String, _ directories: String) -> Target {
  .executableTarget(
    name: module(directory), dependencies: own("CCommit \(directories)") + [arguments],
    path: "Sources/Tools/\(directory)", swiftSettings: settings(of: "Tools/\(directory)"),
    linkerSettings: recordsProfile ? [.unsafeFlags(["-profile-generate"])] : [])
}

func tests(_ path: String, _ directories: String, exclude: [String] = []) -> Target {
  .testTarget(
    name: path.drop { $0 != "/" }.dropFirst() + "Tests", dependencies: own("TestTraits \(directories)"),
    path: "Tests/Unit/\(path)Tests", exclude: exclude,
    // Optimizing the tests would take more time than it saves. Their macros expand to a lot of debug information.
    swiftSettings: settings(of: "Tests") + [.unsafeFlags(["-Onone"] + frontend("-gline-tables-only"))])
}

// The layers, from the bottom up. docs/internals/architecture.md explains them.

let base: [Target] = [
  .systemLibrary(name: module("CPrefetch"), path: "Sources/Base/CPrefetch"),
  .systemLibrary(name: module("CZlib"), path: "Sources/Base/CZlib", providers: [.apt(["zlib1g-dev"])]),
  target("Base/Primitives", "CPrefetch"),
  target("Base/Compression", "CZlib"),
  target("Base/Telemetry", "Primitives"),
  target("Base/Configuration", "Primitives"),
  target("Base/Node", "Primitives Telemetry"),
  target("Base/System", "Primitives Configuration Node"),
  target("Base/DataFiles", "System", [.product(name: "SwiftCSV", package: "SwiftCSV")]),
]

let protocols: [Target] = [
  target("Protocols/RPC", "Primitives"),
  target("Protocols/Raft", "Primitives"),
  target("Protocols/RaftHosting", "Primitives Configuration Node Raft"),
  target("Protocols/CRDT", "Primitives"),
  target("Protocols/Replication", "CRDT Compression"),
  target("Protocols/Membership", "Primitives"),
  target("Protocols/Routing", "Primitives"),
  target("Protocols/ControlLoop", "Primitives Telemetry"),
  target("Protocols/Policies", "ControlLoop Raft System"),
  target("Protocols/Healing", "Raft CRDT Policies"),
  target("Protocols/Sockets", "Primitives"),
  target("Protocols/Storage", "Primitives"),
  target("Protocols/Identity", "Primitives"),
  target(
    "Protocols/Certificates", "Primitives Identity",
    [cryptography("X509", "swift-certificates"), cryptography("JWTKit", "jwt-kit")]),
]

let simulation: [Target] = [
  target("Simulation/Kernel", "Primitives"),
  target("Simulation/Engine", "Primitives Telemetry Configuration Node RPC Storage Kernel"),
  target("Simulation/Histories", "Primitives Telemetry Node"),
  target("Simulation/Workloads", "Configuration Histories"),
  target("Simulation/Timeline", "Primitives Telemetry Node"),
  target("Simulation/Outcomes", "Primitives Engine"),
  target("Simulation/Scenarios", "Configuration RPC Storage Engine Outcomes Workloads Timeline"),
  target("Simulation/ScenarioLanguage", "Scenarios System", [yams]),
  target("Simulation/Incidents", "Healing Scenarios"),
]

let checking: [Target] = [
  target("Checking/RaftChecking", "Raft RaftHosting Incidents"),
  target("Checking/Consistency", "Histories"),
  target("Checking/HistoryChecking", "Compression Outcomes Workloads Consistency"),
  .systemLibrary(name: module("CMalloc"), path: "Sources/Checking/CMalloc"),
  target("Checking/RecoveryRules", "Scenarios"),
  target("Checking/Run", "Kernel Consistency RecoveryRules ScenarioLanguage Compression CMalloc"),
]

let host: [Target] = [
  cTarget("Host/CTracer"),
  cTarget("Host/CClients"),
  target("Host/Processes", "Primitives Configuration Node System Sockets Storage Engine Scenarios CTracer"),
  target("Host/Runtime", "Compression Processes"),
  target("Host/Observation", "Runtime"),
  target("Host/TestControl", "Runtime ScenarioLanguage CClients"),
  target("Host/Clients", "Observation TestControl", exclude: ["Scripts"]),
  target("Host/Machine", "Clients Healing Incidents RecoveryRules"),
  target("Host/Compose", "Primitives Configuration System Workloads ScenarioLanguage Processes"),
]

let programs: [Target] = [
  program("RaftKV", "RPC Raft Compression RaftHosting RaftChecking Healing Incidents"),
  program("Gossip", ""),
  program("Replica", "CRDT Replication"),
  program(
    "Mesh", "DataFiles Raft CRDT Membership Routing ControlLoop Policies RaftHosting RaftChecking Healing Incidents"
  ),
  program("Identity", "RPC Raft RaftHosting ControlLoop Identity Certificates"),
]

let reporting: [Target] = [
  target("Reporting/Text", "Primitives Telemetry Node System Engine Consistency Outcomes"),
  cTarget("Reporting/CPage"),
  target("Reporting/HTML", "Text CPage", exclude: ["Page"]),
  target("Reporting/Statistics", "Outcomes"),
  target("Reporting/Observability", "Run Text Statistics Artifacts Console"),
  target("Reporting/Artifacts", "Run Text HTML"),
  target("Reporting/Console", "Run Text"),
]

let campaigns: [Target] = [
  .systemLibrary(name: module("CSQLite"), path: "Sources/Campaigns/CSQLite", providers: [.apt(["libsqlite3-dev"])]),
  target("Campaigns/SQL", "CSQLite"),
  target("Campaigns/Store", "SQL Text HTML Statistics"),
  target("Campaigns/Executor", "System"),
  target("Campaigns/Runner", "Executor Artifacts Console Processes"),
  target("Campaigns/Shrinker", "Run Executor Text"),
  target("Campaigns/Fuzzer", "Shrinker Text"),
  target("Campaigns/Triage", "Fuzzer"),
  target("Campaigns/Strategies", "Triage Store Runner Policies Processes"),
]

let liveClusters: [Target] = [
  target("Live/Recordings", "RaftKVProgram Run"),
  target("Live/LiveHost", "Text Recordings"),
  // Generated by its api/generate.
  .target(
    name: module("LiveProtocol"), dependencies: [live("SwiftProtobuf", "swift-protobuf")],
    path: "Sources/Live/LiveProtocol", exclude: ["api"], swiftSettings: settings(of: "Live/LiveProtocol")),
  target(
    "Live/Live", "Observability LiveHost LiveProtocol Identity Certificates",
    [
      live("X509", "swift-certificates"), live("NIOPosix", "swift-nio"), live("NIOSSL", "swift-nio-ssl"),
      live("GRPCCore", "grpc-swift-2"), live("GRPCNIOTransportHTTP2Posix", "grpc-swift-nio-transport"),
      live("Hummingbird", "hummingbird"), live("HummingbirdHTTP2", "hummingbird"),
      live("AsyncHTTPClient", "async-http-client"),
    ], embeds: ["Node/openapi.yaml"]),
]

let library: [Target] = [
  target("Library/Hosted", "Scenarios"),
  target("Library/Faultline", "Hosted Artifacts"),
  target("Library/Testing", "Faultline"),
  target("Library/Hunting", "Faultline Triage"),
  target("Library/Command", "Faultline Strategies Observability Recordings HistoryChecking DataFiles", [arguments]),
]

let tools: [Target] = [
  // Only executables depend on it, so that a new commit does not recompile any library.
  cTarget("Tools/CCommit", commit.map { [.define("FAULTLINE_COMMIT", to: $0)] } ?? []),
  target(
    "Tools/IncludedPrograms",
    "ScenarioLanguage RaftKVProgram GossipProgram ReplicaProgram MeshProgram IdentityProgram Machine Compose"
  ),
  executable("Main", "Command IncludedPrograms"),
  executable("LiveCommand", "Command IncludedPrograms Live"),
]

let allTests: [Target] = [
  // Adds the included programs when the tests are loaded, as an executable does when it starts.
  .target(name: module("CTestStart"), path: "Tests/Unit/Support/CTestStart"),
  .target(
    name: module("TestSupport"), dependencies: own("CTestStart IncludedPrograms"),
    path: "Tests/Unit/Support/TestSupport"
  ),
  .target(name: module("TestTraits"), path: "Tests/Unit/Support/TestTraits"),
  tests("Base/Primitives", "Primitives"),
  tests("Base/Compression", "Compression"),
  tests("Protocols/Sockets", "Sockets"),
  tests("Protocols/Identity", "Identity IdentityProgram"),
  tests("Protocols/RPC", "RPC"),
  tests("Protocols/Raft", "Raft", exclude: ["Transcripts"]),
  tests("Protocols/CRDT", "CRDT Replication"),
  tests("Protocols/Membership", "Membership"),
  tests("Protocols/ControlLoop", "ControlLoop"),
  tests("Protocols/Healing", "Healing"),
  tests("Protocols/Routing", "Routing"),
  tests("Protocols/Storage", "Storage"),
  tests("Simulation/Workloads", "Workloads Consistency"),
  tests("Simulation/Timeline", "Timeline"),
  tests("Simulation/Kernel", "Kernel"),
  tests("Simulation/Engine", "Engine"),
  tests("Host/Processes", "Processes", exclude: ["Programs"]),
  tests("Host/Runtime", "Runtime"),
  tests("Host/Observation", "Observation"),
  tests("Host/TestControl", "TestControl"),
  tests("Host/Clients", "Clients"),
  tests("Host/Machine", "Machine"),
  tests("Host/Compose", "Compose"),
  tests("Programs/Programs", "TestSupport"),
  tests("Programs/Checkers", "TestSupport"),
  tests("Simulation/Scenarios", "TestSupport"),
  tests("Checking/Consistency", "Consistency"),
  tests("Checking/Run", "TestSupport Strategies"),
  tests("Reporting/Telemetry", "TestSupport Observability Artifacts"),
  tests("Reporting/Text", "Text"),
  tests("Reporting/HTML", "HTML"),
  tests("Campaigns/Store", "SQL Store"),
  tests("Live/LiveHost", "TestSupport LiveHost", exclude: ["Corpus"]),
  tests("Library/Faultline", "Faultline Testing Hunting"),
  // Runs the built executables. The package in Tests/EndToEnd has the slow tests of this kind.
  tests("Tools/Command", "Primitives"),
  // Reads the sources.
  tests("Tools/Architecture", ""),
]

func dependencyNames(_ target: Target) -> [String] {
  target.dependencies.compactMap { if case .targetItem(let name, _) = $0 { name } else { nil } }
}

/// Adds the indirect dependencies of each target to its direct ones.
///
/// SwiftPM compiles a target again only if a direct dependency has changed (swiftlang/swift-package-manager#10502). After an
/// edit or a `git pull`, some modules would keep the old layout of a type, and the program would corrupt its memory.
func withIndirectDependencies(_ targets: [Target]) -> [Target] {
  let direct = Dictionary(uniqueKeysWithValues: targets.map { ($0.name, dependencyNames($0)) })
  for target in targets {
    var reached = Set(dependencyNames(target))
    var waiting = dependencyNames(target)[...]
    while let next = waiting.popFirst() {
      for name in direct[next] ?? [] where reached.insert(name).inserted {
        target.dependencies.append(.target(name: name))
        waiting.append(name)
      }
    }
  }
  return targets
}

let layers = [
  base, protocols, simulation, checking, host, programs, reporting, campaigns, liveClusters, library, tools,
  allTests,
]

let executables: [Product] = [("faultline", "Main"), ("faultline-live", "LiveCommand")]
  .map { .executable(name: $0, targets: [module($1)]) }

let libraries: [Product] = [
  "Faultline", "Testing", "Hunting", "Command", "IncludedPrograms", "Raft", "ControlLoop", "Replication",
  "Certificates", "Live",
].map(module).map { .library(name: $0, targets: [$0]) }

let package = Package(
  name: "faultline",
  products: executables + libraries,
  traits: [
    .trait(name: "Certificates", description: "A certificate authority and a validator with OCSP and CRLs."),
    .trait(
      name: "Live", description: "Real clusters over gRPC and HTTP, their client, and the APIs of SPIRE.",
      enabledTraits: ["Certificates"]),
  ],
  dependencies: [
    .package(url: "https://github.com/jpsim/Yams", from: "6.2.2"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
    .package(url: "https://github.com/swiftcsv/SwiftCSV", from: "0.10.0"),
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
  targets: withIndirectDependencies(layers.flatMap { $0 }),
  swiftLanguageModes: [.v6]
)
