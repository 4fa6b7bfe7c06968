import FaultlineNode

/// A process's files: their durable contents and an ordered list of pending writes.
struct Disk<Record: StoredRecord> {
  enum Write {
    case append(Record)
    case truncate(Int)
    case discard(Int)
    case replace(Record)
  }

  private enum Step {
    case write(Write, FileID)
    case sync(WriteToken)
  }

  var durable: [ContiguousArray<Record>] = Array(repeating: [], count: StepLimits.files)
  /// Positions of the files' first records.
  private(set) var firsts = Array(repeating: 0, count: StepLimits.files)
  private var pendingSteps: [Step] = []
  private var done: WriteToken?

  mutating func write(_ write: Write, to file: FileID) { pendingSteps.append(.write(write, file)) }
  mutating func sync(_ token: WriteToken) { pendingSteps.append(.sync(token)) }
  func isDone(_ token: WriteToken) -> Bool { done.map { token <= $0 } ?? false }

  /// Completes all writes up to the last pending sync.
  mutating func complete() -> WriteToken? {
    guard let last = pendingSteps.firstIndex(where: { if case .sync = $0 { true } else { false } }),
      case .sync(let token) = pendingSteps[last]
    else { return nil }
    for case .write(let write, let file) in pendingSteps[..<last] { apply(write, to: Int(file.rawValue)) }
    pendingSteps.removeFirst(last + 1)
    done = token
    return token
  }

  /// Simulates a crash, in which each file keeps a random prefix of its pending writes.
  mutating func crash(_ random: inout SeededRandom) {
    for file in 0..<StepLimits.files {
      let writes = pendingSteps.compactMap { step -> Write? in
        guard case .write(let write, let target) = step, Int(target.rawValue) == file else { return nil }
        return write
      }
      for write in writes.prefix(Int(random.below(UInt64(writes.count + 1)))) { apply(write, to: file) }
    }
    pendingSteps = []
    done = nil
  }

  private mutating func apply(_ write: Write, to file: Int) {
    switch write {
    case .append(let record): durable[file].append(record)
    case .truncate(let keeping):
      durable[file].removeLast(min(durable[file].count, firsts[file] + durable[file].count - keeping))
      firsts[file] = min(firsts[file], keeping)
    case .discard(let position) where position > firsts[file]:
      durable[file].removeFirst(min(durable[file].count, position - firsts[file]))
      firsts[file] = position
    case .discard: break
    case .replace(let record): durable[file] = [record]
    }
  }
}
