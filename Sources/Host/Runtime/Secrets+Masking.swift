import FaultlineNode
import FaultlineSystem

extension Secrets {
  /// Masks secrets in program output and reduces it to one line for use in a verdict.
  package func sanitized(_ text: String) -> String { masked(text).singleLine }

  /// Masks secrets in an outcome's error message. The value is left unchanged, because checkers compare it.
  package func masked(_ outcome: Outcome) -> Outcome {
    guard let error = outcome.error, !outcome.isMismatch, sanitized(error) != error else { return outcome }
    var result = Outcome(outcome.kind, value: outcome.value, error: sanitized(error))
    result.errorClues = outcome.errorClues?.map { $0.mappingText(sanitized) }
    result.server = outcome.server
    result.argument = outcome.argument
    return result
  }

  /// Masks secrets in the free text of OTLP spans. Identifiers and timestamps are left unchanged, although they are
  /// also strings.
  package func masked(spans: Value, key: String = "") -> Value {
    guard sources != Sources() else { return spans }
    switch spans {
    case .text(let text) where ["stringValue", "name", "message"].contains(key): return .text(masked(text))
    case .list(let elements): return .list(elements.map { masked(spans: $0) })
    case .map(let members):
      return .map(Dictionary(uniqueKeysWithValues: members.map { ($0.key, masked(spans: $0.value, key: $0.key)) }))
    default: return spans
    }
  }
}
