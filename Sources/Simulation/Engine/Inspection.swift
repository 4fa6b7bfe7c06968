import FaultlineNode
import FaultlinePrimitives

/// A human-readable snapshot of a simulation.
package struct Inspection: Sendable {
  package typealias Detail = (name: String, value: String)

  package struct Process: Sendable {
    package let name: String
    /// The process state: `up`, `down`, `paused` or `slow`.
    package let state: String
    package let tags: [String]
    package let monotonic: Instant
    /// The state that the program reports, followed by the process's disk contents, timers, queued messages and
    /// queued inputs.
    package internal(set) var details: [Detail]
    package let digest: Digest
  }

  package let at: Instant
  package let events: UInt64
  package let digest: Digest
  package let processes: [Process]
  /// The faults that are active or waiting for a target.
  package let faults: [String]
  /// The messages in flight, in order of arrival.
  package let inFlight: [String]
  package let operationsOpen: Int
}

extension Simulation {
  package func inspection() -> Inspection {
    var inFlight: [String] = []
    queue.pendingInOrder { position, event in
      guard case .delivery(let delivery) = event else { return }
      guard delivery.connection == links.links[Int(delivery.link)].connection else { return }
      inFlight.append(
        "\(plan.names[Int(delivery.from)]) → \(plan.names[Int(delivery.to)]) "
          + "\(plan.interface.messageKinds[Int(delivery.message.kind)]), arrives at \(HumanFormat.moment(position.time.nanoseconds))"
      )
    }
    let acting = faults.active.map { "\(faults.records[$0.index].name) is active" }
    let waiting = faults.waiting.map { "\(faults.records[$0.fault].name) is waiting for a target" }
    let own = processes.indices.map(inspect)
    return Inspection(
      at: now, events: events, digest: digest, processes: companion?.inspect(besides: own, at: now) ?? own,
      faults: acting + waiting,
      inFlight: inFlight, operationsOpen: operations.open.count)
  }

  private func inspect(_ index: Int) -> Inspection.Process {
    let process = processes[index]
    let program: [Inspection.Detail] = process.program.details.map { ($0.name.description, $0.value.description) }
    return Inspection.Process(
      name: plan.names[index], state: process.state.summary,
      tags: plan.interface.tags.filter { process.status.has($0.bit) }.map(\.name.description),
      monotonic: clocks[index].reading(at: now), details: program + details(of: process, index),
      digest: process.digest)
  }

  private func details(of process: Process<P>, _ index: Int) -> [Inspection.Detail] {
    var details: [Inspection.Detail] = []
    let disk = process.disk
    let files = disk.files.durable.indices.filter { !disk.files.durable[$0].isEmpty }
    if !files.isEmpty || disk.journal.pending.count > 0 {
      let records = files.map { "\(disk.files.durable[$0].count) records in file \($0)" }
      let unsynced = disk.journal.pending.count > 0 ? ["\(disk.journal.pending.count) operations not synced"] : []
      let cached =
        disk.journal.cached.count > 0 ? ["\(disk.journal.cached.count) operations lost at the next crash"] : []
      let damagedRecords =
        disk.files.damagedRecords.isEmpty ? [] : ["\(disk.files.damagedRecords.count) records torn or damaged"]
      details.append(("disk", (records + unsynced + cached + damagedRecords).joined(separator: ", ")))
    }
    for (timer, event) in timers.scheduled(of: index) {
      guard let due = queue.time(of: event) else { continue }
      details.append(("timer", "\(timer.rawValue) fires in \(HumanFormat.duration((due - now).count))"))
    }
    if process.held.count > 0 { details.append(("waiting", "\(process.held.count) messages for a sync")) }
    if !process.backlog.isEmpty { details.append(("backlog", "\(process.backlog.count) inputs")) }
    return details
  }
}

extension ProcessState {
  fileprivate var summary: String {
    switch self {
    case .up: "up"
    case .paused: "paused"
    case .down: "down"
    case .slow: "slow"
    }
  }
}
