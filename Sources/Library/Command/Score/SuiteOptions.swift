import ArgumentParser
import FaultlineConfiguration
import FaultlineConsole
import FaultlineDataFiles
import FaultlineSystem
import Foundation

extension Suite.System: ExpressibleByArgument {}
extension Suite.Part: ExpressibleByArgument {}

/// The options of `faultline score` that select generated scenarios.
struct SuiteOptions: ParsableArguments {
  /// The mesh families need distinct nodes for their victims, dependencies and spares.
  private static let topologySizes = 8...1_000
  private static let maxSeeds = 1_000

  @Option(help: ArgumentHelp("The generated set; by default train. Report results from test.", valueName: "set"))
  var suite: Suite.Part?

  @Option(help: "The system that the policies heal; by default mesh. cluster is the self-healing Raft cluster.")
  var system: Suite.System?

  @Option(
    help: ArgumentHelp(
      "Generate the meshes from this GraphML file or edge list; may be repeated.", valueName: "file"))
  var topology: [String] = []

  @Option(
    help: ArgumentHelp(
      "Generate the traffic from this trace of rates or inter-arrival times; may be repeated.", valueName: "file"))
  var trace: [String] = []

  var isGiven: Bool { suite != nil || system != nil || !topology.isEmpty || !trace.isEmpty }

  func validate() throws {
    guard system != .cluster || topology.isEmpty && trace.isEmpty else {
      throw ValidationError("--topology and --trace apply only to --system mesh")
    }
  }

  /// Writes the scenarios of `seeds` to `directory`, and reads them with `settings`.
  ///
  /// - Throws: `CommandError` if a topology or a trace is invalid.
  func generate(_ seeds: ClosedRange<UInt64>, in directory: String, settings: [String]) throws -> (
    title: String, inputs: [ScorePlan.Input]
  ) {
    guard seeds.count <= Self.maxSeeds else {
      throw CommandError(
        .usage, "found \(seeds.count) seeds; expected at most \(Self.maxSeeds) for a generated suite")
    }
    let suite = Suite(
      system: system ?? .mesh, part: suite ?? .train, topologies: try topology.map(Self.topology),
      traces: trace.map(Self.yaml))
    if let missing = trace.first(where: { !FileManager.default.isReadableFile(atPath: $0) }) {
      throw CommandError(.badInput, "--trace: \(missing): cannot open the file")
    }
    let scenarios = seeds.flatMap(suite.scenarios)
    let files = Dictionary(uniqueKeysWithValues: scenarios.map { ("\($0.name).yaml", Data($0.yaml.utf8)) })
    try ConfinedPath(directory).rejectSymlinks()
    try OutputDirectory(directory).replace(.generated, with: files)
    let inputs = try scenarios.map { scenario in
      let path = "\(directory)/\(scenario.name).yaml"
      // Reading one file at a time reports an invalid trace or setting only once.
      return ScorePlan.Input(
        file: try ScenarioFiles.read([path], settings: settings)[0], family: scenario.family, seeds: nil)
    }
    return (suite.title, inputs)
  }

  private static func yaml(_ path: String) -> String { CanonicalYAML.quoted(absolutePath(path, in: "")) }

  private static func topology(_ path: String) throws -> Suite.Topology {
    let location = FileLocation(file: "--topology")
    let file = Tree.Entry(
      key: "file", location: location, value: Tree(location: location, content: .text(path, plain: false)))
    let graph: Graph
    do {
      graph = try TrustBoundary.enclose { () throws(ScenarioError) in
        TrustBoundary.current.trust(source: location.file)
        let map = Tree(location: location, content: .map([file]))
        return try Graph(DataText(FieldReader(map, name: location.file, keys: DataFile.keys)))
      }
    } catch {
      throw CommandError(.badInput, error.file == location.file ? error.message : "\(error)")
    }
    for note in graph.file.notes { Terminal.warnOnce(note) }
    let nodes = graph.nodes.count
    guard topologySizes.contains(nodes) else {
      throw CommandError(
        .badInput,
        "\(path): found \(nodes) nodes; expected \(topologySizes.lowerBound) to \(topologySizes.upperBound)")
    }
    if let node = graph.unreachableNode {
      throw CommandError(
        .badInput, "\(path): found no path to the node \(quoted(node)); expected a connected graph")
    }
    return Suite.Topology(path: yaml(path), nodes: nodes)
  }
}

extension Graph {
  /// The name of a node that has no path to the first node; nil if the graph is connected.
  fileprivate var unreachableNode: String? {
    var reached: Set = [0]
    while let edge = edges.first(where: { reached.contains($0.first) != reached.contains($0.second) }) {
      reached.formUnion([edge.first, edge.second])
    }
    return nodes.indices.first { !reached.contains($0) }.map { nodes[$0] }
  }
}
