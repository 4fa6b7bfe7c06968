import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives

/// In a large cluster each event is for another process, whose state is not in the processor's cache. Most of the time of a step
/// would be spent waiting for memory, so the state is requested while earlier events run.
extension Simulation {
  /// Measured with meshes: at 1,000 nodes prefetching saves about as much as it costs.
  @inlinable
  var isLarge: Bool { processes.count >= 2_000 }

  /// Works in three stages, each of which reads what the one before has requested. For the third event from now it requests the process.
  /// For the second, the program requests the memory that it refers to. For the next one, it requests the link over which the process will send.
  @inlinable
  mutating func prefetch() {
    switch queue.peek(ahead: 2) {
    case .delivery(let delivery)?:
      links.links.prefetch(Int(delivery.link), bytes: 32)
      prefetch(process: Int(delivery.to))
    case .timer(let process, _)?, .work(let process)?: prefetch(process: Int(process))
    default: break
    }
    if case .delivery(let delivery)? = queue.peek(ahead: 1) {
      processes[Int(delivery.to)].program.prefetch(for: delivery.message)
    }
    if case .delivery(let delivery)? = queue.peek(ahead: 0) {
      let from = NodeID(UInt32(delivery.from))
      let to = NodeID(UInt32(delivery.to))
      if let next = processes[to.index].program.prefetchAgain(for: delivery.message, from: from) {
        links.prefetch(from: to, to: next)
      }
    }
  }

  @inlinable
  @inline(__always)
  func prefetch(process index: Int) {
    processes.prefetch(index, bytes: Process<P>.bytesOfAStep)
    clocks.prefetch(index)
    draws.prefetch(index)
    checker.prefetch(process: index)
  }
}
