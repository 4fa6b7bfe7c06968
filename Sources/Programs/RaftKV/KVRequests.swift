import FaultlineNode
import FaultlinePrimitives
import FaultlineWorkloads

/// Converts workload operations to store operations. A counter is stored as a list of increments, and a set is
/// stored under a single key.
///
/// This is a class because the compiler would copy a struct, and retain all of its references, for each request.
public final class KVRequests: RequestSource {
  public typealias Response = KVOutcome

  static let functions = Register.functions + [.addAmount, .readCounter, .addElement, .readSet]
  private static let readPurpose = Purpose(131, "workload-read")

  private let generator: Generator
  /// The generator's workload if it is a `Register`, otherwise nil. It allows requests to be built without an
  /// intermediate `Operation`, which makes a commit-heavy run 5 % faster.
  private let store: Register?
  private let valueSize: Int
  private let reads: [UInt64]
  /// Preallocated keys `k0` to `k63`, which save one allocation per request.
  private let firstKeys = (0..<64).map(KVKey.init(number:))

  /// Creates a request source for a workload generator.
  ///
  /// - Parameters:
  ///   - valueSize: the size of each written value in bytes, at least 8.
  ///   - reads: the shares of the read modes in thousandths of a percent, in the order of `ReadMode`.
  package init(_ generator: Generator, valueSize: Int = 8, reads: [UInt64] = ReadMode.readIndex.exclusiveWeights) {
    precondition(valueSize >= 8 && reads.count == ReadMode.allCases.count)
    self.generator = generator
    store = generator.workload as? Register
    self.valueSize = valueSize
    self.reads = reads
  }

  public func request(number: UInt64, choices: Choices) -> KVOperation {
    let (kind, index, value, expected) = numbers(of: number, choices)
    let key = index < firstKeys.count ? firstKeys[index] : KVKey(number: index)
    switch kind {
    case .put: return .put(key, bytes(value))
    case .get:
      let mode = choices.choose(Self.readPurpose, Entities(number), among: reads)
      return .get(key, ReadMode(rawValue: UInt8(mode))!)
    case .cas: return .compareAndSet(key, expected: expected.map(bytes), new: bytes(value))
    case .delete: return .delete(key)
    case .append: return .append(key, KVElements.element(value, size: valueSize))
    case .add: return .add(key, KVElements.element(value, size: valueSize))
    }
  }

  private func numbers(of number: UInt64, _ choices: Choices) -> Register.Numbers {
    if number < RequestID.firstFinal, let numbers = store?.numbers(of: number, choices) { return numbers }
    let operation = generator.request(number: number, choices: choices)
    switch operation.function {
    case .addElement: return (.add, 0, operation.value?.integer ?? 0, nil)
    case .get, .readCounter, .readSet: return (.get, Int(operation.key?.integer ?? 0), 0, nil)
    case .addAmount: return (.append, 0, operation.value?.integer ?? 0, nil)
    default: preconditionFailure("the workload uses a function that the client does not support")
    }
  }

  /// Encodes a number as eight little-endian bytes, zero-padded to `valueSize`.
  private func bytes(_ number: Int64) -> [UInt8] {
    var bytes = [UInt8].zeros(valueSize)
    for position in 0..<8 { bytes[position] = UInt8(truncatingIfNeeded: number >> Int64(8 * position)) }
    return bytes
  }
}

extension KVRequests: HistoryRewritingSource {
  package func rewriteHistory(_ history: inout [HistoryEvent]) {
    guard store == nil else { return }
    let isCounter = generator.workload is Counter
    for index in history.indices {
      let isRead = history[index].name == Function.get.name
      history[index].name = (isRead ? Function.readCounter : .addAmount).name
      history[index].fields.removeAll { $0.name == "key" }
      guard isRead, let field = history[index].fields.firstIndex(where: { $0.name == "value" }) else { continue }
      let elements = history[index].fields[field].value.elements
      history[index].fields[field].value =
        isCounter ? .integer(elements.compactMap(\.integer).reduce(0, +)) : .list(elements)
    }
  }
}
