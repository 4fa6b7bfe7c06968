import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineNode

/// A policy that runs in child processes. docs/reference/policy-protocol.md describes the JSON Lines protocol.
///
/// Each loop has its own copy of this value, and so gets its own process on the first call. Used only from the thread
/// of its run. Virtual time is paused while a process computes, so the process needs no tracing.
package struct ExternalPolicy: RemediationPlanner, FaultAnalyzer, LoopController, @unchecked Sendable {
  /// The processes of all loops in the run.
  package let processes: PolicyProcesses
  private let nodes: [String]
  private var process: PolicyProcess?
  private var lastResponse = ""
  /// The last parsed response. Cached because most responses equal the previous one, and parsing takes 10 % of a
  /// training step.
  private var parsed: (text: String, value: Value)?

  package var name: String { processes.name }

  /// Creates the policy without starting a process.
  ///
  /// - Parameter nodes: the node names, by node index.
  package init(_ command: PolicyCommand, nodes: [String]) {
    processes = PolicyProcesses(command)
    self.nodes = nodes
  }

  // MARK: Calls

  package mutating func plan(_ question: Question, _ context: inout PolicyContext) throws -> Advice {
    var line = header("plan", question.asker, &context)
    line += #","cause":"\#(question.cause.word)","subject":"\#(nodes[question.subject.index])""#
    line += #","remediations":\#(list(question.remediations.map(\.word)))"#
    if let cluster = question.cluster {
      let reasons = question.remediations.compactMap { remediation in
        question.unsafeRemediations[remediation].map { #""\#(remediation.word)":"\#($0)""# }
      }
      line += #","unsafe":{\#(reasons.joined(separator: ","))}"#
      line += #","observation":{\#(members(of: cluster, context.settings.system))}}"#
    } else {
      let failures = question.situation.value(.failures)
      line += #","observation":{\#(members(of: question.situation)),"failed_calls":\#(failures)}}"#
    }
    let response = try exchange(line)
    let expected = #"{"remediation": "\#(question.remediations[0].word)"} or {"wait": SECONDS}"#
    guard response.map?.count == 1 else { throw invalidResponse(expected) }
    let known = question.cluster == nil ? question.remediations : context.settings.system.remediations
    if let word = response["remediation"] { return .act(try member(of: known, named: word, by: \.word)) }
    guard let wait = response["wait"], wait.text == nil, let seconds = Double(wait.description),
      (0...1e9).contains(seconds)
    else { throw invalidResponse(expected) }
    return .wait(Nanoseconds(Int64(seconds * 1e9)))
  }

  package mutating func analyze(_ observation: NodeObservation, _ context: inout PolicyContext) throws
    -> [Diagnosis]
  {
    let expected = #"{"diagnoses": [{"cause": CAUSE, "subject": NODE}, …]}"#
    let response = try exchange(line("analysis", observation, &context))
    return try entries("diagnoses", of: response, keys: ["cause"], expected).map { entry in
      let cause = try member(of: context.settings.system.faults, named: entry["cause"], by: \.word)
      return Diagnosis(cause, try subject(of: entry, observation))
    }
  }

  package mutating func control(_ observation: NodeObservation, _ context: inout PolicyContext) throws -> [Command]
  {
    let expected = #"{"actions": [{"remediation" or "revoke": REMEDIATION, "subject": NODE}, …]}"#
    let response = try exchange(line("loop", observation, &context))
    return try entries("actions", of: response, keys: ["remediation", "revoke"], expected).map { entry in
      let remediation = try member(
        of: context.settings.system.remediations, named: entry["remediation"] ?? entry["revoke"], by: \.word)
      return Command(remediation, try subject(of: entry, observation), revokes: entry["revoke"] != nil)
    }
  }

  // MARK: Requests

  private func header(_ type: String, _ node: NodeID, _ context: inout PolicyContext) -> String {
    let time = Double(context.time.nanoseconds) / 1e9
    return
      #"{"type":"\#(type)","time":\#(time),"node":"\#(nodes[node.index])","random":\#(context.choose(below: 1 << 32))"#
      + (processes.failedRequests.map { #","failed_requests":\#($0)"# } ?? "")
  }

  private func list(_ words: [String]) -> String { "[" + words.map { "\"\($0)\"" }.joined(separator: ",") + "]" }

  private static let quantities: KeyValuePairs<String, Situation.Quantity> = [
    "cpu": .cpu, "foreign_cpu": .foreignLoad, "memory": .memory, "memory_growth": .memoryGrowth,
    "backlog": .backlog,
    "queue_limit": .admitted, "arrivals": .arrivals, "work": .work, "latency": .latency, "timeout": .timeout,
    "unserved": .unserved, "peer_load": .peerLoad, "key_share": .keyShare, "serving_nodes": .servingNodes,
    "absent_share": .absentShare, "cut_vertex": .cutVertex, "link_excess": .linkExcess,
  ]

  private func members(of situation: Situation) -> String {
    Self.quantities.map { #""\#($0.key)":\#(situation.value($0.value))"# }.joined(separator: ",")
  }

  private func members(of cluster: ClusterView, _ system: ManagedSystem) -> String {
    func text(_ name: String?) -> String { name.map { "\"\($0)\"" } ?? "null" }
    let members = cluster.members.map { member in
      let sensors = system.sensors.map { #""\#($0.name)":\#(member[$0.metric])"# }.joined(separator: ",")
      var json =
        #""\#(nodes[member.node.index])":{"role":"\#(member.role.rawValue)","domains":\#(list(member.domains))"#
      json += #","reachable":\#(member.isReachable),"caught_up":\#(member.isCaughtUp)"#
      return json + #","symptoms":\#(list(member.symptoms.map(\.word))),"sensors":{\#(sensors)}}"#
    }
    let leader = text(cluster.leader.map { nodes[$0.index] })
    return #""size":\#(cluster.size),"leader":\#(leader),"has_quorum":\#(cluster.hasQuorum)"#
      + #","members":{\#(members.joined(separator: ","))}"#
  }

  private func line(_ type: String, _ observation: NodeObservation, _ context: inout PolicyContext) -> String {
    func byNode(_ metrics: Metric..., unit: Double = 1e6) -> String {
      let readings = observation.readings.filter {
        metrics.contains($0.series.metric)
          && ($0.series.metric != .latency || $0.series.subject != observation.node)
      }
      let members = readings.map { #""\#(nodes[$0.series.subject.index])":\#(Double($0.value) / unit)"# }
      return "{" + members.joined(separator: ",") + "}"
    }
    func subjects(of metric: Metric) -> String {
      list(observation.readings.filter { $0.series.metric == metric }.map { nodes[$0.series.subject.index] })
    }
    let active = observation.active.map {
      #"{"remediation":"\#($0.remediation.word)","subject":"\#(nodes[$0.subject.index])"}"#
    }
    var line = header(type, observation.node, &context)
    if let cluster = observation.cluster {
      let state = members(of: cluster, context.settings.system)
      return line + #","observation":{\#(state),"active":[\#(active.joined(separator: ","))]}}"#
    }
    line +=
      #","observation":{\#(members(of: observation.situation)),"out_of_service":\#(observation.isOutOfService)"#
    line += #","link_loss":\#(byNode(.loss)),"link_latency":\#(byNode(.latency, unit: 1e9))"#
    line += #","dependency_failures":\#(byNode(.upstream, .nameService, .disk))"#
    let failedCalls = observation.failedCalls.map { #""\#(nodes[$0.owner.index])":\#($0.fraction)"# }
    line += #","owner_failures":{\#(failedCalls.joined(separator: ","))}"#
    line += #","unresponsive":\#(subjects(of: .responsiveness))"#
    line += #","dead":\#(subjects(of: .liveness)),"active":[\#(active.joined(separator: ","))]}}"#
    return line
  }

  // MARK: Responses

  private func invalidResponse(_ expected: String) -> PolicyError {
    PolicyError("returned \(quoted(lastResponse, limit: 200)); expected \(expected)")
  }

  /// Returns the elements of the list `name`, which must be the response's only field. Each element must have
  /// exactly one of `keys` and may have a `subject`.
  private func entries(_ name: String, of response: Value, keys: [String], _ expected: String) throws -> [Value] {
    guard response.map?.count == 1, let entries = response[name]?.list else { throw invalidResponse(expected) }
    for entry in entries {
      let found = entry.members.map(\.key).filter { $0 != "subject" }
      guard found.count == 1, keys.contains(found[0]) else { throw invalidResponse(expected) }
    }
    return entries
  }

  private func member<Member>(of all: [Member], named word: Value?, by name: (Member) -> String) throws -> Member {
    guard let member = all.first(where: { name($0) == word?.text }) else {
      throw PolicyError("returned \(quoted(word?.description ?? "")); expected \(alternatives(all.map(name)))")
    }
    return member
  }

  private func subject(of entry: Value, _ observation: NodeObservation) throws -> NodeID {
    guard let name = entry["subject"] else { return observation.node }
    guard let number = name.text.flatMap(nodes.firstIndex) else {
      throw PolicyError("returned the subject \(quoted(name.description)); expected a node, such as \(nodes[0])")
    }
    return NodeID(UInt32(number))
  }

  private mutating func exchange(_ line: String) throws -> Value {
    lastResponse = try processes.respond(to: line, in: &process).get()
    guard let response = parsed?.text == lastResponse ? parsed?.value : try? Value(json: Array(lastResponse.utf8))
    else {
      throw invalidResponse("JSON on one line; write log messages to standard error")
    }
    parsed = (lastResponse, response)
    return response
  }
}

extension Policy {
  /// The processes of an external policy; nil for an included or Swift policy.
  package var processes: PolicyProcesses? { (base as? ExternalPolicy)?.processes }
}
