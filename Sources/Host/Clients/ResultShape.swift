import FaultlineNode
import FaultlineWorkloads

/// The expected JSON type of an operation's result. Clients reject a result of any other type, because checkers
/// would mistake it for an empty result.
package enum ResultShape: String {
  case any = "any value"
  case number = "a number"
  case optionalNumber = "a number or null"
  case list = "an array"
  case map = "an object"

  package init(of function: Function) {
    switch function {
    case .readCounter, .send, .putWatched: self = .number
    case .dequeue, .deleteWatched: self = .optionalNumber
    case .readMessages, .readSet, .listTransaction, .registerTransaction, .readBalances, .drain: self = .list
    case .poll, .listOffsets, .watch: self = .map
    default: self = .any
    }
  }

  package func fits(_ value: Value) -> Bool {
    switch (self, value) {
    case (.any, _), (.number, .integer), (.optionalNumber, .integer), (.optionalNumber, .null): true
    case (.list, .list), (.map, .map): true
    default: false
    }
  }
}
