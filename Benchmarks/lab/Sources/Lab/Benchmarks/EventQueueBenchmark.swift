import Foundation

/// Compares the event queue with `std::priority_queue` using the hold model, which repeatedly pops one event and
/// pushes another. Both queues use 64-byte payloads. Their runs alternate, so that background load affects them
/// equally. Each queue warms up by cycling through its pending events twice. A checksum verifies that both popped
/// the same events in the same order.
struct EventQueueBenchmark: BenchmarkGroup {
  let name = "queue"
  let rows = ["queue/hold/1000", "queue/hold/100000", "queue/hold/1000000"]

  private static let events = 2_000_000

  func measure(_ row: String, options: BenchCommand) throws -> Benchmark {
    let pending = Int(row.split(separator: "/")[2])!
    let reference = ReferenceProgram("priority_queue.cpp", options: ["-std=c++17"], needing: "g++")

    var costs: [Double] = []
    var referenceCosts: [Double] = []
    for _ in 0..<options.runs {
      var model = HoldModel(pending: pending)
      model.hold(2 * pending)
      costs.append(ProcessClock.nanoseconds { model.hold(Self.events) } / Double(Self.events))
      if let result = try reference?.run(pending: pending, events: Self.events) {
        guard result.checksum == model.checksum else {
          throw ReferenceError(message: "\(row): the queue and its reference popped different events")
        }
        referenceCosts.append(result.cost)
      }
    }
    return Benchmark(
      name: row, value: median(costs), unit: "ns/event",
      reference: referenceCosts.isEmpty ? nil : median(referenceCosts))
  }
}
