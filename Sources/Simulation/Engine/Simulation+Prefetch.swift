import FaultlineKernel
import FaultlineNode
import FaultlinePrimitives

/// Prefetches process state while earlier events run. In a large cluster, consecutive events go to different
/// processes, so steps would otherwise spend most of their time on cache misses.
extension Simulation {
  /// Whether the cluster is large enough to benefit from prefetching. In mesh benchmarks, prefetching starts to
  /// help at about 1,000 nodes.
  @inlinable
  var isLarge: Bool { processes.count >= 2_000 }

  /// Prefetches memory for the next three events. Each stage of the pipeline reads what the previous stage loaded:
  /// - three events ahead: the process
  /// - two events ahead: the program's data
  /// - one event ahead: the outgoing link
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
    processes.prefetch(index, bytes: Process<P>.stepPrefetchBytes)
    clocks.prefetch(index)
    draws.prefetch(index)
    checker.prefetch(process: index)
  }
}
